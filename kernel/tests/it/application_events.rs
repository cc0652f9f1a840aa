//! Kernel version 13: application events, counts of refused requests, and calls of a tool that the gateway lacks.

use assent_kernel::command::{
    ApprovalAction, Caller, CommandBody, Completion, ControlCommand, NewEvent, RefusalCount, Role,
};
use assent_kernel::limits::{EFFECT_KEY_MICROS, EVENT_FIELD_BYTES_MAX, PAYLOAD_BYTES_MAX};
use assent_kernel::machine::CommandAnswer;
use assent_kernel::reason::ReasonCode;
use assent_kernel::refusal::Refusal;
use assent_kernel::state::StateKey;
use assent_kernel::terms::audit::{AccessRefusal, EventOutcome};
use assent_kernel::verdict::Verdict;
use assent_ledger::entry::Entry;
use assent_ledger::ids::{Seq, Time};

use crate::call_lifecycle::{pay, replays, runs, upgrade, vote, world_at};
use crate::replay::{record, run};
use crate::support::calls::{decide, denied};
use crate::support::erasure::erase_all;
use crate::support::*;

fn recorder(of: &str, name: &str) -> Caller {
    Caller { role: Role::Recorder, credential: name.into(), ..agent(of, None) }
}

/// An event with every field.
pub fn full_event() -> NewEvent {
    let mut event = NewEvent::default();
    let some = |text: &str| Some(text.to_owned());
    (event.kind, event.actor, event.target) = ("deploy.finished".into(), some("Zoë"), some("the shop"));
    (event.outcome, event.time) = (Some(EventOutcome::Failure), Some(Time(11)));
    (event.source, event.id, event.end_user) = (some("ci"), some("d-1"), some("customer"));
    (event.content_type, event.data, event.attributes) =
        (some("text/plain"), Some(b"data".to_vec()), Some(b"{}".to_vec()));
    event
}

fn event(change: impl FnOnce(&mut NewEvent)) -> CommandBody {
    let mut event = full_event();
    change(&mut event);
    CommandBody::RecordEvent(Box::new(event))
}

fn refusal(caller: Caller) -> CommandBody {
    let count = RefusalCount::one(caller, "Ledger.Evaluate".into(), AccessRefusal::Unauthenticated, Time(START_MICROS));
    CommandBody::RecordRefusedRequests(Box::new(count))
}

fn repeated(first_seq: Seq) -> CommandAnswer {
    CommandAnswer::Recorded { first_seq, count: 1, replayed: true }
}

fn world() -> World {
    let mut world = World::ready(67);
    upgrade(&mut world, 13);
    for (of, name) in [("acme", "ci"), ("acme", "other"), ("zeta", "ci")] {
        let mut credential = credential_of(&recorder(of, name));
        let CommandBody::RegisterCredential(new) = &mut credential else { panic!() };
        new.token_hash = token(&format!("{of} {name}"));
        world.must(admin(of), credential);
    }
    world
}

/// Continues a world at version 13, and has each command recorded and refused.
pub(super) fn with_every_command(mut world: World) -> World {
    let caller = recorder("applications", "deployer");
    world.must(operator(), new_tenant("applications"));
    world.must(operator(), credential_of(&caller));
    let (seq, _) = world.must(caller.clone(), event(|_| {}));
    assert_eq!(world.send(caller.clone(), event(|_| {})), repeated(seq));
    assert!(matches!(world.refused(node(), event(|_| {})), Refusal::RoleNotPermitted { .. }));
    world.must(node(), refusal(caller));
    assert_eq!(world.refused(node(), refusal(recorder("applications", "stranger"))), Refusal::CredentialUnknown);
    world
}

pub(super) fn short_events() -> World {
    with_every_command(world())
}

#[test]
fn version_12_has_none_of_it() {
    let mut world = World::ready(67);
    upgrade(&mut world, 12);
    let mut call = pay(1);
    call.context.set_tool_unavailable();
    for (caller, body) in [
        (admin("acme"), event(|_| {})),
        (admin("acme"), credential_of(&recorder("acme", "ci"))),
        (node(), refusal(admin("acme"))),
        (agent("acme", Some("agent-1")), evaluate(call)),
    ] {
        assert_eq!(world.refused(caller, body), Refusal::NeedsKernel { version: 13 });
    }
}

