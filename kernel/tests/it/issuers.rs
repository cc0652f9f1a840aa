//! Kernel version 12: trusted issuers, exchanged credentials, verified claims in policy, and static credentials that expire.

mod conditions;
mod leavers;
mod people;
pub mod persons;

use assent_kernel::bundle::compile;
use assent_kernel::command::{
    Caller, CommandBody, Complete, Completion, ControlCommand, ExecutionCommand, IdentityCommand, Issuer,
    OfferedSource, PayloadReadCount, Role, RoleMapping, VerifiedToken,
};
use assent_kernel::machine::CommandAnswer;
use assent_kernel::reason::ReasonCode;
use assent_kernel::refusal::Refusal;
use assent_kernel::state::keys::{HolderRecord, IssuersRecord};
use assent_kernel::state::{StateKey, StateRead};
use assent_kernel::terms::issuer::exchanged_name;
use assent_kernel::verdict::Verdict::{self, Allow, Deny, Escalate};
use assent_ledger::entry::Entry;
use assent_ledger::ids::{Seq, TenantId, Time};

use crate::approvals::{activate_source, again, heard, me, person, seen, yes};
use crate::recovery::version_12;
use crate::support::*;
use crate::version_5::replays;

const POLICY: &str = "
name: claims
version: 1
tools:
  - {name: read, class: data, action: read}
  - {name: pay, class: data, action: read}
  - {name: list, class: data, action: read}
principals: [{subject: agent-1, capabilities: [{class: data, actions: [read]}]}]
rules:
  - {id: read, match: {tool: read, issuer: k8s, claims: {namespace: [prod, 'stage-*']}}, decision: allow}
  - {id: pay, match: {tool: pay, issuer: k8s, claims: {namespace: prod}}, decision: escalate, approval: {required: 2, expires_seconds: 3600}}
  - {id: no-dev, match: {tool: list, issuer: k8s, claims: {namespace: dev}}, decision: deny}
  - {id: list, match: {tool: list}, decision: allow}
";

fn identity(command: IdentityCommand) -> CommandBody {
    CommandBody::Identity(Box::new(command))
}

pub(super) fn issuer(name: &str) -> Issuer {
    let mapping = |role| RoleMapping { role, claim: String::new(), value: String::new() };
    Issuer {
        name: name.into(),
        url: "https://issuer.example".into(),
        audience: "assent".into(),
        subject_claim: "sub".into(),
        subjects: vec!["agent-*".into(), "alice@example.com".into()],
        subject_prefix: String::new(),
        required_claims: Vec::new(),
        recorded_claims: vec![("namespace".into(), "/kubernetes.io/namespace".into())],
        roles: vec![mapping(Role::Agent), mapping(Role::Approver)],
        lifetime_seconds: 60,
        outlive_token: false,
        credentials_max: 100,
        trusted_email_claim: String::new(),
    }
}

pub(super) fn set(of: &str, issuer: Issuer) -> CommandBody {
    identity(IdentityCommand::SetIssuer { tenant: tenant(of), issuer: Box::new(issuer) })
}

fn remove(of: &str, name: &str) -> CommandBody {
    identity(IdentityCommand::RemoveIssuer { tenant: tenant(of), name: name.into() })
}

/// A verified token of `agent-1`, valid for an hour.
pub(super) fn verified(world: &World, (of, issuer): (&str, &str), namespaces: &[&str]) -> VerifiedToken {
    let known = IssuersRecord::of(&world.state, &tenant(of));
    VerifiedToken {
        tenant: tenant(of),
        issuer: issuer.into(),
        issuer_entry: known.named(issuer).map_or(Seq(0), |known| known.entry),
        subject: "agent-1".into(),
        role: Role::Agent,
        claims: namespaces.iter().map(|value| ("namespace".to_owned(), (*value).to_owned())).collect(),
        token_expires: Time(world.clock + 3_600 * SECOND),
        token_hash: token(&world.clock.to_string()),
        aliases: Vec::new(),
        email_verified: false,
    }
}

pub(super) fn exchange(token: VerifiedToken) -> CommandBody {
    identity(IdentityCommand::ExchangeToken(token))
}

