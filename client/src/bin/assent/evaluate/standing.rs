//! What has become of a decision since it was answered: the status of a request repeats the first answer, and people, executors and time go on.

use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;
use assent_ledger::json::Value as LedgerValue;
use assent_sdk::{Client, Decision, v1};
use serde_json::{Value, json};

use crate::clock::now;
use crate::context::Context;
use crate::decision::verdict_name;
use crate::lists::approval_of;
use crate::output::CliError;

/// What holds now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Standing {
    /// One word for machines.
    state: &'static str,
    /// Why, in few words, where the state alone does not say it.
    why: String,
    /// Until when: an allowed call can be redeemed, people can answer.
    until: Option<Time>,
    /// The decision that holds: another one than the first when people have answered.
    decision_id: String,
    /// The approval that it waits for.
    approval: String,
    /// The entry that says so.
    seq: u64,
}

/// Finds out what holds now of a decision, by the entries of its run and the approval that it waits for.
pub async fn of(context: &Context, client: &Client, first: &Decision) -> Result<Standing, CliError> {
    let mut now = Standing::first(first);
    let response = &first.response;
    if !response.run_id.is_empty() {
        let (run_id, from_seq) = (response.run_id.clone(), response.seq + 1);
        let request = v1::EntriesRequest { run_id, from_seq, ..Default::default() };
        let mut entries = client.entries(request, context.deadline()).await?;
        while let Some(record) = entries.next().await? {
            let entry = EntryView::parse(&record.leaf).map_err(|e| CliError::Failed(e.to_string()))?;
            let body = entry.body_value().map_err(|e| CliError::Failed(e.to_string()))?;
            now.hear(&response.decision_id, &entry, &body);
        }
    }
    while now.state == "waiting" {
        let Some(approval) = approval_of(context, client, "", &now.approval).await? else { break };
        if approval.successor.is_empty() || approval.successor == now.approval {
            now.answered(&approval);
            break;
        }
        now.approval = approval.successor;
    }
    Ok(now)
}

impl Standing {
    fn first(decision: &Decision) -> Standing {
        let response = &decision.response;
        let terms = response.terms.clone().unwrap_or_default();
        Standing {
            state: state_of(&verdict_name(decision.enforced())),
            why: String::new(),
            until: terms.token_expires.parse().ok(),
            decision_id: response.decision_id.clone(),
            approval: terms.approval_id,
            seq: response.seq,
        }
    }

    /// Takes in a later entry of the run, if it is about this decision.
    fn hear(&mut self, first: &str, entry: &EntryView<'_>, body: &LedgerValue) {
        let text = |name: &str| body.get(name).and_then(LedgerValue::as_str).unwrap_or_default();
        match entry.kind {
            "dare.policy.decision" => {
                let Some(effects) = body.get("effects") else { return };
                let effect = |name: &str| effects.get(name).and_then(LedgerValue::as_str).unwrap_or_default();
                if effect("replaces") == first {
                    let until = effects.get("token_expires").and_then(LedgerValue::as_decimal).map(Time);
                    let (state, approval) = (state_of(text("effective")), effect("approval").to_owned());
                    let decision_id = entry.event_id.to_string();
                    let why = if state == "denied" { reasons(body) } else { String::new() };
                    *self = Standing { state, why, until, decision_id, approval, seq: entry.seq.0 };
                }
            }
            "dare.hitl.decision" | "assent.approval.expired" | "assent.approval.void" if text("decision") == first => {
                // What it came to, the approval says in the end.
                self.seq = entry.seq.0;
            }
            "dare.tool.request" | "dare.tool.response"
                if text("decision_id") == self.decision_id && text("verdict") == "allow" =>
            {
                let status = text("status");
                self.state = if status.is_empty() { "redeemed" } else { "completed" };
                (self.why, self.until, self.seq) = (status.to_owned(), None, entry.seq.0);
            }
            _ => {}
        }
    }

    /// Takes in how far the approval is.
    fn answered(&mut self, approval: &v1::ApprovalInfo) {
        let why = match approval.status.as_str() {
            "pending" => {
                self.until = approval.expires.parse().ok();
                return;
            }
            "denied" => "a person refused it",
            "expired" => "the approval expired",
            _ => "the approval became void",
        };
        (self.state, self.why) = ("denied", why.to_owned());
    }

