//! A tenant's principals: their owners, names and states.

use std::collections::{BTreeMap, BTreeSet};

use assent_ledger::subject::as_written;
use assent_sdk::v1;
use serde::Deserialize;

use super::credentials::Credential;
use super::error::{ApplyError, Invalid};
use super::links::Persons;
use super::names;
use super::plan::{Action, Plan, Scope};
use super::roster::{Access, PEOPLE_VERSION, Roster};

const DISABLE_UNKNOWN: &str =
    "disable; warning: it matches no principal, credential or sign-in, so if it is misspelled, the person stays active";

/// A declared principal.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Principal {
    pub subject: String,
    owner: Option<String>,
    pub disabled: Option<bool>,
    /// The person's other subjects.
    pub linked: Option<Vec<String>>,
    /// The person's display name.
    name: Option<String>,
}

impl Principal {
    /// Its subject with each of the others.
    pub fn links(&self) -> impl Iterator<Item = (&str, &str)> {
        self.linked.iter().flatten().map(|other| (self.subject.as_str(), other.as_str()))
    }
}

/// Checks the declaration, and escapes its names as the ledger does.
pub fn resolve(declared: &mut [Principal]) -> Result<(), Invalid> {
    for principal in declared.iter_mut() {
        names::subject("subject", &mut principal.subject)?;
        principal.owner.as_mut().map_or(Ok(()), |owner| names::subject("owner", owner))?;
        principal.linked.iter_mut().flatten().try_for_each(|other| names::subject("linked subject", other))?;
        principal.name = principal.name.take().map(|name| name.trim().to_owned());
        let name = principal.name.as_deref();
        name.map_or(Ok(()), |name| names::text(&format!("the name of {}", principal.subject), name))?;
    }
    names::distinct("principal", declared.iter().map(|principal| principal.subject.as_str()))
}

/// A tenant's subjects once the plan is applied.
pub struct Subjects {
    /// Without those that the plan prunes.
    pub registered: BTreeSet<String>,
    /// Without those that the plan prunes.
    pub disabled: BTreeSet<String>,
}

/// Plans the principals, if they are declared.
pub async fn plan(
    plan: &mut Plan<'_>,
    scope: Scope<'_>,
    declared: Option<&[Principal]>,
    credentials: &[Credential],
) -> Result<Subjects, ApplyError> {
    let (ledger, mut roster) = (plan.ledger, Roster::default());
    if scope.exists && (declared.is_some() || !credentials.is_empty()) {
        roster = Roster::read(ledger.client, scope.list_request(), 0, ledger.deadline).await?;
    }
    let (listed, first) = (declared.unwrap_or_default(), plan.changes.len());
    if let Some(caller) = plan.caller.as_ref().filter(|caller| caller.tenant == scope.tenant) {
        plan.own_subjects = roster.subjects_of(&caller.subject);
    }
    let persons = Persons::of(&roster, listed);
    let leaving = leaving(&roster, &persons, listed);
    let disabled = roster.people.keys().filter(|subject| roster.disabled_by(subject).is_some()).cloned().collect();
    let registered = roster.people.values().filter(|person| person.registered).map(|it| it.subject.clone()).collect();
    let subjects = Subjects { registered, disabled };
    let mut planner = Planner { plan, scope, roster: &roster, persons, leaving, subjects };
    listed.iter().for_each(|principal| planner.register(&principal.subject, principal.owner.as_deref()));
    planner.disable(listed).await;
    planner.enable(listed);
    planner.persons.plan(planner.plan, scope, listed, &planner.subjects.disabled).await?;
    planner.name(listed);
    if declared.is_some() {
        planner.check_leavers(credentials).await?;
        planner.prune(listed);
    }
    let subjects = planner.subjects;
    if plan.changes.len() > first {
        let enabled = listed.iter().map(|principal| &principal.subject).filter(|one| !subjects.disabled.contains(*one));
        plan.review.expected(scope).enabled.extend(enabled.cloned());
    }
    Ok(subjects)
}

/// Reports the leavers of a disabled tenant, whom the ledger cannot disable and whose credentials can still read.
pub async fn report_leavers(plan: &mut Plan<'_>, scope: Scope<'_>, listed: &[Principal]) -> Result<(), ApplyError> {
    if with_state(listed, true).next().is_none() {
        return Ok(());
    }
    let roster = Roster::read(plan.ledger.client, scope.list_request(), 0, plan.ledger.deadline).await?;
    for subject in leaving(&roster, &Persons::of(&roster, listed), listed) {
        if roster.disabled_by(&subject).is_none() {
            let detail = "cannot be disabled while its tenant is, and its credentials can still read; revoke them";
            plan.drift(scope.resource("principal", &subject), detail);
        }
    }
    Ok(())
}

