//! The answer of `assent-verify report`: its first line, its exit code, and its text or JSON.

use assent_evidence::report::{AssertionResult, Report, Status};
use assent_evidence::{Completeness, Loss, Selector};
use assent_ledger::json::Value;

use crate::Verdict;
use crate::args::Format;
use crate::evidence::failure::Failure;
use crate::evidence::lines::{Lines, Summary, completeness, envelope, json_line, labelled, to_text};
use crate::input::Beside;
use crate::terminal::{counted, printable};

const JSON_FORMAT: &str = "assent/report-verification/1";

const EXIT_VIOLATED: u8 = 20;
const EXIT_UNDECIDABLE: u8 = 21;
const EXIT_NOT_CHECKED: u8 = 22;

const OUTDATED: &str =
    "compared text by code point, and read `args` as a key. This result compares as a policy does, and differs.";
const NO_PAYLOADS: &str = "  Supply the arguments with --payloads FILE, from `assent report --save-payloads` or `assent export --payloads`.\n";
const MORE_PAYLOADS: &str = "  Your file lacks these arguments. Unless they were erased, use --payloads with the file from `assent export --payloads`.\n";

/// The result of verifying a report.
#[derive(Debug)]
pub struct Answer {
    /// The process's exit code.
    pub code: u8,
    /// The output, as text or JSON.
    pub text: String,
}

/// A report whose page matches its entries and its stated findings.
pub struct Verified {
    pub report: Report,
    pub origin: String,
    pub selector: Selector,
    pub has_payloads: bool,
    pub losses: Vec<Loss>,
    pub lines: Lines,
    /// The end of the verdict's line.
    pub suffix: String,
    pub beside: Beside,
    /// For each of the page's assertions, whether its format read the arguments differently than a policy does.
    pub outdated: Vec<bool>,
}

impl Answer {
    /// Whether the page's figures match the entries, whatever the assertions' results are.
    pub(crate) fn accepts_page(&self) -> bool {
        [Verdict::Valid.exit_code(), EXIT_VIOLATED, EXIT_UNDECIDABLE, EXIT_NOT_CHECKED].contains(&self.code)
    }

    pub(super) fn rejected(verdict: Verdict, reason: &str, format: Format) -> Answer {
        let (code, headline) = (verdict.exit_code(), format!("{verdict}: {reason}"));
        let json = envelope(JSON_FORMAT, verdict.name(), code, &headline);
        Answer { code, text: if format == Format::Json { json_line(&json) } else { headline + "\n" } }
    }
}

impl Verified {
    /// Without payloads, even a stated "unavailable" could hide a violation.
    const fn is_page_checked(&self) -> bool {
        self.report.findings == 0 || (self.has_payloads && self.report.unconfirmed == 0)
    }

    /// Whether one of the page's assertions needs payloads and the reader supplied none.
    fn is_unchecked(&self, index: usize, result: &AssertionResult) -> bool {
        index < self.report.stated.len() && result.lacks_arguments() && !self.has_payloads
    }

    fn count(&self, status: Status) -> usize {
        let results = self.report.results.iter().enumerate();
        results.filter(|(index, result)| result.status() == status && !self.is_unchecked(*index, result)).count()
    }

    fn code(&self) -> u8 {
        if self.count(Status::Violated) > 0 {
            EXIT_VIOLATED
        } else if !self.is_page_checked() && !self.has_payloads {
            EXIT_NOT_CHECKED
        } else if self.count(Status::Undecidable) > 0 {
            EXIT_UNDECIDABLE
        } else if self.is_page_checked() {
            Verdict::Valid.exit_code()
        } else {
            EXIT_NOT_CHECKED
        }
    }

