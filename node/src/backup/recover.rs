//! Reads a backup into an empty store: the newest intact copy, then the log as far as it has no gap.

use std::sync::Arc;

use assent_ledger::archive::ledger_prefix;
use assent_ledger::ids::{Origin, Time, TreeSize};
use assent_storage::Location;
use futures::{Stream, StreamExt, stream};

use super::limits::READ_AHEAD;
use super::log::{self, Contents, Head, Piece};
use super::medium::Medium;
use super::pending::Pending;
use super::source::{Recovered, apply, install, last_time};
use super::stop::{Halt, Stop};
use super::vault::Vault;
use super::{BackupError, copies, unless_outage};
use crate::config::storage_key::StorageKey;
use crate::store::Store;
use crate::store::snapshot::SnapshotError;

/// Restores the newest lineage that has a copy.
pub async fn from_backup(
    from: &Location,
    origin: &Origin,
    key: &StorageKey,
    store: &Arc<Store>,
    stop: Stop,
) -> Result<Recovered, BackupError> {
    let medium = Medium::open(from, &Pending::default()).await?;
    let lineages = medium.numbered(&ledger_prefix(origin)).await?;
    let mut warnings = Vec::new();
    // The last lineage may have ended before its first copy was complete.
    for lineage in lineages.into_iter().rev() {
        let vault = Vault::new(medium.clone(), origin, lineage, key);
        let indexes = copies::indexes(&vault).await?;
        let Some(&newest) = indexes.last() else {
            warnings.push(format!("lineage {lineage} has no copy, so none of its entries are restored"));
            continue;
        };
        let copied = install_copy(&vault, &copies_before(&vault, indexes, stop).await?, store, &mut warnings).await?;
        let size = Head::of(store).size;
        // A copy records when it was begun, and may contain later entries.
        if stop.is_passed(size, last_time(store)) {
            let halt = Some(Halt::Passed(stop.at_size(size.0.saturating_sub(1))));
            return Ok(Recovered { halt, ..Recovered::default() });
        }
        let pieces = log::pieces(&vault).await?;
        let (next, halt) = replay(&vault, &pieces, copied + 1, stop, store, &mut warnings).await?;
        let end = pieces.iter().map(|piece| piece.last).fold(newest, u64::max);
        let has_gap = halt.is_none() && next <= end;
        let loss = if has_gap { Some(describe_loss(&vault, &pieces, next, end, store).await?) } else { None };
        let open_end = (!has_gap && stop == Stop::default()).then_some(vault);
        return Ok(Recovered { from_log: next - 1 - copied, warnings, loss, halt, open_end });
    }
    Err(BackupError::Lacks(format!(
        "a copy of ledger {origin} in {}; specify the location that was configured as backup.directory or backup.url",
        medium.display("")
    )))
}

/// Applies the entries that were shipped since the backup was read.
pub async fn catch_up(vault: &Vault, store: &Arc<Store>, warnings: &mut Vec<String>) -> Result<(), BackupError> {
    let pieces = log::pieces(vault).await?;
    replay(vault, &pieces, Head::of(store).index + 1, Stop::default(), store, warnings).await?;
    Ok(())
}

/// Drops the copies from the first one that is past the stop.
async fn copies_before(vault: &Vault, indexes: Vec<u64>, stop: Stop) -> Result<Vec<u64>, BackupError> {
    if stop == Stop::default() {
        return Ok(indexes);
    }
    let mut usable = Vec::new();
    for index in indexes {
        if let Ok(copy) = unless_outage(copies::read(vault, index).await)?
            && stop.is_passed(TreeSize(copy.header.size), copy.time)
        {
            if usable.is_empty() {
                return Err(BackupError::Lacks(format!(
                    "a copy from before the stop: its oldest copy has {} entries and is from {}; choose a later stop",
                    copy.header.size, copy.time
                )));
            }
            break;
        }
        usable.push(index);
    }
    Ok(usable)
}

