//! Destroys the payload keys of entries whose retention was recorded as ended. It reads only the node's own rows, because the archive may
//! already have deleted those entries.
//!
//! Once the keys are [ordered by position](crate::store::wrapped_keys), a sweep reads only the positions that have expired since the last one,
//! and those that it spared. Until then it reads every row.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use assent_kernel::decide::{expired_ranges, is_held};
use assent_kernel::event::EventBody;
use assent_kernel::limits::DAY_MICROS;
use assent_kernel::machine::AppliedBatch;
use assent_kernel::replay::Recorded;
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, Time};
use assent_ledger::payload::unwrap_key;

use super::live;
use crate::store::columns::{Column, entry_key, kept_payload_key, meta, prefix_range};
use crate::store::db::{Batch, DbError, Row};
use crate::store::erasure::marks::Mark;
use crate::store::erasure::{self, Erasure};
use crate::store::key_row::{KeyRow, Source, TenantTag, tag_of};
use crate::store::tenant_keys::TenantKeyring;
use crate::store::{Store, StoreError, View, wrapped_keys};

/// Rows that one step reads. A long-lived iterator would keep a purge from deleting old tables.
const STEP_ROWS: usize = 8_192;

/// A tenant, and the positions at which its retention has ended.
type Ended = (TenantId, Vec<Range<u64>>);

/// Notes the ends of retention in the batch that records them. `is_ordered` says whether keys are ordered by position after it.
pub(in crate::store) fn note_ended(
    batch: &mut Batch<'_>,
    applied: &AppliedBatch,
    index: u64,
    is_ordered: bool,
) -> Result<(), DbError> {
    for (entry, body) in applied.entries.iter().zip(&applied.bodies) {
        let EventBody::RetentionEnded(ended) = body else { continue };
        batch.put(Column::Meta, meta::RETENTION_ENDED, &index.to_be_bytes())?;
        if is_ordered {
            note_unswept(batch, ended.from.0..ended.through.size_after().0, index)?;
            Mark::records_of(&entry.tenant).put(batch)?;
        }
    }
    Ok(())
}

/// Adds positions to the next sweep. The Raft index keeps a running sweep from removing another tenant's note of the same positions.
pub(in crate::store) fn note_unswept(batch: &mut Batch<'_>, positions: Range<u64>, index: u64) -> Result<(), DbError> {
    batch.put(Column::Meta, &unswept_key([positions.start, positions.end, index]), &[])
}

fn unswept_key(note: [u64; 3]) -> Vec<u8> {
    [meta::UNSWEPT, note.map(u64::to_be_bytes).as_flattened()].concat()
}

/// The part of the keys that a sweep has yet to read.
enum Unread {
    /// All rows of `Column::PayloadKeys` from this one on.
    Rows(Vec<u8>),
    /// These ranges of wrapped keys, the first one last. They are the union of the notes.
    Ranges { ranges: Vec<Range<Vec<u8>>>, notes: BTreeSet<[u64; 3]> },
}

impl Unread {
    fn of(view: &View) -> Result<Unread, StoreError> {
        if !wrapped_keys::are_migrated(view)? {
            return Ok(Unread::Rows(Vec::new()));
        }
        let (mut ranges, mut notes) = (Vec::<Range<u64>>::new(), BTreeSet::new());
        for row in view.db.range(Column::Meta, prefix_range(meta::UNSWEPT))? {
            let key = row?.0;
            let fields = key.get(meta::UNSWEPT.len()..).and_then(|note| note.as_chunks().0.try_into().ok());
            let fields: [[u8; 8]; 3] = fields.ok_or(StoreError::Malformed("expired range"))?;
            let note @ [from, to, _] = fields.map(u64::from_be_bytes);
            notes.insert(note);
            match ranges.last_mut().filter(|last| from <= last.end) {
                Some(last) => last.end = to.max(last.end),
                None => ranges.push(from..to),
            }
        }
        let names = |range: Range<u64>| entry_key(Seq(range.start)).to_vec()..entry_key(Seq(range.end)).to_vec();
        Ok(Unread::Ranges { ranges: ranges.into_iter().rev().map(names).collect(), notes })
    }

    /// The payloads of the next rows; `None` at the end.
    fn next(&mut self, view: &View) -> Result<Option<Vec<(Hash, KeyRow)>>, DbError> {
        let after = |last: &[u8]| [last, &[0]].concat();
        match self {
            Unread::Rows(next) => {
                let rows: Vec<_> =
                    view.db.scan(Column::PayloadKeys, next, &[])?.take(STEP_ROWS).collect::<Result<_, _>>()?;
                let Some((last, _)) = rows.last() else { return Ok(None) };
                *next = after(last);
                let payload = |(key, row): &Row| Some((Hash(key.as_ref().try_into().ok()?), KeyRow::decode(row)));
                Ok(Some(rows.iter().filter_map(payload).collect()))
            }
            Unread::Ranges { ranges, .. } => {
                let Some(range) = ranges.pop() else { return Ok(None) };
                let rows = view.db.wrapped_keys(&range, STEP_ROWS)?;
                ranges.extend(rows.get(STEP_ROWS - 1).map(|(last, _)| after(last)..range.end));
                let payload = |(name, key): &Row| {
                    let (source, commitment) = wrapped_keys::payload_of(name)?;
                    Some((
                        commitment,
                        KeyRow { wrapped: key.as_ref().try_into().ok(), place: None, source: Some(source) },
                    ))
                };
                Ok(Some(rows.iter().filter_map(payload).collect()))
            }
        }
    }
}

