//! From events to drafts of entries: positions, and ids and salts from the stamp.
//!
//! A leaf that is too long refuses its command, which the next decision must know. So the leaf's text is written here, unless it is a short decision.

use std::borrow::Cow;

use assent_ledger::entry::{DraftLeaf, EntryError, Envelope, PayloadView};
use assent_ledger::ids::{Origin, TenantId, TenantSeq, Time};
use assent_ledger::map::opaque_tenant_id;
use assent_ledger::payload::commit;

use super::CommandAnswer;
use super::decider::{BatchDecider, Chain};
use super::read::ParsedCommand;
use crate::codec::CodecError;
use crate::command::{Command, CommandBody, RetentionCommand};
use crate::decide;
use crate::event::{Event, EventBody, PayloadIntent, Ruling};
use crate::evolve::{EntryFacts, evolve_read};
use crate::idempotency::{self, Outcome};
use crate::refusal::Refusal;
use crate::rules::Version;
use crate::stamp::{Purpose, Stamp};
use crate::state::keys::{DecidedRecord, DecisionTerms, RuledRecord};
use crate::state::{Changes, Record, StateKey, StateRead};
use crate::verdict::Verdict;

/// An entry that is not linked, hashed or encrypted yet.
pub(super) struct Draft {
    pub(super) event: Event,
    pub(super) facts: EntryFacts,
    /// Its place among the entries of its command.
    number: u32,
    /// Nothing where the text is left to recording.
    pub(super) leaf: Option<DraftLeaf>,
    pub(super) verdict: Option<Verdict>,
    /// Its tenant's chain with it.
    pub(super) chain: Chain,
    pub(super) stamp: Stamp,
    /// Payloads are counted over the whole command, so that no two share a key.
    pub(super) first_payload: u32,
    /// Of a seal: what the batch has changed before it, which its digest of the state covers.
    pub(super) sealed_state: Changes,
}

impl Draft {
    /// The leaf's text, with its links left blank.
    pub(super) fn write(&self, origin: &Origin) -> Result<DraftLeaf, EntryError> {
        let Draft { event, facts, .. } = self;
        let payloads = event.payloads.iter().zip(&facts.payloads).map(|(payload, (role, commitment))| PayloadView {
            commitment: *commitment,
            content_type: Cow::Borrowed(&payload.content_type),
            length: payload.bytes.len() as u64,
            role: Cow::Borrowed(role),
        });
        let envelope = Envelope {
            origin,
            seq: facts.seq,
            time: facts.time,
            nonce: self.stamp.derive(Purpose::Nonce, self.number),
            tenant: &event.tenant,
            tseq: TenantSeq(self.chain.count - 1),
            kind: event.body.kind(),
            event_id: &facts.event_id,
            run_id: event.run_id.as_deref(),
            trace_id: event.trace_id.as_deref(),
            actor: event.actor.as_deref(),
        };
        envelope.draft(&event.body.borrowed(), payloads)
    }
}

