//! Compares an export, evidence or a report with the reader's external records. Its own signatures cannot show that the ledger was rolled back.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use assent_ledger::checkpoint::Checkpoint;
use assent_ledger::endorse::Keyring;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::{Hash, leaf_hash};
use assent_ledger::ids::Time;

use super::failure::Failure;
use super::lines::Lines;
use super::task::Task;
use crate::anchors::Anchors;
use crate::finding::{Finding, Kind};
use crate::receipts::{Checked, Receipts};
use crate::reference::{End, Reference};
use crate::report::{UNCONFIRMED, kept_records};
use crate::terminal::counted;
use crate::{Verdict, walk};

/// A tenant's entries on both sides of the end of an archive that is older than they are.
#[derive(Default)]
struct Boundary {
    /// The position and hash of the last one before it.
    before: Option<(u64, Hash)>,
    /// The position, predecessor and time of the first one after it.
    after: Option<(u64, Hash, Time)>,
}

/// A comparison in progress. It may see entries in any order, before they are proven.
pub struct Comparison {
    checkpoint: Checkpoint,
    anchors: Anchors,
    receipts: Receipts,
    pub archive: Option<Reference>,
    /// Whether an archive that is not valid only goes unused, because it was given for its payloads.
    pub is_archive_optional: bool,
    /// The root at the end of an older archive, if the directory shows it.
    archive_root: Option<Hash>,
    boundaries: BTreeMap<String, Boundary>,
    last: u64,
}

/// The result of a comparison without a contradiction.
pub struct Confirmation {
    /// The end of the verdict's line.
    pub suffix: String,
    pub lines: Lines,
}

impl Comparison {
    /// Verifies the archive, if one is given.
    pub fn new(task: &Task, checkpoint: &Checkpoint) -> io::Result<Comparison> {
        let (records, size) = (&task.options, checkpoint.size.0);
        if records.origin.as_ref().is_some_and(|origin| *origin != checkpoint.origin) {
            return Err(io::Error::other(format!("--origin: the directory is of the ledger {}", checkpoint.origin)));
        }
        let mut anchors = Anchors::load(&records.known_checkpoints).map_err(io::Error::other)?;
        anchors.reached(size, checkpoint.root);
        let mut receipts = Receipts::load(&records.receipts).map_err(io::Error::other)?;
        receipts.index(&checkpoint.origin).map_err(io::Error::other)?;
        let archive =
            task.archive.as_ref().map(|path| Reference::verify(path, &checkpoint.origin, size, records.clone()));
        let (checkpoint, archive, boundaries) = (checkpoint.clone(), archive.transpose()?, BTreeMap::new());
        Ok(Comparison {
            checkpoint,
            anchors,
            receipts,
            archive,
            is_archive_optional: false,
            archive_root: None,
            boundaries,
            last: 0,
        })
    }

    fn end(&self) -> Option<&End> {
        self.archive.as_ref()?.end.as_ref()
    }

    /// The hash of each tenant's last entry, if the archive has the same checkpoint.
    pub fn heads(&self) -> Option<&BTreeSet<Hash>> {
        self.end().filter(|end| end.probed == Some(self.checkpoint.root))?.probed_heads.as_ref()
    }

    /// The sizes whose roots [`Comparison::root`] should get.
    pub fn wanted(&self) -> impl Iterator<Item = u64> {
        self.anchors.wanted(0).into_iter().chain(self.end().map(|end| end.size))
    }

    pub fn root(&mut self, size: u64, root: Hash) {
        self.anchors.reached(size, root);
        self.archive_root = self.archive_root.or(self.end().filter(|end| end.size == size).map(|_| root));
    }

    /// Takes a position of which only the hash is known.
    pub fn hash(&mut self, seq: u64, hash: &Hash) {
        self.receipts.meet_hash(seq, hash);
    }

