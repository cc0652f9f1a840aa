//! Committed Raft entries in the backup. Entries are the same on every leader, so that pieces may overlap after a change of leader.

use assent_kernel::codec::{Reader, Writer};
use assent_kernel::command::Batch;
use assent_ledger::ids::Time;
use openraft::EntryPayload;

use super::BackupError;
use super::vault::{OVERHEAD_BYTES, Vault};
use crate::store::replication::codec::{put_entry, take_entry};
use crate::store::replication::types::Entry;

const VERSION: u8 = 1;
/// The directory of the pieces.
pub const DIRECTORY: &str = "log";
/// Most entries in a piece.
const ENTRIES_MAX: usize = 1 << 20;

/// A piece of the log: the indexes of its first and its last entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Piece {
    /// Index of the first entry.
    pub first: u64,
    /// Index of the last entry.
    pub last: u64,
}

impl Piece {
    /// The name of its file.
    pub fn name(self) -> String {
        format!("{DIRECTORY}/{:020}-{:020}", self.first, self.last)
    }

    /// Parses the name of a file in the directory.
    pub fn parse(name: &str) -> Option<Self> {
        let (first, last) = name.split_once('-')?;
        Some(Piece { first: first.parse().ok()?, last: last.parse().ok()? })
    }
}

/// The pieces that are there, in their order.
pub async fn pieces(vault: &Vault) -> Result<Vec<Piece>, BackupError> {
    vault.names(DIRECTORY, Piece::parse).await
}

/// The pieces that begin at or after an entry.
pub async fn pieces_from(vault: &Vault, first: u64) -> Result<Vec<Piece>, BackupError> {
    vault.names_after(DIRECTORY, format!("{first:020}"), Piece::parse).await
}

/// The last entry that a copy of the store and the log after it reach without a gap.
pub fn reach(pieces: &[Piece], copied: u64) -> u64 {
    pieces
        .iter()
        .fold(copied, |last, piece| if piece.first <= last.saturating_add(1) { last.max(piece.last) } else { last })
}

/// The times of an entry's commands.
pub fn times(entry: &Entry) -> Vec<Time> {
    let EntryPayload::Normal(batch) = &entry.payload else { return Vec::new() };
    let commands = Batch::decode(&batch.bytes).map(|batch| batch.commands).unwrap_or_default();
    commands.iter().map(|command| command.stamp.time).collect()
}

/// Writes entries that follow each other; returns their piece and its length in bytes.
pub async fn put(vault: &Vault, entries: &[Entry]) -> Result<Option<(Piece, u64)>, BackupError> {
    let (Some(first), Some(last)) = (entries.first(), entries.last()) else { return Ok(None) };
    let mut w = Writer::versioned(VERSION);
    w.count(entries.len());
    entries.iter().for_each(|entry| put_entry(&mut w, entry));
    let piece = Piece { first: first.log_id.index, last: last.log_id.index };
    let content = w.finish();
    vault.put(&piece.name(), &content).await?;
    Ok(Some((piece, content.len() as u64 + OVERHEAD_BYTES)))
}

/// Reads a piece.
pub async fn get(vault: &Vault, piece: Piece) -> Result<Vec<Entry>, BackupError> {
    let name = piece.name();
    let bytes = vault.get(&name).await?;
    let read = || {
        let mut r = Reader::versioned(&bytes, "a log segment", VERSION)?;
        let count = r.count("entries", ENTRIES_MAX)?;
        let entries = (0..count).map(|_| take_entry(&mut r)).collect::<Result<Vec<_>, _>>()?;
        r.finish()?;
        Ok(entries)
    };
    read().map_err(|error: assent_kernel::codec::CodecError| BackupError::Malformed { name, reason: error.to_string() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pieces_may_overlap_and_leave_no_gap() {
        let piece = |first, last| Piece { first, last };
        assert_eq!(reach(&[], 5), 5);
        assert_eq!(reach(&[piece(1, 4), piece(3, 7), piece(6, 9), piece(10, 10)], 5), 10);
        assert_eq!(reach(&[piece(7, 9)], 5), 5, "right after the copy");
        assert_eq!(reach(&[piece(1, 7), piece(9, 9)], 5), 7, "in between");
        assert_eq!(reach(&[piece(1, 2), piece(4, 6)], 5), 6, "a gap before the copy does no harm");
    }
}
