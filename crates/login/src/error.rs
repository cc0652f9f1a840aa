//! The causes of a failed sign-in.

use assent_sdk::ClientError;

use crate::limits::ERROR_CHARS_MAX;

/// A failed sign-in or renewal. No message contains a token.
#[derive(Debug, thiserror::Error)]
pub enum LoginError {
    /// A setting or a local file is unusable.
    #[error("{0}")]
    Settings(String),
    /// The provider did not respond properly. A later attempt may succeed.
    #[error("the identity provider is unavailable: {0}")]
    Unavailable(String),
    /// The provider refused the person, the client, a code or a refresh token.
    #[error("the identity provider refused: {0}")]
    Refused(String),
    /// A response failed a check.
    #[error("{0}")]
    Invalid(String),
    /// The ledger did not exchange the ID token.
    #[error(transparent)]
    Ledger(#[from] ClientError),
}

impl LoginError {
    /// An OAuth error response, whose text is printable ASCII (RFC 6749, section 5.2).
    pub(crate) fn refused(code: &str, description: Option<&str>) -> LoginError {
        let text = description.map_or_else(|| code.to_owned(), |description| format!("{code} ({description})"));
        let printable = text.chars().map(|c| if c.is_ascii_graphic() { c } else { ' ' });
        LoginError::Refused(printable.take(ERROR_CHARS_MAX).collect())
    }

    /// The OAuth error code of a refusal.
    pub(crate) fn code(&self) -> Option<&str> {
        let LoginError::Refused(text) = self else { return None };
        text.split(' ').next()
    }
}

/// Fails with a cause unless a check of a response holds.
pub(crate) fn require(holds: bool, cause: &str) -> Result<(), LoginError> {
    if holds { Ok(()) } else { Err(LoginError::Invalid(cause.to_owned())) }
}
