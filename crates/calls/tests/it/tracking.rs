//! Folding entries into calls. The node's tests cover entries that a kernel wrote.

use assent_calls::limits::OPEN_CALLS_MAX;
use assent_calls::{Call, Outcome, Tracker};
use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;
use serde_json::{Value, json};

/// An entry's time in seconds, type and body.
type Row = (u64, &'static str, Value);

fn micros(seconds: u64) -> String {
    (seconds * 1_000_000).to_string()
}

fn apply(tracker: &mut Tracker, seq: u64, (seconds, kind, body): &Row) -> Vec<Call> {
    let hash = "0".repeat(64);
    let leaf = json!({
        "@v": "assent/entry/1", "body": body, "event_id": format!("e{seq}"), "nonce": "0".repeat(32), "origin": "example.com/l",
        "prev": hash, "seq": seq.to_string(), "tenant": "acme", "time": Time(seconds * 1_000_000).to_string(), "tprev": hash,
        "tseq": seq.to_string(), "type": kind,
    });
    tracker.apply(&EntryView::parse(leaf.to_string().as_bytes()).unwrap()).unwrap()
}

/// Each call once. The tracker is stored and resumed before every entry.
fn fold(rows: &[Row], from: u64) -> Vec<Call> {
    let (mut tracker, mut calls) = (Tracker::at(from), Vec::new());
    for seq in from..rows.len() as u64 {
        let stored = serde_json::to_string(&tracker.open().collect::<Vec<_>>()).unwrap();
        tracker = Tracker::resume(tracker.resume_at(), serde_json::from_str::<Vec<Call>>(&stored).unwrap());
        for seq in tracker.next..=seq {
            calls.extend(apply(&mut tracker, seq, &rows[seq as usize]).into_iter().filter(|call| call.is_closed));
        }
    }
    calls.extend(tracker.into_open());
    calls
}

fn decision(at: u64, verdict: &str, mut effects: Value) -> Row {
    if verdict == "allow" {
        effects["token_expires"] = micros(at + 300).into();
    }
    (at, "dare.policy.decision", json!({"effective": verdict, "effects": effects, "subject": "a", "verdict": verdict}))
}

fn request(at: u64, id: &str) -> Row {
    (at, "assent.approval.requested", json!({"approval": id, "expires": micros(at + 3_600), "required": 2}))
}

fn vote(at: u64, (approver, action): (&str, &str), counted: bool, (status, votes): (&str, u32)) -> Row {
    let body = json!({
        "action": action, "approval": "A", "approver": approver, "counted": counted, "required": 2, "status": status,
        "votes": votes,
    });
    (at, "dare.hitl.decision", body)
}

fn execution(at: u64, kind: &'static str, decision: u64) -> Row {
    (at, kind, json!({"decision": decision.to_string(), "status": "success", "verdict": "allow"}))
}

fn waiting() -> Vec<Row> {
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
    assert_eq!((call.id, call.seq, call.last_seq, call.outcome), (1, 9, 11, Outcome::Success));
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
    assert_eq!((calls.len(), calls[0].id, calls[0].approvals.len(), calls[0].outcome), (1, 1, 2, Outcome::Waiting));
}

#[test]
fn every_end_of_an_approval_closes_its_call() {
    for (end, outcome) in [
        (vote(2, ("ann", "deny"), true, ("denied", 0)), Outcome::Refused),
        (vote(3_602, ("ann", "approve"), false, ("expired", 0)), Outcome::Expired),
        ((2, "assent.approval.void", json!({"approval": "A", "reason": "run"})), Outcome::Expired),
        ((3_602, "assent.approval.expired", json!({"approval": "A"})), Outcome::Expired),
        ((2, "assent.principal.disabled", json!({"subject": "a"})), Outcome::Expired),
        ((2, "assent.kill-switch.set", json!({"engaged": true, "name": "a", "target": "agent"})), Outcome::Expired),
        ((2, "assent.run.mode", json!({"subject": "a", "to": "quarantined"})), Outcome::Expired),
        ((4_000, "assent.run.opened", json!({})), Outcome::Expired),
    ] {
        let calls = fold(&[waiting(), vec![end]].concat(), 0);
        assert!(calls.len() == 1 && calls[0].is_closed && calls[0].outcome == outcome, "{calls:?}");
    }
    let observed = (2, "assent.run.mode", json!({"shadow": true, "subject": "a", "to": "quarantined"}));
    let other = (2, "assent.principal.disabled", json!({"subject": "b"}));
    assert_eq!(fold(&[waiting(), vec![observed, other]].concat(), 0)[0].outcome, Outcome::Waiting);
}

#[test]
fn the_oldest_call_is_evicted_beyond_the_limit() {
    let allowed = decision(1, "allow", json!({}));
    let call = fold(std::slice::from_ref(&allowed), 0).remove(0);
    let limit = OPEN_CALLS_MAX as u64;
    let mut tracker = Tracker::resume(limit, (0..limit).map(|seq| Call { id: seq, seq, ..call.clone() }));
    let changed = apply(&mut tracker, limit, &allowed);
    assert_eq!(changed.iter().map(|call| (call.id, call.is_evicted)).collect::<Vec<_>>(), [(limit, false), (0, true)]);
    assert_eq!(tracker.open().count(), OPEN_CALLS_MAX);
}
