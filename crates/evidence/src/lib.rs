//! Evidence directories: checks the proofs in one and renders its page. The format is in `docs/formats/evidence.md`.
//!
//! `assent evidence` and `assent-verify evidence` both call [`Proven::verify`] and then [`render`]. The first writes the page; the second
//! compares it with the page that it was given.
//!
//! Architecture Invariant: this crate is pure, and a released page format never changes, or existing directories would stop verifying. That
//! covers `v1`, [`report`], and the rules in `scope`, `links`, `names`, `persons` and `signatures`. Different wording, or another kind of page, is a new [`PageFormat`].

mod error;
mod links;
mod loss;
mod names;
pub mod packed;
mod persons;
mod proven;
mod record;
pub mod report;
mod scope;
mod signatures;
mod statement;
#[doc(hidden)]
pub mod stored;
mod v1;

use std::collections::BTreeMap;

pub use error::EvidenceError;
pub use links::DecisionLinks;
pub use loss::Loss;
pub use names::VoterNames;
pub use proven::{Proven, cosignature_claim, cosigned, file_bytes_max, keyring, salts_file};
pub use record::{Record, kind};
pub use scope::{Completeness, Selector, Subject};
pub use signatures::{SignatureAudit, SignatureFault, SignatureSummary, TrustAnchor};
pub use statement::{PageFormat, REASON_BYTES_MAX, Statement};

/// File name of the page.
pub const PAGE: &str = "index.html";
/// Start of the element that names a page's format. Pages from before formats were versioned do not contain it.
pub const FORMAT_ELEMENT: &str = "<meta name=\"generator\"";
/// Maximum number of entries and payloads that have a file each. The signed list has to fit in one note; see [`packed`].
pub const FILES_MAX: usize = 7_000;

/// Whether a character has to be shown by its code point; see [`assent_calls::is_hidden`].
pub const fn is_hidden(c: char) -> bool {
    assent_calls::is_hidden(c)
}

/// File contents by path relative to the directory.
pub type Files = BTreeMap<String, Vec<u8>>;

/// A rendered page and the totals that it states.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Page {
    /// The content of [`PAGE`].
    pub html: String,
    /// Number of entries in the page's timeline.
    pub entries: usize,
    /// Number of payloads that the entries commit to and that the directory omits without proof of erasure.
    pub withheld: usize,
    /// Number of omitted payloads whose erasure is proven.
    pub erased: usize,
    /// Whether the entries are proven to be all that match the selector.
    pub completeness: Completeness,
    /// The verified signatures; `None` before `evidence/3`, and in `evidence/4` without keys or signatures.
    pub signatures: Option<SignatureSummary>,
    /// Signatures and decisions whose content is absent, so that it was not compared with what approvers signed.
    pub uncompared: Vec<u64>,
    /// Decisions that allow other bytes than approvers signed.
    pub altered: Vec<u64>,
}

/// Renders the page, after checking that the statement matches the proven entries.
pub fn render(proven: &Proven, statement: &Statement) -> Result<Page, EvidenceError> {
    render_across(proven, statement, &[])
}

/// Like [`render`], with the losses that the directory declares.
pub fn render_across(proven: &Proven, statement: &Statement, losses: &[Loss]) -> Result<Page, EvidenceError> {
    proven.check_attestations(statement)?;
    if statement.format.is_report() {
        return Err(EvidenceError::Statement("the directory is a report"));
    }
    v1::render(proven, statement, losses)
}
