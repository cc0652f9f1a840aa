//! The commands under "Auditors" in `assent --help`.

pub mod entries;
pub mod evidence;
pub mod export;
pub mod feed;
pub mod payload;
pub mod proofs;
pub mod report;
pub mod seals;
pub mod witness;
