//! The commands under "Approvers and responders" in `assent --help`.

pub mod approval;
pub mod control;
pub mod settlement;
pub mod signal;
pub mod signer;
