//! The commands under "Policy authors" in `assent --help`.

pub mod activation;
#[cfg(feature = "policy")]
pub mod attack;
pub mod budget;
pub mod bundle;
pub mod policy;
