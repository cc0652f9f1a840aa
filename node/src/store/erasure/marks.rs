//! Which tables a purge must rewrite. From kernel version 13 on, the batch that destroys something also writes a mark in `Column::Meta`.
//!
//! A mark is removed only after its tables were rewritten. It therefore survives a crash, and travels with those tables in snapshots and backups.

use std::collections::BTreeSet;
use std::ops::Range;

use assent_kernel::state::StateKey;
use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;

use crate::store::columns::{Column, last_u64, meta, prefix_range};
use crate::store::db::{Batch, Db, DbError};

/// Rows whose earlier versions must leave the tables. The encoding is persisted.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::store) enum Mark {
    /// The wrapped keys whose names start with these bytes.
    Keys(Vec<u8>),
    /// The records that can hold text or digests of the payloads of the tenant with this name.
    Records(Vec<u8>),
    /// All of `Column::PayloadKeys`.
    UnmovedKeys,
    /// All of the state, and the tenants' keys.
    State,
}

impl Mark {
    pub(in crate::store) fn records_of(tenant: &TenantId) -> Mark {
        Mark::Records(tenant.as_str().as_bytes().to_vec())
    }

    pub(in crate::store) fn put(&self, batch: &mut Batch<'_>) -> Result<(), DbError> {
        batch.put(Column::Meta, &self.key(meta::MARKED), &[])
    }

    fn key(&self, prefix: &[u8]) -> Vec<u8> {
        match self {
            Mark::Keys(start) => [prefix, b"k", start].concat(),
            Mark::Records(tenant) => [prefix, b"r", tenant].concat(),
            Mark::UnmovedKeys => [prefix, b"u"].concat(),
            Mark::State => [prefix, b"s"].concat(),
        }
    }
}

fn stored(db: &Db, prefix: &[u8]) -> Result<BTreeSet<Mark>, DbError> {
    let decode = |key: &[u8]| match key.get(prefix.len()..).unwrap_or_default() {
        [b'k', start @ ..] => Mark::Keys(start.to_vec()),
        [b'r', tenant @ ..] => Mark::Records(tenant.to_vec()),
        b"u" => Mark::UnmovedKeys,
        _ => Mark::State,
    };
    db.range(Column::Meta, prefix_range(prefix))?.map(|row| Ok(decode(&row?.0))).collect()
}

/// Whether any table waits to be rewritten.
pub(super) fn exist(db: &Db) -> Result<bool, DbError> {
    let has = |prefix| Ok(db.range(Column::Meta, prefix_range(prefix))?.next().transpose()?.is_some());
    Ok(has(meta::MARKED)? || has(meta::CLAIMED)?)
}

/// Takes all marks for one rewrite, with those of an interrupted one. A mark that is written again afterwards remains for the next.
pub(super) fn claim(db: &Db) -> Result<BTreeSet<Mark>, DbError> {
    let mut batch = db.batch();
    for mark in stored(db, meta::MARKED)? {
        batch.delete(Column::Meta, &mark.key(meta::MARKED))?;
        batch.put(Column::Meta, &mark.key(meta::CLAIMED), &[])?;
    }
    batch.write()?;
    stored(db, meta::CLAIMED)
}

/// Removes claimed marks whose tables were rewritten.
pub(super) fn release(db: &Db, marks: &BTreeSet<Mark>) -> Result<(), DbError> {
    let mut batch = db.batch();
    marks.iter().try_for_each(|mark| batch.delete(Column::Meta, &mark.key(meta::CLAIMED)))?;
    batch.write()
}

/// The kinds of a tenant's records that can hold payload text, or a digest that confirms a guess of it.
fn tenant_kinds() -> impl Iterator<Item = u8> {
    let named = [
        StateKey::Accumulator,
        StateKey::Approval,
        StateKey::ApprovalDetails,
        StateKey::Counters,
        StateKey::DecisionStatus,
        StateKey::Facts,
        StateKey::Lease,
        StateKey::Memory,
        StateKey::PendingCall,
        StateKey::Run,
        StateKey::RuntimeRules,
        StateKey::OpenCalls,
    ];
    let hashed = [StateKey::EndUsers, StateKey::RefusedCall, StateKey::StandingApproval];
    let named = named.map(|key| key(TenantId::system(), String::new()));
    let hashed = hashed.map(|key| key(TenantId::system(), Hash::default()));
    named.into_iter().chain(hashed).chain([StateKey::DecisionConditions(TenantId::system(), 0)]).map(|key| key.number())
}

/// Whether a purge removes the earlier versions of a record. Only an off-boarding deletes a bundle, and it marks the whole state.
pub(in crate::store) fn covers(key: &StateKey) -> bool {
    matches!(key, StateKey::Request(..) | StateKey::Outstanding(_) | StateKey::Bundle(_))
        || tenant_kinds().any(|kind| kind == key.number())
}

/// The ranges of the state for [`Mark::Records`]. They include records that ended long before the erasure, whose rows a table may still hold.
pub(super) fn ranges_of_records(db: &Db, tenants: &[&[u8]]) -> Result<Vec<Range<Vec<u8>>>, DbError> {
    if tenants.is_empty() {
        return Ok(Vec::new());
    }
    // A key starts with its kind, the length of the tenant's name, and the name.
    let of_tenant = |kind, name: &[u8]| prefix_range(&[&[kind, name.len() as u8][..], name].concat());
    let mut ranges: Vec<_> =
        tenant_kinds().flat_map(|kind| tenants.iter().map(move |name| of_tenant(kind, name))).collect();
    // Decisions and requests are not ordered by tenant. A request never changes, so only the forgotten minutes matter.
    ranges.push(StateKey::Outstanding(0).encode()..StateKey::Outstanding(u64::MAX).encode());
    let minutes = prefix_range(&[StateKey::RequestBucket(0).number()]);
    let oldest = db.range(Column::State, minutes)?.next().transpose()?.and_then(|(key, _)| last_u64(&key));
    ranges.push(StateKey::request_prefix(0)..StateKey::request_prefix(oldest.unwrap_or(u64::MAX)));
    Ok(ranges)
}
