//! The usage query: tenants' calls, bytes and refusals per day, and their use of each quota.

use std::ops::RangeInclusive;

use assent_kernel::command::{Caller, Role};
use assent_kernel::decide::{effective_limits, is_offboarded};
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_kernel::terms::quota::Quota;
use assent_ledger::ids::TenantId;
use assent_proto::v1;
use assent_proto::v1::state_client::StateClient;
use assent_requests::quota_infos;
use prost::Message;
use tonic::metadata::MetadataMap;

use super::limits::{LEADER_RATES_TIMEOUT, PAGE_BYTES_MAX};
use super::route::Route;
use super::scans::SLICE_ROWS;
use super::state::{page_size, tenant_of};
use super::{Api, convert, errors, forward, sees_everything};
use crate::consensus::outcome::ApiError;
use crate::store::usage::{Activity, Day, HISTORY_DAYS};

/// One page. It has at most one slice's tenants, whatever the request's limit.
pub(super) fn read(api: &Api, caller: &Caller, request: &v1::UsageRequest) -> Result<v1::UsageResponse, ApiError> {
    let tenant = tenant_of(&request.tenant, caller)?;
    if !matches!(caller.role, Role::TenantAdmin | Role::Auditor | Role::Monitor) && !sees_everything(caller) {
        return Err(ApiError::forbidden(
            "only operators and a tenant's admins, auditors and monitors may read its usage",
        ));
    }
    let (store, limit) = (api.node.store(), page_size(request.limit.into())?.min(SLICE_ROWS));
    let (view, days) = (store.view(), days(request, Day::of(api.node.now()))?);
    let tenants = if tenant.is_system() && sees_everything(caller) {
        store.tenants(&request.after, limit + 1).map_err(errors::storage)?
    } else if view.tenant(&tenant).is_none() {
        return Err(ApiError::not_found(format!("tenant {tenant} does not exist")));
    } else if is_offboarded(view.as_ref(), &tenant) {
        return Err(ApiError::not_found(format!("tenant {tenant} was off-boarded, which removed its usage")));
    } else {
        Vec::from_iter((tenant.as_str() > request.after.as_str()).then_some(tenant))
    };
    let incomplete = view.usage_incomplete_through().filter(|day| day >= days.start());
    let mut page = v1::UsageResponse {
        from_day: days.start().to_string(),
        through_day: days.end().to_string(),
        incomplete_through_day: incomplete.map(|day| day.to_string()).unwrap_or_default(),
        ..Default::default()
    };
    let mut bytes = 0;
    for (position, tenant) in tenants.iter().enumerate() {
        let usage = describe(api, tenant, &days)?;
        bytes += usage.as_ref().map_or(0, Message::encoded_len);
        page.tenants.extend(usage);
        if position + 1 < tenants.len() && (position + 1 == limit || bytes > PAGE_BYTES_MAX) {
            page.next_after = tenant.to_string();
            break;
        }
    }
    Ok(page)
}

/// Completes a follower's page with the rates, which only the leader measures. They stay absent if the leader does not respond.
pub(super) async fn add_leader_rates(
    api: &Api,
    metadata: &MetadataMap,
    request: v1::UsageRequest,
    page: &mut v1::UsageResponse,
) {
    let is_missing = |info: &v1::QuotaInfo| info.limit.is_some() && info.used.is_none();
    if !page.tenants.iter().any(|usage| usage.quotas.iter().any(is_missing)) {
        return;
    }
    let Some(measured) = leader_page(api, metadata, request).await else { return };
    for usage in &mut page.tenants {
        let Some(other) = measured.tenants.iter().find(|other| other.tenant == usage.tenant) else { continue };
        for (info, other) in usage.quotas.iter_mut().zip(&other.quotas) {
            info.used = info.used.or(other.used);
        }
    }
}

