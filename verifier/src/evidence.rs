//! `assent-verify evidence`: verifies a directory that `assent evidence` wrote, including its page.
//!
//! Anyone can sign a directory, so its signature is never a reason to believe it. Everything is checked against the root key.

mod directory;

use std::io;
use std::path::PathBuf;

use assent_evidence::{Completeness, EvidenceError, FORMAT_ELEMENT, Files, PAGE, Proven, Statement, Subject};
use assent_ledger::evidence::Contents;
use assent_ledger::keys::PublicKey;
use assent_ledger::witness;

use self::directory::Directory;
use crate::args::{self, UsageError};
use crate::attesters::{self, Defect};
use crate::terminal::printable;
use crate::words::{Known, Words};
use crate::{Attesters, Verdict, side_files};

/// Shown by `evidence --help`.
pub const HELP: &str = "\
assent-verify evidence DIR --root-key FILE|HEX [options]

Verifies a directory written by `assent evidence`, offline. Checks every entry and payload against the root key,
renders the page again from them, and compares it with index.html.

  --root-key FILE|HEX       the ledger's root public key
  --signer FILE|HEX         require that this public key signed the directory
  --require-page            reject a directory in the older format, whose page cannot be checked
  --witness KEY|FILE        require a cosignature by this witness; repeatable
  --time-authority FILE     require a timestamp by the RFC 3161 authority with this certificate; repeatable
  --help                    print this help

exit codes  0 VALID     2 usage or I/O error     10 INVALID     12 INCOMPLETE     14 UNTRUSTED
            The older format gives `ENTRIES VALID, PAGE NOT CHECKED` and 0, or 14 with --require-page.
";

const KNOWN: Known = Known {
    single: &["--root-key", "--signer"],
    repeated: &["--witness", "--time-authority"],
    flags: &["--require-page"],
};

/// A directory to verify, and the keys to trust.
#[derive(Debug)]
pub struct Task {
    dir: PathBuf,
    root_key: PublicKey,
    signer: Option<PublicKey>,
    require_page: bool,
    attesters: Attesters,
}

/// Parses the arguments after `evidence`; `None` means `--help`.
pub fn parse(arguments: impl IntoIterator<Item = String>) -> Result<Option<Task>, UsageError> {
    let Some(words) = Words::read(&KNOWN, arguments)? else { return Ok(None) };
    let key = |option| args::key_of(&words, option);
    let root_key = key("--root-key")?.ok_or(UsageError::RootKey)?;
    Ok(Some(Task {
        dir: words.dir()?.into(),
        root_key,
        signer: key("--signer")?,
        require_page: words.has("--require-page"),
        attesters: Attesters::of(&words)?,
    }))
}

/// Why a directory is not accepted.
#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    Evidence(#[from] EvidenceError),
    #[error("the directory is signed by {0}, not by --signer")]
    Signer(String),
    #[error("the directory contains no valid attestation by {0}")]
    NotAttested(String),
    #[error("{PAGE} has the older format, which cannot be checked (--require-page); request a new directory")]
    PageUnchecked,
}

impl Failure {
    /// `None` if this program cannot judge the directory.
    const fn verdict(&self) -> Option<Verdict> {
        use EvidenceError::{Empty, Gap, Missing, UnknownFormat, Untrusted};
        Some(match self {
            Failure::Io(_) | Failure::Evidence(UnknownFormat(_)) => return None,
            Failure::Evidence(Missing(_) | Empty(_) | Gap { .. }) => Verdict::Incomplete,
            Failure::Evidence(Untrusted { .. }) => Verdict::Untrusted,
            Failure::Signer(_) | Failure::NotAttested(_) | Failure::PageUnchecked => Verdict::Untrusted,
            Failure::Evidence(_) => Verdict::Invalid,
        })
    }
}

