//! `assent-verify report`: verifies a directory that `assent report` wrote, one chain file at a time, and answers its assertions.

mod answer;
mod args;
mod payloads;

use std::collections::BTreeMap;
use std::io;

use assent_evidence::report::limits::OTHER_FILES_MAX;
use assent_evidence::report::{ReportStatement, Reporter, chain_path, findings_path};
use assent_evidence::{EvidenceError, Files, Loss, PAGE, Proven, Record};
use assent_ledger::evidence::{Contents, Listed};

pub use self::answer::Answer;
use self::answer::Verified;
pub use self::args::{HELP, Task, parse};
use self::payloads::Payloads;
use super::directory::Directory;
use super::failure::Failure;
use super::{lines, losses};

/// Verifies the report. An error means that there is no verdict.
pub fn run(task: &Task) -> io::Result<Answer> {
    match check(task) {
        Ok(verified) => Ok(verified.answer(task.json)),
        Err(failure) => failure.judge().map(|(verdict, reason)| Answer::rejected(verdict, &reason, task.json)),
    }
}

fn check(task: &Task) -> Result<Verified, Failure> {
    let (directory, contents) = task.directory.open()?;
    let other = || io::Error::other("the directory is not a report; try `assent-verify evidence`");
    let statement = ReportStatement::parse(&contents.about)?.ok_or_else(other)?;
    directory.check_listing(&contents)?;
    let (chain, mut files) = split(&directory, &contents)?;
    let declared = Loss::take_declared(statement.common.format, &mut files)?;
    let root_key = &task.directory.root_key;
    let proven = Proven::verify_report(&contents.origin, root_key, &files)?;
    let page = files.get(PAGE).ok_or_else(|| EvidenceError::Missing(PAGE.to_owned()))?;

    let mut payloads =
        task.payloads.as_ref().map(|files| Payloads::open(files, &contents.origin, root_key)).transpose()?;
    let mut reporter = Reporter::new(&statement, &task.assertions);
    let mut noted: Vec<Record> = Vec::new();
    for (index, (entries, findings)) in chain.into_iter().enumerate() {
        let leaves = directory.file(entries)?;
        reporter.read(&entries.path, &leaves)?;
        losses::note(&mut noted, &leaves);
        drop(leaves);
        while let Some((payloads, wanted)) = payloads.as_mut().zip(reporter.wanted()) {
            reporter.supply(&payloads.find(&wanted)?);
        }
        let findings = findings.map(|listed| directory.file(listed)).transpose()?;
        reporter.tally(&findings_path(index), &findings.unwrap_or_default())?;
    }
    let mut report = reporter.finish_across(&proven, &statement, &declared)?;
    lines::compare_page(&report.html, page)?;

    let statement = statement.common;
    let mut lines = lines::selector(&statement.selector);
    let (losses, loss_lines) = losses::check(&task.directory, &proven, Some(&statement), &noted, &declared)?;
    if !loss_lines.is_empty() {
        // A restore that could not be checked leaves the period unproven, too.
        report.apply_losses(&[Loss::between(0, None, None)]);
    }
    lines.extend(loss_lines);
    lines.push(lines::maker(&statement));
    lines.extend(lines::closing(&task.directory, &directory, &contents, &files, &proven, Some(&statement))?);
    let (origin, has_payloads) = (contents.origin.to_string(), payloads.is_some());
    Ok(Verified { report, origin, selector: statement.selector, has_payloads, losses, lines })
}

/// A chain file and its findings.
type ChainFile<'a> = (&'a Listed, Option<&'a Listed>);

/// The chain files in order, which are read later, and the content of all other files.
fn split<'a>(directory: &Directory, contents: &'a Contents) -> Result<(Vec<ChainFile<'a>>, Files), Failure> {
    let mut rest: BTreeMap<&str, &Listed> =
        contents.files.iter().map(|listed| (listed.path.as_str(), listed)).collect();
    let mut chain = Vec::new();
    while let Some(entries) = rest.remove(chain_path(chain.len()).as_str()) {
        chain.push((entries, rest.remove(findings_path(chain.len()).as_str())));
    }
    if chain.is_empty() || rest.keys().any(|path| path.starts_with("chain/")) {
        return Err(EvidenceError::Missing(chain_path(chain.len())).into());
    }
    if rest.len() > OTHER_FILES_MAX {
        return Err(EvidenceError::Statement("the report lists too many files").into());
    }
    let files = rest.into_values().map(|listed| Ok((listed.path.clone(), directory.file(listed)?)));
    Ok((chain, files.collect::<Result<_, Failure>>()?))
}
