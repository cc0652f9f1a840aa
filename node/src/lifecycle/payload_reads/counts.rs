//! Unrecorded payload reads and refused requests, by credential and minute.

use std::collections::BTreeMap;

use assent_kernel::command::{Caller, PayloadReadCount, RefusalCount};
use assent_kernel::terms::audit::AccessRefusal;
use assent_ledger::ids::{TenantId, Time};

use super::limits::{COUNTS_MAX, METHODS_MAX, MINUTE_MICROS, SEPARATE_MAX, TENANT_REFUSALS_MAX};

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

/// A count over an interval.
pub(super) trait Count {
    /// What is counted separately.
    type Key: Ord + Clone;

    fn key(&self) -> Self::Key;

    /// The interval's start and exclusive end.
    fn interval(&mut self) -> (&mut Time, &mut Time);

    fn add(&mut self, other: &Self);
}

impl Count for PayloadReadCount {
    /// The tenant that was read, and the tenant and name of the reader's credential.
    type Key = (TenantId, TenantId, String);

    fn key(&self) -> Self::Key {
        (self.tenant.clone(), self.reader_tenant.clone(), self.reader.clone())
    }

    fn interval(&mut self) -> (&mut Time, &mut Time) {
        (&mut self.since, &mut self.until)
    }

    fn add(&mut self, other: &Self) {
        self.payloads = self.payloads.saturating_add(other.payloads);
        self.keys = self.keys.saturating_add(other.keys);
        self.waiting_calls = self.waiting_calls.saturating_add(other.waiting_calls);
    }
}

impl Count for RefusalCount {
    type Key = (TenantId, String, String, AccessRefusal);

    fn key(&self) -> Self::Key {
        (self.tenant.clone(), self.credential.clone(), self.method.clone(), self.reason)
    }

    fn interval(&mut self) -> (&mut Time, &mut Time) {
        (&mut self.since, &mut self.until)
    }

    fn add(&mut self, other: &Self) {
        self.count = self.count.saturating_add(other.count);
    }
}

impl Disclosure {
    /// The count of this disclosure of a tenant's payloads, without an interval.
    pub(super) fn count(self, tenant: &TenantId, caller: &Caller) -> PayloadReadCount {
        let [payloads, keys, waiting_calls] =
            [self.payloads, self.keys, self.waiting_calls].map(|number| u32::try_from(number).unwrap_or(u32::MAX));
        PayloadReadCount {
            tenant: tenant.clone(),
            reader_tenant: caller.tenant.clone(),
            reader: caller.credential.clone(),
            role: caller.role,
            subject: caller.subject.clone(),
            since: Time(0),
            until: Time(0),
            payloads,
            keys,
            waiting_calls,
        }
    }
}

/// Counts by key and start of the minute, each with the time of its first addition.
pub(super) struct Counts<C: Count>(BTreeMap<(C::Key, u64), (Time, C)>);

impl<C: Count> Default for Counts<C> {
    fn default() -> Self {
        Counts(BTreeMap::new())
    }
}

impl<C: Count> Counts<C> {
    /// Adds to the current minute; returns false if the limit of counts forced it to be dropped.
    pub(super) fn add(&mut self, mut count: C, now: Time) -> bool {
        let since = now.0 - now.0 % MINUTE_MICROS;
        let until = Time(since + MINUTE_MICROS);
        let mut key = (count.key(), since);
        if self.0.len() >= SEPARATE_MAX {
            match self.0.range(..=&key).next_back().filter(|(newest, _)| newest.0 == key.0) {
                Some((newest, _)) => key.1 = newest.1,
                None if self.0.len() >= COUNTS_MAX => return false,
                None => {}
            }
        }
        if let Some((_, total)) = self.0.get_mut(&key) {
            total.add(&count);
            let (_, end) = total.interval();
            *end = until.max(*end);
        } else {
            let (start, end) = count.interval();
            (*start, *end) = (Time(since), until);
            self.0.insert(key, (now, count));
        }
        true
    }

