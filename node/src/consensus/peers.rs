//! What this node has heard from the other nodes: whether they answer, whether they would lead, what they have acknowledged.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use assent_ledger::ids::NodeId;

use super::channels::Purpose;
use crate::store::replication::types::{LogId, Vote};

/// A failure is reported when it lasts for this long; a single lost message is no news.
const SILENT_AFTER: Duration = Duration::from_secs(2);

/// What is known of the other nodes; clones share it.
#[derive(Clone, Default)]
pub struct Peers(Arc<Mutex<Known>>);

#[derive(Default)]
struct Known {
    peers: BTreeMap<u64, Peer>,
    /// When a leader last reached this node.
    led: Option<Instant>,
}

#[derive(Default)]
struct Peer {
    answered: Option<Instant>,
    /// What fails, since when, and whether that was reported.
    failing: BTreeMap<Purpose, (Instant, bool)>,
    declines: bool,
    sick: bool,
    is_short_of_space: bool,
    /// The furthest entry that it acknowledged to this node as leader, and the vote under which it did.
    acknowledged: Option<(Vote, LogId)>,
    lost_data: bool,
}

impl Peers {
    fn known(&self) -> MutexGuard<'_, Known> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A node has answered. Reported when its silence was.
    pub fn answered(&self, node: u64, purpose: Purpose) {
        let mut known = self.known();
        let peer = known.peers.entry(node).or_default();
        peer.answered = Some(Instant::now());
        if let Some((_, true)) = peer.failing.remove(&purpose) {
            tracing::info!(node = %NodeId(node), ?purpose, "the node is responding again");
        }
    }

    /// A message to a node failed. Reported once, when that has lasted for a while: a dead node must not fill the log.
    pub fn failed(&self, node: u64, purpose: Purpose, why: &str) {
        let mut known = self.known();
        let peer = known.peers.entry(node).or_default();
        let (since, reported) = peer.failing.entry(purpose).or_insert_with(|| (Instant::now(), false));
        if since.elapsed() >= SILENT_AFTER && !std::mem::replace(reported, true) {
            tracing::warn!(node = %NodeId(node), ?purpose, why, "the node is not responding; further retries are not logged");
        }
    }

    /// Whether a node has answered within the last `span`.
    pub fn answered_within(&self, node: u64, span: Duration) -> bool {
        let answered = self.known().peers.get(&node).and_then(|peer| peer.answered);
        answered.is_some_and(|at| at.elapsed() <= span)
    }

    /// A leader has reached this node.
    pub fn led(&self) {
        self.known().led = Some(Instant::now());
    }

    /// Whether a leader has reached this node within the last `span`.
    pub fn led_within(&self, span: Duration) -> bool {
        self.known().led.is_some_and(|at| at.elapsed() <= span)
    }

    /// Notes whether a node must not lead.
    pub fn set_declines(&self, node: u64, declines: bool) {
        self.known().peers.entry(node).or_default().declines = declines;
    }

    /// Whether a node has said that it must not lead.
    pub fn declines(&self, node: u64) -> bool {
        self.known().peers.get(&node).is_some_and(|peer| peer.declines)
    }

    /// Notes whether a node has reported that it is sick.
    pub fn set_sick(&self, node: u64, sick: bool) {
        self.known().peers.entry(node).or_default().sick = sick;
    }

    /// Whether a node has reported that it is sick.
    pub fn is_sick(&self, node: u64) -> bool {
        self.known().peers.get(&node).is_some_and(|peer| peer.sick)
    }

    pub(crate) fn set_short_of_space(&self, node: u64, is_short: bool) {
        self.known().peers.entry(node).or_default().is_short_of_space = is_short;
    }

    /// Whether the last call to a node succeeded, within the last `span`, and reported enough disk space.
    pub(crate) fn has_space(&self, node: u64, span: Duration) -> bool {
        let has_space = |peer: &Peer| !peer.is_short_of_space && !peer.failing.contains_key(&Purpose::Calls);
        self.answered_within(node, span) && self.known().peers.get(&node).is_some_and(has_space)
    }

