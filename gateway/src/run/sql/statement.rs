//! The outline of a statement: where it ends, and whether it writes.
//!
//! Enforcement does not rest on this outline. A statement that is taken for a read runs in a read-only transaction that is rolled back, and both
//! databases refuse to prepare more than one statement.

use super::lexer::{Dialect, Token, tokens};
use super::limits::{SQLITE_TOKENS_MAX, STATEMENT_BYTES_MAX};

const QUERIES: &[&str] = &["select", "values", "table", "("];
const WRITES: &[&str] = &["insert", "update", "delete", "merge", "replace"];

/// The kind of a statement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A query. It can still call a function that writes.
    Query,
    /// A query whose `WITH` clause writes.
    WritingQuery,
    /// `INSERT`, `UPDATE`, `DELETE`, `MERGE` or `REPLACE`.
    Write,
}

/// One statement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Statement {
    /// Its text, without a final semicolon.
    pub text: String,
    /// Its kind.
    pub kind: Kind,
    /// The length of a `WITH` clause that writes, or 0. PostgreSQL accepts such a clause only at the top level.
    pub writing_with_bytes: usize,
}

impl Statement {
    /// Reads exactly one query or write.
    pub fn parse(text: &str, dialect: Dialect) -> Result<Statement, String> {
        if text.len() > STATEMENT_BYTES_MAX {
            return Err(format!("the statement is longer than {STATEMENT_BYTES_MAX} bytes; pass values as parameters"));
        }
        if text.contains('\0') {
            return Err("the statement contains a NUL character".to_owned());
        }
        let all: Vec<Token<'_>> = tokens(text, dialect).collect();
        let nesting = all.windows(2).filter(|pair| !pair.iter().any(|token| token.is(&[","])));
        if dialect == Dialect::Sqlite && nesting.count() >= SQLITE_TOKENS_MAX {
            return Err(format!(
                "the statement has more than {SQLITE_TOKENS_MAX} tokens, not counting lists; simplify it"
            ));
        }
        let mut statements = all.split(|token| token.is(&[";"])).filter(|tokens| !tokens.is_empty());
        let (Some(tokens @ [first, ..]), None) = (statements.next(), statements.next()) else {
            return Err("send exactly one statement".to_owned());
        };
        let (main, with_writes) = if first.is(&["with"]) { after_with(tokens) } else { (Some(first), false) };
        let (main, kind) = match main {
            Some(main) if main.is(WRITES) => (main, Kind::Write),
            Some(main) if main.is(QUERIES) => (main, if with_writes { Kind::WritingQuery } else { Kind::Query }),
            _ => return Err("the statement must be a query, INSERT, UPDATE, DELETE or MERGE".to_owned()),
        };
        let semicolon = all.iter().find(|token| token.start > first.start && token.is(&[";"]));
        let text = text.get(first.start..semicolon.map_or(text.len(), |token| token.start));
        let text = text.unwrap_or_default().to_owned();
        Ok(Statement { text, kind, writing_with_bytes: if with_writes { main.start - first.start } else { 0 } })
    }
}

/// The first token after a `WITH` clause, and whether the clause writes.
fn after_with<'a>(tokens: &'a [Token<'a>]) -> (Option<&'a Token<'a>>, bool) {
    let (mut depth, mut in_body, mut writes) = (0_usize, false, false);
    for (previous, token) in tokens.iter().zip(tokens.iter().skip(1)) {
        // Most of these keywords can also name a table or a column, so the token before them decides.
        let is_name = previous.is(&["with", "recursive", ",", "by", "set", "cycle", "using"]);
        if token.is(&["("]) {
            if depth == 0 {
                in_body = previous.is(&["as", "materialized"]);
                if previous.is(&[")"]) {
                    return (Some(token), writes);
                }
            }
            depth += 1;
        } else if token.is(&[")"]) {
            depth = depth.saturating_sub(1);
        } else if depth == 0 && !is_name && (token.is(QUERIES) || token.is(WRITES)) {
            return (Some(token), writes);
        } else if depth == 1 && in_body && previous.is(&["(", ")"]) {
            writes |= token.is(&["insert", "update", "delete", "merge"]);
        }
    }
    (None, writes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<Statement, String> {
        Statement::parse(text, Dialect::Postgres)
    }

    #[test]
    fn writes_are_found_inside_and_after_a_with_clause() {
        for (text, kind) in [
            ("(select 1) union (select 2)", Kind::Query),
            ("select 'delete' from t for update", Kind::Query),
            ("with update(delete) as (select replace(a, b, c) from t for update) table update", Kind::Query),
            ("with recursive a as (select 1) cycle update set merge using delete select 1", Kind::Query),
            ("with a as (select 1) (select 2)", Kind::Query),
            ("with a as materialized (DELETE from t returning 1) select 1", Kind::WritingQuery),
            ("with a as (with b as (select 1) delete from t) select 1", Kind::WritingQuery),
            ("with a as (select 1), b as (select 2) update t set c = 1", Kind::Write),
            ("/* select */ insert into t select 1", Kind::Write),
        ] {
            assert_eq!(parse(text).unwrap().kind, kind, "{text}");
        }
        let statement = parse(" with a as (delete from t) select ';'; -- done").unwrap();
        let parts = statement.text.split_at(statement.writing_with_bytes);
        assert_eq!(parts, ("with a as (delete from t) ", "select ';'"));
    }

    #[test]
    fn anything_but_one_statement_of_bounded_length_is_refused() {
        let long = format!("select 1{}", "+1".repeat(5 * STATEMENT_BYTES_MAX));
        for text in ["", ";", "select 1; select 2", "commit", "copy t to stdout", "with", "select 1\0", &long] {
            assert!(parse(text).is_err(), "{text:.20}");
        }
        assert!(parse(&"(".repeat(STATEMENT_BYTES_MAX)).is_ok());
    }
}
