//! The pure core of admission: one tenant's token buckets and in-flight requests, checked against its limits at a given time.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use assent_kernel::limits::DAY_MICROS;
use assent_kernel::terms::quota::Quota;
use assent_ledger::ids::Time;

use super::bucket::{Bucket, Rate};
use super::limits::{
    ALLOWANCE_BYTES_PER_DAY, DISABLED_BYTES_PER_DAY, ENTRY_BYTES, RETRIES_PER_SECOND, RETRY_BACKLOG_MAX, RETRY_SOON,
};

/// Identifies what a command adds or ends, such as a run. In-flight commands with the same key count once.
pub(super) type Key = u64;

/// A tenant's limits and recorded usage at one time.
pub(super) struct Terms<'a> {
    pub limit: &'a dyn Fn(Quota) -> Option<u64>,
    pub used: &'a dyn Fn(Quota) -> u64,
    pub is_disabled: bool,
    pub now: Time,
}

/// The resources that one request needs.
#[derive(Debug, Clone, Default)]
pub(super) struct Demand {
    pub commands: u64,
    pub bytes: u64,
    /// The size of the bundle or runtime rules, if it has any.
    pub policy_bytes: u64,
    /// The counted resources that it may add.
    pub adds: Vec<(Quota, Key)>,
    /// Whether a trial decision has confirmed `adds`.
    pub is_confirmed: bool,
    /// The allowed call that it would start. The decision expires, so its redemption is charged to the rates without waiting for them.
    pub redeems: Option<Key>,
}

impl Demand {
    pub const fn stored_bytes(&self) -> u64 {
        self.bytes.saturating_add(self.commands * ENTRY_BYTES)
    }
}

/// A quota that a request exceeds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Exceeded {
    pub quota: Quota,
    pub limit: u64,
    /// `None` if retrying cannot help.
    pub retry_after: Option<Duration>,
    /// Whether the limit is the built-in bound of a disabled tenant.
    pub is_built_in: bool,
}

impl Exceeded {
    /// No wait helps against a limit of 0.
    fn new(quota: Quota, limit: u64, wait: Duration) -> Self {
        Exceeded { quota, limit, retry_after: (limit > 0).then_some(wait), is_built_in: false }
    }
}

/// Why a request is not admitted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Objection {
    Exceeded(Exceeded),
    /// A count is near its limit, so the demand must be confirmed.
    Unconfirmed,
}

/// Why a request passes although it exceeds a quota. Each kind after `Finite` has its own daily allowance.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Exemption {
    /// The outcome of a running call. It is charged, and delays later requests.
    Outcome,
    /// A command that ends something that exists, and so cannot be repeated without ordinary requests.
    Finite,
    /// Any other protective command.
    Allowance,
    /// The same from an agent, which must not use up the allowance for the commands that stop it.
    AgentAllowance,
    /// The token exchange that an admin or approver needs to send protective commands.
    AdminExchange,
    /// The token exchange that an agent needs to report an outcome.
    AgentExchange,
    /// The unknown outcome of a call from before kernel version 13, whose record cannot show a repetition.
    UntrackedOutcome,
}

/// The resources that an admitted request holds until it ends.
#[derive(Debug, Default)]
pub(super) struct Hold {
    stored_bytes: u64,
    adds: Vec<(Quota, Key)>,
    exempt: Option<Key>,
    streams: u64,
}

/// One tenant's admission state on this node.
#[derive(Default)]
pub(super) struct Meter {
    requests: Bucket,
    bytes: Bucket,
    disabled: Bucket,
    retries: Bucket,
    allowances: BTreeMap<Exemption, Bucket>,
    /// The estimated bytes that in-flight requests will store.
    storing: u64,
    /// What in-flight requests may add, each with the number of those requests.
    adding: BTreeMap<Quota, BTreeMap<Key, usize>>,
    /// The targets of in-flight exempt requests.
    exempt: BTreeSet<Key>,
    streams: u64,
}

const DISABLED_RATE: Rate = Rate::per_day(DISABLED_BYTES_PER_DAY);
const ALLOWANCE_RATE: Rate = Rate::per_day(ALLOWANCE_BYTES_PER_DAY);
const RETRY_RATE: Rate = Rate::per_second(RETRIES_PER_SECOND);

impl Meter {
    /// Admits and charges an ordinary request.
    pub fn admit(&mut self, terms: &Terms<'_>, demand: &Demand) -> Result<Hold, Objection> {
        let exempt = demand.redeems.filter(|call| !self.exempt.contains(call));
        self.check_volume(terms, demand, exempt.is_some()).map_err(Objection::Exceeded)?;
        let counted = self.check_counts(terms, demand);
        if exempt.is_none() && matches!(counted, Err(Objection::Exceeded(_))) {
            // The trial decision evaluated a policy, which the request rate must bound too.
            self.charge(terms, demand.commands, 0);
        }
        counted?;
        self.charge(terms, demand.commands, demand.bytes);
        if terms.is_disabled {
            self.disabled.take(DISABLED_RATE, demand.stored_bytes(), terms.now);
        }
        self.storing += demand.stored_bytes();
        for (quota, key) in &demand.adds {
            *self.adding.entry(*quota).or_default().entry(*key).or_default() += 1;
        }
        self.exempt.extend(exempt);
        Ok(Hold { stored_bytes: demand.stored_bytes(), adds: demand.adds.clone(), exempt, ..Hold::default() })
    }

