//! From kernel version 12 on, approvers' conditions are payloads. They bind as before, and no call is allowed because one was erased.

use assent_kernel::command::{ApprovalAction, CommandBody, Evaluate};
use assent_kernel::dare::hitl_decision_record;
use assent_kernel::event::{CONDITIONS_ROLE, INPUT_ROLE};
use assent_kernel::reason::ReasonCode::{self, *};
use assent_kernel::state::StateKey;
use assent_kernel::verdict::Verdict::{Allow, Deny, Escalate};

use crate::approvals::{again, answer, heard, me, person, seen, wait_for};
use crate::support::archive::archive_of;
use crate::support::erasure::{erase, erase_all, in_leaves, in_state, payloads, replays_without_erased};
use crate::support::*;
use crate::version_5::replays;
use crate::version_12::activate_version;

const ANN: &str = "ann.lee@example.org";
const PAY: &str = r#"{"amount_usd":40,"account":"ann.lee@example.org"}"#;
const TO_ANN: &str = "must_use_account:ann.lee@example.org";
const WIRE: &str = r#"{"amount_usd":90000}"#;

fn world_at(version: u32) -> World {
    let mut world = crate::approvals::world(4_002);
    activate_version(&mut world, version);
    world
}

fn approve(world: &mut World, who: &str, approval: &str, conditions: &[&str]) -> ReasonCode {
    heard(world, person(who), answer(approval, ApprovalAction::Approve, conditions)).1
}

/// Lets everything expire, and requires that no record about conditions is left.
fn sweep(world: &mut World) {
    for hours in [1, 26, 26] {
        world.clock += hours * 3_600 * SECOND;
        for _ in 0..8 {
            world.send(node(), CommandBody::Tick);
        }
    }
    let is_left = |key: &StateKey| {
        matches!(key, StateKey::ConditionPayloads(..) | StateKey::DecisionConditions(..) | StateKey::PendingPayload(..))
    };
    assert_eq!(world.state.records().filter(|(key, _)| is_left(key)).count(), 0);
}

#[test]
fn answers_keep_the_conditions_until_they_are_erased() {
    let mut world = world_at(12);
    let (first, approval) = wait_for(&mut world, call("pay.send", PAY));
    assert_eq!(approve(&mut world, "alice", &approval, &[&format!("{ANN}:{ANN}")]), ConditionUnknown);
    assert_eq!(approve(&mut world, "alice", &approval, &[TO_ANN, "expires_in_seconds:30", "audience:gw"]), Approved);
    world.through_snapshot();
    let repeated = world.command(me(), evaluate(call("pay.send", PAY)));
    let answers = [again(&mut world, &first), seen(world.send_command(repeated.clone())), again(&mut world, &repeated)];
    for answer in answers {
        assert_eq!((answer.verdict, answer.terms.audience.as_deref()), (Allow, Some("gw")));
        assert!(answer.terms.token_expires.unwrap().0 <= world.clock + 30 * SECOND);
        assert_eq!(answer.terms.constraints.len(), 3);
        assert!(answer.terms.constraints.contains(&("must_use_account".into(), ANN.into())));
    }
    assert!(!in_leaves(&world, 0, ANN));
    let holds_ann = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).contains(ANN);
    assert!(world.state.records().all(|(_, record)| record.holds_payload_text() || !holds_ann(record.encode())));
    replays(&world);
    let archive = archive_of(world.sent.clone());
    let views = archive.entries.iter().filter_map(|recorded| hitl_decision_record(recorded, &archive));
    assert!(format!("{:?}", views.collect::<Vec<_>>()).contains(TO_ANN));

    erase_all(&mut world, CONDITIONS_ROLE);
    assert!(!in_state(&world, ANN));
    let retried = again(&mut world, &repeated).terms;
    assert_eq!((retried.constraints.len(), retried.audience.as_deref()), (0, Some("gw")));
    assert_eq!(seen(world.send(me(), evaluate(call("pay.send", PAY)))).verdict, Escalate, "the approval is gone");
    sweep(&mut world);
    replays_without_erased(&world);
}

