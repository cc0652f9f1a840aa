//! Does the archive know more than this ledger, or something else? Then the ledger was restored from an older copy, or is another one.
//!
//! Only what a quorum of the ledger's own cosigners has signed counts, so that nobody who can merely write to the storage can stop a
//! ledger. An archive that is behind the ledger is normal: spans are co-signed first and uploaded later.

use core::fmt;

use assent_kernel::decide::recorded_keyring;
use assent_ledger::archive::{BundleReader, SpanFolder, SpanName, SpanObject};
use assent_ledger::checkpoint::{Checkpoint, VerifiedCheckpoint};
use assent_ledger::cosignature::quorum;
use assent_ledger::endorse::Keyring;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, TreeSize};
use assent_ledger::limits::NOTE_BYTES_MAX;
use assent_ledger::seal::{KeyEndorsed, KeyRetired};

use crate::store::anchor::{AnchorError, AnchorTarget};
use crate::store::seals::SealRow;
use crate::store::span::opaque_id;
use crate::store::{Store, StoreError};

/// Longest list of the system tenant's leaves that is searched for keys, in bytes.
const KEYS_BYTES_MAX: usize = 64 << 20;
/// How many of the newest spans are tried, to say how far the archive goes.
const NEWEST_TRIED: usize = 8;

/// Why the comparison could not be made.
#[derive(Debug, thiserror::Error)]
pub enum CompareError {
    /// The archive cannot be read.
    #[error(transparent)]
    Anchor(#[from] AnchorError),
    /// This node's own store cannot be read.
    #[error("the local store: {0}")]
    Store(#[from] StoreError),
    /// The ledger's keys do not fit together.
    #[error("the ledger's keys: {0}")]
    Keys(String),
}

/// What the archive says.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Finding {
    /// Nothing against the ledger.
    Agrees,
    /// It lacks a span that the ledger has recorded as anchored: it is not the ledger's archive, or not mounted.
    Lacks(SpanName),
    /// It holds a co-signed checkpoint behind the ledger's end.
    Later {
        /// How far the archive goes at least.
        archived: TreeSize,
        /// The archive's root at that size.
        root: Hash,
        /// How far the ledger goes.
        own: TreeSize,
    },
    /// It holds a co-signed checkpoint with another root than the ledger's at that size.
    Other {
        /// The size.
        size: TreeSize,
        /// The archive's root.
        archived: Hash,
        /// The ledger's.
        own: Hash,
    },
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Finding::Agrees => f.write_str("the archive matches the ledger"),
            Finding::Lacks(span) => {
                write!(
                    f,
                    "the archive lacks span {span}, which this ledger has anchored; mount or configure the archive that all nodes share"
                )
            }
            Finding::Later { archived, own, .. } => write!(
                f,
                "the archive has a cosigned checkpoint of size {archived}, but this ledger ends at {own}, so its nodes are running on an \
                 older copy of their data; start the nodes that have the later entries"
            ),
            Finding::Other { size, archived, own } => write!(
                f,
                "the archive has a different history: at size {size} a quorum cosigned root {archived}, but this ledger has {own}; start \
                 the nodes that have that history"
            ),
        }
    }
}

impl Finding {
    /// What else an operator can do about an archive that cannot be gone on with.
    pub fn remedy(&self) -> &'static str {
        match self {
            Finding::Agrees => "",
            Finding::Lacks(_) => "or continue in this archive without the span: assent cluster resume --because TEXT",
            Finding::Later { .. } | Finding::Other { .. } => {
                "or set anchor.directory or anchor.url to a new archive with the spans up to the last one that this ledger anchored"
            }
        }
    }
}

/// The newest span that the ledger has recorded as anchored.
pub fn last_anchored(store: &Store) -> Result<Option<SealRow>, StoreError> {
    match store.view().progress() {
        Some(progress) if progress.anchored > TreeSize(0) => store.seal(progress.anchored),
        _ => Ok(None),
    }
}

/// The newest anchored span, if the archive lacks it.
pub async fn lacking(target: &AnchorTarget, store: &Store) -> Result<Option<SpanName>, CompareError> {
    let Some(row) = last_anchored(store)? else { return Ok(None) };
    let Some(chosen) = &row.cosigned else { return Ok(None) };
    let span = SpanName { start: row.start, end: row.size };
    Ok(if target.holds(span, &chosen.manifest).await? { None } else { Some(span) })
}

/// Compares the archive with the ledger as it is applied here.
///
/// Spans follow each other without a gap, so that whatever came after the newest anchored span that the ledger knows begins there or
/// later: nothing older is read.
pub async fn compare(target: &AnchorTarget, store: &Store) -> Result<Finding, CompareError> {
    if let Some(span) = lacking(target, store).await? {
        return Ok(Finding::Lacks(span));
    }
    contradiction(target, store).await
}

