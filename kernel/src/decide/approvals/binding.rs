//! Which conversation an approval or a refusal belongs to.

use assent_ledger::hash::Hash;

use super::anew::active;
use super::approval;
use crate::decide::call::CallRequest;
use crate::decide::context::Context;
use crate::decide::runs;
use crate::event::Binding;
use crate::rules::Version;
use crate::standing::{digest_of_approved, for_end_user, in_run};
use crate::state::{Record, StateRead};

/// The conversation that an approval of this call is restricted to.
pub(super) fn of_call<S: StateRead>(ctx: &Context<'_, S>, asked: &CallRequest<'_>) -> Option<Binding> {
    let (tenant, evaluate) = (&asked.caller.tenant, asked.evaluate);
    if evaluate.context.end_user().is_some() {
        return Some(Binding::EndUser);
    }
    let run_id = evaluate.run_id.as_deref().filter(|_| Version::in_force(ctx.state).has_call_lifecycle())?;
    let is_implicit = matches!(runs::stored(ctx, tenant, run_id).as_deref(), Some(Record::Run(run)) if run.implicit);
    let by_policy = || active(ctx, tenant, &evaluate.environment).is_some_and(|bundle| bundle.approvals().bind_to_run);
    (!is_implicit && (evaluate.context.conversation.hidden_parameters || by_policy())).then_some(Binding::Run)
}

/// Finds the approval or refusal of a call. `read` gives the record under a key, with its approval's id.
pub(super) fn find<S: StateRead, T>(
    ctx: &Context<'_, S>,
    asked: &CallRequest<'_>,
    read: impl Fn(Hash) -> Option<(String, T)>,
) -> Option<T> {
    let (tenant, evaluate) = (&asked.caller.tenant, asked.evaluate);
    let call = digest_of_approved(asked.subject()?, evaluate)?;
    if let Some(end_user) = evaluate.context.end_user() {
        return Some(read(for_end_user(ctx.state, tenant, &call, end_user)?)?.1);
    }
    if let Some((_, found)) = evaluate.run_id.as_deref().and_then(|run_id| read(in_run(&call, run_id))) {
        return Some(found);
    }
    let (id, found) = read(call)?;
    // An unbound approval may be older than the reason for binding, and then still serves its own run.
    let is_own = || approval(ctx, tenant, &id).is_some_and(|known| known.run_id == evaluate.run_id);
    (of_call(ctx, asked).is_none() || is_own()).then_some(found)
}
