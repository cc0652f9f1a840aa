//! The uploader: on the leader, brings co-signed spans into write-once storage, in order, and records them.
//!
//! Sealing does not wait for it: while the storage fails, spans stay in the store and are made anew, one at a time, when it is back. The
//! other nodes look whether they see the same archive, before one of them has to write to it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use assent_kernel::command::CommandBody;
use assent_kernel::decide::awaiting_anchor;
use assent_ledger::archive::{SpanName, SpanObject};
use assent_ledger::ids::TreeSize;
use assent_ledger::seal::{SpanAnchored, is_sink_text};
use assent_platform::backoff::Backoff;
use assent_storage::WriteConfirmation;
use tokio::sync::watch;
use tokio::time::Instant;

use super::BackupBarrier;
use super::base;
use super::compare::{Finding, contradiction, lacking};
use super::sealer::{SealError, build, other, submit};
use super::step::Step;
use crate::config::Config;
use crate::config::log_keys::LogKeys;
use crate::consensus::leadership::Leadership;
use crate::consensus::proposer::Proposer;
use crate::seal::lineage::{Lineages, superseded};
use crate::store::Store;
use crate::store::anchor::{AnchorTarget, archive_of, attended};
use crate::store::seals::{CosignedRow, SealRow};
use crate::store::span;
use crate::support::shutdown::Shutdown;

#[doc(hidden)]
pub use crate::compat::in_uploader::*;

/// How often a leader looks whether there is something to upload.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// How often a node looks whether it sees the archive that the ledger speaks of.
const COMPARE_EVERY: Duration = Duration::from_secs(2);
/// The same for a bucket, where each look costs money.
const COMPARE_BUCKET_EVERY: Duration = Duration::from_secs(30);
/// How often in a row a span must be missing before a node says so: shared folders show new files a little later elsewhere.
const MISSES: u32 = 3;
/// How long to wait after a failure. It doubles with each one in a row, so that storage which throttles gets its rest.
const RETRY_AFTER: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(16));
/// Bytes of the version ids in one record: room for some hundred objects, well within a leaf.
const VERSIONS_BYTES_MAX: usize = 16 << 10;

/// What keeps this node from the archive, for health, metrics and the operator.
#[derive(Default)]
pub struct ArchiveAccess {
    trouble: watch::Sender<Option<String>>,
    unattested: watch::Sender<Vec<String>>,
    expiry: watch::Sender<Option<String>>,
    /// The leader's last report on the S3 legal holds of recorded holds.
    pub(crate) hold_report: watch::Sender<Option<Result<String, String>>>,
    /// Requests a new report.
    pub(crate) hold_report_wanted: tokio::sync::Notify,
    lacks: AtomicBool,
    lack_accepted: AtomicBool,
}

impl ArchiveAccess {
    /// What is wrong and what to do; `None` while the archive can be used.
    pub fn trouble(&self) -> Option<String> {
        self.trouble.borrow().clone()
    }

    /// Which witnesses and time authorities failed when this node asked last, and why.
    pub fn unattested(&self) -> Vec<String> {
        self.unattested.borrow().clone()
    }

    pub(super) fn set_unattested(&self, troubles: Vec<String>) {
        self.unattested.send_replace(troubles);
    }

    /// The reason why this node, as the leader, cannot record an expiry that is due.
    pub fn expiry_trouble(&self) -> Option<String> {
        self.expiry.borrow().clone()
    }

    pub(crate) fn set_expiry_trouble(&self, trouble: Option<String>) {
        self.expiry.send_replace(trouble);
    }

    /// Whether the archive can be used.
    pub fn is_good(&self) -> bool {
        self.trouble.borrow().is_none()
    }

    /// Whether this node's directory lacks what the ledger has anchored.
    pub fn lacks(&self) -> bool {
        self.lacks.load(Ordering::Acquire)
    }

    /// Lets the archive go on in a directory that lacks its beginning, on an operator's word; holds until the next span is there.
    pub fn accept_lack(&self) {
        self.lack_accepted.store(true, Ordering::Release);
    }

    fn set(&self, new: Option<String>) {
        self.trouble.send_if_modified(|trouble| {
            let changes = *trouble != new;
            match &new {
                Some(reason) if changes => tracing::warn!(reason, "this node cannot anchor spans; sealing continues"),
                None if changes => tracing::info!("the archive is available again"),
                _ => {}
            }
            *trouble = new;
            changes
        });
    }
}