impl BatchDecider<'_> {
    /// Drafts a command's events and makes them so, and remembers its request if that `is_new`. On an error the caller undoes both.
    pub(super) fn draft(
        &mut self,
        (command, reading): (&Command, &ParsedCommand),
        is_new: bool,
        events: Vec<Event>,
    ) -> Result<CommandAnswer, Refusal> {
        let now = decide::now(&self.overlay, command);
        let version = Version::in_force(&self.overlay);
        let mut outcome = Outcome { first_seq: self.next(), count: 0, decided: None, ruled: None };
        let first = self.decided.drafts.len();
        self.overlay.seed = Some(command.stamp.seed);
        for event in events {
            let draft = self.entry((command, reading), now, event, &mut outcome)?;
            self.decided.drafts.push(draft);
            outcome.count += 1;
        }
        // Who answers for a call is told what became of it, not how to redeem it: that is for the one who asked.
        if !matches!(command.body, CommandBody::Evaluate(_)) {
            outcome.decided = None;
        }
        let Outcome { first_seq, count, decided, ruled } = &outcome;
        let answer = CommandAnswer::of(*first_seq, *count, decided.as_ref(), ruled.as_ref(), false);
        if let (Some(decided), Some(EventBody::Decision(body))) =
            (&mut outcome.decided, self.decided.drafts.last().map(|draft| &draft.event.body))
        {
            decided.terms.omit_erasable(body);
        }
        if is_new {
            idempotency::remember_read(&mut self.overlay, (command, reading.content), now, outcome);
        }
        if version.checks_stored_limits() {
            self.overlay.check_limits(&mut self.scratch).map_err(|excess| refusal_of(&excess))?;
        }
        // The point of no return: from here on nothing fails.
        for draft in self.decided.drafts.iter().skip(first) {
            self.decided.tenants.insert(draft.event.tenant.clone(), draft.chain);
        }
        self.decided.tenant_keys.extend(match &command.body {
            CommandBody::CreateTenant(new) => Some((new.tenant.clone(), new.tenant_key)),
            // The system's own payloads (the sources of baselines) need a key too.
            CommandBody::Genesis(_) => Some((TenantId::system(), command.stamp.derive(Purpose::SystemKey, 0))),
            // No data key that the old key wrapped opens under the new one.
            CommandBody::Retention(body) => match &**body {
                RetentionCommand::Offboard { tenant, .. } => {
                    Some((tenant.clone(), command.stamp.derive(Purpose::ReplacementKey, 0)))
                }
                _ => None,
            },
            _ => None,
        });
        Ok(answer)
    }

    fn entry(
        &mut self,
        (command, reading): (&Command, &ParsedCommand),
        time: Time,
        event: Event,
        outcome: &mut Outcome,
    ) -> Result<Draft, Refusal> {
        let (seq, number, drafts) = (self.next(), outcome.count, &self.decided.drafts);
        let of_command = drafts.split_at(drafts.len() - number as usize).1;
        let chain = match of_command.iter().rfind(|draft| draft.event.tenant == event.tenant) {
            Some(draft) => draft.chain,
            None => self.chain_before(&event)?,
        };
        let first_payload = of_command.last().map_or(0, |last| last.first_payload + last.event.payloads.len() as u32);
        let (stamp, call) = (&command.stamp, reading.call_of(command, &event));
        let committed = |(payload, number): (&PayloadIntent, u32)| match call {
            Some(call) if number == 0 => (payload.role, call.commitment),
            _ => (payload.role, commit(&stamp.derive(Purpose::Salt, number), &payload.bytes)),
        };
        let payloads = event.payloads.iter().zip(first_payload..).map(committed).collect();
        let facts = EntryFacts { seq, time, event_id: stamp.derive_uuid(Purpose::Event, number), payloads };
        let is_seal = matches!(event.body, EventBody::SpanSealed(_));
        let mut draft = Draft {
            verdict: note_verdict(stamp, &event, &facts, outcome),
            event,
            facts,
            number,
            leaf: None,
            chain: Chain { count: chain.count + 1, ..chain },
            stamp: stamp.clone(),
            first_payload,
            sealed_state: if is_seal { self.unhashed() } else { Changes::new() },
        };
        if call.is_none() || !draft.event.is_short_decision() {
            // Shapes were checked, so that what does not encode is too long for a leaf: the same on every replica.
            draft.leaf = Some(draft.write(self.origin).map_err(|_| Refusal::LeafTooLarge)?);
        }
        evolve_read(&mut self.overlay, &draft.facts, &draft.event, call.map(|call| call.digest));
        Ok(draft)
    }

    fn unhashed(&mut self) -> Changes {
        let keys = self.overlay.take_unhashed();
        keys.iter().map(|key| (key.clone(), self.overlay.get(key))).collect()
    }

    /// The chain of an event's tenant before the command. The entry that creates a tenant names its opaque id.
    fn chain_before(&self, event: &Event) -> Result<Chain, Refusal> {
        let tenant = &event.tenant;
        if let Some(chain) = self.decided.tenants.get(tenant).copied().or_else(|| (self.chain)(tenant)) {
            return Ok(chain);
        }
        let opaque = match (&event.body, self.overlay.get(&StateKey::Tenant(tenant.clone())).as_deref()) {
            _ if tenant.is_system() => opaque_tenant_id(self.origin, &[0; 32], tenant),
            (EventBody::TenantCreated(body), _) => body.opaque,
            (_, Some(Record::Tenant(record))) => record.opaque,
            _ => return Err(Refusal::TenantUnknown),
        };
        Ok(Chain { count: 0, opaque })
    }
}

/// The refusal of a command that would store a record beyond its limits, which `decide` did not foresee.
const fn refusal_of(excess: &CodecError) -> Refusal {
    match excess {
        CodecError::TooLong { what, .. } | CodecError::Invalid { what } => {
            Refusal::Malformed { field: what, expected: "within the limits of the ledger's state" }
        }
        _ => Refusal::KernelFault,
    }
}

/// The verdict of an event that has one; the command is answered with it.
fn note_verdict(stamp: &Stamp, event: &Event, facts: &EntryFacts, outcome: &mut Outcome) -> Option<Verdict> {
    if let EventBody::Decision(body) = &event.body {
        outcome.decided = Some(DecidedRecord {
            decision_id: facts.event_id.clone(),
            run_id: event.run_id.clone(),
            verdict: body.verdict,
            codes: body.codes.clone(),
            request_salt: stamp.derive(Purpose::RequestSalt, 0),
            terms: Box::new(DecisionTerms::of(body, &event.payloads)),
        });
        return Some(body.verdict);
    }
    let Ruling { verdict, codes, details } = event.body.ruling()?;
    outcome.ruled = Some(RuledRecord { seq: facts.seq, event_id: facts.event_id.clone(), verdict, codes, details });
    Some(verdict)
}
