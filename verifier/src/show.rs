//! `assent-verify show`: the entries of a verified archive, and their payloads as far as there are keys. For reading where no node runs.

mod args;
mod text;

pub use args::{HELP, parse};

use std::collections::BTreeMap;
use std::io::{self, BufReader, Write};
use std::path::PathBuf;

use assent_calls::TextSearch;
use assent_ledger::archive::{PayloadReader, SpanFolder, SpanObject};
use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use assent_ledger::payload::decrypt;

use crate::layout::{self, LedgerDir, SpanDir};
use crate::stream::Bundle;
use crate::{Kind, Options, PayloadKeys, Verdict, VerifyError, verify};

/// What to show.
#[derive(Debug)]
pub struct Task {
    /// How the archive is verified first.
    pub options: Box<Options>,
    /// Which entries.
    pub wanted: Wanted,
    /// One JSON object a line.
    pub json: bool,
}

/// Which entries; what is `None` does not matter.
#[derive(Debug, Default)]
pub struct Wanted {
    /// The one at this position, with everything that it says.
    pub seq: Option<u64>,
    /// This tenant's; `-` for the system's.
    pub tenant: Option<String>,
    /// This run's.
    pub run: Option<String>,
    /// Of this type.
    pub kind: Option<String>,
    /// Decisions with this verdict.
    pub verdict: Option<String>,
    /// Decisions about this tool.
    pub tool: Option<String>,
    /// Those that contain this text, or whose opened payloads do, as it is or [encoded](TextSearch).
    pub text: Option<String>,
    /// From this time on.
    pub from: Option<Time>,
    /// Before this time.
    pub until: Option<Time>,
}

