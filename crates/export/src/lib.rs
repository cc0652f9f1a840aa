//! Builds evidence directories and reports from a ledger, [feeds](feed) a SIEM, and [erases](erasure) a person's payloads,
//! for the command line and the console. The formats are in `docs/formats`.
//!
//! Everything is checked with the verifier's own code before it is signed. This crate prints nothing.

mod attested;
mod directory;
mod entries;
pub mod erasure;
mod error;
mod evidence;
pub mod feed;
mod losses;
mod report;
mod source;

pub use assent_evidence::{Completeness, Files, Page, Selector, Subject};
pub use error::ExportError;
pub use evidence::{Evidence, EvidenceRequest, evidence};
pub use report::{BuiltReport, ReportRequest, ReportSink, report, report_with_losses};
pub use source::Source;
