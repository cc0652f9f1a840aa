//! The history of calls that waited for approval. The index supplies the calls; their arguments are read from the ledger for each request, with
//! the person's own credential, so that an erased payload is neither shown nor found.

use std::collections::BTreeSet;
use std::time::Instant;

use assent_calls::TextSearch;
use assent_sdk::v1;
use futures::{StreamExt, TryStreamExt, stream};
use serde::Deserialize;
use serde_json::{Value, json};

use super::policy::READERS;
use super::{VOTERS, gist, text_search};
use crate::api::error::ApiError;
use crate::api::extract::{ApiResult, Json};
use crate::api::lookup;
use crate::api::payloads::{self, Access, Availability, Payload};
use crate::api::search::Search;
use crate::app::deadline;
use crate::index::limits::LIST_ROWS;
use crate::index::query::Scope;
use crate::index::{CallRow, Verdict};
use crate::limits::{HISTORY_BATCH, HISTORY_SCAN_TIME, READS_MAX};
use crate::session::{Person, Role};

/// The conditions that are personal data, and so never appear in an address.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Wanted {
    /// Part of a voter's subject or display name, or of a subject that is linked to theirs.
    approver: String,
    /// Whether the person must have voted.
    mine: bool,
    /// Text in the arguments.
    text: String,
    /// Whether the rows need no arguments. The ledger records every read of a payload.
    without_arguments: bool,
}

/// A call with the arguments that ran or would have run, if they were read.
type Found = (CallRow, Option<Payload>);

pub async fn list(mut search: Search, Json(wanted): Json<Wanted>) -> ApiResult<Value> {
    let tenant = search.person.tenant_for(search.text("tenant").as_deref())?;
    search.scope = Scope::Tenant(tenant.clone());
    let text = text_search(&wanted.text)?;
    let reads = READERS.contains(&search.person.role) && (text.is_some() || !wanted.without_arguments);
    if text.is_some() {
        search.person.require(&READERS)?;
    }
    let mut filter = search.filter(None)?;
    filter.verdict = Some(Verdict::Escalate);
    let (limit, mut next) = (search.limit(LIST_ROWS)?, search.position("before")?);
    let own = match search.person.acting_as(&VOTERS) {
        Ok(voter) => lookup::own_subjects(&voter, &tenant).await?,
        Err(_) => Vec::new(),
    };
    let part = wanted.approver.trim().to_lowercase();
    let named = subjects_known_as(&search.person, &tenant, &part).await?;
    let is_wanted = |call: &CallRow| {
        call.approval.is_some()
            && (!wanted.mine || call.vote_of(&own).is_some())
            && (part.is_empty() || call.votes.iter().any(|vote| has_part(&vote.by, &part) || named.contains(&vote.by)))
    };
    let (mut found, started) = (Vec::new(), Instant::now());
    loop {
        // A batch is no larger than a page, so that few payloads are read without being shown.
        let (filter, size) = (filter.clone(), if text.is_some() { HISTORY_BATCH } else { limit });
        let (mut calls, rest) = search.run(move |index| index.call_rows(&filter, next, size)).await?;
        calls.retain(is_wanted);
        found.extend(match reads {
            true => with_arguments(&search.person, (&tenant, &own), calls, text.clone()).await?,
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
    Ok(Json(json!({"calls": describe(&found), "next": next})))
}

fn has_part(name: &str, part: &str) -> bool {
    name.to_lowercase().contains(part)
}

/// The subjects whose display name or linked subjects contain a text in lower case. The index has no names, because they can be erased.
async fn subjects_known_as(person: &Person, tenant: &str, part: &str) -> Result<BTreeSet<String>, ApiError> {
    if part.is_empty() || !READERS.contains(&person.role) || !lookup::knows_people(&person.client).await? {
        return Ok(BTreeSet::new());
    }
    let (request, until) = (v1::ListRequest { tenant: tenant.to_owned(), ..Default::default() }, deadline());
    let is_match =
        |known: &v1::PersonInfo| known.linked.iter().chain([&known.display_name]).any(|name| has_part(name, part));
    let people = person.client.all_people(request, || until).await?;
    Ok(people.into_iter().filter(is_match).map(|known| known.subject).collect())
}

/// Reads the calls' arguments. With a text, it keeps the calls that have the text in the agent's or in an approver's version.
async fn with_arguments(
    person: &Person,
    (tenant, own): (&str, &[String]),
    calls: Vec<CallRow>,
    text: Option<TextSearch>,
) -> Result<Vec<Found>, ApiError> {
    let mut payloads = match person.role {
        Role::Approver => read_own(person, tenant, own, &calls).await?.into_iter(),
        _ => read_all(person, tenant, &calls).await?.into_iter(),
    };
    let select = move |call: CallRow| {
        let mut versions: Vec<_> = payloads.by_ref().take(call.arguments.len()).collect();
        let mut texts = versions.iter().filter_map(|version| version.text.as_ref());
        let is_match = text.as_ref().is_none_or(|text| texts.any(|it| text.find(it.as_bytes()).is_some()));
        is_match.then(|| (call, versions.pop()))
    };
    let selected = tokio::task::spawn_blocking(move || calls.into_iter().filter_map(select).collect());
    selected.await.map_err(|error| ApiError::internal(format!("the search failed: {error}")))
}

/// Each version of each call's arguments, in one batch.
async fn read_all(person: &Person, tenant: &str, calls: &[CallRow]) -> Result<Vec<Payload>, ApiError> {
    let commitments: Vec<_> = calls.iter().flat_map(|call| &call.arguments).map(|it| it.commitment).collect();
    let found = person.client.verified_payloads(tenant, &commitments, deadline()).await?.into_iter();
    Ok(found.map(|found| found.map_or(Payload::absent(Availability::Erased), |it| Payload::of(&it.content))).collect())
}

/// The same for an approver, who reads only the calls with a vote by one of the subjects in `own`.
async fn read_own(person: &Person, tenant: &str, own: &[String], calls: &[CallRow]) -> Result<Vec<Payload>, ApiError> {
    let places =
        calls.iter().flat_map(|call| call.arguments.iter().map(|it| ((it.seq, it.commitment), call.vote_of(own))));
    let places: Vec<_> = places.collect();
    let read = |(place, vote): (_, Option<u64>)| async move {
        match vote {
            Some(vote) => payloads::read(person, tenant.to_owned(), place, Access::of_vote(vote)).await,
            None => Ok(Payload::absent(Availability::Forbidden)),
        }
    };
    stream::iter(places).map(read).buffered(READS_MAX).try_collect().await
}

fn describe(found: &[Found]) -> Vec<Value> {
    let calls = found.iter().map(|(call, arguments)| {
        (call.tool(), arguments.as_ref().and_then(|it| it.text.as_deref()).unwrap_or_default().as_bytes())
    });
    let row = |((call, arguments), gist): (&Found, _)| {
        let is_erased = arguments.as_ref().is_some_and(|it| it.state == Availability::Erased);
        json!({"call": call.to_json(), "votes": call.votes, "gist": gist, "erased": is_erased})
    };
    found.iter().zip(gist::of(&Vec::from_iter(calls))).map(row).collect()
}
