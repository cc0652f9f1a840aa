//! Metered NFA simulation, for patterns whose deterministic automaton would be too large.
//!
//! Each byte costs units for every place (NFA state) at which the automaton can be, so a pattern with thousands of places uses up its
//! budget instead of everybody's time. Steps that repeat within a text come from a cache, and cost the same units.

use core::cell::Cell;

use regex_automata::nfa::thompson::{NFA, State};
use regex_automata::util::look::Look;
use regex_automata::util::primitives::StateID;

/// Units that visiting one place costs.
const UNITS_PER_PLACE: usize = 4;
/// Ranges of bytes that are looked through at the price of one place.
const RANGES_PER_PLACE: usize = 4;
/// Places of a table that are cleared for one unit.
const PLACES_PER_UNIT: usize = 4;
/// Bytes of text for each cached closure, so that a cache without hits adds little to the paid work.
const BYTES_PER_CLOSURE: usize = 16;
/// Limit on the cached closures of one search.
const CLOSURES_MAX: usize = 32;

/// The budget did not suffice.
pub(super) struct Unpaid;

/// Whether the automaton finds a match anywhere in the text. `pay` takes the units of each portion of work.
pub(super) fn finds(nfa: &NFA, text: &[u8], pay: &mut impl FnMut(usize) -> bool) -> Result<bool, Unpaid> {
    finds_caching(nfa, text, (text.len() / BYTES_PER_CLOSURE).min(CLOSURES_MAX), pay)
}

/// The same with a cache of `capacity` closures, which affects neither the result nor the payments.
pub(super) fn finds_caching(
    nfa: &NFA,
    text: &[u8],
    capacity: usize,
    pay: &mut impl FnMut(usize) -> bool,
) -> Result<bool, Unpaid> {
    let mut walk = Walk::new(nfa, text, pay)?;
    if capacity > 0
        && let Some(found) = walk.run_cached(capacity, pay)?
    {
        return Ok(found);
    }
    let mut closure = Closure::default();
    loop {
        walk.enter(&mut closure);
        let Some(byte) = walk.read(&closure, pay)? else { return Ok(closure.is_match) };
        walk.leave(&closure, byte);
    }
}

pub(super) fn spend(pay: &mut impl FnMut(usize) -> bool, units: usize) -> Result<(), Unpaid> {
    if pay(units) { Ok(()) } else { Err(Unpaid) }
}

/// The places that are reachable from some targets without reading a byte.
#[derive(Default)]
pub(super) struct Closure {
    /// Those from which a byte leads on.
    places: Vec<StateID>,
    /// The assertions on the way, such as `\b`, with their results. The closure is the same wherever these are.
    assertions: Vec<(Look, bool)>,
    /// The cost of entering and leaving all of the places.
    units: usize,
    is_match: bool,
}

/// A list of targets and its closures, each with the index of the cache entry to which a byte leads.
struct CacheEntry {
    targets: Vec<StateID>,
    closures: Vec<(Closure, [Cell<Option<u8>>; 256])>,
}

pub(super) struct Walk<'a> {
    nfa: &'a NFA,
    text: &'a [u8],
    /// The offset of the next byte.
    at: usize,
    /// The places to enter before that byte.
    targets: Vec<StateID>,
    /// Scratch space of [`Walk::enter`]: one set, as a table and as a list.
    is_entered: Vec<bool>,
    entered: Vec<StateID>,
}

