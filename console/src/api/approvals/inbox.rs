//! The list of a tenant's approval requests, and which of them the person can answer.

use std::collections::BTreeMap;

use assent_bundles::summary::{self, Part};
use assent_calls::TextSearch;
use assent_sdk::{Client, v1};
use axum::extract::State;
use futures::{StreamExt, TryStreamExt, stream};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::gist::{self, Excerpt};
use super::policy::{self, Turn};
use super::request::{GRANTED, Overview, PENDING, status};
use super::{VOTERS, text_search};
use crate::api::error::ApiError;
use crate::api::extract::{ApiResult, Json, Query};
use crate::api::lookup;
use crate::app::{App, deadline};
use crate::limits::{INBOX_MAX, INBOX_PAGES_MAX, LIST_PAGE, READS_MAX};
use crate::session::Person;

#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Status {
    #[default]
    Pending,
    /// Granted, with a call that has not started.
    Approved,
    All,
}

#[derive(Deserialize)]
pub struct Filter {
    tenant: Option<String>,
    #[serde(default)]
    status: Status,
    /// `false` leaves out the arguments, which the ledger would record as read. The turns are then not the person's.
    preview: Option<bool>,
}

/// The text to find. It can be personal data, so it arrives in a body and never in an address.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Wanted {
    text: String,
}

#[derive(Serialize)]
pub struct Inbox {
    /// The requests that await the person, then other pending ones, each by their expiry; then the others, newest first.
    approvals: Vec<Row>,
    more: bool,
    now: String,
}

#[derive(Serialize)]
struct Row {
    #[serde(flatten)]
    overview: Overview,
    turn: Turn,
    gist: Vec<Excerpt>,
    summary: Option<Vec<Part>>,
}

type Request = v1::ApprovalInfo;
/// Tools' declarations, by environment and name.
type Tools = BTreeMap<(String, String), Value>;

pub async fn list(app: State<App>, person: Person, filter: Query<Filter>) -> ApiResult<Inbox> {
    search(app, person, filter, Json(Wanted::default())).await
}

pub async fn search(
    State(app): State<App>,
    person: Person,
    Query(filter): Query<Filter>,
    Json(wanted): Json<Wanted>,
) -> ApiResult<Inbox> {
    let (tenant, text) = (person.tenant_for(filter.tenant.as_deref())?, text_search(&wanted.text)?);
    let is_plain = filter.preview == Some(false);
    // Every credential of a tenant may read this list without arguments, so the monitor's view reveals nothing more.
    let monitored = match app.monitor().filter(|_| is_plain) {
        Some(monitor) => read(&monitor, &tenant, filter.status).await.ok(),
        None => None,
    };
    let (mut requests, more) = match monitored {
        Some(listing) => listing,
        None => read(&person.client, &tenant, filter.status).await?,
    };
    if is_plain {
        requests.iter_mut().for_each(policy::withhold);
    } else if let Ok(voter) = person.acting_as(&VOTERS) {
        add_parts(&person, &voter, (&tenant, filter.status), &mut requests).await?;
    }
    let tools = tools(&person, &tenant, &requests).await;
    let inbox = tokio::task::spawn_blocking(move || arrange(&tenant, requests, &tools, text.as_ref(), more)).await;
    inbox.map(Json).map_err(|error| ApiError::internal(format!("cannot list the requests: {error}")))
}

/// The requests with a status, and whether the ledger has more than were read.
async fn read(client: &Client, tenant: &str, wanted: Status) -> Result<(Vec<Request>, bool), ApiError> {
    let name = match wanted {
        Status::Pending => PENDING,
        Status::Approved => GRANTED,
        Status::All => "",
    };
    let is_wanted = |info: &v1::ApprovalInfo| match wanted {
        Status::Pending => status(info) == PENDING,
        Status::Approved => !info.start_by.is_empty(),
        Status::All => true,
    };
    let mut request =
        v1::ListRequest { tenant: tenant.to_owned(), status: name.to_owned(), limit: LIST_PAGE, ..Default::default() };
    let mut requests = Vec::new();
    for _ in 0..INBOX_PAGES_MAX {
        let page = client.approvals(request.clone(), deadline()).await?;
        requests.extend(page.approvals.into_iter().filter(is_wanted));
        request.after = page.next_after;
        if request.after.is_empty() {
            break;
        }
    }
    Ok((requests, !request.after.is_empty()))
}

