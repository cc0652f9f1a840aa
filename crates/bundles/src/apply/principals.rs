//! A tenant's principals.

use std::collections::{BTreeMap, BTreeSet};

use assent_sdk::v1;
use serde::Deserialize;

use super::error::{ApplyError, Invalid};
use super::names;
use super::plan::{Action, Plan, Scope};

/// A declared principal.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Principal {
    subject: String,
    owner: Option<String>,
    disabled: Option<bool>,
}

pub fn check(declared: &[Principal]) -> Result<(), Invalid> {
    for principal in declared {
        names::subject("subject", &principal.subject)?;
        principal.owner.as_deref().map_or(Ok(()), |owner| names::subject("owner", owner))?;
    }
    names::distinct("principal", declared.iter().map(|principal| principal.subject.as_str()))
}

/// Plans the principals, if they are declared. Returns the subjects that are enabled before the plan prunes.
pub async fn plan(
    plan: &mut Plan<'_>,
    scope: Scope<'_>,
    declared: Option<&[Principal]>,
) -> Result<BTreeSet<String>, ApplyError> {
    let (ledger, mut current) = (plan.ledger, BTreeMap::new());
    if scope.exists {
        let listed = ledger.client.all_principals(scope.list_request(), ledger.deadline);
        current.extend(listed.await?.into_iter().map(|info| (info.subject.clone(), info)));
    }
    let mut enabled: BTreeSet<String> =
        current.values().filter(|info| !info.disabled).map(|info| info.subject.clone()).collect();
    let Some(declared) = declared else { return Ok(enabled) };
    for principal in declared {
        let info = current.remove(&principal.subject);
        if info.is_none() || principal.disabled == Some(false) {
            enabled.insert(principal.subject.clone());
        } else if principal.disabled == Some(true) {
            enabled.remove(&principal.subject);
        }
        plan_principal(plan, scope, principal, info.as_ref());
    }
    for info in current.values().filter(|info| !info.disabled) {
        let step = ledger.send(disable(scope, &info.subject));
        plan.unlisted(scope.resource("principal", &info.subject), "disable", step);
    }
    Ok(enabled)
}

fn plan_principal(plan: &mut Plan<'_>, scope: Scope<'_>, principal: &Principal, current: Option<&v1::PrincipalInfo>) {
    let resource = scope.resource("principal", &principal.subject);
    let (tenant, subject) = (scope.tenant.to_owned(), principal.subject.clone());
    let shown = |owner: &str| if owner.is_empty() { "no owner".to_owned() } else { format!("owner {owner}") };
    match (current, &principal.owner) {
        (None, owner) => {
            let owner = owner.clone().unwrap_or_default();
            let item = resource.item(Action::Create, shown(&owner));
            let (tenant, subject) = (tenant.clone(), subject.clone());
            plan.request(item, v1::RegisterPrincipalRequest { tenant, subject, owner, ..Default::default() });
        }
        (Some(info), Some(owner)) if info.owner != *owner => plan.conflict(
            resource,
            format!("registered with {}, which cannot change to {owner}; use a new subject", shown(&info.owner)),
        ),
        (Some(_), _) => {}
    }
    match (current.is_some_and(|info| info.disabled), principal.disabled) {
        (false, Some(true)) if current.is_some() => {
            plan.revoke(resource.item(Action::Remove, "disable"), disable(scope, &subject));
        }
        (false, Some(true)) => plan.request(resource.item(Action::Remove, "disable"), disable(scope, &subject)),
        (true, Some(false)) => {
            let request = v1::EnablePrincipalRequest { tenant, subject, ..Default::default() };
            plan.request(resource.item(Action::Update, "enable"), request);
        }
        (true, None) => plan.keep(resource, "disabled; `disabled: false` enables it"),
        _ => {}
    }
}

fn disable(scope: Scope<'_>, subject: &str) -> v1::DisablePrincipalRequest {
    v1::DisablePrincipalRequest { tenant: scope.tenant.to_owned(), subject: subject.to_owned(), ..Default::default() }
}
