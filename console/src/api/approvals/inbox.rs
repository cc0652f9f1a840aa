//! The list of a tenant's approval requests.

use assent_sdk::{Client, v1};
use axum::extract::State;
use serde::{Deserialize, Serialize};

use super::request::{GRANTED, PENDING, Summary};
use crate::api::error::ApiError;
use crate::api::extract::{ApiResult, Json, Query};
use crate::app::{App, deadline};
use crate::limits::{INBOX_MAX, INBOX_PAGES_MAX, LIST_PAGE};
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
    /// `false` leaves out the arguments, which the ledger would record as read.
    preview: Option<bool>,
}

#[derive(Serialize)]
pub struct Inbox {
    /// Pending requests by their expiry, then the others, newest first.
    approvals: Vec<Summary>,
    more: bool,
    now: String,
}

pub async fn list(State(app): State<App>, person: Person, Query(filter): Query<Filter>) -> ApiResult<Inbox> {
    let tenant = person.tenant_for(filter.tenant.as_deref())?;
    // Every credential of a tenant may read this list without arguments, so the monitor's view reveals nothing more.
    if let Some(monitor) = app.monitor().filter(|_| filter.preview == Some(false))
        && let Ok(inbox) = read(&monitor, &tenant, filter.status).await
    {
        return Ok(Json(inbox));
    }
    read(&person.client, &tenant, filter.status).await.map(Json)
}

async fn read(client: &Client, tenant: &str, wanted: Status) -> Result<Inbox, ApiError> {
    let status = match wanted {
        Status::Pending => PENDING,
        Status::Approved => GRANTED,
        Status::All => "",
    };
    let (name, status) = (tenant.to_owned(), status.to_owned());
    let mut request = v1::ListRequest { tenant: name, status, limit: LIST_PAGE, ..Default::default() };
    let mut approvals = Vec::new();
    for _ in 0..INBOX_PAGES_MAX {
        let page = client.approvals(request.clone(), deadline()).await?;
        approvals.extend(page.approvals.into_iter().map(|info| Summary::new(tenant, info)));
        request.after = page.next_after;
        if request.after.is_empty() {
            break;
        }
    }
    approvals.retain(|approval| match wanted {
        Status::Pending => approval.status == PENDING,
        Status::Approved => approval.start_by.is_some(),
        Status::All => true,
    });
    approvals.sort_by(|a, b| match (a.status == PENDING, b.status == PENDING) {
        (true, true) => a.expires.cmp(&b.expires),
        (false, false) => b.expires.cmp(&a.expires),
        (a, b) => b.cmp(&a),
    });
    let more = approvals.len() > INBOX_MAX || !request.after.is_empty();
    approvals.truncate(INBOX_MAX);
    Ok(Inbox { approvals, more, now: assent_time::now().to_string() })
}
