//! All nodes of a cluster need the same storage key. They compare fingerprints, and a node with an unknown key cannot join.
//!
//! Earlier releases send no fingerprint and are accepted. A node that is a member already only warns: refusing it could cost the quorum in
//! the middle of an upgrade.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use assent_ledger::hash::sha256;
use assent_ledger::ids::Origin;

use crate::config::Config;
use crate::config::storage_key::StorageKey;
use crate::consensus::network::PeerNetwork;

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
    /// Records such a message, and logs the first.
    pub fn note(&self, refusal: &str) {
        if self.warning().is_none() {
            tracing::error!(refusal, "storage keys differ");
        }
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
    }

    /// The warning for health, while such messages arrive.
    pub fn warning(&self) -> Option<String> {
        let seen = *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        seen.filter(|at| at.elapsed() <= REPORTED_FOR)
            .map(|_| format!("this node's storage key differs from that of a calling node: {REMEDY}"))
    }
}

/// Another node has a storage key that this one does not know.
#[derive(Debug, thiserror::Error)]
#[error("the storage key of {other} differs from that of {own}: {REMEDY}")]
pub(crate) struct DifferentKey {
    other: String,
    own: String,
}

/// Compares the fingerprint that the node called `name` sent with this node's.
pub(crate) fn compare(
    config: &Config,
    key: &StorageKey,
    network: &PeerNetwork,
    name: &str,
    theirs: &str,
) -> Result<(), DifferentKey> {
    // During a rotation, the other node may be one step ahead or behind.
    let is_known = || key.all().any(|key| fingerprint(key, &config.origin) == theirs);
    if theirs.is_empty() || theirs == network.key_fingerprint() || is_known() {
        return Ok(());
    }
    Err(DifferentKey { other: name.to_owned(), own: config.name.clone() })
}
