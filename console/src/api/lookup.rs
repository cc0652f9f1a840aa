//! Finding single records in the ledger's paginated lists.

use assent_sdk::{Client, v1};

use super::error::ApiError;
use crate::app::deadline;

/// A page of one record that starts at `name`. Lists begin after a name, so this uses the text that sorts just before it.
fn page_at(tenant: &str, name: &str) -> v1::ListRequest {
    let mut after = name.to_owned();
    if let Some(previous) = after.pop().and_then(|last| ('\0'..last).next_back()) {
        after.extend([previous, char::MAX]);
    }
    v1::ListRequest { tenant: tenant.to_owned(), after, limit: 1, ..Default::default() }
}

/// An approval, with its arguments if its call has not started and the client may read them.
pub async fn approval(client: &Client, tenant: &str, id: &str) -> Result<v1::ApprovalInfo, ApiError> {
    let page = client.approvals(page_at(tenant, id), deadline()).await?;
    page.approvals.into_iter().find(|approval| approval.approval_id == id).ok_or_else(|| {
        ApiError::not_found(format!("tenant {tenant} has no such request, or it ended some time ago; look in Activity"))
    })
}

/// A run, unless the ledger no longer keeps its state.
pub async fn run(client: &Client, tenant: &str, id: &str) -> Result<Option<v1::RunInfo>, ApiError> {
    Ok(client.runs(page_at(tenant, id), deadline()).await?.runs.into_iter().find(|run| run.run_id == id))
}
