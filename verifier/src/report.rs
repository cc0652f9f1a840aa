//! The report: a verdict, what it covers, and what was found.

use core::fmt::Write as _;
use std::collections::BTreeMap;

use assent_evidence::SignatureSummary;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Origin, Time};

use crate::approvers;
use crate::attested::Attested;
use crate::expiry::Expired;
use crate::finding::{Finding, Verdict};
use crate::input::Beside;
use crate::losses;
use crate::payloads::Stats;
use crate::receipts::Checked;
use crate::terminal::{counted, counted_as, printable};

/// What was verified, by whose signatures, and what was not looked at.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Coverage {
    /// The ledger.
    pub origin: Option<Origin>,
    /// Entries that were verified: those before this size.
    pub size: u64,
    /// Spans that were verified.
    pub spans: u64,
    /// Time of the first entry.
    pub first_time: Time,
    /// Time of the last verified seal.
    pub seal_time: Time,
    /// The tenant whose view this is, if only one's.
    pub tenant: Option<Hash>,
    /// Up to which size the tenant map proves that tenant's view complete.
    pub tenant_proven: u64,
    /// Verified entries by opaque tenant id.
    pub tenants: BTreeMap<Hash, u64>,
    /// The names of those tenants, which their entries tell.
    pub names: BTreeMap<Hash, String>,
    /// How far each witness and time authority that was named has attested the archive.
    pub attested: BTreeMap<String, Attested>,
    /// The signed approvals of each tenant that has had an approver's key, by name.
    pub signatures: BTreeMap<String, SignatureSummary>,
    /// Log keys and how many spans each signed.
    pub log_keys: BTreeMap<String, u64>,
    /// Cosigner keys and how many spans each cosigned.
    pub cosigners: BTreeMap<String, u64>,
    /// Later entries that commit to the checkpoints and manifests found here.
    pub references: u64,
    /// What was done with payloads.
    pub payloads: Stats,
    /// Sizes at which known checkpoints agree.
    pub anchors: Vec<u64>,
    /// What was done with receipts.
    pub receipts: Checked,
    /// The time until which silence is attested, if asked for.
    pub as_of: Option<Time>,
    /// The entries before `size` that have expired and were not read.
    pub expired: Expired,
    /// What was not checked, in words.
    pub not_checked: Vec<String>,
}

/// Follows a valid verdict that rests on the operator's signatures alone.
pub(crate) const UNCONFIRMED: &str = "; no external record confirms it";

const FULL_VERIFICATION: &str = "everything was reread: the options, the lineage or the verifier have changed, a receipt or checkpoint \
                                 precedes the saved state, or its span has expired";

/// The part of the given path that the command line left out.
#[derive(Debug, Default)]
pub(crate) struct Extent {
    pub has_state: bool,
    /// The size of the saved state from which it continued; 0 if it read everything.
    pub resumed_at: u64,
    pub beside: Beside,
}

impl Extent {
    pub fn not_checked(&self) -> Vec<String> {
        let at = self.resumed_at;
        let unread = (at > 0).then(|| {
            format!("entries 0 to {at} exclusive, and whether their objects still exist: --state covers them")
        });
        unread.into_iter().chain(self.beside.notice()).collect()
    }
}

/// The known checkpoints and receipts that agree, in words.
pub(crate) fn kept_records(sizes: &[u64], receipts: Checked) -> Vec<String> {
    let mut sizes: Vec<String> = sizes.iter().map(ToString::to_string).collect();
    sizes.dedup();
    let checkpoints = (!sizes.is_empty()).then(|| format!("known checkpoints agree at size {}", sizes.join(", ")));
    let Checked { given, confirmed } = receipts;
    checkpoints.into_iter().chain((given > 0).then(|| format!("{confirmed} of {given} receipts confirmed"))).collect()
}

