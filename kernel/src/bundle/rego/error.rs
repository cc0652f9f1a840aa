//! What is wrong with a policy's source.

use core::fmt;

use super::limits::ERRORS_MAX;
use crate::bundle::error::nearest_hint;

/// One error in a policy's source.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct RegoError {
    /// The module's name.
    pub file: String,
    /// Line, from 1.
    pub line: u32,
    /// Column in characters, from 1.
    pub column: u32,
    /// What is wrong.
    pub message: String,
    /// What to write instead, when that is known.
    pub hint: Option<String>,
}

impl RegoError {
    pub(super) fn new(file: &str, line: u32, column: u32, message: String) -> RegoError {
        RegoError { file: file.to_owned(), line, column, message, hint: None }
    }

    /// Reads the place and the message out of a text of regorus: `--> file:line:column`, the source line, `error: …`.
    pub(super) fn from_text(text: &str, fallback_file: &str) -> RegoError {
        let message = match text.rsplit_once("error: ") {
            Some((_, message)) => message.trim(),
            None => text.trim(),
        };
        let place = text.split_once("--> ").and_then(|(_, rest)| {
            let (file_line, column) = rest.lines().next()?.rsplit_once(':')?;
            let (file, line) = file_line.rsplit_once(':')?;
            Some((file, line.parse().ok()?, column.trim().parse().ok()?))
        });
        let (file, line, column) = place.unwrap_or((fallback_file, 1, 1));
        if message.starts_with("`if` keyword is required") || message.starts_with("`contains` keyword is required") {
            let hint = Some(format!("convert it with `opa fmt --v0-v1 --write {file}`"));
            let message = format!("this is Rego v0 syntax, and only v1 is supported: {message}");
            return RegoError { hint, ..RegoError::new(file, line, column, message) };
        }
        if message.contains("the `with` keyword is not supported") {
            let message = "`with` is not available in a rule that is evaluated: a decision's input and data are fixed";
            let hint = Some("pass the value to a function instead".to_owned());
            return RegoError { hint, ..RegoError::new(file, line, column, message.to_owned()) };
        }
        RegoError::new(file, line, column, message.to_owned())
    }
}

/// An entry point that names no rule, with the rule that was likely meant.
pub(super) fn no_rule(entry: &str, modules: &[(&str, &str)]) -> RegoError {
    let paths: Vec<String> = modules.iter().flat_map(|(_, source)| rules(source)).collect();
    let all = || "write the path of a rule: data, its package and its name".to_owned();
    let hint = nearest_hint(entry, paths.iter().map(String::as_str)).unwrap_or_else(all);
    let message = format!("no module has a rule at the entry point `{entry}`");
    RegoError { hint: Some(hint), ..RegoError::new("rego", 1, 1, message) }
}

/// What may be the paths of a module's rules: its package, and the words that lines begin with.
fn rules(source: &str) -> impl Iterator<Item = String> {
    let package = source.lines().find_map(|line| line.trim().strip_prefix("package ")).unwrap_or_default();
    let package = package.split(['#', ';']).next().unwrap_or_default().trim();
    let word = |line: &str| {
        let end = line.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(line.len());
        line.get(..end).filter(|word| !word.is_empty()).map(str::to_owned)
    };
    source.lines().filter_map(word).map(move |rule| format!("data.{package}.{rule}"))
}

impl fmt::Display for RegoError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hint = self.hint.as_ref().map(|hint| format!(" ({hint})")).unwrap_or_default();
        write!(f, "{}:{}:{}: {}{hint}", self.file, self.line, self.column, self.message)
    }
}

impl core::error::Error for RegoError {}

/// The errors found so far, capped.
#[derive(Debug, Default)]
pub(super) struct Collected(Vec<RegoError>);

impl Collected {
    pub(super) fn push(&mut self, error: RegoError) {
        if self.0.len() < ERRORS_MAX {
            self.0.push(error);
        }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// In order of files and places.
    pub(super) fn into_sorted(mut self) -> Vec<RegoError> {
        self.0.sort();
        self.0.dedup();
        self.0
    }
}
