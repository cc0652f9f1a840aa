//! Automatic batching on one connection. A command is sent immediately, with its own method, unless two requests are in flight. The
//! commands that arrive meanwhile go out together when one of those returns. Under high load, the two requests are kept about equally large.
//!
//! A batch carries single attempts: credentials, deadlines and retries stay with each caller. It runs in its own task, so a cancelled
//! caller takes nothing with it.

mod command;
mod limits;
mod load;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use assent_proto::v1::batch_client::BatchClient;
use assent_proto::v1::{BatchCommand, BatchRequest, BatchResult};
use prost::Message;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use tokio::time::timeout;
use tonic::transport::Channel;
use tonic::{Request, Response};

pub(crate) use command::Batchable;

use crate::deadline::Deadline;
use crate::error::{ClientError, Effect, Failure};
use limits::{BATCH_BYTES_MAX, COMMAND_BYTES_MAX, FALLBACK, IN_FLIGHT_MAX, WAIT_MAX};
use load::Load;

/// Largest response that the client accepts, in bytes: a thousand decisions with long receipts.
pub(crate) const ANSWER_BYTES_MAX: usize = 128 << 20;

/// Whether the environment leaves batching on.
pub(crate) fn is_enabled() -> Result<bool, ClientError> {
    let value = std::env::var_os("ASSENT_BATCHING").unwrap_or_default();
    match value.to_string_lossy().trim().to_ascii_lowercase().as_str() {
        "" | "on" | "true" | "1" => Ok(true),
        "off" | "false" | "0" => Ok(false),
        other => Err(ClientError::Config(format!("ASSENT_BATCHING is {other:?}; set it to on or off"))),
    }
}

/// The batches of one connection, shared by all credentials that use it.
pub(crate) struct Batcher {
    slots: Arc<Semaphore>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    newest: Option<OpenBatch>,
    refused_at: Option<Instant>,
    load: Load,
}

/// Counts a command in the connection's load until it is dropped.
struct Pending<'a>(&'a Batcher);

impl<'a> Pending<'a> {
    fn new(batcher: &'a Batcher) -> Self {
        batcher.state().load.enter(Instant::now());
        Pending(batcher)
    }
}

impl Drop for Pending<'_> {
    fn drop(&mut self) {
        self.0.state().load.leave();
    }
}

/// A batch that accepts commands until its task closes the queue.
struct OpenBatch {
    queue: mpsc::UnboundedSender<Box<Member>>,
    commands: usize,
    bytes: usize,
    /// Notified when the batch is large enough to go out beside another request.
    filled: Arc<Notify>,
}

struct Member {
    command: BatchCommand,
    deadline: Deadline,
    reply: oneshot::Sender<Reply>,
}

enum Reply {
    Result(Box<BatchResult>),
    Failure(Failure),
    /// Nothing was recorded, and the caller sends its command itself, in this slot if there is one.
    SendAlone(Option<OwnedSemaphorePermit>),
}

impl Default for Batcher {
    fn default() -> Self {
        Batcher { slots: Arc::new(Semaphore::new(IN_FLIGHT_MAX)), state: Mutex::default() }
    }
}

/// Makes one attempt, which the caller abandons after `time`.
pub(crate) async fn send<Q: Batchable>(
    batcher: Option<Arc<Batcher>>,
    channel: Channel,
    request: Request<Q>,
    time: Duration,
) -> Result<Q::Response, Failure> {
    let _pending = batcher.as_deref().map(Pending::new);
    let reply = match &batcher {
        Some(batcher) => batcher.submit(&channel, &request, time).await,
        None => Reply::SendAlone(None),
    };
    match reply {
        Reply::SendAlone(_slot) => {
            let response = Q::send_alone(channel, request).await;
            response.map(Response::into_inner).map_err(|status| Failure::from_status(&status))
        }
        Reply::Result(result) => request.get_ref().response(*result).ok_or_else(Failure::missing_result),
        Reply::Failure(failure) => Err(failure),
    }
}

impl Batcher {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn submit<Q: Batchable>(self: &Arc<Self>, channel: &Channel, request: &Request<Q>, time: Duration) -> Reply {
        let is_refused = self.state().refused_at.is_some_and(|at| at.elapsed() < FALLBACK);
        // A command whose deadline is near could spend all of its time waiting.
        if is_refused || time <= 2 * WAIT_MAX || request.get_ref().encoded_len() > COMMAND_BYTES_MAX {
            return Reply::SendAlone(None);
        }
        if !self.state().load.is_high()
            && let Ok(slot) = self.slots.clone().try_acquire_owned()
        {
            return Reply::SendAlone(Some(slot));
        }
        let reply = self.join(channel, command_of(request), Deadline::after(time));
        reply.await.unwrap_or_else(|_| Reply::Failure(Failure::missing_result()))
    }

