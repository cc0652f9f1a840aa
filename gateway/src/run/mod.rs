//! Executors. Each one limits its time and output, reports whether a failed call may have had an effect, and labels what it brings in.

pub mod content;
pub mod file;
pub mod http;
pub mod invocation;
pub mod placement;
pub mod program;
pub mod search;
pub mod shell;
pub mod sql;
pub mod tool;
