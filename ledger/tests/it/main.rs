//! The ledger's integration tests: one binary, one subject a file.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, clippy::indexing_slicing, reason = "tests")]
#![allow(clippy::disallowed_methods, reason = "need not be pure")]

mod golden;
mod json_oracle;
mod notes_oracle;
mod passkeys;
mod tree_oracle;
mod vectors_base;
mod vectors_core;
mod vectors_message;
mod vectors_packed;
mod vectors_signed;
