//! Legal holds, the end of retention, idle runs and off-boarding: the kernel refuses each proposal that would destroy too much.

use assent_kernel::command::RetentionCommand::*;
use assent_kernel::command::{CommandBody, ControlCommand, RunCommand, RunRequest, TenantSettings};
use assent_kernel::decide::{class_ranges, expired_ranges, is_held, run_digest};
use assent_kernel::event::INPUT_ROLE;
use assent_kernel::evolve::keys_to_sweep;
use assent_kernel::limits::{HOLDS_MAX, SWEEP_RECORDS_MAX};
use assent_kernel::refusal::Refusal;
use assent_kernel::state::keys::RunMode;
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_kernel::verdict::Verdict;
use assent_ledger::ids::{Seq, Time};

use crate::approvals::{PAY, heard, me, person, seen, wait_for, yes};
use crate::support::calls::{in_run, run_record};
use crate::support::erasure::{erase, in_state, payloads};
use crate::support::*;
use crate::version_5::replays;
use crate::version_12::activate_version;

const DAY: u64 = 86_400 * SECOND;

fn world() -> World {
    let mut world = crate::approvals::world(4_400);
    activate_version(&mut world, 12);
    world
}

fn hold(of: &str, name: &str, from: u64, through: Option<u64>) -> CommandBody {
    let (from, through, justification) = (Seq(from), through.map(Seq), b"subpoena".to_vec());
    PlaceHold { tenant: tenant(of), name: name.into(), from, through, justification }.into()
}

fn release(of: &str, name: &str) -> CommandBody {
    ReleaseHold { tenant: tenant(of), name: name.into(), justification: Vec::new() }.into()
}

fn opt_in(of: &str, destroy_expired: Option<bool>, close_idle_seconds: Option<u32>) -> CommandBody {
    Configure { tenant: tenant(of), destroy_expired, close_idle_seconds }.into()
}

fn close(of: &str, run: &str) -> CommandBody {
    CloseIdleRun { tenant: tenant(of), run_id: run.into(), idle_since: Time(0), expected: None }.into()
}

fn open(run: &str) -> CommandBody {
    CommandBody::OpenRun(RunRequest { run_id: run.into(), subject: None, parent_run_id: None })
}

fn offboard(of: &str) -> CommandBody {
    Offboard { tenant: tenant(of), justification: b"contract ended".to_vec() }.into()
}

fn class(of: &str, days: u32) -> CommandBody {
    control(ControlCommand::SetRetention { tenant: tenant(of), days })
}

fn default_class(days: u32) -> CommandBody {
    control(ControlCommand::SetDefaultRetention { days })
}

/// A span's first and last positions, and the time of its seal.
type Span = (u64, u64, Time);

fn anchored_span(world: &mut World) -> Span {
    let start = world.progress().span_start.0;
    world.must(node(), world.seal());
    let span = (start, world.progress().sealed.0 - 1, world.progress().time);
    world.must(node(), world.cosigned());
    world.must(node(), world.anchored());
    span
}

fn end(of: &str, (from, through, sealed): Span) -> CommandBody {
    End { tenant: tenant(of), from: Seq(from), through: Seq(through), sealed }.into()
}

#[track_caller]
fn kept(world: &mut World, body: CommandBody, cause: &str) {
    let refusal = world.refused(node(), body).to_string();
    assert!(refusal.contains(cause), "{refusal}");
}

/// Removes a tenant's state as the leader does, but names every tenant's decisions; returns the number of steps.
fn sweep(world: &mut World, of: &str) -> usize {
    let position = |key: &StateKey| if let StateKey::Outstanding(seq) = key { Some(Seq(*seq)) } else { None };
    let mut steps = 0;
    loop {
        let decisions = world.state.records().filter_map(|(key, _)| position(key)).take(SWEEP_RECORDS_MAX).collect();
        let last = keys_to_sweep(&world.state, &tenant(of)).is_empty();
        world.must(node(), Sweep { tenant: tenant(of), decisions, last }.into());
        steps += 1;
        if last {
            return steps;
        }
    }
}

