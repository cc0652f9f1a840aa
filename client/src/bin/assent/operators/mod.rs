//! The commands under "Operators" in `assent --help`.

pub mod anchor;
pub mod cluster;
pub mod conformance;
pub mod doctor;
pub mod hold;
pub mod identity;
pub mod keys;
