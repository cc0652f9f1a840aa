//! The errors of the stdio proxy.

use std::io;
use std::path::{Path, PathBuf};

use assent_sdk::ClientError;

/// The reason why a server cannot be named, started, listed or remembered.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ProxyError {
    /// A request to the ledger failed.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The user has no data directory.
    #[error("there is no home directory; set XDG_DATA_HOME, or select a node with --config")]
    NoHome,
    /// The operation on this file failed.
    #[error("cannot {} {}: {}", .0, .1.display(), .2)]
    File(&'static str, PathBuf, #[source] io::Error),
    /// A state file cannot be parsed.
    #[error("{} is damaged ({}); remove it to start over", .0.display(), .1)]
    Damaged(PathBuf, #[source] serde_json::Error),
    /// The server's command is empty.
    #[error("give the command that starts the server after `--`")]
    NoCommand,
    /// This program cannot be started.
    #[error("cannot start the server `{0}`: {1}")]
    Spawn(String, #[source] io::Error),
    /// Signal handlers cannot be installed, or the exit status cannot be read.
    #[error("cannot wait for the server: {0}")]
    Wait(#[source] io::Error),
    /// The server did not return its tools.
    #[error("cannot list the server's tools: {0}")]
    Listing(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// The user has to name the server with this flag.
    #[error("no name can safely be derived from the server's command; add {0} NAME before `--`")]
    Unnamed(&'static str),
    /// Another program uses the derived name.
    #[error(
        "another server already has the name {0}; before `--`, add --name NEW for a separate policy, or --name {0} to share one"
    )]
    NameTaken(String),
    /// The server's policy is active under the name that earlier releases derived. That name is omitted, because it may be a secret.
    #[error(
        "the server is not started, because its policy is active under the name that earlier releases gave it. {}. \
         To move the policy, run: {command}",
        renaming(.name.as_deref())
    )]
    FormerName {
        /// The name that this release derives, if any.
        name: Option<String>,
        /// The command that moves the policy.
        command: String,
    },
}

fn renaming(name: Option<&str>) -> String {
    match name {
        Some(name) => format!("It is now named {name}; to start without that policy, add --name {name} before `--`"),
        None => "It now needs --name NAME before `--`".to_owned(),
    }
}

impl ProxyError {
    /// Whether the user has to change the command line or the environment.
    pub const fn is_usage(&self) -> bool {
        matches!(self, Self::NoHome | Self::NoCommand | Self::Unnamed(_) | Self::NameTaken(_))
    }
}

/// Converts the error of an operation on a file.
pub fn cannot(operation: &'static str, path: &Path) -> impl Fn(io::Error) -> ProxyError {
    move |error| ProxyError::File(operation, path.to_owned(), error)
}
