//! The node of Assent: consensus, storage, sealing, anchoring and the network in front of a pure kernel.
//!
//! Architecture Invariant: this is the only crate that names openraft or rocksdb. It decides nothing: what happens is what the kernel's
//! state machine makes of the committed log.

pub mod api;
pub mod backup;
mod compat;
pub mod config;
pub mod consensus;
pub mod health;
pub mod host;
pub mod lifecycle;
pub mod membership;
pub mod node;
pub mod seal;
pub mod store;
pub mod support;

#[doc(hidden)]
pub use compat::at_root::*;
