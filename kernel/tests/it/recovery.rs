//! The last operator stays, the root key registers a new one, and a restore voids what was outstanding and records its loss.

use assent_kernel::command::{
    Caller, CommandBody, Completion, ControlCommand, Evaluate, ExecutionCommand, RetentionCommand, Role,
};
use assent_kernel::event::OperatorRecovered;
use assent_kernel::machine::CommandAnswer;
use assent_kernel::reason::ReasonCode::{self, *};
use assent_kernel::refusal::Refusal;
use assent_kernel::state::{StateKey, StateRead};
use assent_kernel::verdict::Verdict::{Allow, Escalate};
use assent_ledger::ids::{NodeId, Origin, TenantId, Time};
use assent_ledger::keys::SecretKey;

use crate::approvals::{PAY, Seen, again, heard, me, person, seen, wait_for, yes};
use crate::call_lifecycle::upgrade;
use crate::support::*;
use crate::version_5::{redeem, replays};
use crate::{grants, messages};

pub(super) fn version_12() -> CommandBody {
    control(ControlCommand::ActivateKernelVersion { version: 12, supports: vec![NodeId(1), NodeId(2), NodeId(3)] })
}

fn at_12(mut world: World) -> World {
    world.must(operator(), version_12());
    world
}

fn named(name: &str) -> Caller {
    Caller { credential: name.into(), ..operator() }
}

fn revoke(name: &str) -> CommandBody {
    CommandBody::RevokeCredential { tenant: TenantId::system(), name: name.into() }
}

fn statement(world: &World, name: &str, key: &SecretKey, origin: &Origin) -> OperatorRecovered {
    let expires = Time(world.clock + 3_600 * SECOND);
    let body = OperatorRecovered { expires, name: name.into(), signature: [0; 64], token_hash: token(name) };
    OperatorRecovered { signature: key.sign(body.text(origin).as_bytes()), ..body }
}

fn restore(world: &World) -> CommandBody {
    control(ControlCommand::RecordRestore { lineage: 1, root: world.machine.root() })
}

/// Continues a world below version 12 with both commands of a recovery, each refused and then recorded.
pub(super) fn recovered(mut world: World) -> World {
    let rescue = statement(&world, "rescue", &root_key(), &origin()).into_command();
    for body in [rescue.clone(), restore(&world)] {
        assert_eq!(world.refused(node(), body), Refusal::NeedsKernel { version: 12 });
    }
    let mut world = at_12(world);
    world.must(node(), restore(&world));
    world.must(node(), rescue);
    world
}

pub(super) fn short_recovery() -> World {
    recovered(World::ready(1_220))
}

fn loss(of: &str) -> CommandBody {
    control(ControlCommand::RecordLoss { tenant: tenant(of), lineage: 1, since: Time(1) })
}

/// Continues a restored world at version 13 with a loss that is refused and one that is recorded.
pub(super) fn with_loss(mut world: World) -> World {
    assert_eq!(world.refused(Caller::restore(), loss("nobody")), Refusal::TenantUnknown);
    world.must(Caller::restore(), loss("acme"));
    world
}

pub(super) fn short_loss() -> World {
    let mut world = short_recovery();
    upgrade(&mut world, 13);
    with_loss(world)
}

#[test]
fn from_version_13_a_restore_restricts_like_an_operator() {
    let is_forbidden = |refusal| matches!(refusal, Refusal::RoleNotPermitted { .. });
    assert!(is_forbidden(short_recovery().refused(Caller::restore(), revoke("rescue"))));
    let mut world = short_loss();
    assert!(is_forbidden(world.refused(node(), revoke("rescue"))));
    let leaked = Caller { tenant: tenant("acme"), role: Role::Auditor, ..named("leaked") };
    world.must(operator(), credential_of(&leaked));
    for body in [
        RetentionCommand::Offboard { tenant: tenant("acme"), justification: Vec::new() }.into(),
        loss("acme"),
        CommandBody::RevokeCredential { tenant: tenant("acme"), name: "leaked".into() },
        revoke("rescue"),
        revoke("root-operator"),
    ] {
        world.must(Caller::restore(), body);
    }
    replays(&world);
}

#[test]
fn the_last_operator_cannot_be_revoked() {
    let mut before = World::ready(1_221);
    before.must(operator(), revoke("root-operator"));

    let mut world = at_12(World::ready(1_221));
    world.must(operator(), credential_of(&Caller { role: Role::Auditor, ..named("auditor") }));
    assert_eq!(world.refused(operator(), revoke("root-operator")), Refusal::LastOperator);
    for name in ["second", "third"] {
        world.must(operator(), credential_of(&named(name)));
    }
    world.must(operator(), revoke("root-operator"));
    // In one batch the two that are left revoke each other, and then themselves.
    let pairs = [("second", "third"), ("third", "second"), ("second", "second"), ("third", "third")];
    let commands = pairs.map(|(by, name)| world.command(named(by), revoke(name)));
    let refusals = [Refusal::CredentialNotValid, Refusal::LastOperator, Refusal::CredentialNotValid];
    assert_eq!(world.apply(commands.to_vec()).answers[1..], refusals.map(CommandAnswer::Refused));
    world.must(named("second"), new_tenant("newco"));
    replays(&world);
}

