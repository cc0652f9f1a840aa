//! The facts that a decision reads, and whether they have changed when its call is approved or redeemed.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, Time};

use super::judge;
use super::judgement::ActingSubject;
use crate::bundle::{CompiledBundle, Knowledge};
use crate::decide::call::CallRequest;
use crate::decide::context::Context;
use crate::event::{END_USER_ROLE, FACTS_ROLE};
use crate::facts::{FactView, FactsPayload};
use crate::state::StateRead;
use crate::state::keys::OutstandingRecord;
use crate::verdict::Verdict;

pub(super) fn knowledge<S: StateRead>(
    ctx: &Context<'_, S>,
    asked: &CallRequest<'_>,
    who: &ActingSubject<'_>,
    bundle: &CompiledBundle,
) -> Knowledge {
    Knowledge::new(bundle, view(ctx, asked, who.run_id))
}

fn view<S: StateRead>(ctx: &Context<'_, S>, asked: &CallRequest<'_>, run_id: &str) -> FactView {
    let end_user = asked.evaluate.context.end_user().unwrap_or_default();
    let view = FactView::of(ctx.state, &asked.caller.tenant, (&asked.evaluate.environment, run_id), end_user, ctx.now);
    FactView { own_call: asked.again.and_then(|again| again.started).map(str::to_owned), ..view }
}

/// The digest of the facts that a call would rely on now; `None` if it would be denied, as it is before a look-up.
///
/// If `is_replaced`, other arguments will run, so a denial that has read facts counts too.
pub(in crate::decide) fn digest<S: StateRead>(
    ctx: &Context<'_, S>,
    asked: &CallRequest<'_>,
    is_replaced: bool,
) -> Option<Hash> {
    let (judged, _) = judge(ctx, asked, &mut Vec::new()).ok()?;
    if judged.effective() == Verdict::Deny && !(is_replaced && judged.facts.is_some()) {
        return None;
    }
    Some(judged.facts.unwrap_or_default().digest(&view(ctx, asked, judged.run_id.as_ref()?)))
}

/// Whether a call that has not started was decided on facts that are no longer true, or no longer known.
pub(in crate::decide) fn are_outdated(
    state: &impl StateRead,
    decision: Seq,
    call: &OutstandingRecord,
    now: Time,
) -> bool {
    call.progress.suspensions == 0 && have_changed(state, decision, call, now)
}

/// The same for any call. What a started call itself makes unknown is no change.
pub(super) fn have_changed(state: &impl StateRead, decision: Seq, call: &OutstandingRecord, now: Time) -> bool {
    if !call.progress.uses_facts {
        return false;
    }
    let end_user = String::from_utf8_lossy(call.progress.payload(END_USER_ROLE).unwrap_or_default());
    let view = || FactView {
        own_call: Some(call.call_id().to_owned()),
        ..FactView::of(state, &call.tenant, (&call.environment, &call.run_id), &end_user, now)
    };
    call.progress.payload(FACTS_ROLE).and_then(FactsPayload::read).is_none_or(|facts| {
        let view = (!facts.relied_on.is_empty()).then(view);
        view.is_some_and(|view| !facts.relied_on.iter().all(|read| read.is_unchanged(&view, decision)))
    })
}
