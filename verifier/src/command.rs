//! `assent-verify PATH`: recognizes an archive, an export, evidence or a report, and verifies it.

use std::error::Error;
use std::io;
use std::path::{Path, PathBuf};

use assent_evidence::PAGE;
use assent_ledger::evidence::{CONTENTS, Contents};
use assent_ledger::ids::Origin;
use assent_ledger::limits::NOTE_BYTES_MAX;

use crate::anchors::Anchors;
use crate::args::{self, ARCHIVE, Format};
use crate::input::{self, Beside, Input};
use crate::layout::{self, LedgerDir, read_capped};
use crate::progress::SavedState;
use crate::reference::Reference;
use crate::report::Extent;
use crate::system::{fs, is_file};
use crate::walk::{Walker, verify_with};
use crate::words::{Known, Words};
use crate::{Options, Report, Verdict, evidence, export};

/// The file in which `assent anchor fetch` notes whose view a copy has.
const FETCH_MARK: &str = "fetched for";
/// The directory in which nodes test the storage.
const PROBES: &str = "~probes";

const EXPORT: Known = Known { single: &[], repeated: &["--approver-key"], flags: &[] };

/// Shows the progress of long verifications on standard error, if that is a terminal.
pub fn show_progress() {
    crate::terminal::show_progress();
}

/// Verifies the path in the arguments. Returns the exit code and the output; an error means that there is no verdict.
pub fn run(arguments: impl IntoIterator<Item = String>) -> Result<(u8, String), Box<dyn Error>> {
    run_with_page(arguments).map(|(code, text, _)| (code, text))
}

/// Also returns the path of the page, if there is one and it matches the proven entries.
pub(crate) fn run_with_page(
    arguments: impl IntoIterator<Item = String>,
) -> Result<(u8, String, Option<PathBuf>), Box<dyn Error>> {
    let all = [&args::SHARED, &ARCHIVE, &evidence::KNOWN, &evidence::report::KNOWN];
    let Some(words) = Words::read_any(&all, arguments)? else { return Ok((0, args::HELP.to_owned(), None)) };
    let options = args::trust(&words)?;
    let input = Input::open(&options.dir)?;
    let ledger = layout::find_ledger(input.directory(), options.origin.as_ref(), &options.root_key)?;
    let marks = [CONTENTS, export::LINES];
    let other =
        match &ledger {
            None => input.find_one(&marks)?,
            Some(ledger) if !is_mixed(&input, ledger, &marks)? => None,
            Some(_) => return Err(
                "it contains both an archive and the files of an export, evidence or a report; verify each by itself"
                    .into(),
            ),
        };
    let only = |what: &str, known: &Known| match words.other_than(&[&args::SHARED, known]) {
        Some(option) => Err(format!("{} is {what}, to which {option} does not apply", options.dir.display())),
        None => Ok(()),
    };
    let Some(directory) = other else {
        only("an archive", &ARCHIVE)?;
        return archive(&words, &input, ledger.as_ref()).map(|(code, text)| (code, text, None));
    };
    if !is_file(&directory.join(CONTENTS)) {
        only("an export", &EXPORT)?;
        let (verdict, text) = evidence::run_export(&evidence::Task::of(&words)?, &input, &directory)?;
        return Ok((verdict.exit_code(), text, None));
    }
    // If the list is damaged, the options decide, and either check reports the damage.
    let contents = read_capped(&directory.join(CONTENTS), NOTE_BYTES_MAX).ok().flatten();
    let is_report = contents.and_then(|bytes| Contents::verify(&bytes).ok()).map(|it| evidence::is_report(&it));
    if is_report.unwrap_or_else(|| only("", &evidence::KNOWN).is_err()) {
        only("a report", &evidence::report::KNOWN)?;
        let answer = evidence::report::run_on(&evidence::report::Task::of(&words)?, &input)?;
        let page = answer.accepts_page().then(|| directory.join(PAGE));
        return Ok((answer.code, answer.text, page));
    }
    only("evidence", &evidence::KNOWN)?;
    let mut task = evidence::Task::of(&words)?;
    task.require_page = true;
    let (verdict, text) = evidence::run_on(&task, &input)?;
    Ok((verdict.exit_code(), text, (verdict == Verdict::Valid).then(|| directory.join(PAGE))))
}

/// Whether an archive's verdict could pass for that of a page. A working directory may have an export or a report beside the archive.
fn is_mixed(input: &Input, ledger: &LedgerDir, marks: &[&str]) -> io::Result<bool> {
    let mut around = ledger.dir.ancestors().take_while(|directory| directory.starts_with(input.directory()));
    let is_inside = around.any(|directory| marks.iter().any(|mark| fs::metadata(directory.join(mark)).is_ok()));
    Ok(is_inside || (matches!(input, Input::Unpacked(_)) && !input.find(marks)?.is_empty()))
}

