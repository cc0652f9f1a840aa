//! The archive objects that hold a base's kernel state: their names, their index and their encryption.
//!
//! The state is divided into parts, each under its own key. The encrypted parts of one retention class are concatenated and cut into
//! objects. The kernel defines a part's content.

use core::fmt;
use core::ops::Range;
use std::collections::BTreeMap;

use crate::hash::{Hash, sha256};
use crate::ids::TreeSize;
use crate::limits::PAYLOAD_BYTES_MAX;
use crate::payload::{self, DataKey, Encrypt, PayloadError};

/// The id of the part with the operator's baseline sources. Every other part has the opaque id of a tenant or of the system.
pub const BASELINE_PART: Hash = Hash([0; 32]);
/// The length of each object of a class except the last.
pub const OBJECT_BYTES: u64 = 2 << 20;
/// The most plain bytes in one chunk.
pub const CHUNK_BYTES_MAX: usize = 256 << 10;
/// The longest part that a reader loads.
pub const PART_BYTES_MAX: u64 = 4 << 30;
/// The longest index: that of about a million tenants.
pub const INDEX_BYTES_MAX: usize = 96 << 20;
const _: () = assert!(CHUNK_BYTES_MAX <= PAYLOAD_BYTES_MAX);

const INDEX_HEADER: &str = "assent base state/1\n";

/// The directory of a base, relative to a ledger's archive or to an export.
pub fn directory(size: TreeSize) -> String {
    format!("bases/{:020}", size.0)
}

/// The path of a base's index.
pub fn index_path(size: TreeSize) -> String {
    format!("{}/state", directory(size))
}

/// The path of one object of a retention class.
pub fn object_path(size: TreeSize, days: u32, number: u64) -> String {
    format!("{}-{days}-{number}", index_path(size))
}

/// The name of a part's key. In a file of payload keys it takes the position of a commitment.
pub fn key_id(state_digest: &Hash, part: &Hash) -> Hash {
    sha256(&[b"assent base key id/1\n", &state_digest.0, &part.0])
}

/// The location of a part among the bytes of its retention class.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PartLocation {
    /// The retention class.
    pub days: u32,
    /// The first byte.
    pub offset: u64,
    /// The number of bytes.
    pub length: u64,
}

impl PartLocation {
    /// The object that has the part's byte `from`, and the part's range in it from there on; `None` at the part's end.
    pub fn piece(&self, size: TreeSize, from: u64) -> Option<(String, Range<u64>)> {
        let left = self.length.checked_sub(from).filter(|left| *left > 0)?;
        let position = self.offset.checked_add(from)?;
        let start = position % OBJECT_BYTES;
        Some((object_path(size, self.days, position / OBJECT_BYTES), start..start + left.min(OBJECT_BYTES - start)))
    }
}

/// The locations of a base's parts, by id. It is not signed: readers check the parts against the seal.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StateIndex(pub BTreeMap<Hash, PartLocation>);

impl StateIndex {
    /// Parses an index; `None` unless the bytes are in canonical form.
    pub fn parse(bytes: &[u8]) -> Option<StateIndex> {
        let text = core::str::from_utf8(bytes).ok()?;
        let part = |line: &str| {
            let [id, days, offset, length] = line.split(' ').collect::<Vec<_>>().try_into().ok()?;
            let (days, offset, length) = (days.parse().ok()?, offset.parse().ok()?, length.parse().ok()?);
            Some((id.parse().ok()?, PartLocation { days, offset, length }))
        };
        let index = StateIndex(text.strip_prefix(INDEX_HEADER)?.lines().map(part).collect::<Option<_>>()?);
        (index.to_string() == text).then_some(index)
    }
}

impl fmt::Display for StateIndex {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(INDEX_HEADER)?;
        self.0.iter().try_for_each(|(id, part)| writeln!(f, "{id} {} {} {}", part.days, part.offset, part.length))
    }
}

/// The key depends on the content, because the payload cipher's nonce is constant.
fn chunk_key(part_key: &[u8; 32], commitment: &Hash) -> DataKey {
    sha256(&[b"assent base chunk key/1\n", part_key, &commitment.0]).0.into()
}

/// Encrypts and frames a part's next chunk, of at most [`CHUNK_BYTES_MAX`] bytes.
pub fn encrypt_chunk(cipher: Encrypt, part_key: &[u8; 32], bytes: &[u8]) -> Vec<u8> {
    let salt = sha256(&[b"assent base salt/1\n", part_key]).0;
    let commitment = payload::commit(&salt, bytes);
    let ciphertext = payload::encrypt_committed(cipher, &chunk_key(part_key, &commitment), &salt, bytes, &commitment);
    let length = u32::try_from(ciphertext.len()).unwrap_or(u32::MAX);
    [commitment.0.as_slice(), &length.to_be_bytes(), &ciphertext].concat()
}

/// Decrypts a part. Missing or reordered chunks show only in the check against the seal.
pub fn decrypt_part(part_key: &[u8; 32], mut chunks: &[u8]) -> Result<Vec<u8>, PayloadError> {
    let mut plain = Vec::with_capacity(chunks.len());
    while !chunks.is_empty() {
        let (commitment, ciphertext, rest) =
            split_chunk(chunks).ok_or(PayloadError::Length { what: "ciphertext", got: chunks.len() })?;
        plain.extend_from_slice(&payload::decrypt(&chunk_key(part_key, &commitment), &commitment, ciphertext)?.bytes);
        chunks = rest;
    }
    Ok(plain)
}

fn split_chunk(bytes: &[u8]) -> Option<(Hash, &[u8], &[u8])> {
    let (commitment, rest) = bytes.split_first_chunk()?;
    let (length, rest) = rest.split_first_chunk()?;
    let (ciphertext, rest) = rest.split_at_checked(usize::try_from(u32::from_be_bytes(*length)).ok()?)?;
    Some((Hash(*commitment), ciphertext, rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_opens_only_unchanged_and_with_its_key() {
        let chunks = [b"one", b"two"].map(|bytes| encrypt_chunk(payload::portable, &[1; 32], bytes)).concat();
        assert_eq!(decrypt_part(&[1; 32], &chunks).unwrap(), b"onetwo");
        assert!(decrypt_part(&[2; 32], &chunks).is_err());
        for at in 0..chunks.len() {
            let mut changed = chunks.clone();
            changed[at] ^= 1;
            assert!(decrypt_part(&[1; 32], &changed).is_err(), "{at}");
        }
    }

    #[test]
    fn a_part_continues_in_the_next_object() {
        let (part, size) = (PartLocation { days: 30, offset: OBJECT_BYTES - 2, length: 5 }, TreeSize(7));
        assert_eq!(part.piece(size, 0), Some((object_path(size, 30, 0), OBJECT_BYTES - 2..OBJECT_BYTES)));
        assert_eq!(part.piece(size, 2), Some(("bases/00000000000000000007/state-30-1".to_owned(), 0..3)));
        assert_eq!([part.piece(size, 5), part.piece(size, u64::MAX)], [None, None]);
        let index = StateIndex([(BASELINE_PART, part)].into());
        assert_eq!(StateIndex::parse(index.to_string().replace(" 30", " 030").as_bytes()), None);
        assert_eq!(StateIndex::parse(index.to_string().as_bytes()), Some(index));
    }
}
