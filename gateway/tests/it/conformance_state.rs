//! Invariant: `assent conformance` is repeatable, and names the real cause when earlier activity prevents a check.

use std::fs;
use std::process::Command;

use assent_testkit::binaries::Binaries;
use serde_json::{Value, json};

use super::dare::Deployment;
use super::{POLICY, SUBJECT, TENANT};

const TOOL: &str = "crm.update_contact";

async fn start() -> Deployment {
    let deployment = Deployment::start().await;
    let call = |mode: &str| json!({"tool": TOOL, "arguments": {"mode": mode}});
    let plan = json!({
        "gateway": "gateway", "tenant": TENANT, "environment": "prod", "subject": SUBJECT,
        "allowed": call("yes"), "denied": call("no"), "waits": call("ask"), "memory": "notes",
    });
    write(&deployment, "plan.json", format!("\u{feff}{plan}"));
    deployment.ok("keys log --out signer.key");
    deployment
}

fn write(deployment: &Deployment, name: &str, content: impl AsRef<[u8]>) {
    fs::write(deployment.directory.path().join(name), content).unwrap();
}

/// The report's line for one check.
fn check(deployment: &Deployment, number: &str, more: &str) -> String {
    let _ = fs::remove_file(deployment.directory.path().join("conformance.report"));
    let output = deployment.assent(&format!(
        "--token-file auditor.token conformance --target http://127.0.0.1:{} --plan plan.json --sign-with signer.key \
         --agent-token-file gateway.token --approver-token-file ada.token{more}",
        deployment.gateway.port
    ));
    let report = String::from_utf8_lossy(&output.stdout);
    println!("{report}");
    assert!(!report.contains("BROKEN"), "{report}");
    let line = report.lines().find(|line| line.contains(&format!("  {number}  ")));
    line.unwrap_or_else(|| panic!("{output:?}")).to_owned()
}

fn lines(text: &str) -> Vec<Value> {
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn pending(deployment: &Deployment) -> Vec<String> {
    let listed = lines(&deployment.ok("--json --token-file ada.token approval list --status pending"));
    listed.iter().map(|approval| approval["approval_id"].as_str().unwrap().to_owned()).collect()
}

fn evaluate(deployment: &Deployment, run: &str, inputs: &str) -> Option<i32> {
    let line =
        format!("--token-file gateway.token evaluate --subject {SUBJECT} --tool {TOOL} --run {run} --inputs {inputs}");
    deployment.assent(&line).status.code()
}

fn approve(deployment: &Deployment) {
    deployment.ok(&format!("--token-file ada.token approval resolve {} approve", pending(deployment)[0]));
}

fn export(deployment: &Deployment) {
    deployment.ok("seal");
    deployment.ok("--token-file auditor.token export --payloads export");
}

fn verify(deployment: &Deployment, line: &str) -> (Option<i32>, String) {
    let mut command = Command::new(Binaries::find().unwrap().assent_verify);
    let output = command.current_dir(deployment.directory.path()).args(line.split(' ')).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    println!("{line}\n{text}");
    (output.status.code(), text)
}

const ASK: &str = r#"{"mode":"ask"}"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_approval_check_leaves_nothing_pending_and_never_votes_on_a_real_call() {
    let deployment = start().await;
    let holds = || {
        let line = check(&deployment, "5.1", "");
        assert!(line.starts_with("held") && pending(&deployment).is_empty(), "{line}");
    };
    holds();
    holds();
    // Interrupted checks: one left its approval pending, and one left it granted.
    assert_eq!(evaluate(&deployment, "conformance-1-waits", ASK), Some(3));
    holds();
    assert_eq!(evaluate(&deployment, "conformance-2-waits", ASK), Some(3));
    approve(&deployment);
    holds();

    assert_eq!(evaluate(&deployment, "real", ASK), Some(3));
    let before = pending(&deployment);
    let line = check(&deployment, "5.1", "");
    assert!(line.starts_with("NOT RUN") && line.contains("in run real"), "{line}");
    assert_eq!(pending(&deployment), before);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_check_that_cannot_run_names_its_cause_and_verify_repeats_the_failure() {
    let deployment = start().await;
    export(&deployment);
    let line = check(&deployment, "3.1", " --export export");
    assert!(line.starts_with("NOT RUN") && line.contains("no call"), "{line}");

    let agent = "--token-file gateway.token";
    deployment.ok("principal register sender --tenant acme");
    deployment.ok("keys log --out sender.key");
    deployment.ok("message register-key --tenant acme --subject sender --key-id k --public-key sender.pub");
    deployment
        .ok(&format!("{agent} memory write notes page --subject sender --run r --value 1 --label web:example.com"));
    deployment.ok(&format!(
        "{agent} message send --tenant acme --sender sender --recipient {SUBJECT} --run r --payload 1 --key-id k --sign-with sender.key"
    ));
    let line = check(&deployment, "7.2", "");
    assert!(line.starts_with("NOT RUN") && line.contains("quarantined the check's own write"), "{line}");
    let verified = deployment.assent("conformance --verify conformance.report --signer signer.pub");
    let conclusion = String::from_utf8_lossy(&verified.stderr);
    assert!(verified.status.success() && conclusion.contains("DID NOT PASS: NOT RUN") && conclusion.contains("7.2"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_approved_call_is_replayed_as_one_call_and_a_packed_policy_is_tried_on_it() {
    let deployment = start().await;
    // The same call, in the encodings that editors and shells write.
    write(&deployment, "marked.json", format!("\u{feff}{ASK}"));
    write(
        &deployment,
        "wide.json",
        format!("\u{feff}{ASK}").encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>(),
    );
    assert_eq!([evaluate(&deployment, "r", ASK), evaluate(&deployment, "r", "@marked.json")], [Some(3); 2]);
    approve(&deployment);
    assert_eq!(evaluate(&deployment, "r", "@wide.json"), Some(0));
    export(&deployment);
    let rows = lines(&verify(&deployment, "replay export --run r --json").1);
    let (summary, rows) = rows.split_last().unwrap();
    assert_eq!(rows.iter().map(|row| &row["cause"]).collect::<Vec<_>>(), ["call", "repeat", "repeat"]);
    assert!(rows.iter().all(|row| row["call_seq"] == rows[0]["seq"]) && rows[2]["result"] == "allowed, no outcome");
    assert!(summary["calls"] == 1 && summary["decisions"] == 3);
    assert!(verify(&deployment, "replay export --run r").1.contains("allowed, no outcome"));

    fs::create_dir(deployment.directory.path().join("policy")).unwrap();
    write(&deployment, "policy/bundle.yaml", format!("{POLICY}rego: {{result: {{allow: data.authz.allow}}}}\n"));
    write(&deployment, "policy/authz.rego", "package authz\ndefault allow := false\n");
    write(&deployment, "policy/README.md", "Not part of the bundle.");
    for bundle in ["policy", "policy/bundle.yaml"] {
        let (code, text) = verify(&deployment, &format!("what-if export --bundle {bundle}"));
        assert!(code == Some(2) && text.contains("`assent policy pack policy --out policy.bundle`"), "{text}");
    }
    deployment.ok("policy pack policy --out policy.bundle");
    let (code, text) = verify(&deployment, "what-if export --bundle policy.bundle");
    assert!(code == Some(22) && text.contains("3 calls re-evaluated"), "{text}");

    let explain =
        |inputs: &str| deployment.ok(&format!("policy explain policy --subject a --tool touch --inputs {inputs}"));
    assert_eq!([explain("@marked.json"), explain("@wide.json")], [explain(ASK), explain(ASK)]);
}
