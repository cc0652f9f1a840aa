//! Fields of documents that are written without a tree. The caller keeps to the order of the keys.

use super::{write_decimal, write_hex, write_key, write_string};

/// Writes the key of a field that is not the first of its object.
pub fn next_key(key: &str, out: &mut Vec<u8>) {
    out.push(b',');
    write_key(key, out);
}

pub fn text(key: &str, value: &str, out: &mut Vec<u8>) {
    next_key(key, out);
    write_string(value, out);
}

pub fn optional(key: &str, value: Option<&str>, out: &mut Vec<u8>) {
    if let Some(value) = value {
        text(key, value, out);
    }
}

pub fn decimal(key: &str, value: u64, out: &mut Vec<u8>) {
    next_key(key, out);
    out.push(b'"');
    write_decimal(value, out);
    out.push(b'"');
}

pub fn hex(key: &str, value: &[u8], out: &mut Vec<u8>) {
    next_key(key, out);
    quoted_hex(value, out);
}

pub fn quoted_hex(value: &[u8], out: &mut Vec<u8>) {
    out.push(b'"');
    write_hex(value, out);
    out.push(b'"');
}
