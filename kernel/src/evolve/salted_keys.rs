//! The link between a salted memory key and its alias. It exists only while the alias has records and the key is not erased.

use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;

use crate::event::MemoryAccess;
use crate::state::keys::{MemoryKey, MemoryRecord, SaltedKey};
use crate::state::{Record, StateKey, StateRead, StateWrite};

/// Links an alias to its key through the payload of an access, which replaces the earlier one. `key` is `None` if the payload is unavailable.
pub(super) fn link(
    state: &mut impl StateWrite,
    tenant: &TenantId,
    (body, alias): (&MemoryAccess, &str),
    (payload, key): (Hash, Option<&str>),
) {
    let earlier = unlink(state, tenant, alias).and_then(|known| known.digest);
    let digest = key.map(|key| SaltedKey::digest_of(&body.environment, &body.namespace, key)).or(earlier);
    let salted =
        SaltedKey { environment: body.environment.clone(), namespace: body.namespace.clone(), digest, payload };
    for index in indexes(&salted) {
        state.put(place(tenant, index), Record::Memory(MemoryRecord::Alias(alias.to_owned())));
    }
    state.put(place(tenant, MemoryKey::Salted(alias)), Record::Memory(MemoryRecord::Salted(salted)));
}

/// Removes the link of an alias that has no records left.
pub(super) fn unlink_if_unused(state: &mut impl StateWrite, tenant: &TenantId, alias: &str) {
    let Some(known) = salted(state, tenant, alias) else { return };
    let records = MemoryKey::all(&known.environment, &known.namespace, alias);
    if records.into_iter().all(|record| state.get(&place(tenant, record)).is_none()) {
        unlink(state, tenant, alias);
    }
}

/// Removes the link of an alias whose last record has just expired.
pub(super) fn record_expired(state: &mut impl StateWrite, record: &StateKey) {
    if let StateKey::Memory(tenant, text) = record
        && let Some(alias) = text.rsplit(' ').next().filter(|name| name.starts_with(SaltedKey::ALIAS_PREFIX))
    {
        unlink_if_unused(state, tenant, alias);
    }
}

/// Removes the key that an erased payload links to its alias, and the alias's records, which nothing could find any more.
pub(super) fn erased(state: &mut impl StateWrite, tenant: &TenantId, payload: &Hash) {
    let indexed = state.get(&place(tenant, MemoryKey::AliasByPayload(payload)));
    let Some(Record::Memory(MemoryRecord::Alias(alias))) = indexed.as_deref() else { return };
    let Some(known) = unlink(state, tenant, alias) else { return };
    for record in MemoryKey::all(&known.environment, &known.namespace, alias) {
        state.delete(place(tenant, record));
    }
}

fn unlink(state: &mut impl StateWrite, tenant: &TenantId, alias: &str) -> Option<SaltedKey> {
    let known = salted(state, tenant, alias)?;
    indexes(&known).chain([MemoryKey::Salted(alias)]).for_each(|key| state.delete(place(tenant, key)));
    Some(known)
}

fn indexes(salted: &SaltedKey) -> impl Iterator<Item = MemoryKey<'_>> {
    salted.digest.iter().map(MemoryKey::AliasByDigest).chain([MemoryKey::AliasByPayload(&salted.payload)])
}

fn salted(state: &impl StateRead, tenant: &TenantId, alias: &str) -> Option<SaltedKey> {
    match state.get(&place(tenant, MemoryKey::Salted(alias))).as_deref() {
        Some(Record::Memory(MemoryRecord::Salted(known))) => Some(known.clone()),
        _ => None,
    }
}

fn place(tenant: &TenantId, key: MemoryKey<'_>) -> StateKey {
    StateKey::Memory(tenant.clone(), key.text())
}
