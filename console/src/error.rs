//! The error that keeps the console from starting.

use std::fmt::Display;
use std::path::Path;

use assent_sdk::settings::SettingsError;

/// A reason why the console cannot start, with what to do about it.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct StartError(pub String);

impl StartError {
    /// An error about a file or directory.
    pub fn at(path: &Path, error: impl Display) -> StartError {
        StartError(format!("{}: {error}", path.display()))
    }
}

impl From<SettingsError> for StartError {
    fn from(error: SettingsError) -> StartError {
        StartError(error.to_string())
    }
}
