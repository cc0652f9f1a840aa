//! Pruning: each span is read back from the archive, compared with the node's copy, and only then deleted.

use std::collections::BTreeSet;

use assent_kernel::decide::is_held;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::{Hash, leaf_hash};
use assent_ledger::ids::{Seq, TenantId};

use super::{is_permanent, live};
use crate::store::cold::{ArchivedSpan, Ciphertexts, ColdError, Leaves};
use crate::store::columns::{Column, entry_key, kept_payload_key, last_u64, meta, prefix_range};
use crate::store::db::Batch;
use crate::store::seals::SealRow;
use crate::store::{Store, StoreError, View, payloads, tree};

/// One round of pruning.
pub struct Pruning<'a> {
    store: &'a Store,
    view: View,
    live: BTreeSet<Seq>,
}

impl Store {
    /// Begins a round. [`Store::locate_payloads`] must have finished.
    pub fn pruning(&self) -> Result<Pruning<'_>, StoreError> {
        let view = self.view();
        Ok(Pruning { store: self, live: live::entries(&view)?, view })
    }

    /// Frees the disk space of what was pruned; returns whether there was any. A crash leaves it for the next call.
    pub fn compact_pruned(&self) -> Result<bool, StoreError> {
        let view = self.view();
        let (compacted, floor) = (view.meta_number(meta::COMPACTED)?, view.floor()?);
        if compacted == floor.0 {
            return Ok(false);
        }
        // Including the last kept entry merges the small tables that earlier rounds left.
        let keys = [Seq(compacted.saturating_sub(1)), floor].map(entry_key);
        view.db.compact_between(Column::Entries, Some(keys))?;
        // Each flush leaves a tiny table of seals that overlaps no other, and a start would open them all.
        view.db.compact_between(Column::Seals, Some(keys))?;
        view.db.compact_between(Column::Payloads, None)?;
        let mut batch = view.db.batch();
        batch.put(Column::Meta, meta::COMPACTED, &entry_key(floor))?;
        batch.write()?;
        Ok(true)
    }
}

impl Pruning<'_> {
    /// Prunes the span at the floor. The floor moves in the batch that deletes, so a crash leaves the whole span or none of it.
    pub fn span(&self, seal: &SealRow) -> Result<(), StoreError> {
        let (view, from) = (self.view.as_ref(), &self.store.cold()?.fetcher);
        if view.floor()? != seal.start || view.meta_number(meta::LOCATED)? != u64::MAX {
            // A snapshot has replaced the database.
            return Ok(());
        }
        // Not through the cache: what counts is what the archive holds now.
        let span = ArchivedSpan::read(from, view, seal)?;
        let archived = (span.leaves(from, view, None)?, span.ciphertexts(from, view, None)?);
        let [start, end] = [seal.start, Seq(seal.size.0)].map(entry_key);
        let (mut batch, mut hashes, mut kept) = (view.db.batch(), Vec::new(), vec![seal.start]);
        let mut local = payloads::LocalCiphertexts::new(&view.db);
        batch.delete_range(Column::Entries, &start, &end)?;
        for row in view.db.range(Column::Entries, start.to_vec()..end.to_vec())? {
            let (seq, leaf) = (Seq(seal.start.0 + hashes.len() as u64), row?.1);
            hashes.push(leaf_hash(&leaf));
            kept.extend(self.entry(&mut batch, (seq, &leaf), &mut local, &archived)?.then_some(seq));
        }
        tree::keep_around(&mut batch, view, seal.start, &hashes, &kept)?;
        payloads::delete_rows(&mut batch, &view.db, Seq(seal.size.0))?;
        batch.put(Column::Meta, meta::FLOOR, &end)?;
        Ok(batch.write()?)
    }

    /// Compares an entry and its payloads with the archive, and keeps them if they are needed. Returns whether they are.
    fn entry(
        &self,
        batch: &mut Batch<'_>,
        (seq, leaf): (Seq, &[u8]),
        local: &mut payloads::LocalCiphertexts<'_>,
        (leaves, ciphertexts): &(Leaves, Ciphertexts),
    ) -> Result<bool, StoreError> {
        let is_archived = |archived: Result<&bytes::Bytes, ColdError>, own: &[u8]| match archived {
            Ok(archived) if archived == own => Ok(true),
            Ok(_) => Err(StoreError::Tree(format!("this node's copy of entry {seq} differs from the archive's"))),
            Err(ColdError::Expired(_)) => Ok(false),
            Err(error) => Err(error.into()),
        };
        let entry = EntryView::parse(leaf).map_err(|_| StoreError::Malformed("entry"))?;
        let is_last_copy = !is_archived(leaves.get(seq, &seq), leaf)?;
        let is_needed = self.live.contains(&seq) || (is_last_copy && self.is_held(seq, &entry));
        let stays = is_needed || is_permanent(&entry);
        if stays {
            batch.put(Column::Entries, &entry_key(seq), leaf)?;
        }
        if is_needed && !is_permanent(&entry) {
            batch.put(Column::Meta, &[meta::KEPT_ENTRY, &entry_key(seq)].concat(), &[])?;
        }
        for commitment in entry.payloads().map(|payload| payload.commitment) {
            let row = payloads::key_row(&self.view.db, &commitment)?;
            let Some(own) = local.get(&commitment, &row)? else { continue };
            is_archived(ciphertexts.get(seq, &commitment), &own)?;
            if stays {
                batch.put(Column::Meta, &kept_payload_key(&commitment), &own)?;
            }
            if row.has_own_row() {
                batch.delete(Column::Payloads, commitment.as_bytes())?;
            }
        }
        Ok(stays)
    }

    fn is_held(&self, seq: Seq, entry: &EntryView<'_>) -> bool {
        TenantId::new(entry.tenant).is_ok_and(|tenant| is_held(self.view.as_ref(), &tenant, seq.0..seq.0 + 1))
    }

    /// Deletes the entries that earlier rounds kept and that are no longer needed.
    pub fn release(&self) -> Result<(), StoreError> {
        let db = &self.view.db;
        for row in db.range(Column::Meta, prefix_range(meta::KEPT_ENTRY))? {
            let key = row?.0;
            let Some(seq) = last_u64(&key).map(Seq).filter(|seq| !self.live.contains(seq)) else { continue };
            let leaf = db.get(Column::Entries, &entry_key(seq))?.unwrap_or_default();
            let entry = EntryView::parse(&leaf).map_err(|_| StoreError::Malformed("entry"))?;
            if !self.is_held(seq, &entry) {
                let mut batch = db.batch();
                let commitments: Vec<Hash> = entry.payloads().map(|payload| payload.commitment).collect();
                commitments.iter().try_for_each(|one| batch.delete(Column::Meta, &kept_payload_key(one)))?;
                batch.delete(Column::Entries, &entry_key(seq))?;
                batch.delete(Column::Meta, &key)?;
                batch.write()?;
            }
        }
        Ok(())
    }
}
