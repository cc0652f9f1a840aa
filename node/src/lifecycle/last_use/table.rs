//! The latest known use of each credential. Merging keeps the later time, so nodes can exchange uses in any order.

use std::collections::{BTreeMap, HashMap};
use std::ops::Bound::{Excluded, Unbounded};

use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;

/// The length of an encoded use: the token's hash and the time.
pub const USE_BYTES: usize = 40;

#[derive(Default)]
pub struct Table {
    revisions: HashMap<Hash, u64>,
    /// The uses by the revision that last changed them.
    uses: BTreeMap<u64, (Hash, Time)>,
}

impl Table {
    pub fn revision(&self) -> u64 {
        self.uses.last_key_value().map_or(0, |(revision, _)| *revision)
    }

    pub fn get(&self, token: &Hash) -> Option<Time> {
        Some(self.uses.get(self.revisions.get(token)?)?.1)
    }

    pub fn raise(&mut self, token: Hash, time: Time) {
        if self.get(&token) < Some(time) {
            let revision = self.revision() + 1;
            if let Some(earlier) = self.revisions.insert(token, revision) {
                self.uses.remove(&earlier);
            }
            self.uses.insert(revision, (token, time));
        }
    }

    /// The encoded changes after a revision, and the last revision among them.
    pub fn since(&self, mut revision: u64, limit: usize) -> (Vec<u8>, u64) {
        let mut bytes = Vec::new();
        for (changed, (token, time)) in self.uses.range((Excluded(revision), Unbounded)).take(limit) {
            bytes.extend(token.0);
            bytes.extend(time.0.to_be_bytes());
            revision = *changed;
        }
        (bytes, revision)
    }

    pub fn merge(&mut self, mut bytes: &[u8]) {
        while let Some((token, rest)) = bytes.split_first_chunk()
            && let Some((time, rest)) = rest.split_first_chunk()
        {
            self.raise(Hash(*token), Time(u64::from_be_bytes(*time)));
            bytes = rest;
        }
    }
}
