//! A tenant's application events and counts of refused requests, read from the ledger with the person's credential.

use assent_calls::{TextSearch, kind};
use assent_ledger::entry::EntryView;
use assent_sdk::v1;
use axum::Router;
use axum::routing::get;
use serde::Deserialize;
use serde_json::{Value, json};

use super::error::ApiError;
use super::extract::{ApiResult, Json, Query};
use crate::app::{App, deadline};
use crate::limits::{ENTRY_PAGES_MAX, LIST_PAGE};
use crate::session::{Person, Role};

/// The roles that may list them.
pub const READERS: [Role; 4] = [Role::TenantAdmin, Role::Auditor, Role::Monitor, Role::Operator];

pub fn routes() -> Router<App> {
    Router::new().route("/api/entries", get(list))
}

#[derive(Deserialize)]
struct EntriesQuery {
    tenant: Option<String>,
    /// Lists refusals instead of application events.
    #[serde(default)]
    refused: bool,
    /// Text in the permanent fields.
    q: Option<String>,
    #[serde(default)]
    before: u64,
    limit: Option<u32>,
}

/// Newest first. A search examines a bounded number of entries, so a short page need not be the last.
async fn list(person: Person, Query(query): Query<EntriesQuery>) -> ApiResult<Value> {
    let tenant = person.tenant_for(query.tenant.as_deref())?;
    person.require(&READERS)?;
    let text = query.q.filter(|text| !text.trim().is_empty());
    let search = text.map(|text| TextSearch::new(&[text.trim()])).transpose();
    let search = search.map_err(|error| ApiError::bad_request(error.to_string()))?;
    let limit = query.limit.unwrap_or(LIST_PAGE).clamp(1, LIST_PAGE);
    let mut request = v1::NewestEntriesRequest {
        tenant,
        r#type: if query.refused { kind::REQUESTS_REFUSED } else { kind::APPLICATION_EVENT }.to_owned(),
        before_seq: query.before,
        limit: if search.is_some() { LIST_PAGE } else { limit }.into(),
        ..Default::default()
    };
    let mut rows = Vec::new();
    for _ in 0..ENTRY_PAGES_MAX {
        let page = person.client.newest_entries_page(request.clone(), deadline()).await?;
        for entry in page.entries.iter().filter_map(|record| EntryView::parse(&record.leaf).ok()) {
            if rows.len() == limit as usize {
                return Ok(Json(json!({"entries": rows, "next": entry.seq.0 + 1})));
            }
            let body: Value = serde_json::from_str(entry.body).unwrap_or_default();
            let mut texts = body.as_object().into_iter().flatten().filter_map(|(_, field)| field.as_str());
            if search.as_ref().is_none_or(|search| texts.any(|text| search.find(text.as_bytes()).is_some())) {
                rows.push(row(&entry, &body));
            }
        }
        request.before_seq = page.next_before_seq;
        if request.before_seq == 0 || rows.len() == limit as usize {
            break;
        }
    }
    Ok(Json(json!({"entries": rows, "next": Some(request.before_seq).filter(|seq| *seq > 0)})))
}

fn row(entry: &EntryView<'_>, body: &Value) -> Value {
    let payloads =
        entry.payloads().map(|payload| json!({"role": payload.role, "commitment": payload.commitment.to_string()}));
    json!({
        "seq": entry.seq.0, "recorded": entry.time.to_string(), "recorder": entry.actor, "body": body,
        "payloads": Vec::from_iter(payloads),
    })
}
