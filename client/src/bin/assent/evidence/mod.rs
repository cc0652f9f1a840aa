//! `assent evidence`: writes a signed directory with entries, their payloads and proofs, and a readable page.
//!
//! The format is in `docs/formats/evidence.md`. `assent-verify evidence` verifies a directory offline.

mod attested;
mod selection;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use assent_evidence::{
    Completeness, EvidenceError, Files, PAGE, Page, PageFormat, Proven, REASON_BYTES_MAX, Record, Selector, Statement,
    Subject, file_bytes_max, kind, render, salts_file,
};
use assent_ledger::evidence::{CONTENTS, Contents, ENTRIES, KEYS, Listed, PAYLOADS, SALTS};
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, Time};
use assent_ledger::witness;
use assent_sdk::{CheckedCheckpoint, Client, TlogProof, Trust};
use clap::Args;
use serde_json::json;

use self::selection::{Selection, TenantEntries, check_size, of_kind};
use crate::context::Context;
use crate::files;
use crate::output::CliError;
use crate::payload;

/// Interval between polls for a checkpoint.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Arguments of `assent evidence`.
#[derive(Debug, Args)]
#[command(
    after_help = "The directory includes the payloads that your credential can read, and is as confidential as they are."
)]
pub struct EvidenceArgs {
    /// The tenant
    #[arg(long)]
    tenant: String,
    /// Only this run
    #[arg(long, value_name = "ID")]
    run: Option<String>,
    /// Only this decision, with its approvals and outcome; a decision id or an entry number
    #[arg(long, value_name = "ID", conflicts_with = "run")]
    decision: Option<String>,
    /// From this time on
    #[arg(long, value_name = "TIME", value_parser = crate::clock::timestamp)]
    since: Option<String>,
    /// Before this time
    #[arg(long, value_name = "TIME", value_parser = crate::clock::timestamp)]
    until: Option<String>,
    /// Also include the original of each redacted tool result
    #[arg(long)]
    unredacted: bool,
    /// Also include the source of each policy that made a decision
    #[arg(long)]
    with_policy: bool,
    /// Who is preparing the evidence and why; shown on the page as your statement
    #[arg(long, value_name = "TEXT")]
    because: String,
    /// The key that signs the directory, as created by `assent keys log`
    #[arg(long, value_name = "FILE")]
    sign_with: PathBuf,
    /// The directory to create
    #[arg(value_name = "DIR")]
    out: PathBuf,
}

pub async fn run(context: &Context, args: EvidenceArgs) -> Result<(), CliError> {
    files::refuse_existing([args.out.as_path()])?;
    let key = files::read_signing_key(&args.sign_with)?;
    let mut statement = statement(&args)?;
    let (client, trust) = context.verifying_client()?;
    let entries = TenantEntries { context, client: &client, tenant: &args.tenant };
    if let Subject::Decision(id) = &mut statement.selector.subject {
        *id = entries.decision_id(id).await?;
    }
    let selection = entries.select(&statement.selector, args.with_policy).await?;
    let records = || selection.shown.values().chain(&selection.bounds);
    let mut directory = payloads(context, &args, &selection).await?;

    let last = records().map(|record| record.seq).max().unwrap_or_default();
    let newest = covering(context, &client, &trust, last).await?;
    let (checkpoint, attestations) =
        attested::covering(context, &client, &trust, last).await.unwrap_or((newest, Vec::new()));
    for record in records() {
        let proof = prove(context, &client, &checkpoint, record).await?;
        directory.insert(format!("{ENTRIES}/{}.tlog-proof", record.seq), proof.to_bytes());
    }
    for attestation in attestations {
        statement.attestations.insert(attestation.name, attestation.time);
        directory.insert(format!("{}/{}", witness::FOLDER, attestation.name), attestation.bytes);
    }
    directory.insert(KEYS.to_owned(), keys(context, &client).await?);

    // These are the verifier's own checks, so a directory that would not verify is never written.
    let (origin, root_key) = context.pinned()?;
    let not_valid = |error: EvidenceError| CliError::Failed(format!("NOT VALID: {error}"));
    let proven = Proven::verify(&origin, &root_key, &directory).map_err(not_valid)?;
    let mut page = render(&proven, &statement).map_err(not_valid)?;
    directory.insert(PAGE.to_owned(), std::mem::take(&mut page.html).into_bytes());
    if let Some((path, _)) = directory.iter().find(|(path, bytes)| bytes.len() > file_bytes_max(path)) {
        return Err(CliError::Usage(format!("{path} would be too large to verify; select fewer entries")));
    }
    let listed = directory.iter().map(|(path, bytes)| Listed::new(path.clone(), bytes)).collect();
    let signed = Contents { origin, signer: key.public(), about: statement.to_lines(), files: listed }.sign(&key);
    let signed = signed.map_err(|e| CliError::Failed(format!("cannot sign the directory: {e}")))?;
    directory.insert(CONTENTS.to_owned(), signed);
    write(&args.out, &directory)?;

    let value = json!({
        "folder": args.out, "entries": page.entries, "payloads": proven.payloads.len(), "erased": page.erased,
        "withheld": page.withheld, "complete": page.completeness == Completeness::Complete,
        "size": proven.checkpoint.size.to_string(), "signer": key.public().to_string(),
    });
    context.out().emit(&value, || summary(&args.out, &page, proven.payloads.len()))
}

