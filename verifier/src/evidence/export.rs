//! Verifies a directory that `assent export` wrote against the root key.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::{io, mem};

use assent_evidence::{EvidenceError, PAGE, cosigned, file_bytes_max, keyring, kind};
use assent_ledger::entry::EntryView;
use assent_ledger::evidence::KEYS;
use assent_ledger::hash::{Hash, sha256};
use assent_ledger::tree::Frontier;

use super::comparison::Comparison;
use super::failure::Failure;
use super::lines::{Lines, Summary};
use super::task::Task;
use crate::approvers::{self, Audits};
use crate::export::{CHECKPOINT, Export, ExportError, HASHES, LINES, START};
use crate::finding::{Finding, Kind};
use crate::input::{self, Input};
use crate::layout::read_capped;
use crate::terminal::{Meter, counted, counted_as};
use crate::{Verdict, losses, side_files};

/// The files that are read when the payloads are: by `replay`, or with the archive.
const PAYLOAD_FILES: [&str; 3] = ["payloads", "payload-keys", "bases"];

/// A tenant's entries in the export.
struct Chain {
    first_tseq: u64,
    count: u64,
    last: Hash,
}

/// The totals of the lines so far.
struct Tally {
    comparison: Comparison,
    wanted: BTreeSet<u64>,
    size: u64,
    /// Whether the export begins with entry 0, and so every chain with its first entry.
    is_whole: bool,
    chains: BTreeMap<String, Chain>,
    audits: Audits,
    keys: Vec<u8>,
    hashes_only: u64,
    unsealed: u64,
    has_loss: bool,
    defect: Option<Finding>,
}

impl Tally {
    fn add(&mut self, leaf: &[u8], hash: &Hash, tree: &Frontier) {
        let size = tree.size().0;
        if size > self.size {
            self.unsealed += 1;
            return;
        }
        if self.wanted.contains(&size) {
            self.comparison.root(size, tree.root());
        }
        let defect = if leaf.is_empty() {
            self.hashes_only += 1;
            self.comparison.hash(size - 1, hash);
            None
        } else if let Ok(entry) = EntryView::parse(leaf) {
            self.entry(&entry, leaf, hash)
        } else {
            Some(Finding::new(Kind::EntryMalformed, size - 1, format!("entry {} is malformed", size - 1)))
        };
        self.defect = self.defect.take().or(defect);
    }

    fn entry(&mut self, entry: &EntryView<'_>, leaf: &[u8], hash: &Hash) -> Option<Finding> {
        let (seq, tseq, id) = (entry.seq.0, entry.tseq.0, sha256(&[entry.tenant.as_bytes()]));
        self.comparison.entry(entry, hash);
        self.has_loss |= losses::recorded(entry, leaf).is_some();
        if kind::KEYS.contains(&entry.kind) && (seq == 0 || !self.keys.is_empty()) {
            self.keys.extend(leaf.iter().chain(b"\n"));
        }
        let chain = self.chains.entry(entry.tenant.to_owned()).or_insert_with(|| {
            if tseq > 0 {
                self.audits.interrupt(id);
            }
            Chain { first_tseq: tseq, count: 0, last: entry.tprev }
        });
        let is_continued = entry.tprev == chain.last && !(self.is_whole && chain.first_tseq > 0);
        (chain.count, chain.last) = (chain.count + 1, *hash);
        if !is_continued {
            let detail = format!(
                "an entry of tenant {} before entry {seq} is missing; it was removed or has expired, so request the archive, or an export with a later --since",
                entry.tenant
            );
            return Some(Finding::new(Kind::TenantEntryWithheld, seq, detail));
        }
        self.audits.add(id, entry, leaf).map(at_entry)
    }
}

fn at_entry(finding: Finding) -> Finding {
    Finding { detail: format!("entry {}: {}", finding.seq, finding.detail), ..finding }
}

pub fn check(task: &Task, input: &Input, directory: &Path) -> Result<Summary, Failure> {
    let failed = |error| match error {
        ExportError::Io(path, error)
            if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::UnexpectedEof) =>
        {
            Failure::from(EvidenceError::Missing(format!("all or part of {}", input.relative(&path))))
        }
        ExportError::Io(path, error) => input::unreadable(&path, &error).into(),
        ExportError::Malformed(path, reason) if path == directory => EvidenceError::file(HASHES, reason).into(),
        ExportError::Malformed(path, reason) => EvidenceError::file(&input.relative(&path), reason).into(),
    };
    let export = Export::open(directory).map_err(failed)?;
    let (origin, size, root_key) = (&export.checkpoint.origin, export.checkpoint.size.0, task.options.root_key);
    let mut comparison = Comparison::new(task, &export.checkpoint)?;
    comparison.root(export.start.size().0, export.start.root());
    let (wanted, audits) = (comparison.wanted().collect(), Audits::new(origin.clone(), root_key));
    let (chains, keys, mut meter) = (BTreeMap::new(), Vec::new(), Meter::new(size));
    let mut tally = Tally {
        comparison,
        wanted,
        size,
        is_whole: export.start.size().0 == 0,
        chains,
        audits,
        keys,
        hashes_only: 0,
        unsealed: 0,
        has_loss: false,
        defect: None,
    };
    let read = export.read(|leaf, hash, tree| {
        meter.show(tree.size().0);
        tally.add(leaf, hash, tree);
    });
    read.map_err(failed)?;
    let keyring = keyring(origin, &root_key, &keys_of(directory, mem::take(&mut tally.keys))?)?;
    cosigned(CHECKPOINT, &export.note, &keyring)?;
    let mut lines = describe(task, &mut tally)?;
    if let Some(party) = task.options.attesters.names().into_iter().next().filter(|_| task.archive.is_none()) {
        return Err(Failure::NotAttested(format!("{party}: an export has no attestations, so add --archive")));
    }
    let confirmation = tally.comparison.finish(&keyring, false)?;
    lines.push(("proven by", format!("the signed checkpoint of size {size}, root {}", export.checkpoint.root)));
    lines.extend(confirmation.lines);
    let others = other_files(directory, &mut lines)?;
    let count: u64 = tally.chains.values().map(|chain| chain.count).sum();
    let mut headline = format!("the export of {} of {origin} up to size {size}", counted(count, "entry"));
    let remarks = [
        (tally.hashes_only, "entry is only a hash", "entries are only hashes"),
        (tally.unsealed, "later line is unverified", "later lines are unverified"),
        (others, "added file is unverified", "added files are unverified"),
    ];
    let remarks = remarks.iter().filter(|(count, ..)| *count > 0);
    headline.extend(remarks.map(|(count, singular, plural)| format!("; {}", counted_as(count, singular, plural))));
    headline.extend(tally.has_loss.then_some(losses::SUMMARY));
    Summary::new("VALID", headline + &confirmation.suffix, lines).beside(&input.beside(directory)?)
}