/// The same tenants on the leader, for today only.
async fn leader_page(api: &Api, metadata: &MetadataMap, request: v1::UsageRequest) -> Option<v1::UsageResponse> {
    let Ok(Route::Leader(address)) = api.route().await else { return None };
    let mut client = StateClient::new(api.forwarder.channel(&address).ok()?);
    let request = v1::UsageRequest { from_day: String::new(), through_day: String::new(), ..request };
    let request = forward::onward(request, metadata).ok()?;
    Some(tokio::time::timeout(LEADER_RATES_TIMEOUT, client.usage(request)).await.ok()?.ok()?.into_inner())
}

/// The requested days, without those that are too old to be kept.
fn days(request: &v1::UsageRequest, today: Day) -> Result<RangeInclusive<Day>, ApiError> {
    let parse = |field, text: &str, default| match text {
        "" => Ok(default),
        _ => Day::parse(text).ok_or_else(|| convert::wrong(field, "is not a date", "a UTC day such as 2026-01-31")),
    };
    let through = parse("through_day", &request.through_day, today)?;
    let (from, oldest) = (parse("from_day", &request.from_day, through)?, today.minus(HISTORY_DAYS - 1));
    if from > through {
        return Err(convert::wrong("from_day", format_args!("is {from}"), format_args!("{through} or earlier")));
    }
    if through < oldest {
        let right = format_args!("{oldest} or later, because usage is kept for {HISTORY_DAYS} days");
        return Err(convert::wrong("through_day", format_args!("is {through}"), right));
    }
    Ok(from.max(oldest)..=through)
}

/// `None` for an off-boarded tenant.
fn describe(api: &Api, tenant: &TenantId, days: &RangeInclusive<Day>) -> Result<Option<v1::TenantUsage>, ApiError> {
    let view = api.node.store().view();
    let Some(record) = view.tenant(tenant).filter(|_| !is_offboarded(view.as_ref(), tenant)) else { return Ok(None) };
    let (usage, now) = (view.usage(tenant), api.node.now());
    let mut quotas = quota_infos(&effective_limits(view.as_ref(), tenant));
    for (info, quota) in quotas.iter_mut().zip(Quota::ALL) {
        info.used = match quota {
            Quota::PolicyBytes => info.limit.map(|_| largest_policy_bytes(view.as_ref(), tenant)),
            Quota::RequestsPerSecond | Quota::BytesPerSecond if info.limit.is_none() || !api.node.is_leader() => None,
            _ => usage.used(quota, now).or_else(|| api.quotas.used(tenant, quota, now)),
        };
    }
    let days = view.daily_usage(tenant, *days.start(), *days.end()).map_err(errors::storage)?;
    let days = days.iter().map(|(day, activity)| day_message(*day, activity)).collect();
    Ok(Some(v1::TenantUsage { tenant: tenant.to_string(), disabled: record.disabled, days, quotas }))
}

/// The size of a tenant's largest active bundle or set of runtime rules.
fn largest_policy_bytes(state: &impl StateRead, tenant: &TenantId) -> u64 {
    let record = state.get(&StateKey::Environments(tenant.clone()));
    let Some(Record::Environments(environments)) = record.as_deref() else { return 0 };
    let keys = environments.names.iter().flat_map(|name| {
        [StateKey::ActiveBundle(tenant.clone(), name.clone()), StateKey::RuntimeRules(tenant.clone(), name.clone())]
    });
    keys.map(|key| source_bytes(state, &key)).max().unwrap_or(0)
}

fn source_bytes(state: &impl StateRead, key: &StateKey) -> u64 {
    match state.get(key).as_deref() {
        Some(Record::ActiveBundle(active)) => source_bytes(state, &StateKey::Bundle(active.bundle)),
        Some(Record::Bundle(bundle)) => bundle.source.len() as u64,
        Some(Record::RuntimeRules(rules)) => rules.source.len() as u64,
        _ => 0,
    }
}

fn day_message(day: Day, activity: &Activity) -> v1::DayUsage {
    let refusals = activity.refusals().map(|(quota, count)| v1::RefusalCount { quota: quota.name().to_owned(), count });
    v1::DayUsage {
        day: day.to_string(),
        calls: activity.calls,
        stored_bytes: activity.stored_bytes,
        refusals: refusals.collect(),
    }
}
