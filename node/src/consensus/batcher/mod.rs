//! Batches commands into Raft entries. A batch waits while earlier ones are in flight, so batches grow under load, an idle node proposes
//! a command immediately, and no timer adds latency.

mod fair;
mod limits;
mod queue;
mod window;

use std::future::Future;
use std::pin::Pin;
use std::sync::{Arc, OnceLock, Weak};
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use assent_kernel::command::{Batch, Command};
use assent_kernel::machine::{AppliedBatch, CommandAnswer};
use assent_kernel::refusal::Refusal;
use assent_kernel::rules::{Rules, version_in_force};
use assent_telemetry::{Span, names};
use futures::FutureExt;
use futures::stream::{FuturesUnordered, StreamExt};
use openraft::errors::{ClientWriteError, RaftError};
use tokio::sync::oneshot;

use crate::config::Limits;
use crate::consensus::RaftHandle;
use crate::consensus::outcome::ApiError;
use crate::consensus::receipts::{ReceiptBatch, ReceiptSigner};
use crate::consensus::write_gate::WriteGate;
use crate::store::Store;
use crate::store::disk_space::Room;
use crate::store::replication::types::{BatchAnswer, CommandBatch, TypeConfig};
use crate::store::span::recent::RecentSpans;
use queue::{Proposal, QueueReceiver, QueueSender};

/// A command's result on the leader, once it is durable on a quorum.
#[derive(Clone)]
pub struct CommandResult {
    /// The state machine's result.
    pub answer: CommandAnswer,
    /// The applied batch that contains the command.
    pub batch: Arc<AppliedBatch>,
    /// Signs the batch's receipts with one signature.
    pub receipts: Arc<ReceiptBatch>,
}

/// Former name of [`CommandResult`].
pub type Settled = CommandResult;

/// A failure after a command was queued, which leaves its outcome unknown.
#[derive(Debug, thiserror::Error)]
enum ProposalError<'a> {
    #[error("the node stopped while the command was in flight")]
    Stopped,
    #[error("the command was committed but not applied on this node")]
    NotApplied,
    #[error("the leader changed while the command was in flight")]
    LeaderChanged,
    #[error("consensus: {0}")]
    Consensus(&'a RaftError<TypeConfig, ClientWriteError<TypeConfig>>),
}

impl From<ProposalError<'_>> for ApiError {
    fn from(error: ProposalError<'_>) -> Self {
        ApiError::unknown(error.to_string())
    }
}

/// The handle through which commands are submitted.
#[derive(Clone)]
pub struct Batcher {
    sender: QueueSender,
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
        let (batcher, task) = Self::with_task(raft, signer, limits);
        tokio::spawn(task);
        batcher
    }

    /// The same for a caller that spawns the task.
    pub(crate) fn with_task(
        raft: RaftHandle,
        signer: ReceiptSigner,
        limits: &Limits,
    ) -> (Self, impl Future<Output = ()> + use<>) {
        let (sender, receiver) = queue::queue(limits);
        let proposer = Arc::<Proposer>::default();
        let task = gather(raft, signer, proposer.clone(), receiver);
        (Batcher { sender, proposer, room: None, gate: None }, task)
    }

    /// The spans whose entries came this way.
    pub fn spans(&self) -> &RecentSpans {
        &self.proposer.spans
    }

    /// Uses the compact batch encoding once every member of this store's ledger can read it.
    pub fn for_store(self, store: &Arc<Store>) -> Self {
        self.proposer.store.get_or_init(|| Arc::downgrade(store));
        self
    }

    /// Rejects commands while disk space is low.
    pub fn with_disk_guard(self, room: Arc<Room>) -> Self {
        Batcher { room: Some(room), ..self }
    }

    /// Accepts commands only while the gate is open.
    pub fn with_write_gate(self, gate: WriteGate) -> Self {
        Batcher { gate: Some(gate), ..self }
    }

    /// Former name of [`Batcher::with_disk_guard`].
    pub fn while_there_is(self, room: Arc<Room>) -> Self {
        self.with_disk_guard(room)
    }

    /// Former name of [`Batcher::with_write_gate`].
    pub fn behind(self, gate: WriteGate) -> Self {
        self.with_write_gate(gate)
    }

    /// A handle that bypasses the gate, for the command that records an operator's override.
    pub fn past_gate(&self) -> Self {
        Batcher { gate: None, ..self.clone() }
    }

    /// Proposes a command and waits until it is committed and applied here.
    pub async fn submit(&self, command: Command) -> Result<CommandResult, ApiError> {
        let waiting = self.queue(&command, ())?;
        drop(command);
        waiting.await
    }

    /// Queues a command behind the others of its tenant, and keeps `held` until it is settled.
    pub fn queue(&self, command: &Command, held: impl Send + 'static) -> Result<PendingResult, ApiError> {
        self.admit(command)?;
        let (reply, waiting) = Reply::new(held);
        self.sender.enter(command, reply).map(|()| waiting)
    }

    /// The same for two commands in one Raft entry, the second right behind the first.
    pub fn queue_both(
        &self,
        [first, second]: [&Command; 2],
        held: [impl Send + 'static; 2],
    ) -> Result<[PendingResult; 2], ApiError> {
        self.admit(first)?;
        let [(reply, waiting), (then_reply, then_waiting)] = held.map(Reply::new);
        self.sender.enter_both((first, reply), (second, then_reply)).map(|()| [waiting, then_waiting])
    }

    fn admit(&self, command: &Command) -> Result<(), ApiError> {
        self.gate.as_ref().map_or(Ok(()), WriteGate::admit)?;
        let store = self.proposer.store.get().and_then(Weak::upgrade);
        if store.is_some_and(|store| !store.open_span.has_room_for(command)) {
            return Err(ApiError::from(&Refusal::SpanFull));
        }
        self.room.as_ref().map_or(Ok(()), |room| room.admit_command(command))
    }
}

