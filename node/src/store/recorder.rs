//! Where the second stage runs: on a thread of its own, behind the first, whenever that gains anything.

use std::io;
use std::sync::Arc;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::thread::{Builder, JoinHandle};

use super::Store;
use super::apply::Decided;
use super::backlog::Unwritten;
use crate::raft::types::{BatchAnswer, LogId};

/// Fewer commands are recorded where they were decided: waking another thread would take longer.
const HANDED_OVER_FROM: usize = 16;

/// Hears what an entry came to, once it is written.
pub(super) type Answer = Box<dyn FnOnce(BatchAnswer) + Send>;
type Job = (LogId, Decided, Answer, Unwritten);

/// Starts its thread with the first large batch. Dropping it waits for the backlog.
#[derive(Default)]
pub(super) struct Recorder(Option<(SyncSender<Job>, JoinHandle<()>)>);

impl Recorder {
    /// Records an entry behind all earlier ones. Blocks while one entry is being recorded and another waits.
    pub(super) fn record(&mut self, store: &Arc<Store>, at: LogId, decided: Decided, answer: Answer) -> io::Result<()> {
        let is_large = matches!(&decided, Decided::Batch(commands, _) if commands.len() >= HANDED_OVER_FROM);
        if !is_large && store.backlog.is_empty() {
            return store.record(at, decided).map(answer);
        }
        let (jobs, _) = match &mut self.0 {
            Some(running) => running,
            none => none.insert(start(store.clone())?),
        };
        jobs.send((at, decided, answer, store.backlog.enter())).map_err(|_| io::Error::other("the recorder has ended"))
    }
}

fn start(store: Arc<Store>) -> io::Result<(SyncSender<Job>, JoinHandle<()>)> {
    let (sender, jobs) = sync_channel::<Job>(1);
    let thread = Builder::new().name("recorder".to_owned()).spawn(move || {
        for (at, decided, answer, unwritten) in jobs {
            // openraft takes the entry for applied already, and cannot be told otherwise.
            let Ok(recorded) = store.record(at, decided) else { std::process::abort() };
            drop(unwritten);
            answer(recorded);
        }
    })?;
    Ok((sender, thread))
}

impl Drop for Recorder {
    fn drop(&mut self) {
        if let Some((jobs, thread)) = self.0.take() {
            drop(jobs);
            // The panic hook has reported a panic.
            let _ = thread.join();
        }
    }
}
