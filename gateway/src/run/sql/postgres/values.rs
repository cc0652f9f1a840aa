//! Converts arguments to PostgreSQL parameters, and cells to JSON. Both travel as text, so that numbers keep their digits.

use std::error::Error;

use assent_sdk::json::{self, TokenKind};
use bytes::BytesMut;
use tokio_postgres::Row;
use tokio_postgres::types::{Format, IsNull, Kind, ToSql, Type, to_sql_checked};

use crate::arguments::Argument;
use crate::run::content::text_or_base64;

/// A parameter in the input syntax of its type.
#[derive(Debug, PartialEq, Eq)]
pub struct Parameter(Option<String>);

impl Parameter {
    /// A list becomes an array where the statement takes one, and JSON elsewhere. A string is passed unchanged.
    pub fn new(value: &Argument, kind: &Type) -> Parameter {
        Parameter(match (value, base(kind).kind()) {
            (Argument::Null, _) => None,
            (Argument::List(items), Kind::Array(element)) => Some(array(items, base(element))),
            _ => Some(value.scalar().unwrap_or_else(|| value.to_json())),
        })
    }
}

/// The type beneath any domains.
fn base(mut kind: &Type) -> &Type {
    while let Kind::Domain(inner) = kind.kind() {
        kind = inner;
    }
    kind
}

fn array(items: &[Argument], element: &Type) -> String {
    let is_json = [Type::JSON, Type::JSONB].contains(element);
    let items = items.iter().map(|item| match item {
        Argument::Null => "NULL".to_owned(),
        Argument::List(inner) if !is_json => array(inner, element),
        _ => {
            let text = item.scalar().filter(|_| !is_json).unwrap_or_else(|| item.to_json());
            format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
        }
    });
    format!("{{{}}}", items.collect::<Vec<_>>().join(if *element == Type::BOX { ";" } else { "," }))
}

impl ToSql for Parameter {
    fn to_sql(&self, _: &Type, out: &mut BytesMut) -> Result<IsNull, Box<dyn Error + Sync + Send>> {
        let Some(text) = &self.0 else { return Ok(IsNull::Yes) };
        out.extend_from_slice(text.as_bytes());
        Ok(IsNull::No)
    }

    fn accepts(_: &Type) -> bool {
        true
    }

    fn encode_format(&self, _: &Type) -> Format {
        Format::Text
    }

    to_sql_checked!();
}

/// The expression that selects a column for [`cell`].
pub fn select(column: &str, kind: &Type) -> String {
    if *kind == Type::BYTEA { column.to_owned() } else { format!("pg_catalog.to_json({column})::pg_catalog.text") }
}

/// A cell as JSON. Bytes become text or base64: redaction cannot read PostgreSQL's hexadecimal form.
pub fn cell(row: &Row, at: usize, kind: &Type) -> Result<String, tokio_postgres::Error> {
    let rendered = |bytes: &[u8]| text_or_base64(bytes).get().to_owned();
    let cell = match kind.kind() {
        _ if *kind == Type::BYTEA => row.try_get::<_, Option<&[u8]>>(at)?.map(rendered),
        Kind::Array(element) if *base(element) == Type::BYTEA => row.try_get::<_, Option<&str>>(at)?.map(|array| {
            json::rewrite(array, |token| {
                let text = (token.kind == TokenKind::String).then(|| token.string())?;
                Some(rendered(&hex::decode(text.strip_prefix("\\x")?).ok()?))
            })
        }),
        _ => row.try_get(at)?,
    };
    Ok(cell.unwrap_or_else(|| "null".to_owned()))
}
