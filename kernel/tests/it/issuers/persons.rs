//! Kernel version 13: links, one switch for a person, roles from groups, owners that change, reviewers, and issuers that change.

use assent_kernel::command::{ApprovalAction, TokenGrants};
use assent_kernel::decide::people::Person;
use assent_kernel::event::NAME_ROLE;
use assent_kernel::reason::ReasonCode::{ApprovalRequired, Approved, ApproverNotPermitted, SeparationOfDuties};
use assent_kernel::terms::issuer::{IssuerOptions, PolicyRoleMapping};
use assent_kernel::terms::person::{alias, claim_link, escaped};

use super::*;
use crate::approvals::answer;
use crate::call_lifecycle::{replays, upgrade, world_at};
use crate::support::erasure::{erase_all, in_leaves, in_state};

fn policy(approval: &str, principals: &str) -> String {
    format!(
        "form: short\ntools: [{{name: pay, class: pay, action: send}}]\nlimits: {{strikes: 99, repeats: 99}}\n\
         principals: [{{subject: 'agent-*', capabilities: [{{class: pay, actions: [send]}}]}}, {principals}]\n\
         rules: [{{decision: escalate, approval: {{{approval}}}}}]"
    )
}

pub fn provider(name: &str) -> Issuer {
    let group = |role: Role| RoleMapping { role, claim: "groups".into(), value: role.to_string() };
    let roles = [Role::Approver, Role::Auditor, Role::Agent].map(group).to_vec();
    let (url, subject_prefix) = (format!("https://{name}.example"), format!("{name}:"));
    Issuer { url, subject_prefix, subjects: vec!["*".into()], roles, lifetime_seconds: 900, ..issuer(name) }
}

/// Trusts an issuer whose group `treasury` gives that policy role.
pub fn trust(of: &str, issuer: Issuer, change: impl FnOnce(&mut IssuerOptions)) -> CommandBody {
    let mut options = IssuerOptions::default();
    options.policy_roles.push(PolicyRoleMapping::new("treasury".into(), "groups".into(), "treasury".into()));
    change(&mut options);
    IdentityCommand::SetIssuerWithOptions { tenant: tenant(of), issuer: Box::new(issuer), options }.into()
}

/// An `iat` that is later after each entry.
pub(super) fn issued(world: &World) -> Time {
    Time(world.leaves.len() as u64 * SECOND)
}

/// The sign-in of `ISSUER:NAME`, and the caller that it makes.
pub fn signing_in(
    world: &World,
    (of, subject, role): (&str, &str, Role),
    address: Option<&str>,
    mut grants: TokenGrants,
) -> (CommandBody, Caller) {
    grants.token_issued.get_or_insert_with(|| issued(world));
    let (issuer, name) = subject.split_once(':').unwrap();
    let aliases = address.into_iter().chain([name]).map(|name| alias(&tenant(of), &escaped(name))).collect();
    let token = verified(world, (of, issuer), &[]);
    let token = VerifiedToken { subject: subject.into(), role, aliases, email_verified: true, ..token };
    let credential = exchanged_name(role, subject, &token.token_hash, token.issuer_entry);
    let caller = Caller { tenant: tenant(of), subject: Some(subject.into()), attested: true, role, credential };
    (IdentityCommand::SignIn { token, grants }.into(), caller)
}

pub(super) fn sign_in_as(
    world: &mut World,
    subject: &str,
    role: Role,
    address: Option<&str>,
    grants: TokenGrants,
) -> Caller {
    let (command, caller) = signing_in(world, ("acme", subject, role), address, grants);
    world.must(node(), command);
    caller
}

pub(super) fn sign_in(world: &mut World, subject: &str, address: Option<&str>) -> Caller {
    sign_in_as(world, subject, Role::Approver, address, TokenGrants::default())
}

pub(super) fn treasurer(world: &mut World, subject: &str) -> Caller {
    sign_in_as(world, subject, Role::Approver, None, TokenGrants::new(Vec::new(), vec!["treasury".into()]))
}

fn holder(world: &mut World, of: &str, subject: &str, role: Role) -> Caller {
    let caller = Caller { role, credential: format!("{role}-{subject}"), ..agent(of, Some(subject)) };
    world.must(operator(), credential_of(&caller));
    caller
}

pub(super) fn staffed(approval: &str, principals: &str) -> World {
    let mut world = world_at(13, &policy(approval, principals));
    world.must(admin("acme"), trust("acme", provider("staff"), |_| {}));
    world
}

