//! Reasons to reject an export, an evidence directory or a report, and their verdicts.

use std::io;

use assent_evidence::{EvidenceError, PAGE};

use crate::terminal::printable;
use crate::{Finding, Verdict};

/// Why a directory is not accepted.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    Evidence(#[from] EvidenceError),
    #[error("the directory is signed by {0}, not by --signer")]
    Signer(String),
    #[error("the directory contains no valid attestation by {0}")]
    NotAttested(String),
    #[error("{0}")]
    ApproverKey(String),
    #[error(
        "{PAGE} has the older format, which cannot be checked; request a new directory, or check only the entries with `assent-verify evidence` and without --require-page"
    )]
    PageUnchecked,
    #[error("{}", .0.detail)]
    Records(Finding),
}

impl Failure {
    /// The verdict and its printable reason, or an error if there is no verdict.
    pub fn judge(&self) -> io::Result<(Verdict, String)> {
        let reason = printable(&self.to_string());
        self.verdict().map(|verdict| (verdict, reason.clone())).ok_or_else(|| io::Error::other(reason))
    }

    /// `None` if this program cannot judge the directory.
    const fn verdict(&self) -> Option<Verdict> {
        use EvidenceError::{Empty, Gap, Missing, UnknownFormat, Untrusted};
        Some(match self {
            Failure::Io(_) | Failure::Evidence(UnknownFormat(_)) => return None,
            Failure::Evidence(Missing(_) | Empty(_) | Gap { .. }) => Verdict::Incomplete,
            Failure::Evidence(Untrusted { .. }) => Verdict::Untrusted,
            Failure::Signer(_) | Failure::ApproverKey(_) | Failure::NotAttested(_) | Failure::PageUnchecked => {
                Verdict::Untrusted
            }
            Failure::Evidence(_) => Verdict::Invalid,
            Failure::Records(finding) => finding.kind.verdict(),
        })
    }
}
