//! Negative controls: the checker accepts a sound run, and rejects each doctored copy for exactly the property that it breaks.

use std::collections::BTreeSet;
use std::time::Duration;

use super::checker::{Property, check};
use super::evidence::{Archive, Evidence, Fact, Record, Replica};
use super::history::{Answer, Call, History, Injection, Operation, Outcome};

struct Run {
    history: History,
    evidence: Evidence,
}

impl Run {
    /// One race of each kind, a fault from second 10 to 20 with three failed calls, and a call at each node afterwards.
    fn sound() -> Self {
        let (start, end) = (Duration::from_secs(10), Duration::from_secs(20));
        let fault = Injection { kind: "kill", detail: String::new(), start, end, took_effect: true };
        let archive = Archive { valid: true, headline: String::new(), size: 100, receipts_confirmed: 0 };
        let mut run = Run {
            history: History { faults: vec![fault], ..History::default() },
            evidence: Evidence { records: Vec::new(), replicas: vec![Ok(Replica::default()); 2], archive },
        };
        let plain = || Fact::Decision { budget: None };
        let redemption = || Fact::Redemption { decision: "read".to_owned() };
        let vote = |counted| Fact::Vote { approval: "wire".to_owned(), approves: true, counted };
        let payment = || Fact::Decision { budget: Some(("payments".to_owned(), 1)) };
        run.add("read", Operation::Evaluate, 0, plain(), None);
        run.add("redeem-1", Operation::Redeem, 2, redemption(), None);
        run.add("redeem-2", Operation::Redeem, 2, redemption(), Some("ALREADY_REDEEMED"));
        run.add("redeem-3", Operation::Redeem, 2, redemption(), Some("ALREADY_REDEEMED"));
        run.add("vote-1", Operation::Vote, 4, vote(true), None);
        run.add("approved", Operation::Collect, 6, Fact::Approved { approval: "wire".to_owned() }, None);
        run.add("vote-2", Operation::Vote, 4, vote(false), Some("APPROVAL_CONSUMED"));
        run.add("pay-1", Operation::Spend, 8, payment(), None);
        run.add("pay-2", Operation::Spend, 8, payment(), Some("BUDGET_EXCEEDED"));
        run.add("pay-3", Operation::Spend, 8, payment(), Some("BUDGET_EXCEEDED"));
        run.add("refused", Operation::Evaluate, 12, plain(), None);
        run.fail("refused", Outcome::NotRecorded(String::new()));
        run.erase("refused");
        run.add("dropped", Operation::Evaluate, 12, plain(), None);
        run.fail("dropped", Outcome::Unknown(String::new()));
        run.erase("dropped");
        run.add("after-0", Operation::Evaluate, 22, plain(), None);
        run.add("late", Operation::Evaluate, 12, plain(), None);
        run.fail("late", Outcome::Unknown(String::new()));
        run.add("after-1", Operation::Evaluate, 24, plain(), None);
        run.call("after-1").nodes = vec![0, 1];
        run
    }

    /// Adds an acknowledged call that takes one second, and its entry.
    fn add(&mut self, key: &str, operation: Operation, second: u64, fact: Fact, denial: Option<&str>) {
        let (key, seq) = (key.to_owned(), self.evidence.records.len() as u64);
        let verdict = if denial.is_some() { "deny" } else { "allow" }.to_owned();
        self.evidence.records.push(Record {
            seq,
            key: key.clone(),
            event_id: key.clone(),
            verdict: verdict.clone(),
            fact,
        });
        self.evidence.archive.receipts_confirmed += 1;
        let codes = denial.map(str::to_owned).into_iter().collect();
        let outcome =
            Outcome::Acknowledged(Answer { seq, event_id: key.clone(), verdict, codes, receipt: key.clone().into() });
        let (start, end) = (Duration::from_secs(second), Duration::from_secs(second + 1));
        self.history.calls.push(Call { key, operation, resource: String::new(), nodes: vec![0], start, end, outcome });
    }

    fn call(&mut self, key: &str) -> &mut Call {
        self.history.calls.iter_mut().find(|call| call.key == key).unwrap()
    }

    fn record(&mut self, key: &str) -> &mut Record {
        self.evidence.records.iter_mut().find(|record| record.key == key).unwrap()
    }

    fn replica(&mut self) -> &mut Replica {
        self.evidence.replicas[1].as_mut().unwrap()
    }

    /// Takes a call's acknowledgement away.
    fn fail(&mut self, key: &str, outcome: Outcome) {
        self.call(key).outcome = outcome;
        self.evidence.archive.receipts_confirmed -= 1;
    }

    fn erase(&mut self, key: &str) {
        self.evidence.records.retain(|record| record.key != key);
    }

    fn duplicate(&mut self, key: &str) {
        let copy = Record { seq: 50, ..self.record(key).clone() };
        self.evidence.records.push(copy);
    }

    /// Changes a verdict in both the ledger and the response.
    fn set_verdict(&mut self, key: &str, verdict: &str) {
        self.record(key).verdict = verdict.to_owned();
        if let Outcome::Acknowledged(answer) = &mut self.call(key).outcome {
            answer.verdict = verdict.to_owned();
        }
    }

    fn set_vote(&mut self, key: &str, approves: bool, counted: bool) {
        self.record(key).fact = Fact::Vote { approval: "wire".to_owned(), approves, counted };
    }

