//! Policy histories, cached per chain so that a request scans only the entries since the previous one.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use assent_bundles::history::{Change, ChangeKind, KINDS, PolicyHistory};
use assent_ledger::entry::EntryView;
use assent_ledger::hash::{Hash, leaf_hash};
use assent_ledger::ids::TenantId;
use assent_sdk::{Client, ClientError, v1};
use futures::future::try_join_all;

use crate::app::deadline;
use crate::limits::HISTORIES_MAX;

/// The history in one tenant's chain, or in the system's.
#[derive(Clone, Default)]
struct Chain {
    fold: PolicyHistory,
    changes: Vec<Change>,
    /// The position and hash of the newest entry that was scanned.
    last: Option<(u64, Hash)>,
}

/// The cache. It holds nothing from payloads.
#[derive(Default)]
pub struct Histories(Mutex<BTreeMap<String, Arc<tokio::sync::Mutex<Chain>>>>);

impl Histories {
    /// The changes of a tenant's policy and of the baseline, oldest first. The ledger checks the client's access every time.
    pub async fn read(&self, client: &Client, tenant: &str) -> Result<Vec<Change>, ClientError> {
        let system = TenantId::system();
        let mut changes = self.chain(client, tenant).await?;
        if tenant != system.as_str() {
            changes.extend(self.chain(client, system.as_str()).await?);
        }
        changes.sort_by_key(|change| change.seq);
        Ok(changes)
    }

    async fn chain(&self, client: &Client, tenant: &str) -> Result<Vec<Change>, ClientError> {
        let chain = {
            let mut chains = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            if chains.len() >= HISTORIES_MAX && !chains.contains_key(tenant) {
                chains.pop_last();
            }
            chains.entry(tenant.to_owned()).or_default().clone()
        };
        // A task, so that a long first scan completes even if the browser gives up and retries.
        let (client, tenant) = (client.clone(), tenant.to_owned());
        let scan = tokio::spawn(async move {
            let mut chain = chain.lock().await;
            chain.extend(&client, &tenant).await.map(|()| chain.changes.clone())
        });
        scan.await.map_err(|error| ClientError::Config(error.to_string()))?
    }
}

impl Chain {
    /// Adds the changes up to the chain's newest entry.
    async fn extend(&mut self, client: &Client, tenant: &str) -> Result<(), ClientError> {
        let request = v1::NewestEntriesRequest { tenant: tenant.to_owned(), limit: 1, ..Default::default() };
        let Some(newest) = client.newest_entries(request, deadline()).await?.next().await? else {
            *self = Chain::default();
            return Ok(());
        };
        // After a restore from an older copy, the ledger is shorter or has other entries.
        if let Some((seq, hash)) = self.last
            && (seq > newest.seq || client.leaf_hashes(seq, 1, deadline()).await? != [hash])
        {
            *self = Chain::default();
        }
        let from_seq = self.last.as_ref().map_or(0, |(seq, _)| seq + 1);
        if from_seq > newest.seq {
            return Ok(());
        }
        let scans = KINDS.map(|kind| {
            let request = v1::EntriesRequest {
                from_seq,
                tenant: tenant.to_owned(),
                r#type: kind.to_owned(),
                ..Default::default()
            };
            records(client, request)
        });
        let mut records: Vec<_> = try_join_all(scans).await?.into_iter().flatten().collect();
        records.retain(|record| record.seq <= newest.seq);
        records.sort_by_key(|record| record.seq);
        let entries: Result<Vec<_>, _> = records.iter().map(|record| EntryView::parse(&record.leaf)).collect();
        let entries = entries.map_err(|error| ClientError::Protocol(format!("an entry is malformed: {error}")))?;
        self.changes.extend(entries.iter().filter_map(|entry| self.fold.apply(entry)));
        self.last = Some((newest.seq, leaf_hash(&newest.leaf)));
        Ok(())
    }
}

async fn records(client: &Client, request: v1::EntriesRequest) -> Result<Vec<v1::EntryRecord>, ClientError> {
    let (mut entries, mut records) = (client.entries(request, deadline()).await?, Vec::new());
    while let Some(record) = entries.next().await? {
        records.push(record);
    }
    Ok(records)
}

/// The newest change of one kind in an environment.
pub fn newest<'a>(changes: &'a [Change], kind: ChangeKind, environment: &str) -> Option<&'a Change> {
    changes.iter().rev().find(|change| change.kind == kind && change.applies_to(environment))
}
