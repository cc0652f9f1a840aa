//! The second stage of applying, and the serial one: all that the next decision depends on.
//!
//! A command is recorded wholly or not at all. Its entries are drafted apart, its state changes behind a savepoint of the overlay, and
//! both are taken in only when everything has succeeded.

use std::collections::{BTreeMap, BTreeSet};

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Origin, Seq, TenantId, TreeSize};
use assent_ledger::limits::SPAN_ENTRIES_MAX;
use assent_ledger::seal::SpanSealed;

use super::draft::Draft;
use super::partitions::Summed;
use super::read::{ParsedCommand, ReadBatch};
use super::{CommandAnswer, LogPosition, guard, refuse_on_panic};
use crate::codec::Writer;
use crate::command::{Batch, Command, CommandBody, ControlCommand};
use crate::decide::{self, Decision, Novelty, SealIntent};
use crate::event::{Event, EventBody};
use crate::refusal::Refusal;
use crate::rules::{Rules, version_in_force};
use crate::state::{Changes, Overlay, StateKey, StateRead};

/// Entries that stay free in a span for the seal itself and for what belongs to the seal before it.
const SPAN_RESERVE: u64 = 4 * crate::limits::ENTRIES_PER_COMMAND_MAX as u64;
/// The part of it that keys leave for cosignatures, anchors and new versions, of which a span has one each.
const CLOSING_RESERVE: u64 = SPAN_RESERVE / 2;

/// Decides batches ahead of the machine that records them. It knows how long the chains are, and none of their hashes.
pub struct Decider {
    pub(super) origin: Origin,
    pub(super) size: TreeSize,
    pub(super) tenants: BTreeMap<TenantId, Chain>,
}

/// A tenant's chain as deciding sees it.
#[derive(Clone, Copy)]
pub(super) struct Chain {
    pub(super) count: u64,
    pub(super) opaque: Hash,
}

/// A batch that waits to be recorded: nothing of it can be refused any more, and nobody may be answered yet.
#[derive(Default)]
pub struct DecidedBatch {
    /// Changed records, by key; `None` removes. The next batch is decided with them.
    pub state: Changes,
    /// Buckets whose requests are all to be removed, before `state` is written.
    pub dropped_buckets: Vec<u64>,
    pub(super) drafts: Vec<Draft>,
    /// The chains that grew.
    pub(super) tenants: BTreeMap<TenantId, Chain>,
    pub(super) tenant_keys: Vec<(TenantId, [u8; 32])>,
    pub(super) answers: Vec<CommandAnswer>,
}

impl DecidedBatch {
    /// For each seal of a base span: the size of its checkpoint, and the changes of this batch that its state digest covers, by key.
    pub fn state_at_bases(&self) -> Vec<(TreeSize, Changes)> {
        let markers =
            self.drafts.iter().enumerate().filter(|(_, draft)| matches!(draft.event.body, EventBody::BaseMarked(_)));
        let base = |(at, marker): (usize, &Draft)| {
            let changes = self.drafts.iter().take(at + 2).flat_map(|draft| draft.sealed_state.iter().cloned());
            (TreeSize(marker.facts.seq.0 + 2), changes.collect::<BTreeMap<_, _>>().into_iter().collect())
        };
        markers.map(base).collect()
    }
}

impl Decider {
    /// Decides a committed batch. `base` is the state as the batch before left it, recorded or not.
    pub fn decide(&mut self, base: &dyn StateRead, read: &ReadBatch, at: &LogPosition) -> DecidedBatch {
        let chain = |tenant: &TenantId| self.tenants.get(tenant).copied();
        let decided = BatchDecider::new(&self.origin, self.size, &chain, base).batch(&read.batch, &read.readings, at);
        self.size.0 += decided.drafts.len() as u64;
        self.tenants.extend(decided.tenants.clone());
        decided
    }
}

/// The working state for deciding one batch.
pub(super) struct BatchDecider<'a> {
    pub(super) origin: &'a Origin,
    /// Size of the ledger before the batch.
    start: TreeSize,
    /// The chains before the batch.
    pub(super) chain: &'a dyn Fn(&TenantId) -> Option<Chain>,
    pub(super) overlay: Overlay<'a, dyn StateRead + 'a>,
    pub(super) decided: DecidedBatch,
    /// Buffer for reading records back.
    pub(super) scratch: Writer,
}

impl<'a> BatchDecider<'a> {
    pub(super) fn new(
        origin: &'a Origin,
        start: TreeSize,
        chain: &'a dyn Fn(&TenantId) -> Option<Chain>,
        base: &'a dyn StateRead,
    ) -> Self {
        let (decided, scratch) = (DecidedBatch::default(), Writer::default());
        BatchDecider { origin, start, chain, overlay: Overlay::new(base), decided, scratch }
    }

    pub(super) fn batch(
        mut self,
        batch: &Batch,
        readings: &[Result<ParsedCommand, Refusal>],
        at: &LogPosition,
    ) -> DecidedBatch {
        self.decided.drafts.reserve(batch.commands.len());
        self.decided.answers.reserve(batch.commands.len());
        let mut summed = Summed::default();
        for (command, reading) in batch.commands.iter().zip(readings) {
            if matches!(command.body, CommandBody::Seal { .. }) {
                summed.update(&mut self.overlay, self.start);
            }
            self.overlay.savepoint();
            let drafted = self.decided.drafts.len();
            let answer = refuse_on_panic(|| self.step(command, reading, at)).unwrap_or_else(|refusal| {
                self.overlay.rollback();
                self.decided.drafts.truncate(drafted);
                CommandAnswer::Refused(refusal)
            });
            self.decided.answers.push(answer);
        }
        summed.finish(&mut self.overlay, self.start);
        (self.decided.state, self.decided.dropped_buckets) = self.overlay.into_changes();
        self.decided
    }