    /// Removes at most `limit` counts: those that are due at `now`, or any without it.
    ///
    /// A count is due a minute after its first addition. Its minute has ended by then, and counts do not all fall due in the same second.
    pub(super) fn take(&mut self, now: Option<Time>, limit: usize) -> Vec<C> {
        let is_due = |first: Time| now.is_none_or(|now| now.0.abs_diff(first.0) >= MINUTE_MICROS);
        let due = self.0.iter().filter(|(_, (first, _))| is_due(*first));
        let keys: Vec<_> = due.take(limit).map(|(key, _)| key.clone()).collect();
        keys.iter().filter_map(|key| self.0.remove(key)).map(|(_, count)| count).collect()
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }
}

impl Counts<RefusalCount> {
    /// [`Counts::add`] within the limits of one credential and one tenant. A leaked token, even a revoked one, must not flood the ledger.
    pub(super) fn add_refusal(&mut self, mut count: RefusalCount, now: Time) -> bool {
        let minute = now.0 - now.0 % MINUTE_MICROS;
        let has = |counts: &Self, count: &RefusalCount| counts.0.contains_key(&(count.key(), minute));
        if !has(self, &count)
            && self.pending(&count.tenant, Some((&count.credential, minute)), METHODS_MAX) == METHODS_MAX
        {
            "other".clone_into(&mut count.method);
        }
        (has(self, &count) || self.pending(&count.tenant, None, TENANT_REFUSALS_MAX) < TENANT_REFUSALS_MAX)
            && self.add(count, now)
    }

    /// The number of counts of a tenant, or of one of its credentials in one minute, up to `max`.
    fn pending(&self, tenant: &TenantId, only: Option<(&str, u64)>, max: usize) -> usize {
        let (credential, minute) = only.unzip();
        let first =
            (tenant.clone(), credential.unwrap_or_default().to_owned(), String::new(), AccessRefusal::PermissionDenied);
        let keys = self.0.range((first, 0)..).map(|(key, _)| key);
        let keys = keys.take_while(|(key, _)| key.0 == *tenant && credential.is_none_or(|name| key.1 == name));
        keys.filter(|(_, at)| minute.is_none_or(|minute| *at == minute)).take(max).count()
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

    fn add(counts: &mut Counts<PayloadReadCount>, name: &str, seconds: u64) -> bool {
        let tenant = TenantId::new("acme").unwrap();
        let caller = Caller {
            tenant: tenant.clone(),
            subject: None,
            attested: false,
            role: Role::Auditor,
            credential: name.into(),
        };
        counts.add(ONE.count(&tenant, &caller), at(seconds))
    }

    fn take(counts: &mut Counts<PayloadReadCount>, now: Option<u64>) -> Vec<(Time, Time, u32)> {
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
    fn a_flood_of_refusals_is_bounded_and_leaves_room_for_other_tenants() {
        let mut counts = Counts::default();
        let mut refuse = |tenant: &str, name: usize, method: usize| {
            let (tenant, credential) = (TenantId::new(tenant).unwrap(), name.to_string());
            let caller = Caller { tenant, subject: None, attested: false, role: Role::Agent, credential };
            counts.add_refusal(
                RefusalCount::one(caller, method.to_string(), AccessRefusal::Unauthenticated, at(5)),
                at(5),
            )
        };
        assert!((0..100).all(|method| refuse("acme", 0, method)));
        let kept = (1..2 * TENANT_REFUSALS_MAX).filter(|name| refuse("acme", *name, 0)).count();
        assert_eq!(kept, TENANT_REFUSALS_MAX - METHODS_MAX - 1);
        assert!(refuse("acme", 0, 0) && refuse("acme", 0, 100) && refuse("zeta", 1, 0));
        let first: Vec<_> = counts.take(None, usize::MAX).into_iter().filter(|count| count.credential == "0").collect();
        assert_eq!((first.len(), first.iter().map(|count| count.count).sum()), (METHODS_MAX + 1, 102));
    }

    #[test]
    fn the_methods_of_the_previous_minute_do_not_count_towards_the_limit() {
        let (mut counts, tenant) = (Counts::default(), TenantId::new("acme").unwrap());
        let caller = Caller { tenant, subject: None, attested: false, role: Role::Agent, credential: "a".to_owned() };
        for now in [at(50), at(65)] {
            for method in 0..METHODS_MAX {
                let count = RefusalCount::one(caller.clone(), method.to_string(), AccessRefusal::Unauthenticated, now);
                assert!(counts.add_refusal(count, now));
            }
        }
        assert!(counts.take(None, usize::MAX).iter().all(|count| count.method != "other"));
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
