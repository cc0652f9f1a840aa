//! The sealer: on the leader, turns what is committed into seals and cosignatures, one stage at a time; the uploader does the rest.
//!
//! Each stage is found from the record, so that a new leader goes on wherever the old one stopped.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use assent_kernel::command::CommandBody;
use assent_kernel::machine::CommandAnswer;
use assent_kernel::state::keys::{LedgerRecord, ProgressRecord};
use assent_ledger::archive::SpanObject;
use assent_ledger::checkpoint::VerifiedCheckpoint;
use assent_ledger::cosignature::quorum;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Time, TreeSize};
use assent_ledger::limits::NOTE_BYTES_MAX;
use assent_ledger::note::{Note, NoteSignature};
use assent_ledger::seal::{SealReason, SpanCosigned};
use assent_proto::v1::{CosignRequest, CosignResponse};
use tokio::time::{Instant, timeout, timeout_at};

use super::BackupBarrier;
use super::compare::Finding;
use super::cosigner::CosignRefusal;
use super::step::Step;
use crate::config::Config;
use crate::config::log_keys::LogKeys;
use crate::consensus::leadership::Leadership;
use crate::consensus::network::PeerNetwork;
use crate::consensus::proposer::Proposer;
use crate::seal::cosigner::Cosigner;
use crate::seal::lineage::Lineages;
use crate::seal::uploader::ArchiveAccess;
use crate::store::Store;
use crate::store::fence::Fence;
use crate::store::replication::types::Member;
use crate::store::seals::SealRow;
use crate::store::span::{self, SpanObjects};
use crate::support::diagnosis::Sickness;
use crate::support::shutdown::Shutdown;

#[doc(hidden)]
pub use crate::compat::in_sealer::*;

/// How often a quiet leader looks whether a seal is due.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// How long the leader waits for its own signature before the others' may form the quorum without it.
const OWN_HEAD_START: Duration = Duration::from_secs(1);
/// How long a node may take to co-sign.
const COSIGN_LIMIT: Duration = Duration::from_secs(5);
/// How long to look for a span in the archive before it is co-signed.
const ARCHIVE_LIMIT: Duration = Duration::from_secs(2);
/// How long to wait after a failed stage.
const RETRY_AFTER: Duration = Duration::from_millis(500);
/// Least time between two log lines about failed stages.
const LOG_AGAIN_AFTER: Duration = Duration::from_secs(10);

/// How long a due seal leaves the archive to catch up, so that one record of an anchor covers few spans. A failing archive is not waited for.
const ARCHIVE_WAIT: Duration = Duration::from_secs(10);
/// Only a span with fewer entries waits for the archive: the leader builds it in memory, and under full load it grows by 20 MB a second.
const WAITING_ENTRIES_MAX: u64 = 20_000;

