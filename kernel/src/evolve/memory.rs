//! What accesses to memory change.

use assent_ledger::ids::{TenantId, Time};

use super::decided::{across_runs, in_run, keep_alive};
use super::entry::EntryFacts;
use super::message::{change_run, join};
use super::run::strike;
use super::salted_keys;
use crate::bundle::Sensitivity;
use crate::event::{Event, KEY_ROLE, MemoryAccess, MemoryOp, VALUE_ROLE};
use crate::expiry::schedule;
use crate::rules::{Rules, version_in_force};
use crate::state::keys::{MemoryEntry, MemoryKey, MemoryQuery, MemoryRecord};
use crate::state::{Record, StateKey, StateRead, StateWrite};
use crate::verdict::Verdict;

pub(super) fn accessed(state: &mut impl StateWrite, at: &EntryFacts, event: &Event, body: &MemoryAccess) {
    let allowed = body.effective == Verdict::Allow;
    if let (Some(run_id), Some(subject)) = (&event.run_id, &body.subject) {
        keep_alive(state, at, event, run_id, subject);
        change_run(state, &event.tenant, run_id, |run| {
            join(run, &body.taint, at.time);
            if body.verdict == Verdict::Deny {
                // What is let pass all the same is only observed.
                strike(run, &body.codes, allowed);
            }
            let reads = matches!(body.op, MemoryOp::Read | MemoryOp::Release);
            if allowed && reads && body.classification.is_some_and(Sensitivity::is_sensitive) {
                run.counters.add_one("sensitive_reads");
            }
            in_run(run, &body.latches);
        });
        across_runs(state, event, subject, &body.latches);
    }
    if allowed {
        change(state, at, event, body);
    }
}

fn change(state: &mut impl StateWrite, at: &EntryFacts, event: &Event, body: &MemoryAccess) {
    let tenant = &event.tenant;
    match (body.op, &body.key) {
        (MemoryOp::Query, _) => {
            if let Some(record) = asked(body) {
                keep(state, query_key(tenant, &at.event_id), record);
            }
        }
        (MemoryOp::Release, _) => {
            if let Some(id) = &body.query {
                state.delete(query_key(tenant, id));
            }
        }
        (MemoryOp::Read, _) | (_, None) => {}
        (_, Some(name)) => {
            let key = event.payloads.iter().find(|payload| payload.role == KEY_ROLE);
            let key = key.and_then(|payload| core::str::from_utf8(&payload.bytes).ok());
            let slots = Slot::all(state, (tenant, body), name, key);
            change_key(state, at, (event, body), &slots);
            if let Some(payload) = at.commitment(KEY_ROLE) {
                if body.op != MemoryOp::Forget {
                    salted_keys::link(state, tenant, (body, name), (payload, key));
                }
                salted_keys::unlink_if_unused(state, tenant, name);
            }
        }
    }
}

/// The place of one of a key's records.
struct Slot {
    /// Under the name in the leaf.
    current: StateKey,
    /// Under the key itself, if the name is an alias and a record predates it.
    unsalted: Option<StateKey>,
}

impl Slot {
    /// The slots in the order of [`MemoryKey::all`].
    fn all(
        state: &impl StateRead,
        (tenant, body): (&TenantId, &MemoryAccess),
        name: &str,
        key: Option<&str>,
    ) -> [Slot; 3] {
        let places = |name| {
            MemoryKey::all(&body.environment, &body.namespace, name)
                .map(|key| StateKey::Memory(tenant.clone(), key.text()))
        };
        let mut unsalted = key.map(places).into_iter().flatten();
        // Deleting a record that does not exist would write the key to the store's files, as a tombstone.
        places(name).map(|current| Slot { current, unsalted: unsalted.next().filter(|key| state.get(key).is_some()) })
    }

    /// Where the record is.
    fn place(&self, state: &impl StateRead) -> &StateKey {
        self.unsalted.as_ref().filter(|_| state.get(&self.current).is_none()).unwrap_or(&self.current)
    }

    fn set(&self, state: &mut impl StateWrite, record: MemoryRecord) {
        self.unsalted.iter().for_each(|key| state.delete(key.clone()));
        keep(state, self.current.clone(), record);
    }

