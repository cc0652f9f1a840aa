//! Going on with a ledger when a majority of its nodes is lost: one new node takes over all that is left, and the root key says so in the
//! archive, where the lost nodes find it if they come back. The other nodes join the new one.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Origin, TreeSize};
use assent_ledger::lineage::{Founder, Lineage, LineageNote, Lost};
use assent_storage::Location;
use openraft::EntryPayload;
use openraft::impls::leader_id_adv::LeaderId;
use openraft::storage::RaftLogStorage;

use super::limits::ARCHIVE_PROBE_WAIT;
use super::record::Recording;
use super::signing_request::{self, KEYS_FILE};
use super::source::{self, Recovered};
use super::stop::{Halt, Stop};
use crate::config::Config;
use crate::config::identity::{IdentityError, NodeIdentity};
use crate::config::key_files;
use crate::config::storage_key::StorageKey;
use crate::consensus;
use crate::membership::own_member;
use crate::seal::compare::{Finding, compare, contradiction};
use crate::store::Store;
use crate::store::anchor::{AnchorTarget, archive_of, signed};
use crate::store::fence::Fence;
use crate::store::replication::types::{Entry, LogId, Member, Membership, Vote};
use crate::store::snapshot::finished_snapshots;
use crate::support::files;

/// The mark of a data folder that is not gone on with yet.
pub(super) const UNFINISHED: &str = "restoring";
/// The content of that mark until the first step has succeeded; then it is empty or [`LOSSY`].
pub(super) const INCOMPLETE: &[u8] = b"incomplete\n";
/// The source had later entries, which the archive may not show.
pub(super) const LOSSY: &[u8] = b"lossy\n";
/// The files of the node's identity, in `node/`.
const IDENTITY: [&str; 3] = ["id", "cosigner.key", "receipt.key"];
/// The warning of a restore that stops early.
const UNDONE: &str = "stopping early undoes later erasures, revocations and off-boardings only if they are not anchored, or if you \
     give their seq to --skip-entries with --lineage, or below kernel version 13";

/// Why a ledger cannot be restored.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct RestoreError(String);

pub(super) fn failed(error: impl fmt::Display) -> RestoreError {
    RestoreError(error.to_string())
}

/// What was restored.
#[derive(Debug)]
pub struct Restored {
    /// The ledger.
    pub origin: Origin,
    /// Its number of entries.
    pub size: TreeSize,
    /// Its root.
    pub root: Hash,
    /// Raft entries that came from the log behind the copy of the store.
    pub from_log: u64,
    /// The damage that was found in the backup, and the entries lost by it.
    pub warnings: Vec<String>,
    /// What the anchors say about it.
    pub anchors: String,
    /// Text for the root key to sign.
    pub lineage: PathBuf,
    /// The new node's identity, for the root key to endorse.
    pub identity: PathBuf,
}

/// Whether the ledger in a data folder was restored and nobody has signed yet that it is gone on with.
pub fn is_unfinished(data_dir: &Path) -> bool {
    data_dir.join(UNFINISHED).exists()
}

pub(super) fn not_compared(cause: impl fmt::Display) -> RestoreError {
    failed(format!("the ledger cannot be compared with its archive ({cause}); fix it and repeat the command"))
}

/// The archive's storage, if it responds. A bucket's own timeouts take minutes, and a hanging mount has none.
pub(super) async fn reachable_anchor(config: &Config) -> Result<AnchorTarget, RestoreError> {
    let anchor = AnchorTarget::new(&config.anchor, &config.origin);
    let listed = tokio::time::timeout(ARCHIVE_PROBE_WAIT, anchor.lineages()).await;
    listed.map_err(|_| not_compared(anchor.silent()))?.map_err(not_compared)?;
    Ok(anchor)
}

