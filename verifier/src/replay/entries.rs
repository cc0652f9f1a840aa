//! The entries of a record in the order of their sequence numbers: span by span from an archive, line by line from an export.

use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::ops::Range;
use std::path::PathBuf;

use assent_kernel::event::EventBody;
use assent_kernel::replay::Recorded;
use assent_ledger::archive::{BundleReader, SpanFolder, SpanObject};
use assent_ledger::ids::Seq;

use super::filters::Names;
use super::payloads::Payloads;
use super::start::{self, Start};
use super::survey::Survey;
use super::{ReplayError, Task};
use crate::layout::{self, LedgerDir};
use crate::stream::Place;

/// An iterator over entries. It puts the payloads of the spans that it comes by into `payloads`.
pub struct Entries<'a> {
    source: Source,
    tenant: Option<String>,
    from: Seq,
    payloads: &'a Payloads,
    queue: VecDeque<Recorded>,
}

enum Source {
    Archive { ledger: LedgerDir, folders: std::vec::IntoIter<SpanFolder> },
    Export { path: PathBuf, lines: BufReader<File> },
}

impl<'a> Entries<'a> {
    /// Opens a record. A first pass finds the erased payloads and the start, and checks that the filters name something in the record.
    pub fn open(
        task: &'a Task,
        payloads: &'a Payloads,
        skipped: &[Range<u64>],
    ) -> Result<(Entries<'a>, Start), ReplayError> {
        let (mut names, mut survey) = (Names::default(), Survey::default());
        for recorded in Entries::start(task, payloads, skipped)? {
            let recorded = recorded?;
            names.add(task, &recorded);
            if is_selected(task.tenant.as_deref(), &recorded) {
                if let Some(EventBody::PayloadErased(body)) = &recorded.body {
                    payloads.erased(body.commitment);
                }
                survey.add(task, recorded);
            }
        }
        names.check(task)?;
        let entries = Entries::start(task, payloads, skipped)?;
        let export = LedgerDir::new(String::new(), task.dir.clone());
        let root = if let Source::Archive { ledger, .. } = &entries.source { ledger } else { &export };
        let start = start::choose(task, root, &survey)?;
        let tenant = start.tenant.as_ref().map(ToString::to_string).or_else(|| task.tenant.clone());
        Ok((Entries { tenant, from: start.state.start(), ..entries }, start))
    }

    fn start(task: &'a Task, payloads: &'a Payloads, skipped: &[Range<u64>]) -> Result<Entries<'a>, ReplayError> {
        let source = match &task.verify {
            Some(options) => {
                let found = layout::find_ledger(&task.dir, options.origin.as_ref(), &options.root_key)?;
                let ledger = found.ok_or_else(|| ReplayError::Malformed {
                    path: task.dir.clone(),
                    reason: "the directory contains no such ledger".to_owned(),
                })?;
                let (mut folders, _) = layout::list_spans(&ledger)?;
                // What remains of the spans that verification skipped is unverified.
                folders.retain(|folder| !skipped.iter().any(|gap| gap.contains(&folder.span.start.0)));
                Source::Archive { ledger, folders: folders.into_iter() }
            }
            None => {
                let path = task.dir.join("entries.jsonl");
                let file = File::open(&path).map_err(|source| ReplayError::Io { path: path.clone(), source })?;
                Source::Export { path, lines: BufReader::with_capacity(1 << 18, file) }
            }
        };
        Ok(Entries { source, tenant: None, from: Seq(0), payloads, queue: VecDeque::new() })
    }

    /// Reads on until there is an entry or nothing is left.
    fn fill(&mut self) -> Result<(), ReplayError> {
        while self.queue.is_empty() {
            match &mut self.source {
                Source::Archive { ledger, folders } => {
                    let Some(folder) = folders.find(|folder| folder.span.end.0 > self.from.0) else { return Ok(()) };
                    let mut entries = read_span(ledger, folder, self.payloads)?;
                    entries.sort_by_key(|recorded| recorded.entry.seq);
                    self.queue.extend(entries);
                }
                Source::Export { path, lines } => {
                    let mut line = Vec::new();
                    let failed = |source| ReplayError::Io { path: path.clone(), source };
                    if lines.read_until(b'\n', &mut line).map_err(failed)? == 0 {
                        return Ok(());
                    }
                    let leaf = line.strip_suffix(b"\n").unwrap_or(&line);
                    // An entry that the exporter could not see is an empty line.
                    if !leaf.is_empty() {
                        self.queue.push_back(Recorded::read(leaf)?);
                    }
                }
            }
            let tenant = self.tenant.as_deref();
            self.queue.retain(|recorded| recorded.entry.seq >= self.from && is_selected(tenant, recorded));
        }
        Ok(())
    }
}

impl Iterator for Entries<'_> {
    type Item = Result<Recorded, ReplayError>;

    fn next(&mut self) -> Option<Self::Item> {
        if let Err(error) = self.fill() {
            return Some(Err(error));
        }
        self.queue.pop_front().map(Ok)
    }
}

fn is_selected(tenant: Option<&str>, recorded: &Recorded) -> bool {
    let of = &recorded.entry.tenant;
    tenant.is_none_or(|tenant| of.is_system() || of.as_str() == tenant)
}

/// All entries of a span, and its payloads as far as there are keys.
fn read_span(ledger: &LedgerDir, folder: SpanFolder, payloads: &Payloads) -> Result<Vec<Recorded>, ReplayError> {
    let span = layout::open_span(ledger, folder)?;
    let (mut entries, mut opened) = (Vec::new(), BTreeMap::new());
    for (id, object) in layout::tenant_bundles(&span) {
        read_bundle(&span.place(&object), &mut entries)?;
        let sealed = SpanObject::TenantPayloads(id);
        if payloads.has_keys() && span.has(&sealed) {
            payloads.open_object(&span.place(&sealed), &mut opened)?;
        }
    }
    payloads.keep(span.end() - span.start(), opened);
    Ok(entries)
}

fn read_bundle(place: &Place, into: &mut Vec<Recorded>) -> Result<(), ReplayError> {
    let path = &place.path;
    let file = place.open().map_err(|source| ReplayError::Io { path: path.clone(), source })?;
    let mut reader = BundleReader::new(BufReader::with_capacity(1 << 18, file));
    let malformed =
        |error: &dyn std::fmt::Display| ReplayError::Malformed { path: path.clone(), reason: error.to_string() };
    while let Some(leaf) = reader.next_leaf().map_err(|error| malformed(&error))? {
        into.push(Recorded::read(leaf)?);
    }
    Ok(())
}
