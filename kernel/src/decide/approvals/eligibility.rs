//! Who may vote on an approval under the bundle in force, and in which roles.

use std::sync::Arc;

use assent_ledger::ids::{Seq, TenantId};
use assent_ledger::subject::{reviewer_of, unescaped};

use super::signatures;
use crate::bundle::CompiledBundle;
use crate::command::{Caller, Role};
use crate::decide::active_bundle;
use crate::decide::people::Person;
use crate::rules::Version;
use crate::state::keys::{ApprovalDetailsRecord, ApprovalRecord, IssuerOptionsRecord, PersonRecord, Vote};
use crate::state::{Record, StateKey, StateRead};
use crate::terms::issuer::issuer_entry_of;

/// The role that every approver's credential holds, whatever the bundle says.
pub(super) const APPROVER: &str = "approver";

/// A subject with the name and the role of the credential that it votes with.
#[derive(Clone, Copy)]
pub(super) struct Voter<'a> {
    pub(super) subject: &'a str,
    pub(super) credential: &'a str,
    pub(super) role: Role,
}

impl<'a> Voter<'a> {
    /// `None` for a credential that several people share, which cannot show that they are several.
    pub(super) fn of(caller: &'a Caller) -> Option<Voter<'a>> {
        Some(Voter { subject: caller.subject.as_deref()?, credential: &caller.credential, role: caller.role })
    }
}

/// An approval, with what decides who can vote on it.
pub(super) struct Ballot<'a, S> {
    state: &'a S,
    tenant: &'a TenantId,
    id: &'a str,
    known: &'a ApprovalRecord,
    bundle: Option<Arc<CompiledBundle>>,
    began: Seq,
}

impl<'a, S: StateRead> Ballot<'a, S> {
    pub(super) fn of(state: &'a S, tenant: &'a TenantId, id: &'a str, known: &'a ApprovalRecord) -> Self {
        let bundle = active_bundle(state, tenant, &known.environment);
        Ballot { state, tenant, id, known, bundle, began: ApprovalDetailsRecord::of(state, tenant, id).began }
    }

    pub(super) fn person<'p>(&self, subject: &'p str) -> Person<'p> {
        Person::since(self.state, self.tenant, subject, self.began)
    }

    /// The roles that the approval asks for and the voter holds.
    pub(super) fn roles(&self, voter: Voter<'_>) -> Vec<String> {
        let asked = self.known.roles.iter().map(String::as_str);
        let mut held: Vec<String> = match voter.role {
            Role::Reviewer => {
                asked.filter(|role| reviewer_of(role) == Some(voter.subject)).map(str::to_owned).collect()
            }
            Role::Agent if Version::in_force(self.state).knows_people() => Vec::new(),
            _ => {
                let mut asked: Vec<&str> = asked.filter(|role| reviewer_of(role).is_none()).collect();
                asked.extend(asked.is_empty().then_some(APPROVER));
                let is_signed = signatures::are_demanded(self.state, self.tenant, self.id);
                let mut held = policy_roles(self.state, self.tenant, self.bundle.as_deref(), voter, is_signed);
                held.extend((voter.role == Role::Approver).then(|| APPROVER.to_owned()));
                held.into_iter().filter(|role| asked.contains(&role.as_str())).collect()
            }
        };
        held.sort();
        held.dedup();
        held
    }

    /// Whether the call is made by, for, or under the responsibility of the person, who then may not vote.
    pub(super) fn is_involved(&self, person: &Person<'_>) -> bool {
        core::iter::once(&self.known.subject).chain(&self.known.chain).any(|subject| {
            let principal = self.state.named(StateKey::Principal, self.tenant, &[subject]);
            let owner = match principal.as_deref() {
                Some(Record::Principal(principal)) => principal.owner.as_deref(),
                _ => None,
            };
            let declared = self.bundle.as_ref().and_then(|bundle| bundle.owner(subject));
            let mut others = [Some(subject.as_str()), owner, declared].into_iter().flatten();
            others.any(|other| person.may_be(&self.person(other)))
                || person.has_owned(self.state, self.tenant, subject, self.began)
        })
    }

    /// The first vote of each person. A later sign-in or link can show that two earlier voters are the same.
    pub(super) fn once_each<'v>(&self, mut votes: Vec<&'v Vote>) -> Vec<&'v Vote> {
        let mut seen: Vec<Person<'v>> = Vec::new();
        votes.retain(|&vote| {
            let voter = self.person(&vote.approver);
            let is_new = !seen.iter().any(|earlier| earlier.may_be(&voter));
            seen.push(voter);
            is_new
        });
        votes
    }
}

