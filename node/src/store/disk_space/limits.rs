//! The parts of the disk reserve, as divisors of its size.

/// The file that holds space back from other programs.
pub(super) const HELD_PART: u64 = 4;
/// All tenants' shares together. Their token exchanges may use as much again.
pub(super) const SHARED_PART: u64 = 8;
/// With less free space, a leader proposes nothing.
pub(super) const LEADER_FLOOR_PART: u64 = 16;
/// With less free space, a follower appends nothing. Where disks are alike, the leader stops first.
pub(super) const FOLLOWER_FLOOR_PART: u64 = 32;
/// The ordinary entries that a follower still appends once it has less than half of the reserve.
pub(super) const CATCH_UP_PART: u64 = 32;
/// The smallest share, which fits a few commands however many tenants there are.
pub(super) const SHARE_BYTES_MIN: u64 = 16 << 10;

// The released file alone has space for all shares.
const _: () = assert!(2 * HELD_PART <= SHARED_PART && SHARED_PART <= LEADER_FLOOR_PART);
const _: () = assert!(LEADER_FLOOR_PART < FOLLOWER_FLOOR_PART);
