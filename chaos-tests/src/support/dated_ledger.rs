//! A development node in this process whose ledger begins some hours ago and is filled hour by hour.
//!
//! Its directory is that of `assentd --dev`, so the program can serve the ledger afterwards.

use std::fs::Permissions;
use std::ops::Range;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use assent_kernel::bundle::bundle_hash;
use assent_kernel::command::{
    Agent, Caller, Command, CommandBody, Complete, Completion, Evaluate, ExecutionCommand, NewCredential, NewTenant,
    OfferedSource, RequestId, Role,
};
use assent_kernel::machine::CommandAnswer;
use assent_kernel::verdict::Verdict;
use assent_ledger::hash::sha256;
use assent_ledger::ids::{TenantId, Time};
use assent_node::consensus::outcome::WriteOutcome;
use assent_node::support::random;
use assent_sdk::{Client, ClientConfig, RetryPolicy};
use futures::StreamExt;

use super::commands::{ENVIRONMENT, POLICY, SUBJECT};
use super::dev_node::DevNode;
use super::health::metric;
use super::hosted_node::WrongClock;

/// The tenant with 99 % of the calls, and the one with the rest.
pub const TENANTS: [&str; 2] = ["acme", "small"];
/// Calls of one run.
const RUN_CALLS: u64 = 200;
/// Calls in flight.
const CONCURRENT_CALLS: usize = 512;
const HOUR_SECONDS: i64 = 3600;

/// The node.
pub struct DatedLedger {
    node: DevNode,
    clock: Arc<WrongClock>,
    hours_ago: i64,
    calls: u64,
    dir: PathBuf,
}

impl DatedLedger {
    /// A new ledger in `dir`, with the tokens `auditor.token` (whole ledger), `acme.token` and `small.token` (their auditors).
    pub async fn start(dir: &Path, hours_ago: u32) -> Self {
        let (clock, hours_ago) = (Arc::new(WrongClock::default()), i64::from(hours_ago));
        clock.set_offset(-hours_ago * HOUR_SECONDS);
        let node = DevNode::start(dir, clock.clone(), |_| {}).await;
        let ledger = DatedLedger { node, clock, hours_ago, calls: 0, dir: dir.to_owned() };
        ledger.administer(ledger.credential(TenantId::system(), "auditor", Role::Auditor)).await;
        for name in TENANTS {
            let (tenant, source) = (|| TenantId::new(name).unwrap(), POLICY.as_bytes().to_vec());
            let (environment, bundle_hash) = (ENVIRONMENT.to_owned(), bundle_hash(&source));
            let new = NewTenant { tenant: tenant(), tenant_key: random::bytes(), blind: random::bytes() };
            for body in [
                CommandBody::CreateTenant(Box::new(new)),
                CommandBody::RegisterPrincipal { tenant: tenant(), subject: SUBJECT.to_owned(), owner: None },
                ledger.credential(tenant(), name, Role::Auditor),
                ledger.credential(tenant(), &format!("{name}-agents"), Role::Agent),
                CommandBody::OfferBundle(OfferedSource { tenant: tenant(), source }),
                CommandBody::ActivateBundle { tenant: tenant(), environment, bundle_hash },
            ] {
                ledger.administer(body).await;
            }
        }
        ledger
    }

    /// Records allowed calls of three entries each, and moves the clock on by an hour. Returns the period in which they lie.
    pub async fn hour(&mut self, calls: u64) -> Range<Time> {
        let since = self.node.now();
        let numbers = futures::stream::iter(self.calls..self.calls + calls);
        numbers.for_each_concurrent(CONCURRENT_CALLS, |number| self.call(number)).await;
        self.calls += calls;
        self.hours_ago -= 1;
        self.clock.set_offset(-self.hours_ago * HOUR_SECONDS);
        since..Time(since.0 + HOUR_SECONDS.unsigned_abs() * 1_000_000)
    }

    /// The number of entries.
    pub fn size(&self) -> u64 {
        self.node.store().progress().borrow().size.0
    }