fn exchanged(world: &mut World, token: VerifiedToken) -> Caller {
    let credential = exchanged_name(token.role, &token.subject, &token.token_hash, token.issuer_entry);
    let (tenant, subject) = (token.tenant.clone(), Some(token.subject.clone()));
    let caller = Caller { tenant, subject, attested: true, role: token.role, credential };
    world.must(node(), exchange(token));
    caller
}

fn pod(world: &mut World, issuer: &str, namespaces: &[&str]) -> Caller {
    let token = verified(world, ("acme", issuer), namespaces);
    exchanged(world, token)
}

fn alice(world: &mut World) -> Caller {
    let token = verified(world, ("acme", "k8s"), &[]);
    exchanged(
        world,
        VerifiedToken { subject: "alice@example.com".into(), role: Role::Approver, email_verified: true, ..token },
    )
}

fn expiring(world: &World, caller: &Caller, seconds: u64) -> CommandBody {
    let CommandBody::RegisterCredential(credential) = credential_of(caller) else { panic!("a credential") };
    identity(IdentityCommand::RegisterExpiring {
        credential: *credential,
        expires: Time(world.clock + seconds * SECOND),
    })
}

fn expire(world: &World, caller: &Caller, seconds: u64) -> CommandBody {
    let (tenant, name) = (caller.tenant.clone(), caller.credential.clone());
    identity(IdentityCommand::ExpireCredential { tenant, name, expires: Time(world.clock + seconds * SECOND) })
}

fn revoke(caller: &Caller) -> CommandBody {
    CommandBody::RevokeCredential { tenant: caller.tenant.clone(), name: caller.credential.clone() }
}

fn world(seed: u64) -> World {
    let mut world = World::ready(seed);
    world.must(operator(), version_12());
    world.must(admin("acme"), set("acme", issuer("k8s")));
    world.must(admin("acme"), credential_of(&person("bob")));
    activate_source(&mut world, POLICY);
    world
}

fn verdict(world: &mut World, caller: &Caller, tool: &str) -> Verdict {
    seen(world.send(caller.clone(), evaluate(call(tool, "{}")))).verdict
}

fn sweep(world: &mut World) {
    world.clock += 180 * SECOND;
    world.must(node(), CommandBody::Tick);
}

fn last_identity(world: &World) -> Option<String> {
    let body = Entry::parse(world.leaves.last().unwrap()).unwrap().body;
    Some(String::from_utf8(body.get("effects")?.get("identity")?.to_bytes().unwrap()).unwrap())
}

/// Continues a world at version 12 with each command, refused and recorded.
pub(super) fn with_every_command(mut world: World) -> World {
    let of = "federated";
    assert_eq!(world.refused(operator(), set(of, issuer("k8s"))), Refusal::TenantUnknown);
    world.must(operator(), new_tenant(of));
    world.must(operator(), register(of, "agent-1"));
    world.must(operator(), set(of, Issuer { credentials_max: 1, ..issuer("k8s") }));
    let token = verified(&world, (of, "k8s"), &["prod"]);
    let late = VerifiedToken { token_expires: Time(world.clock), ..token.clone() };
    assert_eq!(world.refused(node(), exchange(late)).name(), "TOKEN_REFUSED");
    let caller = exchanged(&mut world, token);
    assert_eq!(verdict(&mut world, &caller, "read"), Deny);
    let second = exchange(verified(&world, (of, "k8s"), &[]));
    assert_eq!(world.refused(node(), second.clone()), Refusal::TooManyCredentials { max: 1 });
    world.must(operator(), remove(of, "k8s"));
    assert_eq!(world.refused(operator(), remove(of, "k8s")), Refusal::IssuerUnknown);
    assert_eq!(world.refused(node(), second), Refusal::IssuerUnknown);
    assert_eq!(world.refused(operator(), expiring(&world, &admin(of), 0)).name(), "MALFORMED");
    assert_eq!(world.must(operator(), expiring(&world, &admin(of), 60)).1, 2);
    assert_eq!(world.refused(operator(), expire(&world, &admin(of), 61)).name(), "MALFORMED");
    world.must(operator(), expire(&world, &admin(of), 30));
    sweep(&mut world);
    world
}

pub(super) fn short_exchange() -> World {
    with_every_command(world(1_260))
}

