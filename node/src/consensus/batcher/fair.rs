//! Fair queueing by tenant: tenants that wait are served equally many bytes, each in its own order, and none can fill the queue.
//!
//! Self-clocked: an item's turn is its tenant's last turn, or the one being served if that is later, plus its bytes.

use std::collections::{BTreeMap, HashMap};

use assent_ledger::ids::TenantId;

/// A tenant gets more room while it holds at most this many times what is free: alone, four fifths of the queue.
const HELD_PER_FREE: usize = 4;

/// Room in the queue.
#[derive(Clone, Copy, Default)]
pub struct Size {
    pub commands: usize,
    pub bytes: usize,
}

impl Size {
    pub fn plus(self, other: Size) -> Size {
        Size { commands: self.commands + other.commands, bytes: self.bytes + other.bytes }
    }

    fn minus(self, other: Size) -> Size {
        Size { commands: self.commands - other.commands, bytes: self.bytes - other.bytes }
    }

    pub fn fits(self, room: Size) -> bool {
        self.commands <= room.commands && self.bytes <= room.bytes
    }
}

#[derive(Clone, Copy, Default)]
struct Lane {
    held: Size,
    last_turn: u64,
}

pub struct FairQueue<T> {
    /// By turn, then by arrival.
    items: BTreeMap<(u64, u64), (TenantId, Size, T)>,
    /// Of tenants that wait.
    lanes: HashMap<TenantId, Lane>,
    room: Size,
    held: Size,
    served_turn: u64,
    arrivals: u64,
}

impl<T> FairQueue<T> {
    pub fn new(room: Size) -> Self {
        let (items, lanes, held) = Default::default();
        FairQueue { items, lanes, room, held, served_turn: 0, arrivals: 0 }
    }

    /// Takes an item if its tenant has room for it.
    pub fn push(&mut self, tenant: &TenantId, size: Size, item: T) -> bool {
        let (lane, free) = (self.lanes.get(tenant).copied().unwrap_or_default(), self.room.minus(self.held));
        let [commands, bytes] = [free.commands, free.bytes].map(|free| free.saturating_mul(HELD_PER_FREE));
        if !size.fits(free) || !lane.held.fits(Size { commands, bytes }) {
            return false;
        }
        let last_turn = lane.last_turn.max(self.served_turn) + size.bytes as u64;
        self.lanes.insert(tenant.clone(), Lane { held: lane.held.plus(size), last_turn });
        self.held = self.held.plus(size);
        self.arrivals += 1;
        self.items.insert((last_turn, self.arrivals), (tenant.clone(), size, item));
        true
    }

    /// All that waits.
    pub fn held(&self) -> Size {
        self.held
    }

    /// The item whose turn it is, if the caller wants one of its size.
    pub fn pop_if(&mut self, wanted: impl FnOnce(Size) -> bool) -> Option<(Size, T)> {
        let next = self.items.first_entry().filter(|next| wanted(next.get().1))?;
        let ((turn, _), (tenant, size, item)) = next.remove_entry();
        self.served_turn = turn;
        self.held = self.held.minus(size);
        match self.lanes.get_mut(&tenant) {
            Some(lane) if lane.last_turn > turn => lane.held = lane.held.minus(size),
            _ => drop(self.lanes.remove(&tenant)),
        }
        Some((size, item))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn queue() -> FairQueue<(&'static str, usize)> {
        FairQueue::new(Size { commands: 1000, bytes: 1 << 20 })
    }

    /// How many of `count` commands the queue takes.
    fn offer(queue: &mut FairQueue<(&str, usize)>, name: &'static str, count: usize, bytes: usize) -> usize {
        let tenant = TenantId::new(name).unwrap();
        (0..count).filter(|n| queue.push(&tenant, Size { commands: 1, bytes }, (name, *n))).count()
    }

    fn take<T>(queue: &mut FairQueue<T>, count: usize) -> Vec<T> {
        (0..count).filter_map(|_| Some(queue.pop_if(|_| true)?.1)).collect()
    }

    #[test]
    fn a_flood_leaves_room_and_every_other_turn_to_a_neighbour() {
        let mut queue = queue();
        assert_eq!(offer(&mut queue, "flood", 5000, 100), 801);
        take(&mut queue, 10);
        assert_eq!(offer(&mut queue, "quiet", 2, 100), 2);
        assert_eq!(take(&mut queue, 5), [("flood", 10), ("quiet", 0), ("flood", 11), ("quiet", 1), ("flood", 12)]);
        assert_eq!(take(&mut queue, 5000).len(), 788);
        assert!(queue.lanes.is_empty() && queue.held().fits(Size::default()));
    }

    #[test]
    fn long_commands_get_no_more_bytes_than_short_ones() {
        let mut queue = queue();
        assert_eq!(offer(&mut queue, "long", 500, 10_000), 84);
        offer(&mut queue, "short", 500, 100);
        assert_eq!(take(&mut queue, 303).iter().filter(|(name, _)| *name == "long").count(), 3);
    }
}
