//! Signed retention classes, from kernel version 12 on: the class of each pack, and when a span becomes a base.

use assent_ledger::base::{BaseMarked, RetentionStep};
use assent_ledger::ids::{Seq, TenantId, Time, TreeSize};

use crate::decide::{progress, retention_days};
use crate::limits::{BASE_EVERY_MICROS, DAY_MICROS, SHARED_EXTRA_DAYS};
use crate::state::keys::{ClassesRecord, RetentionRecord};
use crate::state::{Record, StateKey, StateRead, StateWrite};

/// The class of a tenant's pack in the span that begins at `span_start`; 0 never expires. It never changes once the span is sealed.
pub fn signed_days(state: &impl StateRead, tenant: &TenantId, span_start: Seq) -> u32 {
    if tenant.is_system() {
        // The system's entries also confirm the previous span's manifest, and must last as long as that span.
        let spans = [Seq(span_start.0.saturating_sub(1)), span_start];
        let [before, own] = spans.map(|at| days_at(state, StateKey::LongestClass, at));
        return if before == 0 || own == 0 { 0 } else { before.max(own) + SHARED_EXTRA_DAYS };
    }
    match retention_days(state, tenant, span_start) {
        0 => retention_days(state, &TenantId::system(), span_start),
        own => own,
    }
}

/// The class at a span, in a history of classes whose keys are `key`.
pub(crate) fn days_at(state: &impl StateRead, key: impl Fn(u64) -> StateKey, span_start: Seq) -> u32 {
    let mut before = RetentionRecord::OPEN;
    while let Some(Record::Retention(class) | Record::LongestClass(class)) = state.get(&key(before)).as_deref() {
        if class.since <= span_start {
            return class.days;
        }
        before = class.since.0;
    }
    0
}

/// Appends to such a history, from the open span on.
fn append(
    state: &mut impl StateWrite,
    key: impl Fn(u64) -> StateKey,
    record: fn(RetentionRecord) -> Record,
    days: u32,
) {
    let (since, open) = (progress(state).span_start, key(RetentionRecord::OPEN));
    if let Some(Record::Retention(before) | Record::LongestClass(before)) = state.get(&open).as_deref()
        && before.since < since
    {
        state.put(key(since.0), record(before.clone()));
    }
    state.put(open, record(RetentionRecord { days, since }));
}

/// `None` before kernel version 12.
fn classes(state: &impl StateRead) -> Option<ClassesRecord> {
    match state.get(&StateKey::Classes).as_deref() {
        Some(Record::Classes(classes)) => Some(classes.clone()),
        _ => None,
    }
}

/// Counts the classes that earlier versions have set. Their spans have no signed duration.
pub(crate) fn begin(state: &mut impl StateWrite, now: Time) {
    let mut classes = ClassesRecord { last_base: now, ..ClassesRecord::default() };
    state.scan(&[StateKey::Retention(TenantId::system(), 0).number()], &mut |key, record| {
        if let (StateKey::Retention(_, RetentionRecord::OPEN), Record::Retention(class)) = (key, record.as_ref()) {
            classes.replace(0, class.days);
        }
        true
    });
    let before = TreeSize(progress(state).span_start.0);
    classes.sealed.retention.extend((before.0 > 0).then_some(RetentionStep { before, until: None }));
    state.put(StateKey::Classes, Record::Classes(classes));
}

/// Sets a tenant's class, or the default class for the system tenant.
pub(crate) fn set(state: &mut impl StateWrite, tenant: &TenantId, days: u32) {
    let start = progress(state).span_start;
    let old = retention_days(state, tenant, start);
    append(state, |before| StateKey::Retention(tenant.clone(), before), Record::Retention, days);
    let Some(mut classes) = classes(state) else { return };
    classes.replace(old, days);
    let has_default = retention_days(state, &TenantId::system(), start) > 0;
    let longest = classes.tenants.keys().next_back().copied().filter(|_| has_default).unwrap_or(0);
    if longest != days_at(state, StateKey::LongestClass, start) {
        append(state, StateKey::LongestClass, Record::LongestClass, longest);
    }
    state.put(StateKey::Classes, Record::Classes(classes));
}

/// The marker for the open span, if it is to be a base. A change of the longest class needs one, because the spans on one side of it
/// expire long before those on the other.
pub(crate) fn due_base(state: &impl StateRead, now: Time) -> Option<BaseMarked> {
    let (classes, start) = (classes(state)?, progress(state).span_start);
    let [before, longest] = [Seq(start.0.checked_sub(1)?), start].map(|at| days_at(state, StateKey::LongestClass, at));
    (before != longest || now.0.saturating_sub(classes.last_base.0) >= BASE_EVERY_MICROS).then_some(classes.sealed)
}

pub(crate) fn base_marked(state: &mut impl StateWrite, now: Time) {
    if let Some(classes) = classes(state) {
        state.put(StateKey::Classes, Record::Classes(ClassesRecord { last_base: now, ..classes }));
    }
}

pub(crate) fn sealed(state: &mut impl StateWrite, seal: Seq, now: Time) {
    let Some(mut classes) = classes(state) else { return };
    let days = days_at(state, StateKey::LongestClass, seal);
    let until =
        Some(Time(now.0.saturating_add(u64::from(days) * DAY_MICROS))).filter(|end| days > 0 && *end <= Time::MAX);
    classes.sealed.push(RetentionStep { before: seal.size_after(), until });
    state.put(StateKey::Classes, Record::Classes(classes));
}
