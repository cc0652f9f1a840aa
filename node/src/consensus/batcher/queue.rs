//! The queue between callers and Raft: commands wait in it as their bytes, so that what is bounded is what there really is. It is bounded
//! in commands and in bytes, and is emptied in batches that every replica can read.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use assent_kernel::command::{Batch, Command};
use assent_kernel::limits::BATCH_BYTES_MAX;
use assent_ledger::ids::TenantId;
use assent_telemetry::{Span, call};
use tokio::sync::mpsc;

use super::Reply;
use super::fair::{FairQueue, Size};
use crate::config::Limits;
use crate::consensus::outcome::ApiError;

/// Longest command that a batch has room for, in bytes.
pub const COMMAND_BYTES_MAX: usize = BATCH_BYTES_MAX - Batch::FRAME_BYTES - Batch::COMMAND_FRAME_BYTES;

/// A command that waits to be proposed.
pub struct Proposal {
    /// Its bytes, as they go into the batch.
    pub command: Vec<u8>,
    /// Who waits for it.
    pub reply: Reply,
    /// A command that has to come right behind it, and who waits for that.
    then: Option<(Vec<u8>, Reply)>,
    /// Its time in the queue, if its call's trace is kept.
    span: Option<Span>,
    since: Instant,
}

impl Proposal {
    /// Its commands, in their order.
    pub fn commands(&self) -> impl Iterator<Item = &Vec<u8>> {
        std::iter::once(&self.command).chain(self.then.as_ref().map(|(command, _)| command))
    }

    /// Ends its time in the queue; what follows is a span of its own.
    pub fn leave(&mut self) -> Option<Span> {
        self.span.take().map(|queued| queued.then("raft"))
    }

    /// Who waits for each of them.
    pub fn into_replies(self) -> impl Iterator<Item = Reply> {
        std::iter::once(self.reply).chain(self.then.map(|(_, reply)| reply))
    }

    /// What it takes in a batch.
    fn size(&self) -> Size {
        let bytes = self.commands().map(|command| command.len() + Batch::COMMAND_FRAME_BYTES).sum();
        Size { commands: self.commands().count(), bytes }
    }
}

struct Queue {
    proposals: FairQueue<Proposal>,
    /// The longest that a proposal of the last batch has waited.
    wait: Duration,
}

fn lock(queue: &Mutex<Queue>) -> MutexGuard<'_, Queue> {
    queue.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The end of the queue at which callers add commands.
#[derive(Clone)]
pub struct QueueSender {
    queue: Arc<Mutex<Queue>>,
    bell: mpsc::Sender<()>,
}

/// The end of the queue from which batches are taken.
pub struct QueueReceiver {
    queue: Arc<Mutex<Queue>>,
    bell: mpsc::Receiver<()>,
    batch_max: Size,
}

/// An empty queue.
pub fn queue(limits: &Limits) -> (QueueSender, QueueReceiver) {
    // The smallest queue has room for two commands that belong together.
    let room = Size { commands: limits.queue_commands_max.max(2), bytes: limits.queue_bytes_max };
    let queue = Arc::new(Mutex::new(Queue { proposals: FairQueue::new(room), wait: Duration::ZERO }));
    let (ring, bell) = mpsc::channel(1);
    let batch_max = Size { commands: limits.batch_commands_max, bytes: limits.batch_bytes_max };
    (QueueSender { queue: queue.clone(), bell: ring }, QueueReceiver { queue, bell, batch_max })
}

impl QueueSender {
    /// Queues a command, or refuses it at once: memory stays bounded, and the caller knows that nothing happened.
    pub fn enter(&self, command: &Command, reply: Reply) -> Result<(), ApiError> {
        self.queue(&command.caller.tenant, encode(command)?, reply, None)
    }

    /// The same for two commands, of which the second comes right behind the first.
    pub fn enter_both(&self, first: (&Command, Reply), second: (&Command, Reply)) -> Result<(), ApiError> {
        let then = (encode(second.0)?, second.1);
        self.queue(&first.0.caller.tenant, encode(first.0)?, first.1, Some(then))
    }

    fn queue(
        &self,
        tenant: &TenantId,
        command: Vec<u8>,
        reply: Reply,
        then: Option<(Vec<u8>, Reply)>,
    ) -> Result<(), ApiError> {
        if self.bell.is_closed() {
            return Err(ApiError::stopping());
        }
        let proposal = Proposal { command, reply, then, span: call::handed_over("queue"), since: Instant::now() };
        let mut queue = lock(&self.queue);
        if !queue.proposals.push(tenant, proposal.size(), proposal) {
            return Err(ApiError::overloaded_for(queue.wait));
        }
        drop(queue);
        // A bell that rings already need not ring twice.
        let _ = self.bell.try_send(());
        Ok(())
    }
}

