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

const REMEDY: &str = "if they are one, list one under the other's `linked`; \
    otherwise list each subject for one of them only, and end an existing link with `assent principal unlink`";

/// Who is one person after the steps that are planned so far, and who may be according to the files.
pub struct Persons<'a> {
    roster: &'a Roster,
    declared: BTreeMap<&'a str, &'a Principal>,
    /// For each subject in the files, those that they list for the same person.
    listed: BTreeMap<&'a str, BTreeSet<&'a str>>,
    /// The subjects whose person differs from the ledger's.
    changed: BTreeMap<String, BTreeSet<String>>,
}

impl<'a> Persons<'a> {
    /// An entry lists its `linked` subjects and those of their entries. Two entries that only share a subject do not list each other.
    pub fn of(roster: &'a Roster, entries: &'a [Principal]) -> Persons<'a> {
        let declared: BTreeMap<&str, &Principal> = entries.iter().map(|one| (one.subject.as_str(), one)).collect();
        let mut listed: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for &entry in declared.keys() {
            let (mut person, mut queue) = (BTreeSet::new(), vec![entry]);
            while let Some(subject) = queue.pop() {
                // An oversized person is a conflict, and copying one for each of its subjects takes quadratic time.
                if person.len() < SUBJECTS_MAX * SUBJECTS_MAX && person.insert(subject) {
                    let links = declared.get(subject).copied().into_iter().flat_map(Principal::links);
                    queue.extend(links.map(|(_, other)| other));
                }
            }
            for &subject in &person {
                listed.entry(subject).or_default().extend(person.iter().copied());
            }
        }
        Persons { roster, declared, listed, changed: BTreeMap::new() }
    }

    /// A subject and those that are linked to it.
    pub fn subjects_of(&self, subject: &str) -> BTreeSet<String> {
        self.changed.get(subject).cloned().unwrap_or_else(|| self.roster.subjects_of(subject))
    }

    /// The same with the subjects that the files list for an entry, except those that are linked to another principal.
    pub fn claimed_by(&self, entry: &str) -> BTreeSet<String> {
        let own = self.subjects_of(entry);
        let is_foreign = |one: &String| self.is_principal(one) && !own.contains(one) && !self.lists(entry, one);
        let persons = self.listed.get(entry).into_iter().flatten().map(|subject| self.subjects_of(subject));
        persons.filter(|person| !person.iter().any(is_foreign)).flatten().chain(own.iter().cloned()).collect()
    }

    fn set(&mut self, person: &BTreeSet<String>) {
        self.changed.extend(person.iter().map(|subject| (subject.clone(), person.clone())));
    }

    fn lists(&self, subject: &str, other: &str) -> bool {
        self.listed.get(subject).is_some_and(|person| person.contains(other))
    }

    fn is_principal(&self, subject: &str) -> bool {
        self.declared.contains_key(subject) || self.roster.people.get(subject).is_some_and(|it| it.registered)
    }

    fn has_list(&self, subject: &str) -> bool {
        self.declared.get(subject).is_some_and(|entry| entry.linked.is_some())
    }

    /// Two principals that a link would make one person, although the files do not list them as one.
    fn strangers(&self, subject: &str, other: &str) -> Option<(String, String)> {
        let theirs = self.subjects_of(other);
        self.subjects_of(subject).into_iter().filter(|one| self.is_principal(one)).find_map(|one| {
            let stranger = theirs.iter().find(|it| self.is_principal(it) && !self.lists(&one, it))?;
            Some((one, stranger.clone()))
        })
    }

    /// Plans the unlinking and then the linking, so that no step joins more than the result does. `disabled` has the subjects that are
    /// disabled by then.
    pub async fn plan(
        &mut self,
        plan: &mut Plan<'_>,
        scope: Scope<'_>,
        entries: &[Principal],
        disabled: &BTreeSet<String>,
    ) -> Result<(), ApplyError> {
        let with_list = || entries.iter().filter(|entry| entry.linked.is_some()).map(|entry| entry.subject.as_str());
        let enabled: Vec<&str> = with_list().filter(|entry| !disabled.contains(*entry)).collect();
        self.prune(plan, scope, &enabled).await?;
        for entry in with_list() {
            let is_apart = |it: &String| it.as_str() > entry && self.has_list(it) && !self.lists(entry, it);
            if let Some(other) = self.subjects_of(entry).into_iter().find(is_apart) {
                let detail = format!("it would be one person with {other}; {REMEDY}");
                plan.conflict(scope.resource("principal", entry), detail);
            }
        }
        for (subject, other) in entries.iter().flat_map(Principal::links) {
            self.link(plan, scope, (subject, other), disabled);
        }
        Ok(())
    }

    /// Plans a declared link, if the ledger lacks it.
    fn link(&mut self, plan: &mut Plan<'_>, scope: Scope<'_>, link: (&str, &str), disabled: &BTreeSet<String>) {
        let (subject, other) = link;
        let resource = scope.resource("principal", subject);
        let joined = &self.subjects_of(subject) | &self.subjects_of(other);
        match (disabled.contains(subject), disabled.contains(other), self.strangers(subject, other)) {
            _ if self.subjects_of(subject).contains(other) => {}
            (true, true, _) => plan.keep(resource, format!("not linked to {other} while both are disabled")),
            (_, _, Some((one, stranger))) => {
                let detail = format!("it would be one person with {one} if {subject} were linked to {other}; {REMEDY}");
                plan.conflict(scope.resource("principal", &stranger), detail);
            }
            (true, false, _) | (false, true, _) => {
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
                self.set(&joined);
            }
        }
    }

    /// Plans the links that an admin made and that the files omit for these entries.
    async fn prune(&mut self, plan: &mut Plan<'_>, scope: Scope<'_>, entries: &[&str]) -> Result<(), ApplyError> {
        let (mut by_admins, mut seen) = (None, BTreeSet::new());
        for &entry in entries {
            let person = self.claimed_by(entry);
            let unlisted: BTreeSet<String> = person.iter().filter(|it| !self.lists(entry, it)).cloned().collect();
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
                    let detail = format!("linked to {entry}, which the files omit; see `assent principal unlink`");
                    if plan.prunes {
                        plan.drift(resource, detail)
                    } else {
                        plan.keep(resource, detail)
                    }
                    continue;
                }
                let (tenant, removal) = (scope.tenant.to_owned(), format!("unlink it from {entry}"));
                let request = v1::UnlinkSubjectRequest { tenant, subject: subject.clone(), ..Default::default() };
                plan.unlisted(resource, &removal, plan.ledger.send(request));
                if plan.prunes {
                    let mut rest = self.subjects_of(subject);
                    rest.remove(subject);
                    self.set(&rest);
                    self.set(&BTreeSet::from([subject.clone()]));
                }
            }
        }
        Ok(())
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