fn pay(world: &mut World, amount: u32) -> crate::approvals::Seen {
    seen(world.send(me(), evaluate(call("pay", &format!(r#"{{"amount":{amount}}}"#)))))
}

pub(super) fn ask(world: &mut World, amount: u32) -> String {
    pay(world, amount).terms.approval.unwrap()
}

pub(super) fn vote(world: &mut World, caller: &Caller, approval: &str) -> ReasonCode {
    heard(world, caller.clone(), yes(approval)).1
}

/// What a node proposes for a token of `ISSUER:NAME` that is in none of the issuer's groups.
pub fn leave_groups(world: &World, of: &str, subject: &str) -> CommandBody {
    let issuer = subject.split_once(':').unwrap().0.to_owned();
    let (token_issued, roles) = (issued(world), vec![Role::Approver, Role::Auditor]);
    IdentityCommand::EndRoles { tenant: tenant(of), issuer, subject: subject.into(), roles, token_issued }.into()
}

pub fn link(of: &str, subject: &str, other: &str) -> CommandBody {
    IdentityCommand::Link { tenant: tenant(of), subject: subject.into(), other: other.into() }.into()
}

pub fn unlink(of: &str, subject: &str) -> CommandBody {
    IdentityCommand::Unlink { tenant: tenant(of), subject: subject.into() }.into()
}

pub fn own(of: &str, subject: &str, owner: Option<&str>) -> CommandBody {
    IdentityCommand::SetOwner { tenant: tenant(of), subject: subject.into(), owner: owner.map(Into::into) }.into()
}

pub fn switch(of: &str, subject: &str, disabled: bool) -> CommandBody {
    let (tenant, subject) = (tenant(of), subject.to_owned());
    if disabled {
        CommandBody::DisablePrincipal { tenant, subject }
    } else {
        control(ControlCommand::EnablePrincipal { tenant, subject })
    }
}

fn name(of: &str, subject: &str, name: &str) -> CommandBody {
    IdentityCommand::NamePerson { tenant: tenant(of), subject: subject.into(), name: name.into() }.into()
}

pub(super) fn disable(world: &mut World, of: &str, subject: &str) {
    world.send(operator(), register(of, subject));
    world.must(operator(), switch(of, subject, true));
}

pub(super) fn is_valid(world: &World, caller: &Caller) -> bool {
    let found = world.state.get(&StateKey::CredentialName(caller.tenant.clone(), caller.credential.clone())).unwrap();
    let assent_kernel::state::Record::CredentialName(name) = &*found else { panic!() };
    assent_kernel::state::keys::Lapse::of(&world.state, &caller.tenant, name.token_hash, || Time(world.clock)).is_none()
}

/// Continues a world at version 13, and has each command recorded and refused.
pub fn with_every_command(mut world: World) -> World {
    let of = "people";
    world.must(operator(), new_tenant(of));
    world.must(operator(), register(of, "bot"));
    for body in [
        trust(of, provider("staff"), |options| options.link_by_email = true),
        link(of, "staff:ada", "ada@example.com"),
        own(of, "bot", Some("ada@example.com")),
        own(of, "bot", None),
        unlink(of, "ada@example.com"),
    ] {
        world.must(operator(), body.clone());
        assert_eq!(world.refused(operator(), body), Refusal::Unchanged);
    }
    let grants = |role: &str| TokenGrants::new(vec![claim_link(&tenant(of), "url", "email", "ada")], vec![role.into()]);
    for subject in ["staff:ada", "staff:ada-2"] {
        let (command, _) =
            signing_in(&world, (of, subject, Role::Approver), Some("ada@example.com"), grants("treasury"));
        world.must(node(), command);
    }
    let (command, _) = signing_in(&world, (of, "staff:ada", Role::Approver), None, grants("board"));
    assert_eq!(world.refused(node(), command).name(), "TOKEN_REFUSED");
    let left = leave_groups(&world, of, "staff:ada-2");
    world.must(node(), left.clone());
    assert_eq!(world.refused(node(), left), Refusal::Unchanged);
    world.must(operator(), name(of, "staff:ada", "Ada Lovelace"));
    assert_eq!(world.refused(operator(), name(of, "staff:ada", "two\nlines")).name(), "MALFORMED");
    disable(&mut world, of, "staff:ada");
    assert_eq!(world.must(operator(), switch(of, "staff:ada-2", false)).1, 2, "both subjects are enabled");
    world
}

pub fn short_people() -> World {
    with_every_command(staffed("required: 1", ""))
}

#[test]
fn every_command_replays_and_a_name_is_erased() {
    let mut world = short_people();
    assert!(!in_leaves(&world, 0, "Lovelace") && !in_state(&world, "Lovelace"));
    assert!(Person::of(&world.state, &tenant("people"), "staff:ada-2").name_entry().is_some());
    replays(&world);
    let mut world_of_acme = staffed("required: 1", "");
    world_of_acme.must(admin("acme"), name("acme", "ada", "Ada Lovelace"));
    erase_all(&mut world_of_acme, NAME_ROLE);
    replays(&world_of_acme);
    assert_eq!(world.refused(admin("acme"), link("people", "a", "b")), Refusal::OtherTenant);
}

#[test]
fn disabling_an_address_stops_every_credential_and_vote_of_its_person() {
    let mut world = staffed("required: 2", "");
    world.must(admin("acme"), register("acme", "staff:leo"));
    let signed_in = sign_in(&mut world, "staff:leo", Some("Leo@Corp.example"));
    let ended = [
        holder(&mut world, "acme", "LEO#2Badmin@corp.example", Role::TenantAdmin),
        sign_in_as(&mut world, "staff:audit", Role::Auditor, Some("leo@corp.example"), TokenGrants::default()),
        sign_in_as(&mut world, "staff:leo", Role::Agent, None, TokenGrants::default()),
        holder(&mut world, "acme", "laptop", Role::Approver),
        signed_in.clone(),
    ];
    world.must(admin("acme"), link("acme", "laptop", "staff:leo"));
    let kept = [holder(&mut world, "zeta", "leo@corp.example", Role::Approver), sign_in(&mut world, "staff:bo", None)];
    let approval = ask(&mut world, 1);
    assert_eq!(vote(&mut world, &signed_in, &approval), ApprovalRequired);
    disable(&mut world, "acme", "leo@corp.example");
    world.through_snapshot();
    assert!(ended.iter().all(|caller| !is_valid(&world, caller)) && kept.iter().all(|caller| is_valid(&world, caller)));
    assert_eq!(world.refused(ended[0].clone(), switch("acme", "leo@corp.example", false)), Refusal::CredentialNotValid);
    let (anew, _) =
        signing_in(&world, ("acme", "staff:new", Role::Approver), Some("leo@corp.example"), TokenGrants::default());
    let issued = credential_of(&Caller { credential: "spare".into(), ..ended[3].clone() });
    for (caller, body) in [(node(), anew), (admin("acme"), issued), (admin("acme"), link("acme", "laptop", "other"))] {
        assert_eq!(world.refused(caller, body), Refusal::PrincipalDisabled);
    }
    world.must(admin("acme"), switch("acme", "leo@corp.example", false));
    assert!(ended.iter().all(|caller| is_valid(&world, caller)));
    assert_eq!(vote(&mut world, &kept[1], &approval), ApprovalRequired, "the earlier vote stays void");
    replays(&world);
}

#[test]
fn a_name_that_is_only_claimed_stops_nobody_else_and_gives_no_role() {
    let mut world = staffed("role: treasury", "{subject: cfo@corp.example, roles: [treasury]}");
    let cfo = holder(&mut world, "acme", "cfo@corp.example", Role::Approver);
    let (impostor, approval) = (sign_in(&mut world, "staff:eve", Some("cfo@corp.example")), ask(&mut world, 1));
    assert_eq!(vote(&mut world, &impostor, &approval), ApproverNotPermitted);
    disable(&mut world, "acme", "staff:eve");
    disable(&mut world, "acme", "cfo#2Bbot@corp.example");
    assert!(is_valid(&world, &cfo));
    let proven = TokenGrants::new(vec![alias(&tenant("acme"), "cfo@corp.example")], Vec::new());
    let linked = sign_in_as(&mut world, "staff:cfo", Role::Approver, Some("cfo@corp.example"), proven.clone());
    assert_eq!(vote(&mut world, &linked, &approval), Approved);
    world.must(admin("acme"), unlink("acme", "staff:cfo"));
    let linked = sign_in_as(&mut world, "staff:cfo", Role::Approver, Some("cfo@corp.example"), proven);
    let approval = ask(&mut world, 2);
    assert_eq!(vote(&mut world, &linked, &approval), ApproverNotPermitted, "no claim undoes an unlinking");
    replays(&world);
}

#[test]
fn an_operator_can_be_disabled_unless_it_is_the_last() {
    let mut world = staffed("required: 1", "");
    let [otto, olga] =
        ["otto@corp.example", "olga@corp.example"].map(|name| holder(&mut world, "-", name, Role::Operator));
    world.must(otto.clone(), revoke(&operator()));
    for name in ["otto@corp.example", "Olga@corp.example"] {
        world.must(otto.clone(), register("-", name));
    }
    world.must(otto.clone(), switch("-", "Olga@corp.example", true));
    assert_eq!(world.refused(olga, new_tenant("later")), Refusal::CredentialNotValid);
    for body in [switch("-", "otto@corp.example", true), revoke(&otto)] {
        assert_eq!(world.refused(otto.clone(), body), Refusal::LastOperator);
    }
    replays(&world);
}

#[test]
fn an_owner_is_recognized_as_written_and_stays_excluded_from_waiting_calls() {
    let owned = |owner: &str| format!("{{subject: agent-1, owner: \"{owner}\"}}");
    for owner in ["kim_partner.example#EXT#@corp.example", "o'brien+x@corp.example"] {
        let mut world = staffed("required: 1", &owned(owner));
        let (kim, noor) =
            (sign_in(&mut world, "staff:1", Some(owner)), sign_in(&mut world, "staff:2", Some("noor@corp.example")));
        let approval = ask(&mut world, 1);
        assert_eq!(vote(&mut world, &kim, &approval), SeparationOfDuties);
        for next in ["noor@corp.example", "third@corp.example"] {
            activate_source(&mut world, &policy("required: 1", &owned(next)));
        }
        // The call now needs another approval, which inherits the restrictions.
        activate_source(&mut world, &policy("required: 2", ""));
        let successor = ask(&mut world, 1);
        assert_ne!(successor, approval);
        assert_eq!([&kim, &noor].map(|caller| vote(&mut world, caller, &successor)), [SeparationOfDuties; 2]);
        let later = ask(&mut world, 2);
        assert_eq!([&kim, &noor].map(|caller| vote(&mut world, caller, &later)), [ApprovalRequired, Approved]);
        replays(&world);
    }
}

#[test]
fn a_call_that_has_waited_through_too_many_changes_cannot_be_approved() {
    let owned: Vec<String> = (0..1_025).map(|n| format!("{{subject: bot-{n}, owner: mira}}")).collect();
    let mut world = staffed("required: 1", "");
    let ada = sign_in(&mut world, "staff:ada", None);
    let approval = ask(&mut world, 1);
    for part in owned.chunks(600).map(|part| part.join(", ")).chain(["{subject: none}".to_owned()]) {
        activate_source(&mut world, &policy("required: 1", &part));
    }
    assert_eq!(vote(&mut world, &ada, &approval), SeparationOfDuties);
    let later = ask(&mut world, 2);
    assert_eq!(vote(&mut world, &ada, &later), Approved);
}

#[test]
fn one_account_is_not_both_the_agent_and_its_approver() {
    let mut world = staffed("required: 1", "{subject: 'bots:*', capabilities: [{class: pay, actions: [send]}]}");
    world.must(admin("acme"), set("acme", Issuer { url: provider("staff").url, ..provider("bots") }));
    world.must(admin("acme"), register("acme", "bots:mira"));
    let assistant = sign_in_as(&mut world, "bots:mira", Role::Agent, None, TokenGrants::default());
    let approval = seen(world.send(assistant, evaluate(call("pay", "{}")))).terms.approval.unwrap();
    let callers = ["staff:mira", "staff:ada"].map(|subject| sign_in(&mut world, subject, None));
    assert_eq!(callers.map(|caller| vote(&mut world, &caller, &approval)), [SeparationOfDuties, Approved]);
}

#[test]
fn an_agents_vote_ends_with_version_13_and_a_persons_does_not() {
    let source = POLICY
        .replace(", issuer: k8s, claims: {namespace: prod}}", "}")
        .replace("principals: [", "principals: [{subject: helper, roles: [approver]}, ");
    let mut world = world(1_300);
    disable(&mut world, "acme", "left@corp.example");
    activate_source(&mut world, &source);
    world.must(admin("acme"), register("acme", "helper"));
    let (helper, alice) = (holder(&mut world, "acme", "helper", Role::Agent), alice(&mut world));
    let approval = seen(world.send(me(), evaluate(call("pay", "{}")))).terms.approval.unwrap();
    assert_eq!(vote(&mut world, &helper, &approval), ApprovalRequired);
    upgrade(&mut world, 13);
    world.must(admin("acme"), set("acme", provider("staff")));
    let (leaver, _) =
        signing_in(&world, ("acme", "staff:1", Role::Approver), Some("left@corp.example"), TokenGrants::default());
    assert_eq!(world.refused(node(), leaver), Refusal::PrincipalDisabled, "an address that version 12 has disabled");
    let callers = [helper, alice, person("bob")];
    assert_eq!(callers.map(|it| vote(&mut world, &it, &approval)), [ApproverNotPermitted, ApprovalRequired, Approved]);
    replays(&world);
}

#[test]
fn a_reviewer_votes_only_where_it_is_named_and_is_no_person() {
    for (approval, expected) in [
        ("required: 2", [ApproverNotPermitted, ApprovalRequired, Approved]),
        ("reviewer: model, required: 2", [ApprovalRequired, ApprovalRequired, Approved]),
        ("reviewer: model, required: 0", [Approved, ReasonCode::ApprovalConsumed, ReasonCode::ApprovalConsumed]),
        ("reviewer: other, required: 0", [ApproverNotPermitted, ApprovalRequired, ApprovalRequired]),
    ] {
        let mut world = staffed(approval, "{subject: model, roles: [approver]}");
        let model = holder(&mut world, "acme", "model", Role::Reviewer);
        let callers = [model.clone(), sign_in(&mut world, "staff:ada", None), sign_in(&mut world, "staff:bo", None)];
        let id = ask(&mut world, 1);
        let modify = answer(&id, ApprovalAction::Modify(b"{}".to_vec()), &[]);
        assert_eq!(heard(&mut world, model, modify).1, ApproverNotPermitted);
        assert_eq!(callers.map(|caller| vote(&mut world, &caller, &id)), expected, "{approval}");
        assert_eq!(pay(&mut world, 1).verdict == Allow, expected.contains(&Approved), "{approval}");
        replays(&world);
    }
    let mut world = staffed("reviewer: agent-1, required: 0", "");
    let (own, id) = (holder(&mut world, "acme", "agent-1", Role::Reviewer), ask(&mut world, 1));
    assert_eq!(vote(&mut world, &own, &id), SeparationOfDuties);
    for wrong in ["required: 0", "reviewer: model, signed: true", "reviewer: model, role: cfo, required: 0"] {
        assert!(compile(policy(wrong, "").as_bytes()).is_err(), "{wrong}");
    }
}

#[test]
fn an_issuers_change_ends_only_what_it_takes_away() {
    type Change = fn(&mut Issuer, &mut IssuerOptions);
    // Whether the approver's and the auditor's credentials, and the vote, remain.
    let changes: [(Change, [bool; 3]); 9] = [
        (|issuer, _| issuer.roles.push(RoleMapping { role: Role::Monitor, ..issuer.roles[0].clone() }), [true; 3]),
        (|issuer, options| (issuer.credentials_max, options.link_by_email) = (7, true), [true; 3]),
        (
            |issuer, options| {
                options.previous_urls.push(core::mem::replace(&mut issuer.url, "https://new.example".into()))
            },
            [true; 3],
        ),
        (|issuer, _| issuer.roles.retain(|mapping| mapping.role != Role::Auditor), [true, false, true]),
        (|issuer, _| issuer.roles[0].value = "fewer".into(), [false, true, false]),
        (|_, options| options.policy_roles[0].value = "other".into(), [true, true, false]),
        (|issuer, _| issuer.url = "https://new.example".into(), [false; 3]),
        (|issuer, _| issuer.required_claims.push(("hd".into(), "corp".into())), [false; 3]),
        (|_, options| options.audience_claim = "client_id".into(), [false; 3]),
    ];
    for (number, (change, expected)) in changes.into_iter().enumerate() {
        let mut world = staffed("role: treasury, required: 2", "{subject: ada, roles: [treasury]}");
        let (joe, ada) = (treasurer(&mut world, "staff:joe"), holder(&mut world, "acme", "ada", Role::Approver));
        let auditor = sign_in_as(&mut world, "staff:al", Role::Auditor, None, TokenGrants::default());
        let approval = ask(&mut world, 1);
        assert_eq!(vote(&mut world, &joe, &approval), ApprovalRequired);
        let CommandBody::Identity(mut command) = trust("acme", provider("staff"), |_| {}) else { panic!() };
        let IdentityCommand::SetIssuerWithOptions { issuer, options, .. } = &mut *command else { panic!() };
        change(issuer, options);
        world.must(admin("acme"), CommandBody::Identity(command));
        let are_valid = [&joe, &auditor].map(|caller| is_valid(&world, caller));
        // Restoring the terms revives nothing.
        world.send(
            admin("acme"),
            trust("acme", provider("staff"), |options| options.previous_urls.push("https://new.example".into())),
        );
        let counts = vote(&mut world, &ada, &approval) == Approved;
        assert_eq!([are_valid[0], are_valid[1], counts], expected, "{number}");
        replays(&world);
    }
}

#[test]
fn a_provider_keeps_its_people_only_by_an_explicit_move() {
    let mut world = staffed("required: 1", "");
    sign_in(&mut world, "staff:ada", None);
    sign_in_as(&mut world, "staff:al", Role::Auditor, None, TokenGrants::default());
    let at = |url: &str| Issuer { url: url.into(), ..provider("staff") };
    let moved = |options: &mut IssuerOptions| options.previous_urls.push(provider("staff").url);
    world.must(admin("acme"), trust("acme", at("https://new.example"), |_| {}));
    for (subject, role) in [("staff:ada", Role::Approver), ("staff:al", Role::Auditor)] {
        let (command, _) = signing_in(&world, ("acme", subject, role), None, TokenGrants::default());
        assert_eq!(world.refused(node(), command).name(), "TOKEN_REFUSED");
    }
    world.must(admin("acme"), trust("acme", at("https://new.example"), moved));
    sign_in(&mut world, "staff:ada", None);
    assert_eq!(world.refused(admin("acme"), trust("acme", at("https://third.example"), moved)).name(), "MALFORMED");
    replays(&world);
}

#[test]
fn a_summary_names_only_arguments() {
    let compiles = |summary: &str| {
        let tool = format!(
            "{{name: pay, inputs: {{amount: {{type: number}}, order: {{type: object}}}}, summary: \"{summary}\"}}"
        );
        compile(format!("form: short\ntools: [{tool}]\nrules: [{{decision: allow}}]").as_bytes()).is_ok()
    };
    assert!(compiles("Refund €{amount:cents} for order {order.id}"));
    for wrong in ["{amount", "amount}", "{amount:euro}", "{}", "{total}", "two\\nlines", &"x".repeat(201)] {
        assert!(!compiles(wrong), "{wrong}");
    }
}

#[test]
fn a_claim_that_looks_escaped_or_an_auditors_issuer_takes_no_other_subject() {
    let listed = "{subject: 'staff:o#27brien', roles: [treasury]}, {subject: 'staff:auth0|1', roles: [treasury]}";
    let mut world = staffed("role: treasury", listed);
    let approval = ask(&mut world, 1);
    let callers = ["staff:o#2327brien", "staff:auth0#7C1"].map(|subject| sign_in(&mut world, subject, None));
    assert_eq!(callers.map(|caller| vote(&mut world, &caller, &approval)), [ApproverNotPermitted, Approved]);
    let mut audit = Issuer { subject_prefix: String::new(), ..provider("audit") };
    audit.roles.retain(|mapping| mapping.role == Role::Auditor);
    assert_eq!(world.refused(admin("acme"), set("acme", audit)).name(), "MALFORMED");
}

#[test]
fn a_subject_pattern_can_have_stars_inside() {
    let ci = |subjects: &str| Issuer { subjects: vec![subjects.into()], ..provider("ci") };
    let mut world = world(1_301);
    let command = set("acme", ci("repo:corp/*:ref:*|main"));
    assert_eq!(world.refused(admin("acme"), command.clone()), Refusal::NeedsKernel { version: 13 });
    upgrade(&mut world, 13);
    world.must(admin("acme"), command);
    for (name, is_accepted) in [
        ("corp/a:ref:x#7Cmain", true),
        ("corp/a:ref:x#7Cmain2", false),
        ("corp/a:x#7Cmain", false),
        ("other/a:ref:#7Cmain", false),
    ] {
        let subject = format!("ci:repo:{name}");
        let (body, _) = signing_in(&world, ("acme", &subject, Role::Approver), None, TokenGrants::default());
        assert_eq!(!matches!(world.send(node(), body), CommandAnswer::Refused(_)), is_accepted, "{name}");
    }
    let other = Issuer { name: "other".into(), url: "https://other.example".into(), ..ci("repo:*/a:ref:*") };
    assert_eq!(world.refused(admin("acme"), set("acme", other)).name(), "MALFORMED", "both can match one subject");
    replays(&world);
}
