//! A tenant whose calls need votes, and its evidence.

use std::fs;

use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT};
use assent_sdk::{Client, Deadline, v1};
use assent_testkit::commands::{Output, Program};
use serde_json::json;

pub fn deadline() -> Deadline {
    Deadline::after(CALL_MAX)
}

/// A tenant with the agent `bot`, which `olga` owns. Each credential has a token file of its name.
pub struct Bank(pub RealCluster);

impl Bank {
    pub async fn create(name: &str, kernel_version: Option<u32>, policy: &str, approvers: &[&str]) -> Bank {
        let real = RealCluster::create(name, |spec| {
            (spec.nodes, spec.seal_seconds, spec.kernel_version) = (1, 1, kernel_version);
        });
        let bank = Bank(real.await);
        bank.activate(policy).await;
        bank.run(&format!("principal register bot --owner olga --tenant {TENANT}")).await;
        bank.run("keys log --out clerk.key").await;
        bank.issue("bot", "agent").await;
        bank.issue("iris", "auditor").await;
        for approver in approvers {
            bank.issue(approver, "approver").await;
        }
        bank
    }

    pub async fn activate(&self, policy: &str) {
        fs::write(self.0.dir().join("policy.yaml"), policy).unwrap();
        self.run(&format!("policy activate policy.yaml --tenant {TENANT} --environment bank")).await;
    }

    pub async fn issue(&self, name: &str, role: &str) {
        self.run(&format!(
            "credential issue --tenant {TENANT} --name {name} --role {role} --subject {name} --out {name}"
        ))
        .await;
    }

    pub async fn output(&self, line: &str) -> Output {
        let args: Vec<&str> = "--config client.toml".split(' ').chain(line.split(' ')).collect();
        self.0.cluster.commands().output(Program::Assent, &args).await.unwrap()
    }

    pub async fn run(&self, line: &str) -> String {
        let Output { code, out, err } = self.output(line).await;
        assert_eq!(code, Some(0), "{line}: {out}{err}");
        out
    }

    pub fn client(&self, name: &str) -> Client {
        self.0.cluster.client_as(&self.0.dir().join(name), None).unwrap()
    }

    /// Makes a call, or repeats the one with the same reference.
    pub async fn ask(&self, run: &str, tool: &str, reference: &str) -> v1::EvaluateResponse {
        let [environment, run_id, tool] = ["bank", run, tool].map(str::to_owned);
        let inputs = json!({"reference": reference}).to_string().into();
        let call = v1::EvaluateRequest { environment, run_id, tool, inputs, ..Default::default() };
        self.client("bot").evaluate(call, deadline()).await.unwrap().response
    }

    /// The page of a new directory, after the verifier has rendered it again. `line` is the command without the directory.
    pub async fn page(&self, line: &str, directory: &str) -> String {
        // The operator cannot read payloads.
        let auditor = if line.starts_with("--token-file") { "" } else { "--token-file iris " };
        self.run(&format!("{auditor}{line} --tenant {TENANT} --because test --sign-with clerk.key {directory}")).await;
        self.verify(&format!("{} {directory}", if line.starts_with("report") { "report" } else { "evidence" })).await;
        fs::read_to_string(self.0.dir().join(directory).join("index.html")).unwrap()
    }

    /// The output of a verification that must succeed.
    pub async fn verify(&self, line: &str) -> String {
        let args: Vec<&str> = line.split(' ').chain(["--root-key", "keys/root.pub"]).collect();
        let Output { out, err, .. } = self.0.cluster.commands().output(Program::AssentVerify, &args).await.unwrap();
        assert!(out.starts_with("VALID"), "{out}{err}");
        out
    }
}

#[track_caller]
pub fn expect(page: &str, present: &[&str], absent: &[&str]) {
    present.iter().for_each(|text| assert!(page.contains(text), "{text} is missing from {page}"));
    absent.iter().for_each(|text| assert!(!page.contains(text), "{text} is in {page}"));
}
