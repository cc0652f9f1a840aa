//! Suspending and resuming a running call, and the payloads that a call keeps for that.

use assent_ledger::ids::{Seq, Time};

use super::entry::EntryFacts;
use super::execution::outstanding;
use super::open_calls;
use crate::command::CallContext;
use crate::decide::policy_hash;
use crate::event::{
    ACCUMULATE_ROLE, CONDITIONS_ROLE, CONTEXT_ROLE, DETAIL_ROLE, END_USER_ROLE, Event, FACTS_ROLE, INPUT_ROLE,
    PolicyDecision, REPLACEMENT_ROLE,
};
use crate::expiry;
use crate::facts::FactsPayload;
use crate::limits::SUSPENSION_MICROS;
use crate::state::keys::call::RETAINED_PAYLOADS_MAX;
use crate::state::keys::{CallProgress, EffectKeyRecord, OutstandingRecord};
use crate::state::{Record, StateKey, StateWrite};

const RETAINED: [&str; RETAINED_PAYLOADS_MAX] = [
    ACCUMULATE_ROLE,
    CONDITIONS_ROLE,
    CONTEXT_ROLE,
    DETAIL_ROLE,
    END_USER_ROLE,
    FACTS_ROLE,
    INPUT_ROLE,
    REPLACEMENT_ROLE,
];

/// The progress of a call that a decision allows.
pub(super) fn progress(state: &impl StateWrite, at: &EntryFacts, event: &Event, body: &PolicyDecision) -> CallProgress {
    let has_roots =
        |bytes: &[u8]| CallContext::decode(bytes).is_ok_and(|context| context.path_roots().next().is_some());
    let retained = event.payloads.iter().filter(|payload| RETAINED.contains(&payload.role));
    let facts = event.payload(FACTS_ROLE).and_then(FactsPayload::read);
    let needed = retained.filter(|payload| match payload.role {
        // Nearly every call has a context, and only its path roots matter.
        CONTEXT_ROLE => has_roots(&payload.bytes),
        INPUT_ROLE => {
            facts.as_ref().is_some_and(|facts| facts.keeps_arguments) && at.commitment(REPLACEMENT_ROLE).is_none()
        }
        _ => true,
    });
    // Kept among the payloads, so that it is erased with them. It fits, because a call keeps only one of input and replacement.
    let salt = facts.as_ref().map(|_| ("salt".to_owned(), state.salt(&StateKey::Outstanding(at.seq.0)).0.to_vec()));
    CallProgress {
        id: body.effects.call.clone().unwrap_or_else(|| at.event_id.clone()),
        payloads: needed.map(|payload| (payload.role.to_owned(), payload.bytes.clone())).chain(salt).collect(),
        uses_facts: at.commitment(FACTS_ROLE).is_some(),
        ..CallProgress::default()
    }
}

/// The executor has paused the call. It stays an open intent, and its charges stay.
pub(super) fn suspended(state: &mut impl StateWrite, at: &EntryFacts, decision: Seq, mut record: OutstandingRecord) {
    let until = Time(at.time.0.saturating_add(SUSPENSION_MICROS));
    record.progress.suspensions = record.progress.suspensions.saturating_add(1);
    record.progress.suspended_until = Some(until);
    record.progress.policy = Some(policy_hash(state, &record.tenant, &record.environment));
    open_calls::change(state, &record, |index| index.suspended.push((record.call, decision)));
    state.put(StateKey::Outstanding(decision.0), Record::Outstanding(record));
    expiry::schedule(state, until, StateKey::Outstanding(decision.0));
}

/// A new decision takes over a suspended call. Until it is redeemed, another one can take over from it, so that a suspension is resumed once.
pub(super) fn resumed(state: &mut impl StateWrite, at: &EntryFacts, event: &Event, body: &PolicyDecision, before: Seq) {
    let Some(mut record) = outstanding(state, before.0) else { return };
    state.delete(StateKey::Outstanding(before.0));
    open_calls::change(state, &record, |index| {
        let decisions = index.suspended.iter_mut().map(|(_, seq)| seq).chain(&mut index.started);
        decisions.filter(|seq| **seq == before).for_each(|seq| *seq = at.seq);
    });
    if let Some(key) = record.effect.map(|effect| StateKey::EffectKey(event.tenant.clone(), effect))
        && let Some(Record::EffectKey(known)) = state.get(&key).as_deref()
        && known.seq == before
    {
        state.put(key, Record::EffectKey(EffectKeyRecord { seq: at.seq, ..*known }));
    }
    record.decision_id.clone_from(&at.event_id);
    record.commitment = body.effects.replacement.unwrap_or(body.request_commitment);
    record.expires = body.effects.token_expires.unwrap_or(at.time);
    record.progress.suspended_until = None;
    event.payload(FACTS_ROLE).into_iter().for_each(|facts| record.progress.replace_payload(FACTS_ROLE, facts));
    record.progress.executor = record.redeemed.take().map(|redeemed| redeemed.redeemer).or(record.progress.executor);
    state.put(StateKey::Outstanding(at.seq.0), Record::Outstanding(record));
}

/// The call runs again or has ended, and cannot be resumed.
pub(super) fn unlist(state: &mut impl StateWrite, decision: Seq, record: &OutstandingRecord) {
    if record.progress.suspensions > 0 {
        open_calls::change(state, record, |index| index.suspended.retain(|(_, seq)| *seq != decision));
    }
}

/// Removes what a call keeps of its decision's payloads, after one of them was erased.
pub(super) fn payload_erased(state: &mut impl StateWrite, entry: Seq) {
    if let Some(mut record) = outstanding(state, entry.0).filter(|record| !record.progress.id.is_empty()) {
        (record.progress.payloads, record.progress.is_erased) = (Vec::new(), true);
        state.put(StateKey::Outstanding(entry.0), Record::Outstanding(record));
    }
}