/// Why nothing more is shown.
#[derive(Debug, thiserror::Error)]
pub enum ShowError {
    /// The archive cannot be read.
    #[error(transparent)]
    Verify(#[from] VerifyError),
    /// An object changed after it was verified.
    #[error("{}: {reason}", path.display())]
    Malformed {
        /// The object.
        path: PathBuf,
        /// What is wrong.
        reason: String,
    },
    /// Nobody takes the output.
    #[error("cannot write: {0}")]
    Output(#[from] io::Error),
}

/// An entry that is wanted.
struct Found {
    seq: u64,
    leaf: Vec<u8>,
    /// Payloads that could be opened, by commitment.
    opened: BTreeMap<Hash, Vec<u8>>,
}

/// Verifies the archive and writes the entries that are wanted; the exit code. Of an archive that is not valid only the report is written.
pub fn run(task: &Task, out: &mut dyn Write) -> Result<u8, ShowError> {
    run_with_notices(task, out, &mut io::sink())
}

/// Like [`run`], and reports to `notices` which entries have expired or were lost, and how many payloads a text search could not open.
pub fn run_with_notices(task: &Task, out: &mut dyn Write, notices: &mut dyn Write) -> Result<u8, ShowError> {
    let report = verify(&task.options)?;
    if report.verdict != Verdict::Valid {
        let text = if task.json { format!("{}\n", report.to_json()) } else { report.to_text() };
        out.write_all(text.as_bytes())?;
        return Ok(report.verdict.exit_code());
    }
    let Some(ledger) = layout::find_ledger(&task.options.dir, task.options.origin.as_ref(), &task.options.root_key)?
    else {
        return Ok(0);
    };
    if !task.json && task.wanted.seq.is_none() {
        out.write_all(text::HEAD.as_bytes())?;
    }
    let mut unopened = 0;
    for folder in layout::list_spans(&ledger)?.0 {
        // Objects that remain of skipped spans were not verified.
        if report.coverage.expired.gaps.iter().any(|gap| gap.contains(&folder.span.start.0)) {
            continue;
        }
        if task.wanted.seq.is_some_and(|seq| !(folder.span.start.0..folder.span.end.0).contains(&seq)) {
            continue;
        }
        let mut found = search(&ledger, folder, &task.wanted, &task.options.payload_keys, &mut unopened)?;
        found.sort_by_key(|found| found.seq);
        for found in found {
            let text = match EntryView::parse(&found.leaf) {
                Ok(view) if task.json => text::json(&view, &found.leaf, &found.opened),
                Ok(view) if task.wanted.seq.is_some() => text::full(&view, &found.leaf, &found.opened),
                Ok(view) => text::row(&view),
                Err(_) => continue,
            };
            out.write_all(text.as_bytes())?;
        }
    }
    for notice in report.findings.iter().filter(|it| matches!(it.kind, Kind::PackExpired | Kind::SpansExpired)) {
        if task.wanted.seq.is_none_or(|seq| (notice.seq..notice.before.unwrap_or(notice.seq + 1)).contains(&seq)) {
            out.flush()?;
            writeln!(
                notices,
                "assent-verify: expired entries are not shown: from entry {}, {}",
                notice.seq, notice.detail
            )?;
        }
    }
    for notice in report.findings.iter().filter(|it| it.kind == Kind::EntriesLost) {
        out.flush()?;
        writeln!(notices, "assent-verify: notice {}: entry {}: {}", notice.kind, notice.seq, notice.detail)?;
    }
    if unopened > 0 {
        let cause = match task.options.payload_keys.is_empty() {
            true => "no keys were given (--payload-keys)",
            false => "they were erased, or their keys are not in the file",
        };
        out.flush()?;
        writeln!(
            notices,
            "assent-verify: payloads that could not be opened and were not searched: {unopened}; {cause}"
        )?;
    }
    Ok(0)
}

/// The entries of a span that are wanted, tenant by tenant. Adds to `unopened` the payloads that a text search had to skip.
fn search(
    ledger: &LedgerDir,
    folder: SpanFolder,
    wanted: &Wanted,
    keys: &PayloadKeys,
    unopened: &mut usize,
) -> Result<Vec<Found>, ShowError> {
    let span = layout::open_span(ledger, folder)?;
    let mut all = Vec::new();
    let decoded = wanted.text.as_ref().and_then(|text| TextSearch::new(&[text]).ok());
    for (id, object) in layout::tenant_bundles(&span) {
        let place = span.place(&object);
        let malformed = |error: &dyn core::fmt::Display| ShowError::Malformed {
            path: place.path.clone(),
            reason: error.to_string(),
        };
        let opened = if keys.is_empty() { BTreeMap::new() } else { open(&span, id, keys)? };
        let mut bundle = Bundle::open(&place, Vec::new()).map_err(|e| malformed(&e))?;
        while let Some(leaf) = bundle.next_leaf().map_err(|e| malformed(&e))? {
            let view = EntryView::parse(leaf).map_err(|e| malformed(&e))?;
            let own =
                view.payloads().filter_map(|of| opened.get(&of.commitment).map(|bytes| (of.commitment, bytes.clone())));
            let own: BTreeMap<Hash, Vec<u8>> = own.collect();
            if !wanted.admits(&view) {
                continue;
            }
            let has = |bytes: &[u8], text: &str| {
                bytes.windows(text.len().max(1)).any(|window| window == text.as_bytes())
                    || decoded.as_ref().is_some_and(|search| search.find(bytes).is_some())
            };
            *unopened += wanted.text.as_ref().map_or(0, |_| view.payloads().count() - own.len());
            if wanted.text.as_ref().is_none_or(|text| has(leaf, text) || own.values().any(|bytes| has(bytes, text))) {
                all.push(Found { seq: view.seq.0, leaf: leaf.to_vec(), opened: own });
            }
        }
    }
    Ok(all)
}

/// A tenant's payloads in a span for which there are keys.
fn open(span: &SpanDir, id: Hash, keys: &PayloadKeys) -> Result<BTreeMap<Hash, Vec<u8>>, ShowError> {
    let (object, mut opened) = (SpanObject::TenantPayloads(id), BTreeMap::new());
    if !span.has(&object) {
        return Ok(opened);
    }
    let place = span.place(&object);
    let malformed =
        |error: &dyn core::fmt::Display| ShowError::Malformed { path: place.path.clone(), reason: error.to_string() };
    let mut reader = PayloadReader::new(BufReader::with_capacity(1 << 18, place.open().map_err(|e| malformed(&e))?));
    while let Some(payload) = reader.next_payload().map_err(|e| malformed(&e))? {
        if let Some(key) = keys.get(&payload.commitment) {
            let bytes =
                decrypt(key, &payload.commitment, payload.ciphertext).map_err(|e| malformed(&e))?.bytes.to_vec();
            opened.insert(payload.commitment, bytes);
        }
    }
    Ok(opened)
}

impl Wanted {
    /// Whether an entry passes every filter but the text.
    fn admits(&self, view: &EntryView<'_>) -> bool {
        let is =
            |wanted: &Option<String>, found: Option<&str>| wanted.as_deref().is_none_or(|text| found == Some(text));
        let plain = self.seq.is_none_or(|seq| seq == view.seq.0)
            && is(&self.tenant, Some(view.tenant))
            && is(&self.run, view.run_id.as_deref())
            && is(&self.kind, Some(view.kind))
            && self.from.is_none_or(|from| from <= view.time)
            && self.until.is_none_or(|until| view.time < until);
        if !plain || (self.verdict.is_none() && self.tool.is_none()) {
            return plain;
        }
        let body = view.body_value().ok();
        let field = |name| body.as_ref()?.get(name)?.as_str();
        is(&self.verdict, field("verdict")) && is(&self.tool, field("tool"))
    }
}