/// The subjects with this value of `disabled`.
fn with_state(listed: &[Principal], disabled: bool) -> impl Iterator<Item = &String> {
    listed.iter().filter(move |principal| principal.disabled == Some(disabled)).map(|principal| &principal.subject)
}

/// All subjects of the people whom the files disable. A link that the ledger lacks does not override `disabled: false`.
fn leaving(roster: &Roster, persons: &Persons<'_>, listed: &[Principal]) -> BTreeSet<String> {
    let on_ledger = |disabled| with_state(listed, disabled).flat_map(|subject| roster.subjects_of(subject));
    let staying: BTreeSet<String> = on_ledger(false).collect();
    let linked = with_state(listed, true).flat_map(|subject| persons.claimed_by(subject));
    linked.filter(|subject| !staying.contains(subject)).chain(on_ledger(true)).collect()
}

struct Planner<'p, 'a> {
    plan: &'p mut Plan<'a>,
    scope: Scope<'p>,
    roster: &'p Roster,
    persons: Persons<'p>,
    /// All subjects of the people whom the files disable.
    leaving: BTreeSet<String>,
    /// The state after the changes so far.
    subjects: Subjects,
}

impl Planner<'_, '_> {
    fn register(&mut self, subject: &str, owner: Option<&str>) {
        let (resource, tenant) = (self.scope.resource("principal", subject), self.scope.tenant.to_owned());
        let shown = |owner: &str| if owner.is_empty() { "no owner".to_owned() } else { format!("owner {owner}") };
        let (subject, owner) = (subject.to_owned(), owner.unwrap_or_default().to_owned());
        let current = self.roster.people.get(&subject).map_or("", |person| &person.owner);
        if self.subjects.registered.insert(subject.clone()) {
            let item = resource.item(Action::Create, shown(&owner));
            // Only a registered subject can be disabled.
            let is_revocation = self.scope.exists && self.leaving.contains(&subject);
            let request = v1::RegisterPrincipalRequest { tenant, subject, owner, ..Default::default() };
            if is_revocation { self.plan.revoke(item, request) } else { self.plan.request(item, request) }
        } else if owner.is_empty()
            || as_written(current) == owner
            || !self.plan.supports_people(resource, "a change of owner")
        {
            return;
        } else {
            let item = resource.item(Action::Update, format!("{} -> {owner}", shown(current)));
            self.plan.request(item, v1::SetOwnerRequest { tenant, subject, owner, ..Default::default() });
        }
        self.plan.review.expected(self.scope).owned.push(resource.name.to_owned());
    }

    /// Disables each subject that the ledger has not linked to another leaver, so that a revocation never depends on a new link.
    async fn disable(&mut self, listed: &[Principal]) {
        let (mut planned, leaving) = (BTreeSet::new(), self.leaving.clone());
        for subject in with_state(listed, true).chain(&leaving) {
            if !self.is_itself_disabled(subject) && !planned.contains(subject) {
                self.register(subject, None);
                let detail = if self.is_unknown(subject).await { DISABLE_UNKNOWN } else { "disable" };
                let item = self.scope.resource("principal", subject).item(Action::Remove, detail);
                let request = disable(self.scope, subject);
                if self.scope.exists {
                    self.plan.revoke(item, request)
                } else {
                    self.plan.request(item, request)
                }
                planned.extend(self.roster.subjects_of(subject));
            }
        }
        self.subjects.disabled.extend(planned);
    }

    /// Whether a leaver matches nobody. A failed read must not hold up the revocation, so it counts as a match.
    async fn is_unknown(&self, subject: &str) -> bool {
        let ledger = self.plan.ledger;
        self.scope.exists
            && !self.roster.people.contains_key(subject)
            && !Roster::knows(ledger.client, self.scope.tenant, subject, ledger.deadline).await.unwrap_or(true)
    }

