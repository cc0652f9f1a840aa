//! This node's in-flight requests, so that `Status` can report PENDING instead of UNKNOWN.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use assent_kernel::command::{Command, RequestId};
use assent_ledger::ids::TenantId;

/// Whose request it is, and its id.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RequestKey {
    /// The id. It comes first, for it tells most keys apart.
    pub id: RequestId,
    /// The caller's tenant.
    pub tenant: TenantId,
    /// As of [`Command::principal`].
    pub principal: String,
}

impl RequestKey {
    /// The key of a command.
    pub fn of(command: &Command) -> Self {
        RequestKey { tenant: command.caller.tenant.clone(), principal: command.principal(), id: command.request_id }
    }
}

/// The set of in-flight requests; bounded by the batcher's queue and batches.
#[derive(Clone, Default)]
pub struct InFlightRequests {
    // The same request may be in flight several times.
    counts: Arc<Mutex<BTreeMap<RequestKey, usize>>>,
}

impl InFlightRequests {
    fn counts(&self) -> MutexGuard<'_, BTreeMap<RequestKey, usize>> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Marks a request as in flight until the guard is dropped.
    pub fn enter(&self, key: RequestKey) -> InFlightGuard {
        *self.counts().entry(key.clone()).or_default() += 1;
        InFlightGuard { set: self.clone(), key }
    }

    /// Whether a request is in flight.
    pub fn contains(&self, key: &RequestKey) -> bool {
        self.counts().contains_key(key)
    }

    /// The number of distinct in-flight requests.
    pub fn len(&self) -> usize {
        self.counts().len()
    }

    /// Whether no request is in flight.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// Guard that keeps a request marked as in flight.
pub struct InFlightGuard {
    set: InFlightRequests,
    key: RequestKey,
}

/// Former name of [`InFlightRequests`].
pub type UnderWay = InFlightRequests;
/// Former name of [`InFlightGuard`].
pub type Mark = InFlightGuard;

impl Drop for InFlightGuard {
    fn drop(&mut self) {
        let mut counts = self.set.counts();
        if let Some(count) = counts.get_mut(&self.key) {
            *count -= 1;
            if *count == 0 {
                counts.remove(&self.key);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_under_way_until_its_last_mark_goes() {
        let set = InFlightRequests::default();
        let key = RequestKey {
            tenant: TenantId::new("acme").unwrap(),
            principal: "subject:a".to_owned(),
            id: RequestId::new(1, [0; 10]),
        };
        let (one, two) = (set.enter(key.clone()), set.enter(key.clone()));
        assert_eq!(set.len(), 1);
        drop(one);
        assert!(set.contains(&key));
        drop(two);
        assert!(!set.contains(&key) && set.is_empty());
    }
}
