//! A call's fields, for people and for machines.

use assent_calls::{Approval, CallRecord, Decision, Validity, Vote};
use serde_json::{Value, json};

/// The subject, with the name that the agent gives itself.
pub fn agent(call: &CallRecord) -> String {
    let Decision { subject, agent, .. } = &call.decision;
    if agent.name.is_empty() { subject.clone() } else { format!("{subject} ({})", agent.name) }
}

/// The tool, with the one that the policy runs instead.
pub fn tool(call: &CallRecord) -> String {
    let Decision { tool, effects, .. } = &call.decision;
    effects.replacement_tool.as_ref().map_or_else(|| tool.clone(), |other| format!("{tool} -> {other}"))
}

/// The duration for people; empty if none was reported.
pub fn duration(call: &CallRecord) -> String {
    match call.duration_ms {
        None => String::new(),
        Some(ms @ 0..1_000) => format!("{ms} ms"),
        Some(ms) => format!("{}.{} s", ms / 1_000, ms % 1_000 / 100),
    }
}

/// The names of reason codes.
pub fn code_names(codes: &[u16]) -> String {
    codes.iter().copied().map(code_name).collect::<Vec<_>>().join(", ")
}

/// The votes that counted.
pub fn counted_votes(call: &CallRecord) -> impl Iterator<Item = &Vote> {
    call.votes().filter(|vote| vote.counted)
}

/// The subject that cast a vote, marked if it is not a person or if the vote has stopped counting.
pub fn voter(call: &CallRecord, vote: &Vote) -> String {
    let validity = match call.validity(vote) {
        Validity::Valid => "",
        Validity::Void => " (void)",
        _ => " (may be void)",
    };
    format!("{}{}{validity}", vote.approver, if call.is_automated(vote) { " (automated)" } else { "" })
}

/// The people who agree to one of a call's approvals.
pub fn approvers(call: &CallRecord, approval: Option<&Approval>) -> String {
    let votes = approval.into_iter().flat_map(|approval| call.agreements(approval));
    votes.map(|vote| voter(call, vote)).collect::<Vec<_>>().join(", ")
}

/// The call for machines, without its payloads.
pub fn to_json(call: &CallRecord) -> Value {
    let Decision { agent, codes, effective, effects, environment, rules, subject, tool, verdict, .. } = &call.decision;
    let codes: Vec<Value> = codes.iter().map(|code| json!({"number": code, "name": code_name(*code)})).collect();
    let vote = |vote: &Vote| {
        json!({
            "approver": vote.approver, "action": vote.action, "time": vote.time.to_string(),
            "automated": call.is_automated(vote), "validity": call.validity(vote),
        })
    };
    json!({
        "id": call.id.to_string(), "seq": call.seq.to_string(), "decision_id": call.decision_id,
        "time": call.time.to_string(), "requested_at": call.requested_at.to_string(), "tenant": call.tenant,
        "run_id": call.run_id, "subject": subject, "agent_name": agent.name, "on_behalf_of": effects.chain,
        "environment": environment, "tool": tool, "replacement_tool": effects.replacement_tool, "verdict": verdict,
        "effective": effective, "codes": codes, "rules": rules.shown,
        "approval_id": call.approval().map(|approval| &approval.id), "approved_by": call.approvers(),
        "votes": counted_votes(call).map(vote).collect::<Vec<_>>(), "outcome": call.state.outcome_name(),
        "duration_ms": call.duration_ms, "identity": effects.identity, "call_id": call.call_id(), "state": call.state,
        "expiry": call.expiry, "run_ids": call.run_ids, "effective_tool": call.effective_tool(),
        "keyboard": call.decision.asks_keyboard(), "failure_presumed": call.is_failure_presumed,
        "binding": Some(&call.binding).filter(|binding| !binding.is_empty()),
        "start_by": call.start_by.map(|time| time.to_string()),
    })
}

/// A reason code's name, or its number if this build does not know it.
pub fn code_name(number: u16) -> String {
    #[cfg(feature = "policy")]
    if let Some(code) = assent_kernel::reason::ReasonCode::from_number(number) {
        return code.name().to_owned();
    }
    number.to_string()
}
