//! Reads parts and log pieces back to find damage, with a fixed budget per check.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use assent_ledger::hash::Hash;
use futures::{StreamExt, stream};

use super::limits::{READ_AHEAD, SCRUB_BYTES, SCRUB_FILES};
use super::log::Piece;
use super::medium::Stat;
use super::vault::{Vault, WrittenUnder};
use super::{BackupError, copies, unless_outage};
use crate::support::runtime::run_blocking;

/// A file that is read back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Object {
    /// A part of a copy.
    Part(Hash),
    /// A piece of the log.
    Piece(Piece),
}

/// The result of the last read of a file, most urgent first.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Verdict {
    /// Its length or modification time has changed, which no healthy file's does.
    Changed,
    /// It was unreadable, for this reason. It is read again, because the error may be transient.
    Damaged(String),
    Unread,
    Intact(WrittenUnder),
}

/// This leader's knowledge of each file.
#[derive(Default)]
pub struct Scrubber {
    files: BTreeMap<Object, (Stat, Verdict)>,
    /// The file that the rotation read last.
    cursor: Option<Object>,
}

impl Scrubber {
    /// Takes a new listing, and reads the most urgent files and the next ones in the rotation.
    pub async fn scrub(
        &mut self,
        vault: &Vault,
        listing: impl Iterator<Item = (Object, Stat)>,
    ) -> Result<(), BackupError> {
        let read = |object: Object| async move {
            let name = match object {
                Object::Part(part) => copies::part_name(&part),
                Object::Piece(piece) => piece.name(),
            };
            // Decryption authenticates the content and the name.
            (object, vault.get_with_key(&name).await.map(|(_, key)| key))
        };
        let mut reads = stream::iter(run_blocking(|| self.select(listing))).map(read).buffered(READ_AHEAD);
        while let Some((object, read)) = reads.next().await {
            let read = unless_outage(read)?;
            if let Some((_, verdict)) = self.files.get_mut(&object) {
                *verdict = read.map_or_else(|error| Verdict::Damaged(error.to_string()), Verdict::Intact);
            }
        }
        Ok(())
    }

    fn select(&mut self, listing: impl Iterator<Item = (Object, Stat)>) -> Vec<Object> {
        let mut before = std::mem::take(&mut self.files);
        for (object, stat) in listing {
            let verdict = match before.remove(&object) {
                Some((known, verdict)) if known == stat => verdict,
                Some(_) => Verdict::Changed,
                None => Verdict::Unread,
            };
            self.files.insert(object, (stat, verdict));
        }
        let mut urgent: Vec<_> =
            self.files.iter().filter(|(_, (_, verdict))| !matches!(verdict, Verdict::Intact(_))).collect();
        // Newest first: a new leader then begins with what was modified while no leader was checking.
        urgent.sort_by_key(|&(_, (stat, verdict))| (verdict, Reverse(stat.modified)));
        let mut selected = within_budget(urgent.into_iter());
        let done = self.files.keys().take_while(|object| Some(**object) <= self.cursor).count();
        let rotation = within_budget(self.files.iter().skip(done).chain(self.files.iter().take(done)));
        self.cursor = rotation.last().copied();
        selected.extend(rotation);
        selected.sort();
        selected.dedup();
        selected
    }

    /// The length of a file; `None` when it is missing.
    pub fn length(&self, object: Object) -> Option<u64> {
        self.files.get(&object).map(|(stat, _)| stat.length)
    }

    /// The key of a file, once it has been read.
    pub fn key(&self, object: Object) -> Option<WrittenUnder> {
        match self.files.get(&object) {
            Some((_, Verdict::Intact(key))) => Some(*key),
            _ => None,
        }
    }

    /// Why a file is unreadable, if it is known to be.
    pub fn damage(&self, object: Object) -> Option<&str> {
        match self.files.get(&object) {
            Some((_, Verdict::Damaged(why))) => Some(why),
            _ => None,
        }
    }
}

/// The first files of a queue. The last one may exceed the byte budget, so that no file is too large ever to be read.
fn within_budget<'a>(queue: impl Iterator<Item = (&'a Object, &'a (Stat, Verdict))>) -> Vec<Object> {
    let mut bytes = 0u64;
    let affordable = queue.take(SCRUB_FILES).take_while(|(_, (stat, _))| {
        let has_budget = bytes < SCRUB_BYTES;
        bytes = bytes.saturating_add(stat.length);
        has_budget
    });
    affordable.map(|(object, _)| *object).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn a_check_reads_a_bounded_amount_changed_files_first_and_all_in_turn() {
        let object = |index| Object::Piece(Piece { first: index, last: index });
        for (length, per_check) in [(1, SCRUB_FILES), (SCRUB_BYTES, 1)] {
            let stat = Stat { length, modified: None };
            let listing = || (0..1000).map(|index| (object(index), stat));
            let (mut scrubber, mut read) = (Scrubber::default(), BTreeSet::new());
            for _ in 0..1000usize.div_ceil(per_check) {
                let selected = scrubber.select(listing());
                assert!(selected.len() <= 2 * per_check);
                read.extend(selected);
            }
            assert_eq!(read.len(), 1000);
            let truncated = listing().take(999).chain([(object(999), Stat { length: 0, ..stat })]);
            assert!(scrubber.select(truncated).contains(&object(999)));
        }
    }
}
