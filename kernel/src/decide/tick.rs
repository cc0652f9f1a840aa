//! Tick: what ends becomes an entry, a bounded number at once; with nothing due, nothing is recorded.

use std::collections::{BTreeMap, BTreeSet};

use assent_ledger::ids::{Seq, TenantId};

use super::context::{Context, progress};
use super::{approvals, grants};
use crate::event::{Event, ExpiredToken, ExpirySwept, TokenExpired};
use crate::expiry::Walk;
use crate::limits::{
    TICK_EVENTS_MAX, TICK_ITEMS_MAX, TICK_POSITIONS_MAX, TICK_TENANTS_MAX, TICK_TOKENS_MAX, TOKENS_PER_ENTRY_MAX,
};
use crate::refusal::Refusal;
use crate::state::keys::OutstandingRecord;
use crate::state::{Record, StateKey, StateRead};

/// Walks over what is due.
pub(super) fn tick<S: StateRead>(ctx: &Context<'_, S>) -> Result<Vec<Event>, Refusal> {
    let mut events = Vec::new();
    let mut seen = BTreeSet::new();
    let mut walk = Walk::until(ctx.state, ctx.now);
    let mut items = 0;
    while items < TICK_ITEMS_MAX && events.len() < TICK_EVENTS_MAX {
        let Some(step) = walk.step(ctx.state) else { break };
        items += 1;
        // A record that was scheduled twice ends once.
        if let Some(item) = step.item.filter(|item| seen.insert(item.clone())) {
            events.extend(expired(ctx, &item));
        }
    }
    let tokens = Tokens::due(ctx, walk.cursor.tokens, &seen);
    if items == 0 && !walk.is_long() && !tokens.is_worth_an_entry() {
        return Err(Refusal::NothingDue);
    }
    let next = tokens.next;
    events.extend(tokens.into_events(ctx));
    let swept = ExpirySwept { minute: walk.cursor.minute, row: walk.cursor.row, tokens: next };
    events.push(ctx.event(&TenantId::system(), swept));
    Ok(events)
}

/// The entry that a record's end makes; nothing when it ends silently, was renewed, or is gone already.
fn expired<S: StateRead>(ctx: &Context<'_, S>, item: &StateKey) -> Option<Event> {
    match item {
        StateKey::Lease(..) => grants::expired(ctx, item),
        StateKey::Approval(..) => approvals::expired(ctx, item),
        StateKey::Outstanding(seq) => abandoned(ctx, Seq(*seq)),
        _ => None,
    }
}

/// The end of a suspended call that was not resumed in time, or of an approved token that was not redeemed.
fn abandoned<S: StateRead>(ctx: &Context<'_, S>, decision: Seq) -> Option<Event> {
    let found = ctx.state.get(&StateKey::Outstanding(decision.0))?;
    let Record::Outstanding(found) = &*found else { return None };
    let until = if found.is_approved_token() { Some(found.expires) } else { found.progress.suspended_until };
    until.filter(|until| *until <= ctx.now)?;
    Some(ctx.event(&found.tenant, TokenExpired { tokens: vec![token(decision, found)] }))
}

fn token(decision: Seq, found: &OutstandingRecord) -> ExpiredToken {
    ExpiredToken { call: found.other_call_id(), decision, decision_id: found.decision_id.clone() }
}

/// Decisions that were not redeemed in time. Later positions expire later, unless a lease shortens a token, so the walk stops at the first
/// valid token. It skips a valid approved token, which lasts longer and has its own expiry row.
struct Tokens {
    expired: BTreeMap<TenantId, Vec<ExpiredToken>>,
    next: Seq,
    walked: u64,
}

impl Tokens {
    /// `seen` has the records whose expiry rows this tick has handled.
    fn due<S: StateRead>(ctx: &Context<'_, S>, from: Seq, seen: &BTreeSet<StateKey>) -> Tokens {
        let is_left_to_its_row = |key: &StateKey, found: &OutstandingRecord| {
            found.is_approved_token() && (found.expires > ctx.now || seen.contains(key))
        };
        let end = progress(ctx.state).size.0;
        let mut tokens = Tokens { expired: BTreeMap::new(), next: from, walked: 0 };
        let mut count = 0;
        while tokens.next.0 < end && tokens.walked < TICK_POSITIONS_MAX && count < TICK_TOKENS_MAX {
            let key = StateKey::Outstanding(tokens.next.0);
            if let Some(Record::Outstanding(found)) = ctx.state.get(&key).as_deref()
                && found.redeemed.is_none()
                && !is_left_to_its_row(&key, found)
            {
                let crowded = tokens.expired.len() >= TICK_TENANTS_MAX && !tokens.expired.contains_key(&found.tenant);
                if found.expires > ctx.now || crowded {
                    break;
                }
                tokens.expired.entry(found.tenant.clone()).or_default().push(token(tokens.next, found));
                count += 1;
            }
            tokens.next = Seq(tokens.next.0 + 1);
            tokens.walked += 1;
        }
        tokens
    }

    /// A long walk is worth an entry even if it has found nothing: otherwise every later one would repeat it.
    fn is_worth_an_entry(&self) -> bool {
        !self.expired.is_empty() || self.walked >= TICK_POSITIONS_MAX
    }

    fn into_events<S: StateRead>(self, ctx: &Context<'_, S>) -> Vec<Event> {
        let mut events = Vec::new();
        for (tenant, tokens) in self.expired {
            for chunk in tokens.chunks(TOKENS_PER_ENTRY_MAX) {
                events.push(ctx.event(&tenant, TokenExpired { tokens: chunk.to_vec() }));
            }
        }
        events
    }
}