#[test]
fn the_root_key_registers_an_operator_once() {
    let mut world = at_12(World::ready(1_222));
    let good = statement(&world, "rescue", &root_key(), &origin());
    for bad in [
        statement(&world, "rescue", &SecretKey::from_seed(&[1; 32]), &origin()),
        statement(&world, "rescue", &root_key(), &Origin::new("ledger.example/other").unwrap()),
        OperatorRecovered { token_hash: token("other"), ..good.clone() },
        OperatorRecovered { name: "other".into(), ..good.clone() },
        OperatorRecovered { expires: Time(good.expires.0 + 1), ..good.clone() },
    ] {
        assert_eq!(world.refused(node(), bad.into_command()).name(), "KEY_REFUSED");
    }
    assert_eq!(world.must(node(), good.clone().into_command()).1, 2);
    world.must(named("rescue"), new_tenant("newco"));
    world.must(operator(), revoke("rescue"));
    assert_eq!(world.refused(node(), good.into_command()), Refusal::CredentialExists);
    let late = statement(&world, "late", &root_key(), &origin());
    world.clock = late.expires.0;
    assert!(world.refused(node(), late.into_command()).to_string().contains("expired"));
    replays(&world);
}

fn approved(world: &mut World, call: Evaluate) -> Seen {
    let (command, approval) = wait_for(world, call);
    assert_eq!(heard(world, person("alice"), yes(&approval)), (Allow, Approved, true));
    again(world, &command)
}

fn settle(world: &mut World, decision: &Seen) -> ReasonCode {
    let (decision_id, seq, status) = (decision.id.clone(), decision.seq, Completion::Success);
    let settle = ExecutionCommand::Settle { decision_id, seq, status, justification: b"checked".to_vec() };
    match world.send(admin("acme"), CommandBody::Execution(Box::new(settle))) {
        CommandAnswer::Ruled { codes, .. } => codes[0],
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_restore_voids_decisions_approvals_and_leases() {
    let mut world = at_12(crate::approvals::world(1_223));
    let running = approved(&mut world, call("pay.send", PAY));
    assert_eq!(redeem(&mut world, &running, PAY), Redeemed);
    let unused = approved(&mut world, call("pay.send", PAY));
    let (_, half) = wait_for(&mut world, call("wire.send", r#"{"amount_usd":1}"#));
    assert_eq!(heard(&mut world, person("alice"), yes(&half)).0, Escalate);
    let lease = || grants::request(grants::terms("http", &["get"]));
    grants::ask(&mut world, me(), lease()).unwrap();

    world.must(node(), restore(&world));
    world.through_snapshot();
    assert_eq!(redeem(&mut world, &unused, PAY), TokenVoid);
    assert_eq!(grants::code(&mut world, me(), grants::good()), LeaseRevoked);
    assert_eq!(heard(&mut world, person("bob"), yes(&half)).0, Escalate, "the vote from before does not count");
    assert_eq!(heard(&mut world, person("alice"), yes(&half)).0, Allow);
    assert_eq!(settle(&mut world, &running), Redeemed);

    // The approved call waits for an approver again.
    let anew = approved(&mut world, call("pay.send", PAY));
    assert_eq!(redeem(&mut world, &anew, PAY), Redeemed);
    grants::ask(&mut world, me(), lease()).unwrap();
    assert!(grants::code(&mut world, me(), grants::good()).is_allow());
    replays(&world);
}

#[test]
fn a_voided_decision_keeps_its_idempotency_key() {
    for is_restored in [false, true] {
        let mut world = at_12(crate::approvals::world(1_224));
        let mut read = call("file.read", r#"{"path":"/srv/data/a"}"#);
        read.context.idempotency_key = Some("once".into());
        let first = seen(world.send(me(), evaluate(read.clone())));
        if is_restored {
            world.must(node(), restore(&world));
        }
        world.clock += 3_600 * SECOND;
        world.must(node(), CommandBody::Tick);
        assert!(first.verdict == Allow && world.state.get(&StateKey::Outstanding(first.seq.0)).is_none());
        assert_eq!(seen(world.send(me(), evaluate(read))).verdict == Allow, !is_restored);
    }
}

#[test]
fn a_message_from_before_a_restore_is_not_accepted() {
    let mut world = at_12(messages::world(1_225));
    let signed_at = Time(world.clock);
    world.must(node(), restore(&world));
    assert_eq!(messages::signed(&mut world, "agent-1", "agent-2", "1", |old| old.time = signed_at), NonceReplayed);
    assert!(messages::signed(&mut world, "agent-1", "agent-2", "2", |_| ()).is_allow());
}

#[test]
fn a_restore_does_not_allow_a_refund_again() {
    use crate::facts::{PENDING, desk, look_up, refund};
    use crate::support::desk::{codes, perform, verdict};

    // The backup may or may not contain the first refund.
    for is_in_backup in [true, false] {
        let mut world = desk();
        look_up(&mut world, PENDING);
        if is_in_backup {
            perform(&mut world, refund(5), "{}");
        }
        world.must(node(), restore(&world));
        world.through_snapshot();
        world.clock += SECOND;
        assert_eq!(codes(&mut world, refund(6)), [FactMissing, NoMatchingRule], "{is_in_backup}");
        assert_eq!(verdict(&mut world, Evaluate { run_id: Some("run-2".into()), ..refund(6) }), Allow);
        replays(&world);
    }
}
