//! The additions of `evidence/4`: calls that are approved before they are decided, questions, withdrawals and suspensions.

use assent_calls::{CallRecord, CallState, Expiry};

use super::decisions::Decisions;
use super::events::{self, Headline, PEOPLE, caller};
use super::html::{Facts, value};
use super::people::{self, Voters};
use crate::record::{Record, items, kind};
use crate::report::{Column, counted};

/// Like [`events::describe`], with the entries of kernel version 13.
pub fn describe(record: &Record, decisions: &Decisions<'_>, voters: &Voters, facts: &mut Facts) -> Headline {
    if record.kind == kind::APPROVAL_ANSWERED {
        facts.add("Approval ID", value(record.text("approval")));
        return (PEOPLE, format!("{} answered an approver&#39;s question.", caller(record)));
    }
    let (class, sentence) = match record.kind.as_str() {
        kind::VOTE => events::vote(record, &voters.label(record), facts),
        _ => events::describe(record, decisions, facts),
    };
    let sentence = people::sentence(record).unwrap_or(sentence);
    voters.add_facts(record, facts);
    for code in items(record.body.get("codes")) {
        match code.as_int() {
            Some(211) => facts.add("Code 211", "Too many of the agent&#39;s calls were waiting for approval"),
            Some(911) => facts.add("Code 911", "The call continued an identical call that was suspended"),
            Some(913) => facts.add(
                "Code 913",
                "The failure was inferred from the service&#39;s response, so the call may have had an effect",
            ),
            _ => continue,
        };
    }
    let (tool, is_accepted) = (value(record.text("tool")), record.text("verdict") == "allow");
    let sentence = match record.kind.as_str() {
        kind::APPLICATION_EVENT => format!(
            "An application recorded an event of type {}. The ledger does not confirm its fields.",
            value(record.text("type"))
        ),
        kind::REQUESTS_REFUSED => format!(
            "The ledger refused {} of credential {}.",
            counted(record.number("count"), "request", "requests"),
            value(record.text("credential"))
        ),
        kind::DECISION if record.effect("resumes").is_some() => {
            format!("{} resumed its suspended call to {tool}, on the terms of the earlier decision.", caller(record))
        }
        kind::OUTCOME if is_accepted && record.text("status") == "suspended" => {
            format!("Executor {} suspended the call to {tool}.", value(record.text("redeemer")))
        }
        kind::VOTE if decisions.withdrawals.contains(&record.seq) => {
            format!("{} withdrew the approval before the call started.", voters.label(record))
        }
        kind::VOTE => {
            facts.add("Call must start by", record.body.get("expires").and_then(events::expiry).unwrap_or_default());
            sentence + &decisions.discarded.get(&record.seq).map(people::discard).unwrap_or_default()
        }
        kind::APPROVAL_REQUESTED => {
            let binding = match record.text("binding") {
                "end-user" => "The same end user",
                "run" => "The same run",
                _ => "",
            };
            facts.add("Valid only for", binding);
            sentence
        }
        _ => sentence,
    };
    (class, sentence)
}

/// The heading of a payload that earlier formats do not know.
pub fn label(role: &str) -> Option<&'static str> {
    match role {
        "end_user" => Some("The end user, as stated by the caller"),
        "data" => Some("The event&#39;s data"),
        "name" => Some("Display name"),
        "question" => Some("The approver&#39;s question"),
        "answer" => Some("The agent&#39;s answer"),
        _ => None,
    }
}

/// A call's class in a report, if votes have made it differ from that of its last decision.
pub fn voted_class(call: &CallRecord) -> Option<&'static str> {
    match (Column::of_record(call), Column::of(call)) {
        (Column::Approved, Column::NotApproved | Column::Denied) => Some("approved"),
        (Column::Reviewed, _) => Some("approved by an automated reviewer only"),
        (Column::Keyboard, _) => Some("left to the person at the keyboard"),
        (Column::NotApproved, _) => Some("held for approval"),
        _ => None,
    }
}

/// What the page shows of a call after its decision.
pub fn afterwards(call: &CallRecord) -> Option<&'static str> {
    Some(match (call.state, call.expiry) {
        _ if call.is_unconfirmed() => "no confirmation or result on this page; it may have been declined",
        (CallState::Approved, _) => "approved; no start on this page",
        (CallState::Running, _) => "cleared to run; no result on this page",
        (CallState::Suspended, _) => "suspended; not running again on this page",
        (CallState::Success, _) => "reported as successful",
        (CallState::Failure, _) => "reported as failed",
        (CallState::NotObserved, _) => "passed on; result not observed",
        (CallState::Unknown, _) => "result unknown",
        (CallState::Refused, _) if is_refused_by_reviewer(call) => "refused by an automated reviewer",
        (CallState::Refused, _) => "refused by an approver",
        (_, Some(_)) if call.has_started() => "suspended and never resumed",
        (_, Some(Expiry::Unanswered)) => "approval request expired",
        (_, Some(Expiry::Unused)) => "permission expired unused",
        (_, Some(Expiry::Void)) => "became void",
        _ => return None,
    })
}

fn is_refused_by_reviewer(call: &CallRecord) -> bool {
    call.votes().filter(|vote| vote.counted).last().is_some_and(|vote| call.is_automated(vote))
}
