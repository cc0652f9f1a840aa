//! The SIEM feed of `assent feed`: delivers the ledger's entries as OCSF events, at least once. `docs/guides/siem.md` describes it.

mod error;
mod follower;
pub mod limits;
mod lines;
mod metrics;
mod ocsf;
mod position;
mod sink;
mod source;
mod state;

use std::error::Error;
use std::path::PathBuf;
use std::time::Duration;

use assent_sdk::Client;

pub use self::error::FeedError;
pub use self::follower::run;
pub use self::position::{Scope, Start, matches};
pub use self::sink::{ReceiverFiles, Sink};

/// The settings of a feed.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// The entries to deliver.
    pub scope: Scope,
    /// The beginning, unless a position is stored.
    pub start: Start,
    /// The directory of the stored position.
    pub state: Option<PathBuf>,
    /// The address at which metrics are served.
    pub metrics: Option<String>,
    /// The timeout of a request to the ledger and, with `once`, the longest outage.
    pub timeout: Duration,
    /// Whether events include the content of payloads.
    pub with_payloads: bool,
    /// Larger events are shortened.
    pub event_bytes_max: usize,
    /// Whether the feed continues without an event that the receiver refuses.
    pub skips_rejected: bool,
    /// Whether the feed ends when it has caught up.
    pub once: bool,
    /// Whether lines have fixed columns and the OCSF event as text. Only for standard output and files.
    pub is_flat: bool,
}

/// The program that runs a feed.
pub trait Host {
    /// A client with the current content of the credential files, for one tenant or the whole ledger.
    fn connect(&self, tenant: Option<&str>) -> Result<Client, Box<dyn Error>>;
    /// The name of a reason code.
    fn code_name(&self, code: u16) -> String;
    /// Shows a line to the operator.
    fn warn(&self, text: &str);
}
