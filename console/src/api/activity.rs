//! Routes that search the index: calls, their counts, runs and timelines.

use assent_ledger::entry::EntryView;

use axum::Router;
use axum::routing::get;
use futures::{StreamExt, TryStreamExt};
use serde_json::{Value, json};

use super::error::ApiError;
use super::extract::{ApiResult, Json, Path};
use super::lookup;
use super::payloads::Access;
use super::search::Search;
use crate::app::{App, deadline};
use crate::index::Status;
use crate::index::limits::{ENTRY_READS, HOUR, LIST_ROWS, TIMELINE_ROWS, TOP_ROWS};
use crate::index::query::{RunFilter, Scope, TimelinePage};
use crate::session::Role;

const MODES: [&str; 4] = ["normal", "restricted", "quarantined", "closed"];

pub(super) fn routes() -> Router<App> {
    Router::new()
        .route("/api/index", get(async |search: Search| Json(status(&search))))
        .route("/api/calls", get(calls))
        .route("/api/calls/{seq}", get(call))
        .route("/api/activity/series", get(series))
        .route("/api/activity/top", get(top))
        .route("/api/rules", get(rules))
        .route("/api/runs", get(runs))
        .route("/api/runs/{id}/timeline", get(timeline))
}

/// The state of the index as it concerns the person.
pub(super) fn status(search: &Search) -> Status {
    search.app.followers().index.as_ref().map(|index| index.status(&search.scope)).unwrap_or_default()
}

async fn calls(search: Search) -> ApiResult<Value> {
    let (filter, before, limit) = (search.filter(None)?, search.position("before")?, search.limit(LIST_ROWS)?);
    search.run(move |index| index.calls(&filter, before, limit)).await.map(Json)
}

async fn call(search: Search, Path(seq): Path<u64>) -> ApiResult<Value> {
    let missing =
        || ApiError::not_found(format!("the index has no call at position {seq}; use `assent calls` for older calls"));
    let call = search.run(move |index| index.call(seq)).await?.ok_or_else(missing)?;
    let reads = futures::stream::iter(call.entries.clone()).map(|seq| entry(&search, &call.tenant, seq));
    let entries: Vec<Option<Value>> = reads.buffered(ENTRY_READS).try_collect().await?;
    let entries: Vec<_> = entries.into_iter().flatten().collect();
    let own_vote = match search.person.role == Role::Approver && !call.votes.is_empty() {
        true => call.vote_of(&lookup::own_subjects(&search.person, &call.tenant).await?),
        false => None,
    };
    Ok(Json(json!({"call": call.to_json(), "entries": entries, "access": own_vote.map(Access::of_vote)})))
}

/// An entry, read with the person's own credential; `None` if the node has not applied it yet.
async fn entry(search: &Search, tenant: &str, seq: u64) -> Result<Option<Value>, ApiError> {
    let record = search.person.client.reader(tenant, deadline()).starting_at(seq).first().await?;
    let Some(record) = record.filter(|record| record.seq == seq) else { return Ok(None) };
    let malformed = |error: &dyn std::fmt::Display| ApiError::internal(format!("entry {seq} is malformed: {error}"));
    let entry = EntryView::parse(&record.leaf).map_err(|error| malformed(&error))?;
    let body: Value = serde_json::from_str(entry.body).map_err(|error| malformed(&error))?;
    let payloads = entry.payloads().map(|payload| {
        let commitment = payload.commitment.to_string();
        json!({"role": payload.role, "commitment": commitment, "content_type": payload.content_type, "length": payload.length})
    });
    Ok(Some(json!({
        "seq": seq,
        "time": entry.time.to_string(),
        "type": entry.kind,
        "actor": entry.actor,
        "body": body,
        "payloads": payloads.collect::<Vec<_>>(),
    })))
}

async fn series(search: Search) -> ApiResult<Value> {
    let filter = search.filter(Some(HOUR))?;
    search.run(move |index| index.series(&filter)).await.map(Json)
}

async fn top(search: Search) -> ApiResult<Value> {
    let (filter, limit) = (search.filter(Some(HOUR))?, search.limit(TOP_ROWS)?);
    search.run(move |index| index.top(&filter, limit)).await.map(Json)
}

async fn rules(search: Search) -> ApiResult<Value> {
    let filter = search.filter(None)?;
    search.run(move |index| index.rules(&filter)).await.map(Json)
}

async fn runs(search: Search) -> ApiResult<Value> {
    let filter = RunFilter {
        agent: search.text("agent"),
        mode: search.text("mode"),
        prefix: search.text("q").unwrap_or_default(),
    };
    if filter.mode.as_deref().is_some_and(|mode| !MODES.contains(&mode)) {
        return Err(ApiError::bad_request(format!("invalid mode: give one of {}", MODES.join(", "))));
    }
    let (before, limit) = (search.position("before")?, search.limit(LIST_ROWS)?);
    search.run(move |index| index.runs(&filter, before, limit)).await.map(Json)
}

async fn timeline(mut search: Search, Path(id): Path<String>) -> ApiResult<Value> {
    search.scope = Scope::Tenant(search.person.tenant_for(search.text("tenant").as_deref())?);
    let page = match (search.position("after")?, search.position("before")?, search.text("latest")) {
        (Some(_), Some(_), _) => return Err(ApiError::bad_request("give either after or before")),
        (Some(after), ..) => TimelinePage::From(after.saturating_add(1)),
        (_, Some(before), _) => TimelinePage::Before(before),
        (.., Some(_)) => TimelinePage::Before(u64::MAX),
        (None, None, None) => TimelinePage::From(0),
    };
    let limit = search.limit(TIMELINE_ROWS)?;
    // The pages mark the ids "." and "..", which browsers would resolve, with a tilde.
    let id = id.strip_prefix('~').unwrap_or(&id).to_owned();
    let timeline = search.run(move |index| index.timeline(&id, page, limit)).await?;
    let missing = "the index has no such run; check the id and the tenant, or use `assent calls --run` for older runs";
    timeline.map(Json).ok_or_else(|| ApiError::not_found(missing))
}
