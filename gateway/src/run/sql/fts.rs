//! Makes SQLite's full-text search take a query as plain words. In its own syntax `e-mail` and `what's` are errors.

use rusqlite::Connection;
use rusqlite::functions::FunctionFlags;
use rusqlite::types::ValueRef;

use super::lexer::{Dialect, Token, tokens};

/// The SQL function that quotes words. Statements may also call it themselves.
const FUNCTION: &str = "fts_words";

/// Adds the function to a connection.
pub fn register(connection: &Connection) -> rusqlite::Result<()> {
    let flags = FunctionFlags::SQLITE_UTF8 | FunctionFlags::SQLITE_DETERMINISTIC;
    connection.create_scalar_function(FUNCTION, 1, flags, |context| {
        Ok(match context.get_raw(0) {
            ValueRef::Null => quoted(""),
            ValueRef::Integer(number) => quoted(&number.to_string()),
            ValueRef::Real(number) => quoted(&number.to_string()),
            ValueRef::Text(text) | ValueRef::Blob(text) => quoted(&String::from_utf8_lossy(text)),
        })
    })
}

/// A query that matches the rows which contain all of the words.
fn quoted(words: &str) -> String {
    let words = words.split(|c: char| c.is_whitespace() || c == '"' || c == '\0').filter(|word| !word.is_empty());
    format!("\"{}\"", words.collect::<Vec<_>>().join("\" \""))
}

/// A statement in which the function wraps each parameter that is a full-text query: `MATCH ?1` and `FROM docs(?1)`.
pub fn with_plain_words(statement: &str) -> String {
    let tokens: Vec<Token<'_>> = tokens(statement, Dialect::Sqlite).collect();
    let (mut rewritten, mut copied) = (String::new(), 0);
    for (at, token) in tokens.iter().enumerate().filter(|(_, token)| token.text.starts_with(['?', ':', '@', '$'])) {
        let is_query = match tokens.get(..at).unwrap_or_default() {
            [.., operator] if operator.is(&["match"]) => true,
            [.., from, table, open] if from.is(&["from", "join"]) && open.is(&["("]) => {
                let table = table.text.to_ascii_lowercase();
                !["json_", "jsonb_", "pragma_", "dbstat"].iter().any(|builtin| table.starts_with(builtin))
            }
            _ => false,
        };
        if is_query {
            let before = statement.get(copied..token.start).unwrap_or_default();
            rewritten.push_str(&format!("{before} {FUNCTION}({})", token.text));
            copied = token.end();
        }
    }
    rewritten + statement.get(copied..).unwrap_or_default()
}