/// Installs the newest intact copy; returns its index.
async fn install_copy(
    vault: &Vault,
    indexes: &[u64],
    store: &Arc<Store>,
    warnings: &mut Vec<String>,
) -> Result<u64, BackupError> {
    let (mut damaged, mut unopened) = (Vec::new(), 0);
    for &index in indexes.iter().rev() {
        let attempt = async {
            let copy = copies::read(vault, index).await;
            unopened += usize::from(matches!(copy, Err(BackupError::Sealed(_))));
            let copy = copy?;
            tracing::info!(index, size = copy.header.size, "copy of the store found");
            install(store, copies::get(vault, &copy, store.snapshots()).await?).await
        };
        match unless_outage(attempt.await)? {
            Ok(()) => {
                warnings.extend(damaged.iter().map(|why| format!("{why}; fell back to the older copy {index}")));
                return Ok(index);
            }
            // An older copy does not help against a failure of the local disk.
            Err(
                error @ (BackupError::Io(_)
                | BackupError::Snapshot(SnapshotError::Io { .. } | SnapshotError::NoRoom { .. })),
            ) => {
                return Err(error);
            }
            Err(error) => damaged.push(format!("copy {index} is damaged: {error}")),
        }
    }
    if unopened == indexes.len() {
        return Err(BackupError::WrongKey);
    }
    Err(BackupError::Lacks(format!("an intact copy: {}", damaged.join("; "))))
}

/// Reads the pieces with entries from `first` on, in order. Reading ahead hides a bucket's latency.
fn fetch(
    vault: &Vault,
    pieces: &[Piece],
    first: u64,
) -> impl Stream<Item = (Piece, Result<Contents, BackupError>)> + Unpin {
    let wanted: Vec<Piece> = pieces.iter().copied().filter(|piece| piece.last >= first).collect();
    stream::iter(wanted).map(move |piece| async move { (piece, log::get(vault, piece).await) }).buffered(READ_AHEAD)
}

/// Applies the log from `next` up to the first gap or the stop; returns the index after the last applied entry.
async fn replay(
    vault: &Vault,
    pieces: &[Piece],
    mut next: u64,
    stop: Stop,
    store: &Arc<Store>,
    warnings: &mut Vec<String>,
) -> Result<(u64, Option<Halt>), BackupError> {
    let mut fetched = fetch(vault, pieces, next);
    while let Some((piece, contents)) = fetched.next().await {
        if piece.first > next {
            break;
        }
        if piece.last >= next {
            match unless_outage(contents)? {
                Ok(Contents { entries, head }) => {
                    let (after, halt) = apply(store, entries, next, stop).await?;
                    if halt.is_some() {
                        return Ok((after, halt));
                    }
                    next = after;
                    check_root(store, piece, head)?;
                }
                // An overlapping piece may have the same entries.
                Err(error) => warnings.push(error.to_string()),
            }
        }
    }
    Ok((next, None))
}

/// Fails unless the piece that was just applied has led to the root that its writer had.
fn check_root(store: &Store, piece: Piece, head: Option<Head>) -> Result<(), BackupError> {
    let own = Head::of(store);
    let Some(head) = head.filter(|head| head.index == piece.last && *head != own) else { return Ok(()) };
    let reason = format!(
        "it records root {} at size {}, but the restore reached root {} at size {}, so the backup mixes two histories; restore from \
         another source, or move this piece and all later ones elsewhere",
        head.root, head.size, own.root, own.size
    );
    Err(BackupError::Malformed { name: piece.name(), reason })
}

/// Describes the Raft entries from `first` to `end`, which cannot be applied.
async fn describe_loss(
    vault: &Vault,
    pieces: &[Piece],
    first: u64,
    end: u64,
    store: &Store,
) -> Result<String, BackupError> {
    let (mut next, mut gaps, mut commands) = (first, Vec::new(), 0);
    let mut period: Option<(Time, Time)> = None;
    let mut fetched = fetch(vault, pieces, first);
    while let Some((piece, contents)) = fetched.next().await {
        let Ok(Contents { entries, .. }) = unless_outage(contents)? else { continue };
        if piece.first > next {
            gaps.push(format!("{next} to {}", piece.first - 1));
        }
        for time in entries.iter().filter(|entry| entry.log_id.index >= next).flat_map(log::times) {
            commands += 1;
            period = Some((period.map_or(time, |(from, _)| from), time));
        }
        next = next.max(piece.last.saturating_add(1));
    }
    if next <= end {
        gaps.push(format!("{next} to {end}"));
    }
    let size = store.progress().borrow().size;
    let readable = period.map(|(from, to)| {
        format!(
            "; this includes {commands} readable commands after the gap, from {from} to {to}, which cannot be applied"
        )
    });
    Ok(format!(
        "Raft entries {} are missing or damaged in the backup, so Raft entries {first} to {end} are lost, \
         and with them every ledger entry from seq {size} on{}",
        gaps.join(", "),
        readable.unwrap_or_default()
    ))
}
