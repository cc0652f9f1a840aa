//! The spans that the auditor's copy already has. A fetch stops before it adds those of another history.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use assent_ledger::archive::{Layout, SpanName};
use assent_storage::span_of;

use crate::terminal::output::CliError;

/// The copy's spans, listed when they are first needed.
pub struct KeptCopy {
    out: PathBuf,
    /// The start and end of each span, by the directory that has it.
    spans: BTreeMap<String, BTreeMap<u64, u64>>,
    /// The lineage and end of the storage's newest span, by ledger.
    ends: BTreeMap<String, (u32, u64)>,
}

/// The span of an object, and the directory that has the span.
pub fn place(object: &str) -> Option<(SpanName, &str)> {
    span_of(object).and_then(|(span, folder)| Some((span, folder.rsplit_once('/')?.0)))
}

/// The lineage whose archive a path is in. The spans that a restore lost stay in an earlier one's.
fn lineage_of(path: &str) -> u32 {
    path.split('/').nth(1).and_then(|name| name.strip_prefix("from-")?.parse().ok()).unwrap_or(0)
}

impl KeptCopy {
    pub fn new(out: &Path) -> KeptCopy {
        KeptCopy { out: out.to_owned(), spans: BTreeMap::new(), ends: BTreeMap::new() }
    }

    fn spans(&mut self, directory: &str) -> &BTreeMap<u64, u64> {
        self.spans.entry(directory.to_owned()).or_insert_with(|| {
            let entries = fs::read_dir(self.out.join(directory)).into_iter().flatten().flatten();
            let names = entries.filter_map(|entry| entry.file_name().to_str()?.parse::<SpanName>().ok());
            names.map(|span| (span.start.0, span.end.0)).collect()
        })
    }

    fn length(&self, object: &str) -> Option<u64> {
        fs::metadata(self.out.join(object)).ok().map(|file| file.len())
    }

    /// Whether the copy has an object that differs in any other history. Two histories can have spans of the same names and lengths, and
    /// then only the content of the last one tells them apart.
    pub fn identifies_span(&self, object: &str) -> bool {
        let is_unique = ["/checkpoint", "/leaves", "/manifest"].iter().any(|name| object.ends_with(name));
        is_unique && self.length(object).is_some_and(|length| length > 0)
    }

    pub fn check_content(&self, object: &str, bytes: &[u8]) -> Result<(), CliError> {
        let is_same = fs::read(self.out.join(object)).is_ok_and(|kept| kept == bytes);
        if is_same { Ok(()) } else { Err(self.conflict(&format!("has a different {object}"))) }
    }

    /// Whether the copy's file is missing, or empty as a crash can leave it. Any other length than the object's is an error.
    pub fn lacks(&self, object: &str, length: u64) -> Result<bool, CliError> {
        match self.length(object) {
            Some(kept) if kept == length => Ok(false),
            None | Some(0) => Ok(true),
            Some(_) => Err(self.conflict(&format!("has a different {object}"))),
        }
    }

    /// Notes that the storage has an object's span, and fails if that overlaps another one of the copy.
    pub fn check_span(&mut self, object: &str) -> Result<(), CliError> {
        let Some((span, directory)) = place(object) else { return Ok(()) };
        let (own, ledger) = ((span.start.0, span.end.0), directory.split('/').next().unwrap_or_default());
        let newest = self.ends.entry(ledger.to_owned()).or_default();
        *newest = (lineage_of(directory), own.1).max(*newest);
        match self.spans(directory).range(..own.1).next_back().map(|(start, end)| (*start, *end)) {
            Some(kept) if kept != own && kept.1 > own.0 => Err(self.conflict(&format!(
                "has a span from {} to {}, but the copy one from {} to {}",
                own.0, own.1, kept.0, kept.1
            ))),
            _ => Ok(()),
        }
    }

    /// Fails if the copy continues after the storage's newest span of a ledger. Returns the ledgers' directories.
    pub fn check_ends(&mut self) -> Result<Vec<String>, CliError> {
        let ends = std::mem::take(&mut self.ends);
        for (ledger, (lineage, size)) in &ends {
            let names = fs::read_dir(self.out.join(ledger)).into_iter().flatten().flatten();
            let later = names.map(|entry| format!("{ledger}/{}", entry.file_name().to_string_lossy()));
            for archive in later.filter(|archive| lineage_of(archive) > 0).chain([ledger.clone()]) {
                let end_of =
                    |layout: Layout| self.spans(&format!("{archive}/{}", layout.folder())).values().copied().max();
                let end = Layout::ALL.map(end_of).into_iter().max().flatten();
                if let Some(end) = end.filter(|end| (lineage_of(&archive), *end) > (*lineage, *size)) {
                    let hint = "if a restore has not anchored a span yet, retry later";
                    return Err(
                        self.conflict(&format!("ends at size {size}, but the copy at {end} in {archive} ({hint})"))
                    );
                }
            }
        }
        Ok(ends.into_keys().collect())
    }

    fn conflict(&self, difference: &str) -> CliError {
        let out = self.out.display();
        CliError::Failed(format!(
            "the storage {difference}; the copy was kept. The ledger was rolled back or forked, or {out} is damaged: fetch into a new \
             directory, and compare them with `assent-verify NEW --archive {out}`"
        ))
    }
}
