//! What every part of a decision needs: the state, the command, the time, and who acts.

use core::cell::Cell;

use assent_ledger::ids::{TenantId, Time};

use crate::bundle::ErrorCause;
use crate::command::{Caller, Command};
use crate::event::{Event, EventBody};
use crate::refusal::Refusal;
use crate::rules::Version;
use crate::state::keys::{LedgerRecord, ProgressRecord, TenantRecord};
use crate::state::{Record, StateKey, StateRead};

/// The time at which a command is applied: its stamp, but never before the last entry.
pub fn now(state: &impl StateRead, command: &Command) -> Time {
    let last = match state.get(&StateKey::Progress).as_deref() {
        Some(Record::Progress(record)) => record.time,
        _ => ProgressRecord::default().time,
    };
    command.stamp.time.max(last)
}

/// What every part of a decision needs.
pub(super) struct Context<'a, S: StateRead> {
    pub(super) state: &'a S,
    pub(super) command: &'a Command,
    pub(super) now: Time,
    /// The Rego units of the command's evaluations so far, recorded or not. It stays 0 before kernel version 13.
    pub(super) rego_spent: Cell<u64>,
}

impl<'a, S: StateRead> Context<'a, S> {
    pub(super) const fn new(state: &'a S, command: &'a Command, now: Time) -> Self {
        Context { state, command, now, rego_spent: Cell::new(0) }
    }

    /// Who acted, for the record.
    pub(super) fn actor(&self) -> Option<String> {
        Some(actor_of(&self.command.caller))
    }

    pub(super) fn event(&self, tenant: &TenantId, body: impl Into<EventBody>) -> Event {
        Event::new(tenant.clone(), self.actor(), body)
    }

    /// The reason to record for a `POLICY_ERROR`, if the kernel version records one.
    pub(super) fn recorded_cause(&self, cause: ErrorCause<'_>) -> Option<String> {
        Version::in_force(self.state).records_error_causes().then(|| cause.reason())
    }

    /// The tenant, which must exist and be enabled.
    pub(super) fn enabled_tenant(&self, tenant: &TenantId) -> Result<TenantRecord, Refusal> {
        match self.state.get(&StateKey::Tenant(tenant.clone())).as_deref() {
            Some(Record::Tenant(record)) if record.disabled => Err(Refusal::TenantDisabled),
            Some(Record::Tenant(record)) => Ok(record.clone()),
            _ => Err(Refusal::TenantUnknown),
        }
    }
}

/// How an entry names its caller.
pub(super) fn actor_of(caller: &Caller) -> String {
    caller.subject.clone().unwrap_or_else(|| format!("credential:{}", caller.credential))
}

pub(crate) fn ledger(state: &impl StateRead) -> Option<LedgerRecord> {
    match state.get(&StateKey::Ledger).as_deref() {
        Some(Record::Ledger(record)) => Some(record.clone()),
        _ => None,
    }
}

pub(crate) fn progress(state: &impl StateRead) -> ProgressRecord {
    match state.get(&StateKey::Progress).as_deref() {
        Some(Record::Progress(record)) => record.clone(),
        _ => ProgressRecord::default(),
    }
}
