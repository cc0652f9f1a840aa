//! Committed Raft entries in the backup. Entries are the same on every leader, so that pieces may overlap after a change of leader.

use assent_kernel::codec::{Reader, Writer};
use assent_kernel::command::Batch;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Time, TreeSize};
use openraft::EntryPayload;

use super::BackupError;
use super::vault::{OVERHEAD_BYTES, Vault};
use crate::store::Store;
use crate::store::replication::codec::{put_entry, take_entry};
use crate::store::replication::types::Entry;

/// The format with a count and the entries.
const VERSION: u8 = 1;
/// The format that appends a [`Head`]: index and size, eight bytes each, and the root.
const CHAINED_VERSION: u8 = 2;
/// The first kernel version with that format. Until it is active, nodes may be rolled back to a release that cannot read it.
pub const CHAINED_SINCE_KERNEL: u32 = 13;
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

/// The ledger's size and root after a Raft entry. The root chains a piece to all earlier pieces and to the genesis.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Head {
    pub index: u64,
    pub size: TreeSize,
    pub root: Hash,
}

impl Head {
    /// The head after a store's last applied entry.
    pub fn of(store: &Store) -> Self {
        let progress = store.progress().borrow().clone();
        Head { index: progress.applied_index, size: progress.size, root: progress.root }
    }
}

/// The contents of a piece.
pub struct Contents {
    pub entries: Vec<Entry>,
    /// The head at the end of the shipment, which may consist of several pieces.
    pub head: Option<Head>,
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
pub async fn put(vault: &Vault, entries: &[Entry], head: Option<Head>) -> Result<Option<(Piece, u64)>, BackupError> {
    let (Some(first), Some(last)) = (entries.first(), entries.last()) else { return Ok(None) };
    let mut w = Writer::versioned(if head.is_some() { CHAINED_VERSION } else { VERSION });
    w.count(entries.len());
    entries.iter().for_each(|entry| put_entry(&mut w, entry));
    if let Some(head) = head {
        w.u64(head.index);
        w.u64(head.size.0);
        w.fixed(head.root.as_bytes());
    }
    let piece = Piece { first: first.log_id.index, last: last.log_id.index };
    let content = w.finish();
    vault.put(&piece.name(), &content).await?;
    Ok(Some((piece, content.len() as u64 + OVERHEAD_BYTES)))
}

/// Reads a piece.
pub async fn get(vault: &Vault, piece: Piece) -> Result<Contents, BackupError> {
    let name = piece.name();
    let bytes = vault.get(&name).await?;
    let version = if bytes.first() == Some(&CHAINED_VERSION) { CHAINED_VERSION } else { VERSION };
    let read = || {
        let mut r = Reader::versioned(&bytes, "a log segment", version)?;
        let count = r.count("entries", ENTRIES_MAX)?;
        let entries = (0..count).map(|_| take_entry(&mut r)).collect::<Result<Vec<_>, _>>()?;
        let head = match version {
            CHAINED_VERSION => {
                Some(Head { index: r.u64("index")?, size: TreeSize(r.u64("size")?), root: r.hash("root")? })
            }
            _ => None,
        };
        r.finish()?;
        Ok(Contents { entries, head })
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
