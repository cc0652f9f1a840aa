//! Erasure in the backup: a pure amendment of the retention plan, which replaces the copies and log pieces that may hold erased data.
//!
//! Only the last erasure is known, so every copy from before it counts as holding an erasure as old as the copy. Such a copy is replaced
//! after one batch time and deleted after two. With the margin below, erased data stays for three batch times at most.

use std::time::Duration;

use assent_ledger::ids::Time;

use super::plan::{CopyState, Inventory, Plan, Reason};
use crate::store::erasure::Erasure;

/// The backup's contents as of the last erasure.
pub struct Remains<'a> {
    pub inventory: &'a Inventory,
    /// Whether there are parts that no copy uses.
    pub has_unused_parts: bool,
    pub erasure: Erasure,
    /// `erasure.within_minutes` divided by four.
    pub batch: Duration,
}

impl Remains<'_> {
    fn batches_after(&self, time: Time, count: u64) -> Time {
        Time(time.0.saturating_add(count * self.batch.as_micros() as u64))
    }

    /// Whether neither the copy nor the log that it needs holds erased data.
    fn is_clean(&self, copy: &CopyState) -> bool {
        let old_log = self.inventory.pieces.iter().filter(|piece| piece.first <= self.erasure.index);
        let old_end = old_log.map(|piece| piece.last).fold(self.erasure.index, u64::max);
        // The margin covers an erasure that was applied after the copy's tables were rewritten.
        copy.index >= old_end && copy.time >= Some(self.batches_after(self.erasure.time, 1))
    }

    /// Adds to a plan that found the newest copy sound. `applied` is the index of the leader's last applied entry.
    pub fn amend(&self, plan: Plan, now: Time, applied: u64) -> Plan {
        let (Plan::Delete { copies, pieces }, Some((newest, older))) = (&plan, self.inventory.copies.split_last())
        else {
            return plan;
        };
        let has_age = |copy: &CopyState, batches| copy.time.is_none_or(|time| self.batches_after(time, batches) <= now);
        let expired =
            older.iter().filter(|copy| !copies.contains(&copy.index) && !self.is_clean(copy) && has_age(copy, 2));
        // The next plan deletes the log that these copies needed.
        let copies: Vec<u64> = copies.iter().copied().chain(expired.map(|copy| copy.index)).collect();
        // Deleting comes first: under constant erasures another copy is always due.
        let deletes = !copies.is_empty() || !pieces.is_empty() || self.has_unused_parts;
        let lacks_fallback = older.is_empty() && applied > newest.index;
        if !deletes && has_age(newest, 1) && (lacks_fallback || !self.is_clean(newest)) {
            return Plan::Copy(Reason::Erasure);
        }
        Plan::Delete { copies, pieces: pieces.clone() }
    }

    /// The time up to which nothing erased is left; `None` while files wait to be deleted.
    pub fn clean_to(&self) -> Option<Time> {
        let Inventory { copies, pieces, damaged_pieces, .. } = self.inventory;
        let oldest = copies.first()?;
        if self.has_unused_parts || !damaged_pieces.is_empty() || pieces.iter().any(|piece| piece.last <= oldest.index)
        {
            return None;
        }
        if copies.iter().all(|copy| self.is_clean(copy)) {
            return Some(self.erasure.time);
        }
        let before_oldest = oldest.time?.0.saturating_sub(self.batch.as_micros() as u64);
        Some(Time(before_oldest.min(self.erasure.time.0.saturating_sub(1))))
    }
}

#[cfg(test)]
mod tests {
    use super::super::log::Piece;
    use super::super::plan::{Condition, plan};
    use super::*;

    const MINUTE: u64 = 60_000_000;

    /// Plays the leader's checks, one a minute, with a batch time of 15 minutes. Returns how long erased data stayed at most, in minutes,
    /// the number of copies written, and the number kept in the end.
    fn play(erases: impl Fn(u64) -> bool, is_busy: bool) -> (u64, usize, usize) {
        let sound = |index, minute| CopyState { index, time: Some(Time(minute * MINUTE)), condition: Condition::Sound };
        let mut inventory = Inventory { copies: vec![sound(0, 0)], ..Inventory::default() };
        let (mut applied, mut erasures, mut longest, mut written) = (0, Vec::new(), 0, 0);
        for minute in 1..600 {
            let now = Time(minute * MINUTE);
            if is_busy || erases(minute) {
                applied += 1;
                inventory.pieces.push(Piece { first: applied, last: applied });
            }
            erasures.extend(erases(minute).then_some(Erasure { index: applied, time: now }));
            let Some(&erasure) = erasures.last() else { continue };
            let remains =
                Remains { inventory: &inventory, has_unused_parts: false, erasure, batch: Duration::from_secs(900) };
            let first =
                inventory.pieces.first().map_or(u64::MAX, |piece| piece.first - 1).min(inventory.copies[0].index);
            for held in erasures.iter().filter(|erasure| erasure.index > first) {
                longest = longest.max(minute - held.time.0 / MINUTE);
                assert!(remains.clean_to() < Some(held.time));
            }
            match remains.amend(plan(&inventory, now, Duration::from_secs(86_400)), now, applied) {
                Plan::Copy(_) => {
                    inventory.copies.retain(|copy| copy.index != applied);
                    inventory.copies.push(sound(applied, minute));
                    written += 1;
                }
                Plan::Delete { copies, pieces } => {
                    inventory.copies.retain(|copy| !copies.contains(&copy.index));
                    inventory.pieces.retain(|piece| !pieces.contains(piece));
                }
            }
        }
        (longest, written, inventory.copies.len())
    }

    #[test]
    fn erased_data_leaves_in_time_with_a_bounded_number_of_copies() {
        for is_busy in [false, true] {
            for at in [1, 14, 100] {
                let (longest, written, kept) = play(|minute| minute == at, is_busy);
                assert!(longest <= 45 && written <= 3, "{is_busy} {at}: {longest} {written}");
                assert!(!is_busy || kept == 2, "the fallback copy comes back");
            }
            let (longest, written, _) = play(|_| true, is_busy);
            assert!(longest <= 45 && written <= 600 / 15, "{is_busy}: {longest} {written}");
        }
    }
}