/// The same without asking whether the archive has what the ledger anchored.
pub async fn contradiction(target: &AnchorTarget, store: &Store) -> Result<Finding, CompareError> {
    let Some(keyring) = recorded_keyring(store.view().as_ref()) else { return Ok(Finding::Agrees) };
    let mut keyring = keyring.map_err(|e| CompareError::Keys(e.to_string()))?;
    let from = last_anchored(store)?.map_or(Seq(0), |row| row.start);
    let spans = target.spans_from(from).await?;
    // The oldest first: they are signed with keys that the ledger knows, and tell the keys of those behind them.
    for span in &spans {
        let Some(checkpoint) = co_signed(target, store, &mut keyring, *span).await? else {
            tracing::debug!(%span, "ignoring a span in the archive that no quorum of this ledger signed");
            continue;
        };
        match against(store, &checkpoint)? {
            Finding::Later { own, .. } => {
                let mut newest = checkpoint;
                if co_signed(target, store, &mut keyring, *spans.last().unwrap_or(span)).await?.is_none() {
                    learn_from(target, store, &mut keyring, &spans).await?;
                }
                for span in spans.iter().rev().take(NEWEST_TRIED) {
                    let found = co_signed(target, store, &mut keyring, *span).await?;
                    newest = found.filter(|found| found.size > newest.size).unwrap_or(newest);
                }
                return Ok(Finding::Later { archived: newest.size, root: newest.root, own });
            }
            Finding::Agrees => {}
            other => return Ok(other),
        }
    }
    Ok(Finding::Agrees)
}

/// What a co-signed checkpoint says about the ledger. It speaks for itself: the name that it lies under proves nothing.
fn against(store: &Store, checkpoint: &Checkpoint) -> Result<Finding, StoreError> {
    let own = store.progress().borrow().size;
    if checkpoint.size > own {
        return Ok(Finding::Later { archived: checkpoint.size, root: checkpoint.root, own });
    }
    let root = store.root_at(checkpoint.size)?;
    if root == checkpoint.root {
        return Ok(Finding::Agrees);
    }
    Ok(Finding::Other { size: checkpoint.size, archived: checkpoint.root, own: root })
}

/// A span's checkpoint, if a quorum of the ledger's cosigners signed it.
///
/// The keys may have been changed in the very span, which a restored ledger does not know: its own entries tell them, and the root key
/// vouches for each.
pub(crate) async fn co_signed(
    target: &AnchorTarget,
    store: &Store,
    keyring: &mut Keyring,
    span: SpanFolder,
) -> Result<Option<Checkpoint>, CompareError> {
    let Some(bytes) = target.object(span, SpanObject::Checkpoint, NOTE_BYTES_MAX).await? else { return Ok(None) };
    if let Some(checkpoint) = verified(&bytes, keyring) {
        return Ok(Some(checkpoint));
    }
    let mut learned = keyring.clone();
    learn_from(target, store, &mut learned, &[span]).await?;
    let found = verified(&bytes, &learned);
    if found.is_some() {
        *keyring = learned;
    }
    Ok(found)
}

/// Adds the key changes that these spans record. A key can be endorsed before or after the span that it first signs.
pub(crate) async fn learn_from(
    target: &AnchorTarget,
    store: &Store,
    keyring: &mut Keyring,
    spans: &[SpanFolder],
) -> Result<(), CompareError> {
    let system = opaque_id(store, &TenantId::system()).map_err(CompareError::Keys)?;
    for span in spans {
        learn_keys(keyring, &target.bundle(*span, system, KEYS_BYTES_MAX).await?.unwrap_or_default());
    }
    Ok(())
}

fn verified(note: &[u8], keyring: &Keyring) -> Option<Checkpoint> {
    let needed = keyring.created()?.quorum;
    let checkpoint = VerifiedCheckpoint::verify_with(note, keyring).ok()?;
    let signed = quorum(keyring, &checkpoint, checkpoint.note().signatures()).ok()?;
    signed.reaches(needed).then(|| checkpoint.checkpoint().clone())
}

/// Adds the endorsements and retirements among some leaves. What the root key did not sign, or is known already, changes nothing.
fn learn_keys(keyring: &mut Keyring, bundle: &[u8]) {
    let mut leaves = BundleReader::new(bundle);
    while let Ok(Some(leaf)) = leaves.next_leaf() {
        let Ok(view) = EntryView::parse(leaf) else { return };
        if matches!(view.kind, KeyEndorsed::KIND | KeyRetired::KIND)
            && let Ok(body) = view.body_value()
        {
            let _ = keyring.apply(view.seq, view.kind, &body);
        }
    }
}
