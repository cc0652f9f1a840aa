//! The logic of `assent apply`: reads declared tenants from files, and plans the requests that make a ledger match them.
//!
//! Each kind of resource has one file, with its declaration, its offline check and its `plan`. To add a kind, give it a field in
//! `tenants::Tenant` and call it from `Tenant::resolve` and `tenants::plan`.

mod authorizations;
mod credentials;
mod documents;
mod error;
mod issuers;
mod links;
mod names;
mod overrides;
mod plan;
mod policies;
mod principals;
mod quotas;
mod references;
mod retention;
mod review;
mod roster;
mod routing;
mod system;
mod tenants;

use assent_sdk::{ClientError, v1};

pub use documents::Declaration;
pub use error::ApplyError;
pub use issuers::{issuer_change_effect, mapping_text, newer_issuer_term};
pub use plan::{Action, Change, Item, Ledger, Plan};
pub use policies::ReadPolicy;
pub use references::IssuerReference;
pub use retention::{IdleTime, IdleTimeError};
pub use review::{Review, policy_owner_warnings};
pub use roster::{Access, PEOPLE_VERSION, Roster};

/// Compares the declaration with the ledger, and changes nothing. With `prunes`, the plan removes what a tenant's lists omit.
///
/// # Errors
/// A file is for another ledger, or the ledger does not answer. A later error is the plan's `failure`.
pub async fn plan<'a>(ledger: Ledger<'a>, declared: &'a Declaration, prunes: bool) -> Result<Plan<'a>, ApplyError> {
    let v1::ClusterInfoResponse { origin, kernel_version, .. } = ledger.client.cluster_info(ledger.deadline()).await?;
    if let Some((required, file)) = declared.origins.iter().find(|(required, _)| **required != origin) {
        return Err(ApplyError::OtherLedger { file: file.clone(), required: required.clone(), origin });
    }
    let caller = match ledger.client.whoami(ledger.deadline()).await {
        // An older node lacks the method.
        Err(ClientError::Refused { code, .. }) if code.ends_with("UNIMPLEMENTED") => None,
        caller => Some(caller?),
    };
    let mut plan = Plan::new(ledger, declared, prunes, kernel_version, caller);
    if let Some(defaults) = &declared.default_quotas {
        let planned = quotas::plan(&mut plan, system::SCOPE, defaults).await;
        plan.tolerate(planned)?;
    }
    if let Some(declared) = &declared.system {
        system::plan(&mut plan, declared).await?;
    }
    if let Err(error) = tenants::plan(&mut plan, declared).await {
        plan.failure.get_or_insert(error);
    }
    plan.sort();
    Ok(plan)
}
