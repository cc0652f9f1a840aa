//! The redactions that apply to a server's notifications and requests. The protocol does not say which call such a message is about, so those of all
//! running and recent calls apply.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use assent_sdk::redaction::Redaction;

/// How long a call's redaction still applies after the call: servers also log afterwards.
pub(super) const LINGER: Duration = Duration::from_secs(60);

/// The redactions of one client's calls to one server.
#[derive(Clone, Default)]
pub(super) struct Redactions(Arc<Mutex<Vec<Entry>>>);

struct Entry {
    redaction: Redaction,
    running: usize,
    last_used: Instant,
}

/// Keeps a redaction in force while its call runs.
pub(super) struct RedactionHold(Redactions, Redaction);

impl Redactions {
    fn entries(&self) -> MutexGuard<'_, Vec<Entry>> {
        let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        entries.retain(|entry| entry.running > 0 || entry.last_used.elapsed() < LINGER);
        entries
    }

    pub(super) fn hold(&self, redaction: &Redaction) -> RedactionHold {
        let mut entries = self.entries();
        match entries.iter_mut().find(|entry| entry.redaction == *redaction) {
            Some(entry) => entry.running += 1,
            None => entries.push(Entry { redaction: redaction.clone(), running: 1, last_used: Instant::now() }),
        }
        RedactionHold(self.clone(), redaction.clone())
    }

    pub(super) fn in_force(&self) -> Redaction {
        let mut all = Redaction::default();
        self.entries().iter().for_each(|entry| all.extend(&entry.redaction));
        all
    }
}

impl Drop for RedactionHold {
    fn drop(&mut self) {
        if let Some(entry) = self.0.entries().iter_mut().find(|entry| entry.redaction == self.1) {
            (entry.running, entry.last_used) = (entry.running.saturating_sub(1), Instant::now());
        }
    }
}