    /// Redeems the approved call, as the last entry.
    fn redeem_approved(&mut self) {
        self.add("redeem-4", Operation::Redeem, 26, Fact::Redemption { decision: "approved".to_owned() }, None);
    }

    fn set_time(&mut self, key: &str, start: u64, end: u64) {
        let call = self.call(key);
        (call.start, call.end) = (Duration::from_secs(start), Duration::from_secs(end));
    }

    fn expire_before(&mut self, key: &str, decision: &str) {
        let position = self.evidence.records.iter().position(|record| record.key == key).unwrap();
        let (none, fact) = (String::new, Fact::Expiry { decisions: vec![decision.to_owned()] });
        self.evidence
            .records
            .insert(position, Record { seq: 60, key: none(), event_id: none(), verdict: none(), fact });
    }
}

#[track_caller]
fn violates(expected: &[Property], doctor: impl FnOnce(&mut Run)) {
    let mut run = Run::sound();
    doctor(&mut run);
    let violations = check(&run.history, &run.evidence);
    let properties: BTreeSet<_> = violations.iter().map(|violation| violation.0).collect();
    assert_eq!(properties, expected.iter().copied().collect(), "{violations:#?}");
}

#[test]
fn a_sound_run_is_accepted() {
    violates(&[], |_| ());
    violates(&[], |run| {
        run.expire_before("pay-3", "pay-1");
        run.set_verdict("pay-3", "allow");
    });
    violates(&[], |run| run.set_vote("vote-2", false, true));
    violates(&[], Run::redeem_approved);
}

#[test]
fn a_lost_or_altered_call_is_rejected() {
    let property = &[Property::AcknowledgedIsRecorded];
    violates(property, |run| run.erase("after-0"));
    violates(property, |run| run.record("after-1").seq += 1);
    violates(property, |run| run.record("after-0").verdict = "deny".to_owned());
    violates(property, |run| run.record("after-0").event_id = "another".to_owned());
}

#[test]
fn a_call_that_is_recorded_twice_is_rejected() {
    violates(&[Property::AtMostOnce], |run| run.duplicate("after-1"));
    violates(&[Property::AtMostOnce], |run| run.duplicate("late"));
}

#[test]
fn an_order_against_real_time_is_rejected() {
    violates(&[Property::RealTimeOrder], |run| run.set_time("after-0", 26, 27));
    violates(&[Property::RealTimeOrder], |run| run.set_time("late", 26, 27));
}

#[test]
fn an_entry_that_should_be_absent_is_rejected() {
    let property = &[Property::NotRecordedIsAbsent];
    violates(property, |run| run.call("late").outcome = Outcome::NotRecorded(String::new()));
    violates(property, |run| run.record("late").key = "never asked".to_owned());
}

#[test]
fn a_second_or_unfounded_redemption_is_rejected() {
    let property = &[Property::SingleRedemption];
    violates(property, |run| run.set_verdict("redeem-3", "allow"));
    violates(property, |run| run.set_verdict("read", "deny"));
    violates(property, |run| run.expire_before("redeem-1", "read"));
}

#[test]
fn a_second_or_missing_approval_is_rejected() {
    let property = &[Property::SingleApproval];
    violates(property, |run| run.set_vote("vote-2", true, true));
    violates(property, |run| run.set_vote("vote-1", false, true));
    violates(property, |run| {
        run.set_vote("vote-2", false, true);
        run.redeem_approved();
    });
    violates(property, |run| run.record("late").fact = Fact::Approved { approval: "wire".to_owned() });
}

#[test]
fn an_overspent_budget_is_rejected() {
    violates(&[Property::BudgetKept], |run| run.set_verdict("pay-3", "allow"));
    violates(&[Property::BudgetKept], |run| {
        run.set_verdict("pay-3", "allow");
        run.expire_before("after-0", "pay-1");
    });
}

#[test]
fn diverging_replicas_are_rejected() {
    let property = &[Property::ReplicasAgree];
    violates(property, |run| run.replica().size += 1);
    violates(property, |run| run.replica().root.push('0'));
    violates(property, |run| run.replica().state_digest.push('0'));
    violates(property, |run| run.replica().entries_digest.push('0'));
    violates(property, |run| run.evidence.replicas.iter_mut().flatten().for_each(|replica| replica.fenced = true));
}

#[test]
fn a_defective_archive_is_rejected() {
    violates(&[Property::ArchiveValid], |run| run.evidence.archive.valid = false);
    violates(&[Property::ArchiveValid], |run| run.evidence.archive.receipts_confirmed -= 1);
}

#[test]
fn a_cluster_that_does_not_recover_is_rejected() {
    let property = &[Property::Progress];
    violates(property, |run| run.call("after-1").nodes = vec![1, 0]);
    violates(property, |run| run.set_time("after-0", 19, 23));
    violates(property, |run| run.evidence.replicas[1] = Err("exited".to_owned()));
    violates(property, |run| run.evidence.archive.size = run.history.acknowledged_size() - 1);
    violates(property, |run| run.history.recovery_failed = true);
}

#[test]
fn a_vacuous_run_is_rejected() {
    let property = &[Property::NotVacuous];
    violates(property, |run| run.history.faults.clear());
    violates(property, |run| run.history.faults[0].took_effect = false);
    violates(property, |run| run.history.faults[0].start = Duration::ZERO);
    violates(property, |run| run.set_time("vote-2", 6, 7));
    for winner in ["redeem-1", "vote-1", "pay-1"] {
        violates(property, |run| run.fail(winner, Outcome::Unknown(String::new())));
    }
}