    /// Position of the next entry.
    pub(super) fn next(&self) -> Seq {
        Seq(self.start.0 + self.decided.drafts.len() as u64)
    }

    /// One command: decided, drafted, remembered.
    fn step(
        &mut self,
        command: &Command,
        reading: &Result<ParsedCommand, Refusal>,
        at: &LogPosition,
    ) -> Result<CommandAnswer, Refusal> {
        self.check_room(command)?;
        if let CommandBody::Genesis(genesis) = &command.body
            && genesis.created.origin != *self.origin
        {
            return Err(Refusal::OtherOrigin);
        }
        let reading = reading.as_ref().map_err(Refusal::clone)?;
        let arguments = reading.call.as_ref().and_then(|call| call.arguments.as_ref());
        let novelty = decide::prepare_checked(&self.overlay, command)?;
        let is_new = matches!(novelty, Novelty::New);
        let decision = match novelty {
            Novelty::Repeat(row) => Decision::Repeat(row),
            Novelty::New | Novelty::Start => {
                guard(&self.overlay, command, || decide::decide_read(&self.overlay, command, arguments))?
            }
        };
        match decision {
            Decision::Repeat(row) => Ok(CommandAnswer::repeated(&row)),
            Decision::Events(events) => {
                check_members(&events, at)?;
                self.draft((command, reading), is_new, events)
            }
            Decision::Seal(intent) => {
                let actor = Some(format!("credential:{}", command.caller.credential));
                let has_room = self.next().0 + 2 <= intent.span_start.0 + SPAN_ENTRIES_MAX;
                let marker =
                    crate::classes::due_base(&self.overlay, decide::now(&self.overlay, command)).filter(|_| has_room);
                let mut seal = self.seal_body(intent, at);
                seal.size.0 += u64::from(marker.is_some());
                let bodies = marker.map(EventBody::from).into_iter().chain([seal.into()]);
                self.draft(
                    (command, reading),
                    is_new,
                    bodies.map(|body| Event::new(TenantId::system(), actor.clone(), body)).collect(),
                )
            }
        }
    }

    /// A span has a largest size, which a verifier relies on; when the sealer does not keep up, new entries have to wait.
    fn check_room(&self, command: &Command) -> Result<(), Refusal> {
        let span_start = decide::progress(&self.overlay).span_start;
        let left = (span_start.0 + SPAN_ENTRIES_MAX).saturating_sub(self.next().0);
        if left <= reserve(&self.overlay, &command.body) { Err(Refusal::SpanFull) } else { Ok(()) }
    }

    /// A seal without its three digests: no record of the state depends on them, and recording fills them in.
    fn seal_body(&self, intent: SealIntent, at: &LogPosition) -> SpanSealed {
        let mut membership: BTreeSet<_> = at.membership.iter().copied().collect();
        if membership.is_empty() {
            membership.insert(at.leader);
        }
        SpanSealed {
            kernel_version: version_in_force(&self.overlay),
            leader_node: at.leader,
            log_index: at.index,
            membership: membership.into_iter().collect(),
            reason: intent.reason,
            root: Hash::default(),
            size: TreeSize(self.next().0),
            span_start: Seq(intent.span_start.0),
            state_digest: Hash::default(),
            tenant_map_root: Hash::default(),
            term: at.term,
        }
    }
}

/// A version of the kernel is activated only when every member said that it knows it.
fn check_members(events: &[Event], at: &LogPosition) -> Result<(), Refusal> {
    for event in events {
        if let EventBody::KernelActivated(body) = &event.body
            && !at.membership.iter().all(|node| body.supports.contains(node))
        {
            return Err(Refusal::MembersBehind { version: body.version });
        }
    }
    Ok(())
}

/// How many entries a command leaves free in its span.
fn reserve(state: &impl StateRead, body: &CommandBody) -> u64 {
    let rules = Rules::of(version_in_force(state));
    match body {
        CommandBody::Seal { .. } => 0,
        // Nothing may refuse the way out of a version that cannot close a full span.
        CommandBody::Control(asked) if closes_full_spans(asked) => 1,
        // Closing a full span may need both first: new nodes, and an operator who endorses them.
        CommandBody::Control(asked)
            if matches!(**asked, ControlCommand::RecoverOperator { .. } | ControlCommand::RecordRestore { .. }) =>
        {
            CLOSING_RESERVE / 2
        }
        // A long backlog must not take the room that cosignatures need.
        CommandBody::Anchored(span) if state.get(&StateKey::Backlog(span.size.0)).is_some() => SPAN_RESERVE,
        CommandBody::Cosigned(_) | CommandBody::Anchored(_) if rules.full_span_takes_what_closes_it => 1,
        CommandBody::EndorseKey(_) | CommandBody::RetireKey(_) if rules.full_span_takes_what_closes_it => {
            CLOSING_RESERVE
        }
        _ => SPAN_RESERVE,
    }
}

fn closes_full_spans(asked: &ControlCommand) -> bool {
    matches!(asked, ControlCommand::ActivateKernelVersion { version, .. } if Rules::of(*version).full_span_takes_what_closes_it)
}
