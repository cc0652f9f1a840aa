//! Rehearses a restore while the ledger may be running. It only reads the backup and the archive.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Time, TreeSize};
use assent_storage::Location;

use super::limits::REHEARSAL_ATTEMPTS;
use super::log::Head;
use super::restore::{RestoreError, check_fence, failed, load, not_compared, reachable_anchor, undeclared_loss};
use super::source::{self, Recovered};
use super::{Stop, recover};
use crate::config::storage_key::StorageKey;
use crate::config::{Config, key_files};
use crate::seal::compare::{Finding, compare};
use crate::store::Store;
use crate::store::anchor::{archive_of, signed};

/// The result that a restore would have.
#[derive(Debug)]
#[non_exhaustive]
pub struct Rehearsal {
    /// The restored ledger's number of entries.
    pub size: TreeSize,
    /// Its root.
    pub root: Hash,
    /// The time of its last entry.
    pub last: Time,
    /// The time that the last attempt took.
    pub duration: Duration,
    /// The damage that was found, and the entries that were not checked.
    pub warnings: Vec<String>,
    /// The entries of the backup or the archive that would be lost; empty if there are none.
    pub losses: Vec<String>,
}

/// Restores `from`, or else the configured backup, into the empty directory `scratch`, and compares the result with the archive.
///
/// No node can start from `scratch`, and the caller deletes it. An archive that has another history, or lacks the last anchored span, is an error.
pub async fn rehearse(
    config: &Config,
    from: Option<&Path>,
    scratch: &Path,
    stop: Stop,
) -> Result<Rehearsal, RestoreError> {
    let from = locate_backup(config, from)?;
    // Opening a missing archive would create it.
    if let Location::Folder(directory) = config.anchor.location() {
        std::fs::read_dir(&directory).map_err(|error| not_compared(format!("{}: {error}", directory.display())))?;
    }
    let key = key_files::storage_key(&config.keys.storage).map_err(failed)?;
    reachable_anchor(config).await?;
    // A running leader deletes the copies and log pieces that it has replaced, which looks like damage. Real damage shows every time.
    for _ in 1..REHEARSAL_ATTEMPTS {
        let cause = match attempt(config, scratch, &from, &key, stop).await {
            Ok(done) if done.losses.is_empty() || stop != Stop::default() => return Ok(done),
            Ok(done) => format!("it would lose entries: {}", done.losses.join("; ")),
            Err(error) => error.to_string(),
        };
        tracing::warn!(%cause, "repeating the rehearsal, in case the backup changed while it was read");
    }
    attempt(config, scratch, &from, &key, stop).await
}

async fn attempt(
    config: &Config,
    scratch: &Path,
    from: &Location,
    key: &StorageKey,
    stop: Stop,
) -> Result<Rehearsal, RestoreError> {
    let started = Instant::now();
    let (store, mut recovered) = load(config, scratch, from, key, stop).await?;
    let anchored_loss = anchored_loss(config, &store, &mut recovered).await?;
    check_fence(&store)?;
    if recovered.loss.is_some() && stop != Stop::default() && anchored_loss.is_none() {
        return Err(undeclared_loss(&store));
    }
    let (head, floor) = (Head::of(&store), store.floor().0);
    if floor > 0 {
        recovered
            .warnings
            .push(format!("entries before {floor} are pruned and were not read: check them with assent-verify"));
    }
    let losses = recovered.loss.into_iter().chain(anchored_loss).collect();
    Ok(Rehearsal {
        size: head.size,
        root: head.root,
        last: source::last_time(&store),
        duration: started.elapsed(),
        warnings: recovered.warnings,
        losses,
    })
}

fn locate_backup(config: &Config, from: Option<&Path>) -> Result<Location, RestoreError> {
    let location = match (from, &config.backup) {
        (Some(from), _) => source::locate(from).map_err(failed)?,
        (None, Some(backup)) => backup.location(),
        (None, None) => return Err(failed("the configuration has no [backup]; specify one with --from")),
    };
    if matches!(&location, Location::Folder(directory) if source::is_data_dir(directory)) {
        return Err(failed("--from is a node's data directory, which a restore writes to; rehearse with a backup"));
    }
    Ok(location)
}

/// Describes the anchored entries that the restored ledger lacks.
async fn anchored_loss(
    config: &Config,
    store: &Arc<Store>,
    recovered: &mut Recovered,
) -> Result<Option<String>, RestoreError> {
    let anchor = reachable_anchor(config).await?;
    let ledger = store.view().ledger().ok_or_else(|| failed("the restored data contains no ledger"))?;
    let notes = signed(&anchor, &ledger).await.map_err(not_compared)?;
    let (archived, root) = match compare(&archive_of(&anchor, &notes), store).await.map_err(not_compared)? {
        Finding::Agrees => return Ok(None),
        Finding::Later { archived, root, .. } => (archived, root),
        other => return Err(failed(other)),
    };
    // A running ledger has anchored more meanwhile. It ships entries before it anchors them, so a healthy backup has them by now.
    if let Some(vault) = &recovered.open_end {
        recover::catch_up(vault, store, &mut recovered.warnings).await.map_err(failed)?;
    }
    let size = Head::of(store).size;
    if size < archived {
        return Ok(Some(format!("{} anchored entries, seq {size} to {}", archived.0 - size.0, archived.0 - 1)));
    }
    let own = store.root_at(archived).map_err(failed)?;
    if own == root { Ok(None) } else { Err(failed(Finding::Other { size: archived, archived: root, own })) }
}