/// What the restored ledger lacks of the archive, and the comparison in words.
pub(super) async fn check_archive(
    config: &Config,
    archive: &AnchorTarget,
    store: &Store,
) -> Result<(Option<Lost>, String), RestoreError> {
    let floor = store.floor().0;
    let mut finding = compare(archive, store).await;
    if matches!(finding, Ok(Finding::Lacks(_))) && (floor == 0 || config.history.allow_lost) {
        // Later spans may be intact.
        if let later @ Finding::Later { .. } = contradiction(archive, store).await.map_err(not_compared)? {
            finding = Ok(later);
        }
    }
    Ok(match finding {
        Ok(Finding::Later { archived, root, own }) => (
            Some(Lost { size: archived, root }),
            format!(
                "the archive has entries up to size {archived}: those from {own} on are lost, and the ledger continues without them"
            ),
        ),
        Ok(Finding::Agrees) if floor > 0 => (
            None,
            format!(
                "{}; entries before {floor} are pruned and were not read: check them with assent-verify",
                Finding::Agrees
            ),
        ),
        Ok(lack @ Finding::Lacks(_)) if floor > 0 && !config.history.allow_lost => {
            return Err(failed(format!(
                "{lack}. Entries before {floor} exist only there; if it is lost, set history.allow_lost = true"
            )));
        }
        Ok(other @ Finding::Other { .. }) => {
            return Err(failed(format!("{other}, restore from their backup, {}", other.remedy())));
        }
        Ok(finding) => (None, finding.to_string()),
        Err(error) => return Err(not_compared(error)),
    })
}

/// Restores a ledger into an empty data folder, and writes to `out` what the root key has to sign.
///
/// `from` is a path or a bucket's URL. A gap in the backup's log is an error unless `accept_loss` is set.
///
/// A crash in between leaves a directory that no node starts from. The next attempt starts over with the same identity and the files that were
/// fetched already, so the same source gives the same text to sign.
pub async fn restore(config: &Config, from: &Path, out: &Path, accept_loss: bool) -> Result<Restored, RestoreError> {
    restore_before(config, from, out, accept_loss, Stop::default()).await
}

/// Like [`restore`], without the entries from `stop` on. Leaving entries out needs `accept_loss`, and the first of them must be anchored.
pub async fn restore_before(
    config: &Config,
    from: &Path,
    out: &Path,
    accept_loss: bool,
    stop: Stop,
) -> Result<Restored, RestoreError> {
    let from = source::locate(from).map_err(failed)?;
    let data_dir = &config.data_dir;
    fs::create_dir_all(data_dir).map_err(failed)?;
    let _folder = files::keep_to_oneself(data_dir).map_err(failed)?;
    let key = key_files::storage_key(&config.keys.storage).map_err(failed)?;
    // Reading the source may take hours, so the archive is probed both before and after.
    reachable_anchor(config).await?;
    let (store, Recovered { from_log, mut warnings, loss, .. }) = load(config, data_dir, &from, &key, stop).await?;
    let identity = NodeIdentity::load(data_dir).map_err(failed)?;
    let is_lossy = loss.is_some();
    warnings.extend(loss);
    if is_lossy && !accept_loss {
        return Err(failed(format!(
            "{}; to restore the entries before the gap, repeat with --accept-loss",
            warnings.join("; ")
        )));
    }
    let own = own_member(config);
    take_over(&store, &identity, own.clone(), data_dir, &key).await?;

    let anchor = reachable_anchor(config).await?;
    let progress = store.progress().borrow().clone();
    let founder = Founder {
        node: identity.id,
        name: own.name.clone(),
        client_address: own.client_address.clone(),
        peer_address: own.peer_address.clone(),
    };
    let ledger = store.view().ledger().ok_or_else(|| failed("the restored data contains no ledger"))?;
    let mut notes = signed(&anchor, &ledger).await.map_err(failed)?;
    // An interrupted second step may have published this very lineage.
    let is_this = |it: &Lineage| it.was_begun_by(identity.id) && (it.size, it.root) == (progress.size, progress.root);
    let published = notes.first().is_some_and(|note| is_this(&note.lineage)).then(|| notes.remove(0).lineage);
    let (lost, anchors) = check_archive(config, &archive_of(&anchor, &notes), &store).await?;
    // A lineage that declares no loss cannot continue an archive that has grown since.
    let published = published.filter(|lineage| lineage.lost.is_some() || lost.is_none());
    let lineage = published.unwrap_or(Lineage {
        origin: config.origin.clone(),
        number: free_number(&anchor, &notes).await?,
        size: progress.size,
        root: progress.root,
        lost,
        founders: vec![founder],
    });
    let lost = super::lost::read(&anchor, &notes, &store, &lineage).await?;
    if is_lossy && stop != Stop::default() && !lost.exist {
        return Err(undeclared_loss(&store));
    }
    warnings.extend(Recording::new(&store, &lineage, &lost, &[]).preview());
    files::write_durably(&data_dir.join(UNFINISHED), if is_lossy { LOSSY } else { b"" }, 0o600).map_err(failed)?;
    let identity = identity.public_json(&own.name, &own.client_address, &own.peer_address);
    write(out, KEYS_FILE, &signing_request::keys(&store, &identity)?)?;
    Ok(Restored {
        origin: config.origin.clone(),
        size: progress.size,
        root: progress.root,
        from_log,
        warnings,
        anchors,
        lineage: write(out, "lineage", &LineageNote::unsigned(lineage).to_string())?,
        identity: write(out, "identity.json", &identity)?,
    })
}

