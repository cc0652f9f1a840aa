//! What the system's own events change: parameters, keys, and how far spans have come.

use assent_ledger::ids::Seq;
use assent_ledger::seal::{KeyEndorsed, KeyRetired, LedgerCreated};

use super::entry::EntryFacts;
use crate::classes;
use crate::event::EventBody;
use crate::rules::{Rules, version_in_force};
use crate::state::keys::{CosignedRecord, InOrderRecord, KeyEvent, KeyringRecord, LedgerRecord, ProgressRecord};
use crate::state::{Record, StateKey, StateWrite};

pub(super) fn created(state: &mut impl StateWrite, at: &EntryFacts, body: &LedgerCreated) {
    let record = LedgerRecord {
        origin: body.origin.clone(),
        root_key: body.root_key,
        quorum: body.quorum,
        seal_entries: body.seal_entries,
        seal_seconds: body.seal_seconds,
        interval_max_seconds: body.interval_max_seconds,
        kernel_version: body.kernel_version,
        first_kernel_version: body.kernel_version,
        created: at.time,
        signature: body.signature,
    };
    state.put(StateKey::Ledger, Record::Ledger(record));
}

/// A kernel version has come into force, with the ledger or later.
pub(super) fn version_began(state: &mut impl StateWrite, at: &EntryFacts) {
    if Rules::of(version_in_force(state)).decisions_lie_in_order && state.get(&StateKey::InOrder).is_none() {
        state.put(StateKey::InOrder, Record::InOrder(InOrderRecord { from: at.seq }));
    }
    if Rules::of(version_in_force(state)).classes_are_signed && state.get(&StateKey::Classes).is_none() {
        classes::begin(state, at.time);
    }
}

pub(super) fn endorsed(state: &mut impl StateWrite, body: &KeyEndorsed) {
    add(state, KeyEvent::Endorsed(body.clone()));
}

pub(super) fn retired(state: &mut impl StateWrite, body: &KeyRetired) {
    add(state, KeyEvent::Retired(body.clone()));
}

fn add(state: &mut impl StateWrite, event: KeyEvent) {
    let mut record = match state.get(&StateKey::Keyring).as_deref() {
        Some(Record::Keyring(record)) => record.clone(),
        _ => KeyringRecord::default(),
    };
    record.events.push(event);
    state.put(StateKey::Keyring, Record::Keyring(record));
}

pub(super) fn advance_span(
    state: &mut impl StateWrite,
    progress: &mut ProgressRecord,
    at: &EntryFacts,
    body: &EventBody,
) {
    match body {
        EventBody::BaseMarked(_) => classes::base_marked(state, at.time),
        EventBody::SpanSealed(_) => {
            classes::sealed(state, at.seq, at.time);
            progress.sealed = at.seq.size_after();
            progress.span_start = Seq(progress.sealed.0);
            progress.span_entries = 0;
            progress.span_since = at.time;
        }
        EventBody::SpanCosigned(body) => {
            let (size, checkpoint, manifest) = (body.size, body.checkpoint, body.manifest);
            if let Some(before) = progress.cosigned.replace(CosignedRecord { size, checkpoint, manifest })
                && before.size > progress.anchored
                && Rules::of(version_in_force(state)).every_anchor_is_recorded
            {
                state.put(StateKey::Backlog(before.size.0), Record::Backlog(before));
            }
        }
        EventBody::SpanAnchored(body) => {
            progress.anchored = body.size;
            if progress.cosigned.as_ref().is_some_and(|last| body.size < last.size) {
                state.delete(StateKey::Backlog(body.size.0));
            }
        }
        _ => {}
    }
}
