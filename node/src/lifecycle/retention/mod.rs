//! The leader's retention work: it records ended classes, flags held objects, closes idle runs and removes the state of off-boarded tenants.
//!
//! All progress is in the ledger, so a new leader continues after a crash. The kernel checks each proposal again when it applies it.

pub(crate) mod bucket;
mod expiry;
pub(crate) mod flags;
mod idle;
mod limits;
mod proposal;
mod sweep;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use assent_kernel::limits::DAY_MICROS;
use assent_kernel::state::keys::RetentionPolicyRecord;
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::ids::{TenantId, Time};

use crate::consensus::leadership::Leadership;
use crate::consensus::proposer::Proposer;
use crate::seal::lineage::Lineages;
use crate::seal::uploader::ArchiveAccess;
use crate::store::Store;
use crate::store::anchor::AnchorTarget;
use crate::support::shutdown::Shutdown;
use limits::{IDLE_SEARCH_SECONDS_MAX, PAUSE, PAUSE_PER_TENANT, RETRY};

/// The handles of the retention work.
pub(crate) struct Retention {
    pub store: Arc<Store>,
    pub leadership: Arc<Leadership>,
    pub proposer: Proposer,
    pub anchor: AnchorTarget,
    pub lineages: Lineages,
    pub archive: Arc<ArchiveAccess>,
    pub shutdown: Shutdown,
}

/// Runs until the node stops. The loops are separate, so that an unreachable bucket delays only expiry and flags.
pub(crate) async fn run(task: Arc<Retention>) {
    task.shutdown
        .cancels(futures::future::join4(expire(&task), flags::maintain(&task), close_idle(&task), sweep(&task)))
        .await;
}

async fn expire(task: &Arc<Retention>) {
    let mut failures: BTreeMap<TenantId, (Instant, String)> = BTreeMap::new();
    loop {
        let mut tenants = policies(task).await;
        tenants.retain(|_, policy| policy.destroy_expired);
        failures.retain(|tenant, _| tenants.contains_key(tenant));
        for tenant in tenants.keys() {
            if failures.get(tenant).is_some_and(|(since, _)| since.elapsed() < RETRY) {
                continue;
            }
            let is_known = failures.remove(tenant).is_some();
            if let Err(error) = expiry::record_due(task, tenant).await {
                if !is_known {
                    tracing::warn!(%tenant, %error, "expiry is postponed");
                }
                failures.insert(tenant.clone(), (Instant::now(), error.to_string()));
            }
        }
        let is_late =
            !tenants.is_empty() && task.proposer.now().0.saturating_sub(task.proposer.confirmed().0) > DAY_MICROS;
        let late = is_late.then_some("the time is not confirmed; see docs/operating/clocks.md");
        let cause = failures.values().next().map(|(_, error)| error.as_str()).or(late);
        let trouble = cause.map(|cause| format!("expired payloads are being kept: {cause}"));
        task.archive.set_expiry_trouble(trouble);
        pause(tenants.len()).await;
    }
}

async fn close_idle(task: &Arc<Retention>) {
    let mut searched: BTreeMap<TenantId, (u32, Time)> = BTreeMap::new();
    loop {
        let tenants = policies(task).await;
        searched.retain(|tenant, (seconds, time)| {
            let interval = u64::from(IDLE_SEARCH_SECONDS_MAX.min(*seconds / 10)) * 1_000_000;
            tenants.get(tenant).is_some_and(|policy| policy.close_idle_seconds == *seconds)
                && task.proposer.now().0.saturating_sub(time.0) < interval
        });
        for (tenant, policy) in &tenants {
            let (seconds, now) = (policy.close_idle_seconds, task.proposer.now());
            if seconds == 0 || searched.contains_key(tenant) {
                continue;
            }
            searched.insert(tenant.clone(), (seconds, now));
            let cutoff = Time(now.0.saturating_sub(u64::from(seconds) * 1_000_000));
            if let Err(error) = idle::close_all(task, tenant, cutoff).await {
                tracing::info!(%tenant, %error, "closing idle runs is postponed");
            }
        }
        pause(tenants.len()).await;
    }
}

async fn sweep(task: &Arc<Retention>) {
    let mut cursors: BTreeMap<TenantId, sweep::Cursor> = BTreeMap::new();
    loop {
        let tenants = records(task, StateKey::Offboarded).await;
        let mut previous = std::mem::take(&mut cursors);
        for (tenant, record) in &tenants {
            if matches!(&**record, Record::Offboarded(known) if !known.swept) {
                match sweep::advance(task, tenant, previous.remove(tenant).unwrap_or_default()).await {
                    Ok(cursor) => {
                        cursors.insert(tenant.clone(), cursor);
                    }
                    Err(error) => {
                        tracing::info!(%tenant, %error, "removing an off-boarded tenant's state is postponed")
                    }
                }
            }
        }
        pause(tenants.len()).await;
    }
}

async fn policies(task: &Arc<Retention>) -> BTreeMap<TenantId, RetentionPolicyRecord> {
    let policy = |(tenant, record): (TenantId, Arc<Record>)| match &*record {
        Record::RetentionPolicy(policy) => Some((tenant, policy.clone())),
        _ => None,
    };
    records(task, StateKey::RetentionPolicy).await.into_iter().filter_map(policy).collect()
}

/// The tenants that have a record of this kind; none unless this node leads.
async fn records(task: &Arc<Retention>, kind: fn(TenantId) -> StateKey) -> Vec<(TenantId, Arc<Record>)> {
    if !task.leadership.may_write() {
        return Vec::new();
    }
    let list = move |task: &Retention, system: &TenantId| {
        let mut found = Vec::new();
        task.store.view().scan(&[kind(system.clone()).number()], &mut |key, record| {
            found.extend(key.tenant().map(|tenant| (tenant.clone(), record.clone())));
            true
        });
        Ok(found)
    };
    proposal::read(task, &TenantId::system(), list).await.unwrap_or_default()
}

async fn pause(tenants: usize) {
    tokio::time::sleep(PAUSE.max(PAUSE_PER_TENANT * tenants as u32)).await;
}
