//! What the commands print: tables for people, one JSON value per line for machines, errors on standard error.

use std::borrow::Cow;
use std::io::{self, IsTerminal, Write};
use std::path::Path;
use std::process::ExitCode;

use assent_bundles::apply::ApplyError;
pub use assent_calls::{counted, counted_as};
use assent_mcp::stdio::ProxyError;
use assent_mcp::stdio::install::InstallError;
use assent_sdk::ClientError;
use assent_sdk::settings::SettingsError;
use serde_json::{Value, json};

/// Why a command failed.
#[derive(Debug, thiserror::Error)]
pub enum CliError {
    /// The call to the cluster failed; its text says whether anything was recorded.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The command line or the configuration makes no sense.
    #[error("{0}; nothing was sent")]
    Usage(String),
    /// Something local failed after the command line was understood.
    #[error("{0}")]
    Failed(String),
    /// A command failed after it had recorded a part of its input.
    #[error("{1}\n{0}")]
    Partial(String, Box<CliError>),
    /// The reader has closed the output, as `| head` does. No message is printed.
    #[error("the output was closed")]
    OutputClosed,
}

impl CliError {
    fn of(is_usage: bool, error: &dyn std::error::Error) -> CliError {
        if is_usage { CliError::Usage(error.to_string()) } else { CliError::Failed(error.to_string()) }
    }
}

/// Converts the error of an operation on a file.
pub fn cannot(operation: &'static str, path: &Path) -> impl Fn(io::Error) -> CliError {
    move |error| CliError::Failed(format!("cannot {operation} {}: {error}", path.display()))
}

impl From<ProxyError> for CliError {
    fn from(error: ProxyError) -> CliError {
        match error {
            ProxyError::Client(error) => CliError::Client(error),
            other => CliError::of(other.is_usage(), &other),
        }
    }
}

impl From<InstallError> for CliError {
    fn from(error: InstallError) -> CliError {
        CliError::of(error.is_usage(), &error)
    }
}

impl From<ApplyError> for CliError {
    fn from(error: ApplyError) -> CliError {
        match error {
            ApplyError::Client(error) => CliError::Client(error),
            other => CliError::of(other.is_usage(), &other),
        }
    }
}

impl From<SettingsError> for CliError {
    fn from(error: SettingsError) -> CliError {
        match error {
            SettingsError::Client(error) => CliError::Client(error),
            SettingsError::Wrong(message) => CliError::Usage(message),
        }
    }
}

impl From<assent_storage::StorageError> for CliError {
    fn from(error: assent_storage::StorageError) -> CliError {
        CliError::Failed(plain(&error.to_string()).into_owned())
    }
}

impl From<assent_kms::KmsError> for CliError {
    fn from(error: assent_kms::KmsError) -> CliError {
        CliError::Failed(error.to_string())
    }
}

/// For a listing or an export that skipped expired entries.
pub const EXPIRED_NOTE: &str =
    "note: some entries have expired and are omitted; `assent tenant retention` shows the retention classes";

/// The exit code of a call that is not allowed.
pub const NOT_ALLOWED: u8 = 3;
/// What a shell reports of a program that SIGPIPE ended.
const EXIT_OUTPUT_CLOSED: u8 = 141;

/// Prints an error and gives its exit code: 2 for wrong usage, 141 without a word when the output's reader has gone, 1 for
/// everything else.
pub fn report(error: &CliError, as_json: bool) -> ExitCode {
    if matches!(error, CliError::OutputClosed) {
        return ExitCode::from(EXIT_OUTPUT_CLOSED);
    }
    let recorded = match error {
        CliError::Client(error) if error.may_be_recorded() => "maybe",
        CliError::Partial(..) => "maybe",
        _ => "no",
    };
    let text = if as_json {
        json!({"error": error.to_string(), "recorded": recorded}).to_string()
    } else {
        format!("assent: {}", plain_lines(&error.to_string()))
    };
    let text = if as_json && io::stderr().is_terminal() { plain_json(&text) } else { Cow::Borrowed(text.as_str()) };
    let _ = writeln!(io::stderr(), "{text}");
    match error {
        CliError::Usage(_) => ExitCode::from(2),
        _ => ExitCode::from(1),
    }
}

/// Writes a warning for people to standard error, in either mode.
pub fn warn(text: &str) {
    let _ = writeln!(io::stderr(), "{}", plain_lines(text));
}

/// Where a command's results go.
#[derive(Debug, Clone, Copy)]
pub struct Out {
    json: bool,
}

impl Out {
    /// Tables or JSON.
    pub const fn new(json: bool) -> Self {
        Out { json }
    }

    /// Whether results are written as JSON.
    pub const fn is_json(self) -> bool {
        self.json
    }

    /// Writes one result: the value for machines, the text for people.
    pub fn emit(self, value: &Value, text: impl FnOnce() -> String) -> Result<(), CliError> {
        if self.json { self.line(&value.to_string()) } else { self.line(&plain_lines(text().trim_end_matches('\n'))) }
    }

