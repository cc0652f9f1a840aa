//! The errors that the parts of an export share.

use std::path::Path;

use assent_sdk::ClientError;

use crate::terminal::output::CliError;

pub fn failed(path: &Path, error: &dyn std::fmt::Display) -> CliError {
    CliError::Failed(format!("{}: {error}", path.display()))
}

/// Adds the remedy to the error for leaf hashes that neither the node nor the archive has any more.
pub fn expired(error: ClientError) -> CliError {
    match error {
        ClientError::Refused { code, message } if code == "NOT_FOUND" => CliError::Failed(format!(
            "{message}; export into a new directory, with a time within the retention as --since"
        )),
        error => error.into(),
    }
}
