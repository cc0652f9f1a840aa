//! Kernel version 12: approvals that the operator cannot forge. This file has the tenant that the tests share.

mod keys;
mod people;
mod policy;
mod votes;

use assent_kernel::bundle::Meaning;
use assent_kernel::command::{ApprovalAction, ApprovalCommand, Caller, CommandBody, OfferedSource, SigningCommand};
use assent_kernel::reason::ReasonCode::{self, *};
use assent_kernel::state::keys::{ApprovalSignaturesRecord, SignersRecord};
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_kernel::verdict::Verdict;
use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use assent_ledger::keys::SecretKey;
use assent_ledger::signing::*;

use crate::approvals::{Seen, heard, seen, yes};
use crate::support::*;
use crate::version_5::replays;

const TENANT: &str = "bank";
const POLICY: &str = "
name: payments
version: 1
tools: [{name: pay, class: any, action: do, inputs: {amount: {type: integer, required: true}}}]
principals: [{subject: agent-1, capabilities: [{class: any, actions: [do]}]}]
rules:
  - {id: huge, priority: 1, match: {tool: pay, parameters: {amount: {min: 9000}}}, decision: escalate, approval: {signed: true, required: 2}}
  - {id: large, priority: 2, match: {tool: pay, parameters: {amount: {min: 100}}}, decision: escalate, approval: {signed: true}}
  - {id: small, priority: 3, match: {tool: pay}, decision: escalate}
";

fn person(name: &str) -> Caller {
    Caller { tenant: tenant(TENANT), ..crate::approvals::person(name) }
}

fn key(name: &str) -> ApproverKey {
    ApproverKey::ed25519(&format!("{name}@example.com"), &SecretKey::from_seed(&token(name).0).public())
}

fn sign(name: &str, statement: &str) -> Signature {
    Signature::direct(key(name).fingerprint(), &SecretKey::from_seed(&token(name).0).sign(statement.as_bytes()))
}

fn signing(command: SigningCommand) -> CommandBody {
    CommandBody::Signing(Box::new(command))
}

/// The tenant's next change, signed by a person, by `root`, or not at all if `by` is empty.
fn change(world: &World, change: Change, by: &str) -> CommandBody {
    let previous = SignersRecord::with(&world.state, &tenant(TENANT), |record| record.signers.head);
    let statement = change.statement(&origin(), &tenant(TENANT), &previous);
    let authority = match by {
        "" => Authority::FirstKey,
        "root" => Authority::Root(root_key().sign(statement.as_bytes())),
        name => Authority::Key(sign(name, &statement)),
    };
    signing(SigningCommand::of_change(tenant(TENANT), SignersChanged { previous, change, authority }))
}

fn request(world: &mut World, name: &str) {
    world.must(person(name), signing(SigningCommand::RequestKey { key: key(name) }));
}

fn enrol(world: &mut World, name: &str, by: &str) {
    request(world, name);
    world.must(operator(), change(world, Change::Enrol(key(name)), by));
}

fn revoke(world: &mut World, name: &str, by: &str) {
    world.must(person(by), change(world, Change::Revoke(key(name).fingerprint()), by));
}

/// Offers a bundle, and returns its activation.
fn offered(world: &mut World, source: &str, environment: &str) -> (CommandBody, PolicyChange) {
    world.send(operator(), CommandBody::OfferBundle(OfferedSource { tenant: tenant(TENANT), source: source.into() }));
    let bundle_hash = Meaning::Second.hash(source.as_bytes());
    let activation =
        CommandBody::ActivateBundle { tenant: tenant(TENANT), environment: environment.into(), bundle_hash };
    (activation, PolicyChange::Bundle(environment.into(), bundle_hash))
}

fn authorize(world: &mut World, policy: &PolicyChange, by: &str) -> CommandBody {
    let body = change(world, Change::Authorize(policy.clone(), Time(world.clock + 60 * SECOND)), by);
    world.must(person(by), body.clone());
    body
}

/// Adds the tenant. Ada and Ben have keys; Eve and Fay have only credentials.
fn with_tenant(mut world: World, source: &str) -> World {
    world.must(operator(), new_tenant(TENANT));
    world.must(operator(), register(TENANT, "agent-1"));
    for caller in ["ada", "ben", "eve", "fay"].map(person).into_iter().chain([agent(TENANT, Some("agent-1"))]) {
        world.must(operator(), credential_of(&caller));
    }
    let (activation, _) = offered(&mut world, source, "prod");
    assert_eq!(world.must(operator(), activation).1, 2, "the demand is recorded");
    let first = change(&world, Change::Enrol(key("ada")), "");
    assert_eq!(world.refused(person("ada"), first).name(), "ROLE_NOT_PERMITTED");
    enrol(&mut world, "ada", "");
    enrol(&mut world, "ben", "ada");
    world
}

fn version_12() -> World {
    let mut world = World::ready(4_300);
    world.must(operator(), crate::recovery::version_12());
    world
}

fn world() -> World {
    with_tenant(version_12(), POLICY)
}

