//! The part of the disk reserve that protective commands and seals may use, and each tenant's share of it.

use std::collections::BTreeMap;
use std::sync::PoisonError;
use std::sync::atomic::Ordering;

use assent_ledger::ids::TenantId;

use super::Room;
use super::limits::{CATCH_UP_PART, FOLLOWER_FLOOR_PART, LEADER_FLOOR_PART, SHARE_BYTES_MIN, SHARED_PART};

/// A kind of command that may use the reserve.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Claim {
    Agent,
    Protective,
    AdminExchange,
    KillSwitch,
}

impl Claim {
    /// The part of a share that it may fill, as a divisor. Lesser commands leave space for a kill switch.
    const fn part(self) -> u64 {
        match self {
            Claim::Agent => 4,
            Claim::Protective => 2,
            Claim::AdminExchange | Claim::KillSwitch => 1,
        }
    }
}

/// The tenants' use of the reserve since this node's disk became full.
pub(super) struct Shares {
    share_bytes: u64,
    /// Token exchanges have a second share, so that routine renewals leave the first to the commands that they are for.
    used: BTreeMap<(TenantId, bool), u64>,
}

impl Shares {
    fn new(reserve_bytes: u64, count: u64) -> Self {
        Shares { share_bytes: (reserve_bytes / SHARED_PART / count.max(1)).max(SHARE_BYTES_MIN), used: BTreeMap::new() }
    }

    fn take(&mut self, tenant: &TenantId, claim: Claim, bytes: u64) -> bool {
        let used = self.used.entry((tenant.clone(), claim == Claim::AdminExchange)).or_default();
        let fits = used.saturating_add(bytes) <= self.share_bytes / claim.part();
        if fits {
            *used += bytes;
        }
        fits
    }
}

impl Room {
    /// Whether a leader may still use the reserve.
    pub(crate) fn has_reserve(&self) -> bool {
        self.free_bytes() >= self.reserve_bytes / LEADER_FLOOR_PART
    }

    /// Whether a follower may still use the reserve.
    pub(crate) fn has_reserve_to_follow(&self) -> bool {
        self.free_bytes() >= self.reserve_bytes / FOLLOWER_FLOOR_PART
    }

    /// Takes bytes from a tenant's share, if they fit. `count` returns the number of shares, and is called once each time the disk fills.
    pub(crate) fn take_share(&self, tenant: &TenantId, claim: Claim, bytes: u64, count: impl FnOnce() -> u64) -> bool {
        let mut shares = self.shares.lock().unwrap_or_else(PoisonError::into_inner);
        shares.get_or_insert_with(|| Shares::new(self.reserve_bytes, count())).take(tenant, claim, bytes)
    }

    /// Takes bytes for ordinary entries, if they fit. The log is ordered, so one that was in flight when the disk filled would otherwise
    /// keep every later kill switch and erasure from this follower.
    pub(crate) fn take_catch_up(&self, bytes: u64) -> bool {
        let add = |used: u64| used.checked_add(bytes).filter(|sum| *sum <= self.reserve_bytes / CATCH_UP_PART);
        self.catch_up_bytes.try_update(Ordering::Relaxed, Ordering::Relaxed, add).is_ok()
    }

    pub(super) fn reset_shares(&self) {
        *self.shares.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tenants_that_use_up_their_shares_leave_the_last_tenant_its_own() {
        let (reserve, count) = (256 << 20, 1_000);
        let mut shares = Shares::new(reserve, count);
        let mut use_up = |number: u64| {
            let tenant = TenantId::new(format!("t{number}")).unwrap();
            assert!(!shares.take(&tenant, Claim::KillSwitch, reserve), "an oversized command takes nothing");
            (0..).take_while(|_| shares.take(&tenant, Claim::KillSwitch, 1_000)).count() as u64 * 1_000
        };
        let used: Vec<u64> = (0..count).map(&mut use_up).collect();
        assert!(used.iter().all(|bytes| *bytes == 33_000), "{used:?}");
        assert!(used.iter().sum::<u64>() <= reserve / SHARED_PART);
    }

    #[test]
    fn catching_up_is_bounded_until_the_disk_has_space_again() {
        let directory = tempfile::tempdir().unwrap();
        let room = Room::open(directory.path(), 1_000 * CATCH_UP_PART).unwrap();
        assert_eq!([600, 600, 400, 1, 0].map(|bytes| room.take_catch_up(bytes)), [true, false, true, false, true]);
        room.look().unwrap();
        assert!(room.take_catch_up(1_000));
    }

    #[test]
    fn in_the_smallest_share_each_kind_of_command_leaves_space_for_the_more_urgent_ones() {
        let (mut shares, tenant) = (Shares::new(0, 1), TenantId::new("acme").unwrap());
        let passed = [Claim::AdminExchange, Claim::Agent, Claim::Protective, Claim::KillSwitch]
            .map(|claim| (0..100).filter(|_| shares.take(&tenant, claim, 2_600)).count());
        assert_eq!(passed, [6, 1, 2, 3]);
    }
}
