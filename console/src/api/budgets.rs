//! The active bundles, and the limits of a run's budgets in them. Only tenant admins and auditors may read bundles.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use assent_bundles::history;
use assent_kernel::bundle::{Budget, compile_named};
use assent_kernel::charge::{Period, Scope};
use assent_ledger::hash::Hash;
use assent_sdk::{Client, ClientError, v1};
use serde_json::{Value, json};

use super::policy::history::Histories;
use crate::app::deadline;
use crate::limits::{BUDGETS_WAIT, BUNDLES_CACHED_MAX, LEDGER_TIMEOUT, LIST_PAGE};
use crate::session::{Person, Role};

/// The budgets of each bundle. The Run page polls, and each read of a bundle is recorded and needs a compilation.
static CACHE: Mutex<BTreeMap<Hash, Arc<[Budget]>>> = Mutex::new(BTreeMap::new());

/// The budgets that span a whole run of this subject. A name with different limits in several environments is left out.
pub async fn limits(
    person: &Person,
    histories: &Histories,
    tenant: &str,
    subject: &str,
) -> Result<Vec<Value>, ClientError> {
    if !matches!(person.role, Role::TenantAdmin | Role::Auditor) {
        return Ok(Vec::new());
    }
    let mut limits = BTreeMap::new();
    for hash in active_hashes(&person.client, tenant).await? {
        let applies = |budget: &&Budget| {
            budget.scope == Scope::Run && matches!(budget.period, Period::Run | Period::Ever) && budget.charges(subject)
        };
        for budget in budgets(&person.client, histories, tenant, hash).await?.iter().filter(applies) {
            let limit = limits.entry(budget.id.to_string()).or_insert(Some(budget.limit));
            *limit = limit.filter(|limit| *limit == budget.limit);
        }
    }
    Ok(limits.into_iter().filter_map(|(name, limit)| Some(json!({"name": name, "limit": limit?}))).collect())
}

/// The hashes and sources of all active bundles; `None` if the person cannot read one of them now.
pub async fn active_sources(
    person: &Person,
    histories: &Histories,
    tenant: &str,
) -> Result<Option<Vec<(Hash, Vec<u8>)>>, ClientError> {
    if !matches!(person.role, Role::TenantAdmin | Role::Auditor) {
        return Ok(None);
    }
    let mut sources = Vec::new();
    for hash in active_hashes(&person.client, tenant).await? {
        sources.push(source(&person.client, histories, tenant, hash).await?.map(|source| (hash, source)));
    }
    Ok(sources.into_iter().collect())
}

async fn active_hashes(client: &Client, tenant: &str) -> Result<BTreeSet<Hash>, ClientError> {
    let request = v1::ListRequest { tenant: tenant.to_owned(), limit: LIST_PAGE, ..Default::default() };
    let active = client.active_bundles(request, deadline()).await?.bundles;
    Ok(active.iter().filter_map(|active| active.bundle_hash.as_ref().try_into().map(Hash).ok()).collect())
}

async fn budgets(
    client: &Client,
    histories: &Histories,
    tenant: &str,
    hash: Hash,
) -> Result<Arc<[Budget]>, ClientError> {
    let cache = || CACHE.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = cache().get(&hash) {
        return Ok(known.clone());
    }
    let Some(source) = source(client, histories, tenant, hash).await? else { return Ok(Arc::default()) };
    let compile = move || Some(Arc::from(compile_named(&hash, &source).ok()?.budgets()));
    let budgets: Arc<[Budget]> = tokio::task::spawn_blocking(compile).await.ok().flatten().unwrap_or_default();
    let mut cache = cache();
    if cache.len() >= BUNDLES_CACHED_MAX {
        cache.clear();
    }
    cache.insert(hash, budgets.clone());
    Ok(budgets)
}

/// A bundle's source, unless it is erased or its history is still being read. The page does not wait for that, and asks again.
async fn source(
    client: &Client,
    histories: &Histories,
    tenant: &str,
    hash: Hash,
) -> Result<Option<Vec<u8>>, ClientError> {
    let Ok(changes) = tokio::time::timeout(BUDGETS_WAIT, histories.read(client, tenant)).await else { return Ok(None) };
    let (changes, name) = (changes?, hash.to_string());
    let own = changes.iter().filter(|change| change.tenant == tenant).filter_map(|change| change.after.as_ref());
    match own.rev().find(|version| version.hash == name) {
        Some(version) => history::source(client, tenant, version, LEDGER_TIMEOUT).await,
        None => Ok(None),
    }
}
