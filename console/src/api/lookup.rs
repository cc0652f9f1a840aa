//! Finding single records in the ledger's paginated lists.

use assent_sdk::{Client, v1};

use super::error::ApiError;
use crate::app::deadline;
use crate::session::Person;

const PEOPLE_FROM_KERNEL: u32 = 13;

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

/// Whether the kernel version in force links subjects to people, and tells a caller whether it can vote.
pub async fn knows_people(client: &Client) -> Result<bool, ApiError> {
    Ok(client.cluster_info(deadline()).await?.kernel_version >= PEOPLE_FROM_KERNEL)
}

/// A subject's record, from that version on.
pub async fn person(client: &Client, tenant: &str, subject: &str) -> Result<Option<v1::PersonInfo>, ApiError> {
    let request =
        v1::ListRequest { tenant: tenant.to_owned(), subject: subject.to_owned(), limit: 1, ..Default::default() };
    Ok(client.people(request, deadline()).await?.people.into_iter().find(|person| person.subject == subject))
}

/// The subjects under which a voter may have voted: the credential's own, and those linked to it.
pub async fn own_subjects(voter: &Person, tenant: &str) -> Result<Vec<String>, ApiError> {
    let Some(subject) = voter.subject.clone() else { return Ok(Vec::new()) };
    let known = if knows_people(&voter.client).await? { person(&voter.client, tenant, &subject).await? } else { None };
    Ok(known.into_iter().flat_map(|person| person.linked).chain([subject]).collect())
}
