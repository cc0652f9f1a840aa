//! The auditor's saved state: the end of the last valid verification, from which the next one continues.
//!
//! The file has a first line, the root key, the signed checkpoint, the versioned [`Progress`], and the SHA-256 of all that. Every release reads
//! the checkpoint, so that an upgrade costs one full verification and still detects a fork.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::{fmt, io};

use assent_evidence::stored::{Stored, VERSION};
use assent_ledger::archive::SpanFolder;
use assent_ledger::checkpoint::Checkpoint;
use assent_ledger::endorse::Keyring;
use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::{Seq, Time};
use assent_ledger::json::Value;
use assent_ledger::keys::PublicKey;
use assent_ledger::map::{TenantMap, TenantMapLeaf};
use assent_ledger::note::Note;
use assent_ledger::seal::LedgerCreated;

use crate::VerifyError;
use crate::approvers::Audits;
use crate::attested::Attested;
use crate::content::State;
use crate::expiry::UnconfirmedSpan;
use crate::finding::{Finding, Kind};
use crate::layout::{open_span, read_capped};
use crate::signed::notes;
use crate::walk::{Previous, SpanRecord, Walker};

const FIRST_LINE: &[u8] = b"assent/verifier-state/1\n";
const FILE_BYTES_MAX: usize = 1 << 30;

/// Everything that a [`Walker`] carries from one span to the next.
pub struct Progress {
    /// The options and lineages that it depends on.
    tenant: Option<Hash>,
    attesters: BTreeSet<String>,
    lineages: Vec<u32>,
    genesis: LedgerCreated,
    key_changes: Vec<(String, Value)>,
    state: State,
    folded: Vec<TenantMapLeaf>,
    previous: Previous,
    recent: BTreeMap<u64, SpanRecord>,
    /// The known checkpoints that were confirmed.
    roots: BTreeMap<u64, Hash>,
    base_at: u64,
    tenant_proven: u64,
    unconfirmed: BTreeMap<u64, UnconfirmedSpan>,
    classes: BTreeMap<Hash, u32>,
    outliving: Vec<(Seq, Time)>,
    audits: Audits,
    attested: BTreeMap<String, Attested>,
    noticed_losses: BTreeSet<u32>,
    /// The position and text of each notice of a loss.
    losses: Vec<(u64, String)>,
}

assent_evidence::stored! {
    Progress {
        tenant, attesters, lineages, genesis, key_changes, state, folded, previous, recent, roots, base_at, tenant_proven,
        unconfirmed, classes, outliving, audits, attested, noticed_losses, losses
    }
}

/// A state file's content.
pub struct SavedState {
    pub checkpoint: Checkpoint,
    pub note: Vec<u8>,
    /// `None` if another release wrote it.
    pub progress: Option<Progress>,
}

fn checkpoint_of(note: &[u8]) -> Option<Checkpoint> {
    Checkpoint::parse(Note::parse(note).ok()?.text()).ok()
}

fn failed(path: &Path, reason: impl fmt::Display) -> io::Error {
    io::Error::other(format!("--state {}: {reason}", path.display()))
}

impl SavedState {
    /// `None` if the file does not exist yet.
    #[cfg_attr(target_family = "wasm", expect(clippy::disallowed_methods, reason = "the page has no --state"))]
    pub fn read(path: &Path, archive: &Path, root_key: &PublicKey) -> io::Result<Option<SavedState>> {
        let parent = path.parent().filter(|parent| *parent != Path::new("")).unwrap_or(Path::new("."));
        let directory = parent.canonicalize().map_err(|error| failed(path, error))?;
        let places = [directory, path.canonicalize().unwrap_or_default()];
        if archive.canonicalize().is_ok_and(|archive| places.iter().any(|place| place.starts_with(&archive))) {
            return Err(failed(path, "keep it outside the archive's directory, whose files come from the operator"));
        }
        let bytes = match read_capped(path, FILE_BYTES_MAX) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            read => read.map_err(|error| failed(path, error))?.unwrap_or_default(),
        };
        let damaged = || failed(path, "the file is damaged, or is not a saved state; restore it, or name a new file");
        let (pinned, saved) = SavedState::parse(&bytes).ok_or_else(damaged)?;
        if pinned != *root_key {
            return Err(failed(path, "it was saved with a different root key"));
        }
        Ok(Some(saved))
    }

    fn parse(bytes: &[u8]) -> Option<(PublicKey, SavedState)> {
        let (content, _) = bytes.split_last_chunk().filter(|(content, digest)| sha256(&[content]).0 == **digest)?;
        let rest = &mut content.strip_prefix(FIRST_LINE)?;
        let (root_key, note) = (PublicKey::take(rest)?, String::take(rest)?.into_bytes());
        let progress = if u32::take(rest)? == VERSION { Some(Progress::take(rest)?) } else { None };
        Some((root_key, SavedState { checkpoint: checkpoint_of(&note)?, note, progress }))
    }

    /// Replaces the file in one step. A crash leaves the earlier state, which only costs time.
    pub fn write(path: &Path, bytes: &[u8]) -> io::Result<()> {
        let written = crate::system::replace_private(path, bytes);
        written
            .map_err(|error| failed(path, format_args!("the archive is valid, but the state was not saved: {error}")))
    }
}