/// The handles of the uploader.
pub(crate) struct Uploader {
    pub config: Arc<Config>,
    pub store: Arc<Store>,
    pub leadership: Arc<Leadership>,
    pub proposer: Proposer,
    pub log_keys: Arc<LogKeys>,
    pub anchor: AnchorTarget,
    pub lineages: Lineages,
    pub archive: Arc<ArchiveAccess>,
    pub backup: Arc<dyn BackupBarrier>,
    pub shutdown: Shutdown,
}

/// What the uploader remembers between two steps. All of it can be found again from the record and the archive.
#[derive(Default)]
struct Position {
    /// Spans up to here are in the archive; the record may be behind.
    uploaded: TreeSize,
    /// Whether the archive was searched for another history since this node leads.
    searched: bool,
    compared: Option<Instant>,
    misses: u32,
}

/// Runs until the node stops.
pub(crate) async fn upload_spans(task: Uploader) {
    let (mut position, mut backoff) = (Position::default(), RETRY_AFTER);
    loop {
        let slow = || task.archive.set(Some(task.anchor.silent().to_owned()));
        let worked = tokio::select! {
            worked = attended(step(&task, &mut position), slow) => worked,
            () = task.shutdown.requested() => return,
        };
        if worked.is_ok() {
            backoff.reset();
        }
        let pause = match worked {
            Ok(true) => Duration::ZERO,
            Ok(false) => LOOK_EVERY,
            Err(error) => {
                task.archive.set(Some(error.to_string()));
                backoff.pause()
            }
        };
        if !task.shutdown.sleep(pause).await {
            return;
        }
    }
}

/// Uploads the next span, or looks at the archive when it is time to; false when there is nothing to upload.
async fn step(task: &Uploader, position: &mut Position) -> Result<bool, SealError> {
    if !task.leadership.may_write() {
        position.uploaded = TreeSize(0);
        position.searched = false;
        return observe(task, position).await.map(|()| false);
    }
    let Some(progress) = task.store.view().progress() else { return Ok(false) };
    let cosigned = progress.cosigned.map(|last| last.size).unwrap_or_default();
    let from = TreeSize(position.uploaded.max(progress.anchored).0 + 1);
    let next = task.store.seals(from, 1).map_err(other)?.into_iter().next();
    let Some(row) = next.filter(|row| row.size <= cosigned) else {
        return observe(task, position).await.map(|()| false);
    };
    // What is uploaded stays for good: a ledger that goes on from its backup must know the cosignatures that were chosen for it.
    let applied = task.store.progress().borrow().applied_index;
    task.backup.has(applied).await;
    Step::Cosigned.done(&task.config.data_dir);
    let notes = task.lineages.signed().await?;
    // The fence follows within seconds, but a span that is uploaded meanwhile would also stop the restored ledger.
    if let Some(why) = superseded(&notes, &task.leadership) {
        return Err(other(why));
    }
    let target = archive_of(&task.lineages.anchor, &notes);
    target.policy().await?;
    ensure_same_archive(task, &target, position).await?;
    advance(task, &target, &row).await?;
    position.uploaded = row.size;
    task.archive.set(None);
    Ok(true)
}

/// Looks from time to time whether the newest anchored span is where this node would look for it.
async fn observe(task: &Uploader, position: &mut Position) -> Result<(), SealError> {
    let is_calm = task.anchor.location().bucket().is_some() && task.archive.is_good();
    if position.compared.is_some_and(|at| at.elapsed() < if is_calm { COMPARE_BUCKET_EVERY } else { COMPARE_EVERY }) {
        return Ok(());
    }
    position.compared = Some(Instant::now());
    task.anchor.policy().await?;
    match lacking(&task.lineages.archive().await?, &task.store).await.map_err(other)? {
        Some(span) => {
            position.misses += 1;
            if position.misses >= MISSES {
                task.archive.lacks.store(true, Ordering::Release);
                task.archive.set(Some(Finding::Lacks(span).to_string()));
            }
        }
        None => {
            position.misses = 0;
            task.archive.lacks.store(false, Ordering::Release);
            task.archive.set(None);
        }
    }
    Ok(())
}

