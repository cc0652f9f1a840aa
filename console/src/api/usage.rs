//! The figures of `assent tenant usage`, for one tenant or all.

use assent_kernel::limits::DAY_MICROS;
use assent_ledger::ids::{TenantId, Time};
use assent_sdk::{Client, v1};
use axum::Router;
use axum::routing::get;
use serde::Deserialize;
use serde_json::{Value, json};

use super::extract::{ApiResult, Json, Query};
use crate::app::{App, deadline};
use crate::limits::LIST_PAGE;
use crate::session::Person;

pub fn routes() -> Router<App> {
    Router::new().route("/api/usage", get(one)).route("/api/usage/tenants", get(all))
}

#[derive(Deserialize)]
struct UsageQuery {
    tenant: Option<String>,
    /// The length of the period, which ends with today.
    #[serde(default)]
    days: u16,
}

async fn one(person: Person, Query(query): Query<UsageQuery>) -> ApiResult<Value> {
    read(&person.client, person.tenant_for(query.tenant.as_deref())?, query.days).await
}

async fn all(person: Person, Query(query): Query<UsageQuery>) -> ApiResult<Value> {
    read(&person.spanning_tenants()?.client, TenantId::system().to_string(), query.days).await
}

/// The system tenant stands for all tenants, whose days are left out.
async fn read(client: &Client, tenant: String, days: u16) -> ApiResult<Value> {
    let with_days = tenant != TenantId::system().as_str();
    let mut request = v1::UsageRequest { tenant, limit: LIST_PAGE, ..Default::default() };
    if days > 1 {
        let start = Time(assent_time::now().0.saturating_sub(u64::from(days - 1) * DAY_MICROS));
        request.from_day = start.to_string().chars().take_while(|c| *c != 'T').collect();
    }
    let (mut tenants, deadline) = (Vec::new(), deadline());
    loop {
        let page = client.usage(request.clone(), deadline).await?;
        tenants.extend(page.tenants.iter().map(|usage| describe(usage, with_days)));
        if page.next_after.is_empty() {
            return Ok(Json(json!({
                "from_day": page.from_day, "through_day": page.through_day,
                "incomplete_through_day": page.incomplete_through_day, "tenants": tenants,
            })));
        }
        (request.after, request.from_day, request.through_day) = (page.next_after, page.from_day, page.through_day);
    }
}

fn describe(usage: &v1::TenantUsage, with_days: bool) -> Value {
    let quota = |info: &v1::QuotaInfo| {
        let refusals = refusals(&usage.days, Some(&info.quota));
        json!({"quota": info.quota, "used": info.used, "limit": info.limit, "source": info.source, "refusals": refusals})
    };
    let day = |day: &v1::DayUsage| json!({"day": day.day, "totals": totals(std::slice::from_ref(day))});
    let quotas = usage.quotas.iter().filter(|info| with_days || info.limit.is_some());
    json!({
        "tenant": usage.tenant, "disabled": usage.disabled, "totals": totals(&usage.days),
        "quotas": Vec::from_iter(quotas.map(quota)), "days": Vec::from_iter(usage.days.iter().filter(|_| with_days).map(day)),
    })
}

fn totals(days: &[v1::DayUsage]) -> Value {
    let sum = |amount: fn(&v1::DayUsage) -> u64| days.iter().map(amount).fold(0, u64::saturating_add);
    json!({"calls": sum(|day| day.calls), "stored_bytes": sum(|day| day.stored_bytes), "refusals": refusals(days, None)})
}

/// The refusals of one quota, or of all.
fn refusals(days: &[v1::DayUsage], quota: Option<&str>) -> u64 {
    let counts = days.iter().flat_map(|day| &day.refusals).filter(|one| quota.is_none_or(|quota| one.quota == quota));
    counts.map(|one| one.count).fold(0, u64::saturating_add)
}
