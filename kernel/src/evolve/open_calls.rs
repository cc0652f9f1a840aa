//! The index of a run's calls that have started and have no known outcome.

use assent_ledger::ids::Seq;

use crate::limits::INDEXED_CALLS_MAX;
use crate::rules::Version;
use crate::state::keys::{OpenCallsRecord, OutstandingRecord};
use crate::state::{Record, StateKey, StateWrite};

/// Lists a call that is redeemed for the first time, whatever the policy says: a later one can give its tool clauses.
pub(super) fn started(state: &mut impl StateWrite, decision: Seq, call: &OutstandingRecord) {
    if Version::in_force(state).has_call_lifecycle() {
        change(state, call, |index| {
            index.started.push(decision);
            index.started.truncate(INDEXED_CALLS_MAX);
        });
    }
}

pub(super) fn ended(state: &mut impl StateWrite, decision: Seq, call: &OutstandingRecord) {
    if Version::in_force(state).has_call_lifecycle() {
        change(state, call, |index| index.started.retain(|seq| *seq != decision));
    }
}

/// The latest decisions of the open calls of a call's run, and whether those are all.
pub(super) fn beside(state: &impl StateWrite, call: &OutstandingRecord) -> (Vec<Seq>, bool) {
    let calls = OpenCallsRecord::of(state, &call.tenant, &call.run_id).started;
    let run = state.named(StateKey::Run, &call.tenant, &[&call.run_id]);
    let are_all = matches!(run.as_deref(), Some(Record::Run(run)) if run.open_intents as usize <= calls.len());
    (calls, are_all)
}

pub(super) fn change(state: &mut impl StateWrite, call: &OutstandingRecord, change: impl FnOnce(&mut OpenCallsRecord)) {
    let mut index = OpenCallsRecord::of(state, &call.tenant, &call.run_id);
    change(&mut index);
    let key = StateKey::OpenCalls(call.tenant.clone(), call.run_id.clone());
    if index == OpenCallsRecord::default() { state.delete(key) } else { state.put(key, Record::OpenCalls(index)) }
}
