//! Limits how many large messages are in memory at once. The limit on one message does not bound the sum over all connections.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The size from which a message is large, in bytes.
const LARGE_BYTES: usize = 1 << 20;
/// Large messages that one queue admits at once.
const LARGE_MAX: usize = 4;

/// The queue for large messages in one direction.
#[derive(Clone)]
pub struct LargeQueue(Arc<Semaphore>);

/// One message's place in a queue, which it gives up when it is dropped.
pub struct Ticket {
    queue: LargeQueue,
    permit: Option<OwnedSemaphorePermit>,
}

impl LargeQueue {
    /// An empty queue.
    pub fn new() -> LargeQueue {
        LargeQueue(Arc::new(Semaphore::new(LARGE_MAX)))
    }

    /// A ticket for a message that is still small.
    pub fn ticket(&self) -> Ticket {
        Ticket { queue: self.clone(), permit: None }
    }
}

impl Ticket {
    /// Moves the place to a new ticket, which travels with the message.
    pub fn take(&mut self) -> Ticket {
        Ticket { queue: self.queue.clone(), permit: self.permit.take() }
    }

    /// Waits until a message may be this long. Its sender is not read meanwhile, which slows it down.
    pub async fn resize(&mut self, bytes: usize) {
        if bytes < LARGE_BYTES {
            self.permit = None;
        } else if self.permit.is_none() {
            self.permit = self.queue.0.clone().acquire_owned().await.ok();
        }
    }
}
