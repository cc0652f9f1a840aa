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
    let baseline = [kind::BUNDLE_OFFERED, kind::BUNDLE_ACTIVATED].map(|kind| (system.as_str(), kind));
    let readers =
        own.chain(baseline).map(|(tenant, kind)| client.reader(tenant, Deadline::after(timeout)).of_kind(kind));
    let scans: Vec<_> = readers.map(|reader| async move { reader.entries().await?.collect().await }).collect();
    let mut records: Vec<v1::EntryRecord> = try_join_all(scans).await?.into_iter().flatten().collect();
    records.sort_by_key(|record| record.seq);
    let (mut history, mut changes) = (PolicyHistory::default(), Vec::new());
    for record in &records {
        let malformed = |error| ClientError::Protocol(format!("entry {} is malformed: {error}", record.seq));
        changes.extend(history.apply(&EntryView::parse(&record.leaf).map_err(malformed)?));
    }
    Ok(changes)
}

/// A version's source, checked against its commitment; `None` if it was erased or the credential may not read it.
pub async fn source(
    client: &Client,
    tenant: &str,
    version: &Version,
    timeout: Duration,
) -> Result<Option<Vec<u8>>, ClientError> {
    let Some(commitment) = version.commitment else { return Ok(None) };
    if !client.permissions(Deadline::after(timeout)).await?.reads_all_payloads(tenant) {
        return Ok(None);
    }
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
    let mut sources = Vec::new();
    for version in [&change.before, &change.after] {
        sources.push(match version {
            Some(version) => source(client, &change.tenant, version, timeout).await?,
            None => Some(Vec::new()),
        });
    }
    Ok(if let [Some(before), Some(after)] = sources.as_slice() { Some(diff(before, after)) } else { None })
}