/// The longer of the key entries and `keys.jsonl`, which must continue each other.
fn keys_of(directory: &Path, entries: Vec<u8>) -> Result<Vec<u8>, EvidenceError> {
    let listed = read_capped(&directory.join(KEYS), file_bytes_max(KEYS)).ok().flatten().unwrap_or_default();
    let (shorter, longer) = if listed.len() < entries.len() { (listed, entries) } else { (entries, listed) };
    if longer.is_empty() {
        return Err(EvidenceError::Missing(format!("{KEYS}, which this release's `assent export` writes,")));
    }
    if longer.starts_with(&shorter) {
        Ok(longer)
    } else {
        Err(EvidenceError::file(KEYS, "it differs from the exported entries"))
    }
}

/// Judges the tenants' chains and signed approvals, and describes them.
fn describe(task: &Task, tally: &mut Tally) -> Result<Lines, Failure> {
    let (pins, mut notes) = (&task.options.attesters.approvers, Vec::new());
    let (mut findings, heads) = (Vec::from_iter(tally.defect.take()), tally.comparison.heads());
    let cut = tally.chains.iter().filter(|(_, chain)| heads.is_some_and(|heads| !heads.contains(&chain.last)));
    findings.extend(cut.map(|(name, _)| {
        Finding::new(
            Kind::TenantEntryWithheld,
            0,
            format!("the archive has later entries of tenant {name}, which are only hashes here"),
        )
    }));
    findings
        .extend(tally.chains.keys().filter_map(|name| tally.audits.settle(&sha256(&[name.as_bytes()])).map(at_entry)));
    findings.extend(tally.audits.report_expiry(pins, &mut notes));
    let summaries = tally.audits.summaries();
    findings.extend(approvers::findings(&summaries, pins));
    if let Some(finding) = findings.into_iter().find(|finding| finding.kind.verdict() != Verdict::Valid) {
        return Err(Failure::Records(finding));
    }
    let mut lines = Lines::new();
    for (name, Chain { first_tseq, count, .. }) in &tally.chains {
        let earlier = if *first_tseq > 0 { format!(", without its first {first_tseq}") } else { String::new() };
        let name = if name == "-" { "- (the ledger itself)" } else { name };
        lines.push(("tenant", format!("{name}: {}{earlier}", counted(count, "entry"))));
    }
    for (tenant, summary) in &summaries {
        lines.push(("approvals", format!("{tenant}: {}", approvers::totals(summary))));
        lines.extend(summary.anchors.iter().map(|anchor| ("approver key", approvers::describe(tenant, anchor))));
        notes.extend((!pins.contains_key(tenant)).then(|| approvers::not_pinned(tenant)));
    }
    let hidden = match heads {
        Some(_) => "the entries that are only hashes, which include all of any tenant that is not listed above",
        None => {
            "the entries that are only hashes, which include all of any tenant that is not listed above; and whether a tenant's last \
             entries are among them, which requires an --archive that covers the export"
        }
    };
    notes.extend((tally.hashes_only > 0).then(|| hidden.to_owned()));
    notes.extend(
        (tally.unsealed > 0)
            .then(|| format!("the last {} of {LINES}, after the checkpoint", counted(tally.unsealed, "line"))),
    );
    lines.extend(notes.into_iter().map(|note| ("not checked", note)));
    Ok(lines)
}

/// Names the files that were not read, and returns how many of them no export has.
fn other_files(directory: &Path, lines: &mut Lines) -> io::Result<u64> {
    let (entries, side_files) = input::list(directory)?;
    let names = entries
        .into_iter()
        .map(|(name, _)| name)
        .filter(|it| ![LINES, HASHES, CHECKPOINT, START, KEYS].contains(&&**it));
    let (payloads, added): (Vec<String>, Vec<String>) = names.partition(|name| PAYLOAD_FILES.contains(&&**name));
    if let Some(page) = added.iter().find(|name| name.eq_ignore_ascii_case(PAGE)) {
        return Err(io::Error::other(format!(
            "{page} is unverified, because an export has no page; remove it to verify the export"
        )));
    }
    lines.extend(
        (!payloads.is_empty())
            .then(|| ("not checked", format!("{}: `assent-verify replay` reads those", payloads.join(", ")))),
    );
    lines.extend(
        (!added.is_empty()).then(|| ("not checked", format!("added, and unverified: {}", input::named(&added)))),
    );
    lines.extend(side_files::notice(&side_files).map(|notice| ("notice", notice)));
    Ok(added.len() as u64)
}
