//! A call of a tool that the bundle does not declare and only observes (`unknown_tools: observe`). It runs, so that everything is asked
//! that does not take a declaration: the form of the arguments, approvals and delegations that the call names, its effect, its rates
//! and budgets, and the operator's baseline, which no tenant overrides by not declaring a tool.

use super::judgement::{ActingSubject, Judgement, against};
use super::layers::Layers;
use super::{called, charges, policy, rego, room};
use crate::bundle::{CompiledBundle, Outcome, Work};
use crate::decide::approvals;
use crate::decide::call::CallRequest;
use crate::decide::context::Context;
use crate::reason::ReasonCode;
use crate::rules::Version;
use crate::state::StateRead;

/// Finds what stands against the call besides its tool. An error is structural and final.
pub(super) fn observe<S: StateRead>(
    ctx: &Context<'_, S>,
    asked: &CallRequest<'_>,
    who: &ActingSubject<'_>,
    bundle: &CompiledBundle,
    judged: &mut Judgement,
) -> Result<(), ReasonCode> {
    let work = &Work::with_path_roots(asked.evaluate.context.path_roots()).under(Version::in_force(ctx.state));
    let args = called::json(asked.evaluate)?;
    let layers = Layers::of_baseline(ctx, asked)?;
    layers.note(&mut judged.effects);
    rego::admit(ctx, &asked.caller.tenant, None, &layers, work);
    approvals::held(ctx, asked, who.subject)?;
    called::envelope(asked.evaluate, &bundle.hash(), None)?;
    if !asked.evaluate.context.on_behalf_of.is_empty() {
        // Capabilities are for declared tools: there is none that could have been passed on.
        return Err(ReasonCode::DelegationInvalid);
    }
    let tool = bundle.undeclared(&asked.evaluate.tool);
    if let Err(error) = layers.check_baseline_spelling(&tool, &args, work) {
        judged.outcome = called::misspelled(&error);
        return Ok(());
    }
    charges::effect(ctx, asked, &tool, judged)?;
    (judged.observe, judged.soft) = (true, true);
    let charged = charges::charge_undeclared(ctx, asked, who, (bundle, &tool), judged);
    judged.outcome = match layers.baseline() {
        Some(baseline) => policy::undeclared(ctx, asked, who, (baseline, &args), work),
        None => Outcome::deny(ReasonCode::UnknownTool),
    };
    // Only a declared tool can be replaced.
    judged.soft &= !policy::is_replaced_by_baseline(ctx, &judged.outcome);
    if Version::in_force(ctx.state).enforces_whole_baseline() {
        judged.soft &= !layers.baseline().is_some_and(|baseline| baseline.needs_declaration(&asked.evaluate.tool));
    }
    judged.effects.rego_units = work.rego_spent();
    if let Err(code) = charged {
        against(&mut judged.outcome, code);
    }
    room::enforce(ctx, asked, who.subject, judged);
    Ok(())
}