#[test]
fn an_unmet_condition_denies_whether_or_not_it_is_erased() {
    for (is_erased, code) in [(false, ApprovalDenied), (true, ApprovalVoid)] {
        let mut world = world_at(12);
        let (first, approval) = wait_for(&mut world, call("wire.send", WIRE));
        assert_eq!(approve(&mut world, "alice", &approval, &["max_amount_usd:77777"]), ApprovalRequired);
        if is_erased {
            erase_all(&mut world, CONDITIONS_ROLE);
            assert!(!in_state(&world, "usd:77777"));
        }
        assert_eq!(approve(&mut world, "bob", &approval, &[]), code);
        assert_eq!(again(&mut world, &first).verdict, Deny);
        sweep(&mut world);
        if is_erased { replays_without_erased(&world) } else { replays(&world) }
    }
}

#[test]
fn erasing_conditions_that_no_longer_bind_leaves_the_approval() {
    let mut world = world_at(12);
    let (_, approval) = wait_for(&mut world, call("wire.send", WIRE));
    assert_eq!(approve(&mut world, "carol", &approval, &["max_amount_usd:1"]), ApproverNotPermitted);
    assert_eq!(approve(&mut world, "alice", &approval, &["max_amount_usd:2"]), ApprovalRequired);
    let modify = answer(&approval, ApprovalAction::Modify(br#"{"amount_usd":5}"#.to_vec()), &[]);
    assert_eq!(heard(&mut world, person("bob"), modify).1, ApprovalRequired);
    erase_all(&mut world, CONDITIONS_ROLE);
    assert_eq!(approve(&mut world, "alice", &approval, &[]), Approved);
}

#[test]
fn a_replay_accepts_an_approval_that_an_erased_condition_ended_early() {
    let mut world = world_at(12);
    let (_, approval) = wait_for(&mut world, call("pay.send", PAY));
    assert_eq!(approve(&mut world, "alice", &approval, &["expires_in_seconds:5"]), Approved);
    world.clock += 10 * SECOND;
    let (_, later) = wait_for(&mut world, Evaluate { run_id: Some("other".into()), ..call("pay.send", PAY) });
    assert_ne!(later, approval);
    erase_all(&mut world, CONDITIONS_ROLE);
    sweep(&mut world);
    replays_without_erased(&world);
}

#[test]
fn a_replay_accepts_an_approved_and_repeated_call_whose_arguments_were_erased() {
    let mut world = world_at(12);
    let (_, approval) = wait_for(&mut world, call("pay.send", PAY));
    assert_eq!(approve(&mut world, "alice", &approval, &[]), Approved);
    assert_eq!(seen(world.send(me(), evaluate(call("pay.send", PAY)))).verdict, Allow);
    erase_all(&mut world, INPUT_ROLE);
    sweep(&mut world);
    replays_without_erased(&world);
}

#[test]
fn conditions_can_be_erased_after_the_arguments() {
    let mut world = world_at(12);
    let (_, approval) = wait_for(&mut world, call("pay.send", PAY));
    assert_eq!(approve(&mut world, "alice", &approval, &[TO_ANN]), Approved);
    erase_all(&mut world, INPUT_ROLE);
    for payload in payloads(&world, CONDITIONS_ROLE) {
        assert!(in_state(&world, ANN));
        erase(&mut world, payload);
    }
    assert!(!in_state(&world, ANN));
}

#[test]
fn a_condition_from_before_version_12_still_binds() {
    let mut world = world_at(11);
    let (_, approval) = wait_for(&mut world, call("wire.send", WIRE));
    assert_eq!(approve(&mut world, "alice", &approval, &["max_amount_usd:77777"]), ApprovalRequired);
    assert!(in_leaves(&world, 0, "usd:77777"));
    activate_version(&mut world, 12);
    assert_eq!(approve(&mut world, "bob", &approval, &["expires_in_seconds:9"]), ApprovalDenied);
    replays(&world);
}
