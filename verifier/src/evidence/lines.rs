//! The checks and output lines that exports, evidence directories and reports share.

use std::io;
use std::path::Path;

use assent_evidence::{Completeness, EvidenceError, Files, Loss, PAGE, Page, Proven, Selector, Statement, Subject};
use assent_ledger::evidence::{Contents, KEYS};
use assent_ledger::json::Value;
use assent_ledger::witness;

use super::comparison::{Comparison, Confirmation};
use super::directory::Directory;
use super::failure::Failure;
use super::task::Task;
use crate::attesters::{self, Defect};
use crate::input::Beside;
use crate::terminal::{counted, printable};
use crate::{approvers, side_files};

/// The labelled lines below the verdict.
pub type Lines = Vec<(&'static str, String)>;

pub fn to_text(headline: &str, lines: &Lines) -> String {
    let lines = lines.iter().map(|(label, text)| format!("  {label:<12} {}\n", printable(text)));
    format!("{headline}\n{}", lines.collect::<String>())
}

/// A verdict without a defect.
pub struct Summary {
    /// Its first words.
    verdict: String,
    text: String,
    pub lines: Lines,
}

impl Summary {
    pub fn new(verdict: &str, text: String, lines: Lines) -> Summary {
        Summary { verdict: verdict.to_owned(), text, lines }
    }

    /// Limits the verdict to its directory. A page tells its reader to rely only on `VALID:`, and one beside the directory is not verified.
    pub fn beside(mut self, beside: &Beside) -> Result<Summary, Failure> {
        let Some(notice) = beside.notice() else { return Ok(self) };
        let has_name = |path: &&String| Path::new(path).file_name().is_some_and(|name| name.eq_ignore_ascii_case(PAGE));
        if let Some(page) = beside.files.iter().find(has_name) {
            let inner = &beside.inner;
            let text = format!(
                "the directory of {page} is not an evidence directory, so that page is unverified; verify {inner} by itself"
            );
            return Err(io::Error::other(text).into());
        }
        self.verdict = format!("{} IN {}/ ONLY", self.verdict, printable(&beside.inner).replace(':', "\\:"));
        self.text.push_str("; other files beside it are unverified");
        self.lines.push(("not checked", notice));
        Ok(self)
    }

    pub fn headline(&self) -> String {
        format!("{}: {}", self.verdict, self.text)
    }
}

/// The start of every JSON result.
pub fn envelope(format: &str, verdict: &str, code: u8, headline: &str) -> Value {
    let texts = [("@v", format), ("verdict", verdict), ("headline", headline)];
    Value::map(texts.map(|(key, text)| (key, Value::str(text)))).with("exit_code", u32::from(code))
}

/// The lines with a label, for JSON.
pub fn labelled(lines: &Lines, label: &str) -> Value {
    Value::list(lines.iter().filter(|(own, _)| *own == label).map(|(_, text)| text.as_str()))
}

pub fn json_line(value: &Value) -> String {
    // The keys are narrow and the nesting is shallow, so writing cannot fail.
    String::from_utf8(value.to_bytes().unwrap_or_default()).unwrap_or_default() + "\n"
}

pub fn compare_page(rendered: &str, given: &[u8]) -> Result<(), EvidenceError> {
    if rendered.as_bytes() == given {
        return Ok(());
    }
    let same = rendered.bytes().zip(given).take_while(|(expected, found)| expected == *found);
    let line = 1 + same.filter(|(byte, _)| *byte == b'\n').count();
    let reason = format!("the page differs from what the proven entries say, starting at line {line}");
    Err(EvidenceError::file(PAGE, reason))
}

pub fn completeness(completeness: Completeness, losses: &[Loss]) -> String {
    match completeness {
        _ if !losses.is_empty() => Loss::SUMMARY.to_owned(),
        Completeness::Complete => "complete for the period".to_owned(),
        Completeness::Through { seq, time } => format!("complete only up to entry {seq}, time {time}"),
        Completeness::Unproven => "completeness is not proven, so other entries may exist".to_owned(),
    }
}

pub fn selector(selector: &Selector) -> Lines {
    let mut lines = vec![("tenant", selector.tenant.clone())];
    match &selector.subject {
        Subject::Period => {}
        Subject::Run(id) => lines.push(("run", id.clone())),
        Subject::Decision(id) => lines.push(("decision", id.clone())),
    }
    lines.extend(selector.since.map(|time| ("since", time.to_string())));
    lines.extend(selector.until.map(|time| ("until", time.to_string())));
    lines
}

/// Compares the first keys with the reader's pins, and describes the signed votes.
pub fn signatures(task: &Task, tenant: &str, page: &Page) -> Result<Lines, Failure> {
    let pins = &task.options.attesters.approvers;
    for (name, pinned) in pins {
        if let Some((_, reason)) =
            approvers::unpinned(name, pinned, page.signatures.as_ref().filter(|_| name == tenant))
        {
            return Err(Failure::ApproverKey(reason));
        }
    }
    let Some(summary) = &page.signatures else { return Ok(Lines::new()) };
    let mut lines = vec![("approvals", approvers::totals(summary))];
    for anchor in &summary.anchors {
        lines.push((if anchor.is_recovery { "notice" } else { "approver key" }, approvers::describe(tenant, anchor)));
    }
    lines.extend(
        page.altered
            .iter()
            .map(|seq| ("notice", format!("entry {seq} allows a call that is not byte for byte the signed one"))),
    );
    let count = page.uncompared.len();
    lines.extend((count > 0).then(|| {
        ("not checked", format!("the signed content of {}, whose payloads are absent", counted(count, "entry")))
    }));
    lines.extend(pins.is_empty().then(|| ("not checked", approvers::not_pinned(tenant))));
    Ok(lines)
}

pub fn maker(statement: &Statement) -> (&'static str, String) {
    let Statement { made, program, reason, .. } = statement;
    let reason = if reason.is_empty() { String::new() } else { format!(" because {reason}") };
    ("not checked", format!("the maker's statement: made {made} with {program}{reason}"))
}

/// Checks the attestations and the external records, and describes them, the checkpoint and the signer.
pub fn closing(
    task: &Task,
    (directory, contents, files): (&Directory, &Contents, &Files),
    proven: &Proven,
    statement: Option<&Statement>,
    mut comparison: Comparison,
) -> Result<Confirmation, Failure> {
    comparison.entries(proven.records.iter().map(|record| record.leaf.as_slice()));
    let keys = files.get(KEYS).map(Vec::as_slice).unwrap_or_default();
    let keyring = assent_evidence::keyring(&contents.origin, &proven.root_key, keys)?;
    let confirmation = comparison.finish(&keyring, !task.options.attesters.names().is_empty())?;
    let checkpoint = &proven.checkpoint;
    let mut lines =
        vec![("proven by", format!("the signed checkpoint of size {}, root {}", checkpoint.size, checkpoint.root))];
    lines.extend(attestations(task, files, proven, statement)?);
    lines.extend(confirmation.lines);
    lines.push(match task.signer {
        Some(signer) => ("signed by", signer.to_string()),
        None => ("not checked", format!("who made the directory (--signer); it is signed by {}", contents.signer)),
    });
    if task.archive.is_none() || !confirmation.suffix.is_empty() {
        let note = "whether a ledger key was retired after the fact; that requires the archive";
        lines.push(("not checked", note.to_owned()));
    }
    lines.extend(side_files::notice(&directory.side_files).map(|notice| ("notice", notice)));
    Ok(Confirmation { lines, ..confirmation })
}

/// Every attestation must be about the entries' checkpoint at the time that the page states, and every named party must have made one.
fn attestations(task: &Task, files: &Files, proven: &Proven, statement: Option<&Statement>) -> Result<Lines, Failure> {
    let (mut lines, mut silent, mut unknown) = (Lines::new(), task.options.attesters.names(), 0);
    for name in &proven.attestations {
        let path = format!("{}/{name}", witness::FOLDER);
        let bytes = files.get(&path).ok_or_else(|| EvidenceError::Missing(path.clone()))?;
        let stated = statement.and_then(|statement| statement.attestations.get(name));
        let read =
            attesters::claim(name.kind, bytes).and_then(|claim| Ok((claim, task.options.attesters.read(name, bytes)?)));
        let ((about, time), signed) = match read {
            Ok(read) => read,
            Err(Defect::Damaged(reason)) => return Err(EvidenceError::file(&path, reason).into()),
            Err(Defect::Unsupported(reason)) => {
                lines.push(("not checked", format!("{path}: {reason}")));
                continue;
            }
        };
        if about != proven.checkpoint.digest() {
            return Err(EvidenceError::file(&path, "it attests a different checkpoint than the entries'").into());
        }
        // The claimed time is that of a note's last signature, which a forger can append.
        let is_signed_time = |time| signed.as_ref().is_none_or(|signed| signed.by.iter().any(|(_, at)| *at == time));
        if stated.is_some_and(|stated| *stated != time || !is_signed_time(time)) {
            return Err(EvidenceError::file(&path, "its time differs from the time on the page").into());
        }
        unknown += usize::from(signed.is_none());
        for (party, time) in signed.into_iter().flat_map(|signed| signed.by) {
            silent.retain(|other| *other != party);
            lines.push(("attested", format!("{party}: at {time}")));
        }
    }
    if unknown > 0 {
        lines.push((
            "not checked",
            format!("who signed {} (--witness, --time-authority)", counted(unknown, "attestation")),
        ));
    }
    silent.into_iter().next().map_or(Ok(lines), |party| Err(Failure::NotAttested(party)))
}
