//! Upper bounds of the depth of a module's syntax trees and estimates of its compile time, computed from its tokens.
//!
//! regorus parses, compiles and drops expressions recursively, and a stack overflow aborts the process. It limits only plain parentheses.

use std::collections::BTreeSet;

use super::RegoError;
use super::limits::{
    COMPILE_COST_MAX, EXPRESSION_DEPTH_MAX, GUARDED_WEIGHT_MAX, INDEX_VISITS_FREE, INDEX_VISITS_PER_BYTE, NESTED_DEPTH,
    NESTING_MAX, SCOPE_COPY_COST, TOKEN_BYTES,
};

/// The token classes that determine where an expression ends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Token {
    /// A name or keyword, which may be a variable.
    Name,
    /// A number, a string or `_`.
    Operand,
    /// A binary operator, a sign or a dot.
    Operator(char),
    /// `in`, which can also join the expressions on both sides of a comma.
    Membership,
    Open(char),
    Close,
    Separator(char),
}

/// The content of one pair of brackets, or of the module.
#[derive(Default)]
struct Level {
    /// The depth of the enclosing expressions when this level was opened.
    outer: u32,
    /// The depth that the current expression's operators add.
    chain: u32,
    /// The same for the previous expression, if a comma ended it.
    before_comma: u32,
    longest: u32,
    /// The depth of the deepest closed level inside this one.
    inner: u32,
}

impl Level {
    fn extend(&mut self, depth: u32) {
        self.chain += depth;
        self.longest = self.longest.max(self.chain);
    }

    fn end_expression(&mut self) {
        (self.chain, self.before_comma) = (0, 0);
    }
}

/// The reasons not to compile a new policy with these modules, each given as (file, source).
pub(super) fn check(modules: &[(&str, &str)]) -> Result<(), Vec<RegoError>> {
    let errors: Vec<_> = modules.iter().filter_map(|(file, source)| check_depth(file, source).err()).collect();
    if errors.is_empty() { check_cost(modules, COMPILE_COST_MAX).map_err(|error| vec![error]) } else { Err(errors) }
}

/// Refuses a module in which an expression may be deeper than [`EXPRESSION_DEPTH_MAX`].
fn check_depth(file: &str, source: &str) -> Result<(), RegoError> {
    let (mut level, mut outer_levels) = (Level::default(), Vec::new());
    let (mut rest, mut last) = (source, Token::Separator(';'));
    while let Some((token, after)) = next_token(rest) {
        let follows_operand = matches!(last, Token::Name | Token::Operand | Token::Close);
        match token {
            // A line break does not end an expression, but two operands in a row do.
            Token::Name | Token::Operand if follows_operand => level.end_expression(),
            Token::Name | Token::Operand => {}
            // The second character of a comparison.
            Token::Operator('=') if matches!(last, Token::Operator(_)) => {}
            Token::Operator('-') if !follows_operand => level.extend(NESTED_DEPTH),
            Token::Operator(_) => level.extend(1),
            Token::Membership => {
                let joined = core::mem::take(&mut level.before_comma);
                level.extend(joined + 1);
            }
            Token::Separator(',') => level.before_comma = core::mem::take(&mut level.chain),
            Token::Separator(_) => level.end_expression(),
            Token::Open(bracket) => {
                // An index or a call extends the chain; a body follows a complete expression.
                match (follows_operand, bracket) {
                    (true, '{') => level.end_expression(),
                    (true, _) => level.extend(1),
                    (false, _) => {}
                }
                let opened = Level { outer: level.outer + level.chain + NESTED_DEPTH, ..Level::default() };
                outer_levels.push(core::mem::replace(&mut level, opened));
            }
            Token::Close => {
                if let Some(outer) = outer_levels.pop() {
                    let closed = core::mem::replace(&mut level, outer);
                    level.inner = level.inner.max(closed.longest + closed.inner + NESTED_DEPTH);
                }
            }
        }
        if level.outer + level.chain + level.inner > EXPRESSION_DEPTH_MAX {
            let message =
                format!("an expression has more than {EXPRESSION_DEPTH_MAX} levels of operators, calls and brackets");
            return Err(error_at(file, source.strip_suffix(after).unwrap_or_default(), message));
        }
        (rest, last) = (after, token);
    }
    check_indexes(file, source)
}