/// The labelled lines below the verdict.
type Lines = Vec<(&'static str, String)>;

/// Verifies the directory; returns the verdict and the report.
pub fn run(task: &Task) -> io::Result<(Verdict, String)> {
    match check(task) {
        Ok((headline, lines)) => {
            let lines = lines.iter().map(|(label, text)| format!("  {label:<12} {}\n", printable(text)));
            Ok((Verdict::Valid, format!("{headline}\n{}", lines.collect::<String>())))
        }
        Err(failure) => {
            let text = printable(&failure.to_string());
            let verdict = failure.verdict().ok_or_else(|| io::Error::other(text.clone()))?;
            Ok((verdict, format!("{verdict}: {text}\n")))
        }
    }
}

fn check(task: &Task) -> Result<(String, Lines), Failure> {
    let directory = Directory::open(&task.dir)?;
    let contents = directory.contents()?;
    if task.signer.is_some_and(|signer| signer != contents.signer) {
        return Err(Failure::Signer(contents.signer.to_string()));
    }
    let files = directory.files(&contents)?;
    let statement = Statement::parse(&contents.about)?;
    let proven = Proven::verify(&contents.origin, &task.root_key, &files)?;
    let page = files.get(PAGE).ok_or_else(|| EvidenceError::Missing(PAGE.to_owned()))?;
    let (headline, mut lines) = match &statement {
        Some(statement) => check_page(&proven, statement, page)?,
        None => check_unversioned(task, &contents, &proven, page)?,
    };
    let checkpoint = &proven.checkpoint;
    lines.push(("proven by", format!("the signed checkpoint of size {}, root {}", checkpoint.size, checkpoint.root)));
    lines.extend(attestations(task, &files, &proven, statement.as_ref())?);
    lines.push(match task.signer {
        Some(signer) => ("signed by", signer.to_string()),
        None => ("not checked", format!("who made the directory (--signer); it is signed by {}", contents.signer)),
    });
    lines
        .push(("not checked", "whether a ledger key was retired after the fact; that requires the archive".to_owned()));
    lines.extend(side_files::notice(&directory.side_files).map(|notice| ("notice", notice)));
    Ok((headline, lines))
}

fn check_page(proven: &Proven, statement: &Statement, given: &[u8]) -> Result<(String, Lines), Failure> {
    let page = assent_evidence::render(proven, statement)?;
    if page.html.as_bytes() != given {
        let same = page.html.bytes().zip(given).take_while(|(expected, found)| expected == *found);
        let line = 1 + same.filter(|(byte, _)| *byte == b'\n').count();
        let reason = format!("the page differs from what the proven entries say, starting at line {line}");
        return Err(EvidenceError::file(PAGE, reason).into());
    }
    let completeness = match page.completeness {
        Completeness::Complete => "complete for the period".to_owned(),
        Completeness::Through { seq, time } => format!("complete only up to entry {seq}, time {time}"),
        Completeness::Unproven => "completeness is not proven, so other entries may exist".to_owned(),
    };
    let selector = &statement.selector;
    let mut lines = vec![("tenant", selector.tenant.clone())];
    match &selector.subject {
        Subject::Period => {}
        Subject::Run(id) => lines.push(("run", id.clone())),
        Subject::Decision(id) => lines.push(("decision", id.clone())),
    }
    lines.extend(selector.since.map(|time| ("since", time.to_string())));
    lines.extend(selector.until.map(|time| ("until", time.to_string())));
    let included = proven.payloads.len();
    lines.push(("payloads", format!("{included} verified, {} withheld, {} erased", page.withheld, page.erased)));
    let Statement { made, program, reason, .. } = statement;
    lines.push(("not checked", format!("the maker's statement: made {made} with {program} because {reason}")));
    let origin = &proven.checkpoint.origin;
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

/// Every attestation must be about the entries' checkpoint at the time that the page states, and every named party must have made one.
fn attestations(task: &Task, files: &Files, proven: &Proven, statement: Option<&Statement>) -> Result<Lines, Failure> {
    let (mut lines, mut silent, mut unknown) = (Lines::new(), task.attesters.names(), 0);
    for name in &proven.attestations {
        let path = format!("{}/{name}", witness::FOLDER);
        let bytes = files.get(&path).ok_or_else(|| EvidenceError::Missing(path.clone()))?;
        let stated = statement.and_then(|statement| statement.attestations.get(name));
        let read = attesters::claim(name.kind, bytes).and_then(|claim| Ok((claim, task.attesters.read(name, bytes)?)));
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
        lines.push(("not checked", format!("who signed {unknown} attestations (--witness, --time-authority)")));
    }
    silent.into_iter().next().map_or(Ok(lines), |party| Err(Failure::NotAttested(party)))
}
