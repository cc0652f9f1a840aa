//! Checkpoints that were kept outside the archive: the only things that can show a cut tail or a second history.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use assent_ledger::checkpoint::{Checkpoint, VerifiedCheckpoint};
use assent_ledger::cosignature::quorum;
use assent_ledger::endorse::Keyring;
use assent_ledger::hash::{Hash, empty_root};
use assent_ledger::limits;
use assent_ledger::lineage::Lineage;
use assent_ledger::note::Note;
use assent_ledger::saved;

use crate::VerifyError;
use crate::finding::{Finding, Kind};
use crate::gaps::Gap;
use crate::layout::read_capped;

/// How far the cosigners' clocks may be ahead of the ledger's before their time contradicts it.
const SKEW_SECONDS_MAX: u64 = 86_400;

/// One known checkpoint, and the archive's root at its size once that was reached.
#[derive(Debug)]
struct Anchor {
    path: PathBuf,
    bytes: Vec<u8>,
    size: u64,
    root: Hash,
    ours: Option<Hash>,
    /// Whether its signature was verified before, with keys that this archive may lack.
    is_verified: bool,
}

impl Anchor {
    /// The finding for a checkpoint that the archive does not confirm, if its size is inside the lineage's loss.
    fn inside_loss(&self, lineage: &Lineage) -> Option<Finding> {
        let (from, lost) = (lineage.size.0, lineage.lost?);
        let is_inside =
            (from < self.size && self.size < lost.size.0) || (self.size, self.root) == (lost.size.0, lost.root);
        let kind = if self.ours.is_some() { Kind::RolledBack } else { Kind::TailCut };
        let detail = format!(
            "the known checkpoint of size {} is inside a signed loss: lineage {} continues from size {from} without the entries up to \
             size {}; compare the checkpoint with the older archive",
            self.size, lineage.number, lost.size
        );
        (is_inside && self.ours != Some(self.root)).then(|| Finding::new(kind, from, detail).until(self.size))
    }

    /// The gap that keeps it from being compared.
    fn gap<'a>(&self, gaps: &'a [Gap]) -> Option<&'a Gap> {
        gaps.iter().find(|gap| self.ours.is_none() && gap.positions.contains(&self.size))
    }

    /// A checkpoint is cosigned before the next seal. A later time exposes a history that was backdated to look expired.
    fn postdates(&self, gap: &Gap, keyring: &Keyring) -> bool {
        let checkpoint = VerifiedCheckpoint::verify_with(&self.bytes, keyring).ok();
        let signers = checkpoint.and_then(|it| quorum(keyring, &it, it.note().signatures()).ok());
        let earliest = signers.and_then(|signers| signers.valid.iter().map(|signer| signer.time_seconds).min());
        earliest.is_some_and(|seconds| seconds > gap.sealed.unix_seconds() + SKEW_SECONDS_MAX)
    }
}

/// Known checkpoints in the order of their sizes.
#[derive(Debug, Default)]
pub struct Anchors {
    list: Vec<Anchor>,
    /// Further sizes whose roots the caller needs.
    pub probes: BTreeMap<u64, Option<Hash>>,
}

impl Anchors {
    /// Reads the files; a file that is no checkpoint is an error of the caller.
    pub fn load(paths: &[PathBuf]) -> Result<Self, VerifyError> {
        let mut list = Vec::new();
        for path in paths {
            let failed = |source| VerifyError::Io { path: path.clone(), source };
            let malformed = |reason: String| VerifyError::Checkpoint { path: path.clone(), reason };
            let bytes = read_capped(path, limits::NOTE_BYTES_MAX).map_err(failed)?;
            let bytes = bytes.ok_or_else(|| malformed("it is too long for a checkpoint".to_owned()))?;
            let bytes = saved::text(&bytes).ok_or_else(|| malformed("it is not text".to_owned()))?.into_bytes();
            let note = Note::parse(&bytes).map_err(|e| malformed(e.to_string()))?;
            let stated = Checkpoint::parse(note.text()).map_err(|e| malformed(e.to_string()))?;
            let ours = (stated.size.0 == 0).then(empty_root);
            list.push(Anchor {
                path: path.clone(),
                bytes,
                size: stated.size.0,
                root: stated.root,
                ours,
                is_verified: false,
            });
        }
        list.sort_by(|a, b| (a.size, &a.path).cmp(&(b.size, &b.path)));
        Ok(Anchors { list, probes: BTreeMap::new() })
    }

    /// Adds a root that was verified under the same root key. `note` is its signed checkpoint, or empty.
    pub fn add_verified(&mut self, path: &Path, (size, root): (u64, Hash), note: Vec<u8>) {
        let anchor = Anchor { path: path.to_owned(), bytes: note, size, root, ours: None, is_verified: true };
        self.list.insert(self.list.partition_point(|other| other.size <= size), anchor);
    }

    /// The files of those beyond a size.
    pub fn after(&self, size: u64) -> Vec<String> {
        self.list.iter().filter(|anchor| anchor.size > size).map(|anchor| anchor.path.display().to_string()).collect()
    }

    /// The size and root of each one that the archive has.
    pub fn agreed(&self) -> impl Iterator<Item = (u64, Hash)> {
        self.list.iter().filter(|anchor| anchor.ours == Some(anchor.root)).map(|anchor| (anchor.size, anchor.root))
    }

