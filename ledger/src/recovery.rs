//! The statement with which the root key registers an operator.

use crate::hash::Hash;
use crate::ids::{Origin, Time};

/// The text that the root key signs; `expires` is written in microseconds since 1970.
pub fn operator_text(origin: &Origin, name: &str, token_hash: &Hash, expires: Time) -> String {
    format!("assent/operator/1\n{origin}\n{name}\n{token_hash}\n{}\n", expires.0)
}
