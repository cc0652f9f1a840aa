//! A stream that its owner can take back from the task that polls it.
//!
//! The HTTP/2 client polls a request body in a task of its own, which outlives an abandoned call. All request streams that openraft makes for
//! one follower share a locked log reader. An abandoned stream that is no longer polled could keep the lock, which would block both its
//! successor and the purging of the log.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};

use futures::{Stream, StreamExt, stream};

struct Shared<S> {
    inner: Option<S>,
    reader: Option<Waker>,
}

/// Dropping it drops the inner stream at once, and ends the stream that was handed out.
pub struct Owner<S>(Arc<Mutex<Shared<S>>>);

fn lock<S>(shared: &Mutex<Shared<S>>) -> MutexGuard<'_, Shared<S>> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The same items, for as long as the owner lives.
pub fn revocable<S: Stream + Unpin>(inner: S) -> (Owner<S>, impl Stream<Item = S::Item> + Unpin) {
    let shared = Arc::new(Mutex::new(Shared { inner: Some(inner), reader: None }));
    let owner = Owner(shared.clone());
    let items = stream::poll_fn(move |context| {
        let mut shared = lock(&shared);
        let next = shared.inner.as_mut().map_or(Poll::Ready(None), |inner| inner.poll_next_unpin(context));
        if next.is_pending() {
            shared.reader = Some(context.waker().clone());
        }
        next
    });
    (owner, items)
}

impl<S> Drop for Owner<S> {
    fn drop(&mut self) {
        let mut shared = lock(&self.0);
        shared.inner = None;
        if let Some(reader) = shared.reader.take() {
            reader.wake();
        }
    }
}
