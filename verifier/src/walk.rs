//! Walks the spans in order, stops at the first that does not hold, and holds the result against what was kept outside.

use std::collections::{BTreeMap, BTreeSet};

use assent_ledger::archive::SpanFolder;
use assent_ledger::chain::Head;
use assent_ledger::checkpoint::VerifiedCheckpoint;
use assent_ledger::endorse::Keyring;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Origin, TenantId, Time, TreeSize};
use assent_ledger::json::Value;
use assent_ledger::map::{TenantMap, opaque_tenant_id};
use assent_ledger::tree::Frontier;

use crate::anchors::Anchors;
use crate::approvers::{self, Audits};
use crate::attested::Attestations;
use crate::content::{self, Content, State};
use crate::expiry::{Horizon, Retention};
use crate::finding::{Finding, Kind};
use crate::gaps::{Gap, Resumption};
use crate::layout::{self, LedgerDir, SpanDir};
use crate::prefetch::{self, Prefetched};
use crate::progress::Progress;
use crate::receipts::{End, Receipts};
use crate::report::{Coverage, Report};
use crate::side_files::{self, LINE_ENDINGS, is_side_file};
use crate::terminal::Meter;
use crate::{Options, VerifyError, bases, losses};

/// The last verified checkpoint.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Previous {
    pub digest: Hash,
    pub root: Hash,
}

/// What was verified of an earlier span, for the entries that speak of it later.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SpanRecord {
    pub start: u64,
    pub root: Hash,
    pub checkpoint: Hash,
    pub manifest: Hash,
    pub lines: Hash,
}

assent_evidence::stored! {
    Previous { digest, root }
    SpanRecord { start, root, checkpoint, manifest, lines }
}

/// So many earlier spans are kept for comparison; what speaks of older ones is not compared.
pub(crate) const RECENT_SPANS_MAX: usize = 4096;

/// One verification under way.
pub(crate) struct Walker<'a> {
    pub options: &'a Options,
    pub keyring: Keyring,
    /// Entries before this one are in the keyring.
    pub keys_until: u64,
    /// The keyring without the next span's keys, if those were taken early.
    pub keyring_before_next: Option<Keyring>,
    /// The checkpoint sizes of the archive's bases.
    pub bases: BTreeSet<TreeSize>,
    /// The position at which verification last continued from a base; 0 if it never did.
    pub base_at: u64,
    /// The position at which it continued from a saved state, likewise.
    pub saved_at: u64,
    /// The type and body of each endorsement and retirement in the verified spans.
    pub key_changes: Vec<(String, Value)>,
    /// The checkpoint of the last verified span.
    pub newest: Option<VerifiedCheckpoint>,
    /// The hash of each tenant's last entry at the size that the caller probes.
    pub probed_heads: Option<BTreeSet<Hash>>,
    pub gaps: Vec<Gap>,
    pub retention: Retention,
    /// The span behind the one that is verified.
    pub next: Option<SpanFolder>,
    pub ledger: &'a LedgerDir,
    pub state: State,
    pub system: Hash,
    /// The tenant map as the packed spans' maps have made it.
    pub folded: TenantMap,
    pub previous: Option<Previous>,
    pub recent: BTreeMap<u64, SpanRecord>,
    pub anchors: Anchors,
    pub receipts: Receipts,
    pub attestations: Attestations,
    pub audits: Audits,
    pub coverage: Coverage,
    pub notices: Vec<Finding>,
    /// The lineages whose loss has a notice.
    pub noticed_losses: BTreeSet<u32>,
    /// Files that do not belong to the archive.
    pub debris: Vec<String>,
    pub buffer: Vec<u8>,
}

/// Verifies an anchored directory.
pub fn verify(options: &Options) -> Result<Report, VerifyError> {
    Ok(verify_with(options, Anchors::load(&options.known_checkpoints)?, None, |_| ())?.0)
}

