//! Detection of a one-way partition: a node exchanges heartbeats, but calls to its client address fail.
//!
//! The leader dials every member, and each follower dials its leader, the way calls are forwarded. Heartbeats and their responses carry the
//! results to the dialed node.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::leadership::Leadership;

pub use assent_proto::v1::Dialing;

/// How long probes must fail without a success before a node counts as not dialable.
const FAILING_FOR: Duration = Duration::from_secs(10);
/// How many probes must fail in that time; a paused process sees only one fail.
const FAILURES_MIN: u32 = 3;

/// The results of this node's probes and of the others'; clones share them.
#[derive(Clone, Default)]
pub struct Reach(Arc<Mutex<Known>>);

#[derive(Default)]
struct Known {
    /// For each probed node, since when and how often its probes have failed; `None` after a success.
    probed: BTreeMap<u64, Option<(Instant, u32)>>,
    /// The followers' reports about this node as their leader.
    followers: BTreeMap<u64, (Instant, Dialing)>,
    /// The leader's report about this node, and whether that leader is sick without a successor.
    leader: Option<(Instant, Dialing, bool)>,
    lacks_successor: bool,
}

impl Reach {
    fn known(&self) -> MutexGuard<'_, Known> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The report for another node about its client address.
    pub fn dialing(&self, node: u64) -> Dialing {
        match self.known().probed.get(&node) {
            Some(None) => Dialing::Works,
            Some(Some((since, count))) if *count >= FAILURES_MIN && since.elapsed() >= FAILING_FOR => Dialing::Fails,
            _ => Dialing::Undecided,
        }
    }

    /// Whether the last probe of a node succeeded.
    pub fn can_dial(&self, node: u64) -> bool {
        self.dialing(node) == Dialing::Works
    }

    /// Records the report in a follower's response to a heartbeat.
    pub fn heard_follower(&self, node: u64, dialing: Dialing) {
        self.known().followers.insert(node, (Instant::now(), dialing));
    }

    /// Records the reports in a heartbeat.
    pub fn heard_leader(&self, dialing: Dialing, lacks_successor: bool) {
        self.known().leader = Some((Instant::now(), dialing, lacks_successor));
    }

    /// Whether this node is a sick leader without a sound successor, for its heartbeats.
    pub fn lacks_successor(&self) -> bool {
        self.known().lacks_successor
    }

    pub(crate) fn set_lacks_successor(&self, lacks: bool) {
        self.known().lacks_successor = lacks;
    }

    pub(super) fn leader_lacks_successor(&self, within: Duration) -> bool {
        self.known().leader.is_some_and(|(at, _, lacks)| lacks && at.elapsed() <= within)
    }

    /// Records a round of probes. Nodes that were not probed are forgotten.
    pub(crate) fn record(&self, round: Vec<(u64, bool)>) {
        let mut known = self.known();
        let before = std::mem::take(&mut known.probed);
        for (node, works) in round {
            let (since, count) = before.get(&node).copied().flatten().unwrap_or_else(|| (Instant::now(), 0));
            known.probed.insert(node, (!works).then_some((since, count.saturating_add(1))));
        }
    }
}

impl Leadership {
    /// The message of a follower that hears its leader but cannot forward calls to it.
    pub fn forwarding_trouble(&self) -> Option<String> {
        let (id, leader) = self.leader()?;
        (self.network.reach().dialing(id.0) == Dialing::Fails).then(|| {
            let (name, address) = (leader.name, leader.client_address);
            format!("the node cannot dial its leader {name} at {address} to forward calls; check the firewall and DNS")
        })
    }

    /// Whether this node is unreachable; `None` when the current reports do not decide it, so that the last verdict stays.
    pub fn is_unreachable(&self) -> Option<bool> {
        let (voters, leads, lately) = (self.voters(), self.is_leader(), self.config.raft.lately());
        let mut known = self.network.reach().known();
        known.followers.retain(|id, (at, _)| voters.contains_key(id) && at.elapsed() <= lately);
        let reports: Vec<Dialing> = match leads {
            true if voters.len() == 1 => return Some(false),
            true => known.followers.values().map(|(_, dialing)| *dialing).collect(),
            false => known.leader.iter().filter(|(at, ..)| at.elapsed() <= lately).map(|report| report.1).collect(),
        };
        let count = |wanted| reports.iter().filter(|report| **report == wanted).count();
        let (failing, undecided) = (count(Dialing::Fails), count(Dialing::Undecided));
        if 2 * failing > reports.len() {
            return Some(true);
        }
        (!reports.is_empty() && 2 * (failing + undecided) <= reports.len()).then_some(false)
    }
}