    /// In one line for people.
    pub fn human(&self, first: &str) -> String {
        let until = self.until.map(|until| format!(" until {until}")).unwrap_or_default();
        let is_over = self.until.is_some_and(|until| until < now());
        let what = match self.state {
            "allowed" | "replaced" if is_over => format!("no longer allowed: it could be redeemed{until}"),
            "replaced" => format!("allowed as a replacement call{until}"),
            "waiting" if is_over => format!("denied: the approval was open{until}"),
            "waiting" => format!("waiting for approval{until}, approval {}", self.approval),
            "redeemed" => "redeemed, no outcome was reported yet".to_owned(),
            state if self.why.is_empty() => format!("{state}{until}"),
            state => format!("{state}: {}", self.why),
        };
        let is_new = self.decision_id != first && !is_over && matches!(self.state, "allowed" | "replaced");
        let next = if is_new { "; evaluate again with this request id to redeem it" } else { "" };
        format!("{what} (entry {}){next}", self.seq)
    }

    /// The same for machines.
    pub fn to_json(&self) -> Value {
        json!({
            "state": self.state, "why": self.why, "until": self.until.map(|until| until.to_string()),
            "decision_id": self.decision_id, "approval_id": self.approval, "seq": self.seq.to_string(),
        })
    }
}

fn state_of(verdict: &str) -> &'static str {
    match verdict {
        "allow" => "allowed",
        "compute" => "replaced",
        "escalate" => "waiting",
        _ => "denied",
    }
}

/// Reasons as an entry states them, with their names where this program knows them.
fn reasons(body: &LedgerValue) -> String {
    let codes = body.get("codes").and_then(LedgerValue::as_list).unwrap_or_default();
    codes.iter().filter_map(LedgerValue::as_int).map(reason).collect::<Vec<_>>().join(", ")
}

#[cfg(feature = "policy")]
fn reason(number: u64) -> String {
    let known = u16::try_from(number).ok().and_then(assent_kernel::reason::ReasonCode::from_number);
    known.map_or_else(|| number.to_string(), |code| format!("{number} {}", code.name()))
}

#[cfg(not(feature = "policy"))]
fn reason(number: u64) -> String {
    format!("reason {number}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn waiting() -> Standing {
        let terms = v1::DecisionTerms {
            effective: v1::Verdict::Escalate.into(),
            approval_id: "ap-1".to_owned(),
            ..Default::default()
        };
        let response =
            v1::EvaluateResponse { decision_id: "d-1".to_owned(), seq: 7, terms: Some(terms), ..Default::default() };
        Standing::first(&Decision { response, receipt: None })
    }

    #[test]
    fn what_people_said_comes_first() {
        let later = Time(now().0 + 60_000_000).to_string();
        for (status, expires, words) in [
            ("pending", later.as_str(), "waiting for approval until"),
            ("pending", "2026-01-02T03:04:05.000006Z", "denied: the approval was open until 2026-01-02"),
            ("denied", "", "denied: a person refused it"),
            ("expired", "", "denied: the approval expired"),
            ("void", "", "denied: the approval became void"),
        ] {
            let (status, expires) = (status.to_owned(), expires.to_owned());
            let mut standing = waiting();
            standing.answered(&v1::ApprovalInfo { status, expires, ..Default::default() });
            assert!(standing.human("d-1").starts_with(words), "{}", standing.human("d-1"));
        }
    }

    #[test]
    fn an_approved_call_is_allowed_until_its_time_is_over() {
        let approved =
            |until| Standing { state: "allowed", until: Some(until), decision_id: "d-2".to_owned(), ..waiting() };
        let (later, over) = (Time(now().0 + 60_000_000), Time(1));
        assert!(approved(later).human("d-1").starts_with(&format!("allowed until {later}")));
        assert!(approved(later).human("d-1").ends_with("evaluate again with this request id to redeem it"));
        assert!(approved(over).human("d-1").starts_with("no longer allowed: it could be redeemed until 1970"));
    }
}