    fn enable(&mut self, listed: &[Principal]) {
        for subject in with_state(listed, false) {
            let person = self.persons.claimed_by(subject);
            if !person.is_disjoint(&self.leaving) {
                let resource = self.scope.resource("principal", subject);
                self.plan.conflict(resource, "`disabled: false`, but the files disable a linked subject");
                continue;
            }
            for cause in &person {
                if self.is_itself_disabled(cause) && self.subjects.disabled.contains(cause) {
                    let (tenant, subject) = (self.scope.tenant.to_owned(), cause.clone());
                    let item = self.scope.resource("principal", cause).item(Action::Update, "enable");
                    self.plan.request(item, v1::EnablePrincipalRequest { tenant, subject, ..Default::default() });
                    let (roster, freed) = (self.roster, self.roster.subjects_of(cause));
                    let is_freed = |one: &str| roster.disabled_by(one).is_some_and(|by| freed.contains(by));
                    self.subjects.disabled.retain(|one| self.leaving.contains(one) || !is_freed(one));
                }
            }
        }
        for principal in listed.iter().filter(|principal| self.subjects.disabled.contains(&principal.subject)) {
            let resource = self.scope.resource("principal", &principal.subject);
            let cause = self.roster.disabled_by(&principal.subject).unwrap_or_default();
            let is_own = self.roster.subjects_of(&principal.subject).contains(cause);
            match principal.disabled {
                _ if self.leaving.contains(&principal.subject) => {}
                None if is_own => self.plan.keep(resource, "disabled; `disabled: false` enables it"),
                None => self.plan.keep(resource, format!("disabled through the principal {cause}")),
                Some(_) => self.plan.drift(resource, format!("stays disabled through the principal {cause}")),
            }
        }
    }

    /// A principal that is only stopped through another would return with that one.
    fn is_itself_disabled(&self, subject: &str) -> bool {
        self.roster.disabled_by(subject) == Some(subject)
    }

    fn name(&mut self, listed: &[Principal]) {
        let mut names = BTreeMap::new();
        for Principal { subject, name, .. } in
            listed.iter().filter(|one| !self.subjects.disabled.contains(&one.subject))
        {
            let Some(name) = name else { continue };
            let resource = self.scope.resource("principal", subject);
            let current = self.roster.people.get(subject).filter(|person| person.name_seq > 0);
            match (names.insert(self.persons.subjects_of(subject), name), current.map(|it| &it.display_name)) {
                (Some(other), _) if other != name => self.plan.conflict(resource, "a linked subject has another name"),
                (Some(_), _) => {}
                (None, Some(current)) if current == name => {}
                // Setting it in every run would undo an erasure.
                (None, Some(current)) if current.is_empty() => {
                    self.plan.keep(resource, "its name was erased, or this credential may not read it");
                }
                (None, _) if !self.plan.supports_people(resource, "a name") => {}
                (None, _) => {
                    let (tenant, subject, display_name) = (self.scope.tenant.to_owned(), subject.clone(), name.clone());
                    let request = v1::NamePersonRequest { tenant, subject, display_name, ..Default::default() };
                    self.plan.request(resource.item(Action::Update, format!("name {name:?}")), request);
                }
            }
        }
    }

    /// Before people, disabling a principal stops only its calls and sign-ins, so `apply` must not report success.
    async fn check_leavers(&mut self, credentials: &[Credential]) -> Result<(), ApplyError> {
        if self.plan.kernel_version >= PEOPLE_VERSION || !self.scope.exists || self.leaving.is_empty() {
            return Ok(());
        }
        let mut access = Access::read(self.plan.ledger.client, self.scope.tenant, self.plan.ledger.deadline).await?;
        access.credentials.retain(|info| !credentials.iter().any(|declared| declared.revokes(&info.name)));
        for subject in &self.leaving {
            let left = access.left_before_people(self.roster, subject).join(", ");
            if !left.is_empty() {
                let detail = format!("before kernel version {PEOPLE_VERSION}, disabling does not stop {left}");
                self.plan.conflict(self.scope.resource("principal", subject), detail);
            }
        }
        Ok(())
    }

    fn prune(&mut self, listed: &[Principal]) {
        let subjects = listed.iter().flat_map(|one| one.linked.iter().flatten().chain([&one.subject]));
        let subjects = subjects.flat_map(|subject| self.persons.subjects_of(subject));
        // Disabling one subject stops the whole person, so a person with a listed subject is listed.
        let mut settled: BTreeSet<String> = subjects.chain(self.leaving.iter().cloned()).collect();
        for v1::PersonInfo { subject, .. } in self.roster.people.values().filter(|person| person.registered) {
            if !settled.contains(subject) && !self.is_itself_disabled(subject) {
                let step = self.plan.ledger.send(disable(self.scope, subject));
                self.plan.unlisted(self.scope.resource("principal", subject), "disable", step);
                let person = self.persons.subjects_of(subject);
                for pruned in person.iter().filter(|_| self.plan.prunes) {
                    self.subjects.registered.remove(pruned);
                }
                settled.extend(person);
            }
        }
    }
}

fn disable(scope: Scope<'_>, subject: &str) -> v1::DisablePrincipalRequest {
    v1::DisablePrincipalRequest { tenant: scope.tenant.to_owned(), subject: subject.to_owned(), ..Default::default() }
}
