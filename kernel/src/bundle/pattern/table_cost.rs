//! The cost of building a pattern's DFA table, in visits to NFA states.
//!
//! The table's size does not limit it, because each transition visits every active NFA state. The library's builder can be neither metered nor
//! interrupted, so this drives its lazy DFA through the same states.

use std::collections::{BTreeMap, BTreeSet};

use regex_automata::hybrid::LazyStateID;
use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson::{NFA, State};
use regex_automata::util::start;

/// With at most this many active states, the budget for tables limits the time as well.
const NARROW_STATES_MAX: usize = 48;
/// A state's byte ranges are searched linearly. This many take as long as a visit.
const RANGES_PER_VISIT: usize = 20;
/// The bytes that the cache takes for each state, apart from its transitions and its NFA states.
const STATE_OVERHEAD_BYTES: usize = 45;
/// One byte for each kind of start state, in the builder's order.
const LOOK_BEHIND: [Option<u8>; 5] = [Some(b' '), Some(b'a'), None, Some(b'\n'), Some(b'\r')];

/// Whether few states can be active at once. States inside a character do not count: each replaces the one for the first byte.
pub(super) fn is_narrow(nfa: &NFA) -> bool {
    let starts_character = |byte: u8| usize::from(!(0x80..0xc0).contains(&byte));
    let active = nfa.states().iter().map(|state| match state {
        State::ByteRange { trans } => starts_character(trans.start),
        State::Sparse(sparse) => sparse.transitions.first().map_or(1, |first| starts_character(first.start)),
        State::Union { alternates } => alternates.len(),
        _ => 1,
    });
    active.sum::<usize>() <= NARROW_STATES_MAX
}

/// The visits until the table is complete or exceeds `bytes_max`. `None` if they exceed `visits_max`.
pub(super) fn visits(nfa: &NFA, bytes_max: usize, visits_max: usize) -> Option<usize> {
    // A cache that is never cleared keeps the states' ids valid.
    let dfa = DFA::builder().configure(DFA::config().cache_capacity(usize::MAX)).build_from_nfa(nfa.clone()).ok()?;
    let row_bytes = size_of::<u32>() << dfa.byte_classes().stride2();
    let mut states =
        States { cache: dfa.create_cache(), row_bytes, sizes: BTreeMap::new(), pending: Vec::new(), size: 0 };
    for byte in LOOK_BEHIND {
        states.enter(|cache| dfa.start_state(cache, &start::Config::new().look_behind(byte)).ok())?;
    }
    let (hidden, weight, mut visits) = (hidden_visits(nfa), weight(nfa), 0);
    while let Some((state, size)) = states.pending.pop() {
        for unit in dfa.byte_classes().representatives(..) {
            let next_size = states.enter(|cache| match unit.as_u8() {
                Some(byte) => dfa.next_state(cache, state, byte).ok(),
                None => dfa.next_eoi_state(cache, state).ok(),
            })?;
            visits += (size + hidden + next_size) * weight;
        }
        if visits > visits_max {
            return None;
        }
        // The sizes include the growth of the cache's scratch space, which the NFA's size limits.
        if states.sizes.len() * row_bytes > bytes_max || states.size > bytes_max + nfa.memory_usage() {
            break;
        }
    }
    Some(visits)
}

/// The DFA states found so far. A state's size is that of its set of NFA states, which take about one byte each.
struct States {
    cache: Cache,
    row_bytes: usize,
    sizes: BTreeMap<LazyStateID, usize>,
    pending: Vec<(LazyStateID, usize)>,
    size: usize,
}

impl States {
    /// Returns the size of the state that `step` reaches.
    fn enter(&mut self, step: impl FnOnce(&mut Cache) -> Option<LazyStateID>) -> Option<usize> {
        let before = self.cache.memory_usage() + self.row_bytes + STATE_OVERHEAD_BYTES;
        let state = step(&mut self.cache)?;
        Some(*self.sizes.entry(state).or_insert_with(|| {
            let size = self.cache.memory_usage().saturating_sub(before);
            self.pending.push((state, size));
            self.size += size;
            size
        }))
    }
}

/// How many visits the slowest state counts for. Ranges beyond ASCII need further states, which limits their repetition.
fn weight(nfa: &NFA) -> usize {
    let ranges = nfa.states().iter().map(|state| match state {
        State::Sparse(sparse) => sparse.transitions.iter().filter(|range| range.start.is_ascii()).count(),
        _ => 0,
    });
    1 + ranges.max().unwrap_or(0) / RANGES_PER_VISIT
}

/// The most visits of one transition that no state's size shows: to duplicate alternatives, and to what follows an assertion such as `\b`.
fn hidden_visits(nfa: &NFA) -> usize {
    let (mut duplicates, mut pending, mut seen) = (0, Vec::new(), BTreeSet::new());
    for state in nfa.states() {
        match state {
            State::Look { next, .. } => pending.push(*next),
            State::Union { alternates } => duplicates += alternates.len() - BTreeSet::from_iter(alternates).len(),
            _ => {}
        }
    }
    while let Some(id) = pending.pop() {
        match seen.insert(id).then(|| nfa.state(id)) {
            Some(State::Union { alternates }) => pending.extend(alternates),
            Some(State::BinaryUnion { alt1, alt2 }) => pending.extend([alt1, alt2]),
            _ => {}
        }
    }
    duplicates + seen.len()
}
