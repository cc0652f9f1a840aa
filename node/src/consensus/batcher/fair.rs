//! Start-time fair queuing: lanes with waiting items are served equal cost, each in its own order, and none can fill the queue.
//!
//! An item's turn is the turn of its lane's previous item plus that item's cost, or the current turn if that is later. An item that gets the
//! current turn in an empty lane is *quiet*: its lane has not used its share, and it goes before all lanes with a backlog.

use std::collections::{BTreeMap, HashMap};
use std::hash::Hash;

use super::limits::COMMAND_COST;

/// A lane gets more room while it holds at most this many times what is free: alone, four fifths of the queue.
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

    /// The work that this takes, in bytes.
    pub fn cost(self) -> usize {
        self.bytes + self.commands * COMMAND_COST
    }
}

#[derive(Clone, Copy, Default)]
struct Lane {
    held: Size,
    next_turn: u64,
}

/// An item's place in the order of service.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    turn: u64,
    is_backlog: bool,
    arrival: u64,
}

pub struct FairQueue<K, T> {
    items: BTreeMap<Place, (K, Size, T)>,
    /// At least the lanes that have items or whose next turn has not come.
    lanes: HashMap<K, Lane>,
    room: Size,
    held: Size,
    turn: u64,
    arrivals: u64,
}

impl<K: Clone + Eq + Hash, T> FairQueue<K, T> {
    pub fn new(room: Size) -> Self {
        let (items, lanes, held) = Default::default();
        FairQueue { items, lanes, room, held, turn: 0, arrivals: 0 }
    }

    /// Takes an item if its lane has room for it.
    pub fn push(&mut self, key: K, size: Size, item: T) -> bool {
        let (lane, free) = (self.lanes.get(&key).copied().unwrap_or_default(), self.room.minus(self.held));
        let [commands, bytes] = [free.commands, free.bytes].map(|free| free.saturating_mul(HELD_PER_FREE));
        if !size.fits(free) || !lane.held.fits(Size { commands, bytes }) {
            return false;
        }
        if self.lanes.len() == self.lanes.capacity() {
            self.lanes.retain(|_, lane| lane.next_turn > self.turn);
        }
        let turn = lane.next_turn.max(self.turn);
        self.lanes.insert(key.clone(), Lane { held: lane.held.plus(size), next_turn: turn + size.cost() as u64 });
        self.held = self.held.plus(size);
        self.arrivals += 1;
        self.items.insert(Place { turn, is_backlog: turn > self.turn, arrival: self.arrivals }, (key, size, item));
        true
    }

    /// All that waits.
    pub fn held(&self) -> Size {
        self.held
    }

    /// The item whose turn it is, if the caller wants it, given its size and whether it is quiet.
    pub fn pop_if(&mut self, wanted: impl FnOnce(Size, bool) -> bool) -> Option<(Size, T)> {
        let next = self.items.first_entry().filter(|next| wanted(next.get().1, !next.key().is_backlog))?;
        let (place, (key, size, item)) = next.remove_entry();
        self.turn = place.turn;
        self.held = self.held.minus(size);
        if self.items.is_empty() {
            // Service that no other lane waited for is not held against a lane.
            self.lanes.clear();
        } else if let Some(lane) = self.lanes.get_mut(&key) {
            lane.held = lane.held.minus(size);
        }
        Some((size, item))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    type Queue = FairQueue<usize, (usize, usize)>;

    const FLOOD: usize = 0;
    const OTHER: usize = 9_999;

    fn queue() -> Queue {
        FairQueue::new(Size { commands: 1000, bytes: 1 << 20 })
    }

    /// How many of `count` commands the queue takes.
    fn offer(queue: &mut Queue, lane: usize, count: usize, bytes: usize) -> usize {
        (0..count).filter(|n| queue.push(lane, Size { commands: 1, bytes }, (lane, *n))).count()
    }

    fn take(queue: &mut Queue, count: usize) -> Vec<(usize, usize)> {
        (0..count).filter_map(|_| Some(queue.pop_if(|_, _| true)?.1)).collect()
    }

    #[test]
    fn a_flood_leaves_room_and_every_other_turn_to_a_neighbour() {
        let mut queue = queue();
        assert_eq!(offer(&mut queue, FLOOD, 5000, 100), 801);
        take(&mut queue, 10);
        assert_eq!(offer(&mut queue, OTHER, 2, 100), 2);
        assert_eq!(take(&mut queue, 5), [(OTHER, 0), (FLOOD, 10), (OTHER, 1), (FLOOD, 11), (FLOOD, 12)]);
        assert_eq!(take(&mut queue, 5000).len(), 788);
        assert!(queue.lanes.is_empty() && queue.held().fits(Size::default()));
    }

    #[test]
    fn turns_go_by_bytes_plus_a_fixed_cost() {
        let mut queue = queue();
        assert_eq!(offer(&mut queue, FLOOD, 500, 9 * COMMAND_COST), 23);
        offer(&mut queue, OTHER, 500, 0);
        assert_eq!(take(&mut queue, 110).iter().filter(|(lane, _)| *lane == FLOOD).count(), 10);
    }

    #[test]
    fn a_quiet_lane_goes_before_any_number_of_floods_but_only_once_per_share() {
        let mut queue = queue();
        for lane in 0..200 {
            assert_eq!(offer(&mut queue, lane, 4, 0), 4);
        }
        take(&mut queue, 201);
        offer(&mut queue, OTHER, 1, COMMAND_COST);
        assert_eq!(queue.pop_if(|_, is_quiet| is_quiet).unwrap().1, (OTHER, 0));
        offer(&mut queue, OTHER, 1, 0);
        assert_eq!(take(&mut queue, 1000).iter().position(|(lane, _)| *lane == OTHER), Some(599));
    }
}