    fn summary(&self) -> Summary {
        let Report { entries, results, findings, unconfirmed, .. } = &self.report;
        let mut extent = completeness(self.report.completeness, &self.losses);
        if self.report.predates_tenant {
            extent.push_str(", in which the tenant did not exist yet");
        }
        let subject =
            format!("{} of tenant {} in {}; {extent}", counted(entries, "entry"), self.selector.tenant, self.origin);
        let hold = match results.iter().filter(|result| result.is_vacuous()).count() {
            0 => "hold".to_owned(),
            vacuous => format!("hold ({vacuous} with NO MATCHING CALL)"),
        };
        let labels = [(Status::Violated, "VIOLATED"), (Status::Undecidable, "UNDECIDABLE"), (Status::Holds, &*hold)];
        let counts =
            labels.into_iter().map(|(status, label)| (self.count(status), label)).filter(|(count, _)| *count > 0);
        let counts: Vec<String> =
            counts.map(|(count, label)| format!("{count} of {} {label}", results.len())).collect();
        let answers = if counts.is_empty() { String::new() } else { format!("; assertions: {}", counts.join(", ")) };
        let (suffix, lines) = (&self.suffix, self.lines.clone());
        if self.is_page_checked() {
            let verdict = if self.outdated.contains(&true) {
                "VALID AS ISSUED, BUT THE PAGE'S ASSERTIONS ARE OUTDATED"
            } else {
                "VALID"
            };
            return Summary::new(verdict, format!("the report on {subject}{answers}{suffix}"), lines);
        }
        let cause = if self.has_payloads {
            format!("for {unconfirmed} of {findings} findings, only the preparer or only you had the arguments")
        } else {
            "they require the calls' arguments (--payloads or --payload-keys)".to_owned()
        };
        let text = format!("{subject}{answers}; the page's assertion results were not checked: {cause}{suffix}");
        Summary::new("FIGURES VALID, ASSERTIONS NOT CHECKED", text, lines)
    }

    pub(super) fn answer(&self, format: Format) -> Result<Answer, Failure> {
        let summary = self.summary().beside(&self.beside)?;
        let text = match format {
            Format::Json => json_line(&self.to_json(&summary)),
            Format::Quiet => summary.headline() + "\n",
            Format::Text => self.to_text(&summary),
        };
        Ok(Answer { code: self.code(), text })
    }

    fn to_text(&self, summary: &Summary) -> String {
        let mut text = to_text(&summary.headline(), &summary.lines);
        for (index, result) in self.report.results.iter().enumerate() {
            let (number, stated) = (index + 1, self.report.stated.get(index));
            let mut lines = result.to_text_across(number, &self.losses);
            if self.is_unchecked(index, result) {
                lines = format!(
                    "assertion {number} NOT CHECKED: {}\n",
                    result.assertion.sentence(|name| format!("`{name}`"))
                );
            }
            if result.lacks_arguments() {
                lines.push_str(if self.has_payloads { MORE_PAYLOADS } else { NO_PAYLOADS });
            }
            match stated.map(AssertionResult::status) {
                Some(stated) if self.outdated.get(index) == Some(&true) => {
                    lines.push_str(&format!("  The page's result ({}) {OUTDATED}\n", stated.name()));
                }
                Some(stated) if stated == result.status() && !self.is_unchecked(index, result) => {}
                Some(stated) => lines.push_str(&format!("  The page's unconfirmed result is: {}.\n", stated.name())),
                None => lines.push_str("  This assertion is yours; it is not on the page.\n"),
            }
            text.extend(lines.lines().map(|line| printable(line) + "\n"));
        }
        text
    }

    fn to_json(&self, summary: &Summary) -> Value {
        let assertion = |(index, result): (usize, &AssertionResult)| {
            let value = result.to_json();
            let value = if self.is_unchecked(index, result) { value.with("result", "not_checked") } else { value };
            let value = value.with("outdated", self.outdated.get(index) == Some(&true));
            self.report
                .stated
                .get(index)
                .into_iter()
                .fold(value, |value, stated| value.with("page_result", stated.status().name()))
        };
        let verdict = if self.is_page_checked() { Verdict::Valid.name() } else { "ASSERTIONS_NOT_CHECKED" };
        let value = envelope(JSON_FORMAT, verdict, self.code(), &summary.headline())
            .with("origin", self.origin.as_str())
            .with("tenant", self.selector.tenant.as_str())
            .with("entries", Value::decimal(self.report.entries))
            .with("calls", Value::decimal(self.report.calls))
            .with("complete", Value::Bool(self.report.completeness == Completeness::Complete))
            .with("outside", labelled(&summary.lines, "outside"))
            .with("not_checked", labelled(&summary.lines, "not checked"))
            .with("assertions", Value::list(self.report.results.iter().enumerate().map(assertion)));
        let losses = Value::list(self.losses.iter().map(|loss| Value::str(loss.to_string())));
        let value = if self.losses.is_empty() { value } else { value.with("losses", losses) };
        let times = [("since", self.selector.since), ("until", self.selector.until)];
        times
            .into_iter()
            .filter_map(|(key, time)| Some((key, time?)))
            .fold(value, |value, (key, time)| value.with(key, time.to_string()))
    }
}