fn summary(out: &Path, page: &Page, payloads: usize) -> String {
    let completeness = match page.completeness {
        Completeness::Complete => "complete for the period".to_owned(),
        Completeness::Through { seq, .. } => {
            format!(
                "complete up to entry {seq}; proving a period's end requires --until and a later entry of the tenant"
            )
        }
        Completeness::Unproven => "completeness is not proven; only a tenant's whole period can prove it".to_owned(),
    };
    let (Page { entries, withheld, erased, .. }, directory) = (page, out.display());
    format!(
        "{entries} entries and {payloads} payloads in {directory} ({withheld} withheld, {erased} erased)\n{completeness}\n\
         open {}; verify with: assent-verify evidence {directory} --root-key FILE",
        out.join(PAGE).display()
    )
}

fn statement(args: &EvidenceArgs) -> Result<Statement, CliError> {
    let time = |flag: &str, text: &Option<String>| {
        let invalid = || CliError::Usage(format!("{flag}: expected a time such as 2026-01-02T03:04:05.000000Z"));
        text.as_ref().map(|text| Time::parse(text.as_bytes()).ok_or_else(invalid)).transpose()
    };
    let (since, until) = (time("--since", &args.since)?, time("--until", &args.until)?);
    if since.zip(until).is_some_and(|(since, until)| since >= until) {
        return Err(CliError::Usage("--until must be later than --since".to_owned()));
    }
    // The node reads an empty filter as no filter, which would disclose more than was asked for.
    if [Some(&args.tenant), args.run.as_ref(), args.decision.as_ref()].into_iter().flatten().any(String::is_empty) {
        return Err(CliError::Usage("--tenant, --run and --decision must not be empty".to_owned()));
    }
    if args.because.len() > REASON_BYTES_MAX {
        return Err(CliError::Usage(format!("--because is longer than {REASON_BYTES_MAX} bytes")));
    }
    let subject = args.run.clone().map(Subject::Run).or_else(|| args.decision.clone().map(Subject::Decision));
    let seconds = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
    Ok(Statement {
        format: PageFormat::EvidenceV1,
        selector: Selector { tenant: args.tenant.clone(), subject: subject.unwrap_or(Subject::Period), since, until },
        made: Time(seconds.saturating_mul(1_000_000)),
        // The signed list has one line per value.
        reason: args.because.replace(char::is_control, " "),
        program: format!("assent {}", env!("CARGO_PKG_VERSION")),
        attestations: BTreeMap::new(),
    })
}

