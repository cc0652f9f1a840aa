//! Admission: the check of a tenant's quotas and of its share of the disk reserve, before a request is compiled or queued.
//!
//! Only the leader admits commands, so its token buckets apply to the whole cluster. They are in memory, and start full.

mod bucket;
mod demand;
mod limits;
mod meter;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use assent_kernel::command::{Caller, Command};
use assent_kernel::decide::{effective_limits, prepare};
use assent_kernel::machine::{CommandAnswer, decide_guarded};
use assent_kernel::refusal::Refusal;
use assent_kernel::terms::quota::Quota;
use assent_ledger::ids::{TenantId, Time};

use super::Api;
use super::in_flight::RequestKey;
use crate::consensus::outcome::ApiError;
use crate::consensus::reserve::share_claim;
use crate::store::compiled::{Precompiled, TENANT_PINNED_BYTES_MAX};
use limits::ENTRY_BYTES;
use meter::{Exceeded, Hold, Meter, Objection, Terms};

/// The tenants' admission state on this node; clones share it.
#[derive(Clone, Default)]
pub(super) struct Quotas(Arc<Mutex<BTreeMap<TenantId, Meter>>>);

impl Quotas {
    fn with<T>(&self, tenant: &TenantId, work: impl FnOnce(&mut Meter) -> T) -> T {
        work(self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(tenant.clone()).or_default())
    }

    fn reservation(&self, tenant: &TenantId, hold: Hold) -> Reservation {
        Reservation(Some((self.clone(), tenant.clone(), hold)))
    }

    /// A tenant's use of a quota that the store does not measure: its rates and open streams on this node.
    pub(super) fn used(&self, tenant: &TenantId, quota: Quota, now: Time) -> Option<u64> {
        self.with(tenant, |meter| meter.used(quota, now))
    }
}

/// Guard that counts a request or a stream against its tenant's quotas until it is dropped.
#[derive(Default)]
pub(super) struct Reservation(Option<(Quotas, TenantId, Hold)>);

impl Drop for Reservation {
    fn drop(&mut self) {
        if let Some((quotas, tenant, hold)) = &self.0 {
            quotas.with(tenant, |meter| meter.release(hold));
        }
    }
}

/// The result of admitting a request of `N` commands.
pub(super) enum Admission<const N: usize> {
    /// The commands may be queued.
    Granted(Reservation),
    /// They may not, but they need no Raft entry: the state has their results.
    Answered([Box<CommandAnswer>; N]),
}

/// Why a request may not be queued.
enum Obstacle<'a> {
    Quota(&'a TenantId, Exceeded),
    Disk(ApiError),
}

fn behind() -> ApiError {
    super::errors::with_message(ApiError::no_leader(), "the new leader has not applied its predecessor's entries yet")
}

impl Api {
    /// Admits one command, or an evaluation with its redemption.
    pub(super) fn admit<const N: usize>(&self, commands: [&Command; N]) -> Result<Admission<N>, ApiError> {
        let Some(first) = commands.first() else { return Ok(Admission::Granted(Reservation::default())) };
        // Before the checks, because they must have seen the current state.
        let is_current = self.node.leadership.has_applied_own_entry();
        let obstacle = match self.check_disk(first).and_then(|()| self.check_quotas(first, &commands)) {
            Ok(reservation) => return Ok(Admission::Granted(reservation)),
            Err(obstacle) => obstacle,
        };
        // A ledger that may be stale answers nothing from its state.
        if let Err(stale) = self.node.gate().admit().and_then(|()| is_current.then_some(()).ok_or_else(behind)) {
            // While its disk or its quorum is full, a new leader may never commit its first entry, nor compare its ledger.
            let room = self.node.room();
            let may_be_stuck = !room.has_reserve() || room.quorum_is_short();
            return Err(match obstacle {
                Obstacle::Disk(error) if may_be_stuck && self.node.gate().held().is_none() => error,
                _ => stale,
            });
        }
        // In this order, because a request is recorded before it stops being in flight.
        let is_in_flight = self.under_way.contains(&RequestKey::of(first));
        if let Some(answers) = self.known_answers(commands, is_in_flight) {
            return Ok(Admission::Answered(answers));
        }
        Err(match obstacle {
            _ if is_in_flight => ApiError::unknown("an earlier attempt of the request is still in flight"),
            Obstacle::Quota(tenant, exceeded) => self.with_denial(self.refuse(tenant, exceeded), &commands),
            Obstacle::Disk(error) => self.with_denial(error, &commands),
        })
    }

