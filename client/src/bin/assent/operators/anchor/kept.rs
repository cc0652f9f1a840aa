//! The spans that the auditor's copy already has. A fetch stops before it adds those of another history.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use assent_ledger::archive::SpanName;
use assent_storage::span_of;

use crate::terminal::output::CliError;

/// The copy as it was before the fetch.
pub struct KeptCopy {
    out: PathBuf,
    /// The start and end of each span, by the directory that has it.
    spans: BTreeMap<String, BTreeMap<u64, u64>>,
}

/// The span of an object, and the directory that has the span.
pub fn place(object: &str) -> Option<(SpanName, &str)> {
    span_of(object).and_then(|(span, folder)| Some((span, folder.rsplit_once('/')?.0)))
}

impl KeptCopy {
    pub fn new(out: &Path) -> KeptCopy {
        KeptCopy { out: out.to_owned(), spans: BTreeMap::new() }
    }

    fn spans(&mut self, directory: &str) -> &BTreeMap<u64, u64> {
        self.spans.entry(directory.to_owned()).or_insert_with(|| {
            let entries = fs::read_dir(self.out.join(directory)).into_iter().flatten().flatten();
            let names = entries.filter_map(|entry| entry.file_name().to_str()?.parse::<SpanName>().ok());
            names.map(|span| (span.start.0, span.end.0)).collect()
        })
    }

    /// The length of the copy's file; `None` if it is missing, or empty as a crash can leave it.
    pub fn length(&self, object: &str) -> Option<u64> {
        fs::metadata(self.out.join(object)).ok().map(|file| file.len()).filter(|length| *length > 0)
    }

    /// Whether an object is a checkpoint that the copy has. Two histories can have spans of the same names and lengths, and then only
    /// the content of the last one tells them apart.
    pub fn has_checkpoint(&self, object: &str) -> bool {
        object.ends_with("/checkpoint") && self.length(object).is_some()
    }

    pub fn check_content(&self, object: &str, bytes: &[u8]) -> Result<(), CliError> {
        let is_same = fs::read(self.out.join(object)).is_ok_and(|kept| kept == bytes);
        if is_same { Ok(()) } else { Err(self.conflict(&format!("has a different {object}"))) }
    }

    pub fn check_length(&self, object: &str, length: u64) -> Result<(), CliError> {
        let differs = self.length(object).is_some_and(|kept| kept != length);
        if differs { Err(self.conflict(&format!("has a different {object}"))) } else { Ok(()) }
    }

    /// Fails if an object's span overlaps another one of the copy.
    pub fn check_span(&mut self, object: &str) -> Result<(), CliError> {
        let Some((span, directory)) = place(object) else { return Ok(()) };
        let (own, spans) = ((span.start.0, span.end.0), self.spans(directory));
        match spans.range(..own.1).next_back().map(|(start, end)| (*start, *end)) {
            Some(kept) if kept != own && kept.1 > own.0 => Err(self.conflict(&format!(
                "has a span from {} to {}, but the copy one from {} to {}",
                own.0, own.1, kept.0, kept.1
            ))),
            _ => Ok(()),
        }
    }

    /// Fails if the copy continues after the storage's newest span, to which the object belongs.
    pub fn check_end(&mut self, object: &str) -> Result<(), CliError> {
        let Some((span, directory)) = place(object) else { return Ok(()) };
        match self.spans(directory).values().copied().max().filter(|end| *end > span.end.0) {
            Some(end) => Err(self.conflict(&format!("ends at size {}, but the copy at {end}", span.end))),
            None => Ok(()),
        }
    }

    fn conflict(&self, difference: &str) -> CliError {
        let out = self.out.display();
        CliError::Failed(format!(
            "the storage {difference}; the copy was kept. The ledger was rolled back or forked, or {out} is damaged: fetch into a new \
             directory, and compare them with `assent-verify NEW --archive {out}`"
        ))
    }
}
