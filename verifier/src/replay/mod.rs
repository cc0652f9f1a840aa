//! `assent-verify replay` and `what-if`: the verified record decided again by the kernel that is linked in. Nothing is executed and no
//! socket is opened; the feature `replay` brings the kernel into the build, which the short audit build leaves out.

mod args;
mod base_parts;
mod causes;
mod entries;
mod export;
mod filters;
mod one_run;
mod payloads;
mod start;
mod survey;
mod table;

pub use args::{HELP, parse};

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use assent_kernel::bundle::opa::OWN_FILES;
use assent_kernel::bundle::{Preset, compile};
use assent_kernel::dare::Json;
use assent_kernel::replay::{Finding, FindingKind, Flip, Selection, WhatIf, replay_from};

use crate::terminal::{counted, counted_as};
use crate::{Options, Verdict, VerifyError, verify};
use entries::Entries;
use payloads::Payloads;
use start::Start;

/// The record contradicts the kernel.
pub const EXIT_CONTRADICTED: u8 = 20;
/// Nothing contradicts, but calls could not be decided again.
pub const EXIT_PARTLY: u8 = 21;
/// What-if: calls come out differently.
pub const EXIT_FLIPPED: u8 = 22;

/// What to do with a record.
#[derive(Debug)]
pub struct Task {
    /// An anchored directory, or one that `assent export` wrote.
    pub dir: PathBuf,
    /// How an anchored directory is verified first; `None` for an export.
    pub verify: Option<Box<Options>>,
    /// Files of opened payloads.
    pub payloads: Vec<PathBuf>,
    /// Data keys of payloads in the archive.
    pub keys: crate::PayloadKeys,
    /// Only this tenant's entries and the system's.
    pub tenant: Option<String>,
    /// The other bundle, when it is what-if.
    pub bundle: Option<PathBuf>,
    /// A built-in bundle instead of `bundle`.
    pub preset: Option<Preset>,
    /// Which calls what-if evaluates. A replay uses its tenant, run and start.
    pub selection: Selection,
    /// One JSON object a line.
    pub json: bool,
}

/// Why there is no answer.
#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    /// The archive cannot be verified.
    #[error(transparent)]
    Verify(#[from] VerifyError),
    /// A file cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    Io {
        /// Which.
        path: PathBuf,
        /// Why.
        source: io::Error,
    },
    /// A leaf is no entry that this kernel can read.
    #[error(transparent)]
    Read(#[from] assent_kernel::replay::ReadError),
    /// An object or export is not what it should be.
    #[error("{}: {reason}", path.display())]
    Malformed {
        /// Which.
        path: PathBuf,
        /// What is wrong.
        reason: String,
    },
}

/// What was found, as text, and the exit code.
#[derive(Debug)]
pub struct ReplayOutput {
    /// The text or the lines of JSON.
    pub text: String,
    /// The exit code.
    pub code: u8,
}

/// Verifies what can be verified, then replays it.
pub fn run(task: &Task) -> Result<ReplayOutput, ReplayError> {
    let (verified, skipped) = match &task.verify {
        Some(options) => {
            let report = verify(options)?;
            if report.verdict != Verdict::Valid {
                let text = if task.json { format!("{}\n", report.to_json()) } else { report.to_text() };
                return Ok(ReplayOutput { text, code: report.verdict.exit_code() });
            }
            (report.headline(), report.coverage.expired.gaps)
        }
        None => (export::check(&task.dir)?, Vec::new()),
    };
    let payloads = Payloads::load(task)?;
    let entries = Entries::open(task, &payloads, &skipped)?;
    match (&task.bundle, task.preset, &task.selection.run) {
        (Some(path), ..) => {
            let source = std::fs::read(path).map_err(|source| ReplayError::Io { path: path.clone(), source })?;
            ask(task, path, &source, &verified, entries, &payloads)
        }
        (_, Some(preset), _) => {
            ask(task, Path::new(preset.name), preset.source.as_bytes(), &verified, entries, &payloads)
        }
        (.., Some(run)) => one_run::replay_run(task, run, &verified, entries, &payloads),
        _ => again(task, &verified, entries, &payloads),
    }
}

const fn exit_code(contradictions: u64, not_replayable: u64) -> u8 {
    match (contradictions, not_replayable) {
        (0, 0) => 0,
        (0, _) => EXIT_PARTLY,
        _ => EXIT_CONTRADICTED,
    }
}

fn finding_line(task: &Task, finding: &Finding) -> String {
    (if task.json { finding_json(finding).to_text() } else { finding.to_string() }) + "\n"
}

