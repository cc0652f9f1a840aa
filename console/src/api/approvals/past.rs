//! The history of calls that waited for approval. The index supplies the calls; their arguments are read from the ledger for each request, with
//! the person's own credential, so that an erased payload is neither shown nor found.

use std::time::Instant;

use assent_calls::TextSearch;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{gist, text_search};
use crate::api::error::ApiError;
use crate::api::extract::{ApiResult, Json};
use crate::api::search::Search;
use crate::app::deadline;
use crate::index::limits::LIST_ROWS;
use crate::index::query::Scope;
use crate::index::{CallRow, Verdict};
use crate::limits::{HISTORY_BATCH, HISTORY_SCAN_TIME};
use crate::session::Role;

/// The conditions that are personal data, and so never appear in an address.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Wanted {
    /// Part of a voter's subject.
    approver: String,
    /// Whether the person must have voted.
    mine: bool,
    /// Text in the arguments.
    text: String,
    /// Whether the rows need no arguments. The ledger records every read of a payload.
    without_arguments: bool,
}

/// A call with the arguments that ran or would have run, unless they are erased or the person may not read them.
type Found = (CallRow, Option<Vec<u8>>);

pub async fn list(mut search: Search, Json(wanted): Json<Wanted>) -> ApiResult<Value> {
    let tenant = search.person.tenant_for(search.text("tenant").as_deref())?;
    search.scope = Scope::Tenant(tenant.clone());
    let (text, reads) = (text_search(&wanted.text)?, matches!(search.person.role, Role::TenantAdmin | Role::Auditor));
    let reads = reads && (text.is_some() || !wanted.without_arguments);
    if text.is_some() {
        search.person.require(&[Role::TenantAdmin, Role::Auditor])?;
    }
    let mut filter = search.filter(None)?;
    filter.verdict = Some(Verdict::Escalate);
    let (limit, mut next) = (search.limit(LIST_ROWS)?, search.position("before")?);
    let own = search.person.acting_as(&super::VOTERS).ok().and_then(|voter| voter.subject);
    let part = wanted.approver.trim().to_lowercase();
    let is_wanted = |call: &CallRow| {
        let voters = || call.votes.iter().map(|vote| &vote.by);
        call.approval.is_some()
            && (!wanted.mine || voters().any(|by| Some(by) == own.as_ref()))
            && (part.is_empty() || voters().any(|by| by.to_lowercase().contains(&part)))
    };
    let (mut found, started) = (Vec::new(), Instant::now());
    loop {
        // A batch is no larger than a page, so that few payloads are read without being shown.
        let (filter, size) = (filter.clone(), if text.is_some() { HISTORY_BATCH } else { limit });
        let (mut calls, rest) = search.run(move |index| index.call_rows(&filter, next, size)).await?;
        calls.retain(is_wanted);
        found.extend(match reads {
            true => with_arguments(&search, &tenant, calls, text.clone()).await?,
            false => calls.into_iter().map(|call| (call, None)).collect(),
        });
        next = rest;
        if found.len() >= limit || next.is_none() || started.elapsed() > HISTORY_SCAN_TIME {
            break;
        }
    }
    if found.len() > limit {
        found.truncate(limit);
        next = found.last().map(|(call, _)| call.seq);
    }
    Ok(Json(json!({"calls": describe(&found, reads), "next": next})))
}

/// Reads the calls' arguments. With a text, it keeps the calls that have the text in the agent's or in an approver's version.
async fn with_arguments(
    search: &Search,
    tenant: &str,
    calls: Vec<CallRow>,
    text: Option<TextSearch>,
) -> Result<Vec<Found>, ApiError> {
    let commitments: Vec<_> = calls.iter().flat_map(|call| &call.arguments).map(|it| it.commitment).collect();
    let mut payloads = search.person.client.verified_payloads(tenant, &commitments, deadline()).await?.into_iter();
    let select = move |call: CallRow| {
        let mut versions: Vec<_> = payloads.by_ref().take(call.arguments.len()).collect();
        let has_text = |text: &TextSearch| versions.iter().flatten().any(|it| text.find(&it.content).is_some());
        let is_match = text.as_ref().is_none_or(has_text);
        is_match.then(|| (call, versions.pop().flatten().map(|latest| latest.content.to_vec())))
    };
    let selected = tokio::task::spawn_blocking(move || calls.into_iter().filter_map(select).collect());
    selected.await.map_err(|error| ApiError::internal(format!("the search failed: {error}")))
}

fn describe(found: &[Found], reads: bool) -> Vec<Value> {
    let calls: Vec<_> = found.iter().map(|(call, text)| (call.tool(), text.as_deref().unwrap_or_default())).collect();
    let row = |((call, arguments), gist): (&Found, _)| json!({"call": call.to_json(), "votes": call.votes, "gist": gist, "erased": reads && arguments.is_none()});
    found.iter().zip(gist::of(&calls)).map(row).collect()
}
