//! Sets of bytes that texts are checked against, sixteen bytes at a time.

use wide::u8x16;

const BLOCK: usize = 16;

/// The bytes of some ranges, or all others. Make it a constant.
pub struct Alphabet<const N: usize> {
    ranges: [[u8; 2]; N],
    within: bool,
    /// The same by byte, for less than a block.
    table: [bool; 256],
}

impl<const N: usize> Alphabet<N> {
    /// Each range is its first and its last byte.
    pub const fn of(ranges: [[u8; 2]; N]) -> Self {
        Self::new(ranges, true)
    }

    /// All bytes but these.
    pub const fn without(ranges: [[u8; 2]; N]) -> Self {
        Self::new(ranges, false)
    }

    #[allow(clippy::indexing_slicing, reason = "a constant function has no iterators")]
    const fn new(ranges: [[u8; 2]; N], within: bool) -> Self {
        let (mut table, mut at) = ([!within; 256], 0);
        while at < 256 * N {
            let (byte, [first, last]) = (at / N, ranges[at % N]);
            if first as usize <= byte && byte <= last as usize {
                table[byte] = within;
            }
            at += 1;
        }
        Alphabet { ranges, within, table }
    }

    /// How many bytes at the start are of the alphabet.
    #[inline(always)]
    pub fn prefix(&self, bytes: &[u8]) -> usize {
        // No length wraps: this spares the checks.
        let (mut length, (blocks, rest)) = (0usize, bytes.as_chunks());
        for block in blocks {
            let others = self.others(block);
            if others != 0 {
                return length.wrapping_add(others.trailing_zeros() as usize);
            }
            length = length.wrapping_add(BLOCK);
        }
        length + rest.iter().take_while(|byte| self.has(**byte)).count()
    }

    /// Whether all bytes of a text are.
    #[inline(always)]
    pub fn spells(&self, text: &str) -> bool {
        let Some(last) = text.as_bytes().last_chunk() else { return text.bytes().all(|byte| self.has(byte)) };
        let mut others = self.others(last);
        for block in text.as_bytes().as_chunks().0 {
            others |= self.others(block);
        }
        others == 0
    }

    #[inline(always)]
    fn has(&self, byte: u8) -> bool {
        self.table.get(usize::from(byte)) == Some(&true)
    }

    /// A bit for each byte that is not of the alphabet, the first byte lowest.
    #[inline(always)]
    fn others(&self, block: &[u8; BLOCK]) -> u16 {
        let (block, mut inside) = (u8x16::from_array(*block), u8x16::splat(0));
        for [first, last] in &self.ranges {
            inside |= if first == last {
                block.simd_eq(u8x16::splat(*first))
            } else {
                let offset = block - u8x16::splat(*first);
                offset.min(u8x16::splat(last - first)).simd_eq(offset)
            };
        }
        let inside = inside.to_bitmask() as u16;
        if self.within { !inside } else { inside }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stranger_is_found_at_every_place_of_every_length() {
        let (letters, no_strangers) = (Alphabet::of([*b"az"]), Alphabet::without([*b"``", [b'{', 0xff]]));
        for length in 0..3 * BLOCK + 2 {
            for (at, stranger) in (0..=length).flat_map(|at| ["", "`", "{", "á"].map(|stranger| (at, stranger))) {
                let text = "a".repeat(at) + stranger + &"z".repeat(length - at);
                let expected = if stranger.is_empty() { (length, true) } else { (at, false) };
                assert_eq!((letters.prefix(text.as_bytes()), letters.spells(&text)), expected);
                assert_eq!((no_strangers.prefix(text.as_bytes()), no_strangers.spells(&text)), expected);
            }
        }
    }
}
