//! `assent-verify evidence`: verifies a directory that `assent evidence` wrote, including its page.
//!
//! Anyone can sign a directory, so its signature is never a reason to believe it. Everything is checked against the root key.

mod comparison;
mod directory;
mod export;
mod failure;
mod lines;
mod losses;
pub mod report;
mod task;

use std::io;
use std::path::Path;

use assent_evidence::{EvidenceError, FORMAT_ELEMENT, Loss, PAGE, Proven, Statement};
use assent_ledger::evidence::Contents;

use self::comparison::Comparison;
use self::failure::Failure;
use self::lines::{Lines, Summary};
pub use self::task::Task;
use crate::Verdict;
use crate::args::{self, Format, UsageError};
use crate::input::Input;
use crate::terminal::counted;
use crate::words::{Known, Words};

/// Shown by `evidence --help`.
pub const HELP: &str = "\
assent-verify evidence PATH --root-key FILE|HEX [options]

Verifies a directory written by `assent evidence`, or a zip or tar file of one, offline. Checks every entry and payload
against the root key, renders the page again from them, and compares it with index.html.

  --root-key FILE|HEX       the ledger's root public key
  --signer FILE|HEX         require that this public key signed the directory
  --lineage FILE            report the loss that this signed lineage declares, even if the page omits it; repeatable
  --require-page            reject a directory in the older format, whose page cannot be checked; the default without
                            the word `evidence`
  --approver-key TENANT=HEX require that the tenant's first approver key has this fingerprint; repeat it to accept the
                            key of each recovery
  --help                    print this help

See `assent-verify --help` for --origin, --json, --quiet and the external records: --known-checkpoint, --receipt,
--witness, --time-authority, --archive and --as-of.

exit codes  0 VALID     2 usage or I/O error     10 INVALID     11 DIVERGED     12 INCOMPLETE     14 UNTRUSTED
            The older format gives `ENTRIES VALID, PAGE NOT CHECKED` and 0, or 14 with --require-page.
";

pub(crate) const KNOWN: Known =
    Known { single: &["--signer"], repeated: &["--lineage", "--approver-key"], flags: &["--require-page"] };

/// The verdict on a directory in the older format.
const PAGE_NOT_CHECKED: &str = "ENTRIES VALID, PAGE NOT CHECKED";

/// Parses the arguments after `evidence`; `None` means `--help`.
pub fn parse(arguments: impl IntoIterator<Item = String>) -> Result<Option<Task>, UsageError> {
    let Some(words) = Words::read_any(&[&args::SHARED, &KNOWN], arguments)? else { return Ok(None) };
    Task::of(&words).map(Some)
}

/// Verifies the directory; returns the verdict and the report.
pub fn run(task: &Task) -> io::Result<(Verdict, String)> {
    run_on(task, &Input::open(task.path())?)
}

pub(crate) fn run_on(task: &Task, input: &Input) -> io::Result<(Verdict, String)> {
    print("assent/evidence-verification/1", task.format, check(task, input))
}

pub(crate) fn run_export(task: &Task, input: &Input, directory: &Path) -> io::Result<(Verdict, String)> {
    print("assent/export-verification/1", task.format, export::check(task, input, directory))
}

fn print(tag: &str, format: Format, result: Result<Summary, Failure>) -> io::Result<(Verdict, String)> {
    let (verdict, headline, lines) = match result {
        Ok(summary) => (Verdict::Valid, summary.headline(), summary.lines),
        Err(failure) => {
            failure.judge().map(|(verdict, reason)| (verdict, format!("{verdict}: {reason}"), Lines::new()))?
        }
    };
    let name = if headline.starts_with(PAGE_NOT_CHECKED) { "PAGE_NOT_CHECKED" } else { verdict.name() };
    let json = lines::envelope(tag, name, verdict.exit_code(), &headline);
    let json = json
        .with("outside", lines::labelled(&lines, "outside"))
        .with("not_checked", lines::labelled(&lines, "not checked"));
    let text = match format {
        Format::Json => lines::json_line(&json),
        Format::Quiet => headline + "\n",
        Format::Text => lines::to_text(&headline, &lines),
    };
    Ok((verdict, text))
}

