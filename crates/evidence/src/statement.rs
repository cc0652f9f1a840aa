//! The maker's statement: the `about` lines of a directory's signed list.

use std::collections::BTreeMap;

use assent_ledger::ids::Time;
use assent_ledger::witness::AttestationName;

use crate::error::EvidenceError;
use crate::scope::{Selector, Subject};

/// Maximum length of the stated purpose, in bytes.
pub const REASON_BYTES_MAX: usize = 4_000;
/// Maximum length of the stated program name, in bytes.
const PROGRAM_BYTES_MAX: usize = 100;

/// The kind and version of a page.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum PageFormat {
    /// The timeline of a run, a decision or a period.
    EvidenceV1,
    /// The same, with calls and votes counted as in a report.
    EvidenceV2,
    /// The same, with approvers' signatures and keys.
    EvidenceV3,
    /// The figures and assertions of a period; see [`crate::report`].
    ReportV1,
    /// A timeline in which each call has its [state](assent_calls::CallState), and a run includes its calls' entries in other runs.
    EvidenceV4,
    /// A report that counts each call in the period of its first decision.
    ReportV2,
}

impl PageFormat {
    /// The name in the `page` line.
    pub const fn name(self) -> &'static str {
        match self {
            PageFormat::EvidenceV1 => "evidence/1",
            PageFormat::EvidenceV2 => "evidence/2",
            PageFormat::EvidenceV3 => "evidence/3",
            PageFormat::ReportV1 => "report/1",
            PageFormat::EvidenceV4 => "evidence/4",
            PageFormat::ReportV2 => "report/2",
        }
    }

    /// Whether the page is a report.
    pub const fn is_report(self) -> bool {
        matches!(self, PageFormat::ReportV1 | PageFormat::ReportV2)
    }

    fn parse(name: &str) -> Result<Self, EvidenceError> {
        use PageFormat::{EvidenceV1, EvidenceV2, EvidenceV3, EvidenceV4, ReportV1, ReportV2};
        let all = [EvidenceV1, EvidenceV2, EvidenceV3, EvidenceV4, ReportV1, ReportV2];
        let known = all.into_iter().find(|format| format.name() == name);
        known.ok_or_else(|| EvidenceError::UnknownFormat(name.to_owned()))
    }
}

/// The maker's description of a directory. Anyone can sign one, so [`crate::render`] either checks a field or marks it as unproven.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Statement {
    /// The page's format.
    pub format: PageFormat,
    /// The entries that the directory is about.
    pub selector: Selector,
    /// Creation time, by the maker's clock.
    pub made: Time,
    /// The purpose, on one line.
    pub reason: String,
    /// Name and version of the program that made the directory.
    pub program: String,
    /// The time that each attestation claims. It is repeated here so that the page does not depend on an ASN.1 parser.
    pub attestations: BTreeMap<AttestationName, Time>,
}

impl Statement {
    /// The `about` lines, as keys and values.
    pub fn to_lines(&self) -> Vec<(String, String)> {
        let Selector { tenant, subject, since, until } = &self.selector;
        let mut lines = vec![("page", self.format.name().to_owned()), ("tenant", tenant.clone())];
        match subject {
            Subject::Period => {}
            Subject::Run(id) => lines.push(("run", id.clone())),
            Subject::Decision(id) => lines.push(("decision", id.clone())),
        }
        let times = [("since", *since), ("until", *until), ("made", Some(self.made))];
        lines.extend(times.into_iter().filter_map(|(key, time)| Some((key, time?.to_string()))));
        lines.extend([("because", self.reason.clone()), ("with", self.program.clone())]);
        lines.extend(self.attestations.iter().map(|(name, time)| ("attested", format!("{name} {time}"))));
        lines.into_iter().map(|(key, value)| (key.to_owned(), value)).collect()
    }

    /// Parses exactly what [`Statement::to_lines`] writes. Returns `None` if there is no `page` line, as in directories from before page
    /// formats were versioned.
    pub fn parse(lines: &[(String, String)]) -> Result<Option<Statement>, EvidenceError> {
        let Some(format) = value(lines, "page").map(PageFormat::parse).transpose()? else { return Ok(None) };
        let statement = fields(format, lines).filter(|statement| statement.to_lines() == lines);
        let statement = statement.ok_or(EvidenceError::Statement("the `about` lines are malformed"))?;
        let Selector { since, until, .. } = statement.selector;
        if since.zip(until).is_some_and(|(since, until)| since >= until) {
            return Err(EvidenceError::Statement("the period does not end after its start"));
        }
        if statement.reason.len() > REASON_BYTES_MAX || statement.program.len() > PROGRAM_BYTES_MAX {
            return Err(EvidenceError::Statement("an `about` line is too long"));
        }
        Ok(Some(statement))
    }
}

fn value<'a>(lines: &'a [(String, String)], key: &str) -> Option<&'a str> {
    lines.iter().find(|(name, _)| name == key).map(|(_, value)| value.as_str())
}

/// Skips what it cannot parse; the caller's comparison with the canonical lines then fails.
fn fields(format: PageFormat, lines: &[(String, String)]) -> Option<Statement> {
    let text = |key: &str| value(lines, key).map(str::to_owned);
    let time = |key: &str| Time::parse(value(lines, key)?.as_bytes());
    let subject = text("run").map(Subject::Run).or_else(|| text("decision").map(Subject::Decision));
    let attestations = lines.iter().filter(|(key, _)| key == "attested").filter_map(|(_, value)| {
        let (name, time) = value.split_once(' ')?;
        Some((AttestationName::parse(name)?, Time::parse(time.as_bytes())?))
    });
    Some(Statement {
        format,
        selector: Selector {
            tenant: text("tenant")?,
            subject: subject.unwrap_or(Subject::Period),
            since: time("since"),
            until: time("until"),
        },
        made: time("made")?,
        reason: text("because")?,
        program: text("with")?,
        attestations: attestations.collect(),
    })
}
