//! A pattern's table in a fraction of the memory that the library needs.
//!
//! `\w` covers all of Unicode, which takes about 300 states, and the library gives each of them 128 transitions of four bytes. Nearly all of
//! these states are inside a character, where only one of 64 continuation bytes can follow, because the text is valid UTF-8. A packed table has
//! only those transitions, in two bytes each, and no states after the first match.

use std::collections::VecDeque;

use regex_automata::Input;
use regex_automata::dfa::{Automaton as _, dense};
use regex_automata::util::primitives::StateID;

/// The library's table.
pub(super) type Dense = dense::DFA<Vec<u32>>;

/// A row's number is its offset divided by this, so that two bytes can address the largest table.
const ROW_ALIGNMENT: usize = 2;
/// The two results. They take the numbers before the first row.
const NO_MATCH: u16 = 0;
const MATCH: u16 = 1;
/// Most bytes of a character in UTF-8.
const CHARACTER_BYTES_MAX: usize = 4;

/// A deterministic automaton that tells whether valid UTF-8 contains a match.
pub(super) struct PackedTable {
    /// Each byte's column. Continuation bytes and the other bytes are numbered separately, because no row has both.
    columns: [u8; 256],
    /// The rows of transitions. Between characters, column 0 is the end of the text.
    rows: Box<[u16]>,
    start: u16,
}

impl PackedTable {
    /// Packs a table, unless that saves less than half of its memory.
    pub(super) fn of(dense: &Dense) -> Option<PackedTable> {
        let mut columns = [0; 256];
        let first_bytes = number_columns(dense, (0..=0x7f).chain(0xc2..=0xf4), 1, &mut columns)?;
        let continuations = number_columns(dense, 0x80..=0xbf, 0, &mut columns)?;
        let widths = [first_bytes.len() + 1, continuations.len()].map(|width| width.next_multiple_of(ROW_ALIGNMENT));
        let mut rows = vec![NO_MATCH; (usize::from(MATCH) + 1) * ROW_ALIGNMENT];
        let numbers = vec![None; (dense.memory_usage() / size_of::<u32>() / dense.stride() + 1) * CHARACTER_BYTES_MAX];
        let mut reached = Reached { dense, widths, numbers, queue: VecDeque::new(), length: rows.len() };
        let start = reached.row(dense.start_state_forward(&Input::new("")).ok()?, 0)?;
        while let Some((state, pending)) = reached.queue.pop_front() {
            if pending == 0 {
                rows.push(if dense.is_match_state(dense.next_eoi_state(state)) { MATCH } else { NO_MATCH });
            }
            for byte in if pending == 0 { &first_bytes } else { &continuations } {
                let pending = pending.checked_sub(1).unwrap_or_else(|| continuations_after(*byte));
                rows.push(reached.row(dense.next_state(state, *byte), pending)?);
            }
            rows.resize(rows.len().next_multiple_of(ROW_ALIGNMENT), NO_MATCH);
        }
        Some(PackedTable { columns, rows: rows.into(), start })
    }

    /// Bytes in memory.
    pub(super) fn bytes(&self) -> usize {
        size_of::<Self>() + size_of_val(&*self.rows)
    }

    /// Whether there is a match in the text. Every transition exists, so the result is never `None`.
    pub(super) fn finds(&self, text: &str) -> Option<bool> {
        let next =
            |row: u16, column: u8| self.rows.get(usize::from(row) * ROW_ALIGNMENT + usize::from(column)).copied();
        let mut row = self.start;
        for byte in text.bytes() {
            if row <= MATCH {
                break;
            }
            row = next(row, *self.columns.get(usize::from(byte))?)?;
        }
        Some(if row <= MATCH { row } else { next(row, 0)? } == MATCH)
    }
}

/// Gives one column, counted from `first`, to each run of bytes that the automaton treats alike. Returns one byte of each column.
fn number_columns(dense: &Dense, bytes: impl Iterator<Item = u8>, first: u8, columns: &mut [u8]) -> Option<Vec<u8>> {
    let kind = |byte: u8| (dense.byte_classes().get(byte), continuations_after(byte));
    let mut samples: Vec<u8> = Vec::new();
    for byte in bytes {
        if samples.last().is_none_or(|last| kind(*last) != kind(byte)) {
            samples.push(byte);
        }
        *columns.get_mut(usize::from(byte))? = first.checked_add(u8::try_from(samples.len() - 1).ok()?)?;
    }
    Some(samples)
}

/// How many continuation bytes follow a character's first byte.
const fn continuations_after(byte: u8) -> usize {
    (byte.leading_ones() as usize).saturating_sub(1)
}

/// The rows found so far. A row is a state of the library's table with the number of bytes that the current character still lacks.
struct Reached<'a> {
    dense: &'a Dense,
    /// Of a row between characters, and of a row inside a character.
    widths: [usize; 2],
    numbers: Vec<Option<u16>>,
    /// Rows that have a number and are not written yet, in the order of their numbers.
    queue: VecDeque<(StateID, usize)>,
    /// Transitions of all rows that have a number.
    length: usize,
}

impl Reached<'_> {
    /// The number of a row; `None` when the table gets too large.
    fn row(&mut self, state: StateID, pending: usize) -> Option<u16> {
        if self.dense.is_special_state(state) {
            if self.dense.is_match_state(state) {
                return Some(MATCH);
            } else if self.dense.is_dead_state(state) {
                return Some(NO_MATCH);
            } else if self.dense.is_quit_state(state) {
                return None;
            }
        }
        let number =
            self.numbers.get_mut((state.as_usize() >> self.dense.stride2()) * CHARACTER_BYTES_MAX + pending)?;
        if number.is_none() {
            *number = Some(u16::try_from(self.length / ROW_ALIGNMENT).ok()?);
            let [between, inside] = self.widths;
            self.length += if pending == 0 { between } else { inside };
            self.queue.push_back((state, pending));
        }
        number.filter(|_| self.length * size_of::<u16>() <= self.dense.memory_usage() / 2)
    }
}
