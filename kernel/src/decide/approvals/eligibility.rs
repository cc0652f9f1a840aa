//! Who may vote on an approval under the bundle in force.

use assent_ledger::ids::TenantId;

use crate::bundle::CompiledBundle;
use crate::decide::people::may_be_same;
use crate::state::keys::ApprovalRecord;
use crate::state::{Record, StateKey, StateRead};

/// The role that every approver's credential holds, whatever the bundle says.
pub(super) const APPROVER: &str = "approver";

/// The roles that the approval asks for and the person holds. `is_approver` is whether their credential has the role of an approver.
pub(super) fn roles(
    known: &ApprovalRecord,
    bundle: Option<&CompiledBundle>,
    person: &str,
    is_approver: bool,
) -> Vec<String> {
    let declared = bundle.into_iter().flat_map(|bundle| bundle.roles(person));
    let asked_for = |role: &&str| match known.roles.as_slice() {
        [] => *role == APPROVER,
        asked => asked.iter().any(|known| known == role),
    };
    let mut held: Vec<String> =
        declared.chain(is_approver.then_some(APPROVER)).filter(asked_for).map(str::to_owned).collect();
    held.sort();
    held.dedup();
    held
}

/// Whether the call is made by, for, or under the responsibility of the person, who then may not vote.
pub(super) fn is_involved(
    state: &impl StateRead,
    tenant: &TenantId,
    known: &ApprovalRecord,
    bundle: Option<&CompiledBundle>,
    person: &str,
) -> bool {
    core::iter::once(&known.subject).chain(&known.chain).any(|subject| {
        let principal = state.get(&StateKey::Principal(tenant.clone(), subject.clone()));
        let owner = match principal.as_deref() {
            Some(Record::Principal(principal)) => principal.owner.as_deref(),
            _ => None,
        };
        let declared = bundle.and_then(|bundle| bundle.owner(subject));
        [Some(subject.as_str()), owner, declared]
            .into_iter()
            .flatten()
            .any(|other| may_be_same(state, tenant, person, other))
    })
}
