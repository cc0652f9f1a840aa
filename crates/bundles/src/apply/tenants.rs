//! Tenants: their existence, settings and state, and the order in which their resources are planned.

use std::collections::BTreeMap;
use std::path::Path;

use assent_ledger::signing::PolicyChange;
use assent_sdk::v1;
use serde::Deserialize;

use super::credentials::{self, Credential};
use super::error::{ApplyError, Invalid};
use super::issuers::{self, Issuer};
use super::plan::{Action, Plan, Scope};
use super::policies::{self, Policy, ReadPolicy};
use super::principals::{self, Principal};
use super::quotas::{self, Quotas};
use super::{authorizations, retention};

/// A declared tenant. An omitted key is left as it is on the ledger, so that a run of `apply` cannot undo an incident response.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tenant {
    disabled: Option<bool>,
    observe: Option<bool>,
    require_attested: Option<bool>,
    opened_runs: Option<bool>,
    retention_days: Option<u32>,
    destroy_expired: Option<bool>,
    close_idle_runs: Option<retention::IdleTime>,
    quotas: Option<Quotas>,
    policies: Option<BTreeMap<String, Policy>>,
    principals: Option<Vec<Principal>>,
    credentials: Option<Vec<Credential>>,
    issuers: Option<BTreeMap<String, Issuer>>,
}

impl Tenant {
    /// Checks the declaration, and reads the files that it names relative to `directory`.
    pub fn resolve(&mut self, directory: &Path, read_policy: ReadPolicy) -> Result<(), Invalid> {
        self.retention_days.map_or(Ok(()), retention::check)?;
        self.policies.as_mut().map_or(Ok(()), |declared| policies::resolve(declared, directory, read_policy))?;
        self.principals.as_deref().map_or(Ok(()), principals::check)?;
        self.issuers.as_ref().map_or(Ok(()), issuers::check)?;
        self.credentials.as_mut().map_or(Ok(()), |declared| credentials::resolve(declared, directory))
    }

    pub fn policies_mut(&mut self) -> impl Iterator<Item = &mut Policy> {
        self.policies.iter_mut().flat_map(BTreeMap::values_mut)
    }

    pub fn credentials(&self) -> &[Credential] {
        self.credentials.as_deref().unwrap_or_default()
    }
}

/// Plans every declared tenant. `is_complete`: the files describe the whole ledger.
pub async fn plan<'a>(
    plan: &mut Plan<'a>,
    declared: &'a BTreeMap<String, Tenant>,
    is_complete: bool,
) -> Result<(), ApplyError> {
    let listed = plan.ledger.client.all_tenants(v1::ListRequest::default(), plan.ledger.deadline);
    let mut current: BTreeMap<_, _> = listed.await?.into_iter().map(|info| (info.tenant.clone(), info)).collect();
    for (name, tenant) in declared {
        let info = current.remove(name);
        let scope = Scope { tenant: name, exists: info.is_some() };
        let (info, first) = (info.unwrap_or_default(), plan.changes.len());
        plan_tenant(plan, scope, tenant, &info).await?;
        if info.disabled && tenant.disabled == Some(false) {
            // A principal can be disabled only after its tenant is enabled.
            let changes = plan.changes.iter_mut().skip(first);
            changes.for_each(|change| change.is_revocation &= change.item.kind != "principal");
        }
    }
    for info in current.values().filter(|info| is_complete && !info.disabled) {
        set_disabled(plan, Scope { tenant: &info.tenant, exists: true }, true);
    }
    Ok(())
}

async fn plan_tenant<'a>(
    plan: &mut Plan<'a>,
    scope: Scope<'a>,
    tenant: &'a Tenant,
    current: &v1::TenantInfo,
) -> Result<(), ApplyError> {
    let resource = scope.resource("tenant", "");
    if !scope.exists {
        let request = v1::CreateTenantRequest { tenant: scope.tenant.to_owned(), ..Default::default() };
        plan.request(resource.item(Action::Create, ""), request);
    }
    if current.disabled && retention::is_offboarded(plan.ledger, scope.tenant).await {
        plan.keep(resource, "off-boarded, so nothing is applied; remove it from the files");
        return Ok(());
    }
    let is_disabled = tenant.disabled.unwrap_or(current.disabled);
    if current.disabled && !is_disabled {
        set_disabled(plan, scope, false);
    }
    if let Some(days) = tenant.retention_days {
        retention::plan(plan, scope, days).await?;
    }
    retention::plan_opt_ins(plan, scope, tenant.destroy_expired, tenant.close_idle_runs).await?;
    // Before the resources that a raised limit makes room for.
    if let Some(declared) = &tenant.quotas {
        quotas::plan(plan, scope, declared).await?;
    }
    // The kernel refuses most other changes to a disabled tenant.
    if current.disabled && is_disabled {
        if tenant.disabled.is_none() {
            plan.keep(
                resource,
                "disabled, so only its retention, quotas and revocations are applied; `disabled: false` enables it",
            );
        }
        return match &tenant.credentials {
            Some(declared) => credentials::plan(plan, scope, declared, None).await,
            None => Ok(()),
        };
    }
    // A policy on trial must never be enforced, and leaving observe mode must enforce the new policy, not the old one.
    let observes = tenant.observe.unwrap_or(current.observe);
    if observes {
        plan_settings(plan, scope, tenant, current).await;
    }
    if let Some(declared) = &tenant.policies {
        policies::plan(plan, scope, declared).await?;
        issuers::check_references(plan, scope, declared, tenant.issuers.as_ref()).await?;
    }
    if !observes {
        plan_settings(plan, scope, tenant, current).await;
    }
    let enabled = principals::plan(plan, scope, tenant.principals.as_deref()).await?;
    if let Some(declared) = &tenant.credentials {
        credentials::plan(plan, scope, declared, Some(&enabled)).await?;
    }
    if let Some(declared) = &tenant.issuers {
        issuers::plan(plan, scope, declared).await?;
    }
    if is_disabled {
        set_disabled(plan, scope, true);
    }
    Ok(())
}

fn set_disabled(plan: &mut Plan<'_>, scope: Scope<'_>, disabled: bool) {
    let (action, detail) = if disabled { (Action::Remove, "disable") } else { (Action::Update, "enable") };
    let request = v1::SetTenantDisabledRequest { tenant: scope.tenant.to_owned(), disabled, ..Default::default() };
    plan.request(scope.resource("tenant", "").item(action, detail), request);
}

async fn plan_settings(plan: &mut Plan<'_>, scope: Scope<'_>, tenant: &Tenant, current: &v1::TenantInfo) {
    let mut differences = Vec::new();
    let mut setting = |name: &str, declared: Option<bool>, before: bool| {
        let after = declared.unwrap_or(before);
        differences.extend((after != before).then(|| format!("{name} {before} -> {after}")));
        after
    };
    let request = v1::ConfigureTenantRequest {
        tenant: scope.tenant.to_owned(),
        observe: setting("observe", tenant.observe, current.observe),
        require_attested: setting("require_attested", tenant.require_attested, current.require_attested),
        opened_runs: setting("opened_runs", tenant.opened_runs, current.opened_runs),
        ..Default::default()
    };
    let resource = scope.resource("settings", "");
    if !differences.is_empty() {
        if request.observe && scope.exists {
            authorizations::require(plan, resource, &PolicyChange::Observe).await;
        }
        plan.request(resource.item(Action::Update, differences.join(", ")), request);
    }
    if current.observe && tenant.observe.is_none() {
        plan.keep(resource, "policy is only observed; `observe: false` enforces it");
    }
}
