//! Tenants: their existence, settings and state, and the order in which their resources are planned.

use std::collections::BTreeMap;
use std::path::Path;

use assent_ledger::signing::PolicyChange;
use assent_sdk::v1;
use serde::Deserialize;

use super::credentials::{self, Credential};
use super::documents::Declaration;
use super::error::{ApplyError, Invalid};
use super::issuers::{self, Issuer};
use super::plan::{Action, Item, Plan, Scope};
use super::policies::{self, Policy, ReadPolicy};
use super::principals::{self, Principal};
use super::quotas::{self, Quotas};
use super::{authorizations, references, retention};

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
        self.policies.as_mut().map_or(Ok(()), |declared| policies::resolve(declared, false, directory, read_policy))?;
        self.principals.as_deref_mut().map_or(Ok(()), principals::resolve)?;
        self.issuers.as_ref().map_or(Ok(()), issuers::check)?;
        self.credentials.as_mut().map_or(Ok(()), |declared| credentials::resolve(declared, directory))
    }

    pub fn credentials(&self) -> &[Credential] {
        self.credentials.as_deref().unwrap_or_default()
    }
}

/// Plans every declared tenant.
pub async fn plan<'a>(plan: &mut Plan<'a>, declared: &'a Declaration) -> Result<(), ApplyError> {
    let listed = plan.ledger.client.all_tenants(v1::ListRequest::default(), plan.ledger.deadline);
    let mut current: BTreeMap<_, _> = listed.await?.into_iter().map(|info| (info.tenant.clone(), info)).collect();
    for (name, tenant) in &declared.tenants {
        let info = current.remove(name);
        let scope = Scope { tenant: name, exists: info.is_some() };
        plan_tenant(plan, scope, tenant, &info.unwrap_or_default()).await?;
    }
    for info in current.values().filter(|info| declared.is_complete && !info.disabled) {
        let scope = Scope { tenant: &info.tenant, exists: true };
        match declared.unread_tenants.get(&info.tenant).map(|file| file.display()) {
            Some(file) => {
                plan.conflict(
                    scope.resource("tenant", ""),
                    format!("declared in {file}, which is in a subdirectory; add it with -f"),
                );
            }
            None => {
                let (item, request) = set_disabled(scope, true);
                plan.request(item, request);
            }
        }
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
        let (item, request) = set_disabled(scope, false);
        plan.request(item, request);
    }
    // The kernel refuses most changes to a disabled tenant.
    let stays_disabled = current.disabled && is_disabled;
    // After a failure, only revocations are applied.
    if plan.failure.is_none() {
        let planned = plan_configuration(plan, scope, tenant, current, stays_disabled).await;
        plan.tolerate(planned)?;
    }
    let planned = if stays_disabled {
        principals::report_leavers(plan, scope, tenant.principals.as_deref().unwrap_or_default()).await.map(|()| None)
    } else {
        principals::plan(plan, scope, tenant.principals.as_deref(), tenant.credentials()).await.map(Some)
    };
    let subjects = plan.tolerate(planned)?.flatten();
    if let Some(declared) = &tenant.credentials {
        let planned = credentials::plan(plan, scope, declared, subjects.as_ref()).await;
        plan.tolerate(planned)?;
    }
    if let Some(declared) = tenant.issuers.as_ref().filter(|_| !stays_disabled && plan.failure.is_none()) {
        let planned = issuers::plan(plan, scope, declared, tenant.policies.as_ref()).await;
        plan.tolerate(planned)?;
    }
    if is_disabled && !current.disabled {
        let (item, request) = set_disabled(scope, true);
        if scope.exists { plan.revoke(item, request) } else { plan.request(item, request) }
    }
    Ok(())
}

/// Plans the resources that have no revocations.
async fn plan_configuration<'a>(
    plan: &mut Plan<'a>,
    scope: Scope<'a>,
    tenant: &'a Tenant,
    current: &v1::TenantInfo,
    stays_disabled: bool,
) -> Result<(), ApplyError> {
    if let Some(days) = tenant.retention_days {
        retention::plan(plan, scope, days).await?;
    }
    retention::plan_opt_ins(plan, scope, tenant.destroy_expired, tenant.close_idle_runs).await?;
    // Before the resources that a raised limit makes room for.
    if let Some(declared) = &tenant.quotas {
        quotas::plan(plan, scope, declared).await?;
    }
    if stays_disabled {
        if tenant.disabled.is_none() {
            plan.keep(
                scope.resource("tenant", ""),
                "disabled, so only its retention, quotas and revocations are applied; `disabled: false` enables it",
            );
        }
        return Ok(());
    }
    // A policy on trial must never be enforced, and leaving observe mode must enforce the new policy, not the old one.
    let observes = tenant.observe.unwrap_or(current.observe);
    if observes {
        plan_settings(plan, scope, tenant, current).await;
    }
    if let Some(declared) = &tenant.policies {
        policies::plan(plan, scope, declared).await?;
        references::check_policies(plan, scope, declared, tenant.issuers.as_ref()).await?;
    }
    if !observes {
        plan_settings(plan, scope, tenant, current).await;
    }
    Ok(())
}

fn set_disabled(scope: Scope<'_>, disabled: bool) -> (Item, v1::SetTenantDisabledRequest) {
    let (action, detail) = if disabled { (Action::Remove, "disable") } else { (Action::Update, "enable") };
    let request = v1::SetTenantDisabledRequest { tenant: scope.tenant.to_owned(), disabled, ..Default::default() };
    (scope.resource("tenant", "").item(action, detail), request)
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
        let detail = "policy is only observed; `observe: false` enforces it";
        if tenant.policies.is_some() { plan.drift(resource, detail) } else { plan.keep(resource, detail) }
    }
}
