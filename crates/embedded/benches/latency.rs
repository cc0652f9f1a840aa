//! Time per durable decision in an embedded ledger, beside a bare fsync and a local node on the same disk.

use std::error::Error;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use assent_embedded::sdk::settings::Settings;
use assent_embedded::sdk::{Client, Deadline, v1};
use assent_embedded::{EmbeddedLedger, Role, TENANT};
use assent_ledger::hash::sha256;
use assent_testkit::process::Process;

type Outcome<T> = Result<T, Box<dyn Error>>;

const ROUNDS: usize = 9;
const CALLS: usize = 500;
const INPUT_BYTES: usize = 512;
const POLICY: &str = "
name: latency
version: 1
tools:
  - {name: note.read, class: note, action: read, inputs: {text: {type: string, required: true}}}
principals:
  - {subject: agent, capabilities: [{class: note, actions: [read]}]}
rules:
  - {id: all, match: {tool: note.read}, decision: allow}
";

fn main() -> Outcome<()> {
    let runtime = assent_node::support::runtime::start()?;
    // The local node is this program again, running what `assentd --dev` runs, so that both sides have one build and one allocator.
    match std::env::args_os().skip_while(|word| word != "--serve").nth(1) {
        Some(directory) => Ok(runtime.block_on(assent_node::host::dev::run(directory.into(), 0, None))?),
        None => runtime.block_on(compare()),
    }
}

async fn compare() -> Outcome<()> {
    let directory = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR"))?;
    let (_node, remote) = local_node(&directory.path().join("node")).await?;
    let ledger = EmbeddedLedger::open(directory.path().join("embedded")).await?;
    ledger.activate("bench", POLICY).await?;
    let embedded = ledger.client(Role::Agent, "agent").await?;
    // Written once before, as the Raft log's segments are, so that an fsync has no metadata to write.
    let file = File::create(directory.path().join("fsync"))?;
    file.write_all_at(&vec![0; CALLS * INPUT_BYTES], 0)?;
    file.sync_all()?;

    let mut rounds = Vec::new();
    for round in 0..=ROUNDS {
        rounds.push([fsyncs(&file)?, decisions(&embedded, round).await?, decisions(&remote, round).await?]);
    }
    let measured = rounds.get(1..).unwrap_or_default();
    let row = |name: &str, figure: fn(&[f64; 3]) -> f64| {
        let (low, middle, high) = spread(measured.iter().map(figure).collect());
        println!("| {name} | {middle:.2} | {low:.2} to {high:.2} |");
    };
    println!("| p50 of {CALLS} calls | Median of {ROUNDS} rounds | Range |\n|---|--:|--:|");
    row("Write and fdatasync, ms", |[fsync, _, _]| *fsync);
    row("Embedded ledger, ms", |[_, embedded, _]| *embedded);
    row("Local node, ms", |[_, _, node]| *node);
    row("Embedded ÷ fdatasync", |[fsync, embedded, _]| embedded / fsync);
    row("Embedded ÷ local node", |[_, embedded, node]| embedded / node);
    Ok(ledger.close().await?)
}

async fn local_node(directory: &Path) -> Outcome<(Process, Client)> {
    let token = sha256(&[b"latency"]).to_string();
    let ledger = EmbeddedLedger::open(directory).await?;
    ledger.activate("bench", POLICY).await?;
    ledger.client(Role::Agent, "agent").await?;
    let credential = v1::RegisterCredentialRequest {
        tenant: TENANT.into(),
        name: "remote".into(),
        token_hash: sha256(&[token.as_bytes()]).as_bytes().to_vec().into(),
        role: "agent".into(),
        subject: "agent".into(),
        ..Default::default()
    };
    ledger.operator().register_credential(credential, deadline()).await?;
    ledger.close().await?;

    let mut command = Command::new(std::env::current_exe()?);
    command.arg("--serve").arg(directory);
    let mut node = Process::start(command, "local node", &directory.with_extension("log"), false)?;
    while !std::fs::read_to_string(node.log())?.contains("Talk to it") {
        if node.ended().is_some() {
            return Err(node.log_tail().into());
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let client = Settings::read(&directory.join("client.toml"))?.client()?.with_token(&token, Some(TENANT.into()))?;
    Ok((node, client))
}

fn fsyncs(file: &File) -> Outcome<f64> {
    let mut times = Vec::new();
    for call in 0..CALLS {
        let start = Instant::now();
        file.write_all_at(&[1; INPUT_BYTES], u64::try_from(call * INPUT_BYTES)?)?;
        file.sync_data()?;
        times.push(start.elapsed().as_secs_f64() * 1e3);
    }
    Ok(spread(times).1)
}

async fn decisions(client: &Client, round: usize) -> Outcome<f64> {
    let mut times = Vec::new();
    for call in 0..CALLS {
        let width = INPUT_BYTES - r#"{"text":""}"#.len();
        let request = v1::EvaluateRequest {
            environment: "bench".into(),
            run_id: format!("run-{round}-{}", call / 50),
            tool: "note.read".into(),
            inputs: format!(r#"{{"text":"{call:0width$}"}}"#).into(),
            ..Default::default()
        };
        let start = Instant::now();
        let decision = client.evaluate(request, deadline()).await?;
        times.push(start.elapsed().as_secs_f64() * 1e3);
        if !decision.is_allowed() {
            return Err(format!("a call was denied: {:?}", decision.response.codes).into());
        }
    }
    Ok(spread(times).1)
}

/// Minimum, median and maximum.
fn spread(mut values: Vec<f64>) -> (f64, f64, f64) {
    values.sort_by(f64::total_cmp);
    let at = |index: usize| values.get(index).copied().unwrap_or(f64::NAN);
    (at(0), at(values.len() / 2), at(values.len().saturating_sub(1)))
}

fn deadline() -> Deadline {
    Deadline::after(Duration::from_secs(10))
}