#[test]
fn every_command_replays() {
    replays(&short_exchange());
}

#[test]
fn older_versions_know_neither_the_commands_nor_the_policy_keys() {
    let mut world = World::ready(1_261);
    let offer = CommandBody::OfferBundle(OfferedSource { tenant: tenant("acme"), source: POLICY.into() });
    let source = b"rules: [{id: r, match: {issuer: k8s}, decision: deny}]".to_vec();
    let runtime =
        control(ControlCommand::SetRuntimeRules { tenant: tenant("acme"), environment: "prod".into(), source });
    for body in
        [set("acme", issuer("k8s")), expire(&world, &me(), 9), expiring(&world, &person("bob"), 9), offer, runtime]
    {
        assert_eq!(world.refused(admin("acme"), body), Refusal::NeedsKernel { version: 12 });
    }
}

#[test]
fn the_kernel_checks_an_exchange_against_the_issuers_terms() {
    let mut world = world(1_262);
    let good = verified(&world, ("acme", "k8s"), &["prod"]);
    let claim = |name: &str, value: &str, count| vec![(name.to_owned(), value.to_owned()); count];
    for (token, refusal) in [
        (VerifiedToken { subject: "other".into(), ..good.clone() }, "TOKEN_REFUSED"),
        (VerifiedToken { role: Role::TenantAdmin, ..good.clone() }, "TOKEN_REFUSED"),
        (VerifiedToken { claims: claim("other", "x", 1), ..good.clone() }, "TOKEN_REFUSED"),
        (VerifiedToken { claims: claim("namespace", "a\nb", 1), ..good.clone() }, "MALFORMED"),
        (VerifiedToken { claims: claim("namespace", &"x".repeat(256), 8), ..good.clone() }, "MALFORMED"),
        (VerifiedToken { subject: "credential:admin-acme".into(), ..good.clone() }, "MALFORMED"),
        (VerifiedToken { subject: "agent-9".into(), ..good.clone() }, "PRINCIPAL_UNKNOWN"),
        (VerifiedToken { tenant: tenant("zeta"), ..good.clone() }, "ISSUER_UNKNOWN"),
        (VerifiedToken { issuer_entry: Seq(1), ..good.clone() }, "ISSUER_UNKNOWN"),
        (VerifiedToken { token_hash: token("operator"), ..good.clone() }, "CREDENTIAL_EXISTS"),
    ] {
        assert_eq!(world.refused(node(), exchange(token.clone())).name(), refusal, "{token:?}");
    }
    for caller in [admin("acme"), operator()] {
        assert_eq!(world.refused(caller, exchange(good.clone())).name(), "ROLE_NOT_PERMITTED");
    }
    assert_eq!(world.refused(admin("zeta"), set("acme", issuer("other"))), Refusal::OtherTenant);
    assert_eq!(world.refused(admin("acme"), set("acme", issuer("k8s"))), Refusal::Unchanged);
    let roles = vec![RoleMapping { role: Role::Operator, claim: String::new(), value: String::new() }];
    assert_eq!(
        world.refused(admin("acme"), set("acme", Issuer { roles, ..issuer("k8s") })).name(),
        "ROLE_NOT_OF_TENANT"
    );
}

#[test]
fn an_exchanged_credential_stops_working_and_leaves_the_state() {
    let mut world = world(1_263);
    let brief =
        VerifiedToken { token_expires: Time(world.clock + 10 * SECOND), ..verified(&world, ("acme", "k8s"), &[]) };
    let keys = [StateKey::Credential(brief.token_hash), StateKey::CredentialTerms(brief.token_hash)];
    let (brief, usual) = (exchanged(&mut world, brief), pod(&mut world, "k8s", &["prod"]));
    world.must(admin("acme"), set("acme", Issuer { outlive_token: true, ..issuer("login") }));
    let token = VerifiedToken { token_expires: Time(world.clock + SECOND), ..verified(&world, ("acme", "login"), &[]) };
    let session = exchanged(&mut world, token);
    world.through_snapshot();
    world.clock += 10 * SECOND;
    assert_eq!(world.refused(brief.clone(), mail()), Refusal::CredentialNotValid);
    assert_eq!((verdict(&mut world, &usual, "list"), verdict(&mut world, &session, "list")), (Allow, Allow));
    world.clock += 50 * SECOND;
    assert_eq!(world.refused(usual, mail()), Refusal::CredentialNotValid);
    assert!(keys.iter().all(|key| world.state.get(key).is_some()));
    sweep(&mut world);
    assert!(keys.iter().all(|key| world.state.get(key).is_none()));
    assert!(world.state.get(&StateKey::CredentialName(tenant("acme"), brief.credential)).is_none());
    assert_eq!(HolderRecord::of(&world.state, &tenant("acme"), "agent-1"), Some(HolderRecord::default()));
    replays(&world);
}

