//! Listing, engaging and releasing kill switches.

use assent_sdk::{Client, v1};
use axum::Router;
use axum::routing::get;
use serde::Deserialize;
use serde_json::{Value, json};

use super::error::ApiError;
use super::extract::{ApiResult, Json, Query, TenantQuery};
use crate::app::{App, deadline};
use crate::limits::LIST_PAGE;
use crate::session::{Person, Role};

pub fn routes() -> Router<App> {
    Router::new().route("/api/kill-switches", get(list).post(set))
}

#[derive(Deserialize)]
struct Change {
    tenant: Option<String>,
    target: String,
    #[serde(default)]
    name: String,
    engaged: bool,
    #[serde(default)]
    reason: String,
}

async fn list(person: Person, Query(query): Query<TenantQuery>) -> ApiResult<Value> {
    let switches = all(&person.client, person.tenant_for(query.tenant.as_deref())?).await?;
    Ok(Json(json!({"switches": switches.iter().map(describe).collect::<Vec<_>>()})))
}

async fn set(person: Person, Query(query): Query<TenantQuery>, Json(change): Json<Change>) -> ApiResult<Value> {
    let Change { tenant, target, name, engaged, reason } = change;
    let tenant = person.tenant_for(tenant.or(query.tenant).as_deref())?;
    let justification = reason.into_bytes().into();
    let request = v1::SetKillSwitchRequest { tenant, target, name, engaged, justification, ..Default::default() };
    let actor = person.acting_as(&[Role::TenantAdmin, Role::Operator])?;
    Ok(Json(json!({"seq": actor.client.set_kill_switch(request, deadline()).await?.first_seq})))
}

/// Every kill switch of a tenant that was ever set.
pub async fn all(client: &Client, tenant: String) -> Result<Vec<v1::KillSwitchInfo>, ApiError> {
    let (mut switches, deadline) = (Vec::new(), deadline());
    let mut request = v1::ListRequest { tenant, limit: LIST_PAGE, ..Default::default() };
    loop {
        let page = client.kill_switches(request.clone(), deadline).await?;
        switches.extend(page.switches);
        if page.next_after.is_empty() {
            return Ok(switches);
        }
        request.after = page.next_after;
    }
}

/// A kill switch for a page.
pub fn describe(switch: &v1::KillSwitchInfo) -> Value {
    json!({"target": switch.target, "name": switch.name, "engaged": switch.engaged, "changed": switch.changed})
}
