//! Detects an idle connection: one that has no request in progress and takes no response. That covers clients that never send a byte, HTTP/2 without
//! streams, and clients that stop reading.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::{Instant, sleep_until};

/// The activity of one connection.
#[derive(Clone)]
pub struct Activity(Arc<Mutex<State>>);

struct State {
    requests: usize,
    last: Instant,
}

/// Keeps a connection active while a request is being handled.
pub struct Handling(Activity);

impl Activity {
    /// A connection that was just accepted.
    pub fn new() -> Activity {
        Activity(Arc::new(Mutex::new(State { requests: 0, last: Instant::now() })))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes a request.
    pub fn handling(&self) -> Handling {
        self.state().requests += 1;
        Handling(self.clone())
    }

    /// Notes that the client took a part of a response.
    pub fn touch(&self) {
        self.state().last = Instant::now();
    }

    /// Completes when the connection has been idle for `limit`.
    pub async fn idle_for(&self, limit: Duration) {
        loop {
            let until = match &*self.state() {
                State { requests: 0, last } => *last + limit,
                _ => Instant::now() + limit,
            };
            if until <= Instant::now() {
                return;
            }
            sleep_until(until).await;
        }
    }
}

impl Drop for Handling {
    fn drop(&mut self) {
        let mut state = self.0.state();
        (state.requests, state.last) = (state.requests.saturating_sub(1), Instant::now());
    }
}
