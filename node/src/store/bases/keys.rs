//! The keys of bases' parts. They are stored like those of payloads, so that the purge after an erasure covers them.
//!
//! A key's row is `"base" ‖ part id ‖ size` => `key id ‖ seal time`, followed by the wrapped key unless that
//! [lies apart](crate::store::wrapped_keys). An empty row `"base-omit" ‖ part id ‖ bundle` keeps an erased bundle source, which the kernel state
//! retains, out of later bases.

use std::collections::BTreeMap;

use assent_kernel::decide::is_offboarded;
use assent_kernel::event::EventBody;
use assent_kernel::machine::{AppliedBatch, SealFacts};
use assent_kernel::replay::Recorded;
use assent_kernel::stamp::Stamp;
use assent_kernel::state::{Changes, Record, StateKey};
use assent_ledger::base_state::{BASELINE_PART, key_id};
use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::{Seq, TenantId, Time, TreeSize};
use assent_ledger::payload::{DataKey, unwrap_key, wrap_key};

use crate::store::columns::{Column, entry_key, last_u64};
use crate::store::commit::{CommitError, inconsistent};
use crate::store::generation::Generation;
use crate::store::tenant_keys::TenantKeyring;
use crate::store::{Store, StoreError, wrapped_keys};

fn prefix(part: &Hash) -> Vec<u8> {
    [b"base".as_slice(), &part.0].concat()
}

fn row_key(part: &Hash, size: u64) -> Vec<u8> {
    [prefix(part), size.to_be_bytes().to_vec()].concat()
}

pub(super) fn omission_key(part: &Hash, bundle: &Hash) -> Vec<u8> {
    [b"base-omit".as_slice(), &part.0, &bundle.0].concat()
}

/// A base that is being applied.
pub(super) struct BasePlan {
    pub seal: SealFacts,
    pub time: Time,
    /// The changes of the seal's batch that its digest covers.
    pub changes: Changes,
    /// The opaque ids of all tenants and of the system.
    pub ids: BTreeMap<TenantId, Hash>,
    /// The owner and key of each part. An off-boarded tenant has no part.
    pub parts: BTreeMap<Hash, (TenantId, DataKey)>,
}

impl BasePlan {
    pub fn new(
        store: &Store,
        applied: &AppliedBatch,
        seal: &SealFacts,
        stamp: &Stamp,
        changes: Changes,
    ) -> Result<Self, StoreError> {
        let view = store.view();
        let stored = store.tenants("", usize::MAX)?.into_iter().chain([TenantId::system()]);
        let stored = stored.filter_map(|tenant| view.opaque_id(&tenant).map(|id| (tenant, id)));
        let ids: BTreeMap<_, _> = stored.chain(changed_tenants(&changes)).collect();
        let owners = ids.clone().into_iter().filter(|(tenant, _)| !is_offboarded(view.as_ref(), tenant));
        let key = |id: &Hash| DataKey::from(sha256(&[b"assent base key/1\n", &id.0, &stamp.seed]).0);
        let parts = owners.chain([(TenantId::system(), BASELINE_PART)]).map(|(owner, id)| (id, (owner, key(&id))));
        let time = applied.entries.iter().find(|entry| entry.seq == seal.seq).map_or(stamp.time, |entry| entry.time);
        Ok(BasePlan { seal: seal.clone(), time, changes, parts: parts.collect(), ids })
    }

    pub fn store_keys(&self, keyring: &TenantKeyring<'_>) -> Result<(), CommitError> {
        let (mut batch, is_ordered) = (keyring.generation.db.batch(), wrapped_keys::are_ordered(keyring.generation));
        for (part, (owner, key)) in &self.parts {
            let id = key_id(&self.seal.body.state_digest, part);
            let wrapped = wrap_key(keyring.get(owner)?.as_ref(), key, &id).map_err(inconsistent)?;
            let row_key = row_key(part, self.seal.size_after.0);
            let mut row = [id.0.as_slice(), &self.time.0.to_be_bytes()].concat();
            match wrapped_keys::of_base(&row_key).filter(|_| is_ordered) {
                Some(name) => batch.put_wrapped_key(&name, &wrapped)?,
                None => row.extend(wrapped),
            }
            batch.put(Column::PayloadKeys, &row_key, &row)?;
        }
        Ok(batch.write()?)
    }
}

fn changed_tenants(changes: &Changes) -> impl Iterator<Item = (TenantId, Hash)> {
    changes.iter().filter_map(|(key, record)| match (key, record.as_deref()) {
        (StateKey::Tenant(name), Some(Record::Tenant(tenant))) => Some((name.clone(), tenant.opaque)),
        _ => None,
    })
}

