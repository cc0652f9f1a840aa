//! SHA-256 digests and the two domain-separated RFC 6962 hashes.

mod turns;

use core::fmt;
use core::str::FromStr;
use std::sync::OnceLock;

use sha2::{Digest, Sha256};

pub(crate) use turns::node_hashes;
pub use turns::{Lane, Running, leaf_hash_beside};

use crate::alphabet::Alphabet;

/// A SHA-256 digest: 32 bytes, shown as 64 lower-case hexadecimal characters.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Hash(pub [u8; 32]);

/// The text was not 64 lower-case hexadecimal characters.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("expected 64 lower-case hexadecimal characters")]
pub struct HashParseError;

impl Hash {
    /// The digest's bytes.
    pub const fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }
}

impl fmt::Display for Hash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex_text(&self.0))
    }
}

impl fmt::Debug for Hash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl FromStr for Hash {
    type Err = HashParseError;

    fn from_str(text: &str) -> Result<Self, HashParseError> {
        hex32(text).map(Hash).ok_or(HashParseError)
    }
}

/// Decodes exactly 32 bytes of lower-case hexadecimal; upper case is refused, so that one digest has one text.
pub fn hex32(text: &str) -> Option<[u8; 32]> {
    hex_fixed(text)
}

/// Decodes exactly `N` bytes of lower-case hexadecimal.
#[inline]
pub fn hex_fixed<const N: usize>(text: &str) -> Option<[u8; N]> {
    let (pairs, rest) = text.as_bytes().as_chunks::<2>();
    if pairs.len() != N || !rest.is_empty() {
        return None;
    }
    let mut out = [0u8; N];
    for (byte, pair) in out.iter_mut().zip(pairs) {
        // Both digits at once: a letter has bit 6 set, and is worth nine more than its low bits.
        let pair = u16::from_le_bytes(*pair);
        let nibbles = (pair & 0x0f0f).wrapping_add(((pair >> 6) & 0x0101).wrapping_mul(9));
        *byte = ((nibbles << 4) | (nibbles >> 8)) as u8;
    }
    const { Alphabet::of([*b"09", *b"af"]) }.spells(text).then_some(out)
}

/// Bytes as lower-case hexadecimal.
pub fn hex_text(bytes: &[u8]) -> String {
    let mut digits = vec![0; 2 * bytes.len()];
    hex_into(bytes, &mut digits);
    // Digits are ASCII.
    String::from_utf8(digits).unwrap_or_default()
}

/// Writes two digits for each byte over the start of `digits`.
pub(crate) fn hex_into(bytes: &[u8], digits: &mut [u8]) {
    let digit = |nibble: u8| nibble.wrapping_add(if nibble < 10 { b'0' } else { b'a' - 10 });
    for (pair, byte) in digits.as_chunks_mut().0.iter_mut().zip(bytes) {
        *pair = [digit(byte >> 4), digit(byte & 0x0f)];
    }
}

/// An implementation of [`sha256`].
pub type Sha256Function = fn(&[&[u8]]) -> Hash;

/// It changes the speed of hashing and no result.
static ACCELERATED: OnceLock<Sha256Function> = OnceLock::new();
/// Shorter inputs do not repay the call into another library.
const ACCELERATED_BYTES_MIN: usize = 512;

/// Makes this process hash long inputs with a faster implementation, unless it already has one. Returns whether the implementation
/// passed a comparison with the portable one; otherwise it is not used.
pub fn accelerate(implementation: Sha256Function) -> bool {
    let sample: [&[u8]; 2] = [b"sample", &[0xa5; ACCELERATED_BYTES_MIN]];
    let is_correct = implementation(&sample) == portable(&sample);
    if is_correct {
        ACCELERATED.get_or_init(|| implementation);
    }
    is_correct
}

/// SHA-256 over the concatenation of `parts`.
pub fn sha256(parts: &[&[u8]]) -> Hash {
    match ACCELERATED.get() {
        Some(accelerated) if parts.iter().any(|part| part.len() >= ACCELERATED_BYTES_MIN) => accelerated(parts),
        _ => portable(parts),
    }
}

fn portable(parts: &[&[u8]]) -> Hash {
    let mut hasher = Sha256::new();
    for part in parts {
        hasher.update(part);
    }
    Hash(hasher.finalize().into())
}

const LEAF_PREFIX: u8 = 0x00;
const NODE_PREFIX: u8 = 0x01;

/// RFC 6962 leaf hash: `SHA-256(0x00 ‖ leaf)`.
pub fn leaf_hash(leaf: &[u8]) -> Hash {
    sha256(&[&[LEAF_PREFIX], leaf])
}

/// RFC 6962 inner node hash: `SHA-256(0x01 ‖ left ‖ right)`.
pub fn node_hash(left: &Hash, right: &Hash) -> Hash {
    let mut block = [NODE_PREFIX; 65];
    let (_, rest) = block.split_at_mut(1);
    let (l, r) = rest.split_at_mut(32);
    l.copy_from_slice(&left.0);
    r.copy_from_slice(&right.0);
    Hash(Sha256::digest(block).into())
}

/// RFC 6962 hash of the empty tree: SHA-256 of nothing.
pub fn empty_root() -> Hash {
    sha256(&[])
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests")]
    use super::*;

    #[test]
    fn known_digests() {
        assert_eq!(empty_root().to_string(), "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
        assert_eq!(leaf_hash(b"").to_string(), "6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d");
    }

    #[test]
    fn every_pair_of_characters_reads_and_writes_as_with_the_hex_crate() {
        for pair in (0..128u8).flat_map(|high| (0..128).map(move |low| [high, low])) {
            let text = core::str::from_utf8(&pair).unwrap();
            let byte = hex::decode(text).ok().filter(|byte| hex::encode(byte) == text);
            assert_eq!(hex_fixed::<1>(text).map(Vec::from), byte, "{text}");
            assert!(byte.is_none_or(|byte| hex_text(&byte) == text));
        }
    }

    #[test]
    fn one_text_per_digest() {
        let h = leaf_hash(b"x");
        assert_eq!(h.to_string().parse::<Hash>().unwrap(), h);
        assert!(h.to_string().to_uppercase().parse::<Hash>().is_err());
        assert!("00".parse::<Hash>().is_err());
    }
}
