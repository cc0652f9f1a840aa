//! What enough people have agreed to, and whether their word still counts.

use assent_ledger::ids::{TenantId, Time};

use super::conditions::TokenTerms;
use super::eligibility::{Ballot, Voter};
use super::{signatures, stricter};
use crate::bundle::CompiledBundle;
use crate::decide::context::Context;
use crate::decide::control::killed;
use crate::decide::credentials;
use crate::evolve::standing_of;
use crate::rules::Version;
use crate::state::keys::{ApprovalRecord, ApprovalStatus, RestoredRecord, Vote};
use crate::state::{Record, StateKey, StateRead};

/// What enough people have agreed to.
pub(super) struct Consent {
    /// What they tie the decision to.
    pub(super) terms: TokenTerms,
    /// All of their conditions: what runs in the call's place has to meet them, too.
    pub(super) conditions: Vec<String>,
    /// How many of them are people.
    pub(super) votes: u32,
    /// The roles that they were asked for and hold; may repeat.
    pub(super) roles: Vec<String>,
    /// See [`GrantedApproval::is_charged`](crate::decide::call::GrantedApproval::is_charged).
    pub(super) is_charged: bool,
}

/// Whether so many people with these roles are enough for an approval, at the level of what is reported by now.
pub(super) fn is_enough<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    known: &ApprovalRecord,
    bundle: Option<&CompiledBundle>,
    (people, roles): (usize, &[String]),
) -> bool {
    let required = known.required.max(stricter::people(ctx, tenant, known, bundle));
    people >= required as usize && known.roles.iter().all(|role| roles.contains(role))
}

/// Whether an earlier vote still counts. It outlives neither the person's access, nor their key, nor a restore.
pub(super) fn still_counts(state: &impl StateRead, tenant: &TenantId, approval: &str, vote: &Vote) -> bool {
    !counting_votes(state, tenant, approval, core::slice::from_ref(vote)).is_empty()
}

/// The deadline for starting the call of a granted approval; `None` once the call has started, or the approval has ended.
/// Before kernel version 13 there are no grants.
pub fn grant_deadline(state: &impl StateRead, tenant: &TenantId, approval: &str, now: Time) -> Option<Time> {
    let found = state.named(StateKey::Approval, tenant, &[approval]);
    let is_granted = matches!(found.as_deref(), Some(Record::Approval(known)) if known.status == ApprovalStatus::Used);
    let is_granted = is_granted && Version::in_force(state).has_call_lifecycle();
    let (_, standing) = is_granted.then(|| standing_of(state, tenant, approval))??;
    Some(standing.expires).filter(|expires| *expires > now)
}

/// The votes that count for an approval now, one for each person.
pub fn counting_votes<'a>(
    state: &impl StateRead,
    tenant: &TenantId,
    approval: &str,
    votes: &'a [Vote],
) -> Vec<&'a Vote> {
    let found = state.named(StateKey::Approval, tenant, &[approval]);
    let Some(Record::Approval(known)) = found.as_deref().filter(|_| !votes.is_empty()) else { return Vec::new() };
    if votes.iter().all(|vote| state.assumes(vote)) {
        return votes.iter().collect();
    }
    let ballot = Ballot::of(state, tenant, approval, known);
    let counts = |vote: &&Vote| {
        let Some(role) = credentials::voting_role(state, tenant, vote) else { return false };
        let person = ballot.person(&vote.approver);
        // A policy, an owner, a link or a group may have changed since.
        let could_vote_again = || {
            let held = ballot.roles(Voter { subject: &vote.approver, credential: &vote.credential, role });
            vote.roles.iter().all(|role| held.contains(role)) && !ballot.is_involved(&person)
        };
        vote.seq >= person.void_before(state, tenant)
            && !RestoredRecord::voids(state, vote.seq)
            && !person.is_stopped(state, tenant)
            && signatures::still_holds(state, tenant, approval, vote)
            // A grant outlasts the tenant's kill switch, which denies the call for as long as it is engaged.
            && if Version::in_force(state).has_call_lifecycle() {
                could_vote_again()
            } else {
                killed(state, tenant, [], None).is_none()
            }
    };
    ballot.once_each(votes.iter().filter(counts).collect())
}