    /// The nodes that have responded within the last `span`, and are short of disk space.
    pub(crate) fn short_of_space(&self, span: Duration) -> Vec<u64> {
        let is_short = |peer: &Peer| peer.is_short_of_space && peer.answered.is_some_and(|at| at.elapsed() <= span);
        self.known().peers.iter().filter(|(_, peer)| is_short(peer)).map(|(id, _)| *id).collect()
    }

    /// A node has acknowledged everything up to an entry, to this node as the leader that `vote` made.
    pub fn acknowledged(&self, node: u64, vote: &Vote, upto: Option<LogId>) {
        let Some(upto) = upto else { return };
        let mut known = self.known();
        let peer = known.peers.entry(node).or_default();
        match &mut peer.acknowledged {
            Some((under, furthest)) if under == vote => *furthest = upto.max(*furthest),
            other => *other = Some((*vote, upto)),
        }
        peer.lost_data = false;
    }

    /// Whether a node that lacks this entry has acknowledged it: then it has lost data. Reported once.
    ///
    /// openraft must not hear of this. It holds that it cannot happen: its core would end in a debug assertion, or without one look for
    /// the end of the node's log where it is not. The leader goes on without the node instead.
    pub fn has_lost(&self, node: u64, vote: &Vote, lacking: LogId) -> bool {
        let mut known = self.known();
        let peer = known.peers.entry(node).or_default();
        let lost = peer.acknowledged.as_ref().is_some_and(|(under, upto)| under == vote && lacking.index <= upto.index);
        if lost && !std::mem::replace(&mut peer.lost_data, true) {
            tracing::error!(
                node = %NodeId(node),
                entry = lacking.index,
                "the node lacks a Raft entry that it has acknowledged: its data is older than its last run, so replication to it has \
                 stopped. Remove it from the voters and add it under a new id, with an empty data directory"
            );
        }
        lost
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use openraft::impls::leader_id_adv::LeaderId;

    fn entry(term: u64, index: u64) -> LogId {
        LogId::new(LeaderId { term, node_id: 1 }, index)
    }

    #[test]
    fn only_what_was_acknowledged_to_this_leader_can_be_lost() {
        let (peers, vote, later) = (Peers::default(), Vote::new_committed(3, 1), Vote::new_committed(4, 1));
        assert!(!peers.has_lost(2, &vote, entry(3, 5)), "nothing is known of it");
        peers.acknowledged(2, &vote, Some(entry(3, 7)));
        peers.acknowledged(2, &vote, Some(entry(3, 6)));
        assert!(peers.has_lost(2, &vote, entry(3, 7)));
        assert!(!peers.has_lost(2, &vote, entry(3, 8)), "never acknowledged");
        assert!(!peers.has_lost(3, &vote, entry(3, 7)), "another node");
        assert!(!peers.has_lost(2, &later, entry(3, 7)), "another leader may have removed it in between");
        peers.acknowledged(2, &later, Some(entry(3, 2)));
        assert!(!peers.has_lost(2, &later, entry(3, 7)));
    }

    #[test]
    fn a_node_has_answered_and_been_led_only_since_it_was() {
        let (peers, long) = (Peers::default(), Duration::from_secs(3600));
        assert!(!peers.answered_within(2, long) && !peers.led_within(long) && !peers.declines(2));
        peers.failed(2, Purpose::Calls, "refused");
        assert!(!peers.answered_within(2, long));
        peers.answered(2, Purpose::Calls);
        peers.led();
        peers.set_declines(2, true);
        assert!(peers.answered_within(2, long) && peers.led_within(long) && peers.declines(2));
        assert!(!peers.answered_within(3, long) && !peers.declines(3));
    }
}
