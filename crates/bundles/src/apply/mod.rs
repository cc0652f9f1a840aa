//! The logic of `assent apply`: reads declared tenants from files, and plans the requests that make a ledger match them.
//!
//! Each kind of resource has one file, with its declaration, its offline check and its `plan`. To add a kind, give it a field in
//! `tenants::Tenant` and call it from `Tenant::resolve` and `tenants::plan`.

mod authorizations;
mod credentials;
mod documents;
mod error;
mod issuers;
mod names;
mod overrides;
mod plan;
mod policies;
mod principals;
mod quotas;
mod retention;
mod tenants;

use assent_sdk::ClientError;

pub use documents::Declaration;
pub use error::ApplyError;
pub use issuers::mapping_text;
pub use plan::{Action, Change, Item, Ledger, Plan};
pub use policies::ReadPolicy;
pub use retention::{IdleTime, IdleTimeError};

/// Compares the declaration with the ledger, and changes nothing. With `prunes`, the plan removes what a tenant's lists omit.
///
/// # Errors
/// A file is for another ledger, or the ledger cannot be read.
pub async fn plan<'a>(ledger: Ledger<'a>, declared: &'a Declaration, prunes: bool) -> Result<Plan<'a>, ApplyError> {
    for (required, file) in &declared.origins {
        let origin = ledger.client.cluster_info(ledger.deadline()).await?.origin;
        if origin != *required {
            return Err(ApplyError::OtherLedger { file: file.clone(), required: required.clone(), origin });
        }
    }
    let mut plan = Plan::new(ledger, prunes);
    if let Some(defaults) = &declared.default_quotas {
        quotas::plan(&mut plan, quotas::DEFAULT_SCOPE, defaults).await?;
    }
    tenants::plan(&mut plan, &declared.tenants, declared.is_complete).await?;
    // A revocation must not wait for a change that may fail. What is pruned must be replaced first, and once the caller's own
    // credential has ended, nothing else can be applied.
    let caller = match ledger.client.whoami(ledger.deadline()).await {
        // An older node lacks the method.
        Err(ClientError::Refused { code, .. }) if code.ends_with("UNIMPLEMENTED") => None,
        caller => Some(caller?),
    };
    for change in &mut plan.changes {
        // After a conflict, the caller needs its credential to repeat the command.
        change.is_revocation &= caller.as_ref().is_some_and(|caller| !change.item.concerns(caller));
    }
    let caller = caller.unwrap_or_default();
    plan.changes.sort_by_key(|change| {
        (change.item.concerns(&caller), !change.is_revocation, change.item.action == Action::Remove)
    });
    Ok(plan)
}
