//! Who leads next: choosing a successor, handing over, and keeping a node that must not lead from leading.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use assent_ledger::ids::NodeId;
use openraft::Instant;
use openraft::RaftMetrics;
use openraft::async_runtime::watch::WatchReceiver;

use super::leadership::Leadership;
use crate::store::replication::types::{TypeConfig, Vote};
use crate::support::diagnosis::Cause;

/// How long a handed-over leadership may take to be taken up.
const TAKEN_WITHIN: Duration = Duration::from_secs(3);
/// How soon it is seen that a node refuses to take over.
const REFUSAL_SEEN_WITHIN: Duration = Duration::from_millis(20);
/// How often a fenced node looks whether it leads all the same.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// Why nobody can take over.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NoSuccessor {
    /// The node that is to hand over does not lead.
    #[error("this node is no longer the leader; check the current leader before retrying")]
    Follows,
    /// The node leads.
    #[error("node {0} is already the leader")]
    Leads(NodeId),
    /// The node is a learner or unknown.
    #[error("node {0} is not a voter; only voters can lead")]
    NoVoter(NodeId),
    /// The node is fenced off, sick or stopping, or does not answer.
    #[error("node {0} is fenced, sick, stopping or not responding, so it cannot lead")]
    Unfit(NodeId),
    /// There is none.
    #[error("no other voter can take over: each is fenced, sick, stopping or not responding")]
    Nobody,
}

/// The leader as far as this node knows. A leader that was removed hears of no later vote, so Raft still names it after it has stepped down.
pub fn known_leader(metrics: &RaftMetrics<TypeConfig>) -> Option<u64> {
    metrics.current_leader.filter(|id| *id != metrics.id || metrics.state.is_leader())
}

/// Who is to lead next: the asked voter, or else the one that is furthest. Only one that is `fit` is chosen: a leader that hands over takes
/// no more writes, whether the other takes up or not.
fn successor(
    metrics: &RaftMetrics<TypeConfig>,
    asked: Option<NodeId>,
    fit: impl Fn(u64) -> bool,
) -> Result<u64, NoSuccessor> {
    let voters: BTreeSet<u64> = metrics.membership_config.voter_ids().collect();
    match asked {
        Some(node) if node.0 == metrics.id => Err(NoSuccessor::Leads(node)),
        Some(node) if !voters.contains(&node.0) => Err(NoSuccessor::NoVoter(node)),
        Some(node) if !fit(node.0) => Err(NoSuccessor::Unfit(node)),
        Some(node) => Ok(node.0),
        None => {
            let replication = metrics.replication.iter().flatten();
            let others = replication.filter(|(id, _)| **id != metrics.id && voters.contains(id) && fit(**id));
            let furthest = others.max_by_key(|(_, matched)| matched.as_ref().map(|log_id| log_id.index));
            furthest.map(|(id, _)| *id).ok_or(NoSuccessor::Nobody)
        }
    }
}

impl Leadership {
    /// Who is to lead after this node: the asked voter, or else the furthest that would.
    ///
    /// The leader asks its choice first. The last heartbeat may be older than that node's fence or restart, and a handover that is refused
    /// stops all writes until the next election.
    pub async fn choose_successor(&self, asked: Option<NodeId>) -> Result<u64, NoSuccessor> {
        match self.choose_among(asked, false).await {
            // A sick leader serves more than one that cannot write. After a node has stopped, the others elect one anyway.
            Err(NoSuccessor::Nobody) if (self.declines_to_lead() || self.is_sick_and_held()) && !self.leaving() => {
                self.choose_among(None, true).await
            }
            chosen => chosen,
        }
    }

    async fn choose_among(&self, asked: Option<NodeId>, even_sick: bool) -> Result<u64, NoSuccessor> {
        let (network, timing) = (&self.network, &self.config.raft);
        let mut unfit = BTreeSet::new();
        loop {
            let metrics = self.raft_metrics();
            if metrics.current_leader != Some(self.id.0) {
                return Err(NoSuccessor::Follows);
            }
            let fit = |node| !unfit.contains(&node) && network.peers().answered_within(node, timing.lately());
            let to = successor(&metrics, asked, fit)?;
            let member = metrics.membership_config.get_node(&to).ok_or(NoSuccessor::NoVoter(NodeId(to)))?;
            let (connection, patience) = (network.connect(to, member), Duration::from_millis(timing.election_ms_max));
            // The vote in the metrics is the one on disk, which may still be that of the leader before.
            let vote = Vote::new_committed(metrics.current_term, metrics.id);
            let would_lead = tokio::time::timeout(patience, connection.would_lead(vote)).await == Ok(true);
            if would_lead && (even_sick || !network.peers().is_sick(to)) {
                return Ok(to);
            }
            unfit.insert(to);
        }
    }

    /// Whether this node leads and has heard from a majority of the voters lately.
    pub fn leads_a_quorum(&self) -> bool {
        let (metrics, id) = (self.raft_metrics(), self.id.0);
        let alone = metrics.membership_config.voter_ids().all(|voter| voter == id);
        let lately = self.config.raft.lately();
        let answered = metrics.last_quorum_acked.as_ref().is_some_and(|at| at.elapsed() <= lately);
        metrics.current_leader == Some(id) && (alone || answered)
    }

    /// Whether this node must not lead: it is fenced off, stopping, older than what it would have to apply, or nobody vouches for its keys.
    pub fn declines_to_lead(&self) -> bool {
        self.fence.is_up() || self.leaving() || self.store.outdated().is_up() || !self.is_endorsed()
    }

    /// Hands leadership to the voter that is furthest, if this node leads; to the next one when that refuses.
    pub async fn hand_over(&self) {
        let handed = tokio::time::timeout(TAKEN_WITHIN, async { while self.hand_over_once().await {} });
        if handed.await.is_err() {
            tracing::warn!("no new leader within {TAKEN_WITHIN:?}; the other nodes will elect one");
        }
    }

