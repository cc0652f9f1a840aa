//! Characters that are invisible, look like a space, or change the direction of text.
//!
//! The table is written out because the standard library's Unicode data changes with the compiler. Frozen: evidence pages depend on it.

/// Whether a character has to be shown by its code point: controls, format characters, default-ignorable code points, spaces other than
/// U+0020, private-use characters and noncharacters.
pub const fn is_hidden(c: char) -> bool {
    let code = c as u32;
    code & 0xfffe == 0xfffe
        || matches!(
            code,
            0..=0x1f
                | 0x7f..=0xa0
                | 0xad
                | 0x34f
                | 0x600..=0x605
                | 0x61c
                | 0x6dd
                | 0x70f
                | 0x890..=0x891
                | 0x8e2
                | 0x115f..=0x1160
                | 0x1680
                | 0x17b4..=0x17b5
                | 0x180b..=0x180f
                | 0x2000..=0x200f
                | 0x2028..=0x202f
                | 0x205f..=0x206f
                | 0x2800
                | 0x3000
                | 0x3164
                | 0xe000..=0xf8ff
                | 0xfdd0..=0xfdef
                | 0xfe00..=0xfe0f
                | 0xfeff
                | 0xffa0
                | 0xfff0..=0xfffd
                | 0x110bd
                | 0x110cd
                | 0x13430..=0x1343f
                | 0x16fe4
                | 0x1bca0..=0x1bca3
                | 0x1d159
                | 0x1d173..=0x1d17a
                | 0xe0000..
        )
}
