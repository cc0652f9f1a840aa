//! A real, pruning node whose ledger begins ten days ago, with a default retention of three days, and the programs that read it.

use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use assent_chaos_tests::support::dev_node::DevNode;
use assent_chaos_tests::support::hosted_node::WrongClock;
use assent_kernel::bundle::bundle_hash;
use assent_kernel::command::{
    Agent, Caller, Command, CommandBody, Complete, Completion, Evaluate, ExecutionCommand, NewCredential, NewTenant,
    OfferedSource, RequestId, Role,
};
use assent_kernel::decide::retention_days;
use assent_kernel::machine::CommandAnswer;
use assent_kernel::verdict::Verdict;
use assent_ledger::base_state::index_path;
use assent_ledger::hash::sha256;
use assent_ledger::ids::{Seq, TenantId, TreeSize};
use assent_ledger::seal::SealReason;
use assent_node::config::Config;
use assent_node::consensus::outcome::WriteOutcome;
use assent_node::support::random;
use assent_testkit::binaries::Binaries;
use assent_testkit::commands::{Commands, Program};

use crate::every_command::doors::HttpClient;

/// Allows three calls in a run, so that a replay without the run's earlier calls contradicts the fourth.
pub const POLICY: &str = "\
name: bases
version: '1'
tools: [{name: read, class: crm, action: read, inputs: {n: {type: integer}}}]
principals: [{subject: agent, capabilities: [{class: crm, actions: [read]}]}]
budgets: [{id: three, scope: run, limit: 3}]
rules: [{id: all, match: {}, decision: allow}]
";

pub struct AgedLedger {
    pub node: DevNode,
    clock: Arc<WrongClock>,
    dir: tempfile::TempDir,
}

pub fn tenant(name: &str) -> TenantId {
    TenantId::new(name).unwrap()
}