pub(crate) fn is_report(contents: &Contents) -> bool {
    contents.about.iter().any(|(key, format)| key == "page" && format.starts_with("report/"))
}

fn check(task: &Task, input: &Input) -> Result<Summary, Failure> {
    let (directory, contents) = task.open(input)?;
    if is_report(&contents) {
        return Err(io::Error::other("the directory is a report; verify it with `assent-verify report`").into());
    }
    let mut files = directory.files(&contents)?;
    let statement = Statement::parse(&contents.about)?;
    let declared = match &statement {
        Some(statement) => Loss::take_declared(statement.format, &mut files)?,
        None => Vec::new(),
    };
    let proven = Proven::verify(&contents.origin, &task.options.root_key, &files)?;
    let page = files.get(PAGE).ok_or_else(|| EvidenceError::Missing(PAGE.to_owned()))?;
    let (losses, loss_lines) = losses::check(task, &proven, statement.as_ref(), &[], &declared)?;
    let (verdict, (text, mut lines)) = match &statement {
        Some(statement) => ("VALID", check_page(task, &proven, statement, page, &declared, &losses)?),
        None => (PAGE_NOT_CHECKED, check_unversioned(task, &contents, &proven, page)?),
    };
    let comparison = Comparison::new(task, &proven.checkpoint)?;
    let confirmation = lines::closing(task, (&directory, &contents, &files), &proven, statement.as_ref(), comparison)?;
    lines.extend(loss_lines.into_iter().chain(confirmation.lines));
    Summary::new(verdict, text + &confirmation.suffix, lines).beside(&directory.beside)
}

fn check_page(
    task: &Task,
    proven: &Proven,
    statement: &Statement,
    given: &[u8],
    declared: &[Loss],
    losses: &[Loss],
) -> Result<(String, Lines), Failure> {
    let page = assent_evidence::render_across(proven, statement, declared)?;
    lines::compare_page(&page.html, given)?;
    let mut lines = lines::selector(&statement.selector);
    let included = proven.payloads.len();
    lines.push(("payloads", format!("{included} verified, {} withheld, {} erased", page.withheld, page.erased)));
    lines.extend(lines::signatures(task, &statement.selector.tenant, &page)?);
    lines.push(lines::maker(statement));
    let (origin, completeness) = (&proven.checkpoint.origin, lines::completeness(page.completeness, losses));
    let their = if page.entries == 1 { "its" } else { "their" };
    Ok((format!("{} of {origin} and {their} page; {completeness}", counted(page.entries, "entry")), lines))
}

/// A directory from before page formats were versioned. A forger can relabel any directory as one, so the verdict never starts with `VALID`.
fn check_unversioned(
    task: &Task,
    contents: &Contents,
    proven: &Proven,
    page: &[u8],
) -> Result<(String, Lines), Failure> {
    if String::from_utf8_lossy(page).contains(FORMAT_ELEMENT) {
        return Err(EvidenceError::Statement("the page has a versioned format, but the `page` line was removed").into());
    }
    let tenants = contents.about.iter().filter(|(key, _)| key == "tenant");
    if let Some(record) = tenants.filter_map(|(_, tenant)| proven.records.iter().find(|r| r.tenant != *tenant)).next() {
        return Err(EvidenceError::OutOfScope { seq: record.seq, scope: "tenant" }.into());
    }
    if !task.options.attesters.approvers.is_empty() {
        return Err(Failure::ApproverKey(
            "the directory has the older format, without approvers' signatures".to_owned(),
        ));
    }
    if task.require_page {
        return Err(Failure::PageUnchecked);
    }
    let mut lines = vec![("payloads", format!("{} verified", proven.payloads.len()))];
    lines.push(("not checked", "whether other entries about the same subject exist".to_owned()));
    lines.extend(
        contents.about.iter().map(|(key, text)| ("not checked", format!("the maker's statement: {key} {text}"))),
    );
    let (count, origin) = (proven.records.len(), &contents.origin);
    Ok((format!("{count} entries of {origin}; {PAGE} has the older format and could state anything"), lines))
}
