//! Reads a policy's history and its sources from a node.

use std::time::Duration;

use assent_calls::kind;
use assent_ledger::entry::EntryView;
use assent_ledger::ids::TenantId;
use assent_sdk::{Client, ClientError, Deadline, v1};
use futures::future::try_join_all;

use super::change::{Change, Version};
use super::fold::{KINDS, PolicyHistory};
use crate::diff::{FileDiff, diff};

/// The changes of a tenant's policy and of the operator's baseline, oldest first. `timeout` applies to each request.
///
/// The node scans the tenant's entries once for each type in [`KINDS`].
pub async fn read(client: &Client, tenant: &str, timeout: Duration) -> Result<Vec<Change>, ClientError> {
    let system = TenantId::system();
    let own = KINDS.into_iter().map(|kind| (tenant, kind)).filter(|_| tenant != system.as_str());
    let mut scans = Vec::new();
    for (tenant, kind) in
        own.chain([(system.as_str(), kind::BUNDLE_OFFERED), (system.as_str(), kind::BUNDLE_ACTIVATED)])
    {
        scans.push(records(client, tenant, kind, timeout));
    }
    let mut records: Vec<v1::EntryRecord> = try_join_all(scans).await?.into_iter().flatten().collect();
    records.sort_by_key(|record| record.seq);
    let (mut history, mut changes) = (PolicyHistory::default(), Vec::new());
    for record in &records {
        let malformed = |error| ClientError::Protocol(format!("entry {} is malformed: {error}", record.seq));
        changes.extend(history.apply(&EntryView::parse(&record.leaf).map_err(malformed)?));
    }
    Ok(changes)
}

async fn records(
    client: &Client,
    tenant: &str,
    kind: &str,
    timeout: Duration,
) -> Result<Vec<v1::EntryRecord>, ClientError> {
    let request = v1::EntriesRequest { tenant: tenant.to_owned(), r#type: kind.to_owned(), ..Default::default() };
    client.entries(request, Deadline::after(timeout)).await?.collect().await
}

/// A version's source, checked against its commitment; `None` if it was erased or the credential may not read it.
pub async fn source(
    client: &Client,
    tenant: &str,
    version: &Version,
    timeout: Duration,
) -> Result<Option<Vec<u8>>, ClientError> {
    let Some(commitment) = version.commitment else { return Ok(None) };
    match client.verified_payload((tenant, version.seq), &commitment, Deadline::after(timeout)).await {
        Err(ClientError::Refused { code, .. }) if code == "FORBIDDEN" => Ok(None),
        found => Ok(found?.map(|found| found.content)),
    }
}

/// The files that a change altered; `None` if one of its sources cannot be read.
pub async fn diff_of(
    client: &Client,
    change: &Change,
    timeout: Duration,
) -> Result<Option<Vec<FileDiff>>, ClientError> {
    let before = source_or_empty(client, &change.tenant, change.before.as_ref(), timeout).await?;
    let after = source_or_empty(client, &change.tenant, change.after.as_ref(), timeout).await?;
    Ok(before.zip(after).map(|(before, after)| diff(&before, &after)))
}

async fn source_or_empty(
    client: &Client,
    tenant: &str,
    version: Option<&Version>,
    timeout: Duration,
) -> Result<Option<Vec<u8>>, ClientError> {
    match version {
        Some(version) => source(client, tenant, version, timeout).await,
        None => Ok(Some(Vec::new())),
    }
}
