//! The errors of an embedded ledger.

use assent_node::node::StartError;
use assent_sdk::ClientError;
use assent_sdk::settings::SettingsError;

/// Why an operation on an embedded ledger failed. Decisions themselves fail with the errors of the client and the guard.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum EmbeddedError {
    /// The directory cannot be used, is already open, or holds a ledger that does not accept writes.
    #[error("cannot open the ledger: {0}")]
    Open(String),
    /// The ledger refused a request or did not answer it.
    #[error(transparent)]
    Ledger(#[from] ClientError),
    /// The entries are durable, but the archive does not have them. The ledger retries while it is open, and after the next open.
    #[error("the entries are durable, but not in the archive yet: {0}")]
    NotAnchored(String),
}

impl From<StartError> for EmbeddedError {
    fn from(error: StartError) -> Self {
        EmbeddedError::Open(error.0)
    }
}

impl From<SettingsError> for EmbeddedError {
    fn from(error: SettingsError) -> Self {
        EmbeddedError::Open(error.to_string())
    }
}

/// Whether the ledger refused a request with this code.
pub(crate) fn is_refused<T>(answer: &Result<T, ClientError>, with: &str) -> bool {
    matches!(answer, Err(ClientError::Refused { code, .. }) if code == with)
}

/// Treats the refusal `code`, which says that a request's effect is already there, as success.
pub(crate) fn idempotent<T>(answer: Result<T, ClientError>, code: &str) -> Result<(), ClientError> {
    if is_refused(&answer, code) { Ok(()) } else { answer.map(drop) }
}
