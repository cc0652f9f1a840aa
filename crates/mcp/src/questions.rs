//! A server's sampling and elicitation requests that wait for the client's response.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use assent_sdk::guard::Permit;
use assent_sdk::v1;

use super::message::{Id, Kind, Message};
use super::request::ClientMessage;

/// Most requests whose responses are waited for. Each holds an open intent.
const OPEN_MAX: usize = 16;

/// The permits of the open requests. Clones share them.
#[derive(Clone, Default)]
pub(super) struct Questions(Arc<Mutex<BTreeMap<Id, Permit>>>);

impl Questions {
    fn open(&self) -> MutexGuard<'_, BTreeMap<Id, Permit>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a request, and returns the permit of one that is no longer waited for.
    pub(super) fn insert(&self, id: Id, permit: Permit) -> Option<Permit> {
        let mut open = self.open();
        let is_full = open.len() >= OPEN_MAX && !open.contains_key(&id);
        let dropped = if is_full { open.pop_first().map(|(_, permit)| permit) } else { None };
        open.insert(id, permit).or(dropped)
    }

    /// The request that a message responds to, and its outcome.
    pub(super) fn answered(&self, message: &ClientMessage) -> Option<(Permit, v1::Completion)> {
        let response = message.method.is_empty().then(|| Message::read(&message.text).ok()).flatten()?;
        let Kind::Answer { id: Some(id), result, .. } = response.kind else { return None };
        let status = if result.is_some() { v1::Completion::Success } else { v1::Completion::Failure };
        Some((self.open().remove(&id)?, status))
    }

    /// Removes all requests.
    pub(super) fn take_all(&self) -> Vec<Permit> {
        std::mem::take(&mut *self.open()).into_values().collect()
    }
}
