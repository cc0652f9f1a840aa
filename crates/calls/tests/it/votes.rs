//! Votes that are a reviewer's, or that stopped counting.

use assent_calls::Validity::{Uncertain, Valid, Void};
use assent_calls::{CallRecord, Validity, kind};
use serde_json::json;

use crate::tracking::{Row, decision, fold, only, vote, waiting};

fn agrees(approver: &str, count: u32) -> Row {
    vote(2, (approver, "approve"), true, ("pending", count))
}

fn grants(approver: &str, count: u32) -> Row {
    vote(2, (approver, "approve"), true, ("used", count))
}

fn automated(mut vote: Row) -> Row {
    vote.2["roles"] = json!([format!("reviewer({})", vote.2["approver"].as_str().unwrap())]);
    vote
}

fn disabled(subject: &str) -> Row {
    (2, kind::PRINCIPAL_DISABLED, json!({"subject": subject}))
}

fn after(rows: &[Row]) -> CallRecord {
    only(&[&waiting(), rows].concat())
}

#[test]
fn a_reviewer_is_not_an_approver_even_if_the_request_was_not_read_or_does_not_name_it() {
    let stranger = automated(vote(2, ("other", "approve"), false, ("pending", 0)));
    let mut rows = [waiting(), vec![stranger, automated(agrees("screen", 0)), grants("ann", 1)]].concat();
    rows[0].2["roles"] = json!(["reviewer(screen)"]);
    for from in [0, 1] {
        let call = fold(&rows, from).remove(0);
        assert_eq!((call.approvers(), call.approver_count(), call.is_only_reviewed()), (vec!["ann"], 1, false));
        assert_eq!(Vec::from_iter(call.votes().map(|vote| call.is_automated(vote))), [true, true, false]);
        assert_eq!(call.approval().unwrap().approvers(), ["ann"]);
    }
    assert!(after(&[automated(grants("screen", 0))]).is_only_reviewed());
}

#[test]
fn a_vote_that_stopped_counting_is_no_approval() {
    let switch = (2, kind::KILL_SWITCH_SET, json!({"engaged": true, "name": "ann", "target": "agent"}));
    let allowed = decision(2, "allow", json!({"approved_by": "A", "call": "e1"}));
    let lapsed = (2, kind::APPROVAL_VOID, json!({"approval": "A", "reason": "votes"}));
    let (ann, bob) = (agrees("ann", 1), agrees("bob", 2));
    let cases: [(&[Row], &[Validity], &[&str]); 11] = [
        (&[ann.clone(), disabled("ann")], &[Void], &[]),
        (&[ann.clone(), switch], &[Void], &[]),
        (&[ann.clone(), (2, kind::LEDGER_RESTORED, json!({}))], &[Void], &[]),
        (&[ann.clone(), automated(agrees("screen", 0))], &[Void, Valid], &[]),
        (&[ann.clone(), bob.clone(), disabled("ann"), grants("cy", 2)], &[Void, Valid, Valid], &["bob", "cy"]),
        // A lost role shows only in the count, and can come back.
        (&[ann.clone(), agrees("bob", 1), grants("cy", 2)], &[Void, Valid, Valid], &["bob", "cy"]),
        (&[ann.clone(), agrees("bob", 1), grants("cy", 3)], &[Valid; 3], &["ann", "bob", "cy"]),
        (&[ann.clone(), bob.clone(), grants("cy", 2)], &[Uncertain, Uncertain, Valid], &["cy"]),
        (&[ann.clone(), bob, grants("ann", 2)], &[Void, Valid, Valid], &["bob", "ann"]),
        (&[grants("ann", 1), lapsed.clone()], &[Void], &[]),
        (&[grants("ann", 1), allowed, disabled("ann")], &[Valid], &["ann"]),
    ];
    for (rows, validities, approvers) in cases {
        let call = after(rows);
        assert_eq!(Vec::from_iter(call.votes().map(|vote| call.validity(vote))), validities, "{rows:?}");
        assert_eq!(call.approvers(), approvers, "{rows:?}");
    }
    let unapproved = after(&[grants("ann", 1), lapsed, decision(2, "allow", json!({"replaces": "e1"}))]);
    assert_eq!((unapproved.granted_approval(), unapproved.approver_count()), (None, 0));
}
