//! What enough people have agreed to, and whether their word still counts.

use assent_ledger::ids::{TenantId, Time};

use super::conditions::TokenTerms;
use super::eligibility::{self, APPROVER};
use super::policy_change::is_older;
use super::{signatures, stricter};
use crate::bundle::CompiledBundle;
use crate::command::{KillTarget, Role};
use crate::decide::context::Context;
use crate::decide::control::{is_engaged, killed};
use crate::decide::credentials;
use crate::decide::people::once_each;
use crate::decide::subjects::of_subject;
use crate::evolve::standing_of;
use crate::rules::Version;
use crate::state::keys::{ApprovalRecord, ApprovalStatus, RestoredRecord, Vote};
use crate::state::{Record, StateKey, StateRead};
use crate::terms::issuer::is_exchanged_by;

/// What enough people have agreed to.
pub(super) struct Consent {
    /// What they tie the decision to.
    pub(super) terms: TokenTerms,
    /// All of their conditions: what runs in the call's place has to meet them, too.
    pub(super) conditions: Vec<String>,
    /// How many they are.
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

/// Whether a person may not act any more. Those who answer need not be registered as principals; who is can be disabled.
pub(super) fn is_stopped(state: &impl StateRead, tenant: &TenantId, person: &str) -> bool {
    is_stopped_personally(state, tenant, person) || killed(state, tenant, [], None).is_some()
}

/// The same without the tenant's kill switch.
pub(super) fn is_stopped_personally(state: &impl StateRead, tenant: &TenantId, person: &str) -> bool {
    let principal = state.get(&StateKey::Principal(tenant.clone(), person.to_owned()));
    let disabled = matches!(principal.as_deref(), Some(Record::Principal(known)) if known.disabled);
    disabled || is_engaged(state, tenant, &KillTarget::Agent(person))
}

/// Whether an earlier vote still counts. It outlives neither the person's access, nor their key, nor a restore.
pub(super) fn still_counts(state: &impl StateRead, tenant: &TenantId, approval: &str, vote: &Vote) -> bool {
    credentials::votes_count(state, tenant, &vote.credential)
        && vote.seq >= of_subject(state, tenant, &vote.approver).void_before
        && !RestoredRecord::voids(state, vote.seq)
        // A grant outlasts the tenant's kill switch, which denies the call for as long as it is engaged.
        && !if Version::in_force(state).has_call_lifecycle() {
            is_stopped_personally(state, tenant, &vote.approver)
        } else {
            is_stopped(state, tenant, &vote.approver)
        }
        && signatures::still_holds(state, tenant, approval, vote)
        && is_still_eligible(state, tenant, approval, vote)
}

/// Whether a person who voted under an earlier policy could cast the same vote under the one in force.
fn is_still_eligible(state: &impl StateRead, tenant: &TenantId, approval: &str, vote: &Vote) -> bool {
    let found = state.named(StateKey::Approval, tenant, &[approval]);
    let Some(Record::Approval(known)) = found.as_deref() else { return true };
    if !Version::in_force(state).has_call_lifecycle() || !is_older(state, tenant, known) {
        return true;
    }
    let bundle = match state.named(StateKey::ActiveBundle, tenant, &[&known.environment]).as_deref() {
        Some(Record::ActiveBundle(active)) => state.bundle(&active.bundle),
        _ => None,
    };
    let is_approver = || match state.named(StateKey::CredentialName, tenant, &[&vote.credential]).as_deref() {
        Some(Record::CredentialName(name)) => matches!(
            state.get(&StateKey::Credential(name.token_hash)).as_deref(),
            Some(Record::Credential(credential)) if credential.role == Role::Approver
        ),
        // Only exchanged credentials leave the state.
        _ => is_exchanged_by(&vote.credential, Role::Approver, Some(&vote.approver)),
    };
    let needs_credential = vote.roles.iter().any(|role| role == APPROVER);
    let held = eligibility::roles(known, bundle.as_deref(), &vote.approver, needs_credential && is_approver());
    vote.roles.iter().all(|role| held.contains(role))
        && !eligibility::is_involved(state, tenant, known, bundle.as_deref(), &vote.approver)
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
    once_each(state, tenant, votes.iter().filter(|vote| still_counts(state, tenant, approval, vote)).collect())
}
