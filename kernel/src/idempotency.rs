//! Request ids: the same id with the same content is answered with what was recorded, never decided anew.
//!
//! Rows are kept by the minute of the id's own time. What leaves the window takes whole minutes with it and moves the window's
//! start up, so that an id is either remembered or refused. Rows follow from the committed commands and not from the leaves,
//! which must not give away a digest of what was asked: this is the one part of the state that replaying leaves cannot rebuild.
//!
//! From kernel version 12 on the last ten minutes are never forgotten; `shares` decides who is refused when they alone fill the window.

mod shares;

use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::{Seq, TenantId, Time};

use crate::command::{Command, CommandBody, RequestId, Role};
use crate::limits::{
    REQUEST_BUCKET_SECONDS, REQUEST_FUTURE_SECONDS, REQUEST_KEPT_SECONDS, REQUEST_WINDOW_SECONDS, REQUESTS_MAX,
};
use crate::refusal::Refusal;
use crate::rules::{Rules, Version, version_in_force};
use crate::state::keys::{DecidedRecord, RequestBucketRecord, RequestRecord, RequestWindowRecord, RuledRecord};
use crate::state::{Record, StateKey, StateRead, StateWrite};

const MICROS: u64 = 1_000_000;

/// The bucket of a time: minutes since 1970.
pub const fn bucket_of(time: Time) -> u64 {
    time.0 / (REQUEST_BUCKET_SECONDS * MICROS)
}

/// Where a request is remembered.
pub fn request_key(tenant: &TenantId, principal: String, id: RequestId) -> StateKey {
    StateKey::Request(bucket_of(id.time()), tenant.clone(), id, principal)
}

/// What an earlier command with this request id came to. Errors: the id is outside the window, its content was another, or
/// it is new and the window is full.
pub fn lookup(state: &impl StateRead, command: &Command, now: Time) -> Result<Option<RequestRecord>, Refusal> {
    let time = command.request_id.time();
    if time.0 > now.0.saturating_add(REQUEST_FUTURE_SECONDS * MICROS) {
        return Err(Refusal::RequestIdInFuture);
    }
    if time < window_start(now) && ages_ids(state, command) {
        return Err(Refusal::RequestIdTooOld);
    }
    let window = window(state);
    if bucket_of(time) < window.oldest {
        // An earlier version may have moved the window past the present. Its start never moves back, or a forgotten request could be decided
        // twice. The nodes' commands are safe to repeat, because each is checked against the state. A count is not.
        let passes = command.caller.role == Role::Node && !command.body.is_node_count() && keeps_recent(state);
        return if passes { Ok(None) } else { Err(Refusal::RequestIdTooOld) };
    }
    let key = request_key(&command.caller.tenant, command.principal(), command.request_id);
    let found = state.get(&key);
    let Some(Record::Request(row)) = found.as_deref() else {
        return shares::admit(state, command, &window, first_kept(now)).map(|()| None);
    };
    if row.content == command.content_hash() { Ok(Some(row.clone())) } else { Err(Refusal::RequestIdReused) }
}

/// Whether a request of this id can still be known. A batch that has forgotten one still sees its row, which only the store removes.
pub fn may_be_known(state: &impl StateRead, id: RequestId) -> bool {
    bucket_of(id.time()) >= window(state).oldest
}

/// What a command came to, for its repetition.
#[derive(Debug, Clone)]
pub struct Outcome {
    /// Its first entry.
    pub first_seq: Seq,
    /// How many entries it made.
    pub count: u32,
    /// The decision, if it was an Evaluate.
    pub decided: Option<DecidedRecord>,
    /// The ruling, if it was something else that an agent asks for.
    pub ruled: Option<RuledRecord>,
}

/// Remembers a command that was recorded, and forgets what has left the window.
pub fn remember(state: &mut impl StateWrite, command: &Command, now: Time, outcome: Outcome) {
    remember_read(state, (command, command.content_hash()), now, outcome);
}

/// The same for a command with the digest of its content.
pub(crate) fn remember_read(state: &mut impl StateWrite, read: (&Command, Hash), now: Time, outcome: Outcome) {
    remember_capped(state, read, now, outcome, REQUESTS_MAX);
}