/// A command's bytes, if every replica can read them: what cannot be read back would be committed and then hold up every node.
fn encode(command: &Command) -> Result<Vec<u8>, ApiError> {
    let bytes = command.encode();
    if bytes.len() > COMMAND_BYTES_MAX {
        return Err(ApiError::too_large(format!(
            "the request encodes to a command of {} bytes, but the limit is {COMMAND_BYTES_MAX}; send a smaller request",
            bytes.len()
        )));
    }
    match Command::decode(&bytes) {
        Ok(_) => Ok(bytes),
        Err(error) => Err(ApiError::malformed(format!("the request cannot be recorded as a command: {error}"))),
    }
}

impl QueueReceiver {
    /// Waits until so many commands are queued, or more than one batch takes. Takes what is queued by then, up to the limits; `None` when
    /// every sender is dropped and nothing is left.
    ///
    /// A command that alone is longer than a batch should be makes a batch of its own, which is within what replicas read.
    pub async fn batch_of(&mut self, least: usize) -> Option<Vec<Proposal>> {
        let is_short = |held: Size| held.commands < least && held.fits(self.batch_max);
        while is_short(lock(&self.queue).proposals.held()) && self.bell.recv().await.is_some() {}
        Some(self.take()).filter(|batch| !batch.is_empty())
    }

