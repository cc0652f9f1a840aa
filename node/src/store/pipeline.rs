//! Where the stages of applying run: each on a thread of its own, whenever that gains anything.

use std::io;
use std::sync::Arc;
use std::sync::mpsc::sync_channel;
use std::thread::{Builder, JoinHandle};

use assent_kernel::command::{Batch, Command, CommandBody};
use openraft::EntryPayload;
use tokio::sync::mpsc;

use super::Store;
use super::apply::{DecidedEntry, ParsedEntry};
use super::backlog::BacklogGuard;
use crate::store::replication::types::{BatchAnswer, Entry, LogId};
use crate::support::runtime::run_blocking;

/// Smaller batches are applied on the calling thread, because waking other threads would take longer.
const PIPELINED_COMMANDS_MIN: usize = 16;
/// Longest batch that is applied on the runtime's own thread.
const BRIEF_BYTES_MAX: usize = 16 << 10;

/// Callback that receives a Raft entry's result after it is written.
pub(super) type OnApplied = Box<dyn FnOnce(BatchAnswer) + Send>;

/// The error of submitting an entry after the stage threads have exited.
#[derive(Debug, thiserror::Error)]
#[error("the apply threads have exited")]
struct PipelineStopped;

/// An entry on its way through the stages.
struct Job<T> {
    work: T,
    at: LogId,
    on_applied: OnApplied,
    unwritten: BacklogGuard,
}

impl<T> Job<T> {
    fn through<U>(self, stage: impl FnOnce(T, LogId) -> U) -> Job<U> {
        Job { work: stage(self.work, self.at), at: self.at, on_applied: self.on_applied, unwritten: self.unwritten }
    }
}

/// Starts its threads with the first large batch. Dropping it waits for the backlog.
#[derive(Default)]
pub(super) struct Pipeline(Option<StageThreads>);

/// The first stage's input channel, and the threads of the three stages.
type StageThreads = (mpsc::Sender<Job<Entry>>, [JoinHandle<()>; 3]);

impl Pipeline {
    /// Applies an entry behind all earlier ones. Waits while each stage is at work and has its next entry.
    pub(super) async fn apply(&mut self, store: &Arc<Store>, entry: Entry, on_applied: OnApplied) -> io::Result<()> {
        let is_large = matches!(&entry.payload, EntryPayload::Normal(batch) if Batch::count(&batch.bytes) >= PIPELINED_COMMANDS_MIN);
        if !is_large && store.backlog.is_empty() {
            apply_here(store, entry).map(on_applied)?;
            // A follower that catches up has thousands of these in a row.
            tokio::task::yield_now().await;
            return Ok(());
        }
        let (jobs, _) = match &mut self.0 {
            Some(running) => running,
            none => none.insert(start(store)?),
        };
        let room = jobs.reserve().await.map_err(|_| io::Error::other(PipelineStopped))?;
        room.send(Job { at: entry.log_id, work: entry, on_applied, unwritten: store.backlog.enter() });
        Ok(())
    }
}

/// All stages on this thread. Stepping aside would cost a lone call a tenth of its time, and the kernel bounds what a call may take.
fn apply_here(store: &Store, entry: Entry) -> io::Result<BatchAnswer> {
    if !matches!(&entry.payload, EntryPayload::Normal(batch) if batch.bytes.len() <= BRIEF_BYTES_MAX) {
        return run_blocking(|| store.apply_or_stop(entry));
    }
    let (at, read) = (entry.log_id, store.read(entry));
    let is_call = |command: &Command| matches!(command.body, CommandBody::Evaluate(_) | CommandBody::Execution(_));
    let is_brief = matches!(&read, ParsedEntry::Batch(batch) if batch.commands().iter().all(is_call));
    let rest = || store.record(at, store.decide(at, read));
    if is_brief { rest() } else { run_blocking(rest) }
}

fn start(store: &Arc<Store>) -> io::Result<StageThreads> {
    let (sender, mut committed) = mpsc::channel::<Job<Entry>>(1);
    let ((to_decider, read), (to_recorder, decided)) = (sync_channel(0), sync_channel::<Job<DecidedEntry>>(1));
    // A stage ends when the one before it does, and a panic in one ends the process: no job is left in between.
    let reader = spawn("reader", store, move |store| {
        let jobs = std::iter::from_fn(|| committed.blocking_recv());
        let _ = jobs
            .map(|job| job.through(|entry, _| store.read(entry)))
            .try_for_each(|job| to_decider.send(job).map_err(drop));
    })?;
    let decider = spawn("decider", store, move |store| {
        let jobs = read.into_iter().map(|job| job.through(|read, at| store.decide(at, read)));
        let _ = jobs.inspect(|job| job.unwritten.decided()).try_for_each(|job| to_recorder.send(job).map_err(drop));
    })?;
    let recorder = spawn("recorder", store, move |store| {
        for Job { work, at, on_applied, unwritten } in decided {
            // openraft takes the entry for applied already, and cannot be told otherwise.
            let Ok(recorded) = store.record(at, work) else { std::process::abort() };
            drop(unwritten);
            on_applied(recorded);
        }
    })?;
    Ok((sender, [reader, decider, recorder]))
}

fn spawn(name: &str, store: &Arc<Store>, stage: impl FnOnce(&Store) + Send + 'static) -> io::Result<JoinHandle<()>> {
    let store = store.clone();
    Builder::new().name(name.to_owned()).spawn(move || stage(&store))
}

impl Drop for Pipeline {
    fn drop(&mut self) {
        if let Some((jobs, threads)) = self.0.take() {
            drop(jobs);
            // The panic hook has reported a panic.
            threads.into_iter().for_each(|thread| drop(thread.join()));
        }
    }
}
