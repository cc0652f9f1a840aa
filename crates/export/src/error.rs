//! Reasons why an export fails.

use assent_evidence::EvidenceError;
use assent_sdk::ClientError;

/// Why no directory was built.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    /// A request to the cluster failed.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The caller's request is malformed or too large.
    #[error("{0}")]
    Request(String),
    /// Nothing matches, or the node's responses cannot be used.
    #[error("{0}")]
    Failed(String),
}

impl From<EvidenceError> for ExportError {
    fn from(error: EvidenceError) -> Self {
        ExportError::Failed(match error {
            EvidenceError::Gap { .. } => format!(
                "{error}. Proving a period needs its entries and the one before it. If those have expired (`assent tenant retention`), \
                 set --since more than ten minutes after the tenant's first entry that follows them"
            ),
            _ => format!("NOT VALID: {error}"),
        })
    }
}
