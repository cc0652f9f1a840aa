//! Tests of the preview, on ledgers that the kernel records in this process.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "tests")]

mod drafts;
mod facts;
mod history;
mod unchanged;
