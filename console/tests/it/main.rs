//! The console as a process, against a real node.

#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing, reason = "tests")]

mod access;
mod approvals;
mod harness;
mod runs;
mod sessions;
