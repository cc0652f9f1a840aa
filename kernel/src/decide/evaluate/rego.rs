//! How much of everybody's time a tenant's Rego may take. Apply is serial: what one tenant's policy takes, all wait for. One evaluation is
//! bounded, and all of a tenant's over time are by a bucket of units on stamped time, which each decision's effects empty.

use assent_ledger::ids::TenantId;

use super::layers::Layers;
use crate::bundle::rego::limits::{BUDGET_DEFAULT, CROSS_CHECK_UNITS};
use crate::bundle::{CompiledBundle, Work};
use crate::charge::{REGO_RATE, rego_rate_key};
use crate::decide::context::Context;
use crate::rules::Version;
use crate::state::{Record, StateKey, StateRead};

/// The bucket forgives an overdraft, so it must also cover a call's cross-check.
const WITH_CROSS_CHECK: u64 = BUDGET_DEFAULT + CROSS_CHECK_UNITS;

/// Lets no Rego run for a call of the tenant when its bucket does not hold what one decision may take. Less than that does not begin: a
/// tenant that is over its rate would otherwise spend every unit that comes in on evaluations that end for want of units.
pub(super) fn admit<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    bundle: Option<&CompiledBundle>,
    layers: &Layers,
    work: &Work,
) {
    if ![bundle, layers.baseline()].into_iter().flatten().any(CompiledBundle::has_rego) {
        return;
    }
    let known = ctx.state.get(&StateKey::Rate(tenant.clone(), rego_rate_key()));
    let known = known.as_deref().and_then(|record| if let Record::Rate(rate) = record { Some(rate) } else { None });
    let units = if Version::in_force(ctx.state).has_strict_rego() { WITH_CROSS_CHECK } else { BUDGET_DEFAULT };
    if REGO_RATE.credit(known, ctx.now) < REGO_RATE.of_calls(units) {
        work.refuse_rego();
    }
}

/// Adds the command's earlier evaluations to the `units` of this one, because only the last is recorded. [`admit`] ignores them: a trial
/// that voids an approval must not be followed by a denial for the rate.
pub(super) fn charge<S: StateRead>(ctx: &Context<'_, S>, units: &mut u64) {
    if Version::in_force(ctx.state).bounds_command_cost() {
        *units = units.saturating_add(ctx.rego_spent.get());
        ctx.rego_spent.set(*units);
    }
}
