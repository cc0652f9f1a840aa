//! Invariant: a folder of evidence is checked without a node, and shows when anything of it was changed.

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
