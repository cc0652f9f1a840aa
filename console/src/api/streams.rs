//! Limits on the number of open event streams, so that one credential or tenant cannot use them all.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use crate::index::limits::{CREDENTIAL_STREAMS_MAX, STREAMS_MAX, TENANT_STREAMS_MAX};

/// The credential of an open stream. Dropping the last reference frees the stream's place.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Owner {
    pub(super) tenant: Option<String>,
    pub(super) credential: String,
}

/// The open event streams.
#[derive(Debug, Default)]
pub(crate) struct Streams(Mutex<Vec<Weak<Owner>>>);

impl Streams {
    fn open(&self) -> MutexGuard<'_, Vec<Weak<Owner>>> {
        let mut open = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        open.retain(|stream| stream.strong_count() > 0);
        open
    }

    pub(crate) fn count(&self) -> usize {
        self.open().len()
    }

    /// A place for one more stream, unless a limit is reached.
    pub(super) fn admit(&self, owner: Owner) -> Option<Arc<Owner>> {
        let mut open = self.open();
        let of_tenant: Vec<_> =
            open.iter().filter_map(Weak::upgrade).filter(|other| other.tenant == owner.tenant).collect();
        let own = of_tenant.iter().filter(|other| other.credential == owner.credential).count();
        if open.len() >= STREAMS_MAX || of_tenant.len() >= TENANT_STREAMS_MAX || own >= CREDENTIAL_STREAMS_MAX {
            return None;
        }
        let owner = Arc::new(owner);
        open.push(Arc::downgrade(&owner));
        Some(owner)
    }
}
