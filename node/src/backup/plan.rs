//! The retention policy, as one pure function: when a new copy is due, and which copies and log pieces are deleted.

use std::time::Duration;

use assent_ledger::ids::Time;

use super::limits::COPIES_KEPT;
use super::log::Piece;

/// The condition of a copy, from worst to best.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Condition {
    /// Its index file or one of its parts is missing or unreadable.
    Damaged,
    /// It is intact, but the log after it has a gap: a restore from it loses entries.
    Stranded,
    /// It restores everything that was shipped.
    Sound,
}

/// A copy as the last check found it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CopyState {
    /// Index of the last Raft entry that it contains.
    pub index: u64,
    /// When it was begun; `None` when its index file is unreadable.
    pub time: Option<Time>,
    /// Its condition.
    pub condition: Condition,
}

/// The contents of the backup directory.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Inventory {
    /// The copies, oldest first.
    pub copies: Vec<CopyState>,
    /// The log pieces with no known damage, in order.
    pub pieces: Vec<Piece>,
    /// The log pieces that are unreadable.
    pub damaged_pieces: Vec<Piece>,
    /// Whether a copy was lost or got worse since the newest one was begun.
    pub degraded: bool,
}

/// Why a new copy is due.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    /// There is no copy, or something is missing or damaged.
    Repair,
    /// The newest copy is older than `backup.copy_hours`.
    Age,
    /// The log after the newest copy has reached `backup.copy_log_bytes`.
    Size,
    /// The newest copy may hold erased data, or an erasure has deleted the older copy.
    Erasure,
    /// A copy or a log piece is under a previous storage key.
    Rotation,
}

/// The leader's next step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Plan {
    /// Write a new copy. Nothing is deleted until a later check has found it sound.
    Copy(Reason),
    /// Delete these, and then the parts that no remaining copy uses.
    Delete {
        /// Indexes of copies.
        copies: Vec<u64>,
        /// Log pieces.
        pieces: Vec<Piece>,
    },
}

impl Plan {
    /// Whether the newest copy is sound, and no copy or log piece waits to be deleted.
    pub fn is_idle(&self) -> bool {
        matches!(self, Plan::Delete { copies, pieces } if copies.is_empty() && pieces.is_empty())
    }
}

/// Decides the next step. It is called after every check during which no copy was being written.
pub fn plan(inventory: &Inventory, now: Time, copy_every: Duration) -> Plan {
    let newest = inventory.copies.last().filter(|copy| copy.condition == Condition::Sound);
    let Some(newest) = newest.filter(|_| !inventory.degraded) else { return Plan::Copy(Reason::Repair) };
    if newest.time.is_none_or(|time| Duration::from_micros(now.0.saturating_sub(time.0)) >= copy_every) {
        return Plan::Copy(Reason::Age);
    }
    // A stranded copy is a better fallback than none. Every sound copy is newer than every stranded one.
    let intact = inventory.copies.iter().rev().filter(|copy| copy.condition != Condition::Damaged);
    let kept: Vec<u64> = intact.take(COPIES_KEPT).map(|copy| copy.index).collect();
    let oldest = kept.last().copied().unwrap_or(newest.index);
    let covered = inventory.pieces.iter().filter(|piece| piece.last <= oldest);
    Plan::Delete {
        copies: inventory.copies.iter().map(|copy| copy.index).filter(|index| !kept.contains(index)).collect(),
        pieces: covered.chain(&inventory.damaged_pieces).copied().collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::Condition::{Damaged, Sound, Stranded};
    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);

    /// Copies at the indexes 10, 20, …, and a piece that ends at each.
    fn inventory(conditions: &[Condition]) -> Inventory {
        let copy =
            |(index, condition): (u64, &Condition)| CopyState { index, time: Some(Time(0)), condition: *condition };
        let copies: Vec<_> = (10..).step_by(10).zip(conditions).map(copy).collect();
        let pieces = copies.iter().map(|copy| Piece { first: copy.index - 9, last: copy.index }).collect();
        Inventory { copies, pieces, ..Inventory::default() }
    }

    #[test]
    fn nothing_is_deleted_until_the_newest_copy_is_sound_and_losses_are_replaced() {
        for conditions in [&[][..], &[Damaged], &[Stranded], &[Sound, Damaged], &[Sound, Damaged, Damaged]] {
            assert_eq!(plan(&inventory(conditions), Time(0), HOUR), Plan::Copy(Reason::Repair), "{conditions:?}");
        }
        let degraded = Inventory { degraded: true, ..inventory(&[Damaged, Sound]) };
        assert_eq!(plan(&degraded, Time(0), HOUR), Plan::Copy(Reason::Repair));
        assert_eq!(plan(&inventory(&[Sound]), Time(3_600_000_000), HOUR), Plan::Copy(Reason::Age));
    }

    #[test]
    fn a_damaged_copy_never_displaces_an_intact_one() {
        for (conditions, copies, covered) in [
            (&[Sound, Sound, Sound][..], vec![10], 2),
            (&[Sound, Damaged, Sound], vec![20], 1),
            (&[Stranded, Sound], vec![], 1),
            (&[Damaged, Sound], vec![10], 2),
        ] {
            let inventory = inventory(conditions);
            let pieces = inventory.pieces[..covered].to_vec();
            assert_eq!(plan(&inventory, Time(0), HOUR), Plan::Delete { copies, pieces }, "{conditions:?}");
        }
    }
}
