//! `assent-verify evidence`: verifies a directory that `assent evidence` wrote, including its page.
//!
//! Anyone can sign a directory, so its signature is never a reason to believe it. Everything is checked against the root key.

mod directory;
mod failure;
mod lines;
mod losses;
pub mod report;
mod task;

use std::io;

use assent_evidence::{EvidenceError, FORMAT_ELEMENT, Loss, PAGE, Proven, Statement};
use assent_ledger::evidence::Contents;

use self::failure::Failure;
use self::lines::Lines;
pub use self::task::Task;
use crate::Verdict;
use crate::args::UsageError;
use crate::words::{Known, Words};

/// Shown by `evidence --help`.
pub const HELP: &str = "\
assent-verify evidence DIR --root-key FILE|HEX [options]

Verifies a directory written by `assent evidence`, offline. Checks every entry and payload against the root key,
renders the page again from them, and compares it with index.html.

  --root-key FILE|HEX       the ledger's root public key
  --signer FILE|HEX         require that this public key signed the directory
  --lineage FILE            report the loss that this signed lineage declares, even if the page omits it; repeatable
  --require-page            reject a directory in the older format, whose page cannot be checked
  --witness KEY|FILE        require a cosignature by this witness; repeatable
  --time-authority FILE     require a timestamp by the RFC 3161 authority with this certificate; repeatable
  --approver-key TENANT=HEX require that the tenant's first approver key has this fingerprint; repeat it to accept the
                            key of each recovery
  --help                    print this help

exit codes  0 VALID     2 usage or I/O error     10 INVALID     12 INCOMPLETE     14 UNTRUSTED
            The older format gives `ENTRIES VALID, PAGE NOT CHECKED` and 0, or 14 with --require-page.
";

const KNOWN: Known = Known {
    single: &["--root-key", "--signer"],
    repeated: &["--witness", "--time-authority", "--lineage", "--approver-key"],
    flags: &["--require-page"],
};

/// Parses the arguments after `evidence`; `None` means `--help`.
pub fn parse(arguments: impl IntoIterator<Item = String>) -> Result<Option<Task>, UsageError> {
    let Some(words) = Words::read(&KNOWN, arguments)? else { return Ok(None) };
    Task::of(&words).map(Some)
}

/// Verifies the directory; returns the verdict and the report.
pub fn run(task: &Task) -> io::Result<(Verdict, String)> {
    match check(task) {
        Ok((headline, lines)) => Ok((Verdict::Valid, lines::to_text(&headline, &lines))),
        Err(failure) => failure.judge().map(|(verdict, reason)| (verdict, format!("{verdict}: {reason}\n"))),
    }
}

fn check(task: &Task) -> Result<(String, Lines), Failure> {
    let (directory, contents) = task.open()?;
    if contents.about.iter().any(|(key, format)| key == "page" && format.starts_with("report/")) {
        return Err(io::Error::other("the directory is a report; verify it with `assent-verify report`").into());
    }
    let mut files = directory.files(&contents)?;
    let statement = Statement::parse(&contents.about)?;
    let declared = match &statement {
        Some(statement) => Loss::take_declared(statement.format, &mut files)?,
        None => Vec::new(),
    };
    let proven = Proven::verify(&contents.origin, &task.root_key, &files)?;
    let page = files.get(PAGE).ok_or_else(|| EvidenceError::Missing(PAGE.to_owned()))?;
    let (losses, loss_lines) = losses::check(task, &proven, statement.as_ref(), &[], &declared)?;
    let (headline, mut lines) = match &statement {
        Some(statement) => check_page(task, &proven, statement, page, &declared, &losses)?,
        None => check_unversioned(task, &contents, &proven, page)?,
    };
    lines.extend(loss_lines);
    lines.extend(lines::closing(task, &directory, &contents, &files, &proven, statement.as_ref())?);
    Ok((headline, lines))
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
    Ok((format!("VALID: {} entries of {origin} and their page; {completeness}", page.entries), lines))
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
    if !task.attesters.approvers.is_empty() {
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
    let headline = format!(
        "ENTRIES VALID, PAGE NOT CHECKED: {count} entries of {origin}; {PAGE} has the older format and could state anything"
    );
    Ok((headline, lines))
}
