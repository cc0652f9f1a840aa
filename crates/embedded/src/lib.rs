//! An Assent ledger inside a Rust program. [`EmbeddedLedger::open`] starts a node with one voter in a directory, without a socket or a
//! daemon. Its clients and guards are those of [`sdk`], and every decision is fsynced before it is returned.
//!
//! The ledger's keys are inside this process, and a storage error terminates the process. `docs/guides/embedded.md` explains when to use a
//! separate node instead.

// The kernel records a panic in a decision as a fault. Aborting instead would end the process at the same entry after every restart.
#[cfg(panic = "abort")]
compile_error!("assent-embedded requires `panic = \"unwind\"`; remove `panic = \"abort\"` from the Cargo profile");

mod credentials;
mod error;
mod ledger;

pub use assent_sdk as sdk;
pub use credentials::Role;
pub use error::EmbeddedError;
pub use ledger::{EmbeddedLedger, TENANT};
