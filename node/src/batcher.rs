//! Gathers commands into Raft entries. A batch waits while earlier ones are under way: under load batches grow by themselves, on an idle
//! node a command goes out at once, and no timer adds latency.

mod fair;
mod queue;

use std::future::Future;
use std::pin::Pin;
use std::sync::{Arc, OnceLock, Weak};
use std::task::{Context, Poll};

use assent_kernel::command::{Batch, Command};
use assent_kernel::machine::{AppliedBatch, CommandAnswer};
use assent_kernel::rules::{Rules, version_in_force};
use assent_telemetry::{Span, names};
use futures::stream::{FuturesUnordered, StreamExt};
use openraft::errors::{ClientWriteError, RaftError};
use tokio::sync::oneshot;

use crate::config::Limits;
use crate::outcome::ApiError;
use crate::raft::RaftHandle;
use crate::raft::types::{BatchAnswer, CommandBatch, TypeConfig};
use crate::receipts::{ReceiptBatch, ReceiptSigner};
use crate::room::Room;
use crate::seal::gate::WriteGate;
use crate::seal::recent::RecentSpans;
use crate::store::Store;
use queue::{Entrance, Exit, Proposal};

/// Raft entries under way at once while full batches wait: then replicating, deciding and recording each have one.
const BATCHES_IN_FLIGHT_MAX: usize = 4;

/// What a command came to, on the leader, once it was durable on a quorum.
#[derive(Clone)]
pub struct Settled {
    /// The machine's answer.
    pub answer: CommandAnswer,
    /// Everything that was applied with it.
    pub batch: Arc<AppliedBatch>,
    /// Signs receipts of the batch, once for all.
    pub receipts: Arc<ReceiptBatch>,
}

/// The way in for commands.
#[derive(Clone)]
pub struct Batcher {
    entrance: Entrance,
    proposer: Arc<Proposer>,
    room: Option<Arc<Room>>,
    gate: Option<WriteGate>,
}

/// What a batcher shares with the task that proposes its batches.
#[derive(Default)]
struct Proposer {
    spans: RecentSpans,
    /// Says which kernel version is in force.
    store: OnceLock<Weak<Store>>,
}

impl Proposer {
    fn frame(&self, commands: &[&Vec<u8>]) -> Vec<u8> {
        let store = self.store.get().and_then(Weak::upgrade).filter(|_| commands.len() > 1);
        let is_compact =
            store.is_some_and(|store| Rules::of(version_in_force(store.view().as_ref())).batches_are_compact);
        if is_compact { Batch::frame_compact(commands) } else { Batch::frame(commands) }
    }
}

impl Batcher {
    /// Starts gathering. Ends when every handle is dropped and what was queued is settled.
    pub fn start(raft: RaftHandle, signer: ReceiptSigner, limits: &Limits) -> Self {
        let (entrance, exit) = queue::queue(limits);
        let proposer = Arc::<Proposer>::default();
        tokio::spawn(gather(raft, signer, proposer.clone(), exit));
        Batcher { entrance, proposer, room: None, gate: None }
    }

    /// The spans whose entries came this way.
    pub fn spans(&self) -> &RecentSpans {
        &self.proposer.spans
    }

    /// The same way in, whose batches are compact once every member of this store's ledger can read that.
    pub fn for_store(self, store: &Arc<Store>) -> Self {
        self.proposer.store.get_or_init(|| Arc::downgrade(store));
        self
    }

    /// The same way in, closed while there is no room on the disk.
    pub fn while_there_is(self, room: Arc<Room>) -> Self {
        Batcher { room: Some(room), ..self }
    }

    /// The same way in, which takes commands only while the gate is open.
    pub fn behind(self, gate: WriteGate) -> Self {
        Batcher { gate: Some(gate), ..self }
    }

    /// The same way in past the gate, for the command that records an operator's override of it.
    pub fn past_gate(&self) -> Self {
        Batcher { gate: None, ..self.clone() }
    }

    /// Proposes a command and waits until it is committed and applied here.
    pub async fn submit(&self, command: Command) -> Result<Settled, ApiError> {
        let waiting = self.queue(&command, ())?;
        drop(command);
        waiting.await
    }

    /// Queues a command behind the others of its tenant, and keeps `held` until it is settled.
    pub fn queue(&self, command: &Command, held: impl Send + 'static) -> Result<Waiting, ApiError> {
        self.admit()?;
        let (reply, waiting) = Reply::new(held);
        self.entrance.enter(command, reply).map(|()| waiting)
    }

    /// The same for two commands in one Raft entry, the second right behind the first.
    pub fn queue_both(
        &self,
        [first, second]: [&Command; 2],
        held: [impl Send + 'static; 2],
    ) -> Result<[Waiting; 2], ApiError> {
        self.admit()?;
        let [(reply, waiting), (then_reply, then_waiting)] = held.map(Reply::new);
        self.entrance.enter_both((first, reply), (second, then_reply)).map(|()| [waiting, then_waiting])
    }

    fn admit(&self) -> Result<(), ApiError> {
        self.gate.as_ref().map_or(Ok(()), WriteGate::admit)?;
        self.room.as_ref().map_or(Ok(()), |room| room.admit())
    }
}

/// The way back to a command's caller.
pub struct Reply {
    caller: oneshot::Sender<Result<Settled, ApiError>>,
    held: Box<dyn Send>,
}

impl Reply {
    /// `held` is dropped when the command is settled, whether or not its caller still waits.
    fn new(held: impl Send + 'static) -> (Reply, Waiting) {
        let (caller, settled) = oneshot::channel();
        (Reply { caller, held: Box::new(held) }, Waiting(settled))
    }

