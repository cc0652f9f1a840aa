//! Builds evidence directories from a ledger, for the command line and the console. The format is in `docs/formats/evidence.md`.
//!
//! Everything is checked with the verifier's own code before it is signed. This crate prints nothing.

mod attested;
mod entries;
mod error;
mod evidence;
mod source;

pub use assent_evidence::{Completeness, Files, Page, Selector, Subject};
pub use error::ExportError;
pub use evidence::{Evidence, EvidenceRequest, evidence};
pub use source::Source;