/// Has each command recorded once and refused once.
pub(super) fn with_every_command(mut world: World) -> World {
    let (of, worker) = ("leaver", agent("leaver", Some("agent-1")));
    for body in [new_tenant(of), register(of, "agent-1"), credential_of(&worker), class(of, 1)] {
        world.must(operator(), body);
    }
    world.must(worker, open("idle"));
    world.send(node(), world.cosigned());
    let span = anchored_span(&mut world);
    world.clock = span.2.0 + DAY;
    for (caller, body) in [
        (node(), default_class(9_000)),
        (operator(), hold(of, "case", 0, None)),
        (operator(), release(of, "case")),
        (operator(), opt_in(of, Some(true), Some(600))),
        (node(), end(of, span)),
        (node(), close(of, "idle")),
        (operator(), offboard(of)),
        (node(), Sweep { tenant: tenant(of), decisions: Vec::new(), last: true }.into()),
    ] {
        world.must(caller.clone(), body.clone());
        world.refused(caller, body);
    }
    anchored_span(&mut world);
    world
}

pub(super) fn short_retention() -> World {
    with_every_command(world())
}

#[test]
fn every_command_replays() {
    replays(&short_retention());
}

#[test]
fn a_hold_refuses_the_erasure_of_exactly_its_entries() {
    let mut world = world();
    (0..3).for_each(|_| drop(world.send(me(), mail())));
    let [before, (seq, commitment), after] = payloads(&world, INPUT_ROLE)[..] else { panic!() };
    let erasure =
        control(ControlCommand::ErasePayload { tenant: tenant("acme"), seq, commitment, justification: Vec::new() });
    world.must(admin("acme"), hold("acme", "case", seq.0, Some(seq.0)));
    assert!(!is_held(&world.state, &tenant("zeta"), 0..u64::MAX));
    [before, after].into_iter().for_each(|payload| erase(&mut world, payload));
    assert_eq!(world.refused(operator(), erasure.clone()), Refusal::LegalHold { name: "case".into() });
    for (body, name) in [
        (hold("acme", "case", 0, None), "HOLD_EXISTS"),
        (hold("acme", "backwards", 2, Some(1)), "MALFORMED"),
        (hold("-", "all", 0, None), "OTHER_TENANT"),
        (release("acme", "case"), "ROLE_NOT_PERMITTED"),
    ] {
        assert_eq!(world.refused(admin("acme"), body).name(), name);
    }
    world.must(operator(), hold("-", "all", 0, Some(u64::MAX)));
    world.must(operator(), release("acme", "case"));
    assert_eq!(world.refused(operator(), release("acme", "all")), Refusal::HoldUnknown);
    world.through_snapshot();
    assert_eq!(world.refused(operator(), erasure), Refusal::LegalHold { name: "all".into() });
    world.must(operator(), release("-", "all"));
    replays(&world);
    erase(&mut world, (seq, commitment));
}

#[test]
fn holds_are_bounded() {
    let mut world = world();
    let commands = (0..HOLDS_MAX).map(|n| world.command(operator(), hold("acme", &n.to_string(), 0, None))).collect();
    world.apply(commands);
    world.through_snapshot();
    assert_eq!(world.refused(operator(), hold("acme", "more", 0, None)), Refusal::TooManyHolds { max: HOLDS_MAX });
}