    fn send(self, settled: Result<Settled, ApiError>) {
        drop(self.held);
        // A caller that went away is not told; its request id is.
        let _ = self.caller.send(settled);
    }
}

/// A command that was queued; what it comes to.
pub struct Waiting(oneshot::Receiver<Result<Settled, ApiError>>);

impl Future for Waiting {
    type Output = Result<Settled, ApiError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let stopped = || Err(ApiError::unknown("the node stopped while the command was in flight"));
        Pin::new(&mut self.0).poll(context).map(|settled| settled.unwrap_or_else(|_| stopped()))
    }
}

/// One task for all batches. What arrives while enough of them are under way goes into the next one.
async fn gather(raft: RaftHandle, signer: ReceiptSigner, proposer: Arc<Proposer>, mut exit: Exit) {
    let (mut in_flight, mut last) = (FuturesUnordered::new(), 0);
    loop {
        let count = in_flight.len();
        tokio::select! {
            biased;
            Some(()) = in_flight.next() => {}
            batch = exit.batch_of(worth_an_entry(count, last)), if count < BATCHES_IN_FLIGHT_MAX => match batch {
                Some(batch) => {
                    last = batch.iter().flat_map(Proposal::commands).count();
                    in_flight.push(propose(&raft, &signer, &proposer, batch));
                }
                None => return in_flight.collect().await,
            }
        }
    }
}

/// How many commands the next batch waits for, unless it is full sooner. Each entry costs every node a message and an fsync, so that a
/// second one goes out only if it is as large as the one under way.
const fn worth_an_entry(in_flight: usize, last: usize) -> usize {
    match in_flight {
        0 => 1,
        1 => last,
        _ => usize::MAX,
    }
}

/// One Raft entry from proposal to answers.
///
/// A crash of the leader before the entry is durable on a quorum loses it, and nobody was answered; after that every later leader has
/// it, and a retry with the same request id finds it. Answers go out only after it was applied here.
async fn propose(raft: &RaftHandle, signer: &ReceiptSigner, proposer: &Proposer, mut proposals: Vec<Proposal>) {
    let mut spans: Vec<Span> = proposals.iter_mut().filter_map(Proposal::leave).collect();
    let parents = (!spans.is_empty()).then(|| spans.iter().map(|span| *span.context()).collect());
    let framed = proposer.frame(&proposals.iter().flat_map(Proposal::commands).collect::<Vec<_>>());
    let replies: Vec<_> = proposals.into_iter().flat_map(Proposal::into_replies).collect();
    let written = raft.client_write(CommandBatch { parents, ..CommandBatch::from(framed) }).await;
    for span in &mut spans {
        match &written {
            Ok(response) => span.set(names::RAFT_INDEX, response.log_id.index.cast_signed()),
            Err(error) => span.fail(api_error(error).code),
        }
        span.set(names::RAFT_COMMANDS, replies.len() as i64);
    }
    drop(spans);
    let batch = match written.map_err(|error| api_error(&error)).and_then(|response| applied(response.data)) {
        Ok(batch) => batch,
        Err(error) => {
            for reply in replies {
                reply.send(Err(error.clone()));
            }
            return;
        }
    };
    proposer.spans.take_in(&batch);
    let receipts = Arc::new(signer.batch(&batch));
    for (answer, reply) in batch.answers.iter().zip(replies) {
        let settled = Settled { answer: answer.clone(), batch: batch.clone(), receipts: receipts.clone() };
        reply.send(Ok(settled));
    }
}

/// What a committed batch came to.
fn applied(answer: BatchAnswer) -> Result<Arc<AppliedBatch>, ApiError> {
    match answer {
        BatchAnswer::Applied(batch) => Ok(batch),
        BatchAnswer::TooLarge => Err(ApiError::overloaded()),
        BatchAnswer::NotApplied | BatchAnswer::Nothing => {
            Err(ApiError::unknown("the command was committed but not applied on this node"))
        }
    }
}

fn api_error(error: &RaftError<TypeConfig, ClientWriteError<TypeConfig>>) -> ApiError {
    match error {
        // Rejected before it was appended: nothing happened.
        RaftError::APIError(ClientWriteError::ForwardToLeader(_)) => ApiError::no_leader(),
        // Discarded here while another leader's log was taken over; an earlier copy may yet be committed by that leader.
        RaftError::APIError(ClientWriteError::LogEntryDiscarded(_)) => {
            ApiError::unknown("the leader changed while the command was in flight")
        }
        other => ApiError::unknown(format!("consensus: {other}")),
    }
}
