//! Calls as CSV (RFC 4180) that a spreadsheet opens without running or altering what agents wrote.

use std::io::{self, IsTerminal};

use assent_calls::{ArgumentPath, CallRecord};

use super::display::{code_names, counted_votes};
use super::limits::CSV_CELL_UNITS_MAX;
use super::payloads::Content;
use crate::terminal::output::{CliError, Out, plain, plain_json};

const HEADING: [&str; 19] = [
    "id",
    "time",
    "requested_at",
    "tenant",
    "environment",
    "agent",
    "agent_name",
    "on_behalf_of",
    "run_id",
    "tool",
    "replacement_tool",
    "verdict",
    "effective",
    "rules",
    "codes",
    "approved_by",
    "votes",
    "outcome",
    "duration_ms",
];
/// Digits that a spreadsheet shows without rounding or an exponent.
const DIGITS_MAX: usize = 11;

/// The optional columns. Programs rely on the positions of the others.
#[derive(Debug, Default)]
pub struct ArgumentColumns {
    /// One for each path.
    pub paths: Vec<ArgumentPath>,
    /// One with all arguments.
    pub whole: bool,
    /// One with the end user.
    pub end_user: bool,
}

impl ArgumentColumns {
    pub fn is_empty(&self) -> bool {
        self.paths.is_empty() && !self.whole
    }
}

/// Prints the heading. Without a byte order mark, Excel would not read the file as UTF-8.
pub fn print_heading(out: Out, columns: &ArgumentColumns) -> Result<(), CliError> {
    let mark = if io::stdout().is_terminal() { "" } else { "\u{feff}" };
    let extra = columns.paths.iter().map(|path| text(&format!("arguments.{path}")));
    let last = columns
        .whole
        .then_some("arguments")
        .into_iter()
        .chain(columns.end_user.then_some("end_user"))
        .map(str::to_owned);
    let cells = HEADING.map(str::to_owned).into_iter().chain(extra).chain(last);
    print(out, mark, &cells.collect::<Vec<_>>())
}

pub fn print_row(
    out: Out,
    call: &CallRecord,
    columns: &ArgumentColumns,
    arguments: &Content,
    end_user: &Content,
) -> Result<(), CliError> {
    let decision = &call.decision;
    let votes = counted_votes(call).map(|vote| format!("{} {} {}", vote.approver, vote.action, vote.time));
    let mut cells = vec![call.id.to_string(), call.time.to_string(), call.requested_at.to_string()];
    let texts: [&str; 15] = [
        &call.tenant,
        &decision.environment,
        &decision.subject,
        &decision.agent.name,
        &decision.effects.chain.join(", "),
        &call.run_id,
        &decision.tool,
        decision.effects.replacement_tool.as_deref().unwrap_or_default(),
        &decision.verdict,
        &decision.effective,
        &decision.rules.shown.join(", "),
        &code_names(&decision.codes),
        &call.approvers().join(", "),
        &votes.collect::<Vec<_>>().join(", "),
        call.state.outcome_name(),
    ];
    cells.extend(texts.map(text));
    cells.push(call.duration_ms.map(|ms| value(&ms.to_string())).unwrap_or_default());
    cells.extend(columns.paths.iter().map(|path| match arguments {
        Content::Bytes(bytes) => match path.select(bytes) {
            Ok(found) => found.map(value).unwrap_or_default(),
            Err(cause) => text(&format!("({cause})")),
        },
        other => text(&other.text()),
    }));
    cells.extend(columns.whole.then(|| match arguments {
        Content::Bytes(_) => text(&plain_json(&arguments.to_json())),
        other => text(&other.text()),
    }));
    cells.extend(columns.end_user.then(|| text(&end_user.text())));
    print(out, "", &cells)
}

fn print(out: Out, start: &str, cells: &[String]) -> Result<(), CliError> {
    let end = if io::stdout().is_terminal() { "" } else { "\r" };
    out.line(&format!("{start}{}{end}", cells.join(",")))
}

/// The cell of a JSON value. A number stays one if the spreadsheet keeps all its digits.
fn value(json: &str) -> String {
    let digits = json.strip_prefix('-').unwrap_or(json).replacen('.', "", 1);
    if digits.len() <= DIGITS_MAX && digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return json.to_owned();
    }
    text(&serde_json::from_str::<String>(json).unwrap_or_else(|_| json.to_owned()))
}

/// The cell of a text: on one line, and after an apostrophe if a spreadsheet would read it as a formula, a number or a date.
fn text(raw: &str) -> String {
    if raw.is_empty() {
        return String::new();
    }
    let escaped = plain(raw);
    let is_numeric = escaped.contains(|c: char| c.is_ascii_digit())
        && escaped.chars().all(|c| c.is_ascii_digit() || " .,:/+-()%$€£eE".contains(c));
    let is_marked = is_numeric || starts_formula(&escaped) || escaped.starts_with('\'');
    let (mut cell, mut units) = (String::from(if is_marked { "\"'" } else { "\"" }), 0);
    for (index, part) in escaped.split(';').enumerate() {
        // Where the list separator is a semicolon, a spreadsheet starts a new cell there despite the quotes.
        let separator = match index {
            0 => "",
            _ if starts_formula(part) => r"\u003b",
            _ => ";",
        };
        for c in separator.chars().chain(part.chars()) {
            units += c.len_utf16();
            if units > CSV_CELL_UNITS_MAX {
                return cell + "… (truncated)\"";
            }
            cell.extend(std::iter::repeat_n(c, if c == '"' { 2 } else { 1 }));
        }
    }
    cell + "\""
}

fn starts_formula(text: &str) -> bool {
    text.trim_start_matches(|c: char| c.is_whitespace() || c == '"')
        .starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠'])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cell_is_neither_run_nor_converted() {
        for (json, cell) in [
            ("-12.50", "-12.50"),
            ("1234567890123456789", r#""'1234567890123456789""#),
            ("1e400", r#""'1e400""#),
            (r#""007""#, r#""'007""#),
            (r#""1-2""#, r#""'1-2""#),
            (r#"" =1+1""#, r#""' =1+1""#),
            (r#""@SUM(A1)""#, r#""'@SUM(A1)""#),
            (r#""a;b;=1+1""#, r#""a;b\u003b=1+1""#),
            (r#""\t=1\r\nü, \"b\"""#, r#""\t=1\r\nü, ""b""""#),
        ] {
            assert_eq!(value(json), cell, "{json}");
        }
        assert!(text(&"😀".repeat(20_000)).encode_utf16().count() < 32_767);
    }
}
