//! Reads that a caller can make long. They run in slices, off the runtime that serves Raft, and each slice waits for a slot.
//!
//! A read holds no slot between slices, so a slow reader blocks nobody, and dropping the read stops it after the current slice.
//! Reads of the archive have separate slots, so a slow bucket delays no read of the store.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use assent_kernel::command::Caller;
use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tonic::metadata::MetadataMap;

use super::{Api, auth};
use crate::consensus::outcome::ApiError;
use crate::store::cold::without_archive;

/// Entries or records that one slice reads.
pub(super) const SLICE_ROWS: usize = 256;
/// Slices that run concurrently for one credential.
const CREDENTIAL_SLOTS: usize = 1;
/// Slices that run concurrently for all credentials of one tenant.
const TENANT_SLOTS: usize = 2;
/// Slices that run concurrently on one node. Two tenants cannot take them all.
const NODE_SLOTS: usize = 5;
const _: () = assert!(CREDENTIAL_SLOTS < TENANT_SLOTS && 2 * TENANT_SLOTS < NODE_SLOTS);

/// A tenant, or one of its credentials by name.
type Owner = (TenantId, Option<String>);

/// Concurrency limits per credential, per tenant and per node.
pub(super) struct Slots {
    node: Arc<Semaphore>,
    owners: Mutex<HashMap<Owner, Weak<Semaphore>>>,
}

/// Permission to run one slice.
pub(super) struct Slot {
    _permits: Vec<OwnedSemaphorePermit>,
}

impl Default for Slots {
    fn default() -> Self {
        Slots { node: Arc::new(Semaphore::new(NODE_SLOTS)), owners: Mutex::default() }
    }
}

impl Slots {
    /// Waits for a slot. The narrowest limit comes first, so a tenant has at most `TENANT_SLOTS` places in the node's queue.
    pub(super) async fn acquire(&self, caller: &Caller) -> Result<Slot, ApiError> {
        let credential = self.semaphore((caller.tenant.clone(), Some(caller.credential.clone())), CREDENTIAL_SLOTS);
        let tenant = self.semaphore((caller.tenant.clone(), None), TENANT_SLOTS);
        let mut permits = Vec::with_capacity(3);
        for semaphore in [credential, tenant, self.node.clone()] {
            permits.push(semaphore.acquire_owned().await.map_err(|_| ApiError::stopping())?);
        }
        Ok(Slot { _permits: permits })
    }

    /// An owner's semaphore, which exists only while a slice holds it or waits for it.
    fn semaphore(&self, owner: Owner, slots: usize) -> Arc<Semaphore> {
        let mut owners = self.owners.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(semaphore) = owners.get(&owner).and_then(Weak::upgrade) {
            return semaphore;
        }
        if owners.len() == owners.capacity() {
            owners.retain(|_, semaphore| semaphore.strong_count() > 0);
        }
        let semaphore = Arc::new(Semaphore::new(slots));
        owners.insert(owner, Arc::downgrade(&semaphore));
        semaphore
    }
}

/// One authenticated read.
pub(super) struct Scan {
    pub(super) api: Arc<Api>,
    pub(super) caller: Caller,
    /// Hash of the caller's token.
    token: Hash,
    /// Whether the read fails when this node loses contact with the leader.
    needs_leader: bool,
}

impl Scan {
    /// A read of tenants' data, which a node that is cut off refuses.
    pub(super) async fn current(api: &Arc<Api>, metadata: &MetadataMap) -> Result<Self, ApiError> {
        let caller = api.current_reader(metadata).await?;
        Ok(Scan { api: api.clone(), caller, token: auth::token_hash_of(metadata)?, needs_leader: true })
    }

    /// A read that is served without a quorum too.
    pub(super) async fn local(api: &Arc<Api>, metadata: &MetadataMap) -> Result<Self, ApiError> {
        let caller = api.reader(metadata).await?;
        Ok(Scan { api: api.clone(), caller, token: auth::token_hash_of(metadata)?, needs_leader: false })
    }

    /// Repeats the checks that admitted the caller.
    pub(super) fn check_access(&self) -> Result<(), ApiError> {
        self.api.open()?;
        self.api.check_credential(&self.token)?;
        if self.needs_leader { self.api.check_leader_contact() } else { Ok(()) }
    }

    /// Runs a bounded piece of work on a blocking thread. If it needs the archive, it runs again in one of the archive's slots, so it must be
    /// safe to repeat.
    pub(super) async fn slice<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Api) -> Result<T, ApiError> + Clone + Send + 'static,
    ) -> Result<T, ApiError> {
        let attempt = work.clone();
        match self.state_slice(move |api| without_archive(|| attempt(api)).transpose()).await? {
            Some(result) => Ok(result),
            None => self.run(&self.api.archive_slots, work).await,
        }
    }

    /// Runs a bounded piece of work that never needs the archive, once.
    pub(super) async fn state_slice<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Api) -> Result<T, ApiError> + Send + 'static,
    ) -> Result<T, ApiError> {
        self.run(&self.api.scan_slots, work).await
    }

    async fn run<T: Send + 'static>(
        &self,
        slots: &Slots,
        work: impl FnOnce(&Api) -> Result<T, ApiError> + Send + 'static,
    ) -> Result<T, ApiError> {
        let slot = slots.acquire(&self.caller).await?;
        self.api.open()?;
        self.api.metrics.scan_slices.inc();
        let api = self.api.clone();
        let result = tokio::task::spawn_blocking(move || {
            // The thread holds the slot: callers that leave and return cannot pile up running slices.
            let _slot = slot;
            work(&api)
        });
        let result = result.await.map_err(|e| ApiError::internal(e.to_string()))?;
        // After the read, so that nothing recorded after a revocation is returned.
        self.check_access()?;
        result
    }

    /// Runs an asynchronous read of the archive.
    pub(super) async fn archive<T>(&self, read: impl Future<Output = Result<T, ApiError>>) -> Result<T, ApiError> {
        let _slot = self.api.archive_slots.acquire(&self.caller).await?;
        let result = read.await;
        self.check_access()?;
        result
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_kernel::command::Role;
    use futures::FutureExt;

    fn caller(tenant: &str, credential: &str) -> Caller {
        let tenant = TenantId::new(tenant).unwrap();
        Caller { tenant, subject: None, attested: false, role: Role::Agent, credential: credential.to_owned() }
    }

    #[test]
    fn no_credential_and_no_two_tenants_take_every_slot() {
        let slots = Slots::default();
        let take = |tenant, credential| slots.acquire(&caller(tenant, credential)).now_or_never().map(Result::unwrap);
        let first = take("acme", "a").unwrap();
        assert!(take("acme", "a").is_none());
        let _second = take("acme", "b").unwrap();
        assert!(take("acme", "c").is_none());
        let _others = [take("borealis", "a").unwrap(), take("borealis", "b").unwrap()];
        let _third = take("cobalt", "a").unwrap();
        assert!(take("delta", "a").is_none());
        drop(first);
        assert!(take("delta", "a").is_some());
    }
}