#[test]
fn changing_or_removing_an_issuer_ends_its_credentials_permanently() {
    let mut world = world(1_264);
    let first = pod(&mut world, "k8s", &["prod"]);
    world.must(admin("acme"), set("acme", Issuer { audience: "other".into(), ..issuer("k8s") }));
    let second = pod(&mut world, "k8s", &["prod"]);
    assert_eq!(verdict(&mut world, &second, "read"), Allow);
    world.must(admin("acme"), remove("acme", "k8s"));
    world.must(admin("acme"), set("acme", issuer("k8s")));
    for caller in [first, second] {
        assert_eq!(world.refused(caller, mail()), Refusal::CredentialNotValid);
    }
}

#[test]
fn rules_match_verified_claims_and_decisions_record_them() {
    let mut world = world(1_265);
    world.must(admin("acme"), set("acme", issuer("other")));
    let table: [(&str, &[&str], [Verdict; 2]); 6] = [
        ("k8s", &["prod"], [Allow, Allow]),
        ("k8s", &["stage-2"], [Allow, Allow]),
        ("k8s", &["dev"], [Deny, Deny]),
        ("k8s", &["dev", "prod"], [Allow, Deny]),
        ("k8s", &[], [Deny, Deny]),
        ("other", &["prod"], [Deny, Allow]),
    ];
    for (issuer, namespaces, expected) in table {
        let caller = pod(&mut world, issuer, namespaces);
        // A separate run each, so that denials do not add up.
        let verdicts = ["read", "list"].map(|tool| {
            let mut call = call(tool, "{}");
            call.run_id = Some(world.clock.to_string());
            seen(world.send(caller.clone(), evaluate(call))).verdict
        });
        assert_eq!(verdicts, expected, "{issuer} {namespaces:?}");
    }
    let expected = r#""claims":[{"name":"namespace","value":"prod"}],"credential":"exchanged/"#;
    assert!(last_identity(&world).unwrap().contains(expected));
    assert_eq!((verdict(&mut world, &me(), "read"), last_identity(&world)), (Deny, None));
    replays(&world);

    for (matching, error) in [("{claims: {a: b}}", "needs `issuer`"), ("{issuer: k, claims: {a: '*b'}}", "at its end")]
    {
        let source = format!("{POLICY}  - {{id: bad, match: {matching}, decision: deny}}");
        let errors = compile(source.as_bytes()).err().unwrap();
        assert!(format!("{errors:?}").contains(error), "{errors:?}");
    }
}

#[test]
fn an_approval_outlives_the_credentials_of_caller_and_voter_but_not_a_revocation() {
    for is_revoked in [false, true] {
        let mut world = world(1_266);
        let caller = pod(&mut world, "k8s", &["prod"]);
        let mut command = world.command(caller, evaluate(call("pay", "{}")));
        let approval = seen(world.send_command(command.clone())).terms.approval.unwrap();
        let (recorded, voter) = (last_identity(&world), alice(&mut world));
        assert_eq!(heard(&mut world, voter.clone(), yes(&approval)).0, Escalate);
        if is_revoked {
            world.must(admin("acme"), revoke(&voter));
        }
        sweep(&mut world);
        world.through_snapshot();
        assert_eq!(heard(&mut world, person("bob"), yes(&approval)).0, if is_revoked { Escalate } else { Allow });
        if !is_revoked {
            assert_eq!(
                last_identity(&world),
                recorded,
                "the call is decided with the claims that it was requested with"
            );
            command.caller = pod(&mut world, "k8s", &["prod"]);
            assert_eq!(again(&mut world, &command).verdict, Allow);
        }
        replays(&world);
        world.clock += 3 * 86_400 * SECOND;
        while matches!(world.send(node(), CommandBody::Tick), CommandAnswer::Recorded { .. }) {}
        for key in [StateKey::PendingCall, StateKey::PendingIdentity] {
            assert!(world.state.named(key, &tenant("acme"), &[&approval]).is_none());
        }
    }
}