#[test]
fn retention_ends_only_after_the_opt_in_and_the_class_and_outside_holds() {
    let mut world = world();
    let unlimited = anchored_span(&mut world);
    world.must(node(), default_class(30));
    let long = anchored_span(&mut world);
    world.must(operator(), class("acme", 1));
    let [first, second] = [(); 2].map(|()| anchored_span(&mut world));
    assert_eq!(
        class_ranges(&world.state, &tenant("acme")),
        [(0..long.0, 0), (long.0..first.0, 30), (first.0..u64::MAX, 1)]
    );
    kept(&mut world, end("acme", first), "not opted in");
    world.must(admin("acme"), opt_in("acme", Some(true), None));
    // Neither the other opt-in nor the older settings reset it.
    world.must(admin("acme"), opt_in("acme", None, Some(600)));
    let settings = TenantSettings { opened_runs: true, ..TenantSettings::default() };
    world.must(admin("acme"), control(ControlCommand::ConfigureTenant { tenant: tenant("acme"), settings }));
    kept(&mut world, end("acme", (first.0, first.1, Time(0))), "has not ended");
    world.clock += DAY - SECOND;
    kept(&mut world, end("acme", first), "has not ended");
    world.clock += SECOND;
    kept(&mut world, end("acme", unlimited), "no class");
    kept(&mut world, end("acme", long), "has not ended");
    kept(&mut world, end("acme", (long.0, first.1, first.2)), "different classes");
    kept(&mut world, end("acme", (second.0, second.1 + 1, second.2)), "not anchored");
    assert_eq!(world.refused(operator(), end("acme", first)).name(), "ROLE_NOT_PERMITTED");
    world.must(operator(), hold("-", "case", first.1, Some(first.1)));
    kept(&mut world, end("acme", first), "legal hold case");
    world.must(node(), end("acme", second));
    world.must(operator(), release("-", "case"));
    world.must(node(), end("acme", first));
    assert_eq!(expired_ranges(&world.state, &tenant("acme")), vec![first.0..second.1 + 1; 1]);
    assert!(expired_ranges(&world.state, &tenant("zeta")).is_empty());
    replays(&world);
}

#[test]
fn an_idle_run_closes_unless_it_waits_resumes_or_is_quarantined() {
    let mut world = world();
    let source = crate::approvals::GRANTS.replace("expires_seconds: 600", "expires_seconds: 6000") + "\n";
    calls::activate_source(&mut world, &source);
    for run in ["idle", "resumed", "quarantined"] {
        world.must(me(), open(run));
    }
    let (_, approval) = wait_for(&mut world, in_run("pay.send", PAY, "waits"));
    kept(&mut world, close("acme", "idle"), "not opted in");
    assert_eq!(world.refused(admin("acme"), opt_in("acme", None, Some(599))).name(), "MALFORMED");
    world.must(admin("acme"), opt_in("acme", None, Some(600)));
    kept(&mut world, close("acme", "idle"), "in use");
    world.clock += 600 * SECOND;
    kept(&mut world, close("acme", "waits"), "open approval");
    assert_eq!(heard(&mut world, person("alice"), yes(&approval)).0, Verdict::Allow);
    kept(&mut world, close("acme", "waits"), "open approval");

    let expected = Some(run_digest(&Record::Run(run_record(&world, "resumed"))));
    world.must(node(), close("acme", "idle"));
    // A call at the same instant is a separate command in a replay too.
    world.clock -= 1_000;
    world.send(
        me(),
        evaluate(assent_kernel::command::Evaluate { trace_id: None, ..in_run("mail.send", GOOD_MAIL, "resumed") }),
    );
    let stale = CloseIdleRun { tenant: tenant("acme"), run_id: "resumed".into(), idle_since: Time(0), expected };
    kept(&mut world, stale.into(), "in use");
    let (run_id, mode) = ("quarantined".into(), RunMode::Quarantined);
    world.must(
        admin("acme"),
        runs::run(RunCommand::SetRunMode { tenant: tenant("acme"), run_id, mode, justification: Vec::new() }),
    );
    kept(&mut world, close("acme", "quarantined"), "is quarantined");
    assert!(run_record(&world, "idle").is_closed());
    replays(&world);
}

#[test]
fn a_run_with_an_open_intent_stays_open() {
    let mut world = spending::spending(4_401);
    activate_version(&mut world, 12);
    world.must(admin("acme"), opt_in("acme", None, Some(600)));
    let token = spending::ask(&mut world, &spending::payment()).unwrap();
    world.send(me(), spending::redeem(token.redeem()));
    world.clock += DAY;
    kept(&mut world, close("acme", "run-1"), "open intent");
    world.send(me(), spending::complete(token.complete()));
    world.must(node(), close("acme", "run-1"));
}

