//! The archive that `--archive` names: the reader's own copy, with which another archive, an export, evidence or a report must agree.
//!
//! Only its signatures, leaf hashes and system entries are verified. That proves its tree, is fast, and works on one tenant's copy.

use std::collections::BTreeSet;
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};

use assent_ledger::archive::{SpanFolder, SpanObject};
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Origin, TenantId, Time};
use assent_ledger::map::opaque_tenant_id;

use crate::anchors::Anchors;
use crate::input::Input;
use crate::layout::{self, LedgerDir};
use crate::system::fs::File;
use crate::walk::{Walker, verify_with};
use crate::{Finding, Kind, Options, Report, Verdict};

/// A verified archive.
pub struct Reference {
    pub report: Report,
    /// `None` if not even its first span is valid.
    pub end: Option<End>,
    /// Keeps an unpacked copy.
    pub input: Input,
    /// The origin that selects the ledger in it, unless its directory was renamed.
    pub origin: Option<Origin>,
    receipts: Vec<PathBuf>,
}

/// The end of an archive's valid part.
pub struct End {
    pub size: u64,
    pub root: Hash,
    pub sealed: Time,
    /// The signed checkpoint.
    pub note: Vec<u8>,
    /// Its root at the requested size, unless that is beyond the end or has expired.
    pub probed: Option<Hash>,
    /// The hash of each tenant's last entry, if the archive shows them all.
    pub heads: Option<BTreeSet<Hash>>,
    /// The same at the requested size.
    pub probed_heads: Option<BTreeSet<Hash>>,
    /// The files of the known checkpoints beyond the end.
    later_checkpoints: Vec<String>,
    pub ledger: LedgerDir,
    /// The spans that were verified.
    spans: Vec<SpanFolder>,
}

impl Reference {
    /// Verifies the archive of `origin` at `path` against the records in `options`, and notes its root at `size`.
    pub fn verify(path: &Path, origin: &Origin, size: u64, mut options: Options) -> io::Result<Reference> {
        let input = Input::open(path)?;
        let find = |origin| layout::find_ledger(input.directory(), origin, &options.root_key);
        // A renamed directory is found only without an origin.
        options.origin = find(Some(origin)).map_err(io::Error::other)?.map(|_| origin.clone());
        options.tenant = Some(opaque_tenant_id(origin, &[0; 32], &TenantId::system()));
        options.dir = input.directory().to_owned();
        options.attesters.approvers.clear();
        let mut anchors = Anchors::load(&options.known_checkpoints).map_err(io::Error::other)?;
        anchors.probes.insert(size, None);
        let (report, end) = verify_with(&options, anchors, None, |it| End::of(it, size)).map_err(io::Error::other)?;
        if report.coverage.origin.as_ref().is_some_and(|found| found != origin)
            || (end.is_none() && options.origin.is_none())
        {
            return Err(io::Error::other(format!("--archive {}: it contains no archive of {origin}", path.display())));
        }
        Ok(Reference { report, end: end.flatten(), input, origin: options.origin, receipts: options.receipts })
    }

    /// Its extent, and what vouches for it other than checkpoints and receipts.
    pub fn describe(&self) -> impl Iterator<Item = String> {
        let coverage = &self.report.coverage;
        let extent = self.end.iter().map(|end| format!("the archive up to size {}, time {}", end.size, end.sealed));
        let parties = coverage.attested.iter().filter(|(_, attested)| attested.count > 0);
        let as_of = coverage.as_of.map(|time| format!("no seal was overdue at {time}"));
        extent.chain(as_of).chain(parties.map(|(party, _)| format!("{party} has attested the archive")))
    }

    /// The archive's decisive finding, if it is not valid. That a checkpoint or receipt is newer than the reader's copy is no defect.
    pub fn defect(&self) -> Option<Finding> {
        let is_newer = |finding: &Finding| {
            let Some((end, path)) = self.end.as_ref().zip(finding.path.as_ref()) else { return false };
            let is_receipt = self.receipts.iter().any(|file| path.starts_with(&format!("{}:", file.display())));
            let kinds = [Kind::TailCut, Kind::ReceiptNotSealed, Kind::AnchorUntrusted, Kind::ReceiptUntrusted];
            kinds.contains(&finding.kind)
                && (end.later_checkpoints.contains(path) || (is_receipt && finding.seq >= end.size))
        };
        let finding = self.report.findings.iter().find(|it| it.kind.verdict() != Verdict::Valid && !is_newer(it))?;
        let place = finding.path.as_ref().map(|path| format!(" ({path})")).unwrap_or_default();
        let detail =
            format!("--archive has the finding {} at entry {}: {}{place}", finding.kind, finding.seq, finding.detail);
        Some(Finding::new(finding.kind, finding.seq, detail))
    }
}

impl End {
    fn of(walker: &Walker<'_>, probe: u64) -> Option<End> {
        let (size, root, note) = walker.newest.as_ref().map(|it| (it.size().0, *it.root(), it.note().to_bytes()))?;
        let mut spans = layout::list_spans(walker.ledger).ok()?.0;
        // A span that failed may have changed the tenant map.
        let heads = walker.last_entries().filter(|_| spans.last().is_some_and(|last| last.span.end.0 == size));
        let is_skipped = |start: u64| walker.coverage.expired.gaps.iter().any(|gap| gap.contains(&start));
        spans.retain(|it| it.span.end.0 <= size && !is_skipped(it.span.start.0));
        let probed = walker.anchors.probes.get(&probe).copied().flatten();
        Some(End {
            size,
            root,
            note,
            sealed: walker.coverage.seal_time,
            probed,
            heads,
            probed_heads: walker.probed_heads.clone(),
            later_checkpoints: walker.anchors.after(size),
            ledger: walker.ledger.clone(),
            spans,
        })
    }

    /// The leaf hash at a position; `None` if its span has expired.
    pub fn leaf(&self, seq: u64) -> io::Result<Option<Hash>> {
        let Some(folder) = self.spans.iter().find(|it| (it.span.start.0..it.span.end.0).contains(&seq)) else {
            return Ok(None);
        };
        let span = layout::open_span(&self.ledger, *folder).map_err(io::Error::other)?;
        let (mut file, mut hash) = (File::open(span.path(&SpanObject::Leaves))?, Hash::default());
        file.seek(SeekFrom::Start((seq - span.start()) * size_of::<Hash>() as u64))?;
        file.read_exact(&mut hash.0).map(|()| Some(hash))
    }
}