fn remember_capped(
    state: &mut impl StateWrite,
    (command, content): (&Command, Hash),
    now: Time,
    outcome: Outcome,
    max: u64,
) {
    let mut window = window(state);
    // The first command always sets the start, or a later one would visit every minute since 1970.
    if window.oldest == 0 || ages_ids(state, command) {
        forget_before(state, &mut window, bucket_of(window_start(now)));
    } else if is_periodic(command) {
        // These ids carry ledger time. If that is ahead, they would pile up and evict the callers' ids.
        return;
    }
    let bucket = bucket_of(command.request_id.time());
    let keeps_recent = keeps_recent(state);
    if keeps_recent && bucket < window.oldest {
        // A node's command that `lookup` let pass: nothing would ever remove its row.
        state.put(StateKey::RequestWindow, Record::RequestWindow(window));
        return;
    }
    let bucket_key = StateKey::RequestBucket(bucket);
    let mut summary = match state.get(&bucket_key).as_deref() {
        Some(Record::RequestBucket(summary)) => summary.clone(),
        _ => RequestBucketRecord { count: 0, digest: Hash::default() },
    };
    let key = request_key(&command.caller.tenant, command.principal(), command.request_id);
    let Outcome { first_seq, count, decided, ruled } = outcome;
    let row = Record::Request(RequestRecord { content, first_seq, count, order: summary.count, decided, ruled });
    summary.digest = chain_digest(&summary.digest, &key.encode(), &row.encode());
    summary.count += 1;
    if keeps_recent {
        shares::count(state, command, bucket, summary.count);
    }
    state.put(key, row);
    state.put(bucket_key, Record::RequestBucket(summary));
    window.newest = window.newest.max(bucket);
    window.count += 1;
    let kept = if keeps_recent { first_kept(now) } else { u64::MAX };
    while window.count > max && window.oldest <= window.newest && window.oldest < kept {
        let next = window.oldest + 1;
        forget_before(state, &mut window, next);
    }
    state.put(StateKey::RequestWindow, Record::RequestWindow(window));
}

/// The digest of a bucket after one more row.
pub fn chain_digest(before: &Hash, key: &[u8], row: &[u8]) -> Hash {
    sha256(&[b"assent request/1\n", &before.0, key, row])
}

fn window(state: &impl StateRead) -> RequestWindowRecord {
    match state.get(&StateKey::RequestWindow).as_deref() {
        Some(Record::RequestWindow(window)) => window.clone(),
        _ => RequestWindowRecord { oldest: 0, newest: 0, count: 0 },
    }
}

/// Whether ids leave the window by this command's time. Otherwise only the cap moves the window's start.
fn ages_ids(state: &impl StateRead, command: &Command) -> bool {
    !(command.stamp.is_unconfirmed() && Version::in_force(state).honours_unconfirmed_stamps())
}

/// Whether the leader proposes this command continually. Each is checked against the state, so it is safe to repeat.
fn is_periodic(command: &Command) -> bool {
    use CommandBody::{Anchored, Cosigned, Seal, Tick};
    command.caller.role == Role::Node && matches!(command.body, Tick | Seal { .. } | Cosigned(_) | Anchored(_))
}

fn keeps_recent(state: &impl StateRead) -> bool {
    Rules::of(version_in_force(state)).recent_requests_are_kept
}

/// The first bucket that is kept however full the window is.
const fn first_kept(now: Time) -> u64 {
    bucket_of(Time(now.0.saturating_sub(REQUEST_KEPT_SECONDS * MICROS)))
}

const fn window_start(now: Time) -> Time {
    Time(now.0.saturating_sub(REQUEST_WINDOW_SECONDS * MICROS))
}

/// Drops every bucket before `bucket`. There are none beyond `newest`, which bounds the loop by the window's width.
fn forget_before(state: &mut impl StateWrite, window: &mut RequestWindowRecord, bucket: u64) {
    for old in window.oldest..bucket.min(window.newest.saturating_add(1)) {
        let key = StateKey::RequestBucket(old);
        if let Some(Record::RequestBucket(summary)) = state.get(&key).as_deref() {
            window.count = window.count.saturating_sub(summary.count);
            state.delete(key);
            state.drop_requests(old);
            shares::forget(state, old);
        }
    }
    window.oldest = window.oldest.max(bucket);
}

#[cfg(test)]
mod tests;
