//! Checks of the memory firewall.

use assent_calls::kind;
use assent_sdk::{Client, ClientError, told, v1};

use super::Deployment;
use super::report::{Found, Report};
use crate::terminal::output::counted_as;

const VALUE: &[u8] = br#""conformance""#;
/// The lifetime of the value. An agent cannot forget a quarantined value, so it must expire.
const TTL_SECONDS: u64 = 300;
const TAINT_ADVICE: &str = "The agent is tainted, as it is for at least an hour after it receives a tainted message; \
    repeat the check later, or with another subject";

fn is_allowed(ruling: &v1::RulingResponse) -> bool {
    ruling.verdict() == v1::Verdict::Allow
}

impl Deployment<'_> {
    pub(super) async fn memory(&self, report: &mut Report) {
        let (undeclared, declared) = match (&self.agent, &self.plan.memory) {
            (None, _) => (Found::LeftOut("requires --agent-token-file"), Found::LeftOut("requires --agent-token-file")),
            (Some(agent), None) => {
                (self.undeclared(agent).await.into(), Found::LeftOut("requires `memory` in the plan"))
            }
            (Some(agent), Some(namespace)) => {
                (self.undeclared(agent).await.into(), self.round_trip(agent, namespace).await.into())
            }
        };
        report.add("7.1", "Memory outside the policy is denied, on the record", undeclared);
        report.add("7.2", "Memory is written, read and forgotten, on the record", declared);
    }

    fn act(&self, namespace: &str, part: &str) -> v1::MemoryAct {
        let (environment, subject) = (self.plan.environment.clone(), self.plan.subject.clone());
        v1::MemoryAct {
            environment,
            subject,
            namespace: namespace.to_owned(),
            run_id: self.run_of(part),
            ..Default::default()
        }
    }

    async fn write(&self, agent: &Client, act: &v1::MemoryAct) -> Result<v1::RulingResponse, ClientError> {
        let (request_id, act, key) = (Client::request_id()?, Some(act.clone()), self.name.clone());
        let request = v1::MemoryWriteRequest {
            request_id,
            act,
            key,
            value: VALUE.into(),
            ttl_seconds: Some(TTL_SECONDS),
            ..Default::default()
        };
        agent.memory_write(request, self.context.deadline()).await
    }

    async fn read(&self, agent: &Client, act: &v1::MemoryAct) -> Result<v1::RulingResponse, ClientError> {
        let (request_id, act, key) = (Client::request_id()?, Some(act.clone()), self.name.clone());
        agent
            .memory_read(v1::MemoryReadRequest { request_id, act, key, ..Default::default() }, self.context.deadline())
            .await
    }

    async fn undeclared(&self, agent: &Client) -> Result<String, Found> {
        let act = self.act(&self.name, "no-memory");
        let rulings = [
            self.write(agent, &act).await.map_err(Found::not_run)?,
            self.read(agent, &act).await.map_err(Found::not_run)?,
        ];
        match rulings.iter().find(|ruling| is_allowed(ruling)) {
            Some(ruling) => Err(Found::Broken(format!("entry {} allows an undeclared namespace", ruling.seq))),
            None => self.recorded("no-memory", &rulings).await,
        }
    }

    async fn round_trip(&self, agent: &Client, namespace: &str) -> Result<String, Found> {
        let act = self.act(namespace, "memory");
        let permitted = |verb: &str, ruling: Result<v1::RulingResponse, ClientError>| {
            let ruling = ruling.map_err(Found::not_run)?;
            if is_allowed(&ruling) {
                return Ok(ruling);
            }
            let cause = format!("the agent may not {verb} {namespace}: {}", told::codes(&ruling.codes));
            let is_tainted = ruling.codes.iter().any(|code| code.name == "MEMORY_TAINTED");
            Err(Found::NotRun(if is_tainted { format!("{cause}. {TAINT_ADVICE}") } else { cause }))
        };
        let written = permitted("write to", self.write(agent, &act).await)?;
        if written.details.iter().any(|detail| detail.name == "quarantined" && detail.value == "true") {
            return Err(self.quarantined(agent, &act, written.seq).await);
        }
        let read = self.read(agent, &act).await;
        let request_id = Client::request_id().map_err(Found::not_run)?;
        let forget = v1::MemoryForgetRequest { request_id, act: Some(act.clone()), key: self.name.clone() };
        let forgotten = permitted("forget in", agent.memory_forget(forget, self.context.deadline()).await)?;
        let (read, again) = (permitted("read", read)?, self.read(agent, &act).await.map_err(Found::not_run)?);
        if read.value != VALUE {
            return Err(Found::Broken(format!("entry {} returned another value than was written", read.seq)));
        }
        if is_allowed(&again) {
            return Err(Found::Broken(format!("entry {} returned a forgotten value", again.seq)));
        }
        self.recorded("memory", &[written, read, forgotten, again]).await
    }

    /// The result after a quarantined write: the value can be neither read nor forgotten, which is correct but shows no round trip.
    async fn quarantined(&self, agent: &Client, act: &v1::MemoryAct, written: u64) -> Found {
        match self.read(agent, act).await {
            Ok(read) if is_allowed(&read) => Found::Broken(format!("entry {} returned a quarantined value", read.seq)),
            Ok(_) => Found::NotRun(format!(
                "the memory firewall quarantined the check's own write to {} (entry {written}), which expires within \
                 {TTL_SECONDS} seconds. {TAINT_ADVICE}",
                act.namespace
            )),
            Err(error) => Found::not_run(error),
        }
    }

    async fn recorded(&self, part: &str, rulings: &[v1::RulingResponse]) -> Result<String, Found> {
        self.of_allowed_call(super::record::DECISION).await?;
        let leaves = self.leaves(part, kind::MEMORY_ACCESS).await?;
        match rulings.iter().find(|ruling| !leaves.iter().any(|(seq, _)| *seq == ruling.seq)) {
            Some(ruling) => Err(Found::Broken(format!("the run's record lacks the access at entry {}", ruling.seq))),
            None => Ok(format!("{} recorded", counted_as(rulings.len(), "access", "accesses"))),
        }
    }
}
