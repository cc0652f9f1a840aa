//! Reads spans ahead on all cores. The walk takes them in order, so its findings do not depend on the threads' timing.

use std::num::NonZero;
use std::sync::mpsc::{Receiver, sync_channel};
use std::thread;

use assent_ledger::archive::SpanFolder;

/// Beyond this, the serial part of the walk is the bottleneck.
const THREADS_MAX: usize = 16;
/// Finished spans that each thread holds. They bound the memory.
const QUEUE_LENGTH: usize = 2;

/// The threads' results. Of `n` threads, thread `k` reads the spans `k`, `k + n`, and so on.
pub struct Prefetched<T> {
    queues: Vec<Receiver<(usize, Option<T>)>>,
    next: usize,
}

impl<T> Prefetched<T> {
    /// The result for a span, if a thread has read it, and neither it nor a later one was taken.
    pub fn take(&mut self, index: usize) -> Option<T> {
        self.next = (index >= self.next).then_some(index + 1)?;
        self.queues.get(index.checked_rem(self.queues.len())?)?.iter().find(|(read, _)| *read == index)?.1
    }
}

/// Runs `walk` while other threads pass the spans and a reusable buffer to `read`.
pub fn scope<T: Send, R>(
    folders: &[SpanFolder],
    read: &(impl Fn(SpanFolder, &mut Vec<u8>) -> Option<T> + Sync),
    walk: impl FnOnce(&mut Prefetched<T>) -> R,
) -> R {
    let cores = thread::available_parallelism().map_or(1, NonZero::get).min(THREADS_MAX).min(folders.len());
    let count = if cores > 1 { cores } else { 0 };
    thread::scope(|scope| {
        let start = |first: usize| {
            let (sender, receiver) = sync_channel(QUEUE_LENGTH);
            let work = move || {
                let (mut buffer, mut own) = (Vec::new(), folders.iter().enumerate().skip(first).step_by(count));
                own.try_for_each(|(index, folder)| sender.send((index, read(*folder, &mut buffer))).ok())
            };
            // If the thread does not start, its queue is closed, and the walk reads those spans itself.
            drop(thread::Builder::new().spawn_scoped(scope, work));
            receiver
        };
        // Dropping the queues stops the threads.
        walk(&mut Prefetched { queues: (0..count).map(start).collect(), next: 0 })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_span_that_is_requested_twice_does_not_discard_the_later_ones() {
        let (sender, receiver) = sync_channel(3);
        (0..3).for_each(|index| sender.send((index, Some(index))).unwrap());
        drop(sender);
        let mut spans = Prefetched { queues: vec![receiver], next: 0 };
        assert_eq!([1, 1, 2].map(|index| spans.take(index)), [Some(1), None, Some(2)]);
    }
}
