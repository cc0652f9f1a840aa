//! JSON on its way from a typed value into a leaf: keys, texts and digests stay where they are until they are written.

use super::field::quoted_hex;
use super::write::{write_list, write_object};
use super::{JsonError, Value, write_decimal, write_string};

/// A value that writes the same bytes as the [`Value`] that it converts to.
#[derive(Debug, Clone)]
pub enum Borrowed<'a> {
    /// A value that has nothing to borrow.
    Owned(Value),
    /// A string.
    Text(&'a str),
    /// Bytes as lower-case hexadecimal.
    Hex(&'a [u8]),
    /// A 64-bit number as a decimal string.
    Decimal(u64),
    /// A list.
    List(Vec<Borrowed<'a>>),
    /// An object; [`Borrowed::object`] makes one.
    Object(SortedFields<'a>),
}

/// Fields in the order of their keys, each key once.
#[derive(Debug, Clone)]
pub struct SortedFields<'a>(Vec<(&'static str, Borrowed<'a>)>);

impl<'a> Borrowed<'a> {
    /// An object from its fields in any order; of two with the same key the later one wins.
    pub fn object(mut fields: Vec<(&'static str, Borrowed<'a>)>) -> Self {
        // Most bodies declare their fields in order, and most keys differ in their first byte.
        if !fields.is_sorted_by(|a, b| a.0.bytes().lt(b.0.bytes())) {
            fields.reverse();
            fields.sort_by_key(|(key, _)| *key);
            fields.dedup_by_key(|(key, _)| *key);
        }
        Borrowed::Object(SortedFields(fields))
    }

    /// A boolean, a small integer, or a text that is made for this.
    pub fn owned(value: impl Into<Value>) -> Self {
        Borrowed::Owned(value.into())
    }

    pub(crate) const fn is_object(&self) -> bool {
        matches!(self, Borrowed::Object(_) | Borrowed::Owned(Value::Map(_)))
    }

    /// Writes below `depth` containers that are open already.
    pub(crate) fn write_nested(&self, out: &mut Vec<u8>, depth: usize) -> Result<(), JsonError> {
        match self {
            Borrowed::Owned(value) => value.write_nested(out, depth)?,
            Borrowed::Text(text) => write_string(text, out),
            Borrowed::Hex(bytes) => quoted_hex(bytes, out),
            Borrowed::Decimal(number) => {
                out.push(b'"');
                write_decimal(*number, out);
                out.push(b'"');
            }
            Borrowed::List(items) => write_list(items, Self::write_nested, out, depth)?,
            Borrowed::Object(fields) => {
                write_object(fields.0.iter().map(|(key, value)| (*key, value)), Self::write_nested, out, depth)?;
            }
        }
        Ok(())
    }
}

impl From<Borrowed<'_>> for Value {
    fn from(borrowed: Borrowed<'_>) -> Value {
        match borrowed {
            Borrowed::Owned(value) => value,
            Borrowed::Text(text) => Value::str(text),
            Borrowed::Hex(bytes) => Value::hex(bytes),
            Borrowed::Decimal(number) => Value::decimal(number),
            Borrowed::List(items) => Value::list(items),
            Borrowed::Object(fields) => Value::map(fields.0.into_iter().map(|(key, value)| (key, value.into()))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Borrowed::*;
    use super::*;

    #[test]
    fn it_writes_what_its_value_writes() {
        let list = List(vec![Hex(&[1, 0xab]), Decimal(u64::MAX), Borrowed::owned(7), Borrowed::object(Vec::new())]);
        let object = Borrowed::object(vec![("b", Text("lost")), ("ab", list), ("b", Text("\"\n")), ("a", Text(""))]);
        let mut written = Vec::new();
        assert_eq!(object.write_nested(&mut written, 0), Ok(()));
        assert_eq!(written, br#"{"a":"","ab":["01ab","18446744073709551615",7,{}],"b":"\"\n"}"#);
        assert_eq!(Value::from(object).to_bytes(), Ok(written));
    }
}
