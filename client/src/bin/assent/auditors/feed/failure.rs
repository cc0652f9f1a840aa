//! Failures of the feed, and the policy for retrying them. Pure.

use std::time::Duration;

use assent_sdk::ClientError;

use super::limits::{BACKOFF_FIRST, BACKOFF_MAX, RETRY_AFTER_MAX};
use crate::terminal::output::CliError;

/// The reason that a round of reading and delivering ended early.
#[derive(Debug)]
pub enum Failure {
    /// Retrying cannot help.
    Fatal(CliError),
    Outage(Outage),
}

/// One end of the feed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Peer {
    Ledger,
    Receiver,
}

/// A failure that can end while the feed runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outage {
    pub peer: Peer,
    pub message: String,
    /// Whether it lasts until a credential or a setting changes.
    pub is_misconfiguration: bool,
    /// The pause that the peer has requested.
    pub retry_after: Duration,
}

impl Outage {
    /// An outage that usually ends without an operator.
    pub const fn transient(peer: Peer, message: String) -> Outage {
        Outage { peer, message, is_misconfiguration: false, retry_after: Duration::ZERO }
    }

    /// An outage that lasts until a credential or a setting changes.
    pub const fn misconfiguration(peer: Peer, message: String) -> Outage {
        Outage { peer, message, is_misconfiguration: true, retry_after: Duration::ZERO }
    }

    /// The pause after `failures` earlier failures in a row. `jitter` shortens the backoff by up to a half.
    pub fn pause(&self, failures: u32, jitter: u8) -> Duration {
        let backoff = BACKOFF_FIRST.saturating_mul(2u32.saturating_pow(failures)).min(BACKOFF_MAX);
        (backoff - backoff * u32::from(jitter) / 512).max(self.retry_after.min(RETRY_AFTER_MAX))
    }
}

impl From<Outage> for Failure {
    fn from(outage: Outage) -> Failure {
        Failure::Outage(outage)
    }
}

impl From<CliError> for Failure {
    fn from(error: CliError) -> Failure {
        Failure::Fatal(error)
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Failure {
        Failure::Outage(match error {
            // The next round finds the change itself, and reports it with the steps for a feed.
            ClientError::Refused { code, message } if code == "HISTORY_CHANGED" => {
                Outage::transient(Peer::Ledger, message)
            }
            ClientError::Refused { code, message } => {
                Outage::misconfiguration(Peer::Ledger, format!("the ledger refused the feed ({code}): {message}"))
            }
            ClientError::Unavailable { code, message, .. } => {
                Outage::transient(Peer::Ledger, format!("the ledger is unavailable ({code}): {message}"))
            }
            error => Outage::transient(Peer::Ledger, format!("cannot read the ledger: {error}")),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_up_to_a_maximum_and_honour_retry_after() {
        let outage = Outage::transient(Peer::Receiver, String::new());
        assert_eq!([0, 1, 2, 7, u32::MAX].map(|n| outage.pause(n, 0).as_millis()), [250, 500, 1000, 30_000, 30_000]);
        assert_eq!(outage.pause(2, 128).as_millis(), 750);
        let asked = |seconds| Outage { retry_after: Duration::from_secs(seconds), ..outage.clone() }.pause(0, 255);
        assert_eq!((asked(90), asked(u64::MAX)), (Duration::from_secs(90), RETRY_AFTER_MAX));
    }
}
