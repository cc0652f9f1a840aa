//! Destroys the payload keys of entries whose retention was recorded as ended. It reads only the node's own rows, because the archive may
//! already have deleted those entries.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use assent_kernel::decide::{expired_ranges, is_held};
use assent_kernel::event::EventBody;
use assent_kernel::limits::DAY_MICROS;
use assent_kernel::replay::Recorded;
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, Time};
use assent_ledger::payload::unwrap_key;

use super::live;
use crate::store::columns::{Column, entry_key, kept_payload_key, meta};
use crate::store::erasure::{self, Erasure};
use crate::store::key_row::{KeyRow, TenantTag, tag_of};
use crate::store::tenant_keys::TenantKeyring;
use crate::store::{Store, StoreError, View};

/// Rows that one step reads. A long-lived iterator would keep a purge from deleting old tables.
const STEP_ROWS: usize = 8_192;

/// A tenant, and the positions at which its retention has ended.
type Ended = (TenantId, Vec<Range<u64>>);

/// One pass over all payload keys. After a crash it starts again.
pub struct KeySweep<'a> {
    store: &'a Store,
    view: View,
    /// The Raft index of the last end of retention that this pass covers.
    covers: u64,
    ended: BTreeMap<TenantTag, Vec<Ended>>,
    live: BTreeSet<Seq>,
    /// The hashes of the bundles and runtime layers in force.
    active: BTreeSet<(TenantId, Hash)>,
    next: Vec<u8>,
    has_spared: bool,
}

impl Store {
    /// Whether retention has ended since the last pass, or what that pass spared is due for another look.
    pub fn is_sweep_due(&self, now: Time) -> Result<bool, StoreError> {
        let view = self.view();
        let again = view.meta_number(meta::SWEEP_AGAIN)?;
        Ok(view.meta_number(meta::RETENTION_ENDED)? != view.meta_number(meta::SWEPT)? || (1..=now.0).contains(&again))
    }

    /// Begins a pass. [`Store::locate_payloads`] must have finished.
    pub fn key_sweep(&self) -> Result<KeySweep<'_>, StoreError> {
        // Under the lock, cached records are as new as the database.
        let (view, covers) = {
            let (_between_batches, view) = (self.applier(), self.view());
            (view.clone(), view.meta_number(meta::RETENTION_ENDED)?)
        };
        let (mut ended, mut active) = (BTreeMap::<_, Vec<Ended>>::new(), BTreeSet::new());
        for tenant in self.tenants("", usize::MAX)? {
            let ranges = expired_ranges(view.as_ref(), &tenant);
            if !ranges.is_empty() {
                ended.entry(tag_of(tenant.as_str())).or_default().push((tenant, ranges));
            }
        }
        for kind in [StateKey::ActiveBundle, StateKey::RuntimeRules] {
            view.scan(&[kind(TenantId::system(), String::new()).number()], &mut |key, record| {
                let hashes = match record.as_ref() {
                    Record::ActiveBundle(active) => vec![active.bundle],
                    Record::RuntimeRules(layer) => vec![layer.hash, layer.bundle],
                    _ => Vec::new(),
                };
                active.extend(hashes.into_iter().filter_map(|hash| Some((key.tenant()?.clone(), hash))));
                true
            });
        }
        let live = live::entries(&view)?;
        Ok(KeySweep { store: self, view, covers, ended, live, active, next: Vec::new(), has_spared: false })
    }

    /// Starts a purge of the files that still hold destroyed keys. Purges are identified by Raft index, so it waits for an unused one.
    pub fn purge_swept(&self, now: Time) -> Result<(), StoreError> {
        if self.view().meta_number(meta::UNPURGED)? == 0 {
            return Ok(());
        }
        let (loaded, view) = (self.applier(), self.view());
        let index = loaded.last_applied.map_or(0, |id| id.index);
        let last = self.last_erasure().map_err(|_| StoreError::Malformed("erasure"))?.map_or(0, |last| last.index);
        // A backup copy at the index of the deletion may have been made before it.
        if index > last.max(view.meta_number(meta::UNPURGED)?) {
            let mut batch = view.db.batch();
            erasure::put(&mut batch, Erasure { index, time: now })?;
            batch.delete(Column::Meta, meta::UNPURGED)?;
            batch.write()?;
        }
        Ok(())
    }
}

