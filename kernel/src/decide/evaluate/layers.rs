//! The layers around the active bundle: the tenant's runtime rules and the operator's baseline.

use std::sync::Arc;

use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;

use super::called::Arguments;
use crate::bundle::{Call, CompiledBundle, Facts, Outcome, RuntimeRules, SpellingError, Tool, Work};
use crate::decide::call::CallRequest;
use crate::decide::context::Context;
use crate::event::Effects;
use crate::reason::ReasonCode;
use crate::rules::{Rules, Version, version_in_force};
use crate::state::{Record, StateKey, StateRead};
use crate::value::Object;

/// What votes besides the active bundle.
pub(super) struct Layers {
    baseline: Option<Arc<CompiledBundle>>,
    runtime: Option<Arc<RuntimeRules>>,
    /// Whether [`Rules::case_variants_are_denied`] applies.
    checks_spelling: bool,
    version: Version,
}

/// The environment of a baseline that holds wherever none is active for the environment itself.
const EVERYWHERE: &str = "*";

impl Layers {
    /// The layers of a call's environment. One that is set and not there is an error of policy, not its absence.
    pub(super) fn of<S: StateRead>(ctx: &Context<'_, S>, asked: &CallRequest<'_>) -> Result<Layers, ReasonCode> {
        let (tenant, environment) = (&asked.caller.tenant, &asked.evaluate.environment);
        let layers = Layers::of_baseline(ctx, asked)?;
        if ctx.state.named(StateKey::RuntimeRules, tenant, &[environment]).is_none() {
            return Ok(layers);
        }
        let runtime = Some(ctx.state.runtime(tenant, environment).ok_or(ReasonCode::PolicyError)?);
        Ok(Layers { runtime, ..layers })
    }

    /// The baseline alone, for calls about which the tenant's own rules say nothing.
    pub(super) fn of_baseline<S: StateRead>(
        ctx: &Context<'_, S>,
        asked: &CallRequest<'_>,
    ) -> Result<Layers, ReasonCode> {
        let system = TenantId::system();
        let of = |environment: &str| baseline(ctx.state, &system, environment);
        let hash = of(&asked.evaluate.environment).or_else(|| of(EVERYWHERE));
        let baseline = match hash {
            Some(hash) => Some(ctx.state.bundle(&hash).ok_or(ReasonCode::PolicyError)?),
            None => None,
        };
        let checks_spelling = Rules::of(version_in_force(ctx.state)).case_variants_are_denied;
        Ok(Layers { baseline, runtime: None, checks_spelling, version: Version::in_force(ctx.state) })
    }

    /// The baseline.
    pub(super) fn baseline(&self) -> Option<&CompiledBundle> {
        self.baseline.as_deref()
    }

    /// Whether the runtime rules read facts or the user's words.
    pub(super) fn use_facts(&self) -> bool {
        self.runtime.as_ref().is_some_and(|rules| rules.uses_facts)
    }

    /// Notes which layers were asked.
    pub(super) fn note(&self, effects: &mut Effects) {
        effects.baseline = self.baseline.as_ref().map(|bundle| bundle.hash());
        effects.runtime = self.runtime.as_ref().map(|rules| rules.hash());
    }

    /// Searches a call for a case variant of a name that the bundle or a layer uses.
    pub(super) fn check_spelling(
        &self,
        bundle: &CompiledBundle,
        tool: &Tool,
        args: &Arguments<'_>,
        work: &Work,
    ) -> Result<(), SpellingError> {
        if self.checks_spelling {
            bundle.check_spelling((tool, args.compared()), self.runtime.as_deref(), (self.version, work))?;
        }
        self.check_baseline_spelling(tool, &args.written, work)
    }

    /// The same for the baseline alone.
    pub(super) fn check_baseline_spelling(
        &self,
        tool: &Tool,
        written: &Object,
        work: &Work,
    ) -> Result<(), SpellingError> {
        let baseline = self.baseline().filter(|_| self.checks_spelling);
        baseline.map_or(Ok(()), |baseline| baseline.check_baseline_spelling((tool, written), (self.version, work)))
    }

    /// What the bundle says about a call together with its layers; the capability is the caller's to ask for.
    pub(super) fn evaluate(
        &self,
        bundle: &CompiledBundle,
        call: &Call<'_>,
        facts: &impl Facts,
        work: &Work,
    ) -> Outcome {
        bundle.ask_layered(call, facts, (self.baseline.as_deref(), self.runtime.as_deref()), work)
    }
}

fn baseline(state: &impl StateRead, system: &TenantId, environment: &str) -> Option<Hash> {
    match state.named(StateKey::ActiveBundle, system, &[environment]).as_deref() {
        Some(Record::ActiveBundle(active)) => Some(active.bundle),
        _ => None,
    }
}
