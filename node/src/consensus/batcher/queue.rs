//! The queue between callers and Raft: commands wait in it as their bytes, so that what is bounded is what there really is. It is bounded
//! in commands and in bytes, and is emptied in batches that every replica can read.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use assent_kernel::command::{Batch, Command, CommandBody, ControlCommand, IdentityCommand, Role};
use assent_kernel::limits::BATCH_BYTES_MAX;
use assent_ledger::ids::TenantId;
use assent_telemetry::{Span, call};
use tokio::sync::mpsc;

use super::Reply;
use super::fair::{FairQueue, Size};
use super::window::{Activity, Flight, Window};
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

/// The lane in which a command waits.
#[derive(Clone, PartialEq, Eq, Hash)]
enum Lane {
    /// Sealing, expiry and the operator's kill switches, which go before everything else.
    Urgent,
    /// The commands with which a tenant's administrator stops an agent, which must not wait behind that agent's flood. Its
    /// registrations wait here too, so that a revocation cannot overtake one.
    Stop(TenantId),
    /// The rest of a tenant's or the system's work.
    Work(TenantId),
}

impl Lane {
    fn of(command: &Command) -> Lane {
        use CommandBody::{Anchored, Control, Cosigned, DisablePrincipal, RevokeCredential, Seal, Tick};
        let is_switch = matches!(&command.body, Control(asked) if matches!(**asked, ControlCommand::KillSwitch { .. }));
        let is_upkeep = matches!(command.body, Seal { .. } | Cosigned(_) | Anchored(_) | Tick);
        let is_revocation = matches!(command.body, RevokeCredential { .. } | DisablePrincipal { .. });
        let is_registration = match &command.body {
            CommandBody::Identity(asked) => matches!(**asked, IdentityCommand::RegisterExpiring { .. }),
            body => matches!(body, CommandBody::RegisterCredential(_) | CommandBody::RegisterPrincipal { .. }),
        };
        match command.caller.role {
            Role::Node | Role::Operator if is_switch || is_upkeep => Lane::Urgent,
            Role::TenantAdmin if is_switch || is_revocation || is_registration => {
                Lane::Stop(command.caller.tenant.clone())
            }
            _ => Lane::Work(command.charged_tenant().clone()),
        }
    }
}

struct Queue {
    /// Has its own room, which tenants cannot fill.
    urgent: FairQueue<Lane, Proposal>,
    regular: FairQueue<Lane, Proposal>,
    activity: Activity,
    /// The longest that a proposal of the last regular batch has waited.
    wait: Duration,
}

impl Queue {
    fn held(&self) -> Size {
        self.urgent.held().plus(self.regular.held())
    }

    /// The next proposal, if the caller wants it, given its size and whether it is urgent or quiet.
    fn pop_if(&mut self, wanted: impl FnOnce(Size, bool) -> bool) -> Option<(Size, Proposal)> {
        match self.urgent.held().commands {
            0 => self.regular.pop_if(wanted),
            _ => self.urgent.pop_if(|size, _| wanted(size, true)),
        }
    }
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
    window: Window,
}

/// An empty queue.
pub fn queue(limits: &Limits) -> (QueueSender, QueueReceiver) {
    // The smallest queue has room for two commands that belong together.
    let room = Size { commands: limits.queue_commands_max.max(2), bytes: limits.queue_bytes_max };
    let (urgent, regular) = (FairQueue::new(room), FairQueue::new(room));
    let queue = Arc::new(Mutex::new(Queue { urgent, regular, activity: Activity::default(), wait: Duration::ZERO }));
    let (ring, bell) = mpsc::channel(1);
    let batch_max = Size { commands: limits.batch_commands_max, bytes: limits.batch_bytes_max };
    (
        QueueSender { queue: queue.clone(), bell: ring },
        QueueReceiver { queue, bell, batch_max, window: Window::default() },
    )
}

impl QueueSender {
    /// Queues a command, or refuses it at once: memory stays bounded, and the caller knows that nothing happened.
    pub fn enter(&self, command: &Command, reply: Reply) -> Result<(), ApiError> {
        self.queue(Lane::of(command), encode(command)?, reply, None)
    }

    /// The same for two commands, of which the second comes right behind the first.
    pub fn enter_both(&self, first: (&Command, Reply), second: (&Command, Reply)) -> Result<(), ApiError> {
        let then = (encode(second.0)?, second.1);
        self.queue(Lane::of(first.0), encode(first.0)?, first.1, Some(then))
    }

    fn queue(
        &self,
        lane: Lane,
        command: Vec<u8>,
        reply: Reply,
        then: Option<(Vec<u8>, Reply)>,
    ) -> Result<(), ApiError> {
        if self.bell.is_closed() {
            return Err(ApiError::stopping());
        }
        let proposal = Proposal { command, reply, then, span: call::handed_over("queue"), since: Instant::now() };
        let mut queue = lock(&self.queue);
        if let Lane::Work(tenant) = &lane {
            queue.activity.note(tenant, proposal.since);
        }
        let lanes = if lane == Lane::Urgent { &mut queue.urgent } else { &mut queue.regular };
        if !lanes.push(lane, proposal.size(), proposal) {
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
    /// Waits for the next batch, which has a place in the window until it is [finished](Self::finish). `None` when every sender is dropped and
    /// nothing is left.
    pub async fn next(&mut self) -> Option<(Vec<Proposal>, Flight)> {
        loop {
            if let Some(batch) = self.take() {
                return Some(batch);
            }
            if self.bell.recv().await.is_none() {
                // What is left waits for an entry in flight, after which the caller asks again.
                let is_empty = lock(&self.queue).held().commands == 0;
                return if is_empty { None } else { std::future::pending().await };
            }
        }
    }

    /// Frees a batch's place in the window. `latency` is the time until it was applied, if it was.
    pub fn finish(&mut self, flight: Flight, latency: Option<Duration>) {
        self.window.finish(flight, latency);
    }

    /// A regular batch, if the window has room and enough commands wait. If a backlog waits for room, an express batch of only the urgent and
    /// quiet commands, which then wait for nothing but the entries in flight.
    ///
    /// A command that alone is longer than a batch should be makes a batch of its own, which is within what replicas read.
    fn take(&mut self) -> Option<(Vec<Proposal>, Flight)> {
        let mut queue = lock(&self.queue);
        let is_shared = queue.activity.is_shared(Instant::now());
        let cost_max = self.window.cost_max(is_shared);
        let fits = |size: Size| size.fits(self.batch_max) && size.cost() <= cost_max;
        let waiting = queue.held();
        let is_express = match self.window.commands_min(is_shared) {
            Some(least) if waiting.commands >= least || !fits(waiting) => false,
            None if !fits(waiting) && !self.window.has_express() => true,
            _ => return None,
        };
        let (mut batch, mut taken) = (Vec::new(), Size { commands: 0, bytes: Batch::FRAME_BYTES });
        while let Some((size, next)) =
            queue.pop_if(|size, is_quiet| (is_quiet || !is_express) && (batch.is_empty() || fits(taken.plus(size))))
        {
            taken = taken.plus(size);
            batch.push(next);
        }
        let oldest = batch.iter().map(|proposal| proposal.since).min()?;
        if !is_express {
            queue.wait = oldest.elapsed();
        }
        Some((batch, self.window.start(taken, is_express)))
    }
}

#[cfg(test)]
mod tests;
