//! Invariant: a tenant's own auditor gets complete answers about calls, policy changes and a person's payloads, or is told what is missing.

mod budgets;
mod calls;
mod end_user;
mod erasure;
mod evidence;
mod history;

use std::fs;

use assent_chaos_tests::support::commands::SUBJECT;
use assent_chaos_tests::support::real_cluster::RealCluster;
use assent_testkit::commands::{Output, Program};
use serde_json::Value;

const POLICY: &str = r#"name: desk
version: "1"
description: ask Erika Mustermann
tools:
  - {name: note, class: desk, action: note, category: read, inputs: {text: {type: string}}}
  - {name: pay, class: desk, action: pay, inputs: {amount: {type: integer}, to: {type: string}}}
principals:
  - {subject: "agent-*", capabilities: [{class: desk, actions: [note, pay]}]}
rules:
  - id: large
    match: {tool: pay, parameters: {amount: {min: 500}}}
    decision: escalate
  - {id: small, match: {tool: pay}, decision: allow}
  - {id: notes, match: {tool: note}, decision: allow}
"#;

/// One node with the policy, and the credentials `auditor`, `admin`, `ann` (an approver), `agent` and `operator`.
struct Desk(RealCluster);

impl Desk {
    async fn start(name: &str) -> Desk {
        let desk = Desk(RealCluster::create(name, |spec| spec.nodes = 1).await);
        desk.write("policy.yaml", POLICY);
        desk.ok("operator", "policy activate policy.yaml --tenant acme --environment prod").await;
        for (name, role) in
            [("auditor", "auditor"), ("admin", "tenant-admin"), ("ann", "approver --subject ann"), ("agent", "agent")]
        {
            let issue = format!("credential issue --tenant acme --name {name} --role {role} --out {name}.token");
            desk.ok("operator", &issue).await;
        }
        desk
    }

    fn write(&self, file: &str, text: &str) {
        fs::write(self.0.dir().join(file), text).unwrap();
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.dir().join(file)).unwrap()
    }

    /// Runs `assent`. Single quotes in the line enclose one argument.
    async fn run(&self, credential: &str, line: &str) -> Output {
        let token = format!("--token-file={credential}.token");
        let mut args = vec!["--config=client.toml"];
        args.extend((credential != "operator").then_some(token.as_str()));
        for (index, part) in line.split('\'').enumerate() {
            args.extend(if index % 2 == 1 { vec![part] } else { part.split_whitespace().collect() });
        }
        self.0.cluster.commands().output(Program::Assent, &args).await.unwrap()
    }

    async fn ok(&self, credential: &str, line: &str) -> Output {
        let output = self.run(credential, line).await;
        assert_eq!(output.code, Some(0), "{line}: {}{}", output.out, output.err);
        output
    }

    async fn refused(&self, credential: &str, line: &str, expected: &str) {
        let output = self.run(credential, line).await;
        assert!(output.code != Some(0) && output.err.contains(expected), "{line}: {}{}", output.out, output.err);
    }

    async fn json(&self, credential: &str, line: &str) -> Vec<Value> {
        let output = self.ok(credential, &format!("--json {line}")).await;
        output.out.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// Requests a decision, and redeems it if the call is allowed.
    async fn call(&self, run: &str, tool: &str, arguments: &str) -> Value {
        let line =
            format!("--json evaluate --redeem --subject {SUBJECT} --run {run} --tool {tool} --inputs '{arguments}'");
        let output = self.run("agent", &line).await;
        serde_json::from_str(&output.out).unwrap_or_else(|_| panic!("{line}: {}", output.err))
    }

    async fn approve(&self, decision: &Value) {
        let approval = text(&decision["terms"]["approval_id"]);
        self.ok("ann", &format!("approval resolve {approval} approve --because checked")).await;
    }

    async fn complete(&self, decision: &Value, output: &str) {
        let (id, seq) = (text(&decision["decision_id"]), text(&decision["seq"]));
        self.ok("agent", &format!("complete {id} --seq {seq} --status success --output '{output}'")).await;
    }

    /// Records notes that are allowed and never started.
    async fn fill(&self, count: usize, note: &str) {
        let line = |n| serde_json::json!({"subject": SUBJECT, "tool": "note", "run_id": format!("fill-{}", n / 50), "inputs": {"text": format!("{note} {n}")}});
        self.write("many", &(0..count).map(|n| format!("{}\n", line(n))).collect::<String>());
        self.ok("agent", "evaluate --many many").await;
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("{value} is not a string"))
}
