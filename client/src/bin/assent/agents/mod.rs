//! The commands under "Agent developers" in `assent --help`.

pub mod capability;
pub mod envelope;
pub mod evaluate;
pub mod execution;
pub mod label;
pub mod memory;
pub mod message;
pub mod record;
pub mod run;
pub mod scope;
