//! The signal that ends a node's background work.

use std::fs::File;
use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

/// Tells a task when its node stops. Each clone also keeps the data directory locked, so that no other node opens it while a task may still
/// write there. Declare it as a struct's last field, so that it is dropped last.
#[derive(Clone)]
pub(crate) struct Shutdown {
    token: CancellationToken,
    _directory_lock: Arc<File>,
}

impl Shutdown {
    pub fn new(directory_lock: File) -> Self {
        Shutdown { token: CancellationToken::new(), _directory_lock: Arc::new(directory_lock) }
    }

    pub fn request(&self) {
        self.token.cancel();
    }

    pub fn is_requested(&self) -> bool {
        self.token.is_cancelled()
    }

    pub async fn requested(&self) {
        self.token.cancelled().await;
    }

    /// Sleeps; false when the node stops instead.
    pub async fn sleep(&self, time: Duration) -> bool {
        tokio::time::timeout(time, self.requested()).await.is_err()
    }

    /// Runs `work` until it ends or the node stops, which cancels it.
    pub async fn cancels(&self, work: impl Future) {
        tokio::select! {
            _ = work => {}
            () = self.requested() => {}
        }
    }
}
