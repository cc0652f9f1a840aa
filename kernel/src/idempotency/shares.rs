//! Tenants' shares of a full window of request ids: the tenant with the largest share is refused.
//!
//! Only crowded minutes are counted by tenant, so ordinary load writes no further record.

use std::collections::BTreeMap;

use assent_ledger::ids::TenantId;
use assent_ledger::signing::Change;

use crate::command::{Command, CommandBody, ControlCommand, IdentityCommand, Role, SigningCommand};
use crate::limits::{REQUEST_SHARE_MIN, REQUEST_SHARES_MAX, REQUESTS_MAX};
use crate::refusal::Refusal;
use crate::rules::Version;
use crate::state::keys::{RequestSharesRecord, RequestWindowRecord};
use crate::state::{Record, StateKey, StateRead, StateWrite};

/// Refuses a new request if the buckets from `first_kept` on fill the window and its tenant has the most ids in them.
pub(super) fn admit(
    state: &impl StateRead,
    command: &Command,
    window: &RequestWindowRecord,
    first_kept: u64,
) -> Result<(), Refusal> {
    if window.count < REQUESTS_MAX || stops_a_flood(command) || !super::keeps_recent(state) {
        return Ok(());
    }
    let Some(owner) = owner(state, command) else { return Ok(()) };
    let (mut total, mut shares) = (0, BTreeMap::<TenantId, u64>::new());
    for bucket in first_kept.max(window.oldest)..=window.newest {
        if let Some(Record::RequestBucket(summary)) = state.get(&StateKey::RequestBucket(bucket)).as_deref() {
            total += summary.count;
        }
        for (tenant, count) in of(state, bucket).counts {
            *shares.entry(tenant).or_default() += count;
        }
    }
    let own = shares.get(owner).copied().unwrap_or(0);
    let has_most = own >= REQUEST_SHARE_MIN && shares.values().all(|other| *other <= own);
    if total >= REQUESTS_MAX && has_most { Err(Refusal::TooManyRequests) } else { Ok(()) }
}

/// The tenant whose share a command's id belongs to. Nodes and operators have none, and always get through.
fn owner<'a>(state: &impl StateRead, command: &'a Command) -> Option<&'a TenantId> {
    let tenant = command.charged_tenant();
    let counts = *tenant == command.caller.tenant || Version::in_force(state).charges_exchanges();
    (counts && !tenant.is_system()).then_some(tenant)
}

/// An administrator can always sign in and stop the agent that floods.
fn stops_a_flood(command: &Command) -> bool {
    match &command.body {
        CommandBody::RevokeCredential { .. } | CommandBody::DisablePrincipal { .. } => true,
        CommandBody::Identity(asked) => match &**asked {
            IdentityCommand::RemoveIssuer { .. } => true,
            other => other.token().is_some_and(|token| token.role == Role::TenantAdmin),
        },
        CommandBody::Signing(asked) => match &**asked {
            SigningCommand::ChangeSigners { change, .. } => matches!(change.change, Change::Revoke(_)),
            _ => false,
        },
        CommandBody::Control(asked) => matches!(**asked, ControlCommand::KillSwitch { engaged: true, .. }),
        _ => false,
    }
}

/// Counts a command's id, which is the `nth` of its bucket.
pub(super) fn count(state: &mut impl StateWrite, command: &Command, bucket: u64, nth: u64) {
    if nth <= REQUEST_SHARE_MIN {
        return;
    }
    let Some(tenant) = owner(state, command) else { return };
    let mut counts = of(state, bucket).counts;
    if let Some((_, count)) = counts.iter_mut().find(|(known, _)| known == tenant) {
        *count += 1;
    } else if counts.len() < REQUEST_SHARES_MAX {
        counts.push((tenant.clone(), 1));
    } else {
        counts.iter_mut().for_each(|(_, count)| *count = count.saturating_sub(1));
        counts.retain(|(_, count)| *count > 0);
    }
    state.put(StateKey::RequestShares(bucket), Record::RequestShares(RequestSharesRecord { counts }));
}

/// Removes the counts of a bucket that leaves the window.
pub(super) fn forget(state: &mut impl StateWrite, bucket: u64) {
    let key = StateKey::RequestShares(bucket);
    if state.get(&key).is_some() {
        state.delete(key);
    }
}

fn of(state: &impl StateRead, bucket: u64) -> RequestSharesRecord {
    match state.get(&StateKey::RequestShares(bucket)).as_deref() {
        Some(Record::RequestShares(known)) => known.clone(),
        _ => RequestSharesRecord::default(),
    }
}
