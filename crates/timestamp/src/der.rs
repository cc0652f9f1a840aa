//! Helpers for reading ASN.1 values. Each returns `None` for malformed input.

use yasna::{ASN1Result, BERReader};

/// The values in a sequence, a set or a tagged field, each as it is encoded.
pub fn parts(value: &[u8]) -> Option<Vec<Vec<u8>>> {
    read(value, |r| {
        let tag = r.lookahead_tag()?;
        r.read_tagged_implicit(tag, |r| r.collect_sequence_of(|r| r.read_der()))
    })
}

pub fn part(value: &[u8], index: usize) -> Option<Vec<u8>> {
    parts(value)?.into_iter().nth(index)
}

pub fn oid(value: &[u8]) -> Option<Vec<u64>> {
    read(value, |r| r.read_oid()).map(|id| id.components().clone())
}

pub fn octets(value: &[u8]) -> Option<Vec<u8>> {
    read(value, |r| r.read_bytes())
}

pub fn read<'a, T>(value: &'a [u8], with: impl for<'b> FnOnce(BERReader<'a, 'b>) -> ASN1Result<T>) -> Option<T> {
    yasna::parse_ber(value, with).ok()
}