/// One pass over the payload keys that may have expired. After a crash it starts again.
pub struct KeySweep<'a> {
    store: &'a Store,
    view: View,
    /// The Raft index of the last end of retention that this pass covers.
    covers: u64,
    ended: BTreeMap<TenantTag, Vec<Ended>>,
    live: BTreeSet<Seq>,
    /// The hashes of the bundles and runtime layers in force.
    active: BTreeSet<(TenantId, Hash)>,
    unread: Unread,
    /// The entries whose expired keys stay because they are in use or held.
    spared: BTreeSet<u64>,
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
        let view = self.view();
        let (covers, unread) = (view.meta_number(meta::RETENTION_ENDED)?, Unread::of(&view)?);
        // Once the lock was free, cached records are as new as the rows that were just read.
        drop(self.applier());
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
        Ok(KeySweep { store: self, view, covers, ended, live, active, unread, spared: BTreeSet::new() })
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
        let Some(payloads) = self.unread.next(&view)? else { return self.finish(now).map(|()| false) };
        let mut expired = Vec::new();
        for (commitment, row) in payloads {
            if let Some(source) = row.source
                && let Some(owner) = self.owner_if_expired(&commitment, &row, source)?
            {
                expired.push((commitment, source, owner));
            }
        }
        if expired.is_empty() {
            return Ok(true);
        }
        let (loaded, mut batch) = (self.store.applier(), view.db.batch());
        // A key may have moved since it was read, so it is deleted in both places.
        let is_ordered = wrapped_keys::are_ordered(&view);
        for (commitment, source, owner) in expired {
            batch.delete(Column::PayloadKeys, commitment.as_bytes())?;
            batch.delete(Column::Meta, &kept_payload_key(&commitment))?;
            if is_ordered {
                wrapped_keys::destroy(&mut batch, &wrapped_keys::of_payload(source, &commitment))?;
                // The record that kept a spared payload alive has ended only since the purge that followed its retention.
                Mark::records_of(&owner).put(&mut batch)?;
            }
        }
        batch.put(Column::Meta, meta::UNPURGED, &loaded.last_applied.map_or(1, |id| id.index).to_be_bytes())?;
        batch.write()?;
        Ok(true)
    }

    /// Records the end of the pass, and replaces its notes by those of the spared entries.
    fn finish(&self, now: Time) -> Result<(), StoreError> {
        if self.view.meta_number(meta::LOCATED)? != u64::MAX {
            return Ok(());
        }
        let mut batch = self.view.db.batch();
        if let Unread::Ranges { notes, .. } = &self.unread {
            let spared: BTreeSet<_> = self.spared.iter().map(|seq| [*seq, seq + 1, 0]).collect();
            notes.difference(&spared).try_for_each(|note| batch.delete(Column::Meta, &unswept_key(*note)))?;
            spared.difference(notes).try_for_each(|note| batch.put(Column::Meta, &unswept_key(*note), &[]))?;
        }
        let again = if self.spared.is_empty() { 0 } else { now.0 + DAY_MICROS };
        batch.put(Column::Meta, meta::SWEEP_AGAIN, &again.to_be_bytes())?;
        batch.put(Column::Meta, meta::SWEPT, &self.covers.to_be_bytes())?;
        let _between_batches = self.store.applier();
        Ok(batch.write()?)
    }

    /// The tenant of a payload whose key is to be destroyed.
    fn owner_if_expired(
        &mut self,
        commitment: &Hash,
        row: &KeyRow,
        source: Source,
    ) -> Result<Option<TenantId>, StoreError> {
        let (view, seq) = (self.view.as_ref(), source.entry);
        let keys = TenantKeyring { generation: view, storage_key: &self.store.storage_key, new: &[] };
        let candidates = self.ended.get(&source.tenant).into_iter().flatten();
        for (tenant, _) in candidates.filter(|(_, ranges)| ranges.iter().any(|range| range.contains(&seq.0))) {
            let Some(wrapped) = wrapped_keys::get(&view.db, commitment, row)? else { break };
            let key = keys.get(tenant).map_err(|_| StoreError::Malformed("tenant key"))?;
            // Tenants can share a tag, but only the owner's key opens the row.
            if unwrap_key(key.as_ref(), commitment, &wrapped).is_ok() {
                let is_spared = self.live.contains(&seq)
                    || is_held(view, tenant, seq.0..seq.0 + 1)
                    || self.is_active_policy(tenant, seq)?;
                self.spared.extend(is_spared.then_some(seq.0));
                return Ok((!is_spared).then(|| tenant.clone()));
            }
        }
        Ok(None)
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
