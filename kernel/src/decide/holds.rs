//! Legal holds: while one covers an entry, no erasure, expiry or off-boarding destroys its payload keys.

use std::ops::Range;

use assent_ledger::ids::TenantId;

use crate::refusal::Refusal;
use crate::state::StateRead;
use crate::state::keys::{Hold, HoldsRecord};

/// The holds that bind a tenant: its own, then those of the whole ledger.
pub fn holds_on(state: &impl StateRead, tenant: &TenantId) -> Vec<Hold> {
    let system = Some(TenantId::system()).filter(|system| system != tenant);
    let owners = std::iter::once(tenant).chain(&system);
    owners.filter_map(|owner| HoldsRecord::of(state, owner)).flat_map(|record| record.holds).collect()
}

/// Whether a hold covers any of these positions for a tenant.
pub fn is_held(state: &impl StateRead, tenant: &TenantId, range: Range<u64>) -> bool {
    require_none(state, tenant, &range).is_err()
}

pub(super) fn require_none(state: &impl StateRead, tenant: &TenantId, range: &Range<u64>) -> Result<(), Refusal> {
    let found = holds_on(state, tenant).into_iter().find(|hold| overlap(&hold.range(), range));
    found.map_or(Ok(()), |hold| Err(Refusal::LegalHold { name: hold.name }))
}

pub(super) fn overlap(one: &Range<u64>, other: &Range<u64>) -> bool {
    one.start.max(other.start) < one.end.min(other.end)
}
