//! What a walk over expiries removes: its rows, and what ends without an entry of its own.

use super::approvals;
use super::credentials;
use super::entry::EntryFacts;
use super::memory;
use super::salted_keys;
use super::scoped::{self, Look};
use super::standing;
use crate::event::ExpirySwept;
use crate::expiry::Walk;
use crate::rules::{Rules, version_in_force};
use crate::state::keys::ApprovalStatus;
use crate::state::{Record, StateKey, StateWrite};

pub(super) fn swept(state: &mut impl StateWrite, at: &EntryFacts, body: &ExpirySwept) {
    let mut walk = Walk::to(state, body.minute, body.row);
    let (mut later, mut removed) = (Vec::new(), 0);
    while (walk.cursor.minute, walk.cursor.row) < (body.minute, body.row) {
        let Some(step) = walk.step(state) else { break };
        state.delete(step.row);
        step.ended.into_iter().for_each(|bucket| state.delete(bucket));
        if let Some(item) = step.item {
            match scoped::look(state, &item) {
                Look::Gone => state.delete(item),
                Look::Later => later.push(item),
                Look::Other => match scoped::trim(state, &item, at.time, &mut removed) {
                    Some(remains) => later.extend(remains.then_some(item)),
                    None => forget(state, at, item),
                },
            }
        }
    }
    let mut cursor = walk.cursor;
    (cursor.minute, cursor.row, cursor.tokens) = (body.minute, body.row, body.tokens);
    state.put(StateKey::ExpiryCursor, Record::ExpiryCursor(cursor));
    // New rows count from where the walk has come to.
    later.into_iter().for_each(|item| scoped::watch(state, at.time, item));
}

/// Removes what ends silently, unless it was renewed; what has an event of its own was removed by that.
fn forget(state: &mut impl StateWrite, at: &EntryFacts, item: StateKey) {
    let ended = match state.get(&item).as_deref() {
        Some(Record::EffectKey(key)) => key.expires <= at.time,
        Some(Record::RefusedCall(known)) if known.expires <= at.time => {
            if let Some(tenant) = item.tenant() {
                standing::expired(state, tenant, &known.approval);
            }
            true
        }
        Some(Record::DecisionConditions(_)) => true,
        Some(Record::MessageNonce(nonce)) => nonce.expires <= at.time,
        Some(Record::Approval(known)) if known.status != ApprovalStatus::Pending && known.expires <= at.time => {
            if let StateKey::Approval(tenant, id) = &item {
                if Rules::of(version_in_force(state)).unused_approvals_free_their_calls {
                    standing::expired(state, tenant, id);
                }
                approvals::forget(state, tenant, id, known);
            }
            true
        }
        Some(Record::StandingApproval(known)) if known.expires <= at.time => {
            if let StateKey::StandingApproval(tenant, _) = &item {
                standing::expired(state, tenant, &known.approval);
            }
            true
        }
        Some(Record::CredentialTerms(terms)) if terms.identity.is_some() && terms.expires <= at.time => {
            if let StateKey::CredentialTerms(token) = &item {
                credentials::remove(state, *token);
            }
            true
        }
        Some(Record::Memory(record)) => !record.lives_at(at.time) && !memory::is_retained(state, at.time, &item),
        Some(Record::Signal(known)) => known.signals(at.time).is_empty(),
        Some(Record::Accumulator(known)) => known.expires <= at.time,
        _ => false,
    };
    if ended {
        state.delete(item.clone());
        salted_keys::record_expired(state, &item);
    }
}
