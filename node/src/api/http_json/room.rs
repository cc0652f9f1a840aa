//! Memory for request bodies. A body is held until its response, so a tenant's backlog must leave room for other tenants' requests.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use assent_kernel::command::Role;
use assent_kernel::state::keys::CredentialRecord;
use assent_ledger::ids::TenantId;

/// Bytes of bodies that may be in memory at once.
const ROOM_BYTES: usize = 64 << 20;
/// The bytes that a request takes in addition to its body.
const REQUEST_BYTES: usize = 1 << 10;
/// A tenant gets more room while it holds at most this many times what stays free.
const HELD_PER_FREE: usize = 4;

/// A tenant and whether the caller administers it, or `None` for all callers without a known credential.
type Owner = Option<(TenantId, bool)>;

/// Administrators are apart from their agents, whose flood they must be able to stop. A revoked credential counts as unknown.
pub fn owner(credential: Option<CredentialRecord>) -> Owner {
    let known = credential.filter(|credential| !credential.revoked)?;
    Some((known.tenant, matches!(known.role, Role::TenantAdmin | Role::Operator)))
}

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
        let mut reservation = Reservation { room: self.clone(), owner, bytes: 0 };
        reservation.grow_to(body_bytes).then_some(reservation)
    }
}

impl Reservation {
    /// Extends the room to a body of this length, on the terms of [`Room::reserve`]. Returns whether the body fits.
    pub fn grow_to(&mut self, body_bytes: usize) -> bool {
        let more = (body_bytes + REQUEST_BYTES).saturating_sub(self.bytes);
        if more == 0 {
            return true;
        }
        let mut held = self.room.held();
        let Some(free) = ROOM_BYTES.checked_sub(held.total + more) else { return false };
        if held.by_owner.get(&self.owner).is_some_and(|own| own - self.bytes > free * HELD_PER_FREE) {
            return false;
        }
        held.total += more;
        *held.by_owner.entry(self.owner.clone()).or_default() += more;
        self.bytes += more;
        true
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

    fn caller(tenant: &str, role: Role, revoked: bool) -> Owner {
        let (tenant, name) = (TenantId::new(tenant).ok()?, "name".to_owned());
        owner(Some(CredentialRecord { tenant, name, role, subject: None, revoked }))
    }

    fn agent(tenant: &str) -> Owner {
        caller(tenant, Role::Agent, false)
    }

    #[test]
    fn a_flood_of_agents_leaves_room_for_their_administrator() {
        let room = Room::default();
        let _flood: Vec<_> = std::iter::from_fn(|| room.reserve(agent("acme"), 1 << 10)).collect();
        assert!(room.reserve(caller("acme", Role::TenantAdmin, false), 1 << 10).is_some());
        assert_eq!(caller("acme", Role::TenantAdmin, true), None);
    }

    #[test]
    fn a_flood_leaves_room_for_other_tenants() {
        let room = Room::default();
        let flood = |owner: Owner| -> Vec<Reservation> {
            std::iter::from_fn(|| room.reserve(owner.clone(), (1 << 20) - REQUEST_BYTES)).collect()
        };
        let floods = [flood(agent("acme")), flood(None)];
        assert_eq!(floods.each_ref().map(Vec::len), [51, 10]);
        assert!(room.reserve(agent("quiet"), 4 << 20).is_none());
        assert!(room.reserve(agent("quiet"), 1 << 20).is_some());
        drop(floods);
        let held = room.held();
        assert!(held.total == 0 && held.by_owner.is_empty());
    }
}