/// Whether these are the roles of an automated reviewer's vote.
pub(super) fn is_automated(roles: &[String]) -> bool {
    roles.iter().any(|role| reviewer_of(role).is_some())
}

/// The number of votes that people have cast.
pub(super) fn people(votes: &[&Vote]) -> usize {
    votes.iter().filter(|vote| !is_automated(&vote.roles)).count()
}

/// A voter's roles from the bundle and from their groups; may repeat. An admin controls links and mappings, so where votes must be signed, they
/// give only what the bundle itself allows for the subject.
fn policy_roles(
    state: &impl StateRead,
    tenant: &TenantId,
    bundle: Option<&CompiledBundle>,
    voter: Voter<'_>,
    is_signed: bool,
) -> Vec<String> {
    let person = PersonRecord::of(state, tenant, voter.subject);
    let mut subjects: Vec<String> = person.linked.into_iter().filter(|_| !is_signed).collect();
    subjects.push(voter.subject.to_owned());
    if Version::in_force(state).knows_people() {
        // A bundle may spell a subject as its provider does, but a claim that looks escaped is somebody else's subject.
        let claims = subjects.clone().into_iter().filter_map(|subject| unescaped(&subject));
        subjects.extend(claims.filter(|claim| unescaped(claim).is_none()));
    }
    let of_bundle = |subject| bundle.into_iter().flat_map(move |bundle| bundle.roles(subject));
    let mut roles: Vec<String> = subjects.iter().map(String::as_str).flat_map(of_bundle).map(str::to_owned).collect();
    let terms = issuer_entry_of(voter.credential).and_then(|entry| IssuerOptionsRecord::standing(state, tenant, entry));
    let is_given = |(issuer, role): &(String, String)| {
        terms.as_ref().is_some_and(|terms| terms.issuer == *issuer && terms.keeps_policy_role(role))
            && (!is_signed || bundle.is_some_and(|bundle| bundle.has_group_role(voter.subject, role)))
    };
    roles.extend(person.policy_roles.into_iter().filter(is_given).map(|(_, role)| role));
    roles
}

/// The policy roles that a caller has in an environment, from its bundle and from the caller's groups; sorted.
pub fn caller_roles(state: &impl StateRead, caller: &Caller, environment: &str) -> Vec<String> {
    let (bundle, voter) = (active_bundle(state, &caller.tenant, environment), Voter::of(caller));
    let roles = voter.map(|voter| policy_roles(state, &caller.tenant, bundle.as_deref(), voter, false));
    roles.into_iter().flatten().collect::<std::collections::BTreeSet<_>>().into_iter().collect()
}

fn of_caller<S: StateRead, T: Default>(
    state: &S,
    caller: &Caller,
    approval: &str,
    read: impl FnOnce(&Ballot<'_, S>, Voter<'_>) -> T,
) -> T {
    let votes = matches!(caller.role, Role::Approver | Role::TenantAdmin | Role::Agent | Role::Reviewer);
    match (state.named(StateKey::Approval, &caller.tenant, &[approval]).as_deref(), Voter::of(caller)) {
        (Some(Record::Approval(known)), Some(voter)) if votes => {
            read(&Ballot::of(state, &caller.tenant, approval, known), voter)
        }
        _ => T::default(),
    }
}

/// The roles that an approval of the caller's tenant asks for and the caller holds.
pub fn held_roles(state: &impl StateRead, caller: &Caller, approval: &str) -> Vec<String> {
    of_caller(state, caller, approval, |ballot, voter| ballot.roles(voter))
}

/// The same, but none if the caller is stopped or separation of duties excludes them.
pub fn voting_roles(state: &impl StateRead, caller: &Caller, approval: &str) -> Vec<String> {
    of_caller(state, caller, approval, |ballot, voter| {
        let person = ballot.person(voter.subject);
        let is_excluded = person.is_stopped(state, &caller.tenant) || ballot.is_involved(&person);
        if is_excluded { Vec::new() } else { ballot.roles(voter) }
    })
}

/// Whether an approval already has a vote that counts, from somebody who may be the caller.
pub fn has_agreed(state: &impl StateRead, caller: &Caller, approval: &str) -> bool {
    of_caller(state, caller, approval, |ballot, voter| {
        let (person, votes) = (ballot.person(voter.subject), &ballot.known.votes);
        let counting = super::counting_votes(state, &caller.tenant, approval, votes);
        counting.iter().any(|vote| ballot.person(&vote.approver).may_be(&person))
    })
}