pub async fn until(what: &str, condition: impl Fn() -> bool) {
    let started = Instant::now();
    while !condition() {
        assert!(started.elapsed() < Duration::from_secs(90), "timed out: {what}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

impl AgedLedger {
    /// With the tenants `acme` and `borealis`, and an auditor's `NAME.token` for each and for the `ledger`.
    pub async fn start() -> Self {
        let (dir, clock) = (tempfile::tempdir().unwrap(), Arc::new(WrongClock::default()));
        clock.set_offset(-240 * 3600);
        let configure = |config: &mut Config| {
            config.anchor.retain_days = Some(3);
            (config.history.keep, config.history.allow_unproven) = (Some(Duration::from_secs(2 * 86_400)), true);
            // Reads must notice what the tests delete from the archive.
            config.history.cache_bytes = 0;
        };
        let node = DevNode::start(dir.path(), clock.clone(), configure).await;
        until("the node leads", || node.may_write()).await;
        let class = || retention_days(node.store().view().as_ref(), &TenantId::system(), Seq(u64::MAX));
        until("the default class is recorded", || class() == 3).await;
        let ledger = AgedLedger { node, clock, dir };
        ledger.credential("-", "ledger", Role::Auditor).await;
        for name in ["acme", "borealis"] {
            let new = NewTenant { tenant: tenant(name), tenant_key: random::bytes(), blind: random::bytes() };
            ledger.administer(CommandBody::CreateTenant(Box::new(new))).await;
            ledger
                .administer(CommandBody::RegisterPrincipal {
                    tenant: tenant(name),
                    subject: "agent".into(),
                    owner: None,
                })
                .await;
            ledger.credential(name, name, Role::Auditor).await;
            ledger.credential(name, "agents", Role::Agent).await;
            ledger.offer(name, "").await;
            let bundle_hash = bundle_hash(POLICY.as_bytes());
            ledger
                .administer(CommandBody::ActivateBundle {
                    tenant: tenant(name),
                    environment: "prod".into(),
                    bundle_hash,
                })
                .await;
        }
        ledger
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub fn archived(&self, name: &str) -> PathBuf {
        self.path("anchors/assent.local_dev").join(name)
    }

    async fn credential(&self, of: &str, name: &str, role: Role) {
        let (token, file) = (hex::encode(random::bytes::<32>()), self.path(&format!("{name}.token")));
        std::fs::write(&file, &token).unwrap();
        std::fs::set_permissions(file, std::fs::Permissions::from_mode(0o600)).unwrap();
        let token_hash = sha256(&[token.as_bytes()]);
        let new = NewCredential { tenant: tenant(of), name: name.into(), token_hash, role, subject: None };
        self.administer(CommandBody::RegisterCredential(Box::new(new))).await;
    }

    /// Offers the policy, or a baseline to the system, with a suffix.
    pub async fn offer(&self, of: &str, suffix: &str) -> Seq {
        let baseline = "name: baseline\nversion: '1'\nrules: [{id: all, match: {}, decision: deny}]\n";
        let source = format!("{}{suffix}", if of == "-" { baseline } else { POLICY }).into_bytes();
        self.administer(CommandBody::OfferBundle(OfferedSource { tenant: tenant(of), source })).await
    }

    async fn submit(&self, caller: (&str, &str, Role), body: CommandBody) -> CommandAnswer {
        self.submit_with_id(caller, body).await.1
    }

    async fn submit_with_id(
        &self,
        (of, credential, role): (&str, &str, Role),
        body: CommandBody,
    ) -> (RequestId, CommandAnswer) {
        let caller = Caller { tenant: tenant(of), subject: None, attested: false, role, credential: credential.into() };
        let request_id = RequestId::new(self.node.now().0 / 1000, random::bytes());
        for _ in 0..500 {
            let command = Command { request_id, stamp: self.node.stamp(), caller: caller.clone(), body: body.clone() };
            match self.node.batcher().submit(command).await {
                Ok(result) => return (request_id, result.answer),
                Err(error) => assert_ne!(error.write, WriteOutcome::Refused, "{error}"),
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        panic!("the node accepts no commands")
    }

    pub async fn administer(&self, body: CommandBody) -> Seq {
        match self.submit(("-", "operator", Role::Operator), body).await {
            CommandAnswer::Recorded { first_seq, .. } => first_seq,
            other => panic!("{other:?}"),
        }
    }

    pub async fn call(&self, of: &str, run: &str) -> (Seq, Verdict) {
        let call = Evaluate {
            environment: "prod".into(),
            run_id: Some(run.into()),
            trace_id: None,
            agent: Agent::default(),
            subject: Some("agent".into()),
            tool: "read".into(),
            content_type: "application/json".into(),
            inputs: format!(r#"{{"n":{}}}"#, u32::from_be_bytes(random::bytes())).into_bytes(),
            context: Box::default(),
        };
        let agent = (of, "agents", Role::Agent);
        let (evaluated, answer) = self.submit_with_id(agent, CommandBody::Evaluate(Box::new(call))).await;
        let CommandAnswer::Decided { seq, verdict, decision_id, .. } = answer else { panic!("{answer:?}") };
        // An unredeemed call would be refunded.
        let redeem = ExecutionCommand::RedeemEvaluated { evaluated, subject: Some("agent".into()), audience: None };
        self.submit(agent, CommandBody::Execution(Box::new(redeem))).await;
        // An open intent would not expire.
        let (output, redacted, taint, fulfilled, usage) = Default::default();
        let (status, content_type) = (Completion::Success, "text/plain".into());
        let outcome = Complete {
            decision_id,
            seq,
            status,
            duration_ms: 1,
            content_type,
            output,
            redacted,
            taint,
            fulfilled,
            usage,
        };
        self.submit(agent, CommandBody::Execution(Box::new(ExecutionCommand::Complete(outcome)))).await;
        (seq, verdict)
    }

    /// Seals and anchors all entries. The node's sealer may be faster, so the seal may be refused.
    pub async fn seal(&self) {
        let progress = || self.node.store().progress().borrow().clone();
        let size = progress().size;
        while progress().sealed < size {
            until("the last seal is anchored", || progress().anchored == progress().sealed).await;
            let seal = CommandBody::Seal { reason: SealReason::Manual, expected_start: progress().sealed };
            self.submit(("-", "operator", Role::Operator), seal).await;
        }
        until("the seal is anchored", || progress().anchored >= size).await;
    }

    /// Moves the clock by more than a day, and returns the base that follows. Calls run concurrently with its seal.
    pub async fn base(&self, hours_ago: i64) -> TreeSize {
        self.seal().await;
        let from = self.node.store().progress().borrow().size;
        self.clock.set_offset(-hours_ago * 3600);
        let calls = |side: u8| {
            futures::future::join_all(
                (0..4).map(move |n| async move { self.call("borealis", &format!("{hours_ago}-{side}-{n}")).await }),
            )
        };
        tokio::join!(calls(0), self.seal(), calls(1));
        let find = || {
            let seals = self.node.store().seals(from, 100).unwrap();
            seals.iter().map(|seal| seal.size).find(|size| self.archived(&index_path(*size)).exists())
        };
        until("the base's state is archived", || find().is_some()).await;
        find().unwrap()
    }

    /// Runs a program, requires an exit code and some phrases, and returns its output.
    pub async fn run(&self, program: Program, line: &str, code: i32, phrases: &[&str]) -> String {
        let commands = Commands::new(Binaries::find().unwrap(), self.dir.path(), None);
        let output = commands.output(program, &line.split(' ').collect::<Vec<_>>()).await.unwrap();
        let text = output.out + &output.err;
        assert!(
            output.code == Some(code) && phrases.iter().all(|phrase| text.contains(phrase)),
            "{line}: expected {code} and {phrases:?}, got {:?}\n{text}",
            output.code
        );
        text
    }

    pub async fn assent(&self, token: &str, line: &str, phrases: &[&str]) -> String {
        self.run(Program::Assent, &format!("--config client.toml --token-file {token}.token {line}"), 0, phrases).await
    }

    /// The response to a tenant's auditor over HTTP/JSON.
    pub async fn get(&self, of: &str, path: &str) -> serde_json::Value {
        let http = HttpClient::of(self.dir.path(), self.node.servers.http_api().unwrap().port(), true);
        let token = std::fs::read_to_string(self.path(&format!("{of}.token"))).unwrap();
        let (status, body) = http.request("GET", path, token.trim(), None).await;
        assert_eq!(status, 200, "{body}");
        body
    }

    pub async fn verify(&self, line: &str, code: i32, phrases: &[&str]) -> String {
        self.run(Program::AssentVerify, line, code, phrases).await
    }

    pub async fn stop(self) {
        self.node.stop().await;
    }
}
