//! The node's program as an operator meets it. Since this test exists, cargo builds `assentd` before any test runs, and the fault tests find it.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, clippy::indexing_slicing, reason = "tests")]

mod archive_comparison;
mod failed_tasks;
mod key_files;
mod old_programs;
mod program;