    /// Adds the denial that a refusal hides, so that a caller does not conclude that a redeemed call never started.
    fn with_denial(&self, refusal: ApiError, commands: &[&Command]) -> ApiError {
        let view = self.node.store().view();
        let Some(code) = commands.last().and_then(|last| demand::denial_reason(view.as_ref(), last)) else {
            return refusal;
        };
        let message = format!(
            "{} ({}); this attempt is not recorded, because {}",
            code.description(),
            code.name(),
            refusal.message
        );
        super::errors::with_message(refusal, message)
    }

    /// Admits a policy once it is compiled. A short source can take much memory, so the quota on sources also bounds that.
    pub(super) fn admit_compiled(&self, command: &Command, policy: &Precompiled) -> Result<(), ApiError> {
        let (view, quota) = (self.node.store().view(), Quota::PolicyBytes);
        let Some(tenant) = demand::tenant_of(command) else { return Ok(()) };
        if effective_limits(view.as_ref(), tenant).limit(quota).is_none() || !view.outgrows_share(&command.body, policy)
        {
            return Ok(());
        }
        self.node.count_refusal(tenant, quota);
        let message = format!(
            "the tenant's active policies would compile to more than the {} MiB that a {quota} quota allows; use fewer or simpler patterns",
            TENANT_PINNED_BYTES_MAX >> 20
        );
        Err(super::errors::with_message(ApiError::quota_exceeded("", None), message))
    }

    /// Admits a stream that stays open on this node.
    pub(super) fn admit_stream(&self, caller: &Caller) -> Result<Reservation, ApiError> {
        let tenant = &caller.tenant;
        let limit = effective_limits(self.node.store().view().as_ref(), tenant).limit(Quota::Streams);
        match self.quotas.with(tenant, |meter| meter.open_stream(limit)) {
            Ok(hold) => Ok(self.quotas.reservation(tenant, hold)),
            Err(exceeded) => Err(self.refuse(tenant, exceeded)),
        }
    }

