//! Entries as listings return them: from the node or the archive, and without those that have expired.

use assent_kernel::decide::{expired_ranges, holds_on, is_held, signed_days};
use assent_kernel::limits::DAY_MICROS;
use assent_ledger::archive::SpanName;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, Time, TreeSize};

use super::{is_permanent, is_permanent_kind};
use crate::store::cold::ColdError;
use crate::store::columns::{Column, entry_key, last_u64, meta};
use crate::store::{Store, StoreError, View, payloads};

/// A position, and its leaf unless the listing leaves it out.
type Listed = (Seq, Option<Vec<u8>>);

/// Reads one page of a listing.
pub struct Lister<'a> {
    store: &'a Store,
    view: View,
    floor: Seq,
    /// Whether the listing wants only a type that is never pruned.
    is_local: bool,
    has_expiry: bool,
}

impl Store {
    /// For a listing of one entry type, or of all.
    pub fn lister(&self, kind: Option<&str>) -> Result<Lister<'_>, StoreError> {
        let view = self.view();
        let (floor, has_expiry) = (view.floor()?, view.meta_number(meta::RETENTION_ENDED)? > 0);
        Ok(Lister { store: self, view, floor, is_local: kind.is_some_and(is_permanent_kind), has_expiry })
    }
}

impl Lister<'_> {
    /// The entries at some ascending or descending positions, from the first on. It stops at the edge of a pruned span, so that a slice reads at
    /// most one, and a short listing reads none that it does not need.
    pub fn leaves(&self, seqs: &[Seq], tenant: Option<&TenantId>) -> Result<Vec<Listed>, StoreError> {
        let Some((&first, &last)) = seqs.first().zip(seqs.last()) else { return Ok(Vec::new()) };
        if first >= self.floor && last.0.checked_sub(first.0) == Some(seqs.len() as u64 - 1) {
            let leaves = self.store.entries(first, seqs.len())?;
            return Ok(leaves.into_iter().map(|(seq, leaf)| (seq, self.unexpired(seq, leaf))).collect());
        }
        let within = match first < self.floor {
            _ if self.is_local || tenant.is_some_and(TenantId::is_system) => 0..u64::MAX,
            true => self.view.seal_of(first).map(|seal| seal.start.0..seal.size.0)?,
            false => self.floor.0..u64::MAX,
        };
        let mut leaves = Vec::new();
        for seq in seqs.iter().take_while(|seq| within.contains(&seq.0)) {
            match self.leaf(*seq, tenant) {
                // The caller may need no more than these. Otherwise its next slice begins with the failure.
                Err(StoreError::Cold(_)) if !leaves.is_empty() => break,
                leaf => leaves.push((*seq, leaf?)),
            }
        }
        Ok(leaves)
    }

    /// An entry that exists; `None` if it has expired or cannot be of the listing's type. If it was pruned, it must be of `tenant`.
    fn leaf(&self, seq: Seq, tenant: Option<&TenantId>) -> Result<Option<Vec<u8>>, StoreError> {
        let leaf = match self.view.db.get(Column::Entries, &entry_key(seq))? {
            Some(leaf) => leaf,
            None if seq >= self.floor && seq >= self.view.floor()? => return Err(StoreError::Malformed("entry index")),
            None if self.is_local || tenant.is_some_and(|tenant| self.has_ended(tenant, seq)) => return Ok(None),
            None => match self.store.cold()?.leaf(&self.view, seq, tenant) {
                Err(StoreError::Cold(ColdError::Expired(_))) => {
                    return tenant.map_or(Ok(()), |tenant| self.check_unheld(tenant, seq)).map(|()| None);
                }
                read => read?,
            },
        };
        Ok(self.unexpired(seq, leaf))
    }

    /// A deleted entry is a loss if a hold covered it before its class ended.
    fn check_unheld(&self, tenant: &TenantId, seq: Seq) -> Result<(), StoreError> {
        let state = self.view.as_ref();
        let covering = holds_on(state, tenant)
            .into_iter()
            .filter(|hold| hold.from <= seq && hold.through.is_none_or(|last| seq <= last));
        let Some(placed) = covering.map(|hold| hold.placed).min() else { return Ok(()) };
        let seal = state.seal_of(seq)?;
        if placed.0 >= seal.time.0 + u64::from(signed_days(state, tenant, seal.start)) * DAY_MICROS {
            return Ok(());
        }
        let (span, object) = (SpanName { start: seal.start, end: seal.size }, format!("entry {seq}"));
        Err(self
            .store
            .cold()?
            .noted(ColdError::Damaged { span, object, fault: "was deleted despite a legal hold" }.into()))
    }

    /// The first position from `from` on at which the listing can have an entry.
    pub fn skip(&self, from: Seq, tenant: Option<&TenantId>) -> Result<Seq, StoreError> {
        let ended = |tenant| {
            let range = expired_ranges(self.view.as_ref(), tenant).into_iter().find(|range| range.contains(&from.0))?;
            (!is_held(self.view.as_ref(), tenant, from.0..range.end)).then_some(range.end)
        };
        let local_until = if self.is_local { Some(self.floor.0) } else { tenant.and_then(ended) };
        let Some(end) = local_until.filter(|_| from < self.floor) else { return Ok(from) };
        let next = self.view.db.scan(Column::Entries, &entry_key(from), &[])?.next().transpose()?;
        Ok(next.and_then(|(key, _)| last_u64(&key)).map_or(from, |next| Seq(next.min(end))))
    }

    /// The earliest and latest time that an entry can have. Below the floor they come from seals, so that a search needs no archive.
    pub fn time_bounds(&self, seq: Seq) -> Result<(Time, Time), StoreError> {
        if seq < self.floor {
            let seal = self.view.seal_of(seq)?;
            return Ok((self.view.seal(TreeSize(seal.start.0))?.map_or(Time(0), |before| before.time), seal.time));
        }
        let leaf = self.store.entry(seq)?.unwrap_or_default();
        EntryView::parse(&leaf).map(|entry| (entry.time, entry.time)).map_err(|_| StoreError::Malformed("entry"))
    }

    fn unexpired(&self, seq: Seq, leaf: Vec<u8>) -> Option<Vec<u8>> {
        let has_expired = |entry: EntryView<'_>| {
            !is_permanent(&entry)
                && TenantId::new(entry.tenant).is_ok_and(|tenant| self.has_ended(&tenant, seq))
                && !entry.payloads().any(|payload| self.has_key(&payload.commitment))
        };
        (!self.has_expiry || !EntryView::parse(&leaf).is_ok_and(has_expired)).then_some(leaf)
    }

    /// An entry whose payload was spared stays listed, or a search for a person's data could not find and erase it.
    fn has_key(&self, commitment: &Hash) -> bool {
        let db = &self.view.db;
        let key =
            payloads::key_row(db, commitment).and_then(|row| crate::store::wrapped_keys::get(db, commitment, &row));
        !matches!(key, Ok(None))
    }

    fn has_ended(&self, tenant: &TenantId, seq: Seq) -> bool {
        let state = self.view.as_ref();
        expired_ranges(state, tenant).iter().any(|range| range.contains(&seq.0))
            && !is_held(state, tenant, seq.0..seq.0 + 1)
    }
}
