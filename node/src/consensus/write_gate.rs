//! The write gate: closed from the process's start until the local ledger is known to be the newest.
//!
//! A new leader could otherwise overwrite entries that survive only in the archive. Entries that were already committed are applied as usual.

use std::sync::Arc;

use tokio::sync::watch;

use crate::consensus::outcome::{ApiError, with_message};

/// Whether new commands may be proposed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum GateState {
    /// Nothing speaks against it, but the ledger has not been compared yet.
    Comparing,
    /// The comparison failed or could not be made; why, and what to do.
    Held(String),
    /// They may, for as long as this process runs: from here on Raft itself keeps the node from losing entries.
    Open,
}

/// The gate of one node; clones share it.
#[derive(Clone)]
pub struct WriteGate {
    state: Arc<watch::Sender<GateState>>,
}

impl Default for WriteGate {
    fn default() -> Self {
        WriteGate { state: Arc::new(watch::Sender::new(GateState::Comparing)) }
    }
}

impl WriteGate {
    /// Whether commands may be proposed.
    pub fn is_open(&self) -> bool {
        *self.state.borrow() == GateState::Open
    }

    /// Why commands may not be proposed; `None` when they may.
    pub fn reason(&self) -> Option<String> {
        match &*self.state.borrow() {
            GateState::Open => None,
            GateState::Comparing => Some("the ledger has not been compared with its archive yet".to_owned()),
            GateState::Held(reason) => Some(reason.clone()),
        }
    }

    /// Why the ledger is held; `None` while it is only being compared, too.
    pub fn held(&self) -> Option<String> {
        match &*self.state.borrow() {
            GateState::Held(reason) => Some(reason.clone()),
            _ => None,
        }
    }

    /// The error of a command that comes before the gate is open.
    pub fn admit(&self) -> Result<(), ApiError> {
        match &*self.state.borrow() {
            GateState::Open => Ok(()),
            // A new leader needs a moment for it: callers try again as they do while there is none.
            GateState::Comparing => {
                Err(with_message(ApiError::no_leader(), "the new leader is comparing the ledger with its archive"))
            }
            GateState::Held(reason) => Err(ApiError::held(reason)),
        }
    }

    /// Lets commands through for good; `because` is for the log.
    pub fn open(&self, because: &str) {
        if self.set(GateState::Open) {
            tracing::info!(because, "the ledger is accepting new entries");
        }
    }

    /// Keeps commands out. An open gate stays open.
    pub fn hold(&self, reason: String) {
        if self.set(GateState::Held(reason.clone())) {
            tracing::error!(reason, "HELD: the ledger is not accepting new entries");
        }
    }

    /// Waits until it is open.
    pub async fn opened(&self) {
        // The sender lives as long as this value.
        let _ = self.state.subscribe().wait_for(|state| *state == GateState::Open).await;
    }

    fn set(&self, new: GateState) -> bool {
        self.state.send_if_modified(|state| {
            let changes = *state != GateState::Open && *state != new;
            if changes {
                *state = new;
            }
            changes
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::consensus::outcome::WriteOutcome;

    #[test]
    fn it_starts_shut_says_why_and_never_shuts_again() {
        let gate = WriteGate::default();
        assert_eq!(gate.admit().unwrap_err().code, "NO_LEADER");
        gate.hold("the anchors know more".to_owned());
        let error = gate.admit().unwrap_err();
        assert_eq!((error.code, error.write), ("HELD", WriteOutcome::NotAccepted));
        assert_eq!(gate.reason().unwrap(), "the anchors know more");
        gate.open("they agree");
        gate.hold("too late".to_owned());
        assert!(gate.is_open() && gate.reason().is_none() && gate.admit().is_ok());
    }
}