    /// Takes the lines of a file, unless no record depends on them.
    pub fn entries<'a>(&mut self, leaves: impl Iterator<Item = &'a [u8]>) {
        if !self.receipts.is_empty() || self.end().is_some_and(|end| end.probed.is_none()) {
            for leaf in leaves {
                EntryView::parse(leaf).iter().for_each(|entry| self.entry(entry, &leaf_hash(leaf)));
            }
        }
    }

    pub fn entry(&mut self, entry: &EntryView<'_>, hash: &Hash) {
        let seq = entry.seq.0;
        self.last = self.last.max(seq);
        self.receipts.meet(entry, hash);
        let Some(size) = self.end().filter(|end| end.probed.is_none()).map(|end| end.size) else { return };
        let boundary = self.boundaries.entry(entry.tenant.to_owned()).or_default();
        if seq < size {
            boundary.before = boundary.before.max(Some((seq, *hash)));
        } else if boundary.after.is_none_or(|(first, ..)| seq < first) {
            boundary.after = Some((seq, entry.tprev, entry.time));
        }
    }

    /// The last position that the archive confirms, or the contradiction.
    fn against_archive(&self, end: &End) -> io::Result<Result<Option<u64>, String>> {
        let own = (self.checkpoint.size.0, Some(self.checkpoint.root));
        for ((size, own), theirs) in [(own, end.probed), ((end.size, self.archive_root), Some(end.root))] {
            match own.zip(theirs) {
                Some((own, theirs)) if own == theirs => return Ok(Ok(size.checked_sub(1))),
                Some(_) => return Ok(Err(format!("has a different root at size {size}"))),
                None => {}
            }
        }
        let mut confirmed = None;
        for (tenant, Boundary { before, after }) in &self.boundaries {
            if let Some((seq, _, time)) = after.filter(|(.., time)| *time < end.sealed) {
                return Ok(Err(format!("ends before entry {seq} of {time}, but with a later seal of {}", end.sealed)));
            }
            let Some((seq, hash)) = *before else { continue };
            match end.leaf(seq)? {
                Some(theirs) if theirs != hash => return Ok(Err(format!("has a different entry {seq}"))),
                found => confirmed = confirmed.max(found.map(|_| seq)),
            }
            let is_last = after.is_some_and(|(_, predecessor, _)| predecessor == hash);
            if is_last && end.heads.as_ref().is_some_and(|heads| !heads.contains(&hash)) {
                return Ok(Err(format!("has entries of tenant {tenant} after entry {seq} that are missing here")));
            }
        }
        Ok(Ok(confirmed))
    }

    /// Call it once the entries are proven. `is_attested` is whether a party that the reader named has attested the checkpoint.
    pub fn finish(mut self, keyring: &Keyring, is_attested: bool) -> Result<Confirmation, Failure> {
        if let Some((size, sealed)) = self.end().map(|end| (end.size, end.sealed)) {
            self.receipts.meet_end(size, sealed);
        }
        let (mut sizes, mut findings) = self.anchors.finish_excerpt(keyring);
        let (seqs, more) = self.receipts.finish_excerpt(keyring).map_err(io::Error::other)?;
        findings.extend(more);
        let (mut parts, mut lines) = (Vec::new(), Lines::new());
        let mut confirmed = seqs.iter().copied().max().max(sizes.last().and_then(|size| size.checked_sub(1)));
        let archived = self.end().map_or(0, |end| end.size);
        let later = seqs.iter().filter(|seq| **seq >= archived).count() as u64;
        let mut receipts = Checked { given: self.receipts.count(), confirmed: later };
        if let Some(archive) = &self.archive {
            // The archive has judged the records up to its end.
            let is_later =
                |it: &Finding| it.seq > archived || (it.seq == archived && it.kind == Kind::ReceiptUntrusted);
            findings.retain(|finding| finding.kind.verdict() == Verdict::Diverged || is_later(finding));
            match archive.end.as_ref().map(|end| self.against_archive(end)).transpose()? {
                Some(Err(reason)) => findings.insert(0, self.divergence(&reason)),
                Some(Ok(position)) => confirmed = confirmed.max(position),
                None => {}
            }
            match archive.defect() {
                Some(it) if self.is_archive_optional && it.kind.verdict() != Verdict::Diverged => {
                    lines.push(("notice", it.detail));
                }
                defect => findings.extend(defect),
            }
            let coverage = &archive.report.coverage;
            parts.extend(archive.describe());
            sizes.extend(&coverage.anchors);
            sizes.sort_unstable();
            receipts.confirmed += coverage.receipts.confirmed;
            let expired = coverage.not_checked.iter().filter(|note| note.ends_with("expired"));
            lines.extend(expired.map(|note| ("not checked", format!("--archive: {note}"))));
        }
        parts.extend(kept_records(&sizes, receipts));
        parts.extend(is_attested.then(|| "the attestations above".to_owned()));
        let rest = receipts.given.saturating_sub(receipts.confirmed);
        lines.extend((rest > 0).then(|| {
            ("not checked", format!("{} of entries that are not here (--archive)", counted(rest, "receipt")))
        }));
        if let Some(finding) = findings.into_iter().min_by_key(|finding| walk::weight(finding.kind)) {
            return Err(Failure::Records(finding));
        }
        let (suffix, unchecked) = self.remarks(confirmed, is_attested);
        lines.extend(unchecked.map(|text| ("not checked", text)));
        lines.splice(0..0, (!parts.is_empty()).then(|| ("outside", parts.join("; "))));
        Ok(Confirmation { suffix, lines })
    }

    /// The end of the verdict's line and what stays unchecked, given the last position that a record confirms.
    fn remarks(&self, confirmed: Option<u64>, is_attested: bool) -> (String, Option<String>) {
        let size = self.checkpoint.size.0;
        let suffix = match confirmed {
            _ if is_attested => return (String::new(), None),
            Some(position) if position + 1 >= size => return (String::new(), None),
            Some(position) if self.last > 0 && position >= self.last => {
                let text = format!(
                    "whether the ledger was rolled back after entry {position}: your records confirm these entries, but not the checkpoint of size {size}"
                );
                return (String::new(), Some(text));
            }
            Some(position) => format!("; external records confirm it only up to entry {position}"),
            None => UNCONFIRMED.to_owned(),
        };
        let advice = if self.archive.is_some() {
            "a newer --archive"
        } else {
            "--archive, --known-checkpoint, --receipt or --witness"
        };
        (suffix, Some(format!("whether the ledger was rolled back before this was made ({advice})")))
    }

    fn divergence(&self, reason: &str) -> Finding {
        let size = self.checkpoint.size;
        let losses = self.end().into_iter().flat_map(|end| &end.ledger.losses);
        let lost = losses.rev().find(|it| it.size < size && it.lost.is_some_and(|lost| size <= lost.size));
        let cause = lost.map_or("keep both: two signed histories are proof against the operator".to_owned(), |it| {
            format!(
                "the position is inside the signed loss of lineage {}, so compare it with the older archive",
                it.number
            )
        });
        Finding::new(Kind::CheckpointContradicts, 0, format!("the archive {reason}; {cause}"))
    }
}