fn write(out: &Path, name: &str, text: &str) -> Result<PathBuf, RestoreError> {
    let path = out.join(name);
    fs::create_dir_all(out).and_then(|()| files::write_durably(&path, text.as_bytes(), 0o644)).map_err(failed)?;
    Ok(path)
}

/// Refuses a stop that would leave no record, because a lineage declares its loss with a later checkpoint from the archive.
pub(super) fn undeclared_loss(store: &Store) -> RestoreError {
    let size = store.progress().borrow().size;
    let last = store.view().progress().unwrap_or_default().anchored.0.checked_sub(1);
    let earlier =
        last.map(|seq| format!(", or stop at an anchored entry with --before-entry {seq}")).unwrap_or_default();
    failed(format!(
        "the entries from seq {size} on are not in the archive, so the lineage cannot declare their loss; \
         anchor them with assent seal{earlier}"
    ))
}

/// Reads a source up to `stop` into a new store in `data_dir`, which also gets an identity.
pub(super) async fn load(
    config: &Config,
    data_dir: &Path,
    from: &Location,
    key: &StorageKey,
    mut stop: Stop,
) -> Result<(Arc<Store>, Recovered), RestoreError> {
    loop {
        clear(data_dir)?;
        kept_or_new_identity(data_dir).map_err(failed)?;
        let fence = Arc::new(Fence::load(data_dir).map_err(failed)?);
        let store = Store::open(data_dir, config.origin.clone(), key.clone(), fence).map_err(failed)?;
        let mut recovered = source::read(from, &config.origin, key, &store, stop).await.map_err(failed)?;
        match recovered.halt {
            Some(Halt::Passed(earlier)) => {
                tracing::info!("the stop is inside a batch or a copy; starting over to leave out all of it");
                stop = earlier;
                continue;
            }
            Some(Halt::Reached) => {
                let (size, last) = (store.progress().borrow().size, source::last_time(&store));
                recovered.loss = Some(format!(
                    "every entry from seq {size} on is left out as requested; the last restored entry is from {last}"
                ));
            }
            None if stop != Stop::default() => recovered.warnings.push("the source ends before the stop".to_owned()),
            None => {}
        }
        if recovered.loss.is_some() && stop != Stop::default() {
            recovered.warnings.push(UNDONE.to_owned());
        }
        check_fence(&store)?;
        return Ok((store, recovered));
    }
}