    /// Takes the roots up to `size` from an earlier verification; false, and no change, if one of them is not among `roots`.
    pub fn recall(&mut self, size: u64, roots: &BTreeMap<u64, Hash>) -> bool {
        let is_known = self.wanted(0).iter().all(|wanted| *wanted > size || roots.contains_key(wanted));
        roots.iter().filter(|_| is_known).for_each(|(size, root)| self.reached(*size, *root));
        is_known
    }

    /// Compares them with an export, evidence or a report, which has only some roots. Returns the sizes that agree.
    pub fn finish_excerpt(&self, keyring: &Keyring) -> (Vec<u64>, Vec<Finding>) {
        let (mut confirmed, mut findings) = (Vec::new(), Vec::new());
        for Anchor { path, bytes, size, root, ours, .. } in &self.list {
            let (kind, detail) = match (VerifiedCheckpoint::verify_with(bytes, keyring), ours) {
                // Its key may be newer than the excerpt.
                (_, None) => {
                    (Kind::TailCut, "cannot be compared here; add --archive with a copy that covers it".to_owned())
                }
                (Err(error), _) => (Kind::AnchorUntrusted, format!("does not verify: {error}")),
                (_, Some(ours)) if ours != root => (Kind::CheckpointContradicts, "has a different root".to_owned()),
                _ => {
                    confirmed.push(*size);
                    continue;
                }
            };
            let detail = format!("the known checkpoint {} of size {size} {detail}", path.display());
            findings.push(Finding::new(kind, *size, detail));
        }
        (confirmed, findings)
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// The largest known size.
    pub fn largest(&self) -> u64 {
        self.list.last().map_or(0, |a| a.size)
    }

    /// The sizes above `size` at which the archive's root is wanted, in ascending order.
    pub fn wanted(&self, size: u64) -> Vec<u64> {
        let all = self.list.iter().map(|a| a.size).chain(self.probes.keys().copied());
        let mut sizes: Vec<u64> = all.filter(|s| *s > size).collect();
        sizes.sort_unstable();
        sizes.dedup();
        sizes
    }

    /// Notes the archive's root at a wanted size.
    pub fn reached(&mut self, size: u64, root: Hash) {
        for anchor in self.list.iter_mut().filter(|a| a.size == size) {
            anchor.ours = Some(root);
        }
        self.probes.entry(size).and_modify(|probe| *probe = Some(root));
    }

    /// Names each one that is in a gap.
    pub fn not_compared(&self, gaps: &[Gap]) -> impl Iterator<Item = String> {
        self.list.iter().filter(|anchor| anchor.gap(gaps).is_some()).map(|Anchor { path, size, .. }| {
            format!("the known checkpoint {} of size {size}: its span has expired", path.display())
        })
    }

    /// Compares all of them with the archive, which has been verified up to `size`; returns the confirmed sizes.
    pub fn finish(&self, keyring: &Keyring, size: u64, gaps: &[Gap], losses: &[Lineage]) -> (Vec<u64>, Vec<Finding>) {
        let (mut confirmed, mut findings) = (Vec::new(), Vec::new());
        for anchor in &self.list {
            let path = anchor.path.display().to_string();
            if !anchor.is_verified
                && let Err(error) = VerifiedCheckpoint::verify_with(&anchor.bytes, keyring)
            {
                // A key that the archive endorses only later than its end cannot be known.
                let detail = format!("the known checkpoint of size {} does not verify: {error}", anchor.size);
                findings.push(Finding::new(Kind::AnchorUntrusted, anchor.size.min(size), detail).at(path));
                continue;
            }
            let agreed = confirmed.last().copied().unwrap_or(0);
            if let Some(gap) = anchor.gap(gaps) {
                if anchor.postdates(gap, keyring) {
                    let detail = format!(
                        "the known checkpoint of size {} was cosigned after {}, when the archive claims to have been larger",
                        anchor.size, gap.sealed
                    );
                    findings
                        .push(Finding::new(Kind::CheckpointContradicts, agreed, detail).at(path).until(anchor.size));
                }
                continue;
            }
            let exact = losses.iter().filter(|it| it.lost.is_some_and(|lost| lost.root == anchor.root));
            if let Some(finding) =
                exact.chain(losses).filter(|it| it.size.0 <= size).find_map(|it| anchor.inside_loss(it))
            {
                findings.push(finding.at(path));
                continue;
            }
            match anchor.ours {
                Some(root) if root == anchor.root => confirmed.push(anchor.size),
                Some(_) => {
                    let kind = if agreed > 0 { Kind::RolledBack } else { Kind::CheckpointContradicts };
                    let detail = format!(
                        "the known checkpoint and the archive have different roots at size {}; they agree up to size {agreed}",
                        anchor.size
                    );
                    findings.push(Finding::new(kind, agreed, detail).at(path).until(anchor.size));
                }
                None => {
                    let detail = format!(
                        "a known checkpoint proves {} entries; the archive ends at {size}, entries {size} to {} are missing",
                        anchor.size,
                        anchor.size.saturating_sub(1)
                    );
                    findings.push(Finding::new(Kind::TailCut, size, detail).at(path));
                }
            }
        }
        findings.sort_by_key(|f| (f.kind.verdict() != crate::Verdict::Diverged, f.seq, f.kind));
        (confirmed, findings)
    }
}