/// Verifies it against `anchors`, from the saved state if possible. `inspect` sees the end of the walk, unless there is nothing to walk.
pub(crate) fn verify_with<T>(
    options: &Options,
    anchors: Anchors,
    saved: Option<Progress>,
    inspect: impl FnOnce(&Walker<'_>) -> T,
) -> Result<(Report, Option<T>), VerifyError> {
    let receipts = Receipts::load(&options.receipts)?;
    let outside = !receipts.is_empty() || anchors.largest() > 0;
    let nothing = |detail: &str| {
        let kind = if outside { Kind::TailCut } else { Kind::NothingAnchored };
        let coverage = Coverage { origin: options.origin.clone(), ..Coverage::default() };
        Ok((Report::new(coverage, vec![Finding::new(kind, 0, detail)]), None))
    };
    let Some(ledger) = layout::find_ledger(&options.dir, options.origin.as_ref(), &options.root_key)? else {
        return nothing("the directory contains no such ledger: <ledger>/spans and <ledger>/spans.2 are missing");
    };
    let (folders, unknown) = layout::list_spans(&ledger)?;
    if folders.is_empty() && !ledger.losses.is_empty() {
        return nothing(&format!(
            "a restore lost entries, and its archive {} is missing or has no span",
            ledger.prefix
        ));
    }
    let Some(first) = folders.first() else { return nothing("the ledger's directory contains no span") };
    let origin = match origin(options, &ledger, *first)? {
        Ok(origin) => origin,
        Err(finding) => return Ok((Report::new(Coverage::default(), with_causes(&ledger, vec![finding])), None)),
    };
    let mut walker = Walker::new(options, &ledger, origin, anchors, receipts);
    walker.attestations = Attestations::list(&ledger)?;
    walker.notices.extend(losses::notices(&ledger));
    let (side_files, unknown): (Vec<_>, Vec<_>) = unknown.into_iter().partition(|name| is_side_file(name));
    walker.debris = side_files;
    walker.coverage.not_checked.extend(unknown.iter().map(|name| format!("{name}, which is not a span directory")));
    walker.retention.horizon = Horizon::read(&ledger, &folders, &walker.system);
    let rest = match saved {
        Some(saved) => walker.continue_from(saved, &folders)?,
        None => &folders,
    };
    let (origin, system, ids) = (walker.state.origin.clone(), walker.system, only(&walker));
    let read = |folder, buffer: &mut Vec<u8>| {
        let span = layout::open_span(&ledger, folder).ok()?;
        let content = content::read(&span, (&origin, &system), ids.as_deref(), buffer).ok()?;
        Some((span, content))
    };
    let findings = prefetch::scope(rest, &read, |spans| walker.walk(rest, spans))?;
    Ok((Report::new(walker.coverage.clone(), findings), Some(inspect(&walker))))
}

/// The ledger's origin: the caller's, or that of the first span, or that of a base.
fn origin(options: &Options, ledger: &LedgerDir, first: SpanFolder) -> Result<Result<Origin, Finding>, VerifyError> {
    let span = layout::open_span(ledger, first)?;
    let (manifest, checkpoint) = crate::signed::notes(&span)?;
    let stated = || crate::keys::origin(&span, &manifest.unwrap_or_default(), &checkpoint.unwrap_or_default());
    Ok(options.origin.clone().or_else(stated).or_else(|| bases::origin(ledger)).ok_or_else(|| {
        let detail = "the manifest, the checkpoint and entry 0 do not name a ledger";
        misplaced(first, None, 0).unwrap_or_else(|| Finding::new(Kind::ManifestAltered, 0, detail)).at(span.shown)
    }))
}

/// Names converted line endings in the findings that they explain.
fn with_causes(ledger: &LedgerDir, mut findings: Vec<Finding>) -> Vec<Finding> {
    for finding in &mut findings {
        if finding.path.as_ref().is_some_and(|path| layout::has_converted_line_endings(ledger, path)) {
            finding.detail = format!("{}; {LINE_ENDINGS}", finding.detail);
        }
    }
    findings
}

/// Whether a span begins where the one before it ended, and no span of the other layout begins there, too.
pub(crate) fn misplaced(folder: SpanFolder, next: Option<&SpanFolder>, due: u64) -> Option<Finding> {
    let start = folder.span.start;
    if start.0 > due {
        let detail = match due {
            0 => format!("the archive begins at entry {start}"),
            _ => format!("no span begins at entry {due}; the next one begins at {start}"),
        };
        return Some(Finding::new(Kind::SpanMissing, due, detail).until(start.0));
    }
    if start.0 < due {
        let detail = format!("a second span begins at {start}, before {due}");
        return Some(Finding::new(Kind::SpanOverlap, start.0, detail));
    }
    let twice = next.filter(|next| next.span.start == start && next.layout != folder.layout)?;
    Some(Finding::new(Kind::SpanOverlap, start.0, format!("{twice} begins at the same entry")))
}

impl<'a> Walker<'a> {
    fn new(options: &'a Options, ledger: &'a LedgerDir, origin: Origin, anchors: Anchors, receipts: Receipts) -> Self {
        let head = Head::genesis(&origin);
        let (tenants, names) = (BTreeMap::new(), BTreeMap::new());
        Walker {
            options,
            keyring: Keyring::new(origin.clone(), options.root_key),
            keys_until: 0,
            keyring_before_next: None,
            bases: bases::list(ledger),
            base_at: 0,
            saved_at: 0,
            key_changes: Vec::new(),
            newest: None,
            probed_heads: None,
            gaps: Vec::new(),
            retention: Retention::default(),
            next: None,
            ledger,
            system: opaque_tenant_id(&origin, &[0; 32], &TenantId::system()),
            folded: TenantMap::new(),
            previous: None,
            recent: BTreeMap::new(),
            anchors,
            receipts,
            attestations: Attestations::default(),
            audits: Audits::new(origin.clone(), options.root_key),
            coverage: Coverage { origin: Some(origin.clone()), tenant: options.tenant, ..Coverage::default() },
            notices: Vec::new(),
            noticed_losses: ledger.losses.iter().map(|lineage| lineage.number).collect(),
            debris: Vec::new(),
            buffer: Vec::new(),
            state: State { origin, head, frontier: Frontier::new(), tenants, names },
        }
    }

    fn walk(
        &mut self,
        folders: &[SpanFolder],
        spans: &mut Prefetched<(SpanDir, Content)>,
    ) -> Result<Vec<Finding>, VerifyError> {
        let (ledger, mut rest) = (self.ledger, folders);
        let mut meter = Meter::new(folders.last().map_or(0, |last| last.span.end.0));
        while let Some((folder, later)) = rest.split_first() {
            // A span that could not be prefetched is read again here, which reports the error in its turn.
            let (span, content) = spans.take(folders.len() - rest.len()).unzip();
            let (mut span, due) =
                (span.map_or_else(|| layout::open_span(ledger, *folder), Ok)?, self.state.head.size.0);
            meter.show(due);
            let mut context = (due > 0 && due == self.base_at)
                .then(|| "verification resumed at this span's base, which may be the altered object".to_owned());
            if span.start() > due || (span.start() == due && self.lacks_shared(&span)) {
                match self.resume(rest)? {
                    Resumption::After(skipped) => {
                        rest = rest.get(skipped..).unwrap_or_default();
                        continue;
                    }
                    Resumption::Refused(reason) => context = reason,
                    Resumption::Failed(finding) => {
                        self.coverage.not_checked.push("everything after the first finding".to_owned());
                        return self.broken(ledger, with_causes(ledger, vec![finding]), None, &[]);
                    }
                }
            }
            let explained = |mut findings: Vec<Finding>| {
                if let Some((first, context)) = findings.first_mut().zip(context) {
                    first.detail = format!("{}; {context}", first.detail);
                }
                with_causes(ledger, findings)
            };
            if let Some(finding) = misplaced(*folder, later.first(), due) {
                // Without entry 0 there are no keys to check later spans with.
                let rest = if due == 0 && span.start() > 0 { &[] } else { rest };
                return self.broken(ledger, explained(vec![finding.at(span.shown)]), None, rest);
            }
            self.excuse_packs(&mut span);
            self.pass_over(&span);
            self.next = later.first().copied();
            let mut findings = self.span(&span, content, later.is_empty())?;
            if !findings.is_empty() {
                self.date_findings(&span, &mut findings);
                return self.broken(ledger, explained(findings), Some(&span), later);
            }
            self.attest_span(span.start())?;
            rest = later;
        }
        self.finish()
    }

    /// The archive does not hold: `findings` say where first, `span` is that span unless it is missing, and `rest` lies behind it.
    fn broken(
        &mut self,
        ledger: &LedgerDir,
        findings: Vec<Finding>,
        span: Option<&SpanDir>,
        rest: &[SpanFolder],
    ) -> Result<Vec<Finding>, VerifyError> {
        if !self.anchors.is_empty() || !self.receipts.is_empty() || self.options.as_of.is_some() {
            self.coverage
                .not_checked
                .push("known checkpoints and receipts: the archive itself is not valid".to_owned());
        }
        let mut all = findings;
        self.next = None;
        let mut behind = self.behind(ledger, &all, span, rest)?;
        all.append(&mut behind);
        all.extend(self.retention.notices());
        all.append(&mut self.notices);
        self.note_debris();
        Ok(all)
    }

    /// Remembers what lies in a span's folder without belonging to the archive.
    pub(crate) fn pass_over(&mut self, span: &SpanDir) {
        self.debris.extend(span.debris.iter().map(|path| format!("{}/{path}", span.shown)));
    }

    fn note_debris(&mut self) {
        self.coverage.not_checked.extend(side_files::notice(&self.debris));
    }

    /// The archive holds in itself: compare it with checkpoints, receipts and the time.
    fn finish(&mut self) -> Result<Vec<Finding>, VerifyError> {
        let size = self.state.head.size.0;
        let mut findings = self.attest_end()?;
        if let Some(id) = self.options.tenant
            && !self.coverage.tenants.contains_key(&id)
            && self.coverage.tenant_proven == 0
            && self.saved_at == 0
        {
            findings.push(Finding::new(Kind::TenantUnknown, 0, "no span contains entries of this tenant").of(id));
        }
        let (confirmed, mut contradictions) = self.anchors.finish(&self.keyring, size, &self.gaps, &self.ledger.losses);
        self.coverage.anchors = confirmed;
        findings.append(&mut contradictions);
        let end = End { size, sealed_by: self.next_seal_due(), proven: self.anchors.largest(), gaps: &self.gaps };
        let (checked, mut contradictions) = self.receipts.finish(&self.keyring, end, &self.ledger.losses)?;
        self.coverage.receipts = checked;
        findings.append(&mut contradictions);
        self.coverage.not_checked.extend(self.anchors.not_compared(&self.gaps));
        self.coverage.not_checked.extend(self.receipts.not_compared(&self.gaps));
        findings.extend(self.unconfirmed_classes());
        findings.extend(self.overdue(size));
        findings.extend(self.signed_approvals());
        // Two histories weigh more than a cut, and a cut more than a receipt that proves nothing.
        findings.sort_by_key(|f| (weight(f.kind), f.seq));
        if self.anchors.is_empty() && self.receipts.is_empty() && self.options.as_of.is_none() {
            let note = "whether the tail was cut: detecting that requires an external record \
                        (--known-checkpoint, --receipt or --as-of)";
            self.coverage.not_checked.push(note.to_owned());
        }
        findings.extend(self.retention.notices());
        findings.extend(self.notices.iter().cloned());
        self.note_debris();
        Ok(findings)
    }

    fn signed_approvals(&mut self) -> Vec<Finding> {
        let (pins, coverage) = (&self.options.attesters.approvers, &mut self.coverage);
        coverage.signatures = self.audits.summaries();
        let unpinned = coverage.signatures.keys().filter(|tenant| !pins.contains_key(*tenant));
        coverage.not_checked.extend(unpinned.map(|tenant| approvers::not_pinned(tenant)));
        if !coverage.signatures.is_empty() {
            let note = "which calls needed signed votes, and the arguments that were signed: that requires `assent-verify replay`";
            coverage.not_checked.push(note.to_owned());
        }
        let mut findings = self.audits.report_expiry(pins, &mut coverage.not_checked);
        findings.extend(approvers::findings(&coverage.signatures, pins));
        findings
    }

    /// When the ledger had to seal again.
    fn next_seal_due(&self) -> Time {
        let interval = self.keyring.created().map_or(0, |created| u64::from(created.interval_max_seconds));
        Time(self.coverage.seal_time.0.saturating_add(interval.saturating_mul(1_000_000)))
    }

    /// Silence is attested at least once an interval: by `as_of` another seal was due.
    fn overdue(&mut self, size: u64) -> Option<Finding> {
        let as_of = self.options.as_of?;
        let last = self.coverage.seal_time;
        let interval = self.keyring.created()?.interval_max_seconds;
        let due = self.next_seal_due();
        if as_of <= due {
            self.coverage.as_of = Some(as_of);
            return None;
        }
        let detail = format!(
            "the last seal was at {last}; the next was due by {due} (interval {interval} s), which is before {as_of}"
        );
        Some(Finding::new(Kind::TailCut, size, detail))
    }
}

pub(crate) fn weight(kind: Kind) -> u8 {
    match kind.verdict() {
        crate::Verdict::Diverged => 0,
        crate::Verdict::Invalid => 1,
        crate::Verdict::Incomplete => 2,
        crate::Verdict::Unanchored => 3,
        crate::Verdict::Untrusted => 4,
        crate::Verdict::Valid => 5,
    }
}

/// Whether a span is this tenant's business.
pub(crate) fn concerns(walker: &Walker<'_>, id: &Hash) -> bool {
    walker.options.tenant.is_none_or(|tenant| tenant == *id || *id == walker.system)
}

/// The ids whose bundles are read.
pub(crate) fn only(walker: &Walker<'_>) -> Option<Vec<Hash>> {
    walker.options.tenant.map(|tenant| vec![tenant, walker.system])
}
