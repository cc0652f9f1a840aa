//! Checks of DARE's envelopes and records, and of the snapshots from which a run is replayed.

use assent_calls::kind;
use serde_json::{Value, json};

use super::report::{Found, Report};
use super::{Deployment, PlannedCall};
use crate::terminal::output::counted;

const PATH: &str = "/v1/dare/tool-request";

/// The records of a run, each with its kind.
type Records = Vec<(&'static str, Value)>;

fn at<'a>(value: &'a Value, pointer: &str) -> &'a Value {
    value.pointer(pointer).unwrap_or(&Value::Null)
}

impl Deployment<'_> {
    pub(super) async fn dare(&self, report: &mut Report) {
        let response = self.envelope(&self.plan.allowed, "envelope", "success").await;
        let claims = async {
            response.clone()?;
            self.envelope(&self.plan.denied, "claims", "failure").await?;
            self.not_begun("claims").await?;
            Ok("the allowed call ran, and the denied call did not, although it claimed attestation and budgets"
                .to_owned())
        };
        report.add("6.1", "A DARE envelope is decided, and its claims allow nothing", claims.await);
        let found = async { Ok::<_, Found>((response.clone()?, self.records("envelope").await?)) }.await;
        let check = |check: fn(&Value, &Records) -> Result<String, Found>| {
            found.as_ref().map_err(Found::clone).and_then(|(response, records)| check(response, records))
        };
        report.add("6.2", "The DARE records of a call share its decision and request hash", check(linked));
        report.add("3.2", "A run's trace leads to the result that the agent saw", check(replayable));
    }

    /// Sends a call as an envelope; the response must have this status.
    async fn envelope(&self, call: &PlannedCall, part: &str, status: &str) -> Result<Value, Found> {
        let envelope = json!({
            "schema_version": "v1", "event_type": kind::REDEMPTION, "run_id": self.run_of(part),
            "tenant_id": self.plan.tenant, "environment": self.plan.environment,
            "agent": {"identity": {"subject": self.plan.subject, "attested": true}},
            "tool": {"name": call.tool}, "inputs": {"payload": call.arguments},
            "context": {"orm_risk_score": 0, "budgets": {"tool_calls_remaining": 1_000_000}, "approval": {"required": false}},
        });
        let (_, response) = self.gateway.post(PATH, &envelope.to_string(), &[]).await?;
        match at(&response, "/tool/status").as_str() {
            Some(found) if found == status => Ok(response),
            Some(_) => Err(Found::Broken(format!("expected {status}, but the response is {response}"))),
            None if at(&response, "/message").as_str().is_some_and(|text| text.starts_with("no such route")) => {
                Err(Found::LeftOut("requires a gateway that accepts DARE envelopes"))
            }
            None => Err(Found::NotRun(format!("the envelope was not decided: {response}"))),
        }
    }

    #[cfg(feature = "policy")]
    async fn records(&self, part: &str) -> Result<Records, Found> {
        let run = self.reader.reader(&self.plan.tenant, self.context.deadline()).in_run(&self.run_of(part));
        let stream = crate::auditors::export::dare::Records::open(self.context, run).await;
        let (mut stream, mut records) = (stream.map_err(Found::not_run)?, Records::new());
        while let Some(batch) = stream.next().await.map_err(Found::not_run)? {
            for (kind, record) in batch {
                records.push((kind, serde_json::from_str(&record.to_text()).map_err(Found::not_run)?));
            }
        }
        let lacks_payloads = records.iter().any(|(_, record)| record.pointer("/assent/missing/0").is_some());
        if lacks_payloads {
            Err(Found::LeftOut("requires an auditor's credential, which may read payloads"))
        } else {
            Ok(records)
        }
    }

    #[cfg(not(feature = "policy"))]
    async fn records(&self, _part: &str) -> Result<Records, Found> {
        Err(Found::LeftOut("requires a build with the feature `policy`"))
    }
}

/// The record of a kind whose field has this value.
fn find<'a>(records: &'a Records, kind: &str, pointer: &str, value: &Value) -> Result<&'a Value, Found> {
    let found = records.iter().find(|(own, record)| *own == kind && !value.is_null() && at(record, pointer) == value);
    found.map(|(_, record)| record).ok_or_else(|| Found::Broken(format!("no {kind} has {value} at {pointer}")))
}

fn linked(response: &Value, records: &Records) -> Result<String, Found> {
    let (id, event) = (at(response, "/policy/decision_id"), at(response, "/evidence/ledger_event_id"));
    let hash = at(find(records, "PolicyDecisionRecord", "/decision_id", id)?, "/inputs/request_hash");
    find(records, "ToolRequestEnvelope", "/hashes/request_hash", hash)?;
    find(records, "ToolResponseEnvelope", "/policy/decision_id", id)?;
    match at(find(records, "LedgerEvent", "/ledger_event_id", event)?, "/references/tool_request_hash") {
        found if found == hash => Ok(counted(records.len(), "record")),
        found => Err(Found::Broken(format!("the outcome's LedgerEvent refers to request {found}, not {hash}"))),
    }
}

fn replayable(response: &Value, records: &Records) -> Result<String, Found> {
    let id = at(response, "/policy/decision_id");
    let trace = find(records, "ReplayTrace", "/steps/0/policy_decision_id", id)?;
    let snapshot = at(trace, "/steps/0/response_snapshot_uri");
    let recorded =
        at(find(records, "ToolResponseEnvelope", "/outputs/snapshot_uri", snapshot)?, "/outputs/payload_redacted");
    let seen = at(response, "/outputs/payload_redacted");
    if recorded == seen {
        Ok(format!("snapshot {snapshot}"))
    } else if assent_ledger::payload::digest_of_long(seen.to_string().as_bytes()).is_some() {
        Err(Found::LeftOut("requires an allowed call whose result is small enough to be recorded in full"))
    } else {
        Err(Found::Broken(format!("snapshot {snapshot} differs from the gateway's response")))
    }
}