#[test]
fn an_id_is_recorded_once_a_day_for_each_tenant_recorder_and_source() {
    let (mut world, ci) = (short_events(), recorder("acme", "ci"));
    let (seq, _) = world.must(ci.clone(), event(|_| {}));
    let entry = Entry::parse(world.leaves.last().unwrap()).unwrap();
    assert_eq!((entry.kind.as_str(), entry.actor.as_deref()), ("assent.application.event", Some("credential:ci")));
    let leaf = String::from_utf8_lossy(world.leaves.last().unwrap()).into_owned();
    assert!(leaf.contains("Zoë") && !leaf.contains("customer") && entry.payloads.len() == 3, "{leaf}");
    world.must(recorder("zeta", "ci"), event(|_| {}));
    world.must(recorder("acme", "other"), event(|_| {}));
    world.must(ci.clone(), event(|event| event.source = None));
    for _ in 0..2 {
        world.must(ci.clone(), event(|event| event.id = None));
    }
    world.through_snapshot();
    assert_eq!(world.send(ci.clone(), event(|_| {})), repeated(seq));
    world.clock += EFFECT_KEY_MICROS + 120 * SECOND;
    world.must(node(), CommandBody::Tick);
    assert!(!world.state.records().any(|(key, _)| matches!(key, StateKey::EffectKey(..))));
    world.must(ci, event(|_| {}));
    replays(&world);
}

#[test]
fn an_erased_event_is_replayed_and_not_recorded_again() {
    let (mut world, ci) = (world(), recorder("acme", "ci"));
    let (seq, _) = world.must(ci.clone(), event(|_| {}));
    for role in ["data", "end_user", "attributes"] {
        erase_all(&mut world, role);
    }
    assert_eq!(world.send(ci, event(|_| {})), repeated(seq));
    let (entries, mut book) = record(&world);
    book.erased.extend(entries[seq.0 as usize].entry.payloads.iter().map(|payload| payload.commitment));
    assert_eq!((book.erased.len(), run(&entries, &book).1), (3, Vec::new()));
}

#[test]
fn fields_are_recorded_up_to_their_limits_and_no_type_is_the_ledgers() {
    let (mut world, ci) = (world(), recorder("acme", "ci"));
    let longest = || Some("\"".repeat(EVENT_FIELD_BYTES_MAX));
    let largest = |event: &mut NewEvent| {
        (event.actor, event.target, event.source, event.id) = (longest(), longest(), longest(), longest());
        (event.kind, event.time, event.data) = ("t".repeat(256), Some(Time::MAX), Some(vec![0; PAYLOAD_BYTES_MAX]));
    };
    world.must(ci.clone(), event(largest));
    let wrong: [fn(&mut NewEvent); 7] = [
        |event| event.kind = "assent.tenant.created".into(),
        |event| event.kind = "DARE.policy.decision".into(),
        |event| event.kind = "\u{430}ssent.tenant.created".into(),
        |event| event.kind = " assent.tenant.created".into(),
        |event| event.actor = Some("line\nbreak".into()),
        |event| event.target = Some("x".repeat(EVENT_FIELD_BYTES_MAX + 1)),
        |event| event.time = Some(Time(Time::MAX.0 + 1)),
    ];
    for change in wrong {
        assert!(matches!(world.refused(ci.clone(), event(change)), Refusal::Malformed { .. }));
    }
}

#[test]
fn a_revoked_recorder_or_a_disabled_tenant_records_nothing_but_its_refusals() {
    let (mut world, ci) = (world(), recorder("acme", "ci"));
    for caller in [agent("acme", Some("agent-1")), operator()] {
        assert!(matches!(world.refused(caller, event(|_| {})), Refusal::RoleNotPermitted { .. }));
    }
    for body in [mail(), refusal(ci.clone())] {
        assert!(matches!(world.refused(ci.clone(), body), Refusal::RoleNotPermitted { .. }));
    }
    world.must(ci.clone(), event(|_| {}));
    world.must(admin("acme"), CommandBody::RevokeCredential { tenant: tenant("acme"), name: "ci".into() });
    assert_eq!(world.refused(ci.clone(), event(|_| {})), Refusal::CredentialNotValid);
    world.must(operator(), control(ControlCommand::SetTenantDisabled { tenant: tenant("acme"), disabled: true }));
    assert_eq!(world.refused(recorder("acme", "other"), event(|_| {})), Refusal::TenantDisabled);
    world.must(node(), refusal(ci));
    replays(&world);
}

#[test]
fn a_call_of_an_unavailable_tool_is_denied_in_any_mode_and_leaves_an_approval_unused() {
    let policy = |head: &str| {
        format!(
            "form: short\n{head}tools: [{{name: pay}}]\nrules: [{{tool: pay, condition: 'args.amount > 1', decision: escalate}}, {{tool: pay, decision: allow}}]"
        )
    };
    let unavailable = |amount| {
        let mut call = pay(amount);
        call.context.set_tool_unavailable();
        call
    };
    for head in ["", "mode: observe\n"] {
        let mut world = world_at(13, &policy(head));
        let decision = decide(&mut world, unavailable(1));
        denied(&decision, &[ReasonCode::UnknownTool]);
        assert_eq!(decision.effective, Verdict::Deny);
        replays(&world);
    }
    let mut world = world_at(13, &policy(""));
    let waiting = decide(&mut world, pay(2));
    vote(&mut world, &waiting, ApprovalAction::Approve);
    denied(&decide(&mut world, unavailable(2)), &[ReasonCode::UnknownTool]);
    assert!(runs(&mut world, pay(2), Completion::Success));
    replays(&world);
}
