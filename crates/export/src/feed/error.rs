//! The failures of a feed. Their messages name the flags of `assent feed`.

use std::io;
use std::path::PathBuf;

use assent_platform::delivery::Outage;
use assent_sdk::ClientError;

use super::position::Scope;

/// The reason why a feed stopped, or why one of its attempts failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum FeedError {
    /// A setting is wrong. Nothing was sent.
    #[error("{0}")]
    Setting(String),
    /// The ledger cannot be read.
    #[error(transparent)]
    Ledger(Outage),
    /// The destination is unavailable, or the feed gave up on an outage.
    #[error(transparent)]
    Outage(#[from] Outage),
    /// An action on a file or an address failed.
    #[error("cannot {0}: {1}")]
    Io(String, io::Error),
    /// Standard output failed.
    #[error("cannot write the output: {0}")]
    Output(io::Error),
    /// The state directory is locked.
    #[error("another feed is using {0}; give each feed a separate --state directory")]
    Locked(PathBuf),
    /// The stored position is damaged.
    #[error(
        "{0} is not a feed position ({1}); delete it, and give --from with the last position that the receiver has"
    )]
    Position(PathBuf, serde_json::Error),
    /// The stored position has this other scope.
    #[error("{0} belongs to a feed with {1}; give these flags, or use another --state directory")]
    OtherScope(PathBuf, Scope),
    /// The stored position has the first origin, and the nodes have the second.
    #[error("the stored position belongs to the ledger {0}, but the nodes serve {1}; use another --state directory")]
    OtherLedger(String, String),
    /// The ledger has lost an entry that the feed read. The text is the flag that starts a new feed there.
    #[error(
        "the ledger no longer has entry {0} as the feed read it (HISTORY_CHANGED): it was restored from an older copy, or created \
         again; keep the receiver's events as a record of the lost entries, and start a feed with a new --state directory and {1}"
    )]
    HistoryChanged(u64, String),
    /// The listing omits entries before this one.
    #[error(
        "the node's listing has a gap at entry {0}; --all-tenants needs a monitor or auditor of the whole ledger, and a tenant's \
         credential needs --tenant"
    )]
    Gap(u64),
    /// An entry cannot be parsed.
    #[error("entry {0} is malformed: {1}")]
    Malformed(u64, String),
    /// A payload does not match its commitment in this entry.
    #[error("the node returned a payload that entry {0} does not commit to")]
    WrongPayload(u64),
    /// The receiver refuses an entry's event in any form.
    #[error("the receiver refuses entry {0} ({1}); fix the receiver, or give --skip-rejected to continue without it")]
    Refused(u64, String),
    /// The feed skipped this many events.
    #[error("the feed has caught up, but the receiver rejected {0} of the events")]
    Rejected(u64),
}

impl From<ClientError> for FeedError {
    fn from(error: ClientError) -> FeedError {
        FeedError::Ledger(match error {
            // The next attempt finds the change itself, if it affects the stored position.
            ClientError::Refused { code, message } if code == "HISTORY_CHANGED" => Outage::transient(message),
            ClientError::Refused { code, message } => {
                Outage::misconfiguration(format!("the ledger refused the feed ({code}): {message}"))
            }
            ClientError::Unavailable { code, message, .. } => {
                Outage::transient(format!("the ledger is unavailable ({code}): {message}"))
            }
            error => Outage::transient(format!("cannot read the ledger: {error}")),
        })
    }
}
