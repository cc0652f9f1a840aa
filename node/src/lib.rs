//! The node of Assent: consensus, storage, sealing, anchoring and the network in front of a pure kernel.
//!
//! Architecture Invariant: this is the only crate that names openraft or rocksdb. It decides nothing: what happens is what the kernel's
//! state machine makes of the committed log.

pub mod api;
pub mod backup;
pub mod batcher;
pub mod cipher;
pub mod clock;
pub mod cluster;
pub mod config;
pub mod dev;
pub mod embedded;
pub mod erasure;
pub mod fence;
pub mod files;
pub mod handles;
pub mod history;
pub mod identity;
mod issuers;
pub mod key_files;
pub mod key_rotation;
mod last_use;
pub mod log_keys;
pub mod node;
pub mod outcome;
pub mod outdated;
pub mod payload_reads;
pub mod raft;
pub mod random;
pub mod receipts;
pub mod renewal;
mod retention;
pub mod rlog;
pub mod room;
pub mod runtime;
pub mod seal;
pub mod serve;
pub mod sickness;
pub mod store;
pub mod succession;
pub mod ticker;
pub mod tls;
pub mod traces;
pub mod watchers;