/// A span is uploaded only to where the ones before it are, and never beside another history: either would spoil the archive for good.
async fn ensure_same_archive(task: &Uploader, target: &AnchorTarget, position: &mut Position) -> Result<(), SealError> {
    let archive = &task.archive;
    let lack = lacking(target, &task.store).await.map_err(other)?;
    archive.lacks.store(lack.is_some(), Ordering::Release);
    if let Some(span) = lack.filter(|_| !archive.lack_accepted.load(Ordering::Acquire)) {
        return Err(SealError::Archive(Finding::Lacks(span)));
    }
    if !position.searched {
        match contradiction(target, &task.store).await.map_err(other)? {
            Finding::Agrees => position.searched = true,
            finding => return Err(SealError::Archive(finding)),
        }
    }
    Ok(())
}

/// Brings a span into the archive and records it. Before kernel version 8 only the newest span of a backlog has a record, which covers the others.
async fn advance(task: &Uploader, target: &AnchorTarget, row: &SealRow) -> Result<(), SealError> {
    let awaits_record = || awaiting_anchor(task.store.view().as_ref(), row.size).is_some();
    let chosen = row.cosigned.as_ref().ok_or_else(|| other(format!("size {} is not cosigned", row.size)))?;
    if !awaits_record() && target.holds(SpanName { start: row.start, end: row.size }, &chosen.manifest).await? {
        return Ok(());
    }
    let body = upload(task, target, row, chosen).await?;
    if awaits_record() {
        submit(&task.proposer, CommandBody::Anchored(Box::new(body))).await?;
        if awaits_record() {
            return Err(other(format!("the anchor of size {} cannot be recorded before the next seal", row.size)));
        }
        task.archive.lack_accepted.store(false, Ordering::Release);
        Step::Recorded.done(&task.config.data_dir);
    }
    Ok(())
}

/// The manifest goes last: where it stands, the span is complete.
async fn upload(
    task: &Uploader,
    target: &AnchorTarget,
    row: &SealRow,
    chosen: &CosignedRow,
) -> Result<SpanAnchored, SealError> {
    let made = build(&task.proposer, &task.store, &task.log_keys, row).await?;
    if made.manifest.digest() != chosen.manifest {
        return Err(other(format!("the manifest of size {} differs from the committed one", row.size)));
    }
    let checkpoint = span::with_cosignatures(made.checkpoint, &chosen.cosignatures).map_err(other)?;
    let (store, seal) = (task.store.clone(), row.clone());
    let base = tokio::task::spawn_blocking(move || base::build(&store, &seal)).await.map_err(other)??;
    let names: Vec<SpanObject> = made.objects.iter().map(|(object, _)| *object).collect();
    let notes = [(SpanObject::Checkpoint, checkpoint.to_bytes()), (SpanObject::Manifest, made.manifest.to_bytes())];
    let (mut upload, mut kept) = (target.upload(made.folder, &names, row.time).await?, Vec::new());
    for (object, bytes) in made.objects.into_iter().chain(notes) {
        if let (SpanObject::Manifest, Some(base)) = (object, &base) {
            upload.put_base(base).await?;
        }
        kept.push((object, upload.put(object, bytes.into()).await?));
        match object {
            SpanObject::Checkpoint => Step::CheckpointUploaded.done(&task.config.data_dir),
            SpanObject::Manifest => Step::ManifestUploaded.done(&task.config.data_dir),
            _ => Step::ObjectUploaded.done(&task.config.data_dir),
        }
    }
    upload.finish(&kept).await?;
    Ok(SpanAnchored {
        checkpoint: chosen.checkpoint,
        manifest: chosen.manifest,
        objects: made.listed,
        retain_until: kept.iter().map(|(_, kept)| kept.until).min().flatten(),
        size: row.size,
        sink_uri: target.uri().await?,
        version_ids: version_ids(kept),
    })
}

/// `<object>=<version id>` in the order of the paths, as many as fit. The manifest is among the first, and names the others by digest.
fn version_ids(mut kept: Vec<(SpanObject, WriteConfirmation)>) -> Vec<String> {
    kept.sort_by_key(|(object, _)| *object);
    let ids = kept.into_iter().filter_map(|(object, kept)| Some(format!("{object}={}", kept.version?)));
    let mut bytes = 0;
    let fits = |id: &String| {
        bytes += id.len();
        bytes <= VERSIONS_BYTES_MAX
    };
    ids.filter(|id| is_sink_text(id)).take_while(fits).collect()
}