    /// Adds a command to the newest batch, or starts one if that is full or has left.
    fn join(
        self: &Arc<Self>,
        channel: &Channel,
        command: BatchCommand,
        deadline: Deadline,
    ) -> oneshot::Receiver<Reply> {
        let ((reply, receiver), bytes) = (oneshot::channel(), command.encoded_len());
        let mut member = Box::new(Member { command, deadline, reply });
        let mut state = self.state();
        let (min, max) = (state.load.batch_min(), state.load.batch_max());
        if let Some(open) = &mut state.newest
            && open.commands < max
            && open.bytes + bytes <= BATCH_BYTES_MAX
        {
            (open.commands, open.bytes) = (open.commands + 1, open.bytes + bytes);
            if open.commands >= min {
                open.filled.notify_one();
            }
            match open.queue.send(member) {
                Ok(()) => return receiver,
                Err(closed) => member = closed.0,
            }
        }
        let (queue, members) = mpsc::unbounded_channel();
        let _ = queue.send(member);
        let filled = Arc::new(Notify::new());
        if let Some(previous) = state.newest.replace(OpenBatch { queue, commands: 1, bytes, filled: filled.clone() }) {
            previous.filled.notify_one();
        }
        tokio::spawn(self.clone().dispatch(channel.clone(), members, filled));
        receiver
    }

    /// Under high load, a small batch does not take the second slot: the commands right behind it would wait a whole round trip.
    async fn slot(&self, filled: &Notify) -> Option<OwnedSemaphorePermit> {
        // First, so that the batch keeps its place in the queue.
        let slot = self.slots.clone().acquire_owned().await.ok();
        if self.state().load.is_high() {
            tokio::select! {
                biased;
                () = filled.notified() => {}
                others = self.slots.acquire_many(IN_FLIGHT_MAX as u32 - 1) => {
                    drop(others);
                    // Lets the callers that are ready to run join first.
                    tokio::task::yield_now().await;
                }
            }
        }
        slot
    }

    /// Waits for a slot, sends the commands whose callers still wait, and distributes the results.
    async fn dispatch(
        self: Arc<Self>,
        channel: Channel,
        mut queue: mpsc::UnboundedReceiver<Box<Member>>,
        filled: Arc<Notify>,
    ) {
        let mut slot = timeout(WAIT_MAX, self.slot(&filled)).await.ok().flatten();
        queue.close();
        let (mut commands, mut callers, mut longest) = (Vec::new(), Vec::new(), Duration::ZERO);
        while let Some(member) = queue.recv().await {
            if !member.reply.is_closed() {
                let time = member.deadline.remaining();
                let timeout_ms = u32::try_from(time.as_millis() + 1).unwrap_or(u32::MAX);
                commands.push(BatchCommand { timeout_ms, ..member.command });
                callers.push(member.reply);
                longest = longest.max(time);
            }
        }
        let replies = match commands.len() {
            0 | 1 => vec![Reply::SendAlone(slot.take())],
            _ => self.exchange(channel, commands, longest).await,
        };
        for (caller, reply) in callers.into_iter().zip(replies) {
            let _ = caller.send(reply);
        }
    }

    async fn exchange(&self, channel: Channel, commands: Vec<BatchCommand>, time: Duration) -> Vec<Reply> {
        let each = 0..commands.len();
        let mut client = BatchClient::new(channel).max_decoding_message_size(ANSWER_BYTES_MAX);
        let failure = match timeout(time, client.submit(BatchRequest { commands })).await {
            Ok(Ok(response)) => return response.into_inner().results.into_iter().map(reply_of).collect(),
            Ok(Err(status)) => Failure::from_status(&status),
            Err(_) => Failure::timeout(),
        };
        if failure.effect != Effect::Refused {
            return each.map(|_| Reply::Failure(failure.clone())).collect();
        }
        // An older node, or a proxy that permits only the methods it knows.
        self.state().refused_at = Some(Instant::now());
        each.map(|_| Reply::SendAlone(None)).collect()
    }
}

fn command_of<Q: Batchable>(request: &Request<Q>) -> BatchCommand {
    let text = |key| request.metadata().get(key).and_then(|value| value.to_str().ok()).unwrap_or_default().to_owned();
    let (authorization, traceparent) = (Some(text("authorization")), text("traceparent"));
    BatchCommand { authorization, traceparent, ..request.get_ref().clone().into_command() }
}

fn reply_of(result: BatchResult) -> Reply {
    match &result.failure {
        Some(failure) if failure.code == "SEND_ALONE" => Reply::SendAlone(None),
        Some(failure) => Reply::Failure(Failure::from_item(failure)),
        None => Reply::Result(Box::new(result)),
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures::poll;

    use super::*;

    fn busy() -> (Batcher, OwnedSemaphorePermit) {
        let batcher = Batcher::default();
        (0..64).for_each(|_| batcher.state().load.enter(Instant::now()));
        let in_flight = batcher.slots.clone().try_acquire_owned().unwrap();
        (batcher, in_flight)
    }

    #[tokio::test]
    async fn a_full_batch_takes_the_second_slot_and_a_small_one_waits_for_both() {
        let ((batcher, in_flight), first_filled, second_filled) = (busy(), Notify::new(), Notify::new());
        let (mut first, mut second) = (pin!(batcher.slot(&first_filled)), pin!(batcher.slot(&second_filled)));
        assert!(poll!(&mut first).is_pending() && poll!(&mut second).is_pending());
        first_filled.notify_one();
        let sent = poll!(&mut first);
        assert!(sent.is_ready(), "the later batch must not take its slot");
        drop(in_flight);
        assert!(poll!(&mut second).is_pending() && poll!(&mut second).is_pending());
        drop(sent);
        assert!(second.await.is_some());
    }
}
