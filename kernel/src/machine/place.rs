//! Where a record lies in the state trie.
//!
//! Most records are outstanding decisions, which come and go in the order of their positions. As neighbours in the trie they share their
//! paths: a seal hashes one node for each, and not one for each level.

use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::Seq;

use crate::state::StateKey;

/// The position itself for a decision from `in_order_from` on, else the digest of the key. Nobody finds a digest that begins with 24 zeros.
pub(super) fn place(key: &StateKey, in_order_from: Option<Seq>) -> Hash {
    match key {
        StateKey::Outstanding(seq) if in_order_from.is_some_and(|from| from.0 <= *seq) => {
            let mut place = Hash::default();
            place.0.split_at_mut(24).1.copy_from_slice(&seq.to_be_bytes());
            place
        }
        _ => sha256(&[&key.encode()]),
    }
}