/// A verdict with its grounds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Report {
    /// The verdict.
    pub verdict: Verdict,
    /// What was verified.
    pub coverage: Coverage,
    /// What was found, the decisive finding first; notices, which decide nothing, last.
    pub findings: Vec<Finding>,
}

impl Report {
    /// The first finding that is not a mere notice decides.
    pub fn new(mut coverage: Coverage, findings: Vec<Finding>) -> Self {
        let verdict = findings.iter().map(|f| f.kind.verdict()).find(|v| *v != Verdict::Valid);
        let Stats { ciphertexts, opened, absent_objects } = coverage.payloads;
        if opened < ciphertexts {
            let unopened = counted(ciphertexts - opened, "payload");
            coverage.not_checked.push(format!("the contents of {unopened}: no keys were given (--payload-keys)"));
        }
        if absent_objects > 0 {
            coverage.not_checked.push(counted_as(
                absent_objects,
                "payload object that a manifest lists and that is not here",
                "payload objects that the manifests list and that are not here",
            ));
        }
        if coverage.expired.entries > 0 {
            let (entries, tenants) =
                (counted(coverage.expired.entries, "entry"), counted(coverage.expired.tenants.len(), "tenant"));
            let note = format!("{entries} of {tenants} in expired packs: only their leaf hashes were checked");
            coverage.not_checked.push(note);
        }
        if coverage.tenant.is_some() {
            coverage.not_checked.push("other tenants' entries: only their leaf hashes are here".to_owned());
            if coverage.tenant_proven < coverage.size {
                let size = coverage.tenant_proven;
                coverage
                    .not_checked
                    .push(format!("the tenant's completeness after size {size}: no later tenant map path is here"));
            }
        }
        Report { verdict: verdict.unwrap_or(Verdict::Valid), coverage, findings }
    }

    /// The finding that decides, if any does.
    pub fn decisive(&self) -> Option<&Finding> {
        self.findings.iter().find(|f| f.kind.verdict() == self.verdict && self.verdict != Verdict::Valid)
    }

    /// The verdict line. Valid is never said without the size and the time up to which it holds.
    pub fn headline(&self) -> String {
        self.headline_within(&Extent::default())
    }

    pub(crate) fn headline_within(&self, extent: &Extent) -> String {
        let Coverage { size, seal_time, .. } = &self.coverage;
        let mut remarks = losses::summary(&self.findings);
        remarks
            .extend((extent.resumed_at > 0).then(|| format!("; entries before {} were not reread", extent.resumed_at)));
        remarks.extend((!extent.beside.files.is_empty()).then_some("; other files beside it are unverified"));
        remarks.extend((!self.is_confirmed()).then_some(UNCONFIRMED));
        match self.decisive() {
            None => format!("VALID up to size {size}, time {seal_time}{remarks}"),
            Some(f) => {
                let to = f.before.map_or_else(String::new, |b| format!(" (at or after it, before {b})"));
                format!("{} {} at entry {}{to}", self.verdict, f.kind, f.seq)
            }
        }
    }

    /// The whole report in lines.
    pub fn to_text(&self) -> String {
        self.text_within(&Extent::default())
    }