/// An estimate of the time and memory that regorus needs to compile a module.
#[derive(Default)]
struct CompileCost<'a> {
    units: u64,
    tokens: u64,
    /// Open brackets and braces. regorus reads the inside of each twice.
    nesting: u32,
    outer_nesting: Vec<u32>,
    /// The names within the outermost open bracket. regorus orders a body's statements in quadratic time.
    names: BTreeSet<&'a str>,
    /// Their number, where a long name counts as several.
    scope: u64,
    largest_scope: u64,
    /// Each body keeps a copy of the variables in scope.
    bodies: u64,
}

impl<'a> CompileCost<'a> {
    /// `read` includes the comments and white space before the token, which regorus also reads again.
    fn add(&mut self, last: Token, token: Token, read: &'a str) {
        let weight = 1 + read.len() as u64 / TOKEN_BYTES;
        match token {
            Token::Open(bracket) => {
                self.bodies += u64::from(bracket == '{' && self.outer_nesting.is_empty());
                self.outer_nesting.push(self.nesting);
                self.nesting += u32::from(bracket != '(');
            }
            Token::Close => self.nesting = self.outer_nesting.pop().unwrap_or(0),
            Token::Operator('|') => self.bodies += 1,
            Token::Name if last != Token::Operator('.') => {
                let text = read.rsplit(|c: char| c.is_whitespace() || c == '\0').next().unwrap_or_default();
                if self.names.insert(text) {
                    self.scope += 1 + text.len() as u64 / TOKEN_BYTES;
                }
                self.largest_scope = self.largest_scope.max(self.scope);
                self.bodies += u64::from(matches!(text, "else" | "every"));
                // Each import is compared with all earlier ones.
                self.units += if text == "import" { self.tokens } else { self.scope };
            }
            _ => {}
        }
        if self.outer_nesting.is_empty() {
            self.names.clear();
            self.scope = 0;
        }
        self.tokens += weight;
        // Deeper nesting has its own error.
        self.units += weight << self.nesting.min(NESTING_MAX);
    }

    const fn total(&self) -> u64 {
        self.units + self.bodies * self.largest_scope * SCOPE_COPY_COST
    }
}

/// Refuses a policy that compiles slowly, because a node that starts or becomes the leader waits for it.
pub(super) fn check_cost(modules: &[(&str, &str)], limit: u64) -> Result<(), RegoError> {
    let mut left = limit;
    for &(file, source) in modules {
        let (mut cost, mut rest, mut last) = (CompileCost::default(), source, Token::Separator(';'));
        while let Some((token, after)) = next_token(rest) {
            let read = rest.get(..rest.len() - after.len()).unwrap_or_default();
            cost.add(last, token, read);
            if cost.total() > left {
                let message = "the policy would take too long to compile".to_owned();
                let error = error_at(file, source.strip_suffix(after).unwrap_or_default(), message);
                let hint = "use fewer imports and fewer variables per rule, and move large tables into the data";
                return Err(RegoError { hint: Some(hint.to_owned()), ..error });
            }
            (rest, last) = (after, token);
        }
        left -= cost.total();
    }
    Ok(())
}

/// How often regorus visits the tokens within one pair of brackets.
#[derive(Default)]
struct Visits {
    is_index: bool,
    variables: usize,
    /// The visits of the current reference, which are included in `total`.
    reference: usize,
    total: usize,
}