    /// Writes one line: unchanged to a file or a pipe, escaped to a terminal.
    pub fn line(self, text: &str) -> Result<(), CliError> {
        let text = match (io::stdout().is_terminal(), self.json) {
            (false, _) => Cow::Borrowed(text),
            (true, false) => plain_lines(text),
            (true, true) => plain_json(text),
        };
        writeln!(io::stdout(), "{text}").map_err(|e| match e.kind() {
            io::ErrorKind::BrokenPipe => CliError::OutputClosed,
            _ => CliError::Failed(format!("cannot write the output: {e}")),
        })
    }
}

/// Whether a character moves the cursor, reorders text or hides text. The joiners U+200C and U+200D are part of ordinary spelling.
fn is_deceptive(c: char) -> bool {
    assent_calls::is_hidden(c) && !matches!(c, '\u{200c}' | '\u{200d}')
}

/// Replaces the deceptive characters, except where `is_layout` accepts the text from that character on.
fn escaped(text: &str, is_layout: fn(&str) -> bool, escape: fn(char) -> String) -> Cow<'_, str> {
    if !text.chars().any(is_deceptive) {
        return Cow::Borrowed(text);
    }
    let mut shown = String::with_capacity(text.len());
    for (at, c) in text.char_indices() {
        if is_deceptive(c) && !text.get(at..).is_some_and(is_layout) {
            shown.push_str(&escape(c));
        } else {
            shown.push(c);
        }
    }
    Cow::Owned(shown)
}

/// Untrusted text on one line, with control characters, bidi controls and invisible characters escaped.
pub fn plain(text: &str) -> Cow<'_, str> {
    escaped(text, |_| false, |c| c.escape_default().collect())
}

/// Like [`plain`], for text that is already laid out: line ends and tabs stay.
pub fn plain_lines(text: &str) -> Cow<'_, str> {
    escaped(text, |rest| rest.starts_with(['\n', '\t']) || rest.starts_with("\r\n"), |c| c.escape_default().collect())
}

/// Like [`plain`], for JSON: the value stays the same.
pub fn plain_json(json: &str) -> Cow<'_, str> {
    let escape = |c: char| c.encode_utf16(&mut [0; 2]).iter().map(|unit| format!("\\u{unit:04x}")).collect();
    escaped(json, |rest| rest.starts_with('\n'), escape)
}

/// Lays out rows under a heading in aligned columns; the last column is not padded.
pub fn table(heading: &[&str], rows: &[Vec<String>]) -> String {
    let rows: Vec<Vec<Cow<'_, str>>> = rows.iter().map(|row| row.iter().map(|cell| plain(cell)).collect()).collect();
    let width = |column: usize| {
        let cells = rows.iter().filter_map(|row| row.get(column)).map(|cell| cell.chars().count());
        cells.chain(heading.get(column).map(|h| h.chars().count())).max().unwrap_or(0)
    };
    let widths: Vec<usize> = (0..heading.len()).map(width).collect();
    let mut text = String::new();
    let mut row = |cells: &mut dyn Iterator<Item = &str>| {
        let mut line = String::new();
        for (cell, width) in cells.zip(&widths) {
            line.push_str(&format!("{cell:<width$}  "));
        }
        text.push_str(line.trim_end());
        text.push('\n');
    };
    row(&mut heading.iter().copied());
    for cells in &rows {
        row(&mut cells.iter().map(AsRef::as_ref));
    }
    text
}

/// Field names and values, one per line.
pub fn fields(pairs: &[(&str, String)]) -> String {
    let width = pairs.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
    pairs.iter().map(|(name, value)| format!("{name:<width$}  {}\n", plain(value))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_line_up() {
        let text = table(&["a", "long"], &[vec!["wide cell".to_owned(), "x".to_owned()], vec!["y".to_owned()]]);
        assert_eq!(text, "a          long\nwide cell  x\ny\n");
    }

    #[test]
    fn what_others_wrote_does_not_move_the_cursor() {
        let text = "Löhne\u{1b}[2J\r\n".to_owned();
        assert_eq!(fields(&[("a", text.clone())]), "a  Löhne\\u{1b}[2J\\r\\n\n");
        assert!(!table(&["a"], &[vec![text]]).contains('\u{1b}'));
    }

    #[test]
    fn text_can_be_neither_reordered_nor_hidden() {
        assert_eq!(plain("a\u{202e}b\u{2066}\u{9b}\u{e0041}"), r"a\u{202e}b\u{2066}\u{9b}\u{e0041}");
        assert_eq!(plain("שלום می\u{200c}روم"), "שלום می\u{200c}روم");
        assert_eq!(plain_lines("a\r\n\tb\rc\u{202e}\n"), "a\r\n\tb\\rc\\u{202e}\n");
        let value = json!({"a": "\u{9b}2J\u{202e}\u{e0041}\u{7f}"});
        let shown = plain_json(&value.to_string()).into_owned();
        assert!(shown.is_ascii(), "{shown}");
        assert_eq!(serde_json::from_str::<Value>(&shown).unwrap(), value);
    }
}
