//! Examples of the commands, events and records of people. Their fields are private, so a short history makes the records.

use assent_kernel::command::{CommandBody, IdentityCommand, Role, TokenGrants};
use assent_kernel::event::{EventBody, IssuerSet};
use assent_kernel::state::{Record, StateKey};
use assent_kernel::terms::issuer::{IssuerOptions, PolicyRoleMapping};
use assent_ledger::ids::Time;
use assent_ledger::json::parse;

use super::identity::{exchanged, issuer, token};
use super::parts::{hash, some, tenant};
use crate::issuers::persons::{provider, short_people, trust};
use crate::support::operator;

fn options() -> IssuerOptions {
    let mut options = IssuerOptions::default();
    options.policy_roles.push(PolicyRoleMapping::new("treasury".into(), "teams".into(), "team".into()));
    (options.audience_claim, options.link_by_email) = ("client_id".into(), true);
    options.previous_urls.push("https://previous.example".into());
    options
}

fn grants() -> TokenGrants {
    let mut grants = TokenGrants::new(vec![hash(21)], vec!["treasury".into()]);
    grants.token_issued = Some(Time(22));
    grants
}

pub fn commands() -> Vec<CommandBody> {
    let (subject, mut options) = (|| "subject".to_owned(), options());
    (options.userinfo, options.link_by_email) = (true, false);
    let commands = [
        IdentityCommand::SetIssuerWithOptions { tenant: tenant(), issuer: Box::new(issuer()), options },
        IdentityCommand::SignIn { token: token(), grants: grants() },
        IdentityCommand::Link { tenant: tenant(), subject: subject(), other: "other".into() },
        IdentityCommand::Unlink { tenant: tenant(), subject: subject() },
        IdentityCommand::NamePerson { tenant: tenant(), subject: subject(), name: b"name".to_vec() },
        IdentityCommand::SetOwner { tenant: tenant(), subject: subject(), owner: some("owner") },
        IdentityCommand::EndRoles {
            tenant: tenant(),
            issuer: "issuer".into(),
            subject: subject(),
            roles: vec![Role::Approver],
            token_issued: token().token_expires,
        },
    ];
    commands.map(CommandBody::from).to_vec()
}

pub fn events() -> Vec<EventBody> {
    let bodies = [
        ("assent.person.linked", r#"{"other":"other","subject":"subject"}"#),
        ("assent.person.unlinked", r#"{"subject":"subject"}"#),
        ("assent.person.named", r#"{"subject":"subject"}"#),
        ("assent.principal.owner-set", r#"{"owner":"owner","subject":"subject"}"#),
        (
            "assent.person.roles-ended",
            r#"{"issuer":"issuer","roles":["approver"],"subject":"subject","token_issued":"1970-01-01T00:00:00.000014Z"}"#,
        ),
    ];
    let read =
        |(kind, body): (&str, &str)| EventBody::from_value(kind, &parse(body.as_bytes()).unwrap()).unwrap().unwrap();
    let (mut signed_in, mut issuer) = (exchanged(), issuer());
    (signed_in.grants, signed_in.linked, issuer.outlive_token) = (grants(), vec!["linked".into()], false);
    bodies.into_iter().map(read).chain([IssuerSet { issuer, options: options() }.into(), signed_in.into()]).collect()
}

pub fn records() -> Vec<(StateKey, Record)> {
    let mut world = short_people();
    world
        .must(operator(), trust("people", provider("staff"), |options| options.policy_roles[0].value = "fewer".into()));
    let kinds: [fn(&StateKey) -> bool; 4] = [
        |key| matches!(key, StateKey::Person(_, subject) if subject == "staff:ada"),
        |key| matches!(key, StateKey::Name(..)),
        |key| matches!(key, StateKey::FormerTies(..)),
        |key| matches!(key, StateKey::IssuerOptions(..)),
    ];
    let largest = |is_kind: fn(&StateKey) -> bool| {
        let all = world.state.records().filter(|(key, _)| is_kind(key));
        all.max_by_key(|(key, record)| (record.encode().len(), *key)).unwrap()
    };
    kinds.map(largest).map(|(key, record)| (key.clone(), Record::clone(record))).to_vec()
}