    /// The number of entries that the node has read for listings.
    pub fn examined(&self) -> u64 {
        metric(self.node.servers.addresses()[2].port(), "assent_entries_examined_total")
    }

    /// A client with the token in `NAME.token`.
    pub fn client(&self, name: &str) -> Client {
        let read = |name: &str| std::fs::read(self.dir.join(name)).unwrap();
        let token = String::from_utf8(read(&format!("{name}.token"))).unwrap();
        let config = ClientConfig {
            endpoints: vec![self.node.servers.addresses()[0].to_string()],
            ca_pem: read("ca.pem"),
            cert_pem: read("client.pem"),
            key_pem: read("client.key").into(),
            token: Some(token.trim_end().to_owned().into()),
            domain: None,
            tenant: None,
            retry: RetryPolicy::default(),
        };
        Client::new(config).unwrap()
    }

    /// Stops the node and flushes its store.
    pub async fn stop(self) {
        self.node.stop().await;
    }

    fn credential(&self, tenant: TenantId, name: &str, role: Role) -> CommandBody {
        let token = hex::encode(random::bytes::<32>());
        let file = self.dir.join(format!("{name}.token"));
        std::fs::write(&file, &token).unwrap();
        // `assent` refuses a token that others can read.
        std::fs::set_permissions(file, Permissions::from_mode(0o600)).unwrap();
        let new = NewCredential {
            tenant,
            name: name.to_owned(),
            token_hash: sha256(&[token.as_bytes()]),
            role,
            subject: None,
        };
        CommandBody::RegisterCredential(Box::new(new))
    }

    async fn administer(&self, body: CommandBody) {
        self.commit(&caller(TenantId::system(), "operator", Role::Operator), body).await;
    }

    async fn call(&self, number: u64) {
        let name = TENANTS[usize::from(number.is_multiple_of(100))];
        let agent = caller(TenantId::new(name).unwrap(), &format!("{name}-agents"), Role::Agent);
        let subject = Some(SUBJECT.to_owned());
        let call = Evaluate {
            environment: ENVIRONMENT.to_owned(),
            run_id: Some(format!("run-{}", number / RUN_CALLS)),
            trace_id: None,
            agent: Agent::default(),
            subject: subject.clone(),
            tool: "crm.read".to_owned(),
            content_type: "application/json".to_owned(),
            inputs: format!(r#"{{"n":{number}}}"#).into_bytes(),
            context: Box::default(),
        };
        let (evaluated, answer) = self.commit(&agent, CommandBody::Evaluate(Box::new(call))).await;
        let CommandAnswer::Decided { seq, decision_id, verdict: Verdict::Allow, .. } = answer else {
            panic!("{answer:?}")
        };
        let outcome = Complete {
            decision_id,
            seq,
            status: Completion::Success,
            duration_ms: 5,
            content_type: "application/json".to_owned(),
            output: b"{}".to_vec(),
            redacted: None,
            taint: Vec::new(),
            fulfilled: Vec::new(),
            usage: None,
        };
        for step in [
            ExecutionCommand::RedeemEvaluated { evaluated, subject, audience: None },
            ExecutionCommand::Complete(outcome),
        ] {
            self.commit(&agent, CommandBody::Execution(Box::new(step))).await;
        }
    }

    /// Commits a command, and retries while the node applies backpressure.
    async fn commit(&self, caller: &Caller, body: CommandBody) -> (RequestId, CommandAnswer) {
        let request_id = RequestId::new(self.node.now().0 / 1000, random::bytes());
        loop {
            let command = Command { request_id, stamp: self.node.stamp(), caller: caller.clone(), body: body.clone() };
            let error = match self.node.batcher().submit(command).await.map(|result| result.answer) {
                Ok(CommandAnswer::Refused(refusal)) => (&refusal).into(),
                Ok(answer) => return (request_id, answer),
                Err(error) => error,
            };
            assert_ne!(error.write, WriteOutcome::Refused, "{error}");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }
}

fn caller(tenant: TenantId, credential: &str, role: Role) -> Caller {
    Caller { tenant, subject: None, attested: false, role, credential: credential.to_owned() }
}