/// The way back to a command's caller.
pub struct Reply {
    caller: oneshot::Sender<Result<CommandResult, ApiError>>,
    held: Box<dyn Send>,
}

impl Reply {
    /// `held` is dropped when the command is settled, whether or not its caller still waits.
    fn new(held: impl Send + 'static) -> (Reply, PendingResult) {
        let (caller, settled) = oneshot::channel();
        (Reply { caller, held: Box::new(held) }, PendingResult(settled))
    }

    fn send(self, settled: Result<CommandResult, ApiError>) {
        drop(self.held);
        // A caller that went away is not told; its request id is.
        let _ = self.caller.send(settled);
    }
}

/// Future of a queued command's result.
pub struct PendingResult(oneshot::Receiver<Result<CommandResult, ApiError>>);

/// Former name of [`PendingResult`].
pub type Waiting = PendingResult;

impl Future for PendingResult {
    type Output = Result<CommandResult, ApiError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let stopped = || Err(ProposalError::Stopped.into());
        Pin::new(&mut self.0).poll(context).map(|settled| settled.unwrap_or_else(|_| stopped()))
    }
}

/// One task for all batches. Commands that arrive while the window is full wait in the queue.
async fn gather(raft: RaftHandle, signer: ReceiptSigner, proposer: Arc<Proposer>, mut receiver: QueueReceiver) {
    let mut in_flight = FuturesUnordered::new();
    loop {
        tokio::select! {
            biased;
            Some((flight, latency)) = in_flight.next() => receiver.finish(flight, latency),
            next = receiver.next() => match next {
                Some((batch, flight)) => {
                    in_flight.push(propose(&raft, &signer, &proposer, batch).map(|latency| (flight, latency)));
                }
                None => return in_flight.map(drop).collect().await,
            }
        }
    }
}

/// One Raft entry from proposal to answers. Returns the time until it was applied, if it was.
///
/// A crash of the leader before the entry is durable on a quorum loses it, and nobody was answered; after that every later leader has
/// it, and a retry with the same request id finds it. Answers go out only after it was applied here.
async fn propose(
    raft: &RaftHandle,
    signer: &ReceiptSigner,
    proposer: &Proposer,
    mut proposals: Vec<Proposal>,
) -> Option<Duration> {
    let mut spans: Vec<Span> = proposals.iter_mut().filter_map(Proposal::leave).collect();
    let parents = (!spans.is_empty()).then(|| spans.iter().map(|span| *span.context()).collect());
    let framed = proposer.frame(&proposals.iter().flat_map(Proposal::commands).collect::<Vec<_>>());
    let replies: Vec<_> = proposals.into_iter().flat_map(Proposal::into_replies).collect();
    let proposed = Instant::now();
    let written = raft.client_write(CommandBatch { parents, ..CommandBatch::from(framed) }).await;
    let latency = proposed.elapsed();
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
            return None;
        }
    };
    proposer.spans.take_in(&batch);
    let receipts = Arc::new(signer.batch(&batch));
    for (answer, reply) in batch.answers.iter().zip(replies) {
        let settled = CommandResult { answer: answer.clone(), batch: batch.clone(), receipts: receipts.clone() };
        reply.send(Ok(settled));
    }
    Some(latency)
}

/// What a committed batch came to.
fn applied(answer: BatchAnswer) -> Result<Arc<AppliedBatch>, ApiError> {
    match answer {
        BatchAnswer::Applied(batch) => Ok(batch),
        BatchAnswer::TooLarge => Err(ApiError::overloaded()),
        BatchAnswer::NotApplied | BatchAnswer::Nothing => Err(ProposalError::NotApplied.into()),
    }
}

fn api_error(error: &RaftError<TypeConfig, ClientWriteError<TypeConfig>>) -> ApiError {
    match error {
        // Rejected before it was appended: nothing happened.
        RaftError::APIError(ClientWriteError::ForwardToLeader(_)) => ApiError::no_leader(),
        // Discarded here while another leader's log was taken over; an earlier copy may yet be committed by that leader.
        RaftError::APIError(ClientWriteError::LogEntryDiscarded(_)) => ProposalError::LeaderChanged.into(),
        other => ProposalError::Consensus(other).into(),
    }
}

impl Room {
    /// Whether a new command may be recorded.
    pub fn admit(&self) -> Result<(), ApiError> {
        let full = || ApiError::disk_full(self.free_bytes(), self.reserve_bytes);
        if !self.is_enough() {
            return Err(full());
        }
        let message = "the disks of too many followers are nearly full; free space on them";
        if self.quorum_is_short() { Err(super::outcome::with_message(full(), message)) } else { Ok(()) }
    }
}