    pub(crate) fn text_within(&self, extent: &Extent) -> String {
        let c = &self.coverage;
        let mut out = self.headline_within(extent);
        out.push('\n');
        // Writing to a string cannot fail.
        let mut line = |name: &str, text: &str| {
            let _ = writeln!(out, "  {name:<12} {}", printable(text));
        };
        line("ledger", &c.origin.as_ref().map_or_else(|| "unknown".to_owned(), ToString::to_string));
        let from = if c.spans > 0 { format!(", {} to {}", c.first_time, c.seal_time) } else { String::new() };
        let ranges = self.verified_ranges(extent.resumed_at);
        line("verified", &format!("entries {ranges} exclusive in {}{from}", counted(c.spans, "span")));
        for (id, count) in &c.tenants {
            line("tenant", &format!("{}: {}", self.tenant(id), counted(count, "entry")));
        }
        for (key, spans) in &c.log_keys {
            line("log key", &format!("{key}: {}", counted(spans, "span")));
        }
        for (name, spans) in &c.cosigners {
            line("cosigner", &format!("{name}: {}", counted(spans, "span")));
        }
        let references = counted_as(c.references, "later entry commits", "later entries commit");
        line("recorded", &format!("{references} to these checkpoints and manifests"));
        if c.payloads.ciphertexts > 0 {
            line("payloads", &format!("{} committed to, {} opened", c.payloads.ciphertexts, c.payloads.opened));
        }
        for (name, Attested { count, size, time, delay_seconds_max, .. }) in
            c.attested.iter().filter(|(_, a)| a.count > 0)
        {
            let count = counted(count, "attestation");
            line(
                "attested",
                &format!("{name}: {count}, up to size {size} at {time}, at most {delay_seconds_max} s after a seal"),
            );
        }
        for (tenant, summary) in &c.signatures {
            line("approvals", &format!("{tenant}: {}", approvers::totals(summary)));
            summary.anchors.iter().for_each(|anchor| line("approver key", &approvers::describe(tenant, anchor)));
        }
        let records = Some(self.external_records().join("; ")).filter(|records| !records.is_empty());
        line("outside", records.as_deref().unwrap_or("no external record confirms the archive"));
        if extent.has_state && extent.resumed_at == 0 && self.verdict == Verdict::Valid {
            line("state", FULL_VERIFICATION);
        }
        for note in c.not_checked.iter().chain(&extent.not_checked()) {
            line("not checked", note);
        }
        for f in &self.findings {
            self.finding(f, &mut out);
        }
        out
    }

    fn verified_ranges(&self, mut start: u64) -> String {
        let Coverage { size, expired, .. } = &self.coverage;
        let mut ranges = Vec::new();
        for gap in expired.gaps.iter().filter(|gap| gap.end < *size) {
            ranges.extend((gap.start > start).then(|| format!("{start} to {}", gap.start)));
            start = gap.end;
        }
        ranges.push(format!("{start} to {size}"));
        ranges.join(", ")
    }

    /// A tenant's name where the reader has seen an entry of it, otherwise its opaque id.
    fn tenant(&self, id: &Hash) -> String {
        match self.coverage.names.get(id).map(String::as_str) {
            Some("-") => "- (the ledger itself)".to_owned(),
            Some(name) => name.to_owned(),
            None => id.to_string(),
        }
    }

    fn is_confirmed(&self) -> bool {
        let Coverage { anchors, receipts, attested, .. } = &self.coverage;
        let has_checkpoint = anchors.iter().any(|size| *size > 0);
        has_checkpoint || receipts.confirmed > 0 || attested.values().any(|it| it.count > 0)
    }

    /// The external records that agree with the archive, in words.
    pub(crate) fn external_records(&self) -> Vec<String> {
        let c = &self.coverage;
        let mut parts = kept_records(&c.anchors, c.receipts);
        if let Some(time) = c.as_of {
            parts.push(format!("no seal was overdue at {time}"));
        }
        if c.attested.values().any(|attested| attested.count > 0) {
            parts.push("the attestations above".to_owned());
        }
        parts
    }

    fn finding(&self, f: &Finding, out: &mut String) {
        let label = if f.kind.verdict() == Verdict::Valid { "notice" } else { "finding" };
        let _ = writeln!(out, "{label} {}: entry {}: {}", f.kind, f.seq, printable(&f.detail));
        if let Some(path) = &f.path {
            let _ = writeln!(out, "  where        {}", printable(path));
        }
        if let Some(tenant) = &f.tenant {
            let _ = writeln!(out, "  tenant       {}", self.tenant(tenant));
        }
        if let Some(before) = f.before {
            let _ = writeln!(out, "  position     at or after {}, before {before}", f.seq);
        }
        let _ = writeln!(out, "  next         {}", f.kind.next_step());
    }
}
