//! Bounds the work in progress, and drains it when the gateway stops. A call outlives its connection, so the limit on connections does not bound calls.

use std::sync::Arc;
use std::time::Duration;

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::Response;
use rustix::process::{Resource, getrlimit};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::answer::refused;

/// How long a request waits for a slot.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(10);
/// Most connections of a listener.
const CONNECTIONS_MAX: u32 = 4_096;
/// Most calls in progress, and most open MCP streams.
const SLOTS_MAX: u32 = 1_024;

/// The right to keep one call or stream in progress.
pub type Slot = OwnedSemaphorePermit;

/// The gateway's limits on concurrent work.
pub struct Capacity {
    /// Most connections of a listener: a quarter of the files that the process may open. The rest is for the ledger and the tools.
    pub connections: usize,
    slots: u32,
    calls: Arc<Semaphore>,
    streams: Arc<Semaphore>,
    /// Cancelled when the gateway begins to stop: listeners and open-ended streams close.
    pub stopping: CancellationToken,
    /// Cancelled when draining has taken too long: calls are stopped, and recorded as unknown.
    pub aborted: CancellationToken,
}

/// No slot became free in time.
#[derive(Debug, thiserror::Error)]
#[error("This call did not run: the gateway has its maximum of {0} requests in progress. Try again later.")]
pub struct Overloaded(u32);

impl Overloaded {
    /// The response for an HTTP client.
    pub fn response(&self) -> Response {
        let mut response = refused(StatusCode::TOO_MANY_REQUESTS, &self.to_string());
        response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
        response
    }
}

impl Capacity {
    /// The limits that fit this process.
    pub fn of_process() -> Capacity {
        let files = getrlimit(Resource::Nofile).current.and_then(|limit| u32::try_from(limit).ok()).unwrap_or(u32::MAX);
        let connections = (files / 4).clamp(8, CONNECTIONS_MAX);
        let slots = connections.min(SLOTS_MAX);
        let semaphore = || Arc::new(Semaphore::new(slots as usize));
        let (stopping, aborted) = (CancellationToken::new(), CancellationToken::new());
        Capacity {
            connections: connections as usize,
            slots,
            calls: semaphore(),
            streams: semaphore(),
            stopping,
            aborted,
        }
    }

    /// Waits for a slot for a call.
    pub async fn call(&self) -> Result<Slot, Overloaded> {
        let slot = timeout(QUEUE_TIMEOUT, self.calls.clone().acquire_owned()).await;
        slot.ok().and_then(Result::ok).ok_or(Overloaded(self.slots))
    }

    /// Takes a slot for an open-ended stream. Streams have their own, so that they cannot starve calls.
    pub fn stream(&self) -> Result<Slot, Overloaded> {
        self.streams.clone().try_acquire_owned().map_err(|_| Overloaded(self.slots))
    }

    /// The number of calls in progress.
    pub fn calls_in_flight(&self) -> usize {
        (self.slots as usize).saturating_sub(self.calls.available_permits())
    }

    /// Completes when no call is in progress, including those whose caller has left.
    pub async fn drained(&self) {
        let _ = self.calls.acquire_many(self.slots).await;
    }
}
