//! Policy histories, cached per chain so that a request scans only the entries that neither the cache nor the index covers.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};

use assent_bundles::history::{Change, ChangeKind, KINDS, PolicyHistory};
use assent_ledger::entry::EntryView;
use assent_ledger::hash::{Hash, leaf_hash};
use assent_ledger::ids::TenantId;
use assent_sdk::{Client, ClientError, TenantReader, v1};
use futures::future::try_join_all;

use crate::app::{App, deadline};
use crate::index::query::{PolicyEntries, Scope};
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
pub struct Histories {
    app: App,
    chains: Mutex<BTreeMap<String, Arc<tokio::sync::Mutex<Chain>>>>,
}

impl Histories {
    pub fn new(app: App) -> Histories {
        Histories { app, chains: Mutex::default() }
    }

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
            let mut chains = self.chains.lock().unwrap_or_else(PoisonError::into_inner);
            if chains.len() >= HISTORIES_MAX && !chains.contains_key(tenant) {
                chains.pop_last();
            }
            chains.entry(tenant.to_owned()).or_default().clone()
        };
        // A task, so that a long first scan completes even if the browser gives up and retries.
        let (app, client, tenant) = (self.app.clone(), client.clone(), tenant.to_owned());
        let scan = tokio::spawn(async move {
            let mut chain = chain.lock().await;
            chain.extend(&app, &client, &tenant).await.map(|()| chain.changes.clone())
        });
        scan.await.map_err(|error| ClientError::Config(error.to_string()))?
    }
}

impl Chain {
    /// Adds the changes up to the chain's newest entry.
    async fn extend(&mut self, app: &App, client: &Client, tenant: &str) -> Result<(), ClientError> {
        let entries = client.reader(tenant, deadline());
        let Some(newest) = entries.newest(0).await? else {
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
        let end = newest.seq + 1;
        let mut records = match indexed(app, client, tenant, from_seq).await {
            None => scan(&entries, from_seq..end).await?,
            Some(PolicyEntries { first, last, positions }) => {
                let mut records = scan(&entries, from_seq..first.min(end)).await?;
                for seq in positions.into_iter().filter(|seq| *seq < end) {
                    records.extend(entries.starting_at(seq).newest(seq + 1).await?);
                }
                records.extend(scan(&entries, last.seq + 1..end).await?);
                records
            }
        };
        records.sort_by_key(|record| record.seq);
        let entries: Result<Vec<_>, _> = records.iter().map(|record| EntryView::parse(&record.leaf)).collect();
        let entries = entries.map_err(|error| ClientError::Protocol(format!("an entry is malformed: {error}")))?;
        self.changes.extend(entries.iter().filter_map(|entry| self.fold.apply(entry)));
        self.last = Some((newest.seq, leaf_hash(&newest.leaf)));
        Ok(())
    }
}

/// The positions that the index knows, unless it is absent or describes a history that the ledger no longer has.
async fn indexed(app: &App, client: &Client, tenant: &str, from: u64) -> Option<PolicyEntries> {
    let (index, scope) = (app.followers().index.as_ref()?, Scope::Tenant(tenant.to_owned()));
    let entries = index.query(scope, move |index| index.policy_entries(from)).await.ok()??;
    let hashes = client.leaf_hashes(entries.last.seq, 1, deadline()).await.ok()?;
    (hashes.first()?.to_string() == entries.last.hash).then_some(entries)
}

/// The policy entries in a range. The node reads the range once for each type.
async fn scan(entries: &TenantReader, range: Range<u64>) -> Result<Vec<v1::EntryRecord>, ClientError> {
    if range.is_empty() {
        return Ok(Vec::new());
    }
    let entries = &entries.starting_at(range.start);
    let list = |kind| async move { entries.of_kind(kind).newest_first(range.end).await?.collect().await };
    Ok(try_join_all(KINDS.map(list)).await?.concat())
}

/// The newest change of one kind in an environment.
pub fn newest<'a>(changes: &'a [Change], kind: ChangeKind, environment: &str) -> Option<&'a Change> {
    changes.iter().rev().find(|change| change.kind == kind && change.applies_to(environment))
}