/// Refuses a module that takes exponential time to compile: regorus visits a reference again for each variable in each of its indexes.
pub(super) fn check_indexes(file: &str, source: &str) -> Result<(), RegoError> {
    let limit = source.len().saturating_mul(INDEX_VISITS_PER_BYTE).saturating_add(INDEX_VISITS_FREE);
    let (mut level, mut outer_levels) = (Visits::default(), Vec::new());
    let (mut rest, mut last) = (source, Token::Separator(';'));
    while let Some((token, after)) = next_token(rest) {
        let mut visits = 1;
        match token {
            Token::Open(bracket) => {
                let is_index =
                    bracket == '[' && !matches!(last, Token::Operator(_) | Token::Open(_) | Token::Separator(_));
                outer_levels.push(core::mem::replace(&mut level, Visits { is_index, ..Visits::default() }));
            }
            Token::Close => {
                let closed = core::mem::replace(&mut level, outer_levels.pop().unwrap_or_default());
                let repeats = if closed.is_index { closed.variables } else { 0 };
                visits = level.reference.saturating_mul(repeats).saturating_add(closed.total);
                level.variables += closed.variables;
            }
            _ if token == Token::Operator('.') || last == Token::Operator('.') => {}
            _ => {
                level.reference = 0;
                level.variables += usize::from(token == Token::Name);
            }
        }
        level.reference = level.reference.saturating_add(visits);
        level.total = level.total.saturating_add(visits);
        if level.total > limit {
            let message = "a reference has too many variable indexes".to_owned();
            return Err(error_at(file, source.strip_suffix(after).unwrap_or_default(), message));
        }
        (rest, last) = (after, token);
    }
    Ok(())
}

/// Refuses a module whose guards make it too slow to parse: regorus reads the inside of each bracket or brace twice.
pub(super) fn check_guarded(file: &str, source: &str) -> Result<(), RegoError> {
    let (mut rest, mut reads, mut outer_reads, mut weight) = (source, 1u64, Vec::new(), 0u64);
    while let Some((token, after)) = next_token(rest) {
        match token {
            Token::Open(bracket) => {
                outer_reads.push(reads);
                reads = reads.saturating_mul(if bracket == '(' { 1 } else { 2 });
            }
            Token::Close => reads = outer_reads.pop().unwrap_or(1),
            _ => {}
        }
        (rest, weight) = (after, weight.saturating_add(reads));
        if weight > GUARDED_WEIGHT_MAX {
            let message = "an expression is nested too deeply".to_owned();
            return Err(error_at(file, source.strip_suffix(after).unwrap_or_default(), message));
        }
    }
    Ok(())
}

/// The offset of the first keyword `in`, outside comments and strings.
pub(super) fn membership_offset(text: &str) -> Option<usize> {
    let mut tokens = core::iter::successors(next_token(text), |(_, rest)| next_token(rest));
    let (_, rest) = tokens.find(|(token, _)| *token == Token::Membership)?;
    Some(text.strip_suffix(rest)?.strip_suffix("in")?.len())
}

/// The first token, and the text after it.
pub(super) fn next_token(mut text: &str) -> Option<(Token, &str)> {
    text = text.trim_start();
    while text.starts_with('#') {
        text = text.split_once(['\n', '\0'])?.1.trim_start();
    }
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let mut chars = text.chars();
    let token = match chars.next()? {
        c if is_word(c) => {
            let (word, after) = text.split_at(text.find(|c| !is_word(c)).unwrap_or(text.len()));
            let token = match word {
                "in" => Token::Membership,
                _ if word == "_" || c.is_ascii_digit() => Token::Operand,
                _ => Token::Name,
            };
            return Some((token, after));
        }
        quote @ ('"' | '`') => {
            while let Some(c) = chars.next().filter(|c| *c != quote) {
                if c == '\\' && quote == '"' {
                    chars.next();
                }
            }
            Token::Operand
        }
        bracket @ ('(' | '[' | '{') => Token::Open(bracket),
        ')' | ']' | '}' => Token::Close,
        mark @ (',' | ';' | ':') => Token::Separator(mark),
        other => Token::Operator(other),
    };
    Some((token, chars.as_str()))
}

/// The error for the last token of `read`.
fn error_at(file: &str, read: &str, message: String) -> RegoError {
    let number = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
    let (line, column) = (read.lines().count(), read.lines().last().map_or(1, |line| line.chars().count()));
    let hint = Some("assign parts of it to variables or rules".to_owned());
    RegoError { hint, ..RegoError::new(file, number(line), number(column), message) }
}
