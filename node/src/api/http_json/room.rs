//! Memory for request bodies. A body is held until its response, so a tenant's backlog must leave room for other tenants' requests.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use assent_ledger::ids::TenantId;

/// Bytes of bodies that may be in memory at once.
const ROOM_BYTES: usize = 64 << 20;
/// The bytes that a request takes in addition to its body.
const REQUEST_BYTES: usize = 1 << 10;
/// A tenant gets more room while it holds at most this many times what stays free.
const HELD_PER_FREE: usize = 4;

/// A tenant, or `None` for all callers without a known credential.
type Owner = Option<TenantId>;

#[derive(Default)]
struct Held {
    total: usize,
    by_owner: HashMap<Owner, usize>,
}

/// The room of one listener; clones share it.
#[derive(Clone, Default)]
pub struct Room(Arc<Mutex<Held>>);

/// The room of one body, until it is dropped.
pub struct Reservation {
    room: Room,
    owner: Owner,
    bytes: usize,
}

impl Room {
    fn held(&self) -> MutexGuard<'_, Held> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reserves room for a body, unless there is none or its owner holds too much.
    pub fn reserve(&self, owner: Owner, body_bytes: usize) -> Option<Reservation> {
        let (mut held, bytes) = (self.held(), body_bytes + REQUEST_BYTES);
        let free = ROOM_BYTES.checked_sub(held.total + bytes)?;
        if held.by_owner.get(&owner).is_some_and(|own| *own > free * HELD_PER_FREE) {
            return None;
        }
        held.total += bytes;
        *held.by_owner.entry(owner.clone()).or_default() += bytes;
        Some(Reservation { room: self.clone(), owner, bytes })
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        let mut held = self.room.held();
        held.total -= self.bytes;
        match held.by_owner.get_mut(&self.owner) {
            Some(own) if *own > self.bytes => *own -= self.bytes,
            _ => drop(held.by_owner.remove(&self.owner)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_leaves_room_for_other_tenants() {
        let room = Room::default();
        let flood = |owner: Owner| -> Vec<Reservation> {
            std::iter::from_fn(|| room.reserve(owner.clone(), (1 << 20) - REQUEST_BYTES)).collect()
        };
        let floods = [flood(TenantId::new("acme").ok()), flood(None)];
        assert_eq!(floods.each_ref().map(Vec::len), [51, 10]);
        assert!(room.reserve(TenantId::new("quiet").ok(), 4 << 20).is_none());
        assert!(room.reserve(TenantId::new("quiet").ok(), 1 << 20).is_some());
        drop(floods);
        let held = room.held();
        assert!(held.total == 0 && held.by_owner.is_empty());
    }
}
