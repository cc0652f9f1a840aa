//! The parts of a configuration that executors need besides their own settings.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use crate::error::GatewayError;
use crate::oauth::source::TokenSource;
use crate::secrets::{Secret, Secrets};

/// The context in which one tool is set up.
pub struct Setup<'a> {
    /// The directory of the configuration file.
    pub directory: &'a Path,
    /// Where secrets are registered, so that they are removed from every output.
    pub secrets: &'a Secrets,
    /// The tool's `seconds`.
    pub time: Duration,
    /// The tool's `only_reads`, if it is given.
    pub only_reads: Option<bool>,
    /// The tokens of the `oauth` table that the tool names.
    pub oauth: Option<&'a Arc<TokenSource>>,
}

impl Setup<'_> {
    /// Resolves a path of the configuration.
    pub fn path(&self, path: &Path) -> PathBuf {
        self.directory.join(path)
    }

    /// Opens a secret file of the configuration.
    pub fn secret(&self, path: &Path) -> Result<Secret, GatewayError> {
        self.secrets.open(self.path(path))
    }
}
