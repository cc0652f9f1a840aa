//! SHA-256 of several texts at once. Each round of a digest waits for the one before it; digests that take turns block by block fill each
//! other's waits, and two take little longer than one. That needs the library's bare compression function, hence the padding here.

use sha2::block_api::compress256;

use super::{Hash, LEAF_PREFIX, NODE_PREFIX};

const BLOCK_BYTES: usize = 64;
/// FIPS 180-4, 5.3.3.
const INITIAL: [u32; 8] =
    [0x6a09_e667, 0xbb67_ae85, 0x3c6e_f372, 0xa54f_f53a, 0x510e_527f, 0x9b05_688c, 0x1f83_d9ab, 0x5be0_cd19];

/// A digest under way.
pub struct Running {
    state: [u32; 8],
    /// Less than a block.
    waiting: Vec<u8>,
    length: u64,
}

impl Default for Running {
    fn default() -> Self {
        Running { state: INITIAL, waiting: Vec::new(), length: 0 }
    }
}

impl Running {
    /// Takes in more of the text.
    pub fn update(&mut self, bytes: &[u8]) {
        let (blocks, rest) = self.complete_block(bytes).as_chunks();
        compress256(&mut self.state, blocks);
        self.waiting.extend_from_slice(rest);
        self.length += bytes.len() as u64;
    }

    /// The digest of all that was taken in.
    pub fn finish(mut self) -> Hash {
        pad(&mut self.waiting, self.length);
        compress256(&mut self.state, self.waiting.as_chunks().0);
        digest(self.state)
    }

    /// Fills a block that is begun; gives the bytes behind it.
    fn complete_block<'a>(&mut self, bytes: &'a [u8]) -> &'a [u8] {
        if self.waiting.is_empty() {
            return bytes;
        }
        let (first, rest) = bytes.split_at(bytes.len().min(BLOCK_BYTES - self.waiting.len()));
        self.waiting.extend_from_slice(first);
        if self.waiting.len() == BLOCK_BYTES {
            compress256(&mut self.state, self.waiting.as_chunks().0);
            self.waiting.clear();
        }
        rest
    }
}

/// A running digest, and the text that it may take in next.
pub type Lane<'a> = (&'a mut Running, &'a [u8]);

/// The [`leaf_hash`](super::leaf_hash) of a leaf. Meanwhile two running digests take in up to about as much; says how much each took.
pub fn leaf_hash_beside(leaf: &[u8], lanes: [Lane<'_>; 2], scratch: &mut Vec<u8>) -> (Hash, [usize; 2]) {
    scratch.clear();
    scratch.push(LEAF_PREFIX);
    scratch.extend_from_slice(leaf);
    pad(scratch, 1 + leaf.len() as u64);
    let (blocks, mut state) = (scratch.as_chunks().0, INITIAL);
    let mut lanes = lanes.map(|(running, text)| {
        let aligned = running.complete_block(text);
        let taken = text.len() - aligned.len() + BLOCK_BYTES * blocks.len().min(aligned.len() / BLOCK_BYTES);
        running.length += taken as u64;
        (&mut running.state, aligned.as_chunks().0.iter(), taken)
    });
    for block in blocks {
        compress256(&mut state, core::slice::from_ref(block));
        for (state, blocks, _) in &mut lanes {
            if let Some(block) = blocks.next() {
                compress256(state, core::slice::from_ref(block));
            }
        }
    }
    (digest(state), lanes.map(|(_, _, taken)| taken))
}

/// The [`node_hash`](super::node_hash) of each pair.
pub fn node_hashes(pairs: &[[Hash; 2]]) -> Vec<Hash> {
    const AT_ONCE: usize = 8;
    let mut padded = vec![NODE_PREFIX; 65];
    pad(&mut padded, 65);
    let mut texts = [[[0; BLOCK_BYTES]; 2]; AT_ONCE];
    texts.iter_mut().for_each(|text| text.as_flattened_mut().copy_from_slice(&padded));
    let mut hashes = Vec::with_capacity(pairs.len());
    for pairs in pairs.chunks(AT_ONCE) {
        for (text, [left, right]) in texts.iter_mut().zip(pairs) {
            let (children, _) = text.as_flattened_mut().split_at_mut(1).1.split_at_mut(64);
            children.copy_from_slice([left.0, right.0].as_flattened());
        }
        let mut states = [INITIAL; AT_ONCE];
        states.iter_mut().zip(&texts).for_each(|(state, [first, _])| compress256(state, core::slice::from_ref(first)));
        states.iter_mut().zip(&texts).for_each(|(state, [_, last])| compress256(state, core::slice::from_ref(last)));
        hashes.extend(states.into_iter().take(pairs.len()).map(digest));
    }
    hashes
}

/// FIPS 180-4, 5.1.1, for the end of a text of `length` bytes.
fn pad(end: &mut Vec<u8>, length: u64) {
    let bits = length.wrapping_mul(8).to_be_bytes();
    end.push(0x80);
    end.resize((end.len() + bits.len()).next_multiple_of(BLOCK_BYTES) - bits.len(), 0);
    end.extend_from_slice(&bits);
}

fn digest(state: [u32; 8]) -> Hash {
    let mut digest = Hash::default();
    digest.0.copy_from_slice(state.map(u32::to_be_bytes).as_flattened());
    digest
}

#[cfg(test)]
mod tests {
    use crate::hash::{leaf_hash, sha256};

    use super::*;

    #[test]
    fn all_digests_are_the_librarys_wherever_the_texts_are_cut() {
        let bytes: Vec<u8> = (0..200).collect();
        for (length, cut) in (0..bytes.len()).flat_map(|length| (0..=length).map(move |cut| (length, cut))) {
            let (own, other, mut running) = (&bytes[..length], &bytes[cut..], Running::default());
            running.update(&own[..cut]);
            let mut second = Running::default();
            let lanes = [(&mut running, &own[cut..]), (&mut second, &bytes[..])];
            let (of_leaf, taken) = leaf_hash_beside(other, lanes, &mut vec![1]);
            running.update(&own[cut + taken[0]..]);
            second.update(&bytes[taken[1]..]);
            assert_eq!(
                [running.finish(), second.finish(), of_leaf],
                [sha256(&[own]), sha256(&[&bytes]), leaf_hash(other)]
            );
        }
    }
}
