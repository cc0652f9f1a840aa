//! CSV (RFC 4180) that a spreadsheet opens without running or altering what others wrote.

use std::io::{self, IsTerminal};

use assent_ledger::ids::Time;

use super::output::{CliError, Out, plain};

/// Digits that a spreadsheet shows without rounding or an exponent.
const DIGITS_MAX: usize = 11;
/// UTF-16 units in a cell; Excel's limit is 32,767.
const CELL_UNITS_MAX: usize = 32_000;

/// Prints the heading. Without a byte order mark, Excel would not read the file as UTF-8.
pub fn print_heading(out: Out, cells: impl Iterator<Item = String>) -> Result<(), CliError> {
    print(out, if io::stdout().is_terminal() { "" } else { "\u{feff}" }, &cells.collect::<Vec<_>>())
}

/// Prints a row of finished cells.
pub fn print_row(out: Out, cells: &[String]) -> Result<(), CliError> {
    print(out, "", cells)
}

fn print(out: Out, start: &str, cells: &[String]) -> Result<(), CliError> {
    let end = if io::stdout().is_terminal() { "" } else { "\r" };
    out.line(&format!("{start}{}{end}", cells.join(",")))
}

/// The cell of a JSON value. A number stays one if the spreadsheet keeps all its digits.
pub fn value(json: &str) -> String {
    let digits = json.strip_prefix('-').unwrap_or(json).replacen('.', "", 1);
    if digits.len() <= DIGITS_MAX && digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return json.to_owned();
    }
    text(&serde_json::from_str::<String>(json).unwrap_or_else(|_| json.to_owned()))
}

/// The cell of a `YYYY-MM-DD` day, which a spreadsheet should read as a date.
pub fn date(day: &str) -> String {
    if Time::parse(format!("{day}T00:00:00.000000Z").as_bytes()).is_some() { day.to_owned() } else { text(day) }
}

/// The cell of a text: on one line, and after an apostrophe if a spreadsheet would read it as a formula, a number or a date.
pub fn text(raw: &str) -> String {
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
            if units > CELL_UNITS_MAX {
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
