//! All nodes of a cluster need the same storage key. They compare fingerprints, and a node with an unknown key cannot join.
//!
//! Earlier releases send no fingerprint and are accepted. A node that is a member already only warns: refusing it could cost the quorum in
//! the middle of an upgrade.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use assent_ledger::hash::sha256;
use assent_ledger::ids::Origin;

use crate::config::storage_key::StorageKey;
use crate::node::Node;

/// How long a mismatch is reported after the last message that showed it.
const REPORTED_FOR: Duration = Duration::from_secs(10);
const REMEDY: &str = "keys.storage must be the same file on every node; give the node with the wrong key the cluster's key and an empty \
                      data directory; if it only missed a step of a key rotation, give it the current file and keep its data";

/// The fingerprint of a storage key. The key is 256 random bits and no other derivation uses this prefix, so the hash reveals nothing.
pub fn fingerprint(key: &StorageKey, origin: &Origin) -> String {
    sha256(&[b"assent storage key fingerprint/1\n", key.as_bytes(), origin.as_str().as_bytes()]).to_string()
}

/// The time of the last Raft message from a node with another storage key.
#[derive(Default)]
pub struct KeyMismatch(Mutex<Option<Instant>>);

impl KeyMismatch {
    /// The warning for health, while such messages arrive.
    pub fn warning(&self) -> Option<String> {
        let seen = *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        seen.filter(|at| at.elapsed() <= REPORTED_FOR)
            .map(|_| format!("this node's storage key differs from that of a calling node: {REMEDY}"))
    }
}

impl Node {
    /// Compares the fingerprint that the node called `name` sent with this node's.
    pub fn compare_storage_key(&self, name: &str, theirs: &str) -> Result<(), String> {
        // During a rotation, the other node may be one step ahead or behind.
        let is_known = || self.storage_key().all().any(|key| fingerprint(key, self.origin()) == theirs);
        if theirs.is_empty() || theirs == self.network().key_fingerprint() || is_known() {
            return Ok(());
        }
        Err(format!("the storage key of {name} differs from that of {}: {REMEDY}", self.config().name))
    }

    /// Checks the fingerprint in a Raft message; only a node that has not joined yet refuses the message.
    pub fn admit_storage_key(&self, theirs: &str) -> Result<(), String> {
        let Err(refusal) = self.compare_storage_key("the calling node", theirs) else { return Ok(()) };
        let mismatch = &self.formation().key_mismatch;
        if mismatch.warning().is_none() {
            tracing::error!(refusal, "storage keys differ");
        }
        *mismatch.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
        if self.members().is_empty() { Err(refusal) } else { Ok(()) }
    }
}