    fn clear(&self, state: &mut impl StateWrite) {
        self.unsalted.iter().chain([&self.current]).for_each(|key| state.delete(key.clone()));
    }
}

fn change_key(
    state: &mut impl StateWrite,
    at: &EntryFacts,
    (event, body): (&Event, &MemoryAccess),
    [entry, aside, mark]: &[Slot; 3],
) {
    match body.op {
        MemoryOp::Write => {
            // A tainted value does not take the place of the one that is there: it waits for somebody to look at it.
            let slot = if body.quarantined { aside } else { entry };
            if let Some(record) = written(at, event, body) {
                slot.set(state, record);
            }
        }
        MemoryOp::Forget => {
            entry.clear(state);
            if is_retained(state, at.time, aside.place(state)) {
                aside.clear(state);
            }
        }
        MemoryOp::Quarantine => mark.set(state, MemoryRecord::Quarantine(at.time)),
        MemoryOp::Restore => {
            mark.clear(state);
            match (kept_at(state, aside.place(state)), body.expires) {
                (Some(value), _) => restore(state, at.time, value, (aside, entry)),
                (None, Some(expires)) => schedule(state, expires, entry.current.clone()),
                (None, None) => {}
            }
        }
        MemoryOp::Read | MemoryOp::Query | MemoryOp::Release => {}
    }
}

/// Lets a value that was kept aside take its name's place, as its next version. One that has expired meanwhile takes nothing's place.
fn restore(state: &mut impl StateWrite, now: Time, value: MemoryEntry, (aside, entry): (&Slot, &Slot)) {
    if is_retained(state, now, aside.place(state)) {
        return;
    }
    let version = kept_at(state, entry.place(state)).map_or(1, |known| known.version.saturating_add(1));
    aside.clear(state);
    let record = MemoryRecord::Entry(MemoryEntry { version, ..value });
    if record.lives_at(now) {
        entry.set(state, record);
    }
}

/// Whether a record is that of an expired external item, which stays until the item is forgotten or written again. The external store may still
/// return the item, and without the record a release would treat it as never written.
pub(super) fn is_retained(state: &impl StateRead, now: Time, key: &StateKey) -> bool {
    Rules::of(version_in_force(state)).release_honours_writes
        && kept_at(state, key).is_some_and(|entry| entry.external && entry.expires <= now)
}

fn kept_at(state: &impl StateRead, key: &StateKey) -> Option<MemoryEntry> {
    match state.get(key).as_deref() {
        Some(Record::Memory(MemoryRecord::Entry(known))) => Some(known.clone()),
        _ => None,
    }
}

fn query_key(tenant: &TenantId, id: &str) -> StateKey {
    StateKey::Memory(tenant.clone(), MemoryKey::Query(id).text())
}

fn keep(state: &mut impl StateWrite, key: StateKey, record: MemoryRecord) {
    let expires = record.expires();
    state.put(key.clone(), Record::Memory(record));
    if let Some(expires) = expires {
        schedule(state, expires, key);
    }
}

fn written(at: &EntryFacts, event: &Event, body: &MemoryAccess) -> Option<MemoryRecord> {
    let value = body.value.as_ref()?;
    let payload = event.payloads.iter().find(|payload| payload.role == VALUE_ROLE);
    Some(MemoryRecord::Entry(MemoryEntry {
        subject: body.subject.clone()?,
        run_id: event.run_id.clone()?,
        seq: at.seq,
        event_id: at.event_id.clone(),
        value: value.commitment,
        content_type: payload.map(|payload| payload.content_type.clone()).unwrap_or_default(),
        external: body.external,
        expires: body.expires?,
        classification: body.classification?,
        version: value.version,
        taint: body.labels.clone(),
    }))
}

fn asked(body: &MemoryAccess) -> Option<MemoryRecord> {
    Some(MemoryRecord::Query(MemoryQuery {
        subject: body.subject.clone()?,
        environment: body.environment.clone(),
        namespace: body.namespace.clone(),
        clearance: body.classification?,
        expires: body.expires?,
    }))
}
