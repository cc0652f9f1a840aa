//! `assent-verify report`: verifies a directory that `assent report` wrote, one chain file at a time, and answers its assertions.

mod answer;
mod args;
mod payloads;

use std::collections::BTreeMap;
use std::io;

use assent_evidence::report::limits::OTHER_FILES_MAX;
use assent_evidence::report::{AssertionResult, ReportStatement, Reporter, chain_path, findings_path};
use assent_evidence::{EvidenceError, Files, Loss, PAGE, Proven, Record};
use assent_ledger::entry::EntryView;
use assent_ledger::evidence::{Contents, Listed};

pub use self::answer::Answer;
use self::answer::Verified;
pub(crate) use self::args::KNOWN;
use self::args::PayloadFile;
pub use self::args::{HELP, Task, parse};
use self::payloads::Payloads;
use super::comparison::Comparison;
use super::directory::Directory;
use super::failure::Failure;
use super::{lines, losses};
use crate::Options;
use crate::input::Input;
use crate::terminal::Meter;

/// Verifies the report. An error means that there is no verdict.
pub fn run(task: &Task) -> io::Result<Answer> {
    run_on(task, &Input::open(task.directory.path())?)
}

pub(crate) fn run_on(task: &Task, input: &Input) -> io::Result<Answer> {
    let format = task.directory.format;
    match check(task, input).and_then(|verified| verified.answer(format)) {
        Ok(answer) => Ok(answer),
        Err(failure) => failure.judge().map(|(verdict, reason)| Answer::rejected(verdict, &reason, format)),
    }
}

fn check(task: &Task, input: &Input) -> Result<Verified, Failure> {
    let (directory, contents) = task.directory.open(input)?;
    let other = || io::Error::other("the directory is not a report; try `assent-verify evidence`");
    let statement = ReportStatement::parse(&contents.about)?.ok_or_else(other)?;
    directory.check_listing(&contents)?;
    let (chain, mut files) = split(&directory, &contents)?;
    let declared = Loss::take_declared(statement.common.format, &mut files)?;
    let root_key = &task.directory.options.root_key;
    let proven = Proven::verify_report(&contents.origin, root_key, &files)?;
    let page = files.get(PAGE).ok_or_else(|| EvidenceError::Missing(PAGE.to_owned()))?;

    let mut comparison = Comparison::new(&task.directory, &proven.checkpoint)?;
    let Options { known_checkpoints, receipts, as_of, .. } = &task.directory.options;
    comparison.is_archive_optional = matches!(task.payloads, Some(PayloadFile::Keys(_)))
        && (known_checkpoints.is_empty() && receipts.is_empty() && as_of.is_none());
    let open = |file| Payloads::open(file, comparison.archive.as_ref(), root_key);
    let mut payloads = task.payloads.as_ref().map(open).transpose()?;
    let mut meter = Meter::new(proven.checkpoint.size.0);
    let mut reporter = Reporter::new(&statement, &task.assertions);
    let mut noted: Vec<Record> = Vec::new();
    for (index, (entries, findings)) in chain.into_iter().enumerate() {
        let leaves = directory.file(entries)?;
        reporter.read(&entries.path, &leaves)?;
        losses::note(&mut noted, &leaves);
        let lines = || leaves.split(|byte| *byte == b'\n');
        comparison.entries(lines());
        lines().take(1).filter_map(|leaf| EntryView::parse(leaf).ok()).for_each(|entry| meter.show(entry.seq.0));
        drop(leaves);
        while let Some((payloads, wanted)) = payloads.as_mut().zip(reporter.wanted()) {
            reporter.supply(&payloads.find(&wanted)?);
        }
        let findings = findings.map(|listed| directory.file(listed)).transpose()?;
        reporter.tally(&findings_path(index), &findings.unwrap_or_default())?;
    }
    let mut report = reporter.finish_across(&proven, &statement, &declared)?;
    lines::compare_page(&report.html, page)?;

    let differs = |(stated, own): (&AssertionResult, &AssertionResult)| stated.to_json() != own.to_json();
    let is_compared = payloads.is_some() && report.unconfirmed == 0;
    let outdated = report.stated.iter().zip(&report.results).map(|pair| is_compared && differs(pair)).collect();
    let statement = statement.common;
    let mut lines = lines::selector(&statement.selector);
    let (losses, loss_lines) = losses::check(&task.directory, &proven, Some(&statement), &noted, &declared)?;
    if !loss_lines.is_empty() {
        // A restore that could not be checked leaves the period unproven, too.
        report.apply_losses(&[Loss::between(0, None, None)]);
    }
    lines.extend(loss_lines);
    lines.push(lines::maker(&statement));
    let closing =
        lines::closing(&task.directory, (&directory, &contents, &files), &proven, Some(&statement), comparison)?;
    lines.extend(closing.lines);
    let (suffix, beside) = (closing.suffix, directory.beside);
    let (origin, has_payloads) = (contents.origin.to_string(), payloads.is_some());
    Ok(Verified { report, origin, selector: statement.selector, has_payloads, losses, lines, suffix, beside, outdated })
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
