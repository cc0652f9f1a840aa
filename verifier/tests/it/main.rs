//! The verifier's integration tests: one binary, one subject a file.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, clippy::indexing_slicing, reason = "tests")]
#![allow(clippy::disallowed_types, reason = "tests start the program")]

mod support;

mod attacks;
mod attested;
mod auditors_day;
mod binary;
mod evidence;
mod evidence_forgery;
mod evidence_page;
mod expiry;
mod external_records;
mod genesis;
mod mutations;
mod packed_attacks;
mod packed_files;
#[cfg(feature = "replay")]
mod replay;
mod report;
mod report_forgery;
mod saved_state;
mod show;
mod signed_approvals;
#[cfg(feature = "timestamps")]
mod timestamps;
