//! The present state of a request's call. A request's status repeats the first answer, while approvers, executors and time go on.

use assent_calls::{CallRecord, CallState, Expiry};
use assent_sdk::{Client, Decision};
use serde_json::{Value, json};

use crate::connection::context::Context;
use crate::getting_started::calls::{CallId, History, code_name};
use crate::terminal::clock::now;
use crate::terminal::output::CliError;

/// A call as it is now.
pub struct Standing(CallRecord);

/// Reads the call of a decision.
pub async fn of(context: &Context, client: &Client, first: &Decision) -> Result<Standing, CliError> {
    let history = History { context, client: client.clone(), tenant: String::new(), permissions: Default::default() };
    Ok(Standing(history.find(&CallId::Seq(first.response.seq)).await?.at(now())))
}

impl Standing {
    /// The state in the words of `assent status`, and its cause.
    fn words(&self) -> (&'static str, String) {
        let call = &self.0;
        let (state, why) = match (call.state, call.expiry) {
            (CallState::Waiting, _) => ("waiting", ""),
            (CallState::Approved | CallState::Allowed, _) if call.arguments() != call.requested_arguments() => {
                ("replaced", "")
            }
            (CallState::Approved | CallState::Allowed, _) => ("allowed", ""),
            (CallState::Running, _) => ("redeemed", ""),
            (CallState::Suspended, _) => ("suspended", ""),
            (CallState::Denied, _) => {
                let reasons = call.decision.codes.iter().map(|code| format!("{code} {}", code_name(*code)));
                return ("denied", reasons.collect::<Vec<_>>().join(", "));
            }
            (CallState::Refused, _) => ("denied", "a person refused it"),
            (_, Some(Expiry::Unanswered)) => ("denied", "the approval expired"),
            (_, Some(Expiry::Unused)) if call.has_started() => ("denied", "it was not resumed in time"),
            (_, Some(Expiry::Unused)) => ("denied", "it was not started in time"),
            (_, Some(Expiry::Void)) if call.approval().is_some() => ("denied", "the approval became void"),
            (_, Some(Expiry::Void)) => ("denied", "the decision became void"),
            (outcome, None) => ("completed", outcome.name()),
        };
        (state, why.to_owned())
    }

    /// The approval that the call waits for, or that was granted and is unused.
    fn approval(&self) -> &str {
        self.0.decision.effects.approval.as_deref().unwrap_or_default()
    }

    /// In one line for people.
    pub fn human(&self, first: &str) -> String {
        let (call, (state, why)) = (&self.0, self.words());
        let until = call.deadline().map(|until| format!(" until {until}")).unwrap_or_default();
        let what = match state {
            "waiting" => format!("waiting for approval{until}, approval {}", self.approval()),
            "redeemed" => "running: redeemed, no outcome was reported yet".to_owned(),
            "denied" => format!("{}: {why}", call.state.name()),
            _ if call.state == CallState::Approved => format!("approved{until}"),
            "replaced" => format!("allowed as a replacement call{until}"),
            _ if why.is_empty() => format!("{state}{until}"),
            _ => format!("{state}: {why}"),
        };
        let is_new =
            call.state == CallState::Approved || (call.state == CallState::Allowed && call.decision_id != first);
        let next = if is_new { "; evaluate again with this request id to redeem it" } else { "" };
        format!("{what} (entry {}){next}", call.last_seq)
    }

    /// The same for machines.
    pub fn to_json(&self) -> Value {
        let (call, (state, why)) = (&self.0, self.words());
        json!({
            "state": state, "why": why, "until": call.deadline().map(|until| until.to_string()),
            "decision_id": call.decision_id, "approval_id": self.approval(), "seq": call.last_seq.to_string(),
            "call_id": call.call_id(), "call_state": call.state,
        })
    }
}