/// Fails if the restored entries contradict a checkpoint that a quorum cosigned.
pub(super) fn check_fence(store: &Store) -> Result<(), RestoreError> {
    let Some(reason) = store.fence.reason() else { return Ok(()) };
    Err(failed(format!("the restore did not reach the right root: {reason}; restore from another source")))
}

fn kept_or_new_identity(data_dir: &Path) -> Result<NodeIdentity, IdentityError> {
    match NodeIdentity::load(data_dir) {
        Err(IdentityError::Missing(_)) => NodeIdentity::create(data_dir),
        kept => kept,
    }
}

/// The first number behind the newest lineage under which nothing lies.
async fn free_number(anchor: &AnchorTarget, notes: &[LineageNote]) -> Result<u32, RestoreError> {
    let newest = notes.first().map_or(0, |note| note.lineage.number);
    let taken = anchor.lineages().await.map_err(failed)?;
    for number in (newest..u32::MAX).skip(1).filter(|number| !taken.contains_key(number)) {
        if anchor.of_lineage(number).shared_object().await.map_err(failed)?.is_none() {
            return Ok(number);
        }
    }
    Err(failed("the archive has reached its maximum number of lineages"))
}

/// Marks the directory as incomplete and removes what an earlier attempt has left, except the identity. A directory that a node works with is left alone.
fn clear(data_dir: &Path) -> Result<(), RestoreError> {
    let (parts, node) = (["db", "raft"].map(|part| data_dir.join(part)), data_dir.join("node"));
    if !is_unfinished(data_dir) && parts.iter().chain([&node]).any(|part| part.exists()) {
        let text = format!("{} already contains a node's data; restore into an empty data_dir", data_dir.display());
        return Err(RestoreError(text));
    }
    files::write_durably(&data_dir.join(UNFINISHED), INCOMPLETE, 0o600).map_err(failed)?;
    if node.exists() {
        for file in fs::read_dir(&node).map_err(failed)? {
            let file = file.map_err(failed)?;
            if !IDENTITY.iter().any(|name| file.file_name() == *name) {
                fs::remove_file(file.path()).map_err(failed)?;
            }
        }
    }
    // Raft would begin with a finished snapshot of that attempt. What it has half received stays, to be gone on with.
    for part in parts.into_iter().chain(finished_snapshots(data_dir).map_err(failed)?) {
        match fs::remove_dir_all(&part) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(RestoreError(format!("{}: {error}", part.display())));
            }
            _ => {}
        }
    }
    Ok(())
}

/// Makes the new node the only member, as if the lost ones had elected it and left.
async fn take_over(
    store: &Arc<Store>,
    identity: &NodeIdentity,
    own: Member,
    data_dir: &Path,
    key: &StorageKey,
) -> Result<(), RestoreError> {
    let id = identity.id.0;
    let last = crate::store::load::last_applied(&store.view().db).map_err(failed)?;
    let last = last.ok_or_else(|| failed("the restored data contains no ledger"))?;
    let leader_id = LeaderId { term: last.leader_id.term + 1, node_id: id };
    let membership = Membership::new(vec![BTreeSet::from([id])], BTreeMap::from([(id, own)])).map_err(failed)?;
    let entry = Entry { log_id: LogId::new(leader_id, last.index + 1), payload: EntryPayload::Membership(membership) };
    let target = store.clone();
    let work = tokio::task::spawn_blocking(move || -> Result<(), RestoreError> {
        target.apply_or_stop(entry).map_err(failed)?;
        // The Raft log is empty: whoever joins gets this.
        target.build_snapshot().map_err(failed)?;
        target.sync().map_err(failed)
    });
    work.await.map_err(failed)??;
    let mut log = consensus::open::open_with(&data_dir.join("raft"), key, store.origin()).map_err(failed)?;
    // Its next term is then later than any that the restored entries know.
    log.save_vote(&Vote::new(leader_id.term, id)).await.map_err(failed)
}
