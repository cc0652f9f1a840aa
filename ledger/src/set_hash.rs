//! A homomorphic hash of a set of records: LtHash (Bellare and Micciancio; eprint.iacr.org/2019/227) with 1,024 lanes of 16 bits.
//!
//! Adding or removing a record needs only that record, so the set can stay on disk. The result depends on the content alone.

use chacha20::ChaCha20;
use chacha20::cipher::{KeyIvInit, StreamCipher};
use wide::u16x8;

use crate::hash::sha256;

/// Length of a [`SetHash`].
pub const SET_HASH_BYTES: usize = 2_048;

/// The lane-wise sum of its records' expansions. Lanes are little-endian and wrap.
#[derive(Clone, PartialEq, Eq)]
pub struct SetHash(pub Box<[u8; SET_HASH_BYTES]>);

impl Default for SetHash {
    fn default() -> Self {
        SetHash(Box::new([0; SET_HASH_BYTES]))
    }
}

impl core::fmt::Debug for SetHash {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "SetHash({})", sha256(&[self.0.as_slice()]))
    }
}

impl SetHash {
    /// Adds a record. A verifier must reject repeated keys, because 65,536 copies of a record sum to zero.
    pub fn insert(&mut self, key: &[u8], value: &[u8]) {
        self.combine(key, value, |sum, lanes| sum + lanes);
    }

    /// Removes a record that was added.
    pub fn remove(&mut self, key: &[u8], value: &[u8]) {
        self.combine(key, value, |sum, lanes| sum - lanes);
    }

    fn combine(&mut self, key: &[u8], value: &[u8], operation: impl Fn(u16x8, u16x8) -> u16x8) {
        let seed = sha256(&[b"assent set hash/1\n", &(key.len() as u32).to_be_bytes(), key, value]);
        let mut expansion = [0; SET_HASH_BYTES];
        ChaCha20::new(&seed.0.into(), &[0; 12].into()).apply_keystream(&mut expansion);
        let lanes = |bytes: [u8; 16]| wide::bytemuck::cast::<_, u16x8>(u128::from_le_bytes(bytes));
        for (sum, part) in self.0.as_chunks_mut().0.iter_mut().zip(expansion.as_chunks().0) {
            *sum = wide::bytemuck::cast::<_, u128>(operation(lanes(*sum), lanes(*part))).to_le_bytes();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(records: &[(&str, &str)]) -> SetHash {
        let mut sum = SetHash::default();
        records.iter().for_each(|(key, value)| sum.insert(key.as_bytes(), value.as_bytes()));
        sum
    }

    #[test]
    fn the_hash_depends_on_the_content_alone() {
        let mut sum = of(&[("c", "3"), ("a", "1"), ("b", "2")]);
        assert_ne!(sum, of(&[("a", "1"), ("b", "2")]));
        sum.remove(b"c", b"3");
        assert_eq!(sum, of(&[("b", "2"), ("a", "1")]));
        assert_ne!(of(&[("ab", "c")]), of(&[("a", "bc")]));
    }

    #[test]
    fn it_matches_a_value_computed_with_openssl() {
        let expected = "5f774f1656d5f15b0d1d9a16a5cafd98e956d96f8784ccfb4fd614c81bf3fd16";
        assert_eq!(sha256(&[of(&[("a", "1"), ("b", "2")]).0.as_slice()]).to_string(), expected);
    }
}
