//! Compares receipts with an export, evidence or a report, which has only some entries.
//!
//! Two signed entries cannot be of one history if they have the same position, in the ledger or in a tenant's chain, or if those positions and
//! their times are in different orders.

use std::collections::BTreeMap;

use assent_ledger::endorse::Keyring;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Origin, Time};
use assent_ledger::receipt::Receipt;

use super::{Receipts, each_line, keep_first, unverified};
use crate::VerifyError;
use crate::finding::{Finding, Kind};

impl Receipts {
    /// Reads the times and tenants of the receipts' entries.
    pub fn index(&mut self, origin: &Origin) -> Result<(), VerifyError> {
        let places = self.places();
        for (file, path) in self.files.iter().enumerate() {
            each_line(path, |line, bytes| {
                if let (Some(index), Ok(receipt)) = (places.get(&(file, line)), Receipt::parse(bytes))
                    && let (Some(claim), Ok(entry)) =
                        (self.claims.get_mut(*index), EntryView::parse(receipt.leaf.as_bytes()))
                    && entry.origin == origin.as_str()
                {
                    claim.time = Some(entry.time);
                    self.by_tenant
                        .entry(entry.tenant.to_owned())
                        .or_default()
                        .insert(entry.tseq.0, (*index, entry.tprev));
                }
                Ok(())
            })?;
        }
        Ok(())
    }

    pub fn count(&self) -> u64 {
        self.claims.len() as u64
    }

    /// The index of each claim, by file and line.
    fn places(&self) -> BTreeMap<(usize, usize), usize> {
        self.claims.iter().enumerate().map(|(index, claim)| ((claim.file, claim.line), index)).collect()
    }

    /// Compares those at a position with its leaf hash.
    pub fn meet_hash(&mut self, seq: u64, hash: &Hash) {
        let first = self.claims.partition_point(|claim| claim.seq < seq);
        for claim in self.claims.iter_mut().skip(first).take_while(|claim| claim.seq == seq) {
            claim.found = Some(claim.leaf == *hash && claim.found != Some(false));
        }
    }

    /// An entry beyond an archive's end cannot be older than its last seal.
    pub fn meet_end(&mut self, size: u64, sealed: Time) {
        let later = self.claims.iter_mut().filter(|claim| claim.seq >= size);
        later.filter(|claim| claim.time.is_some_and(|time| time < sealed)).for_each(|claim| claim.found = Some(false));
    }

    /// Compares an entry with its neighbours among the receipts. If any receipt of one history is out of order with it, a neighbour is.
    pub fn meet(&mut self, entry: &EntryView<'_>, hash: &Hash) {
        let (seq, tseq, claims) = (entry.seq.0, entry.tseq.0, &self.claims);
        let earlier = claims.partition_point(|claim| claim.seq < seq).checked_sub(1);
        let later = Some(claims.partition_point(|claim| claim.seq <= seq));
        let time_of = |index: &usize| claims.get(*index).and_then(|claim| claim.time);
        let mut conflicts = Vec::from_iter(earlier.filter(|it| time_of(it).is_some_and(|time| time > entry.time)));
        conflicts.extend(later.filter(|it| time_of(it).is_some_and(|time| time < entry.time)));
        if let Some(own) = self.by_tenant.get(entry.tenant) {
            let before = own.range(..tseq).next_back();
            for (position, (index, tprev)) in before.into_iter().chain(own.range(tseq..).take(2)) {
                let Some(claim) = claims.get(*index) else { continue };
                let is_consistent = claim.seq.cmp(&seq) == position.cmp(&tseq)
                    && (position.checked_add(1) != Some(tseq) || entry.tprev == claim.leaf)
                    && (tseq.checked_add(1) != Some(*position) || tprev == hash);
                conflicts.extend((!is_consistent).then_some(*index));
            }
        }
        for index in conflicts {
            self.claims.get_mut(index).into_iter().for_each(|claim| claim.found = Some(false));
        }
        self.meet_hash(seq, hash);
    }

    /// Verifies the signatures of those that were compared or belong to another ledger. Returns the confirmed positions.
    pub fn finish_excerpt(&self, keyring: &Keyring) -> Result<(Vec<u64>, Vec<Finding>), VerifyError> {
        let (places, mut confirmed, mut findings) = (self.places(), Vec::new(), Vec::new());
        for (file, path) in self.files.iter().enumerate() {
            each_line(path, |line, bytes| {
                let claim = places.get(&(file, line)).and_then(|index| self.claims.get(*index));
                let Some(claim) = claim.filter(|claim| claim.found.is_some() || claim.time.is_none()) else {
                    return Ok(());
                };
                let finding = match Receipt::parse(bytes).and_then(|it| it.verify_with(keyring)) {
                    Err(error) => unverified(claim.seq, &error),
                    Ok(_) if claim.found == Some(true) => {
                        confirmed.push(claim.seq);
                        return Ok(());
                    }
                    Ok(_) => {
                        let detail = format!(
                            "the signed receipt for entry {} contradicts the entries here, or the archive",
                            claim.seq
                        );
                        Finding::new(Kind::ReceiptContradicts, claim.seq, detail)
                    }
                };
                keep_first(
                    &mut findings,
                    Finding { detail: format!("{}:{line}: {}", path.display(), finding.detail), ..finding },
                );
                Ok(())
            })?;
        }
        Ok((confirmed, findings))
    }
}