/// Completes the voter's part in each request, where the listing lacks it.
async fn add_parts(
    person: &Person,
    voter: &Person,
    (tenant, wanted): (&str, Status),
    requests: &mut [Request],
) -> Result<(), ApiError> {
    if !lookup::knows_people(&voter.client).await? {
        // The voter's roles and the agent's owners are the same for all requests of one caller in one environment.
        let caller = |info: &Request| (info.environment.clone(), info.subject.clone(), info.on_behalf_of.clone());
        let samples: BTreeMap<_, _> = requests.iter().map(|info| (caller(info), info.approval_id.clone())).collect();
        let read = |(caller, id): (_, String)| async move {
            Ok::<_, ApiError>((caller, policy::read(voter, tenant, &id).await?))
        };
        let policies: BTreeMap<_, _> =
            stream::iter(samples).map(read).buffer_unordered(READS_MAX).try_collect().await?;
        for info in requests {
            let Some(policy) = policies.get(&caller(info)) else { continue };
            policy::derive_part(person, voter, info, policy);
        }
    } else if voter.role != person.role {
        let own = read(&voter.client, tenant, wanted).await?.0.into_iter();
        let mut own: BTreeMap<_, _> = own.map(|info| (info.approval_id.clone(), info)).collect();
        for info in requests {
            policy::copy_part(own.remove(&info.approval_id).unwrap_or_default(), info);
        }
    }
    Ok(())
}

fn tool_of(info: &Request) -> (String, String) {
    (info.environment.clone(), info.tool.clone())
}

/// The tools of the requests whose arguments the person reads. A failed read only leaves rows without their summary.
async fn tools(person: &Person, tenant: &str, requests: &[Request]) -> Tools {
    let readable = requests.iter().filter(|info| !info.inputs.is_empty());
    let samples: BTreeMap<_, _> = readable.map(|info| (tool_of(info), info.approval_id.clone())).collect();
    let read = |(tool, id): (_, String)| async move {
        let policy = policy::read(person, tenant, &id).await.unwrap_or_default();
        (tool, serde_json::from_str(&policy.tool).unwrap_or_default())
    };
    stream::iter(samples).map(read).buffer_unordered(READS_MAX).collect().await
}

/// A part's text without the quotes of its `Display`, which the page does not show.
fn as_shown(part: &Part) -> &str {
    match part {
        Part::Words(text) | Part::Value(text) | Part::Cut(text) | Part::Missing(text) => text,
        _ => "",
    }
}

fn arrange(tenant: &str, mut requests: Vec<Request>, tools: &Tools, text: Option<&TextSearch>, more: bool) -> Inbox {
    let summary_of = |info: &Request| tools.get(&tool_of(info)).and_then(|tool| summary::of(tool, &info.inputs));
    if let Some(text) = text {
        requests.retain(|info| {
            let line: String = summary_of(info).iter().flatten().map(as_shown).collect();
            let names = [&info.tool, &info.subject, &info.run_id, &info.end_user].into_iter().chain(&info.on_behalf_of);
            names.chain([&line]).map(String::as_bytes).chain([&info.inputs[..]]).any(|field| text.find(field).is_some())
        });
    }
    let rank = |info: &Request| (info.status != PENDING, Turn::of(info) != Turn::Mine);
    requests.sort_by(|a, b| {
        let by_expiry = a.expires.cmp(&b.expires);
        rank(a).cmp(&rank(b)).then(if a.status == PENDING { by_expiry } else { by_expiry.reverse() })
    });
    let more = more || requests.len() > INBOX_MAX;
    requests.truncate(INBOX_MAX);
    let gists = gist::of(&Vec::from_iter(requests.iter().map(|info| (info.tool.as_str(), &info.inputs[..]))));
    let row = |(info, gist): (Request, _)| {
        let summary = summary_of(&info);
        Row { turn: Turn::of(&info), overview: Overview::new(tenant, info), gist, summary }
    };
    Inbox { approvals: requests.into_iter().zip(gists).map(row).collect(), more, now: assent_time::now().to_string() }
}