#[test]
fn work_that_began_under_a_removed_credential_can_be_reported() {
    let mut world = world(1_267);
    world.must(admin("acme"), register("acme", "agent-2"));
    let first = pod(&mut world, "k8s", &["prod"]);
    let command = world.command(first.clone(), evaluate(call("read", "{}")));
    let decision = seen(world.send_command(command));
    let schema = compile(POLICY.as_bytes()).unwrap().tool("read").unwrap().schema_hash();
    let redeem = assent_kernel::command::Redeem {
        decision_id: decision.id.clone(),
        seq: decision.seq,
        request_hash: assent_kernel::decide::request_hash(
            &first.tenant,
            Some("agent-1"),
            &call("read", "{}"),
            Some(&schema),
        ),
        request_salt: decision.salt,
        audience: None,
    };
    let code = |world: &mut World, caller: Caller, command| match world
        .send(caller, CommandBody::Execution(Box::new(command)))
    {
        CommandAnswer::Ruled { codes, .. } => codes[0],
        other => panic!("{other:?}"),
    };
    assert_eq!(code(&mut world, first.clone(), ExecutionCommand::Redeem(redeem)), ReasonCode::Redeemed);
    sweep(&mut world);
    let complete = ExecutionCommand::Complete(Complete {
        decision_id: decision.id,
        seq: decision.seq,
        status: Completion::Success,
        duration_ms: 1,
        content_type: "text/plain".into(),
        output: Vec::new(),
        redacted: None,
        taint: Vec::new(),
        fulfilled: Vec::new(),
        usage: None,
    });
    let token = VerifiedToken { subject: "agent-2".into(), ..verified(&world, ("acme", "k8s"), &[]) };
    let (stranger, renewed) = (exchanged(&mut world, token), pod(&mut world, "k8s", &["prod"]));
    assert!(!code(&mut world, stranger, complete.clone()).is_allow());
    assert!(code(&mut world, renewed, complete).is_allow());

    let count = |subject: &str| {
        control(ControlCommand::RecordPayloadReads(PayloadReadCount {
            tenant: tenant("acme"),
            reader_tenant: tenant("acme"),
            reader: first.credential.clone(),
            role: Role::Agent,
            subject: Some(subject.into()),
            since: Time(START_MICROS),
            until: Time(START_MICROS + SECOND),
            payloads: 1,
            keys: 0,
            waiting_calls: 0,
        }))
    };
    assert_eq!(world.refused(node(), count("agent-2")), Refusal::CredentialUnknown);
    world.must(node(), count("agent-1"));
    replays(&world);
}

#[test]
fn a_static_credential_expires_and_keeps_its_name() {
    let mut world = world(1_268);
    world.must(admin("acme"), expire(&world, &me(), 10));
    assert_eq!(verdict(&mut world, &me(), "list"), Allow);
    sweep(&mut world);
    assert_eq!(world.refused(me(), mail()), Refusal::CredentialNotValid);
    assert_eq!(world.refused(admin("acme"), expire(&world, &me(), 10)).name(), "MALFORMED");
    assert_eq!(world.refused(admin("acme"), credential_of(&me())), Refusal::CredentialExists);
}

#[test]
fn an_operator_that_does_not_expire_remains() {
    let mut world = world(1_269);
    let named = |name: &str| Caller { credential: name.into(), tenant: TenantId::system(), ..operator() };
    world.must(operator(), expiring(&world, &named("brief"), 60));
    for caller in [operator(), named("brief")] {
        for body in [revoke(&operator()), expire(&world, &operator(), 60)] {
            assert_eq!(world.refused(caller.clone(), body), Refusal::LastOperator);
        }
    }
    world.must(operator(), credential_of(&named("second")));
    world.must(named("brief"), expire(&world, &operator(), 60));
    world.must(named("brief"), revoke(&named("brief")));
    replays(&world);
}
