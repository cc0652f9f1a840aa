//! From a committed seal to an anchored span: co-signing by a quorum, the span's objects, write-once storage. And from there back, when a
//! cluster starts: what the archive knows decides whether the ledger may go on.
//!
//! Every stage is driven by what is committed, never by memory: a leader that takes over goes on where the record says.

pub mod attester;
mod base;
pub mod compare;
pub mod cosigner;
pub(crate) mod default_class;
pub mod lineage;
pub mod sealer;
pub mod start;
pub mod state_uploader;
pub mod step;
pub mod uploader;

#[doc(hidden)]
pub use crate::compat::in_seal::*;
