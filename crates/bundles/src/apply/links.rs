//! The links between the subjects of one person.

use std::collections::{BTreeMap, BTreeSet};

use assent_calls::kind;
use assent_ledger::entry::EntryView;
use assent_sdk::{ClientError, v1};
use serde::Deserialize;

use super::error::ApplyError;
use super::plan::{Action, Ledger, Plan, Scope};
use super::principals::Principal;
use super::roster::Roster;

pub const SUBJECTS_MAX: usize = 8;

/// Who is one person, by the ledger's links and further ones.
pub struct Persons<'a> {
    roster: &'a Roster,
    /// The subjects whose person differs from the ledger's.
    changed: BTreeMap<String, BTreeSet<String>>,
}

impl<'a> Persons<'a> {
    /// Adds the declared links to those of the ledger, whether or not the ledger would accept them.
    pub fn of(roster: &'a Roster, declared: &[Principal]) -> Persons<'a> {
        let mut persons = Persons { roster, changed: BTreeMap::new() };
        for (subject, other) in declared.iter().flat_map(Principal::links) {
            persons.join(subject, other);
        }
        persons
    }

    fn join(&mut self, subject: &str, other: &str) {
        // An oversized person is a conflict, and copying one for each of its subjects takes quadratic time.
        let joined = self.joined(subject, other);
        if joined.len() <= SUBJECTS_MAX * SUBJECTS_MAX {
            self.set(&joined);
        }
    }

    fn joined(&self, subject: &str, other: &str) -> BTreeSet<String> {
        &self.subjects_of(subject) | &self.subjects_of(other)
    }

    /// A subject and those that are linked to it.
    pub fn subjects_of(&self, subject: &str) -> BTreeSet<String> {
        self.changed.get(subject).cloned().unwrap_or_else(|| self.roster.subjects_of(subject))
    }

    fn set(&mut self, person: &BTreeSet<String>) {
        self.changed.extend(person.iter().map(|subject| (subject.clone(), person.clone())));
    }

    /// Two principals that the files keep apart, each with its list of links, must not become or remain one person.
    fn refuse_merges(&self, plan: &mut Plan<'_>, scope: Scope<'_>, declared: &[&Principal]) {
        let mut filed = Persons { roster: self.roster, changed: BTreeMap::new() };
        let links = || declared.iter().flat_map(|principal| principal.links());
        let with_list = declared.iter().filter(|principal| principal.linked.is_some());
        let with_list: BTreeSet<&str> = with_list.map(|principal| principal.subject.as_str()).collect();
        for subject in links().map(|(_, other)| other).chain(with_list.iter().copied()) {
            filed.set(&BTreeSet::from([subject.to_owned()]));
        }
        for (subject, other) in links() {
            filed.join(subject, other);
        }
        for subject in &with_list {
            let others = &self.subjects_of(subject) - &filed.subjects_of(subject);
            if let Some(other) =
                others.iter().find(|other| other.as_str() > *subject && with_list.contains(other.as_str()))
            {
                let detail = format!(
                    "it would be one person with {other}; list that link, or run `assent principal unlink` first"
                );
                plan.conflict(scope.resource("principal", subject), detail);
            }
        }
    }

    /// Plans the links that an admin made and that the files omit, for the enabled principals that have a list of links.
    pub async fn prune(
        &mut self,
        plan: &mut Plan<'_>,
        scope: Scope<'_>,
        declared: &[&Principal],
    ) -> Result<(), ApplyError> {
        let links = declared.iter().flat_map(|principal| principal.links());
        let listed: BTreeSet<&str> = links.flat_map(|(subject, other)| [subject, other]).collect();
        self.refuse_merges(plan, scope, declared);
        let (mut by_admins, mut seen) = (None, BTreeSet::new());
        for principal in declared.iter().filter(|principal| principal.linked.is_some()) {
            let mut person = self.subjects_of(&principal.subject);
            let is_unlisted = |subject: &&String| **subject != principal.subject && !listed.contains(subject.as_str());
            let unlisted: BTreeSet<String> = person.iter().filter(is_unlisted).cloned().collect();
            if unlisted.is_empty() || !seen.insert(person.clone()) {
                continue;
            }
            let links = match &mut by_admins {
                Some(links) => links,
                None => by_admins.insert(made_by_admins(plan.ledger, scope.tenant).await?),
            };
            let mut reached = &person - &unlisted;
            while let Some((one, other)) =
                links.iter().find(|(one, other)| reached.contains(one) != reached.contains(other))
            {
                reached.extend([one.clone(), other.clone()]);
            }
            let manual: Vec<_> = unlisted.intersection(&reached).collect();
            for &subject in &manual {
                let resource = scope.resource("link", subject);
                if manual.len() < unlisted.len()
                    && self.roster.people.get(subject).is_some_and(|it| !it.issuer.is_empty())
                {
                    // Unlinking would also separate it from the subjects that its sign-ins have linked.
                    let detail =
                        format!("linked to {}, which the files omit; see `assent principal unlink`", principal.subject);
                    if plan.prunes {
                        plan.drift(resource, detail)
                    } else {
                        plan.keep(resource, detail)
                    }
                    continue;
                }
                let (tenant, removal) = (scope.tenant.to_owned(), format!("unlink it from {}", principal.subject));
                let request = v1::UnlinkSubjectRequest { tenant, subject: subject.clone(), ..Default::default() };
                plan.unlisted(resource, &removal, plan.ledger.send(request));
                if plan.prunes {
                    person.remove(subject);
                    self.set(&person);
                    self.set(&BTreeSet::from([subject.clone()]));
                }
            }
        }
        Ok(())
    }
}

/// Plans the declared links that the ledger lacks. `disabled` has the subjects that are disabled by then.
pub fn plan(
    plan: &mut Plan<'_>,
    scope: Scope<'_>,
    roster: &Roster,
    declared: &[Principal],
    disabled: &BTreeSet<String>,
) {
    let mut persons = Persons::of(roster, &[]);
    for (subject, other) in declared.iter().flat_map(Principal::links) {
        let (resource, joined) = (scope.resource("principal", subject), persons.joined(subject, other));
        match (disabled.contains(subject), disabled.contains(other)) {
            _ if persons.subjects_of(subject).contains(other) => {}
            (true, true) => plan.keep(resource, format!("not linked to {other} while both are disabled")),
            (true, false) | (false, true) => {
                let detail =
                    format!("cannot link {other}, because only one of them is disabled; set `disabled` for the person");
                plan.conflict(resource, detail);
            }
            _ if !plan.supports_people(resource, "a link") => {}
            _ if joined.len() > SUBJECTS_MAX => {
                plan.conflict(resource, format!("cannot link {other}: a person has at most {SUBJECTS_MAX} subjects"));
            }
            _ => {
                let item = resource.item(Action::Update, format!("link {other}"));
                let (tenant, subject, other) = (scope.tenant.to_owned(), subject.to_owned(), other.to_owned());
                plan.request(item, v1::LinkSubjectsRequest { tenant, subject, other, ..Default::default() });
                persons.set(&joined);
            }
        }
    }
}

/// The body of `assent.person.linked`, or without `other` of `assent.person.unlinked`.
#[derive(Deserialize)]
struct LinkChange {
    subject: String,
    other: Option<String>,
}

/// The links that admins made and that still hold. No list tells them from those of sign-ins, so the node scans the tenant's entries.
async fn made_by_admins(ledger: Ledger<'_>, tenant: &str) -> Result<Vec<(String, String)>, ClientError> {
    let (reader, mut records) = (ledger.client.reader(tenant, ledger.deadline()), Vec::new());
    for kind in [kind::PERSON_LINKED, kind::PERSON_UNLINKED] {
        records.extend(reader.of_kind(kind).entries().await?.collect().await?);
    }
    records.sort_by_key(|record| record.seq);
    let mut links: Vec<(String, String)> = Vec::new();
    for record in records {
        let body = EntryView::parse(&record.leaf).ok().and_then(|entry| serde_json::from_str(entry.body).ok());
        match body.ok_or_else(|| ClientError::Protocol(format!("entry {} is malformed", record.seq)))? {
            LinkChange { subject, other: Some(other) } => links.push((subject, other)),
            LinkChange { subject, other: None } => {
                // The subjects that it joined stay linked to each other.
                let ended = links.extract_if(.., |(one, other)| *one == subject || *other == subject);
                let rest: Vec<_> = ended.map(|(one, other)| if one == subject { other } else { one }).collect();
                links.extend(rest.iter().cloned().zip(rest.iter().skip(1).cloned()));
            }
        }
    }
    Ok(links)
}
