//! What decides a tenant's calls before its policies do: runtime rules and kill switches.
//!
//! They are a response to an incident, so a plan reports them as drift and never removes them.

use assent_sdk::v1;

use super::error::ApplyError;
use super::plan::{Plan, Scope};

pub async fn plan(plan: &mut Plan<'_>, scope: Scope<'_>, active: &[v1::ActiveBundleInfo]) -> Result<(), ApplyError> {
    for info in active.iter().filter(|info| !info.runtime_hash.is_empty()) {
        let detail = format!(
            "{} is evaluated before the policy; `assent policy runtime` with an empty list of rules removes it",
            hex::encode(&info.runtime_hash)
        );
        plan.drift(scope.resource("runtime-rules", &info.environment), detail);
    }
    let switches = plan.ledger.client.all_kill_switches(scope.list_request(), plan.ledger.deadline).await?;
    for switch in switches.iter().filter(|switch| switch.engaged) {
        let name = if switch.name.is_empty() { String::new() } else { format!("{} {}", switch.target, switch.name) };
        let detail = format!("engaged at {}; `assent kill-switch release` releases it", switch.changed);
        plan.drift(scope.resource("kill-switch", &name), detail);
    }
    Ok(())
}
