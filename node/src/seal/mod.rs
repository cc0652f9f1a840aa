//! From a committed seal to an anchored span: co-signing by a quorum, the span's objects, write-once storage. And from there back, when a
//! cluster starts: what the archive knows decides whether the ledger may go on.
//!
//! Every stage is driven by what is committed, never by memory: a leader that takes over goes on where the record says.

pub mod attester;
pub(crate) mod base;
pub mod compare;
pub mod cosigner;
pub(crate) mod default_class;
pub(crate) mod lineage;
pub mod sealer;
pub mod start;
pub mod state_uploader;
pub mod step;
pub mod uploader;

#[doc(hidden)]
pub use crate::compat::in_seal::*;

/// Holds back what cannot be undone until the backup has the Raft entries that it rests on.
pub(crate) trait BackupBarrier: Send + Sync {
    /// Waits until the backup has an entry, unless there is no working backup.
    fn has(&self, index: u64) -> futures::future::BoxFuture<'_, ()>;
}