/// Why a stage could not be finished now.
#[derive(Debug, thiserror::Error)]
pub enum SealError {
    /// Too few cosignatures.
    #[error("size {size}: {got} of {needed} cosignatures ({reasons})")]
    Quorum {
        /// The checkpoint's size.
        size: TreeSize,
        /// How many nodes signed.
        got: usize,
        /// How many must.
        needed: u32,
        /// What the others said.
        reasons: String,
    },
    /// The objects cannot be made.
    #[error(transparent)]
    Span(#[from] span::SpanError),
    /// The storage.
    #[error(transparent)]
    Anchor(#[from] crate::store::anchor::AnchorError),
    /// It is not this ledger's archive, or it knows another history.
    #[error("{0}, {remedy}", remedy = .0.remedy())]
    Archive(Finding),
    /// The command was not committed.
    #[error("{0}")]
    Submit(crate::consensus::outcome::ApiError),
    /// Anything else.
    #[error("{0}")]
    Other(String),
}

pub(super) fn other(error: impl core::fmt::Display) -> SealError {
    SealError::Other(error.to_string())
}

/// The handles of the sealer.
pub(crate) struct Sealer {
    pub config: Arc<Config>,
    pub store: Arc<Store>,
    pub network: PeerNetwork,
    pub leadership: Arc<Leadership>,
    pub proposer: Proposer,
    pub fence: Arc<Fence>,
    pub sickness: Sickness,
    pub cosigner: Arc<Cosigner>,
    pub log_keys: Arc<LogKeys>,
    pub lineages: Lineages,
    pub archive: Arc<ArchiveAccess>,
    pub backup: Arc<dyn BackupBarrier>,
    pub shutdown: Shutdown,
}

/// What the sealer remembers between two steps.
#[derive(Default)]
struct Position {
    /// Since when a seal is due.
    due_since: Option<Instant>,
    /// Whether a span was co-signed since this node leads.
    has_cosigned: bool,
}

/// Runs until the node stops.
pub(crate) async fn seal_spans(task: Arc<Sealer>) {
    let (mut position, mut logged) = (Position::default(), None::<Instant>);
    loop {
        let pause = if task.leadership.may_write() {
            match step(&task, &mut position).await {
                Ok(true) => continue,
                Ok(false) => LOOK_EVERY,
                Err(error) => {
                    if logged.is_none_or(|at| at.elapsed() >= LOG_AGAIN_AFTER) {
                        logged = Some(Instant::now());
                        tracing::warn!(%error, "sealing is delayed; retrying");
                    }
                    RETRY_AFTER
                }
            }
        } else {
            position.has_cosigned = false;
            task.proposer.batcher().spans().clear();
            LOOK_EVERY
        };
        if !task.shutdown.sleep(pause).await {
            return;
        }
    }
}

/// Does the next thing that is due; false when nothing is.
async fn step(task: &Arc<Sealer>, position: &mut Position) -> Result<bool, SealError> {
    let view = task.store.view();
    let (Some(ledger), Some(progress)) = (view.ledger(), view.progress()) else { return Ok(false) };
    let cosigned = progress.cosigned.as_ref().map(|c| c.size).unwrap_or_default();
    if cosigned < progress.sealed {
        cosign(task, progress.sealed, !position.has_cosigned).await?;
        position.has_cosigned = true;
        return Ok(true);
    }
    super::default_class::record(&task.config, &task.proposer, &view).await?;
    // Without a seal there is no silence that was attested: the first one is due at once.
    let sealed = task.store.seal(progress.sealed).map_err(other)?.map_or(Time(0), |row| row.time);
    let (now, is_large) = (task.proposer.now(), task.store.open_span.is_due());
    let Some(reason) = due(&ledger, &progress, sealed, now).or(is_large.then_some(SealReason::Count)) else {
        position.due_since = None;
        return Ok(false);
    };
    let waited = position.due_since.get_or_insert_with(Instant::now).elapsed();
    let behind = progress.anchored < cosigned;
    // Waiting for the archive must not take the silence beyond the signed interval.
    let urgent = seconds(sealed, now) + ARCHIVE_WAIT.as_secs() >= u64::from(ledger.interval_max_seconds);
    if behind && !urgent && !is_large && waits_for_archive(task.archive.is_good(), waited, progress.span_entries) {
        return Ok(false);
    }
    // Too few may sign after the loss of a majority: what is sealed then could not be closed with the keys that the span itself endorses.
    if task.leadership.signers() < ledger.quorum as usize {
        return Ok(false);
    }
    seal(task, reason, &progress).await?;
    position.due_since = None;
    Ok(true)
}

/// Whether a due seal waits for the spans before it to be anchored: as long as that is going on, and not for long.
fn waits_for_archive(is_good: bool, waited: Duration, entries: u64) -> bool {
    is_good && waited < ARCHIVE_WAIT && entries < WAITING_ENTRIES_MAX
}

/// Whether the open span is to be sealed now, and why. `sealed` is the time of the last seal.
///
/// Silence has to be attested only as often as the ledger's signed interval says: half of it leaves room for a change of leader. It is
/// measured from seal to seal, so that entries which come shortly before do not put the next seal off beyond the interval.
fn due(ledger: &LedgerRecord, progress: &ProgressRecord, sealed: Time, now: Time) -> Option<SealReason> {
    let (is_idle, seal_seconds) = (progress.span_entries == 0, u64::from(ledger.seal_seconds));
    let silence_seconds = seal_seconds.max(u64::from(ledger.interval_max_seconds) / 2);
    if progress.span_entries >= u64::from(ledger.seal_entries) {
        Some(SealReason::Count)
    } else if !is_idle && seconds(progress.span_since, now) >= seal_seconds {
        Some(SealReason::Time)
    } else if seconds(sealed, now) >= silence_seconds {
        Some(if is_idle { SealReason::Idle } else { SealReason::Time })
    } else {
        None
    }
}

fn seconds(since: Time, now: Time) -> u64 {
    now.0.saturating_sub(since.0) / 1_000_000
}

async fn seal(task: &Sealer, reason: SealReason, progress: &ProgressRecord) -> Result<(), SealError> {
    let expected_start = TreeSize(progress.span_start.0);
    submit(&task.proposer, CommandBody::Seal { reason, expected_start }).await
}

/// Commits a command of the node itself. A refusal means that the stage was done meanwhile: nothing is lost.
pub(super) async fn submit(proposer: &Proposer, body: CommandBody) -> Result<(), SealError> {
    let name = body.name();
    let settled = proposer.submit(body).await.map_err(SealError::Submit)?;
    if let CommandAnswer::Refused(refusal) = &settled.answer {
        tracing::info!(name, %refusal, "the command is no longer needed");
    }
    Ok(())
}

/// Gathers a quorum's cosignatures and commits the choice together with the manifest's digest, before anything is uploaded.
///
/// The `first` span of a leader may be in the archive all the same: a ledger that was restored can lack the choice that was committed then.
async fn cosign(task: &Arc<Sealer>, size: TreeSize, first: bool) -> Result<(), SealError> {
    Step::Sealed.done(&task.config.data_dir);
    let row = seal_row(task, size)?;
    let applied = task.store.progress().borrow().applied_index;
    task.backup.has(applied).await;
    let objects = build(&task.proposer, &task.store, &task.log_keys, &row).await?;
    let chosen = if first { archived(task, &objects).await? } else { None };
    let lines = match chosen {
        Some(lines) => lines,
        None => gather(task, &row, &objects).await?,
    };
    Step::Gathered.done(&task.config.data_dir);
    let body = SpanCosigned {
        checkpoint: objects.checkpoint.text_digest(),
        cosignatures: lines,
        manifest: objects.manifest.digest(),
        size,
    };
    task.proposer.batcher().spans().keep(objects);
    submit(&task.proposer, CommandBody::Cosigned(Box::new(body))).await
}

fn seal_row(task: &Sealer, size: TreeSize) -> Result<SealRow, SealError> {
    task.store.seal(size).map_err(other)?.ok_or_else(|| SealError::Other(format!("no seal of size {size}")))
}

/// Makes a span's objects; the same bytes whenever and wherever it is done.
pub(super) async fn build(
    proposer: &Proposer,
    store: &Arc<Store>,
    keys: &LogKeys,
    row: &SealRow,
) -> Result<SpanObjects, SealError> {
    let recent = proposer.batcher().spans();
    if let Some(built) = recent.take_built(row.size) {
        return Ok(built);
    }
    let at_hand = recent.take_sealed(row.size);
    let key = keys.at(store.view().as_ref(), store.origin(), row.size).map_err(other)?;
    let (store, origin, row) = (store.clone(), store.origin().clone(), row.clone());
    let built = tokio::task::spawn_blocking(move || span::build_of(&store, &origin, &key, &row, at_hand)).await;
    Ok(built.map_err(other)??)
}

/// The cosignatures under the checkpoint that the archive has of this span. One that cannot be read holds nothing up.
async fn archived(task: &Sealer, objects: &SpanObjects) -> Result<Option<Vec<NoteSignature>>, SealError> {
    let read =
        async { task.lineages.archive().await?.object(objects.folder, SpanObject::Checkpoint, NOTE_BYTES_MAX).await };
    let Ok(Ok(Some(bytes))) = timeout(ARCHIVE_LIMIT, read).await else { return Ok(None) };
    let Some(note) = Note::parse(&bytes).ok().filter(|note| note.text() == objects.checkpoint.text()) else {
        return Ok(None);
    };
    let lines = note.signatures().iter().filter(|line| line.name() != task.config.origin.as_str()).cloned().collect();
    Round { lines, others: BTreeMap::new(), reasons: Vec::new() }.quorum(task, objects, quorum_needed(task))
}

fn quorum_needed(task: &Sealer) -> u32 {
    task.store.view().ledger().map_or(1, |ledger| ledger.quorum)
}

/// Asks every voter and returns the cosignatures of the first quorum, in order of key name.
async fn gather(task: &Arc<Sealer>, row: &SealRow, objects: &SpanObjects) -> Result<Vec<NoteSignature>, SealError> {
    let needed = quorum_needed(task);
    let members = task.leadership.voters();
    let mut answers = tokio::task::JoinSet::new();
    for (id, member) in members.iter().filter(|(id, _)| **id != task.leadership.id().0) {
        answers.spawn(ask(
            task.network.clone(),
            *id,
            member.clone(),
            task.config.origin.to_string(),
            row.size,
            row.root,
        ));
    }
    let mut round = Round { lines: Vec::new(), others: BTreeMap::new(), reasons: Vec::new() };
    // A task of its own, because writing the promise blocks. Dropping the set cancels a task that waits behind a write that hangs.
    let mut own = tokio::task::JoinSet::new();
    own.spawn(sign_own(task.clone(), row.size, row.root));
    let head_start = if task.sickness.is_disk_suspect() { Duration::ZERO } else { OWN_HEAD_START };
    let until = Instant::now() + COSIGN_LIMIT;
    if let Ok(Some(signed)) = timeout(head_start, own.join_next()).await {
        round.take_own(signed.map_err(other)?)?;
    }
    while let Some(answer) = answers.join_next().await {
        let (id, answer) = answer.map_err(other)?;
        round.take(id, answer, row.root);
        if let Some(signed) = own.try_join_next() {
            round.take_own(signed.map_err(other)?)?;
        }
        if let Some(lines) = round.quorum(task, objects, needed)? {
            return Ok(lines);
        }
    }
    match timeout_at(until, own.join_next()).await {
        Ok(Some(signed)) => round.take_own(signed.map_err(other)?)?,
        Ok(None) => {}
        Err(_) => round.reasons.push("this node did not sign in time: its disk is slow or stalled".to_owned()),
    }
    if let Some(lines) = round.quorum(task, objects, needed)? {
        return Ok(lines);
    }
    round.fence_if_contradicted(task, row, members.len());
    if !task.leadership.unendorsed_voters().is_empty() {
        round.reasons.push("cosignatures of unendorsed nodes do not count: assent cluster endorse".to_owned());
    }
    round.reasons.extend(task.leadership.too_few_signers());
    let (got, reasons) = (round.lines.len(), round.reasons.join("; "));
    Err(SealError::Quorum { size: row.size, got, needed, reasons })
}

async fn sign_own(task: Arc<Sealer>, size: TreeSize, root: Hash) -> Result<NoteSignature, CosignRefusal> {
    let signed = task.cosigner.sign(size, root).await;
    // Its own store gives another root now than when it sealed: nothing that it holds can be trusted.
    if let Err(CosignRefusal::OtherRoot(own)) = &signed {
        task.fence.raise(&format!("the local store has root {own} at size {size}, but it sealed {root}"));
    }
    signed
}

/// What the voters have said so far.
struct Round {
    lines: Vec<NoteSignature>,
    /// Roots that others recomputed instead, and how many did.
    others: BTreeMap<Hash, usize>,
    reasons: Vec<String>,
}

impl Round {
    fn take_own(&mut self, signed: Result<NoteSignature, CosignRefusal>) -> Result<(), SealError> {
        match signed {
            Ok(line) => self.lines.push(line),
            Err(CosignRefusal::OtherRoot(_)) => return Err(other("this node's store contradicts its own seal")),
            Err(refusal) => self.reasons.push(format!("this node {refusal}")),
        }
        Ok(())
    }

    fn take(&mut self, id: u64, answer: Result<CosignResponse, NoAnswer>, root: Hash) {
        match answer {
            Ok(answer) if answer.refusal.is_empty() => match NoteSignature::parse(&answer.signature_line) {
                Some(line) => self.lines.push(line),
                None => self.reasons.push(format!("node {id:016x} returned no signature line")),
            },
            Ok(answer) => {
                if let Ok(theirs) = <[u8; 32]>::try_from(answer.root.as_ref())
                    && theirs != root.0
                {
                    *self.others.entry(Hash(theirs)).or_default() += 1;
                }
                self.reasons.push(format!("node {id:016x} {}", answer.refusal));
            }
            Err(error) => self.reasons.push(format!("node {id:016x} {error}")),
        }
    }

    /// The verified lines, once they reach the ledger's quorum.
    fn quorum(
        &self,
        task: &Sealer,
        objects: &SpanObjects,
        needed: u32,
    ) -> Result<Option<Vec<NoteSignature>>, SealError> {
        let keyring = task.store.keyring().ok_or_else(|| other("there is no ledger yet"))?.map_err(other)?;
        let checkpoint = VerifiedCheckpoint::verify_with(&objects.checkpoint.to_bytes(), &keyring).map_err(other)?;
        let mut lines = self.lines.clone();
        lines.sort_by(|a, b| a.name().cmp(b.name()));
        let found = quorum(&keyring, &checkpoint, &lines).map_err(other)?;
        if !found.reaches(needed) {
            return Ok(None);
        }
        lines.retain(|line| found.valid.iter().any(|c| c.key_name == line.name()));
        Ok(Some(lines))
    }

    /// When a majority of the voters recomputed one and the same other root, this leader is the one that is wrong.
    fn fence_if_contradicted(&self, task: &Sealer, row: &SealRow, voters: usize) {
        for (root, count) in &self.others {
            if *count > voters / 2 {
                task.fence.raise(&format!(
                    "{count} of {voters} nodes recomputed root {root} at size {}, this node has {}",
                    row.size, row.root
                ));
            }
        }
    }
}

/// Why a voter's answer is missing.
#[derive(Debug, thiserror::Error)]
enum NoAnswer {
    #[error("{0}")]
    Unreachable(String),
    #[error("{}", .0.message())]
    Failed(tonic::Status),
    #[error("did not respond in time")]
    Late,
}

async fn ask(
    network: PeerNetwork,
    id: u64,
    member: Member,
    ledger: String,
    size: TreeSize,
    root: Hash,
) -> (u64, Result<CosignResponse, NoAnswer>) {
    let request = CosignRequest { ledger, size: size.0, root: root.0.to_vec().into() };
    let answer = match network.connect(id, &member).client() {
        Ok(mut client) => match timeout(COSIGN_LIMIT, client.cosign(request)).await {
            Ok(Ok(answer)) => Ok(answer.into_inner()),
            Ok(Err(status)) => Err(NoAnswer::Failed(status)),
            Err(_) => Err(NoAnswer::Late),
        },
        Err(error) => Err(NoAnswer::Unreachable(error.to_string())),
    };
    (id, answer)
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_ledger::ids::Origin;
    use assent_ledger::keys::SecretKey;

    #[test]
    fn a_due_seal_waits_for_a_working_archive_and_not_for_ever() {
        assert!(waits_for_archive(true, Duration::ZERO, 1));
        assert!(!waits_for_archive(true, ARCHIVE_WAIT, 1), "one that is slow");
        assert!(!waits_for_archive(true, Duration::ZERO, WAITING_ENTRIES_MAX));
        assert!(!waits_for_archive(false, Duration::ZERO, 1), "one that fails");
    }

    #[test]
    fn silence_is_attested_within_the_signed_interval_and_not_more_often() {
        let at = |seconds: u64| Time(1_000_000_000 + seconds * 1_000_000);
        let ledger = |seal_seconds, interval_max_seconds| LedgerRecord {
            origin: Origin::new("assent.test/seals").unwrap(),
            root_key: SecretKey::from_seed(&[1; 32]).public(),
            quorum: 1,
            seal_entries: 3,
            seal_seconds,
            interval_max_seconds,
            kernel_version: 2,
            first_kernel_version: 2,
            created: Time(0),
            signature: [0; 64],
        };
        // Sealed at 0; entries of tenants since the given second.
        let progress = |entries, since: u64| ProgressRecord {
            span_entries: entries,
            span_since: at(since),
            ..ProgressRecord::default()
        };
        let reason = |ledger: &LedgerRecord, progress: &ProgressRecord, now| due(ledger, progress, at(0), at(now));
        let (usual, slow) = (ledger(10, 600), ledger(50, 60));
        let idle = progress(0, 0);
        assert_eq!([10, 299, 300].map(|now| reason(&usual, &idle, now)), [None, None, Some(SealReason::Idle)]);
        assert_eq!([49, 50].map(|now| reason(&slow, &idle, now)), [None, Some(SealReason::Idle)]);
        let busy = progress(1, 100);
        assert_eq!([109, 110].map(|now| reason(&usual, &busy, now)), [None, Some(SealReason::Time)]);
        assert_eq!(reason(&usual, &progress(3, 100), 100), Some(SealReason::Count));
        // An entry just before the end of the silence does not put the seal off.
        assert_eq!(reason(&slow, &progress(1, 49), 50), Some(SealReason::Time));
        assert_eq!(due(&usual, &progress(0, 0), Time(0), at(0)), Some(SealReason::Idle), "the first one");
    }
}