fn amount(amount: u32) -> Vec<u8> {
    format!("{{\"amount\":{amount}}}").into_bytes()
}

fn pay(world: &mut World, sum: u32) -> Seen {
    seen(world.send(agent(TENANT, Some("agent-1")), evaluate(call("pay", str::from_utf8(&amount(sum)).unwrap()))))
}

fn waiting(world: &mut World, sum: u32) -> String {
    pay(world, sum).terms.approval.unwrap()
}

/// A vote and its statement, either of which a test can change before the statement is signed.
#[derive(Clone)]
struct Ballot {
    vote: ApprovalCommand,
    salt: [u8; 32],
    statement: VoteStatement,
}

impl Ballot {
    fn new(world: &World, name: &str, approval: &str, action: ApprovalAction, sum: u32) -> Ballot {
        let known = world.state.get(&StateKey::Approval(tenant(TENANT), approval.into()));
        let Some(Record::Approval(known)) = known.as_deref() else { panic!("no approval") };
        let record = ApprovalSignaturesRecord::of(&world.state, &tenant(TENANT), approval).unwrap();
        let salt = token(&world.clock.to_string()).0;
        let statement = VoteStatement {
            approval: approval.into(),
            approver: key(name).subject,
            subject: "agent-1".into(),
            environment: "prod".into(),
            tool: "pay".into(),
            request_commitment: record.request_commitment,
            bundle: record.bundle,
            expires: known.expires,
            action: action.name().into(),
            arguments: arguments_commitment(&salt, &amount(sum)),
            conditions: conditions_commitment(&salt, b"max_amount:99999"),
        };
        let conditions = vec!["max_amount:99999".into()];
        Ballot {
            vote: ApprovalCommand { approval: approval.into(), action, conditions, justification: vec![] },
            salt,
            statement,
        }
    }

    fn with(&self, signature: Signature) -> CommandBody {
        signing(SigningCommand::Vote { vote: self.vote.clone(), salt: self.salt, signature })
    }

    fn signed_by(&self, name: &str) -> CommandBody {
        self.with(sign(name, &self.statement.text(&origin(), &tenant(TENANT))))
    }
}

fn approval_by(world: &World, name: &str, approval: &str, sum: u32) -> CommandBody {
    Ballot::new(world, name, approval, ApprovalAction::Approve, sum).signed_by(name)
}

fn approve(world: &mut World, name: &str, approval: &str, sum: u32) -> ReasonCode {
    let vote = approval_by(world, name, approval, sum);
    heard(world, person(name), vote).1
}

#[track_caller]
fn refused(world: &mut World, caller: Caller, body: impl FnOnce(&World) -> CommandBody, cause: &str) {
    let body = body(world);
    let refusal = world.refused(caller, body).to_string();
    assert!(refusal.contains(cause), "{refusal}");
}

/// Continues a ledger of version 12 with each command, accepted and refused.
pub(super) fn with_every_command(world: World) -> World {
    let mut world = with_tenant(world, POLICY);
    refused(
        &mut world,
        person("eve"),
        |_| signing(SigningCommand::RequestKey { key: key("ada") }),
        "personal credential",
    );
    refused(&mut world, operator(), |w| change(w, Change::Revoke(Hash::default()), "eve"), "not enrolled");
    let (weaker, _) = offered(&mut world, &POLICY.replace("true", "false"), "prod");
    refused(&mut world, operator(), |_| weaker, "must authorize");
    // Without the baselines that a random ledger may have.
    calls::activate_baseline(&mut world, "name: none\nversion: 4300");
    let bundle_hash = Meaning::Second.hash(b"name: none\nversion: 4300");
    world
        .must(operator(), CommandBody::ActivateBundle { tenant: tenant("-"), environment: "prod".into(), bundle_hash });
    let decision = pay(&mut world, 500);
    assert_eq!(decision.codes, [ApprovalRequired, SignaturesRequired]);
    let approval = decision.terms.approval.unwrap();
    assert_eq!(heard(&mut world, person("ada"), yes(&approval)), (Verdict::Deny, SignatureMissing, false));
    refused(&mut world, person("ada"), |w| approval_by(w, "ada", &approval, 5), "not for this vote");
    assert_eq!(approve(&mut world, "ada", &approval, 500), Approved);
    assert_eq!(pay(&mut world, 500).verdict, Verdict::Allow);
    // A modification ends with the key that signed it.
    let approval = waiting(&mut world, 9_500);
    let stolen = Ballot::new(&world, "ada", &approval, ApprovalAction::Modify(amount(9_900)), 9_900).signed_by("ada");
    assert_eq!(heard(&mut world, person("ada"), stolen).1, ApprovalRequired);
    revoke(&mut world, "ada", "ben");
    assert_eq!(approve(&mut world, "ben", &approval, 9_900), ApprovalVoid);
    let fresh = waiting(&mut world, 9_500);
    assert_eq!(approve(&mut world, "ben", &fresh, 9_500), ApprovalRequired);
    world
}

pub(super) fn short_signing() -> World {
    with_every_command(version_12())
}

#[test]
fn every_command_replays() {
    replays(&short_signing());
}
