//! Folding entries into calls. The node's tests cover entries that a kernel wrote.

use assent_calls::limits::OPEN_CALLS_MAX;
use assent_calls::{Body, CallRecord, CallState, CallTracker, Expiry, kind};
use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;
use serde_json::{Value, json};

/// An entry's time in seconds, type and body.
pub type Row = (u64, &'static str, Value);

fn micros(seconds: u64) -> String {
    (seconds * 1_000_000).to_string()
}

/// An entry of run `r`. A decision has an `input` payload whose commitment is all zeros.
fn leaf(seq: u64, (seconds, kind, body): &Row) -> String {
    let hash = "0".repeat(64);
    let mut leaf = json!({
        "@v": "assent/entry/1", "body": body, "event_id": format!("e{seq}"), "nonce": "0".repeat(32), "origin": "example.com/l",
        "prev": hash, "seq": seq.to_string(), "tenant": "acme", "time": Time(seconds * 1_000_000).to_string(), "tprev": hash,
        "tseq": seq.to_string(), "type": kind, "run_id": "r",
    });
    if *kind == kind::DECISION {
        leaf["payloads"] =
            json!([{"commitment": hash, "content_type": "application/json", "length": "2", "role": "input"}]);
    }
    leaf.to_string()
}

fn apply(tracker: &mut CallTracker, seq: u64, row: &Row) -> Vec<CallRecord> {
    tracker.apply(&EntryView::parse(leaf(seq, row).as_bytes()).unwrap()).unwrap()
}

/// Each call once. The tracker is stored and resumed before every entry.
pub fn fold(rows: &[Row], from: u64) -> Vec<CallRecord> {
    let (mut tracker, mut calls) = (CallTracker::at(from), Vec::new());
    for seq in from..rows.len() as u64 {
        let stored = serde_json::to_string(&tracker.open().collect::<Vec<_>>()).unwrap();
        tracker = CallTracker::resume(tracker.resume_at(), serde_json::from_str::<Vec<CallRecord>>(&stored).unwrap());
        for seq in tracker.next..=seq {
            calls.extend(apply(&mut tracker, seq, &rows[seq as usize]).into_iter().filter(|call| call.is_closed));
        }
    }
    calls.extend(tracker.into_open());
    calls
}

pub fn decision(at: u64, verdict: &str, mut effects: Value) -> Row {
    if verdict == "allow" {
        effects["token_expires"] = micros(at + 300).into();
    }
    (
        at,
        "dare.policy.decision",
        json!({"effective": verdict, "effects": effects, "subject": "a", "tool": "pay", "verdict": verdict}),
    )
}

fn request(at: u64, id: &str) -> Row {
    (at, "assent.approval.requested", json!({"approval": id, "expires": micros(at + 3_600), "required": 2}))
}

pub fn vote(at: u64, (approver, action): (&str, &str), counted: bool, (status, votes): (&str, u32)) -> Row {
    let body = json!({
        "action": action, "approval": "A", "approver": approver, "counted": counted, "required": 2, "status": status,
        "votes": votes,
    });
    (at, "dare.hitl.decision", body)
}

fn execution(at: u64, kind: &'static str, decision: u64) -> Row {
    (at, kind, json!({"decision": decision.to_string(), "status": "success", "verdict": "allow"}))
}

pub fn waiting() -> Vec<Row> {
    vec![request(1, "A"), decision(1, "escalate", json!({"approval": "A"}))]
}

#[test]
fn an_approved_call_counts_once_through_polls_an_expired_token_and_a_retry() {
    let approved = json!({"approved_by": "A", "replaces": "e1"});
    let mut rows = waiting();
    rows.extend([
        decision(2, "escalate", json!({"approval": "A"})),
        vote(3, ("ann", "approve"), true, ("pending", 1)),
        vote(4, ("owner", "approve"), false, ("pending", 1)),
        vote(5, ("bob", "modify"), true, ("pending", 1)),
        vote(6, ("cy", "approve"), true, ("used", 2)),
        decision(6, "allow", approved.clone()),
        (307, "assent.token.expired", json!({"tokens": [{"decision": "7"}]})),
        decision(900, "allow", approved),
        execution(901, "dare.tool.request", 9),
        execution(902, "dare.tool.response", 9),
    ]);
    let calls = fold(&rows, 0);
    let [call] = calls.as_slice() else { unreachable!("{calls:?}") };
    assert_eq!((call.id, call.seq, call.last_seq, call.state), (1, 9, 11, CallState::Success));
    assert_eq!((call.approvers(), call.approver_count(), call.votes().count()), (vec!["bob", "cy"], 2, 4));
    assert!(call.is_closed && !call.is_partial);
    for from in 1..=9 {
        let calls = fold(&rows, from);
        assert!(calls.len() == 1 && calls[0].is_partial && calls[0].seq == 9, "from {from}: {calls:?}");
    }
}

#[test]
fn a_call_that_waits_again_under_another_policy_is_the_same_call() {
    let mut rows = waiting();
    rows.extend([
        vote(2, ("ann", "approve"), false, ("void", 0)),
        (2, "assent.approval.void", json!({"approval": "A", "reason": "policy"})),
        request(2, "B"),
        decision(2, "escalate", json!({"approval": "B", "replaces": "e1"})),
    ]);
    let calls = fold(&rows, 0);
    assert_eq!((calls.len(), calls[0].id, calls[0].approvals.len(), calls[0].state), (1, 1, 2, CallState::Waiting));
}

#[test]
fn every_end_of_an_approval_closes_its_call() {
    for (end, outcome) in [
        (vote(2, ("ann", "deny"), true, ("denied", 0)), CallState::Refused),
        (vote(3_602, ("ann", "approve"), false, ("expired", 0)), CallState::Expired),
        ((2, "assent.approval.void", json!({"approval": "A", "reason": "run"})), CallState::Expired),
        ((3_602, "assent.approval.expired", json!({"approval": "A"})), CallState::Expired),
        ((2, "assent.principal.disabled", json!({"subject": "a"})), CallState::Expired),
        ((2, "assent.kill-switch.set", json!({"engaged": true, "name": "a", "target": "agent"})), CallState::Expired),
        ((2, "assent.run.mode", json!({"subject": "a", "to": "quarantined"})), CallState::Expired),
        ((4_000, "assent.run.opened", json!({})), CallState::Expired),
    ] {
        let calls = fold(&[waiting(), vec![end]].concat(), 0);
        assert!(calls.len() == 1 && calls[0].is_closed && calls[0].state == outcome, "{calls:?}");
    }
    let observed = (2, "assent.run.mode", json!({"shadow": true, "subject": "a", "to": "quarantined"}));
    let other = (2, "assent.principal.disabled", json!({"subject": "b"}));
    assert_eq!(fold(&[waiting(), vec![observed, other]].concat(), 0)[0].state, CallState::Waiting);
}

#[test]
fn the_oldest_call_is_evicted_beyond_the_limit() {
    let allowed = decision(1, "allow", json!({}));
    let limit = OPEN_CALLS_MAX as u64;
    let mut tracker = CallTracker::default();
    for seq in 0..limit {
        apply(&mut tracker, seq, &allowed);
    }
    let changed = apply(&mut tracker, limit, &allowed);
    assert_eq!(changed.iter().map(|call| (call.id, call.is_evicted)).collect::<Vec<_>>(), [(limit, false), (0, true)]);
    assert_eq!(tracker.open().count(), OPEN_CALLS_MAX);
}

/// A call of kernel version 13 in a state, with its approval bound as given.
fn history(state: CallState, binding: &str) -> Vec<Row> {
    let mut rows = waiting();
    rows[0].2["binding"] = binding.into();
    let mut grant = vote(2, ("ann", "approve"), true, ("used", 1));
    grant.2["expires"] = micros(3_000).into();
    let suspension = json!({"decision": "3", "duration_ms": "5", "status": "suspended", "verdict": "allow"});
    let steps = [
        (CallState::Waiting, grant),
        (CallState::Approved, decision(3, "allow", json!({"approved_by": "A", "call": "e1", "replaces": "e1"}))),
        (CallState::Allowed, execution(3, kind::REDEMPTION, 3)),
        (CallState::Running, (4, kind::OUTCOME, suspension)),
    ];
    rows.extend(steps.into_iter().take_while(|(before, _)| *before != state).map(|(_, row)| row));
    rows
}

pub fn only(rows: &[Row]) -> CallRecord {
    let mut calls = fold(rows, 0);
    assert_eq!(calls.len(), 1, "{calls:?}");
    calls.remove(0)
}

#[test]
fn what_an_entry_makes_void_depends_on_the_state() {
    use CallState::{Allowed, Approved, Expired, Running, Suspended, Unknown, Waiting};
    let states = [Waiting, Approved, Allowed, Running, Suspended];
    let (all, token) = ([Expired, Expired, Expired, Running, Expired], [Waiting, Approved, Approved, Running, Expired]);
    let switch = |target, name| json!({"engaged": true, "name": name, "target": target});
    let erased = |entry, digit: &str| json!({"commitment": digit.repeat(64), "entry": entry});
    for (kind, body, binding, expected) in [
        (kind::KILL_SWITCH_SET, switch("agent", "a"), "", all),
        (kind::KILL_SWITCH_SET, switch("tool", "pay"), "", token),
        (kind::KILL_SWITCH_SET, switch("tenant", ""), "", token),
        (kind::KILL_SWITCH_SET, switch("tool", "other"), "", states),
        (kind::RUN_MODE, json!({"subject": "a", "to": "quarantined"}), "", all),
        (kind::RUN_MODE, json!({"subject": "a", "to": "restricted"}), "", token),
        (kind::RUN_CLOSED, json!({}), "end-user", token),
        (kind::RUN_CLOSED, json!({}), "run", all),
        (kind::PAYLOAD_ERASED, erased("1", "0"), "", [Expired, Expired, Expired, Running, Suspended]),
        (kind::PAYLOAD_ERASED, erased("3", "3"), "", [Waiting, Approved, Allowed, Running, Expired]),
        (kind::LEDGER_RESTORED, json!({}), "", [Waiting, Expired, Expired, Running, Expired]),
        (kind::TENANT_OFFBOARDED, json!({}), "", [Expired, Expired, Expired, Unknown, Expired]),
    ] {
        let after = states.map(|state| only(&[history(state, binding), vec![(5, kind, body.clone())]].concat()));
        assert_eq!(after.each_ref().map(|call| call.state), expected, "{kind} {body} {binding}");
        assert!(after.iter().all(|call| call.expiry == (call.state == Expired).then_some(Expiry::Void)));
    }
    let mode = |to| (5, kind::RUN_MODE, json!({"subject": "a", "to": to}));
    for state in states {
        assert_eq!(only(&[history(state, ""), vec![mode("restricted"), mode("normal")]].concat()).state, state);
    }
}

#[test]
fn a_grant_outlasts_a_denial_and_a_token_but_not_its_deadline_or_a_withdrawal() {
    let denied = decision(3, "deny", json!({"approved_by": "A", "call": "e1", "replaces": "e1"}));
    let unused = (304, kind::TOKEN_EXPIRED, json!({"tokens": [{"decision": "3"}]}));
    for (state, row) in [(CallState::Approved, denied), (CallState::Allowed, unused)] {
        let call = only(&[history(state, ""), vec![row]].concat());
        assert_eq!((call.state, call.approvers()), (CallState::Approved, vec!["ann"]));
        assert_eq!(call.at(Time(3_000_000_000)).expiry, Some(Expiry::Unused));
        let call = only(&[history(state, ""), vec![vote(9, ("bob", "deny"), true, ("denied", 1))]].concat());
        assert!(call.state == CallState::Refused && call.is_closed && call.approvers().is_empty());
    }
}

#[test]
fn a_resumed_call_keeps_its_id_and_its_approval() {
    let mut rows = history(CallState::Suspended, "");
    rows.extend([
        decision(7_000, "allow", json!({"call": "e1", "resumes": "3"})),
        execution(7_000, kind::REDEMPTION, 6),
        (
            7_001,
            kind::OUTCOME,
            json!({"decision": "6", "duration_ms": "2", "status": "not-observed", "verdict": "allow"}),
        ),
    ]);
    let call = only(&rows);
    assert_eq!((call.call_id(), call.seq, call.state, call.duration_ms), ("e1", 6, CallState::NotObserved, Some(7)));
    assert!(call.is_closed && call.approvers() == ["ann"] && call.resumptions == 1);
    assert!(fold(&rows, 4).iter().all(|call| call.is_partial && call.call_id() == "e1"));
}

#[test]
fn a_call_whose_later_entries_may_have_expired_is_unknown() {
    for (has_gaps, state) in [(false, CallState::Expired), (true, CallState::Unknown)] {
        let mut tracker = CallTracker::default();
        tracker.has_gaps = has_gaps;
        apply(&mut tracker, 0, &decision(1, "allow", json!({})));
        assert_eq!(apply(&mut tracker, 9, &(9_000, kind::RETENTION_ENDED, json!({})))[0].state, state);
    }
}

#[test]
fn every_body_in_the_kernels_vectors_has_a_known_type_and_parses() {
    for line in include_str!("../../../../testdata/vectors/kernel/events.jsonl").lines() {
        let vector: Value = serde_json::from_str(line).unwrap();
        let (name, _) = vector["name"].as_str().unwrap().rsplit_once('-').unwrap();
        let kind = kind::ALL.iter().find(|kind| **kind == name).unwrap_or_else(|| unreachable!("{name}"));
        let leaf = leaf(0, &(1, kind, vector["value"].clone()));
        Body::of(&EntryView::parse(leaf.as_bytes()).unwrap()).unwrap();
    }
}
