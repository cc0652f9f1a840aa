//! Invariant: a folder of evidence is checked without a node, and shows when anything of it was changed.

mod bank;
mod people;
mod upgrade;

use std::fs;
use std::path::{Path, PathBuf};

use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call};
use assent_sdk::{Deadline, v1};
use assent_testkit::commands::Program;

pub(super) fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    entries.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_folder_of_evidence_verifies_and_every_changed_file_is_noticed() {
    let real = RealCluster::create("evidence", |spec| spec.nodes = 1).await;
    let agent = real.agent(TENANT);
    let mut first = None;
    for number in 0..3 {
        let call = v1::EvaluateRequest { run_id: "case-7".to_owned(), ..allowed_call(number) };
        let decision = agent.evaluate(call, Deadline::after(CALL_MAX)).await.unwrap();
        first = first.or(Some(decision.response.seq));
    }
    let commands = real.cluster.commands();
    let assent = async |args: &[&str]| {
        let said = commands.run(Program::Assent, &[&["--config", "client.toml"], args].concat()).await;
        said.unwrap()
    };
    let seq = first.unwrap().to_string();
    let shown: serde_json::Value = serde_json::from_str(&assent(&["--json", "show", &seq]).await).unwrap();
    let payloads = shown["leaf"]["payloads"].as_array().unwrap();
    let input = payloads.iter().find(|payload| payload["role"] == "input").unwrap()["commitment"].as_str().unwrap();
    let erase = ["payload", "erase", "--tenant", TENANT, "--seq", &seq, "--commitment", input, "--because", "asked to"];
    assent(&erase).await;
    assent(&["keys", "log", "--out", "clerk.key"]).await;
    let ask =
        ["evidence", "--tenant", TENANT, "--run", "case-7", "--because", "a <b>test</b>", "--sign-with", "clerk.key"];
    println!("{}", assent(&[&ask[..], &["case"]].concat()).await);

    let verify = async || {
        let args = ["evidence", "case", "--root-key", "keys/root.pub", "--signer", "clerk.pub"];
        commands.output(Program::AssentVerify, &args).await.unwrap()
    };
    let whole = verify().await;
    assert!(whole.code == Some(0) && whole.out.starts_with("VALID: 5 entries"), "{}{}", whole.out, whole.err);
    let folder = real.dir().join("case");
    let page = fs::read_to_string(folder.join("index.html")).unwrap();
    assert!(page.contains("a &lt;b&gt;test&lt;/b&gt;") && !page.contains("<b>"), "others' texts stay texts");
    assert!(page.contains("Erased later") && page.contains("asked to"), "{page}");
    for file in files(&folder) {
        let kept = fs::read(&file).unwrap();
        let mut altered = kept.clone();
        match altered.get_mut(kept.len() / 2) {
            Some(byte) => *byte ^= 1,
            None => altered.push(1),
        }
        fs::write(&file, altered).unwrap();
        let found = verify().await;
        assert!(matches!(found.code, Some(10 | 14)), "{}: {}{}", file.display(), found.out, found.err);
        fs::remove_file(&file).unwrap();
        assert_eq!(verify().await.code, Some(12), "{}", file.display());
        fs::write(&file, kept).unwrap();
    }
    fs::write(folder.join("more"), "x").unwrap();
    assert_eq!(verify().await.code, Some(10));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenants_auditor_selects_exactly_and_exports_a_verified_copy() {
    let real = RealCluster::create("tenant-auditor", |spec| spec.nodes = 1).await;
    let commands = real.cluster.commands();
    let assent = async |line: &str| {
        let args: Vec<&str> = "--config client.toml".split(' ').chain(line.split(' ')).collect();
        let output = commands.output(Program::Assent, &args).await.unwrap();
        (output.code == Some(0), output.out + &output.err)
    };
    let succeeds = async |line: &str| {
        let (ok, text) = assent(line).await;
        assert!(ok, "{line}: {text}");
        text
    };
    let fails = async |line: &str, expected: &str| {
        let (ok, text) = assent(line).await;
        assert!(!ok && text.contains(expected), "{line}: {text}");
    };
    succeeds("tenant create another").await;
    succeeds(&format!("credential issue --tenant {TENANT} --name own --role auditor --out own.token")).await;
    succeeds("keys log --out clerk.key").await;
    let mut calls = Vec::new();
    for number in 0..4 {
        let seq =
            real.agent(TENANT).evaluate(allowed_call(number), Deadline::after(CALL_MAX)).await.unwrap().response.seq;
        let shown: serde_json::Value = serde_json::from_str(&succeeds(&format!("--json show {seq}")).await).unwrap();
        calls.push((seq, ["time", "event_id"].map(|field| shown["leaf"][field].as_str().unwrap().to_owned())));
    }
    succeeds("seal").await;

    let evidence = format!("--token-file own.token evidence --tenant {TENANT} --because test --sign-with clerk.key");
    let [_, (seq, [since, id]), _, (_, [until, _])] = &calls[..] else { panic!() };
    assert!(succeeds(&format!("{evidence} --decision {seq} one")).await.starts_with("1 entry and"));
    fails(&format!("{evidence} --decision {} part", &id[..13]), "has no decision").await;
    fails(&format!("{evidence} --decision 0 other"), "is not a decision").await;
    let period = succeeds(&format!("{evidence} --since {since} --until {until} period")).await;
    assert!(period.starts_with("2 entries") && period.contains("complete for the period"), "{period}");

    let export = "--token-file own.token export copy --payload-keys";
    for _ in 0..2 {
        assert!(succeeds(export).await.contains("1 entry of another tenant is a hash only"));
    }
    let path = real.dir().join("copy/entries.jsonl");
    let lines = fs::read_to_string(&path).unwrap();
    let last = lines.lines().nth(usize::try_from(calls[3].0).unwrap()).unwrap();
    for (edited, expected) in [
        (lines.replace(last, &last.replace("allow", "deny")), "was altered"),
        (lines.replace(last, ""), "NOT VALID"),
        (lines.replace('\n', "\r\n"), "converted line ending"),
    ] {
        fs::write(&path, edited).unwrap();
        fails(export, expected).await;
    }
}
