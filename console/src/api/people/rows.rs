//! One row for each person, agent and shared token, joined from the ledger's lists and the active bundles.

use std::collections::{BTreeMap, BTreeSet};

use assent_kernel::bundle::{CompiledBundle, compile_named};
use assent_ledger::hash::Hash;
use assent_ledger::subject::unescaped;
use assent_sdk::signing::ListedKey;
use assent_sdk::v1::{CredentialInfo, PersonInfo, PrincipalInfo};
use serde::Serialize;

/// The credential roles of people.
const PERSONAL_ROLES: [&str; 4] = ["approver", "tenant-admin", "auditor", "operator"];

/// The lists from which the rows are joined.
#[derive(Default)]
pub struct Sources {
    pub people: Vec<PersonInfo>,
    /// Those that have not expired and are not revoked.
    pub credentials: Vec<CredentialInfo>,
    pub keys: Vec<ListedKey>,
    /// The hashes and sources of the active bundles; `None` if one of them cannot be read.
    pub bundles: Option<Vec<(Hash, Vec<u8>)>>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Kind {
    #[default]
    Person,
    Agent,
    /// A credential without a subject.
    Shared,
}

#[derive(Default, Serialize)]
pub struct Row {
    kind: Kind,
    /// Its subjects; none for a shared token.
    subjects: BTreeSet<String>,
    name: String,
    owners: BTreeSet<String>,
    owner_unknown: bool,
    /// The principal that must be enabled to enable the row; empty if the row is enabled.
    disabled_by: String,
    roles: BTreeSet<String>,
    policy_roles: BTreeSet<String>,
    issuers: BTreeSet<String>,
    /// The names of its static credentials.
    tokens: Vec<String>,
    keys: usize,
    /// RFC 3339; empty if no use is known.
    last_used: String,
}

/// A principal of a ledger before kernel version 13.
pub fn of_principal(PrincipalInfo { subject, owner, disabled }: PrincipalInfo) -> PersonInfo {
    let disabled_by = if disabled { subject.clone() } else { String::new() };
    PersonInfo { subject, owner, disabled_by, registered: true, ..PersonInfo::default() }
}

fn present(text: String) -> Option<String> {
    Some(text).filter(|text| !text.is_empty())
}

/// Rows by the first of their subjects.
#[derive(Default)]
struct Rows {
    rows: BTreeMap<String, Row>,
    first_subjects: BTreeMap<String, String>,
}

impl Rows {
    fn of(&mut self, subject: &str) -> &mut Row {
        let first = self.first_subjects.get(subject).map_or(subject, String::as_str);
        let row = self.rows.entry(first.to_owned()).or_default();
        row.subjects.insert(subject.to_owned());
        row
    }
}

impl Sources {
    /// It compiles the bundles, so it blocks.
    pub fn into_rows(self) -> Vec<Row> {
        let (mut rows, mut shared) = (Rows::default(), Vec::new());
        for person in self.people {
            let subjects = || person.linked.iter().chain([&person.subject]);
            let first = subjects().min().cloned().unwrap_or_default();
            rows.first_subjects.extend(subjects().map(|subject| (subject.clone(), first.clone())));
            rows.of(&person.subject).add_person(person);
        }
        for credential in self.credentials {
            if credential.subject.is_empty() {
                let mut row = Row { kind: Kind::Shared, ..Row::default() };
                row.add_credential(credential);
                shared.push(row);
            } else {
                rows.of(&credential.subject).add_credential(credential);
            }
        }
        for listed in self.keys.iter().filter(|listed| listed.info.enrolled) {
            rows.of(&listed.key.subject).keys += 1;
        }
        let bundles: Vec<_> =
            self.bundles.iter().flatten().filter_map(|(hash, source)| compile_named(hash, source).ok()).collect();
        for row in rows.rows.values_mut() {
            bundles.iter().for_each(|bundle| row.add_bundle(bundle));
            row.kind = row.guess_kind();
        }
        rows.rows.into_values().chain(shared).collect()
    }
}

impl Row {
    fn add_person(&mut self, person: PersonInfo) {
        self.subjects.extend(person.linked);
        self.owners.extend(present(person.owner));
        self.owner_unknown |= person.owner_unknown;
        self.roles.extend(person.credential_roles);
        self.policy_roles.extend(person.policy_roles);
        self.issuers.extend(present(person.issuer));
        self.last_used = person.last_sign_in.max(self.last_used.clone());
        for (own, given) in [(&mut self.name, person.display_name), (&mut self.disabled_by, person.disabled_by)] {
            if own.is_empty() {
                *own = given;
            }
        }
    }

    fn add_credential(&mut self, credential: CredentialInfo) {
        self.roles.insert(credential.role);
        self.last_used = credential.last_used.max(self.last_used.clone());
        match present(credential.issuer) {
            Some(issuer) => self.issuers.extend([issuer]),
            None => self.tokens.push(credential.name),
        }
    }

    fn add_bundle(&mut self, bundle: &CompiledBundle) {
        // A bundle may write a subject as its provider does.
        let written: Vec<_> = self.subjects.iter().filter_map(|subject| unescaped(subject)).collect();
        for subject in self.subjects.iter().chain(&written) {
            self.policy_roles.extend(bundle.roles(subject).map(str::to_owned));
            self.owners.extend(bundle.owner(subject).map(str::to_owned));
        }
    }

    /// The ledger does not record what a principal is. One without credentials is usually an agent that a shared token asserts, unless it has
    /// something that only people have.
    fn guess_kind(&self) -> Kind {
        let is_personal =
            !self.name.is_empty() || self.subjects.len() > 1 || self.keys > 0 || !self.policy_roles.is_empty();
        let has_personal_role = self.roles.iter().any(|role| PERSONAL_ROLES.contains(&role.as_str()));
        let is_person = has_personal_role || (self.roles.is_empty() && self.owners.is_empty() && is_personal);
        if is_person { Kind::Person } else { Kind::Agent }
    }
}
