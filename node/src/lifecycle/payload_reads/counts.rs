//! Unrecorded payload reads, by tenant, credential and minute.

use std::collections::BTreeMap;

use assent_kernel::command::{Caller, PayloadReadCount};
use assent_ledger::ids::{TenantId, Time};

use super::limits::{COUNTS_MAX, MINUTE_MICROS, SEPARATE_MAX};

/// The payload text that one response disclosed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Disclosure {
    /// Payloads.
    pub payloads: usize,
    /// Data keys.
    pub keys: usize,
    /// Waiting calls with their arguments.
    pub waiting_calls: usize,
}

/// The tenant that was read, and the tenant and name of the reader's credential.
type Reader = (TenantId, TenantId, String);

/// Counts by reader and start of the minute, each with the time of its first read.
#[derive(Default)]
pub(super) struct Counts(BTreeMap<(Reader, u64), (Time, PayloadReadCount)>);

impl Counts {
    /// Adds a disclosure; returns false if the limit of counts forced it to be dropped.
    pub(super) fn add(&mut self, tenant: &TenantId, caller: &Caller, disclosure: Disclosure, now: Time) -> bool {
        let reader = (tenant.clone(), caller.tenant.clone(), caller.credential.clone());
        let since = now.0 - now.0 % MINUTE_MICROS;
        let until = Time(since + MINUTE_MICROS);
        let mut key = (reader, since);
        if self.0.len() >= SEPARATE_MAX {
            match self.0.range(..=&key).next_back().filter(|(newest, _)| newest.0 == key.0) {
                Some((newest, _)) => key.1 = newest.1,
                None if self.0.len() >= COUNTS_MAX => return false,
                None => {}
            }
        }
        let empty = || PayloadReadCount {
            tenant: tenant.clone(),
            reader_tenant: caller.tenant.clone(),
            reader: caller.credential.clone(),
            role: caller.role,
            subject: caller.subject.clone(),
            since: Time(since),
            until,
            payloads: 0,
            keys: 0,
            waiting_calls: 0,
        };
        let (_, count) = self.0.entry(key).or_insert_with(|| (now, empty()));
        let sum = |total: u32, more: usize| total.saturating_add(u32::try_from(more).unwrap_or(u32::MAX));
        count.until = count.until.max(until);
        count.payloads = sum(count.payloads, disclosure.payloads);
        count.keys = sum(count.keys, disclosure.keys);
        count.waiting_calls = sum(count.waiting_calls, disclosure.waiting_calls);
        true
    }

    /// Removes at most `limit` counts: those that are due at `now`, or any without it.
    ///
    /// A count is due a minute after its first read. Its minute has ended by then, and counts do not all fall due in the same second.
    pub(super) fn take(&mut self, now: Option<Time>, limit: usize) -> Vec<PayloadReadCount> {
        let is_due = |first: Time| now.is_none_or(|now| now.0.abs_diff(first.0) >= MINUTE_MICROS);
        let due = self.0.iter().filter(|(_, (first, _))| is_due(*first));
        let keys: Vec<_> = due.take(limit).map(|(key, _)| key.clone()).collect();
        keys.iter().filter_map(|key| self.0.remove(key)).map(|(_, count)| count).collect()
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_kernel::command::Role;

    const ONE: Disclosure = Disclosure { payloads: 1, keys: 0, waiting_calls: 0 };

    fn at(seconds: u64) -> Time {
        Time(seconds * 1_000_000)
    }

    fn add(counts: &mut Counts, name: &str, seconds: u64) -> bool {
        let tenant = TenantId::new("acme").unwrap();
        let caller = Caller {
            tenant: tenant.clone(),
            subject: None,
            attested: false,
            role: Role::Auditor,
            credential: name.into(),
        };
        counts.add(&tenant, &caller, ONE, at(seconds))
    }

    fn take(counts: &mut Counts, now: Option<u64>) -> Vec<(Time, Time, u32)> {
        let taken = counts.take(now.map(at), usize::MAX).into_iter().filter(|count| count.reader == "a");
        taken.map(|count| (count.since, count.until, count.payloads)).collect()
    }

    #[test]
    fn each_minute_is_due_a_minute_after_its_first_read() {
        let mut counts = Counts::default();
        for seconds in [110, 119, 120] {
            add(&mut counts, "a", seconds);
        }
        assert_eq!(take(&mut counts, Some(169)), []);
        assert_eq!(take(&mut counts, Some(170)), [(at(60), at(120), 2)]);
        assert_eq!(take(&mut counts, None), [(at(120), at(180), 1)]);
        assert_eq!(counts.len(), 0);
    }

    #[test]
    fn a_backlog_merges_minutes_before_it_drops_readers() {
        let mut counts = Counts::default();
        assert!(add(&mut counts, "a", 0));
        assert!((1..COUNTS_MAX).all(|n| add(&mut counts, &n.to_string(), 0)));
        assert!(add(&mut counts, "a", 600) && !add(&mut counts, "b", 600));
        assert_eq!(counts.len(), COUNTS_MAX);
        assert_eq!(take(&mut counts, None), [(at(0), at(660), 2)]);
    }
}
