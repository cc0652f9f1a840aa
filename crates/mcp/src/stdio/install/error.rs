//! The errors of changing a client's configuration.

use std::path::PathBuf;

use crate::stdio::error::ProxyError;

/// The reason why a configuration cannot be found, read or changed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum InstallError {
    /// A configuration file or the servers' state cannot be accessed.
    #[error(transparent)]
    Access(#[from] ProxyError),
    /// The files of the known clients cannot be located.
    #[error("there is no home directory; give the configuration file's path")]
    NoHome,
    /// No known client is configured. These are their files.
    #[error("none of these files exists; give your configuration file's path: {}", .0.join(", "))]
    NoClient(Vec<String>),
    /// The target is neither a file nor a known client.
    #[error("{} is not a file, nor one of claude-desktop, cursor and vscode", .0.display())]
    UnknownTarget(PathBuf),
    /// The file has more than this many bytes.
    #[error("{} has more than {} bytes", .0.display(), .1)]
    TooLarge(PathBuf, u64),
    /// The file is read-only.
    #[error("{} is read-only, and was not changed", .0.display())]
    ReadOnly(PathBuf),
    /// The file was modified after it was read.
    #[error("{} has changed in the meantime; run the command again", .0.display())]
    Modified(PathBuf),
    /// A path for the wrapper's command line is not UTF-8.
    #[error("the path {} cannot be written as JSON", .0.display())]
    NotUtf8(PathBuf),
    /// The text is not a JSON object. This is the parser's message.
    #[error("{0}")]
    Syntax(String),
    /// The key on this line is repeated.
    #[error("the key {} is repeated on line {}; remove one", assent_sdk::json::quoted(.0), .1)]
    RepeatedKey(String, usize),
    /// The system has no random bytes for the salt.
    #[error("cannot get random bytes from the operating system: {0}")]
    Random(getrandom::Error),
}

impl InstallError {
    /// Whether the user has to change the command line or the environment.
    pub const fn is_usage(&self) -> bool {
        match self {
            Self::Access(error) => error.is_usage(),
            other => matches!(other, Self::NoHome | Self::UnknownTarget(_)),
        }
    }
}