impl Walker<'_> {
    fn attesters(&self) -> BTreeSet<String> {
        self.options.attesters.identities().collect()
    }

    fn lineages(&self) -> Vec<u32> {
        self.ledger.losses.iter().map(|lineage| lineage.number).collect()
    }

    /// The content of the state file; `None` if no new span was verified.
    pub(crate) fn save(&self) -> Option<Vec<u8>> {
        let losses = self.notices.iter().filter(|notice| notice.kind == Kind::EntriesLost && notice.seq > 0);
        let progress = Progress {
            tenant: self.options.tenant,
            attesters: self.attesters(),
            lineages: self.lineages(),
            genesis: self.keyring.created()?.clone(),
            key_changes: self.key_changes.clone(),
            state: self.state.clone(),
            folded: self.folded.leaves().collect(),
            previous: self.previous?,
            recent: self.recent.clone(),
            roots: self.anchors.agreed().collect(),
            base_at: self.base_at,
            tenant_proven: self.coverage.tenant_proven,
            unconfirmed: self.retention.unconfirmed.clone(),
            classes: self.retention.classes.clone(),
            outliving: self.retention.outliving.clone(),
            audits: self.audits.clone(),
            attested: self.coverage.attested.clone(),
            noticed_losses: self.noticed_losses.clone(),
            losses: losses.map(|notice| (notice.seq, notice.detail.clone())).collect(),
        };
        let mut bytes = FIRST_LINE.to_vec();
        self.options.root_key.put(&mut bytes);
        String::from_utf8(self.newest.as_ref()?.note().to_bytes()).ok()?.put(&mut bytes);
        (VERSION, progress).put(&mut bytes);
        bytes.extend(sha256(&[&bytes]).0);
        Some(bytes)
    }

    /// Takes over a saved state and returns the spans after it. If that could miss a contradiction, returns all spans.
    pub(crate) fn continue_from<'f>(
        &mut self,
        mut saved: Progress,
        folders: &'f [SpanFolder],
    ) -> Result<&'f [SpanFolder], VerifyError> {
        let size = saved.state.head.size.0;
        let (earlier, rest) = folders.split_at(folders.partition_point(|folder| folder.span.start.0 < size));
        let is_continued = match earlier.last().filter(|last| last.span.end.0 >= size) {
            Some(last) => {
                let checkpoint = notes(&open_span(self.ledger, *last)?)?.1.and_then(|note| checkpoint_of(&note));
                last.span.end.0 == size && checkpoint.is_some_and(|it| it.digest() == saved.previous.digest)
            }
            // The next span's manifest names the checkpoint before it.
            None => rest.first().is_some_and(|next| next.span.start.0 == size),
        };
        let has_overlap =
            earlier.iter().zip(earlier.iter().skip(1)).any(|(one, next)| next.span.start.0 < one.span.end.0);
        let is_same_job = (&saved.state.origin, saved.tenant) == (&self.state.origin, self.options.tenant)
            && (&saved.attesters, &saved.lineages) == (&self.attesters(), &self.lineages());
        saved.roots.extend(saved.recent.iter().map(|(size, span)| (*size, span.root)));
        let is_usable = is_continued && !has_overlap && is_same_job && !self.receipts.precede(size);
        let restored = saved.keyring(self.options.root_key).zip(TenantMap::from_leaves(saved.folded).ok());
        let Some((keyring, folded)) = restored.filter(|_| is_usable && self.anchors.recall(size, &saved.roots)) else {
            return Ok(folders);
        };
        (self.keyring, self.keys_until, self.key_changes) = (keyring, size, saved.key_changes);
        (self.coverage.size, self.coverage.seal_time) = (size, saved.state.head.time);
        (self.coverage.tenant_proven, self.coverage.attested) = (saved.tenant_proven, saved.attested);
        (self.state, self.folded, self.previous) = (saved.state, folded, Some(saved.previous));
        (self.recent, self.base_at, self.saved_at, self.audits) = (saved.recent, saved.base_at, size, saved.audits);
        (self.retention.unconfirmed, self.retention.classes) = (saved.unconfirmed, saved.classes);
        (self.retention.outliving, self.noticed_losses) = (saved.outliving, saved.noticed_losses);
        for (seq, detail) in saved.losses {
            let is_new = self.notices.iter().all(|notice| notice.seq != seq);
            self.notices.extend(is_new.then(|| Finding::new(Kind::EntriesLost, seq, detail)));
        }
        self.attest_saved()?;
        Ok(rest)
    }
}

impl Progress {
    fn keyring(&self, root_key: PublicKey) -> Option<Keyring> {
        let mut keyring = Keyring::new(self.state.origin.clone(), root_key);
        keyring.create(self.genesis.clone()).ok()?;
        self.key_changes.iter().try_for_each(|(kind, body)| keyring.apply(Seq(1), kind, body)).ok()?;
        Some(keyring)
    }
}