    fn take(&self) -> Vec<Proposal> {
        let mut queue = lock(&self.queue);
        let (mut batch, mut taken) = (Vec::new(), Size { commands: 0, bytes: Batch::FRAME_BYTES });
        while let Some((size, next)) =
            queue.proposals.pop_if(|size| batch.is_empty() || taken.plus(size).fits(self.batch_max))
        {
            taken = taken.plus(size);
            batch.push(next);
        }
        queue.wait = batch.iter().map(|proposal| proposal.since).min().map_or(Duration::ZERO, |since| since.elapsed());
        batch
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_kernel::command::{Agent, Caller, CommandBody, Evaluate, RequestId, Role};
    use assent_kernel::limits::COMMANDS_PER_BATCH_MAX;
    use assent_kernel::stamp::Stamp;
    use assent_ledger::ids::Time;
    use futures::FutureExt;

    fn command(number: u64, input_bytes: usize) -> Command {
        let evaluate = Evaluate {
            environment: "prod".to_owned(),
            run_id: None,
            trace_id: None,
            agent: Agent::default(),
            subject: None,
            tool: "t".to_owned(),
            content_type: "application/json".to_owned(),
            inputs: vec![b' '; input_bytes],
            context: Box::default(),
        };
        let caller = Caller {
            tenant: TenantId::new("acme").unwrap(),
            subject: None,
            attested: false,
            role: Role::Agent,
            credential: "agents".to_owned(),
        };
        let stamp = Stamp { time: Time(number), seed: [0; 32] };
        Command {
            request_id: RequestId::new(number, [0; 10]),
            stamp,
            caller,
            body: CommandBody::Evaluate(Box::new(evaluate)),
        }
    }

    fn enter(entrance: &QueueSender, command: &Command) -> Result<(), ApiError> {
        entrance.enter(command, Reply::new(()).0)
    }

    #[tokio::test]
    async fn whatever_is_queued_at_once_leaves_in_order_and_in_batches_that_replicas_read() {
        let limits = Limits { queue_bytes_max: 256 << 20, ..Limits::default() };
        let (entrance, mut exit) = queue(&limits);
        // Long and short ones mixed, far more than one batch may have, with some that alone are longer than a batch should be.
        let commands: Vec<Command> =
            (0..600).map(|n| command(n, if n % 9 == 0 { 250 << 10 } else { (n % 7 * 90) as usize })).collect();
        commands.iter().for_each(|command| enter(&entrance, command).unwrap());
        drop(entrance);
        let mut left = Vec::new();
        while let Some(batch) = exit.batch_of(1).await {
            let framed = Batch::frame(&batch.iter().map(|proposal| &proposal.command).collect::<Vec<_>>());
            assert!(framed.len() <= limits.batch_bytes_max, "{} bytes", framed.len());
            left.extend(Batch::decode(&framed).unwrap().commands);
        }
        assert_eq!(left, commands);
    }

    #[tokio::test]
    async fn two_commands_that_belong_together_leave_in_one_batch() {
        let (entrance, mut exit) = queue(&Limits { batch_commands_max: 3, ..Limits::default() });
        for n in [0, 2, 4] {
            let reply = || Reply::new(()).0;
            entrance.enter_both((&command(n, 0), reply()), (&command(n + 1, 0), reply())).unwrap();
            enter(&entrance, &command(9, 0)).unwrap();
        }
        drop(entrance);
        let mut left = Vec::new();
        while let Some(batch) = exit.batch_of(1).await {
            let commands = batch.iter().flat_map(Proposal::commands);
            left.push(commands.map(|command| Command::decode(command).unwrap().stamp.time.0).collect::<Vec<_>>());
        }
        assert_eq!(left, [vec![0, 1, 9], vec![2, 3, 9], vec![4, 5, 9]]);
    }

    #[tokio::test]
    async fn batches_are_bounded_in_commands_too() {
        let (entrance, mut exit) = queue(&Limits { batch_commands_max: COMMANDS_PER_BATCH_MAX, ..Limits::default() });
        (0..5000).for_each(|n| enter(&entrance, &command(n, 0)).unwrap());
        assert_eq!(exit.batch_of(1).await.unwrap().len(), COMMANDS_PER_BATCH_MAX.min(5000));
        assert_eq!(exit.batch_of(1).await.unwrap().len(), 5000 - COMMANDS_PER_BATCH_MAX);
    }

    #[tokio::test]
    async fn a_batch_waits_for_its_least_size_or_until_it_is_full_or_nobody_can_come() {
        let (entrance, mut exit) = queue(&Limits { batch_commands_max: 4, ..Limits::default() });
        let mut after = |commands, least| {
            (0..commands).for_each(|n| enter(&entrance, &command(n, 0)).unwrap());
            exit.batch_of(least).now_or_never().map(|batch| batch.unwrap().len())
        };
        assert_eq!([after(0, 1), after(2, 3), after(1, 3)], [None, None, Some(3)]);
        assert_eq!([after(4, usize::MAX), after(1, usize::MAX)], [None, Some(4)]);
        drop(entrance);
        assert_eq!(exit.batch_of(usize::MAX).await.unwrap().len(), 1);
        assert!(exit.batch_of(1).await.is_none());
    }

    #[tokio::test]
    async fn a_queue_that_is_full_of_bytes_refuses_until_there_is_room() {
        let bytes = command(0, 100_000).encode().len();
        let (entrance, mut exit) = queue(&Limits { queue_bytes_max: bytes * 3 + 5000, ..Limits::default() });
        (0..3).for_each(|n| enter(&entrance, &command(n, 100_000)).unwrap());
        let refused = enter(&entrance, &command(3, 100_000)).unwrap_err();
        assert_eq!((refused.code, refused.write.as_str()), ("OVERLOADED", "not-accepted"));
        let mut neighbours = command(4, 0);
        neighbours.caller.tenant = TenantId::new("globex").unwrap();
        enter(&entrance, &neighbours).unwrap();
        drop(exit.batch_of(1).await.unwrap());
        enter(&entrance, &command(5, 100_000)).unwrap();
    }

    #[test]
    fn a_refused_caller_hears_how_long_commands_wait() {
        let (entrance, exit) = queue(&Limits { queue_commands_max: 2, ..Limits::default() });
        enter(&entrance, &command(0, 0)).unwrap();
        std::thread::sleep(Duration::from_millis(150));
        exit.take();
        let refused = (1..4).find_map(|n| enter(&entrance, &command(n, 0)).err()).unwrap();
        assert!(refused.to_failure("").retry_after_ms >= 150);
    }

    #[test]
    fn a_command_that_no_batch_has_room_for_or_nobody_could_read_is_refused_at_the_door() {
        let (entrance, _exit) = queue(&Limits::default());
        let refused = enter(&entrance, &command(0, BATCH_BYTES_MAX)).unwrap_err();
        assert_eq!((refused.code, refused.write.as_str()), ("TOO_LARGE", "refused"));
        assert!(refused.message.contains(&COMMAND_BYTES_MAX.to_string()), "{refused}");
        let mut unreadable = command(1, 0);
        unreadable.caller.credential = "c".repeat(100_000);
        let refused = enter(&entrance, &unreadable).unwrap_err();
        assert_eq!((refused.code, refused.write.as_str()), ("MALFORMED", "refused"));
    }
}