/// The payload files and their salts. Erased payloads and those that the credential cannot read are left out.
async fn payloads(context: &Context, args: &EvidenceArgs, selection: &Selection) -> Result<Files, CliError> {
    let wanted = selection.shown.values().flat_map(|record| {
        let withholds_output = !args.unredacted && record.has_payload("output_redacted");
        record.payloads.iter().filter(move |payload| !(withholds_output && payload.role == "output"))
    });
    let wanted: Vec<Hash> = wanted.map(|payload| payload.commitment).collect();
    let client = context.reader(&args.tenant)?;
    let (mut files, mut salts) = (Files::new(), BTreeMap::new());
    for commitment in wanted {
        let Some(opened) = payload::fetch(context, &client, &args.tenant, &commitment, false).await? else { continue };
        salts.insert(commitment, <[u8; 32]>::try_from(opened.salt.as_ref()).unwrap_or_default());
        files.insert(format!("{PAYLOADS}/{commitment}"), opened.content.to_vec());
        check_size(selection.shown.len() + files.len())?;
    }
    files.insert(SALTS.to_owned(), salts_file(&salts));
    Ok(files)
}

/// Waits for a checkpoint that covers an entry. The ledger seals new entries within seconds.
async fn covering(context: &Context, client: &Client, trust: &Trust, seq: u64) -> Result<CheckedCheckpoint, CliError> {
    let until = context.deadline();
    loop {
        let note = client.checkpoint(context.deadline()).await?.note;
        let checkpoint = trust.checkpoint(client, &note).await?;
        if checkpoint.verified.size().0 > seq {
            return Ok(checkpoint);
        }
        if until.remaining().is_zero() {
            let text = format!("no cosigned checkpoint covers entry {seq} yet; run `assent seal` or retry later");
            return Err(CliError::Failed(text));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// An entry's proof file, not yet verified.
async fn prove(
    context: &Context,
    client: &Client,
    checkpoint: &CheckedCheckpoint,
    record: &Record,
) -> Result<TlogProof, CliError> {
    let answer = client.inclusion_proof(record.seq, checkpoint.verified.size().0, context.deadline()).await?;
    let path = answer.path.iter().map(|hash| hash.as_ref().try_into().map(Hash)).collect::<Result<_, _>>();
    let path = path.map_err(|_| CliError::Failed(format!("the proof of entry {} is malformed", record.seq)))?;
    let note = checkpoint.verified.note().to_bytes();
    Ok(TlogProof { extra: Some(record.leaf.clone()), index: Seq(record.seq), path, checkpoint: note })
}

/// The ledger's creation and all endorsements and retirements of keys, one per line.
async fn keys(context: &Context, client: &Client) -> Result<Vec<u8>, CliError> {
    let (system, mut found) = (TenantEntries { context, client, tenant: "-" }, Vec::new());
    for kind in kind::KEYS {
        found.extend(system.list(of_kind(kind), |_| true).await?);
    }
    found.sort_by_key(|record| record.seq);
    Ok(found.into_iter().flat_map(|record| [record.leaf, b"\n".to_vec()].concat()).collect())
}

/// Writes files that only their owner can read, and renames the directory into place when it is complete.
fn write(out: &Path, directory: &Files) -> Result<(), CliError> {
    let failed = |path: &Path, error: std::io::Error| CliError::Failed(format!("{}: {error}", path.display()));
    let mut name = out.file_name().unwrap_or_default().to_owned();
    name.push(".unfinished");
    let unfinished = out.with_file_name(name);
    if unfinished.exists() {
        std::fs::remove_dir_all(&unfinished).map_err(|e| failed(&unfinished, e))?;
    }
    for (path, bytes) in directory {
        let path = unfinished.join(path);
        let parent = path.parent().unwrap_or(&unfinished);
        std::fs::create_dir_all(parent).map_err(|e| failed(parent, e))?;
        files::write_secret(&path, bytes)?;
    }
    std::fs::rename(&unfinished, out).map_err(|e| failed(out, e))
}