/// Destroys the keys of the parts that may hold what a batch erases.
pub(super) fn destroy(generation: &Generation, applied: &AppliedBatch) -> Result<(), CommitError> {
    let db = &generation.db;
    for (entry, body) in applied.entries.iter().zip(&applied.bodies) {
        let seals = match body {
            EventBody::PayloadErased(erased) => erased.entry.0..entry.seq.0,
            EventBody::RetentionEnded(ended) => ended.from.0..ended.through.size_after().0,
            EventBody::TenantOffboarded(_) => 0..u64::MAX,
            EventBody::BundleOffered(_) => 0..0,
            _ => continue,
        };
        // The system's own part holds no payload text, and every tenant's replay needs it.
        let part = if entry.tenant.is_system() { Some(BASELINE_PART) } else { generation.opaque_id(&entry.tenant) };
        let new = || changed_tenants(&applied.state).find(|(name, _)| *name == entry.tenant).map(|(_, id)| id);
        let Some(part) = part.or_else(new) else { continue };
        let mut batch = db.batch();
        if !seals.is_empty() {
            let [from, to] = [seals.start, seals.end].map(|seal| row_key(&part, seal.saturating_add(1)));
            for row in db.range(Column::PayloadKeys, from..to)? {
                let row_key = row?.0;
                batch.delete(Column::PayloadKeys, &row_key)?;
                if let Some(name) = wrapped_keys::of_base(&row_key).filter(|_| wrapped_keys::are_ordered(generation)) {
                    wrapped_keys::destroy(&mut batch, &name)?;
                }
            }
        }
        if let EventBody::BundleOffered(offer) = body {
            batch.delete(Column::PayloadKeys, &omission_key(&part, &offer.bundle))?;
        } else if let EventBody::PayloadErased(erased) = body
            && let Some(bundle) = offered_at(generation, erased.entry)?
        {
            batch.put(Column::PayloadKeys, &omission_key(&part, &bundle), &[])?;
        }
        batch.write()?;
    }
    Ok(())
}

/// The bundle that an entry offers. Offers are never pruned.
fn offered_at(generation: &Generation, seq: Seq) -> Result<Option<Hash>, CommitError> {
    let leaf = generation.db.get(Column::Entries, &entry_key(seq))?;
    Ok(match leaf.and_then(|leaf| Recorded::read(&leaf).ok()?.body) {
        Some(EventBody::BundleOffered(offer)) => Some(offer.bundle),
        _ => None,
    })
}

/// The key of one part of a base.
pub(crate) struct BaseKey {
    /// Its name in a file of payload keys.
    pub id: Hash,
    /// The time of the base's seal.
    pub sealed: Time,
    pub key: DataKey,
}

impl Store {
    /// The sizes of at most `limit` bases after `after` for which a part has a key, ascending.
    pub(crate) fn base_sizes(&self, part: &Hash, after: TreeSize, limit: usize) -> Result<Vec<TreeSize>, StoreError> {
        let view = self.view();
        let rows = view.db.scan(Column::PayloadKeys, &row_key(part, after.0.saturating_add(1)), &prefix(part))?;
        rows.take(limit).map(|row| last_u64(&row?.0).map(TreeSize).ok_or(StoreError::Malformed("base key"))).collect()
    }

    /// A part's key; `None` if it was destroyed or never existed.
    pub(crate) fn base_key(
        &self,
        owner: &TenantId,
        part: &Hash,
        size: TreeSize,
    ) -> Result<Option<BaseKey>, StoreError> {
        let (view, row_key) = (self.view(), row_key(part, size.0));
        let row = view.db.get(Column::PayloadKeys, &row_key)?;
        let Some((row, tenant_key)) = row.zip(view.db.get(Column::TenantKeys, owner.as_str().as_bytes())?) else {
            return Ok(None);
        };
        let fields = row.split_first_chunk().and_then(|(id, rest)| Some((Hash(*id), rest.split_first_chunk()?)));
        let (id, (time, wrapped)) = fields.ok_or(StoreError::Malformed("base key"))?;
        let wrapped = match wrapped_keys::of_base(&row_key).filter(|_| wrapped.is_empty()) {
            Some(name) => view.db.wrapped_key(&name)?,
            None => Some(wrapped.to_vec()),
        };
        let Some(wrapped) = wrapped else { return Ok(None) };
        let tenant_key = self.storage_key.unwrap(owner, &tenant_key)?;
        Ok(Some(BaseKey { id, sealed: Time(u64::from_be_bytes(*time)), key: unwrap_key(&tenant_key, &id, &wrapped)? }))
    }
}