impl<'a> Walk<'a> {
    /// A walk at the start of the text.
    pub(super) fn new(nfa: &'a NFA, text: &'a [u8], pay: &mut impl FnMut(usize) -> bool) -> Result<Walk<'a>, Unpaid> {
        let count = nfa.states().len();
        spend(pay, count / PLACES_PER_UNIT)?;
        let targets = vec![nfa.start_unanchored()];
        Ok(Walk { nfa, text, at: 0, targets, is_entered: vec![false; count], entered: Vec::new() })
    }

    /// Overwrites `closure` with that of `targets` at an offset, pays for it, and returns whether it contains a match.
    pub(super) fn matches_at(
        &mut self,
        at: usize,
        targets: &[StateID],
        closure: &mut Closure,
        pay: &mut impl FnMut(usize) -> bool,
    ) -> Result<bool, Unpaid> {
        self.at = at;
        targets.clone_into(&mut self.targets);
        self.enter(closure);
        spend(pay, closure.units).map(|()| closure.is_match)
    }

    /// The sorted set of targets to which a byte leads.
    pub(super) fn targets_after(&mut self, closure: &Closure, byte: u8) -> Vec<StateID> {
        self.leave(closure, byte);
        self.targets.sort_unstable();
        self.targets.dedup();
        self.targets.clone()
    }

    /// Runs to the result, or until the cache is full, from where the walk can continue.
    fn run_cached(&mut self, mut capacity: usize, pay: &mut impl FnMut(usize) -> bool) -> Result<Option<bool>, Unpaid> {
        let (mut cache, mut index) = (Vec::new(), 0);
        loop {
            let Some(entry) = cache.get(index) else {
                cache.push(CacheEntry { targets: self.targets.clone(), closures: Vec::with_capacity(1) });
                continue;
            };
            let CacheEntry { targets, closures } = entry;
            let applies = |closure: &Closure| closure.assertions.iter().all(|(look, held)| self.holds(*look) == *held);
            let Some((closure, next)) = closures.iter().find(|(closure, _)| applies(closure)) else {
                self.targets.clone_from(targets);
                let Some(entry) = cache.get_mut(index).filter(|_| capacity > 0) else { return Ok(None) };
                let mut closure = Closure::default();
                self.enter(&mut closure);
                entry.closures.push((closure, [const { Cell::new(None) }; 256]));
                capacity -= 1;
                continue;
            };
            let Some(byte) = self.read(closure, pay)? else { return Ok(Some(closure.is_match)) };
            let next = next.get(usize::from(byte));
            if let Some(known) = next.and_then(Cell::get) {
                index = usize::from(known);
                continue;
            }
            self.leave(closure, byte);
            index = cache.iter().position(|entry| entry.targets == self.targets).unwrap_or(cache.len());
            if let Some(next) = next {
                next.set(u8::try_from(index).ok());
            }
        }
    }

    /// Pays for a closure and consumes the next byte. `None` at a match or at the end of the text.
    fn read(&mut self, closure: &Closure, pay: &mut impl FnMut(usize) -> bool) -> Result<Option<u8>, Unpaid> {
        spend(pay, closure.units)?;
        let byte = self.text.get(self.at).filter(|_| !closure.is_match);
        self.at += 1;
        Ok(byte.copied())
    }

    /// Sets the targets to which a byte leads.
    fn leave(&mut self, closure: &Closure, byte: u8) {
        self.targets.clear();
        self.targets.extend(closure.places.iter().filter_map(|place| match self.nfa.state(*place) {
            State::ByteRange { trans } => trans.matches_byte(byte).then_some(trans.next),
            State::Sparse(sparse) => sparse.matches_byte(byte),
            State::Dense(dense) => dense.matches_byte(byte),
            _ => None,
        }));
        // They are entered from the end. Keeping their order lets a repeated step find its cache entry.
        self.targets.reverse();
    }

    /// Consumes the targets and overwrites `closure` with theirs.
    fn enter(&mut self, closure: &mut Closure) {
        closure.places.clear();
        closure.assertions.clear();
        (closure.units, closure.is_match) = (0, false);
        while let Some(place) = self.targets.pop() {
            let Some(is_entered @ false) = self.is_entered.get_mut(place.as_usize()) else { continue };
            *is_entered = true;
            self.entered.push(place);
            closure.units += UNITS_PER_PLACE;
            match self.nfa.state(place) {
                State::ByteRange { .. } | State::Dense(_) => closure.places.push(place),
                State::Sparse(sparse) => {
                    closure.units += UNITS_PER_PLACE * (sparse.transitions.len() / RANGES_PER_PLACE);
                    closure.places.push(place);
                }
                State::Look { look, next } => {
                    let holds = self.holds(*look);
                    if !closure.assertions.contains(&(*look, holds)) {
                        closure.assertions.push((*look, holds));
                    }
                    self.targets.extend(holds.then_some(*next));
                }
                State::Union { alternates } => self.targets.extend(alternates.iter().rev()),
                State::BinaryUnion { alt1, alt2 } => self.targets.extend([*alt2, *alt1]),
                State::Capture { next, .. } => self.targets.push(*next),
                State::Fail => {}
                State::Match { .. } => closure.is_match = true,
            }
        }
        for place in self.entered.drain(..) {
            if let Some(is_entered) = self.is_entered.get_mut(place.as_usize()) {
                *is_entered = false;
            }
        }
    }

    fn holds(&self, look: Look) -> bool {
        self.nfa.look_matcher().matches(look, self.text, self.at)
    }
}
