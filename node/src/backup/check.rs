//! The leader's periodic check: could the backup restore everything that was shipped?

use std::collections::{BTreeMap, BTreeSet};

use assent_ledger::hash::Hash;

use super::copies::{self, Copy};
use super::log::{self, Piece};
use super::plan::{Condition, CopyState, Inventory};
use super::scrub::{Object, Scrubber};
use super::vault::{OVERHEAD_BYTES, Vault, WrittenUnder};
use super::{BackupError, unless_outage};
use crate::support::runtime::run_blocking;

/// The result of a check.
#[derive(Default)]
pub struct Report {
    /// The input of the retention policy.
    pub inventory: Inventory,
    /// The copies whose index files are readable.
    pub copies: Vec<Copy>,
    /// The parts in the directory.
    pub parts: Vec<Hash>,
    /// Bytes of the log pieces that a restore reads after the newest copy, including one that begins before it.
    pub log_bytes: u64,
    /// The first loss or damage that the check before had not found.
    pub new_fault: Option<String>,
    /// Why the backup is broken as it stands.
    pub defect: Option<String>,
}

impl Report {
    /// The parts that no copy uses once the copies in `deleted` are gone.
    pub fn unused_parts(&self, deleted: &[u64]) -> Vec<Hash> {
        let kept = self.copies.iter().filter(|copy| !deleted.contains(&copy.index()));
        let used: BTreeSet<_> = kept.flat_map(|copy| copy.parts().map(|(part, _)| *part)).collect();
        self.parts.iter().copied().filter(|part| !used.contains(part)).collect()
    }
}

/// State that one leader carries from check to check.
#[derive(Default)]
pub struct Checker {
    scrubber: Scrubber,
    /// The condition of each copy at the last check.
    conditions: BTreeMap<u64, Condition>,
}

impl Checker {
    /// Checks that the directory restores the Raft entries up to `shipped`.
    pub async fn check(&mut self, vault: &Vault, shipped: u64) -> Result<Report, BackupError> {
        // Index files first: a copy that is completed meanwhile must not appear without its parts.
        let mut found = Vec::new();
        for index in copies::indexes(vault).await? {
            found.push((index, unless_outage(copies::read(vault, index).await)?));
        }
        let parts = vault.list(copies::PARTS, |name| name.parse::<Hash>().ok()).await?;
        let pieces = vault.list(log::DIRECTORY, Piece::parse).await?;
        let listing = parts.iter().map(|(part, stat)| (Object::Part(*part), *stat));
        let listing = listing.chain(pieces.iter().map(|(piece, stat)| (Object::Piece(*piece), *stat)));
        self.scrubber.scrub(vault, listing).await?;

        let mut report = run_blocking(|| self.assess(found, pieces.iter().map(|(piece, _)| *piece), shipped));
        report.parts = parts.into_iter().map(|(part, _)| part).collect();
        let copied = report.inventory.copies.last().map_or(0, |copy| copy.index);
        report.log_bytes = pieces.iter().filter(|(piece, _)| piece.last > copied).map(|(_, stat)| stat.length).sum();
        Ok(report)
    }

    /// The key of a log piece, once a check has read it.
    pub fn key_of(&self, piece: Piece) -> Option<WrittenUnder> {
        self.scrubber.key(Object::Piece(piece))
    }

    /// Forgets a copy that was deleted on purpose.
    pub fn forget(&mut self, index: u64) {
        self.conditions.remove(&index);
    }

    fn assess(
        &mut self,
        found: Vec<(u64, Result<Copy, BackupError>)>,
        pieces: impl Iterator<Item = Piece>,
        shipped: u64,
    ) -> Report {
        let mut report = Report::default();
        (report.inventory.pieces, report.inventory.damaged_pieces) =
            pieces.partition(|piece| self.scrubber.damage(Object::Piece(*piece)).is_none());
        let mut before = std::mem::take(&mut self.conditions);
        let newest = found.last().map(|(index, _)| *index);
        for (index, copy) in found {
            let damage = copy.as_ref().map_or_else(|error| Some(error.to_string()), |copy| self.damage(copy));
            let (condition, fault) = match (damage, self.gap(&report.inventory, index, shipped)) {
                (Some(why), _) => (Condition::Damaged, Some(format!("copy {index} is damaged: {why}"))),
                (None, Some(why)) => (Condition::Stranded, Some(format!("the log after copy {index} {why}"))),
                (None, None) => (Condition::Sound, None),
            };
            // A gap that an earlier leader has bridged with a newer copy is no news.
            if condition < before.remove(&index).unwrap_or(Condition::Stranded) {
                report.new_fault = report.new_fault.or(fault.clone());
            }
            if condition == Condition::Damaged || Some(index) == newest {
                report.defect = fault.or(report.defect);
            }
            self.conditions.insert(index, condition);
            report.inventory.copies.push(CopyState {
                index,
                time: copy.as_ref().ok().map(|copy| copy.time),
                condition,
            });
            report.copies.extend(copy.ok());
        }
        if let Some(index) = before.keys().next_back() {
            report.new_fault = Some(format!("copy {index} is missing"));
        }
        if newest.is_none() {
            report.defect = Some("the directory has no copy of the store".to_owned());
        }
        report
    }

    fn damage(&self, copy: &Copy) -> Option<String> {
        copy.parts().find_map(|(part, bytes)| match self.scrubber.length(Object::Part(*part)) {
            None => Some(format!("{} is missing", copies::part_name(part))),
            Some(length) if length != bytes + OVERHEAD_BYTES => {
                Some(format!("{} has {length} bytes instead of {}", copies::part_name(part), bytes + OVERHEAD_BYTES))
            }
            Some(_) => self.scrubber.damage(Object::Part(*part)).map(str::to_owned),
        })
    }

    /// Describes the first gap after a copy. Later pieces than `shipped` may be in flight, so they are not judged.
    fn gap(&self, inventory: &Inventory, copy: u64, shipped: u64) -> Option<String> {
        let reach = log::reach(&inventory.pieces, copy);
        if reach >= shipped {
            return None;
        }
        let first = reach + 1;
        let resumes = inventory.pieces.iter().find(|piece| piece.first > first);
        let last = resumes.map_or(shipped, |piece| piece.first - 1);
        let damaged = inventory.damaged_pieces.iter().find(|piece| (piece.first..=piece.last).contains(&first));
        let cause = damaged.and_then(|piece| self.scrubber.damage(Object::Piece(*piece)));
        Some(format!("lacks Raft entries {first} to {last}{}", cause.map(|why| format!(": {why}")).unwrap_or_default()))
    }
}