fn again(
    task: &Task,
    verified: &str,
    (entries, Start { state, coverage, .. }): (Entries<'_>, Start),
    payloads: &Payloads,
) -> Result<ReplayOutput, ReplayError> {
    let mut lines = String::new();
    let mut summary = replay_from(state, entries, payloads, |finding| lines.push_str(&finding_line(task, &finding)))?;
    summary.not_replayable += coverage.skipped;
    let code = exit_code(summary.contradictions, summary.not_replayable);
    let number = |n: u64| Json::int(Some(n));
    let end = if task.json {
        Json::object([
            ("verified", Json::text(Some(verified))),
            ("entries", number(summary.entries)),
            ("commands", number(summary.commands)),
            ("decisions", number(summary.decisions)),
            ("contradictions", number(summary.contradictions)),
            ("not_replayable", number(summary.not_replayable)),
            ("elsewhere", number(summary.elsewhere)),
            ("start", coverage.json()),
        ])
        .to_text()
    } else {
        lines += &coverage.text();
        let word = if summary.contradictions == 0 { "REPLAYED" } else { "CONTRADICTED" };
        format!(
            "{word}: {}, {} replayed, including {}; {}, {} not replayable\n{verified}",
            counted(summary.entries, "entry"),
            counted(summary.commands, "command"),
            counted(summary.decisions, "call"),
            counted(summary.contradictions, "contradiction"),
            summary.not_replayable
        )
    };
    Ok(ReplayOutput { text: format!("{lines}{end}\n"), code })
}

fn finding_json(finding: &Finding) -> Json {
    let (field, recorded, computed) = match &finding.what {
        FindingKind::Differs { field, recorded, computed } => {
            (Some(field.as_str()), Some(recorded.as_str()), Some(computed.as_str()))
        }
        _ => (None, None, None),
    };
    Json::object([
        ("seq", Json::Text(finding.seq.to_string())),
        ("tenant", Json::text(Some(finding.tenant.as_str()))),
        ("kind", Json::text(Some(finding.what.name()))),
        ("field", Json::text(field)),
        ("recorded", Json::text(recorded)),
        ("computed", Json::text(computed)),
        ("text", Json::Text(finding.to_string())),
    ])
}

/// How to turn a policy directory into a file. The code that packs one links the network client, which the verifier must not.
fn pack_hint(directory: &Path) -> String {
    let name = directory.display().to_string();
    let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || "/._-".contains(c));
    let quoted = if is_plain { name } else { format!("'{}'", name.replace('\'', r"'\''")) };
    format!("run `assent policy pack {quoted} --out policy.bundle` and give `--bundle policy.bundle`")
}

fn ask(
    task: &Task,
    path: &Path,
    source: &[u8],
    verified: &str,
    (entries, Start { state, coverage, .. }): (Entries<'_>, Start),
    payloads: &Payloads,
) -> Result<ReplayOutput, ReplayError> {
    let bundle = compile(source).map_err(|errors| {
        let mut texts: Vec<String> = errors.iter().map(|error| error.in_file(&path.display().to_string())).collect();
        if path.file_name().is_some_and(|name| OWN_FILES.iter().any(|own| name == *own)) {
            let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
            texts.push(format!(
                "note: only this file was read. If its directory has Rego or data files, {}",
                pack_hint(directory)
            ));
        }
        ReplayError::Malformed {
            path: path.to_owned(),
            reason: format!("the bundle does not compile:\n{}", texts.join("\n")),
        }
    })?;
    let selection = task.selection.clone();
    let what_if = WhatIf { hash: bundle.hash(), bundle: Arc::new(bundle), selection };
    let mut flips: Vec<Flip> = Vec::new();
    let mut summary = what_if.run_from(state, entries, payloads, |flip| flips.push(flip))?;
    summary.not_replayable += coverage.skipped;
    if let (Some(run), 0, 0) = (&task.selection.run, summary.asked, summary.not_replayable) {
        return Err(one_run::not_found(task, &format!("no selected call belongs to the run {run:?}")));
    }
    let mut text = if task.json { table::json(&flips) } else { table::text(&flips) };
    let number = |n: u64| Json::int(Some(n));
    if task.json {
        let end = Json::object([
            ("verified", Json::text(Some(verified))),
            ("bundle", Json::digest(Some(what_if.hash))),
            ("asked", number(summary.asked)),
            ("flipped", number(summary.flipped)),
            ("not_replayable", number(summary.not_replayable)),
            ("start", coverage.json()),
        ]);
        text.push_str(&format!("{}\n", end.to_text()));
    } else {
        text += &coverage.text();
        text.push_str(&format!(
            "{} re-evaluated under bundle {}: {} a different result, {} could not be re-evaluated\n{verified}\n",
            counted(summary.asked, "call"),
            what_if.hash,
            counted_as(summary.flipped, "has", "have"),
            summary.not_replayable
        ));
    }
    let code = if summary.flipped > 0 { EXIT_FLIPPED } else { exit_code(0, summary.not_replayable) };
    Ok(ReplayOutput { text, code })
}
