//! The authorizations that changes need in a tenant that demands signed votes.

use assent_ledger::signing::PolicyChange;
use assent_sdk::signing::SignerList;

use super::plan::{Plan, Resource};

/// Adds a conflict if the ledger would refuse `change`.
pub async fn require(plan: &mut Plan<'_>, resource: Resource<'_>, change: &PolicyChange) {
    // A monitor cannot read the signers, and a new tenant has none. The ledger checks in any case.
    let Ok(signers) = SignerList::read(plan.ledger.client, resource.tenant, plan.ledger.deadline()).await else {
        return;
    };
    let is_affected = |name: &String| change.environment().is_none_or(|changed| changed == name);
    let is_guarded = signers.has_started() && signers.response.environments.iter().any(is_affected);
    if is_guarded && !signers.response.authorizations.iter().any(|known| known.policy == change.to_string()) {
        plan.conflict(resource, format!("a key holder must authorize {change}; see `assent signer authorize --help`"));
    }
}
