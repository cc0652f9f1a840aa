//! The console as a process, against a real node.

#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing, reason = "tests")]

mod access;
mod actions;
mod approvals;
mod command;
mod evidence;
mod harness;
mod index;
mod invisible;
mod notifications;
mod policy;
mod runs;
mod sessions;