    /// Admits a request that exceeds a quota, unless it repeats an in-flight one for the same target or the allowance is used up.
    pub fn exempt(&mut self, terms: &Terms<'_>, demand: &Demand, exemption: Exemption, target: Key) -> Option<Hold> {
        if self.exempt.contains(&target) {
            return None;
        }
        match exemption {
            Exemption::Outcome => self.charge(terms, demand.commands, demand.bytes),
            Exemption::Finite => {}
            bounded => {
                let allowance = self.allowances.entry(bounded).or_default();
                if allowance.wait(ALLOWANCE_RATE, terms.now).is_some() {
                    return None;
                }
                allowance.take(ALLOWANCE_RATE, demand.stored_bytes(), terms.now);
            }
        }
        self.exempt.insert(target);
        Some(Hold { exempt: Some(target), ..Hold::default() })
    }

    /// Admits a stream. Streams are counted without a limit too, because the operator may set one while they are open.
    pub fn open_stream(&mut self, limit: Option<u64>) -> Result<Hold, Exceeded> {
        if let Some(limit) = limit.filter(|limit| self.streams >= *limit) {
            return Err(Exceeded::new(Quota::Streams, limit, RETRY_SOON));
        }
        self.streams += 1;
        Ok(Hold { streams: 1, ..Hold::default() })
    }

    /// The shortest delay to advise to a refused request. A refusal costs CPU time too, so thousands must not all return for the next token.
    pub fn schedule_retry(&mut self, now: Time) -> Duration {
        let delay = self.retries.wait(RETRY_RATE, now).unwrap_or_default();
        if delay < RETRY_BACKLOG_MAX {
            self.retries.take(RETRY_RATE, 1, now);
        }
        delay.min(RETRY_BACKLOG_MAX)
    }

    /// The open streams, or the recent peak of a limited rate; `None` for the other quotas.
    pub fn used(&self, quota: Quota, now: Time) -> Option<u64> {
        match quota {
            Quota::RequestsPerSecond => Some(self.requests.peak(now)),
            Quota::BytesPerSecond => Some(self.bytes.peak(now)),
            Quota::Streams => Some(self.streams),
            _ => None,
        }
    }

    /// Ends a request. The recorded usage includes it by then.
    pub fn release(&mut self, hold: &Hold) {
        self.storing -= hold.stored_bytes;
        self.streams -= hold.streams;
        if let Some(target) = hold.exempt {
            self.exempt.remove(&target);
        }
        for (quota, key) in &hold.adds {
            let adding = self.adding.entry(*quota).or_default();
            if let Some(others @ 1..) = adding.remove(key).map(|requests| requests - 1) {
                adding.insert(*key, others);
            }
        }
    }

    /// Of several exceeded quotas it reports the one with the longest wait, so that the advised retry can succeed.
    fn check_volume(&mut self, terms: &Terms<'_>, demand: &Demand, skips_wait: bool) -> Result<(), Exceeded> {
        if let Some(limit) = (terms.limit)(Quota::PolicyBytes).filter(|limit| demand.policy_bytes > *limit) {
            return Err(Exceeded { quota: Quota::PolicyBytes, limit, retry_after: None, is_built_in: false });
        }
        let [requests, bytes] = self.rates().map(|(quota, bucket)| {
            let limit = (terms.limit)(quota).filter(|limit| !skips_wait || *limit == 0)?;
            Some(Exceeded::new(quota, limit, bucket.wait(Rate::per_second(limit), terms.now)?))
        });
        let disabled = terms.is_disabled.then(|| self.disabled.wait(DISABLED_RATE, terms.now)).flatten().map(|wait| {
            Exceeded { is_built_in: true, ..Exceeded::new(Quota::StoredBytesPerDay, DISABLED_BYTES_PER_DAY, wait) }
        });
        let exceeded = [requests, bytes, disabled, self.exceeds_stored(terms)];
        exceeded
            .into_iter()
            .flatten()
            .max_by_key(|exceeded| exceeded.retry_after.unwrap_or(Duration::MAX))
            .map_or(Ok(()), Err)
    }

    fn exceeds_stored(&self, terms: &Terms<'_>) -> Option<Exceeded> {
        let quota = Quota::StoredBytesPerDay;
        let (limit, used) = ((terms.limit)(quota)?, (terms.used)(quota));
        let wait =
            if used >= limit { Duration::from_micros(DAY_MICROS - terms.now.0 % DAY_MICROS) } else { RETRY_SOON };
        (used.saturating_add(self.storing) >= limit).then(|| Exceeded::new(quota, limit, wait))
    }

    /// Unconfirmed demands may fill only half of a limit. Most of them add nothing, and must not crowd out those that do.
    fn check_counts(&self, terms: &Terms<'_>, demand: &Demand) -> Result<(), Objection> {
        for (quota, key) in &demand.adds {
            let Some(limit) = (terms.limit)(*quota) else { continue };
            let others = self.adding.get(quota).map_or(0, |keys| keys.len() - usize::from(keys.contains_key(key)));
            let count = (terms.used)(*quota).saturating_add(others as u64);
            if !demand.is_confirmed && count >= limit / 2 {
                return Err(Objection::Unconfirmed);
            }
            if count >= limit {
                return Err(Objection::Exceeded(Exceeded::new(*quota, limit, RETRY_SOON)));
            }
        }
        Ok(())
    }

    fn charge(&mut self, terms: &Terms<'_>, commands: u64, bytes: u64) {
        for ((quota, bucket), tokens) in self.rates().into_iter().zip([commands, bytes]) {
            if let Some(limit) = (terms.limit)(quota) {
                bucket.take(Rate::per_second(limit), tokens, terms.now);
            }
        }
    }

    const fn rates(&mut self) -> [(Quota, &mut Bucket); 2] {
        [(Quota::RequestsPerSecond, &mut self.requests), (Quota::BytesPerSecond, &mut self.bytes)]
    }
}

#[cfg(test)]
mod tests;
