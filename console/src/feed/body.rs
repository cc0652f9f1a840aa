//! Lenient access to an entry's body: a missing field is empty, so that entries of any kernel version can be read.

use assent_ledger::json::Value;

/// A JSON value that may be absent.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Body<'a>(pub(crate) Option<&'a Value>);

impl<'a> Body<'a> {
    pub(crate) fn get(self, field: &str) -> Body<'a> {
        Body(self.0.and_then(|value| value.get(field)))
    }

    pub(crate) fn text(self, field: &str) -> Option<&'a str> {
        self.get(field).0?.as_str()
    }

    pub(crate) fn owned(self, field: &str) -> Option<String> {
        self.text(field).map(str::to_owned)
    }

    pub(crate) fn flag(self, field: &str) -> bool {
        matches!(self.get(field).0, Some(Value::Bool(true)))
    }

    /// An integer or a decimal string.
    pub(crate) fn number(self, field: &str) -> Option<u64> {
        match self.get(field).0? {
            Value::Int(number) => Some(*number),
            value => value.as_decimal(),
        }
    }

    pub(crate) fn list(self, field: &str) -> impl Iterator<Item = Body<'a>> + use<'a> {
        self.get(field).0.and_then(Value::as_list).unwrap_or_default().iter().map(|item| Body(Some(item)))
    }
}