fn archive(words: &Words, input: &Input, ledger: Option<&LedgerDir>) -> Result<(u8, String), Box<dyn Error>> {
    let options = Options { dir: input.directory().to_owned(), ..args::archive_options(words)? };
    let (mut anchors, state_path) = (Anchors::load(&options.known_checkpoints)?, words.get("--state").map(Path::new));
    let saved = state_path.map(|path| SavedState::read(path, &options.dir, &options.root_key)).transpose()?.flatten();
    let (mut extent, mut saved_origin, mut progress) = (Extent::default(), None, None);
    if let Some((path, SavedState { checkpoint, note, progress: saved })) = state_path.zip(saved) {
        anchors.add_verified(path, (checkpoint.size.0, checkpoint.root), note);
        (extent.has_state, saved_origin, progress) = (true, Some(checkpoint.origin), saved);
    }
    let mut defect = None;
    if let Some((path, (origin, size))) = words.get("--archive").map(Path::new).zip(ledger.and_then(identify)) {
        let reference = Reference::verify(path, &origin, size, Options::new(path, options.root_key))?;
        if let Some(end) = &reference.end {
            end.probed
                .filter(|_| size < end.size)
                .into_iter()
                .for_each(|root| anchors.add_verified(path, (size, root), Vec::new()));
            anchors.add_verified(path, (end.size, end.root), end.note.clone());
        }
        defect = reference.defect();
    }
    let save = |walker: &Walker<'_>| (walker.saved_at, state_path.and_then(|_| walker.save()));
    let (mut report, end) = verify_with(&options, anchors, progress, save)?;
    if let Some((saved, found)) = saved_origin.as_ref().zip(report.coverage.origin.as_ref()).filter(|(a, b)| a != b) {
        return Err(format!("--state: it was saved for the ledger {saved}, but this is {found}").into());
    }
    if let Some(defect) = defect.filter(|_| report.verdict == Verdict::Valid) {
        report.verdict = defect.kind.verdict();
        report.findings.insert(0, defect);
    }
    let (resumed_at, state) = end.unwrap_or_default();
    if let Some((path, state)) = state_path.zip(state).filter(|_| report.verdict == Verdict::Valid) {
        SavedState::write(path, &state)?;
    }
    (extent.resumed_at, extent.beside) =
        (resumed_at, ledger.map(|ledger| beside(input, ledger)).transpose()?.unwrap_or_default());
    suggest_tenant(&mut report, &options);
    if let Some(finding) = report.findings.first_mut().filter(|_| ledger.is_none()) {
        finding.detail.push_str("; nor is there an export, evidence or a report in its first three levels");
    }
    let text = match Format::of(words) {
        Format::Json => report.json_within(&extent) + "\n",
        Format::Quiet => report.headline_within(&extent) + "\n",
        Format::Text => report.text_within(&extent),
    };
    Ok((report.verdict.exit_code(), text))
}

/// The origin and the size that an archive's last checkpoint states.
fn identify(ledger: &LedgerDir) -> Option<(Origin, u64)> {
    let folders = layout::list_spans(ledger).ok()?.0;
    folders.iter().rev().find_map(|folder| {
        let span = layout::open_span(ledger, *folder).ok()?;
        let (manifest, checkpoint) = crate::signed::notes(&span).ok()?;
        Some((crate::keys::origin(&span, &manifest?, &checkpoint?)?, span.end()))
    })
}

fn beside(input: &Input, ledger: &LedgerDir) -> io::Result<Beside> {
    let directory = if ledger.losses.is_empty() { &ledger.dir } else { ledger.dir.parent().unwrap_or(&ledger.dir) };
    let mut beside = input.beside(directory)?;
    beside.files.retain(|path| Path::new(path).file_name().is_none_or(|name| name != FETCH_MARK && name != PROBES));
    let added = input::list(directory)?.0.into_iter().filter(|(name, _)| !layout::is_ledger_entry(name));
    beside.files.extend(added.map(|(name, _)| input.relative(&directory.join(name))));
    "the archive".clone_into(&mut beside.inner);
    Ok(beside)
}

/// The holes in one tenant's copy look like damage.
fn suggest_tenant(report: &mut Report, options: &Options) {
    let mark = read_capped(&options.dir.join(FETCH_MARK), NOTE_BYTES_MAX).ok().flatten().unwrap_or_default();
    let is_suspect = mark.starts_with(b"tenant ") && options.tenant.is_none() && report.verdict != Verdict::Valid;
    if let Some(finding) = report.findings.first_mut().filter(|_| is_suspect) {
        finding.detail.push_str("; this copy was fetched for one tenant, so verify it with the --tenant ID that `assent anchor fetch` printed");
    }
}
