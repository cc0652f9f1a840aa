//! A program that is older than its ledger: a committed batch that it cannot read was written by a newer release, for damage does not pass
//! the Raft log's checksums. From that batch on this node applies nothing until its program is replaced. It goes on replicating and voting.

use std::sync::atomic::{AtomicU64, Ordering};

use assent_kernel::codec::CodecError;
use tokio::sync::watch;

/// Entries that wait in the Raft log for a newer program, before no more are taken: each costs some 50 bytes of memory besides.
const WAITING_MAX: u64 = 4_000_000;

/// Whether this program is too old, and what it cannot read. It is not stored, because a newer program can apply the same batch.
pub struct Outdated {
    state: watch::Sender<Option<String>>,
    waiting: AtomicU64,
}

impl Default for Outdated {
    fn default() -> Self {
        Outdated { state: watch::Sender::new(None), waiting: AtomicU64::new(0) }
    }
}

impl Outdated {
    /// Which release is needed, if another one is.
    pub fn reason(&self) -> Option<String> {
        self.state.borrow().clone()
    }

    /// Whether a newer release is needed.
    pub fn is_up(&self) -> bool {
        self.state.borrow().is_some()
    }

    /// Tells when that changes.
    pub fn watch(&self) -> watch::Receiver<Option<String>> {
        self.state.subscribe()
    }

    /// The committed batch at this index of the Raft log cannot be read.
    pub fn raise(&self, index: u64, error: &CodecError) {
        let reason = format!(
            "the committed Raft entry {index} needs a newer release than {}: {error}",
            env!("CARGO_PKG_VERSION")
        );
        tracing::error!(reason, "no further entries are applied; upgrade this node");
        self.state.send_replace(Some(reason));
    }

    /// One more committed entry waits for a newer program.
    pub fn pass_over(&self) {
        self.waiting.fetch_add(1, Ordering::Relaxed);
    }

    /// Whether so many entries wait that the log must not grow further.
    pub fn is_far_behind(&self) -> bool {
        self.waiting.load(Ordering::Relaxed) > WAITING_MAX
    }

    /// A snapshot brought the node past what it cannot read.
    pub fn clear(&self) {
        self.waiting.store(0, Ordering::Relaxed);
        self.state.send_if_modified(|state| state.take().is_some());
    }
}
