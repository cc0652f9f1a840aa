//! The console as a process, against a real node.

#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing, reason = "tests")]

mod access;
mod actions;
mod approvals;
mod harness;
mod index;
mod notifications;
mod runs;
mod sessions;
