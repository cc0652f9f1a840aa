//! The harness's error: a message that states what failed and where to look.

use core::fmt;
use std::path::Path;

/// Why a step failed. The text is for people: it names the file or the log that tells more.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HarnessError(String);

/// Former name of [`HarnessError`].
pub type DemoError = HarnessError;

/// Result of a harness operation.
pub type Result<T> = core::result::Result<T, HarnessError>;

impl HarnessError {
    /// An error with this text.
    pub fn new(text: impl Into<String>) -> Self {
        HarnessError(text.into())
    }

    /// An error about a file or folder.
    pub fn at(path: &Path, cause: impl fmt::Display) -> Self {
        HarnessError(format!("{}: {cause}", path.display()))
    }

    /// The same error, with what was being done in front of it.
    #[must_use]
    pub fn during(self, what: impl fmt::Display) -> Self {
        HarnessError(format!("{what}: {}", self.0))
    }
}

impl fmt::Display for HarnessError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for HarnessError {}

impl From<assent_sdk::ClientError> for HarnessError {
    fn from(error: assent_sdk::ClientError) -> Self {
        HarnessError(error.to_string())
    }
}
