//! Whether a process starts its implicit run without the strikes of earlier processes.

use crate::command::CommandBody;
use crate::decide::call::CallRequest;
use crate::decide::context::Context;
use crate::decide::run_commands::changed;
use crate::event::{ModeTrigger, RunModeChanged};
use crate::state::StateRead;
use crate::state::keys::{RunMode, RunRecord};

use super::called;

/// Whether the run forgets its strikes before this call. The claim is the caller's, so it counts only where the node or the policy opts in.
pub(super) fn applies<S: StateRead>(ctx: &Context<'_, S>, asked: &CallRequest<'_>, run: &RunRecord) -> bool {
    let conversation = &asked.evaluate.context.conversation;
    let bundle = || called::active(ctx, asked).and_then(|hash| called::bundle(ctx, &hash));
    conversation.new_process
        // A vote decides a call that an earlier process made.
        && matches!(ctx.command.body, CommandBody::Evaluate(_))
        && run.implicit
        && run.has_strikes_or_repeats()
        && (conversation.local_node || bundle().is_ok_and(|bundle| bundle.strikes_per_process))
}

/// The change of mode that forgetting the strikes makes, if any.
pub(super) fn release(run: &RunRecord) -> Option<RunModeChanged> {
    run.is_restricted_by_strikes().then(|| changed(run, RunMode::Normal, ModeTrigger::NewProcess))
}
