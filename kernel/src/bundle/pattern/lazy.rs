//! A DFA that is built during one search, for patterns without a table. Kernel version 13 uses it for long texts.
//!
//! Ordinary text takes few distinct transitions. A known one costs as much as a table's, and a new one pays for its NFA states, so a
//! hostile text still exhausts the budget. Nothing is kept between searches.

use std::collections::BTreeMap;

use regex_automata::nfa::thompson::NFA;
use regex_automata::util::primitives::StateID;

use super::walk::{Closure, Unpaid, Walk, spend};

/// Shorter texts repeat too few transitions to repay the states.
pub(super) const TEXT_BYTES_MIN: usize = 256;
/// The DFA is cleared at this many states, which bounds its table at 2 MiB.
const STATES_MAX: usize = 4_096;
/// Bytes that are paid for together.
const CHUNK_BYTES: usize = 64;
/// Units for looking up the state to which a new transition leads, and for each of its NFA states.
const LOOKUP_UNITS: usize = 8;
const UNITS_PER_TARGET: usize = 2;
/// Units for allocating a state.
const STATE_UNITS: usize = 48;
const UNKNOWN: u16 = u16::MAX;

const _: () = assert!(STATES_MAX < UNKNOWN as usize);

/// The kind of the previous byte. With the next byte it decides every assertion, because word boundaries are ASCII.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Previous {
    Start,
    LineFeed,
    CarriageReturn,
    Word,
    Other,
}

impl Previous {
    fn of(byte: u8, nfa: &NFA) -> Previous {
        match byte {
            _ if nfa.look_set_any().is_empty() => Previous::Start,
            b'\n' => Previous::LineFeed,
            b'\r' => Previous::CarriageReturn,
            _ if byte == b'_' || byte.is_ascii_alphanumeric() => Previous::Word,
            _ => Previous::Other,
        }
    }
}

#[derive(Default)]
struct Dfa {
    numbers: BTreeMap<(Previous, Vec<StateID>), u16>,
    /// Each state's NFA states.
    targets: Vec<Vec<StateID>>,
    /// A row for each state, with a column for each class of bytes.
    transitions: Vec<u16>,
}

impl Dfa {
    /// The number of a state, which is added if it is new.
    fn state(
        &mut self,
        key: (Previous, Vec<StateID>),
        columns: usize,
        pay: &mut impl FnMut(usize) -> bool,
    ) -> Result<u16, Unpaid> {
        spend(pay, LOOKUP_UNITS + UNITS_PER_TARGET * key.1.len())?;
        if let Some(known) = self.numbers.get(&key) {
            return Ok(*known);
        }
        spend(pay, STATE_UNITS)?;
        let number = u16::try_from(self.targets.len()).map_err(|_| Unpaid)?;
        self.targets.push(key.1.clone());
        self.transitions.resize(self.targets.len() * columns, UNKNOWN);
        self.numbers.insert(key, number);
        Ok(number)
    }

    fn targets(&self, state: u16) -> &[StateID] {
        self.targets.get(usize::from(state)).map_or(&[], Vec::as_slice)
    }
}

/// Whether the automaton finds a match anywhere in the text. One unit pays for `bytes_per_unit` known transitions.
pub(super) fn finds(
    nfa: &NFA,
    text: &[u8],
    bytes_per_unit: usize,
    pay: &mut impl FnMut(usize) -> bool,
) -> Result<bool, Unpaid> {
    let (mut walk, mut closure, mut dfa) = (Walk::new(nfa, text, pay)?, Closure::default(), Dfa::default());
    let (classes, columns) = (nfa.byte_classes(), nfa.byte_classes().alphabet_len());
    let mut state = dfa.state((Previous::Start, vec![nfa.start_unanchored()]), columns, pay)?;
    for (number, chunk) in text.chunks(CHUNK_BYTES).enumerate() {
        spend(pay, chunk.len().div_ceil(bytes_per_unit))?;
        for (at, &byte) in (number * CHUNK_BYTES..).zip(chunk) {
            let slot = usize::from(state) * columns + usize::from(classes.get(byte));
            if let Some(known) = dfa.transitions.get(slot).filter(|next| **next != UNKNOWN) {
                state = *known;
                continue;
            }
            if walk.matches_at(at, dfa.targets(state), &mut closure, pay)? {
                return Ok(true);
            }
            let targets = walk.targets_after(&closure, byte);
            if targets.is_empty() {
                return Ok(false);
            }
            let is_full = dfa.targets.len() >= STATES_MAX;
            if is_full {
                dfa = Dfa::default();
            }
            state = dfa.state((Previous::of(byte, nfa), targets), columns, pay)?;
            if let Some(next) = dfa.transitions.get_mut(slot).filter(|_| !is_full) {
                *next = state;
            }
        }
    }
    walk.matches_at(text.len(), dfa.targets(state), &mut closure, pay)
}