#[test]
fn version_13_continues_an_offboarding_in_smaller_steps() {
    let mut world = world();
    let opens = (0..=SWEEP_RECORDS_MAX).map(|n| world.command(me(), open(&format!("run-{n}")))).collect();
    world.apply(opens);
    world.must(operator(), offboard("acme"));
    let next_runs = |world: &World| {
        keys_to_sweep(&world.state, &tenant("acme")).iter().filter(|key| matches!(key, StateKey::Run(..))).count()
    };
    assert_eq!(next_runs(&world), 256);
    activate_version(&mut world, 13);
    assert_eq!(next_runs(&world), 64);
    assert_eq!(sweep(&mut world, "acme"), 6);
}

#[test]
fn offboarding_is_final_and_removes_the_state_in_steps() {
    let mut world = world();
    let opens = (0..=SWEEP_RECORDS_MAX).map(|n| world.command(me(), open(&format!("run-{n}")))).collect();
    world.apply(opens);
    wait_for(&mut world, call("pay.send", r#"{"amount_usd":4000,"account":"ann.lee"}"#));
    let neighbour = seen(world.send(agent("zeta", Some("agent-1")), mail())).seq;
    kept(&mut world, Sweep { tenant: tenant("acme"), decisions: Vec::new(), last: false }.into(), "not off-boarded");
    assert_eq!(world.refused(operator(), offboard("-")), Refusal::TenantUnknown);
    assert_eq!(world.refused(admin("acme"), offboard("acme")).name(), "ROLE_NOT_PERMITTED");
    world.must(operator(), hold("-", "case", 0, Some(0)));
    assert_eq!(world.refused(operator(), offboard("acme")).name(), "LEGAL_HOLD");
    world.must(operator(), release("-", "case"));

    let command = world.command(operator(), offboard("acme"));
    assert_eq!(world.apply(vec![command.clone(), command]).tenant_keys.len(), 1, "a retry replaces no key");
    let enable = control(ControlCommand::SetTenantDisabled { tenant: tenant("acme"), disabled: false });
    for (caller, body) in
        [(me(), mail()), (operator(), enable), (operator(), new_tenant("acme")), (operator(), offboard("acme"))]
    {
        assert_eq!(world.refused(caller, body), Refusal::TenantOffboarded);
    }
    world.must(operator(), CommandBody::RevokeCredential { tenant: tenant("acme"), name: me().credential });
    assert!(in_state(&world, "ann.lee"));
    assert_eq!(sweep(&mut world, "acme"), 3);
    assert!(!in_state(&world, "ann.lee") && !in_state(&world, "wire.send"));
    world.through_snapshot();
    assert!(world.state.get(&StateKey::Outstanding(neighbour.0)).is_some());
    assert_eq!(
        seen(world.send(agent("zeta", Some("agent-1")), mail())).verdict,
        Verdict::Allow,
        "the shared bundle stays"
    );
    world.clock += DAY;
    world.must(node(), CommandBody::Tick);
    replays(&world);
}

#[test]
fn only_administrative_records_of_a_random_tenant_survive() {
    let mut world = random_world(4, 600);
    activate_version(&mut world, 12);
    world.must(operator(), offboard("acme"));
    sweep(&mut world, "acme");
    for _ in 0..8 {
        world.clock += DAY / 2;
        world.send(node(), CommandBody::Tick);
    }
    world.must(operator(), new_tenant("later"));
    for (key, record) in world.state.records() {
        use StateKey::*;
        let may_stay = matches!(key, Tenant(_) | TenantSettings(_) | Offboarded(_) | Retention(..) | Expiry(..))
            || matches!(
                key,
                Principal(..) | Credential(_) | CredentialName(..) | AgentKey(..) | KillSwitch(..) | ErasedPayload(..)
            );
        assert!(may_stay || assent_kernel::state::owner(key, record) != Some(tenant("acme")), "{key:?}");
    }
}