impl KeySweep<'_> {
    /// Sweeps some rows; returns whether more follow.
    pub fn step(&mut self, now: Time) -> Result<bool, StoreError> {
        let view = self.view.clone();
        let rows: Vec<_> =
            view.db.scan(Column::PayloadKeys, &self.next, &[])?.take(STEP_ROWS).collect::<Result<_, _>>()?;
        let (mut batch, mut destroys) = (view.db.batch(), false);
        for (key, value) in &rows {
            if let Ok(commitment) = key.as_ref().try_into().map(Hash)
                && self.has_expired(&commitment, &KeyRow::decode(value))?
            {
                batch.delete(Column::PayloadKeys, key)?;
                batch.delete(Column::Meta, &kept_payload_key(&commitment))?;
                destroys = true;
            }
        }
        match rows.last() {
            Some((last, _)) => self.next = [last.as_ref(), &[0]].concat(),
            None if view.meta_number(meta::LOCATED)? == u64::MAX => {
                let again = if self.has_spared { now.0 + DAY_MICROS } else { 0 };
                batch.put(Column::Meta, meta::SWEEP_AGAIN, &again.to_be_bytes())?;
                batch.put(Column::Meta, meta::SWEPT, &self.covers.to_be_bytes())?;
            }
            None => {}
        }
        let loaded = self.store.applier();
        if destroys {
            batch.put(Column::Meta, meta::UNPURGED, &loaded.last_applied.map_or(1, |id| id.index).to_be_bytes())?;
        }
        batch.write()?;
        Ok(!rows.is_empty())
    }

    fn has_expired(&mut self, commitment: &Hash, row: &KeyRow) -> Result<bool, StoreError> {
        let Some((source, wrapped)) = row.source.zip(row.wrapped) else { return Ok(false) };
        let (view, seq) = (self.view.as_ref(), source.entry);
        let keys = TenantKeyring { generation: view, storage_key: &self.store.storage_key, new: &[] };
        let candidates = self.ended.get(&source.tenant).into_iter().flatten();
        for (tenant, _) in candidates.filter(|(_, ranges)| ranges.iter().any(|range| range.contains(&seq.0))) {
            let key = keys.get(tenant).map_err(|_| StoreError::Malformed("tenant key"))?;
            // Tenants can share a tag, but only the owner's key opens the row.
            if unwrap_key(key.as_ref(), commitment, &wrapped).is_ok() {
                let is_spared = self.live.contains(&seq)
                    || is_held(view, tenant, seq.0..seq.0 + 1)
                    || self.is_active_policy(tenant, seq)?;
                self.has_spared |= is_spared;
                return Ok(!is_spared);
            }
        }
        Ok(false)
    }

    /// Entries about bundles are never pruned.
    fn is_active_policy(&self, tenant: &TenantId, seq: Seq) -> Result<bool, StoreError> {
        let leaf = self.view.db.get(Column::Entries, &entry_key(seq))?;
        let leaf =
            leaf.filter(|leaf| EntryView::parse(leaf).is_ok_and(|entry| entry.kind.starts_with("assent.bundle.")));
        Ok(match leaf.and_then(|leaf| Recorded::read(&leaf).ok()?.body) {
            Some(EventBody::BundleOffered(offer)) => self.active.contains(&(tenant.clone(), offer.bundle)),
            Some(EventBody::RuntimeRulesSet(layer)) => self.active.contains(&(tenant.clone(), layer.runtime)),
            _ => false,
        })
    }
}
