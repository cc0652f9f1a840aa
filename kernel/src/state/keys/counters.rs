//! The counters of budgets whose amounts or keys derive from payloads, or that have a window of their own. From kernel version 13 on.

use std::collections::BTreeSet;

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, Time};

use crate::codec::{CodecError, Coded, List, Plain, Reader, Text, Writer, record};
use crate::limits::{COUNTER_KEY_BYTES_MAX, COUNTER_SLOTS_MAX, SHARD_COUNTERS_MAX};
use crate::value::Number;

record! {
    /// The counters of one budget and holder whose keys fall into the same shard. No key, and no digest of one, is in a state key.
    #[derive(Clone, PartialEq, Eq, Default)]
    pub struct CountersRecord {
        pub(crate) counters: Vec<Counter> as List<Plain, SHARD_COUNTERS_MAX>,
        /// What erased keys have used. It counts for every key of the shard, so that an erasure frees nothing.
        pub(crate) erased: Slots,
        /// See [`StateWrite::salt`](crate::state::StateWrite::salt).
        pub(crate) salt: Hash,
    }

    /// What one key has used.
    #[derive(Clone, PartialEq, Eq)]
    pub(crate) struct Counter {
        /// Empty for a budget without keys.
        pub(crate) key: String as Text<COUNTER_KEY_BYTES_MAX>,
        /// The last decision that was charged to it.
        pub(crate) source: Seq,
        pub(crate) slots: Slots,
    }

    /// Amounts by the time at which they stop counting.
    #[derive(Clone, PartialEq, Eq, Default)]
    pub(crate) struct Slots {
        slots: Vec<Slot> as List<Plain, COUNTER_SLOTS_MAX>,
    }

    #[derive(Clone, PartialEq, Eq)]
    struct Slot {
        ends: Time,
        used: Amount,
    }
}

/// An amount in millionths of a budget's unit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) struct Amount(pub(crate) u128);

impl Amount {
    const DECIMALS: i32 = 6;
    const ONE: u128 = 1_000_000;

    pub(crate) fn whole(units: u64) -> Amount {
        Amount(u128::from(units) * Amount::ONE)
    }

    /// Rounded up; 0 for a negative number.
    pub(crate) fn of(number: &Number) -> Amount {
        Amount(number.ceil_scaled(Amount::DECIMALS))
    }

    pub(crate) const fn plus(self, other: Amount) -> Amount {
        Amount(self.0.saturating_add(other.0))
    }

    pub(crate) const fn minus(self, other: Amount) -> Amount {
        Amount(self.0.saturating_sub(other.0))
    }
}

impl core::fmt::Display for Amount {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        let text = format!("{}.{:06}", self.0 / Amount::ONE, self.0 % Amount::ONE);
        f.write_str(text.trim_end_matches('0').trim_end_matches('.'))
    }
}

impl Coded for Amount {
    fn write(&self, w: &mut Writer) {
        w.fixed(&self.0.to_be_bytes());
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<Amount, CodecError> {
        r.fixed(what).map(|bytes| Amount(u128::from_be_bytes(bytes)))
    }
}

impl Slots {
    fn live(&self, now: Time) -> impl Iterator<Item = &Slot> {
        self.slots.iter().filter(move |slot| slot.ends > now)
    }

    /// Adds an amount that counts until `ends`.
    pub(crate) fn add(&mut self, ends: Time, used: Amount) {
        let is_full = self.slots.len() >= COUNTER_SLOTS_MAX;
        // Rolling windows have fewer slots than fit. Otherwise an amount only counts for longer.
        match self.slots.iter_mut().rfind(|slot| slot.ends == ends || is_full) {
            Some(slot) => *slot = Slot { ends: slot.ends.max(ends), used: slot.used.plus(used) },
            None => self.slots.push(Slot { ends, used }),
        }
    }

    pub(crate) fn subtract(&mut self, ends: Time, amount: Amount) {
        self.slots.iter_mut().filter(|slot| slot.ends == ends).for_each(|slot| slot.used = slot.used.minus(amount));
    }
}

impl CountersRecord {
    fn live(&self, key: &str, now: Time) -> impl Iterator<Item = &Slot> {
        let own = self.counters.iter().find(|counter| counter.key == key);
        own.into_iter().flat_map(move |counter| counter.slots.live(now)).chain(self.erased.live(now))
    }

    /// What counts against a key.
    pub(crate) fn used(&self, key: &str, now: Time) -> Amount {
        self.live(key, now).fold(Amount::default(), |sum, slot| sum.plus(slot.used))
    }

    /// The next time at which less counts against a key.
    pub(crate) fn next_release(&self, key: &str, now: Time) -> Option<Time> {
        self.live(key, now).map(|slot| slot.ends).min().filter(|ends| *ends < Time::MAX)
    }

    /// Whether a key has a counter, or there is space for one.
    pub(crate) fn admits(&self, key: &str, now: Time) -> bool {
        let others = self.counters.iter().filter(|other| other.key != key && other.slots.live(now).next().is_some());
        others.count() < SHARD_COUNTERS_MAX
    }

    /// Removes what no longer counts.
    pub(crate) fn prune(&mut self, now: Time) {
        let all = self.counters.iter_mut().map(|counter| &mut counter.slots).chain([&mut self.erased]);
        all.for_each(|slots| slots.slots.retain(|slot| slot.ends > now && slot.used.0 > 0));
        self.counters.retain(|counter| !counter.slots.slots.is_empty());
    }

    /// Removes the keys that came from an entry, and keeps their amounts.
    pub(crate) fn erase(&mut self, entry: Seq) {
        for counter in self.counters.extract_if(.., |counter| counter.source == entry) {
            counter.slots.slots.into_iter().for_each(|slot| self.erased.add(slot.ends, slot.used));
        }
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.counters.is_empty() && self.erased.slots.is_empty()
    }

    /// The entries whose payloads it has keys from.
    pub(crate) fn sources(&self) -> BTreeSet<Seq> {
        self.counters.iter().filter(|counter| !counter.key.is_empty()).map(|counter| counter.source).collect()
    }
}

// Keys must not reach a log.
impl core::fmt::Debug for CountersRecord {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "CountersRecord({})", self.counters.len())
    }
}