    /// Whether another voter is asked next.
    async fn hand_over_once(&self) -> bool {
        let to = match self.choose_successor(None).await {
            Ok(to) => to,
            Err(NoSuccessor::Follows) => return false,
            Err(error) => {
                tracing::warn!(%error, "leadership was not transferred");
                return false;
            }
        };
        if let Err(error) = self.raft.trigger().transfer_leader(to).await {
            tracing::warn!(%error, "leadership transfer failed");
            return false;
        }
        let mut metrics = self.raft.server_metrics();
        let own = self.id.0;
        let refused = async {
            while !self.network.peers().declines(to) {
                tokio::time::sleep(REFUSAL_SEEN_WITHIN).await;
            }
        };
        tokio::select! {
            Ok(_) = metrics.wait_until(|m| m.current_leader.is_some_and(|leader| leader != own)) => {
                tracing::info!(to = %NodeId(to), "leadership transferred");
                false
            }
            () = refused => true,
        }
    }

    /// Whether the leader, this node or another, is sick and has no sound successor.
    pub fn lacks_sound_leader(&self) -> bool {
        if self.is_leader() {
            return self.sickness.is_sick() && self.leads_a_quorum() && !self.has_sound_successor();
        }
        self.network.reach().leader_lacks_successor(self.config.raft.lately())
    }

    /// Whether this node is sick and takes no entries, as when corruption keeps it from comparing the ledger with the anchors.
    pub fn is_sick_and_held(&self) -> bool {
        self.sickness.is_sick() && self.gate.held().is_some()
    }

    /// Whether another voter is sound and could win an election.
    pub fn has_sound_successor(&self) -> bool {
        let (peers, reach, voters) = (self.network.peers(), self.network.reach(), self.voters());
        let answers = |id: &u64| *id != self.id.0 && peers.answered_within(*id, self.config.raft.lately());
        let answering: Vec<u64> = voters.keys().copied().filter(answers).collect();
        // A successor cannot count on this node's vote when this node cannot store it or cannot be asked for it.
        let votes = !self.sickness.has(Cause::DiskStalled) && !self.sickness.has(Cause::Unreachable);
        answering.len() + usize::from(votes) > voters.len() / 2
            && answering.iter().any(|id| !peers.declines(*id) && !peers.is_sick(*id) && reach.can_dial(*id))
    }
}

/// A fenced node keeps replicating and voting, so that the healthy majority is not weakened, but never leads: it does not stand for election,
/// and where it leads all the same it hands over, again and again until somebody else leads.
pub(crate) async fn keep_fenced_node_from_leading(leadership: Arc<Leadership>) {
    let mut fence = leadership.fence.watch();
    let raised = tokio::select! {
        raised = fence.wait_for(Option::is_some) => raised.is_ok(),
        () = leadership.shutdown.requested() => return,
    };
    if !raised {
        return;
    }
    leadership.raft.runtime_config().elect(false);
    loop {
        leadership.hand_over().await;
        if !leadership.shutdown.sleep(LOOK_EVERY).await {
            return;
        }
    }
}

/// A node that cannot apply what is committed cannot answer for it: it leaves leading to others.
pub(crate) async fn keep_outdated_node_from_leading(leadership: Arc<Leadership>) {
    let mut outdated = leadership.store.outdated().watch();
    let follow = async {
        while outdated.wait_for(Option::is_some).await.is_ok() {
            leadership.raft.runtime_config().elect(false);
            leadership.hand_over().await;
            if outdated.wait_for(Option::is_none).await.is_err() {
                return;
            }
            leadership.raft.runtime_config().elect(!leadership.fence.is_up());
        }
    };
    leadership.shutdown.cancels(follow).await;
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::replication::types::{LogId, Member, Membership, StoredMembership};
    use openraft::impls::leader_id_adv::LeaderId;
    use std::collections::BTreeMap;

    /// Node 1 leads voters 1, 2 and 3; node 4 is a learner. The number is how far each one is.
    fn metrics() -> RaftMetrics<TypeConfig> {
        let at = |index| Some(LogId::new(LeaderId { term: 1, node_id: 1 }, index));
        let nodes: BTreeMap<u64, Member> = [1, 2, 3, 4].map(|id| (id, Member::default())).into();
        let membership = Membership::new(vec![[1, 2, 3].into()], nodes).unwrap();
        let mut metrics = RaftMetrics::new_initial(1);
        metrics.membership_config = Arc::new(StoredMembership::new(None, membership));
        metrics.replication = Some([(1, at(9)), (2, at(7)), (3, at(8)), (4, at(9))].into());
        metrics
    }

    #[test]
    fn the_furthest_fit_voter_is_next() {
        let metrics = metrics();
        assert_eq!(successor(&metrics, None, |_| true), Ok(3));
        assert_eq!(successor(&metrics, None, |node| node != 3), Ok(2), "3 is fenced off");
        assert_eq!(successor(&metrics, None, |_| false), Err(NoSuccessor::Nobody));
    }

    #[test]
    fn an_asked_node_must_be_a_fit_voter() {
        let (metrics, node) = (metrics(), |id| Some(NodeId(id)));
        assert_eq!(successor(&metrics, node(2), |_| true), Ok(2));
        assert_eq!(successor(&metrics, node(2), |_| false), Err(NoSuccessor::Unfit(NodeId(2))));
        assert_eq!(successor(&metrics, node(1), |_| true), Err(NoSuccessor::Leads(NodeId(1))));
        assert_eq!(successor(&metrics, node(4), |_| true), Err(NoSuccessor::NoVoter(NodeId(4))));
    }
}