    /// Below the disk reserve, passes only a protective command or an admin's token exchange that would take effect and fits its tenant's share.
    fn check_disk<'a>(&self, command: &'a Command) -> Result<(), Obstacle<'a>> {
        let (room, store) = (self.node.room(), self.node.store());
        let Err(full) = room.admit() else { return Ok(()) };
        // A retry of a request that is in flight must not take from the share again.
        let is_new = || !self.under_way.contains(&RequestKey::of(command));
        let takes_effect = || is_new() && demand::first_effect(store.view().as_ref(), command).is_some();
        let Some(claim) = share_claim(command).filter(|_| room.has_reserve() && takes_effect()) else {
            return Err(Obstacle::Disk(full));
        };
        let Some(tenant) = demand::tenant_of(command) else { return Ok(()) };
        // Both the Raft log and the store keep the command.
        let bytes = 2 * (command.encode().len() as u64 + ENTRY_BYTES);
        // Leadership rotates among full nodes, and each of them hands out shares.
        let shares = || {
            let tenants = store.tenants("", usize::MAX).map_or(usize::MAX, |tenants| tenants.len());
            tenants.saturating_mul(self.node.leadership.voters().len()) as u64
        };
        if room.take_share(tenant, claim, bytes, shares) {
            return Ok(());
        }
        let message =
            format!("the command exceeds what is left of the tenant's share of the disk reserve; {}", full.message);
        Err(Obstacle::Disk(super::errors::with_message(full, message)))
    }

    fn check_quotas<'a>(&self, first: &'a Command, commands: &[&Command]) -> Result<Reservation, Obstacle<'a>> {
        let Some(tenant) = demand::tenant_of(first) else { return Ok(Reservation::default()) };
        let (store, now) = (self.node.store(), first.stamp.time);
        let view = store.view();
        let limits = effective_limits(view.as_ref(), tenant);
        let is_disabled = view.tenant(tenant).is_some_and(|record| record.disabled);
        if limits.is_unlimited() && !is_disabled {
            return Ok(Reservation::default());
        }
        // Read under the meter's lock, so that a request that is just ending is either recorded or in flight.
        let used = &|quota| view.usage(tenant).used(quota, now).unwrap_or(0);
        let terms = Terms { limit: &|quota| limits.limit(quota), used, is_disabled, now };
        let mut demand = demand::estimate(view.as_ref(), &limits, commands);
        let exceeded = loop {
            match self.quotas.with(tenant, |meter| meter.admit(&terms, &demand)) {
                Ok(hold) => return Ok(self.quotas.reservation(tenant, hold)),
                Err(Objection::Unconfirmed) => demand::confirm(view.as_ref(), commands, &mut demand),
                Err(Objection::Exceeded(exceeded)) if demand.redeems.is_some() => break exceeded,
                Err(Objection::Exceeded(exceeded)) => match demand::redeemed_call(view.as_ref(), first) {
                    None => break exceeded,
                    call => demand.redeems = call,
                },
            }
        };
        demand::exemption(store, first, &demand)
            .and_then(|(kind, target)| self.quotas.with(tenant, |meter| meter.exempt(&terms, &demand, kind, target)))
            .map(|hold| self.quotas.reservation(tenant, hold))
            .ok_or(Obstacle::Quota(tenant, exceeded))
    }

    /// The results of commands that would record nothing: they repeat a request, or the kernel refuses them without evaluating a policy.
    fn known_answers<const N: usize>(
        &self,
        commands: [&Command; N],
        is_in_flight: bool,
    ) -> Option<[Box<CommandAnswer>; N]> {
        let (view, mut answers) = (self.node.store().view(), Vec::new());
        for command in commands {
            let answer = match prepare(view.as_ref(), command) {
                Ok(Some(row)) => CommandAnswer::repeated(&row),
                Err(refusal) => CommandAnswer::Refused(refusal),
                Ok(None) if demand::only_ends(&command.body) && !is_in_flight => {
                    CommandAnswer::Refused(decide_guarded(view.as_ref(), command).err()?)
                }
                Ok(None) if answers.is_empty() => return None,
                // The redemption of a call that was not allowed left no record.
                Ok(None) => match decide_guarded(view.as_ref(), command) {
                    Err(refusal @ Refusal::NothingAllowed) => CommandAnswer::Refused(refusal),
                    _ => return None,
                },
            };
            answers.push(Box::new(answer));
        }
        answers.try_into().ok()
    }

    /// Counts a refusal, and returns its error.
    fn refuse(&self, tenant: &TenantId, exceeded: Exceeded) -> ApiError {
        let Exceeded { quota, limit, retry_after, is_built_in } = exceeded;
        self.node.count_refusal(tenant, quota);
        let now = self.node.now();
        let retry_after = retry_after.map(|wait| wait.max(self.quotas.with(tenant, |meter| meter.schedule_retry(now))));
        let cause = if is_built_in { "is disabled and exceeded the built-in bound on" } else { "exceeded its quota" };
        let remedy = match quota {
            _ if limit == 0 || is_built_in => "",
            Quota::OpenRuns => "; close finished runs, or set close_idle_runs",
            Quota::Credentials => "; a credential must first be revoked, unless an exchanged one expires",
            Quota::MemoryValues => "; forget a value first",
            Quota::StoredBytesPerDay => {
                "; it resets at midnight UTC, and approvals may expire before then unless the operator raises it"
            }
            _ => "",
        };
        ApiError::quota_exceeded(&format!("the tenant {tenant} {cause} {quota} (limit {limit}){remedy}"), retry_after)
    }
}
