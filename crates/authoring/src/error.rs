//! The error of the tools that read a ledger.

use assent_sdk::ClientError;

/// The reason why a preview or a suggestion has no result.
#[derive(Debug, thiserror::Error)]
pub enum AuthoringError {
    /// A request to the ledger failed.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The credential may not read the tenant's payloads.
    #[error("this credential may not read the calls' arguments; use the credential of a tenant admin or an auditor")]
    Forbidden,
    /// The request is invalid or exceeds a limit.
    #[error("{0}")]
    Request(String),
    /// The ledger's data cannot be processed.
    #[error("{0}")]
    Failed(String),
}

/// Runs CPU-bound work off the async threads.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, AuthoringError> + Send + 'static,
) -> Result<T, AuthoringError> {
    tokio::task::spawn_blocking(work).await.map_err(|error| AuthoringError::Failed(error.to_string()))?
}
