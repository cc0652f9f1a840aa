//! The policies that commands bring into use, so that a store can compile them before the commands are decided.

use std::collections::BTreeMap;

use assent_ledger::ids::TenantId;

use super::policy::invalid;
use super::prepare;
use crate::bundle::{check_new, check_new_layer};
use crate::command::{Command, CommandBody, ControlCommand};
use crate::refusal::Refusal;
use crate::rules::{Rules, version_in_force};
use crate::state::{Record, StateKey, StateRead};

/// The tenant whose policy a command offers, activates or sets. `None` for other commands, for a repeated request, and for a caller who may not
/// send the command: nothing is compiled for those.
pub fn policy_tenant<'c>(state: &impl StateRead, command: &'c Command) -> Option<&'c TenantId> {
    let tenant = match &command.body {
        CommandBody::OfferBundle(offer) => &offer.tenant,
        CommandBody::ActivateBundle { tenant, .. } => tenant,
        body => runtime_rules(body)?.0,
    };
    matches!(prepare(state, command), Ok(None)).then_some(tenant)
}

/// Refuses a new bundle or runtime layer that is too deep or slow to compile. Call it before one is compiled or proposed, in every kernel version: a stack
/// overflow aborts the process. Deciding does not repeat it, so recorded offers keep their results.
pub fn check_offer(state: &impl StateRead, command: &Command) -> Result<(), Refusal> {
    let meaning = Rules::of(version_in_force(state)).meaning;
    if let Some((_, _, source)) = runtime_rules(&command.body) {
        return check_new_layer(source, meaning).map_err(|errors| invalid(&errors));
    }
    let CommandBody::OfferBundle(offer) = &command.body else { return Ok(()) };
    if state.get(&StateKey::OfferedBundle(offer.tenant.clone(), meaning.hash(&offer.source))).is_some() {
        return Ok(());
    }
    check_new(&offer.source, meaning).map_err(|errors| invalid(&errors))
}

/// Requests from `state` each policy that deciding these commands in order may compile or make active. It decides nothing, so it also requests
/// those of commands that will be refused.
pub fn precompile(state: &impl StateRead, commands: &[Command]) {
    let meaning = Rules::of(version_in_force(state)).meaning;
    let (mut offered, mut activated) = (BTreeMap::new(), BTreeMap::<_, Vec<_>>::new());
    for command in commands {
        let Some(tenant) = policy_tenant(state, command) else { continue };
        let is_offered = |hash| state.get(&StateKey::OfferedBundle(tenant.clone(), hash)).is_some();
        match &command.body {
            CommandBody::OfferBundle(offer) => {
                let hash = meaning.hash(&offer.source);
                if !is_offered(hash) {
                    offered.extend(state.compiled(&hash, &offer.source).map(|bundle| (hash, bundle)));
                }
            }
            CommandBody::ActivateBundle { environment, bundle_hash, .. } => {
                // The activation compares the owners in both bundles.
                let _ = crate::rules::knows_people(state).then(|| super::active_bundle(state, tenant, environment));
                let bundle = [*bundle_hash, meaning.renamed(bundle_hash)]
                    .into_iter()
                    .find_map(|hash| if is_offered(hash) { state.bundle(&hash) } else { offered.get(&hash).cloned() });
                activated.entry((tenant, environment.as_str())).or_default().extend(bundle);
            }
            body => {
                let Some((_, environment, source)) = runtime_rules(body) else { continue };
                let active = match state.named(StateKey::ActiveBundle, tenant, &[environment]).as_deref() {
                    Some(Record::ActiveBundle(active)) => state.bundle(&active.bundle),
                    _ => None,
                };
                for bundle in active.iter().chain(activated.get(&(tenant, environment)).into_iter().flatten()) {
                    // Its errors are reported when the command is decided.
                    let _ = state.compiled_runtime(source, bundle);
                }
            }
        }
    }
}

/// The tenant, environment and source of a command that sets runtime rules.
fn runtime_rules(body: &CommandBody) -> Option<(&TenantId, &str, &[u8])> {
    let CommandBody::Control(control) = body else { return None };
    let ControlCommand::SetRuntimeRules { tenant, environment, source } = &**control else { return None };
    Some((tenant, environment, source))
}
