//! The leader's part when a node asks for a place: it follows first, and votes when it has nearly everything. A node that lost its data comes
//! back under a new id and takes the place of its old self, in one change of the membership.

use std::collections::{BTreeMap, BTreeSet};

use assent_ledger::ids::NodeId;
use assent_proto::v1::{JoinResponse, NodeAddress};
use openraft::ChangeMembers;

use super::introduction::{ask, member};
use super::named;
use crate::api::membership::check_voters;
use crate::node::Node;
use crate::store::replication::types::{Member, StoredMembership};

/// Most voters that come of nodes which ask; an operator may want more.
const VOTERS_MAX: usize = 5;

/// Takes the next step for a node that asks for a place; says what it waits for as long as it is no voter.
///
/// A crash between two steps leaves a follower, which asks again.
pub async fn admit(node: &Node, asked: NodeAddress) -> JoinResponse {
    let (id, member) = member(asked);
    match next_step(node, id, member).await {
        Ok(()) => JoinResponse { voter: true, reason: String::new() },
        Err(reason) => JoinResponse { voter: false, reason },
    }
}

async fn next_step(node: &Node, id: NodeId, member: Member) -> Result<(), String> {
    if !node.is_leader() {
        return Err("the leader has changed".to_owned());
    }
    let metrics = node.raft_metrics();
    let membership = &metrics.membership_config;
    let voters: BTreeSet<u64> = membership.voter_ids().collect();
    if voters.contains(&id.0) {
        return Ok(());
    }
    let earlier = earlier_selves(membership, id, &member);
    if let Some(alive) =
        earlier.iter().find(|old| node.network().peers().answered_within(**old, node.config().raft.lately()))
    {
        return Err(format!("node {} is also named {:?} and is still running", NodeId(*alive), member.name));
    }
    let raft = node.raft();
    if membership.get_node(&id.0).is_none() {
        // Its earlier selves without a vote are nobody's any more.
        let gone: BTreeSet<u64> = earlier.difference(&voters).copied().collect();
        if !gone.is_empty() {
            let removed = raft.change_membership(ChangeMembers::RemoveNodes(gone), false).await;
            removed.map_err(|error| error.to_string())?;
        }
        raft.add_learner(id.0, member, false).await.map_err(|error| error.to_string())?;
        return Err("it is a learner and is catching up".to_owned());
    }
    let mut next: BTreeSet<u64> = voters.difference(&earlier).copied().collect();
    if next.len() == voters.len() && voters.len() >= VOTERS_MAX {
        return Err(format!("it remains a learner because the cluster already has {VOTERS_MAX} voters"));
    }
    // Two voters whose signatures nobody believes could outvote the one that may lead.
    let unendorsed = node.unendorsed_voters().into_iter().filter(|voter| next.contains(&voter.0));
    let names =
        |voter: NodeId| (voter, membership.get_node(&voter.0).map(|known| known.name.clone()).unwrap_or_default());
    let unendorsed: Vec<(NodeId, String)> = unendorsed.map(names).collect();
    if !unendorsed.is_empty() {
        return Err(format!(
            "it is a learner and becomes a voter once the keys of {} are endorsed: assent cluster endorse",
            named(unendorsed)
        ));
    }
    next.insert(id.0);
    check_voters(&metrics, &next).map_err(|error| error.message)?;
    raft.change_membership(next, false).await.map_err(|error| error.to_string())?;
    tracing::info!(node = %id, "a joining node was promoted to voter");
    Ok(())
}

impl Node {
    /// Checks that the nodes at these addresses have these ids and the cluster's storage key. A node that does not answer passes: it refuses
    /// the leader's messages later if it differs, and so gets no vote.
    pub async fn check_candidates(&self, candidates: &BTreeMap<u64, Member>) -> Result<(), String> {
        let checks = candidates.iter().map(|(id, Member { name, peer_address, .. })| async move {
            let Ok(found) = ask(self, peer_address).await else { return Ok(()) };
            if let Some(other) = found.node.filter(|found| found.node != *id) {
                return Err(format!(
                    "the node at {peer_address} is {}, not {}: a node that was restored or lost its data has a new id; use its current identity",
                    NodeId(other.node),
                    NodeId(*id)
                ));
            }
            self.compare_storage_key(name, &found.storage_key_fingerprint)
        });
        futures::future::join_all(checks).await.into_iter().collect()
    }
}

/// Members of the same name under other ids: the node before it lost its data.
fn earlier_selves(membership: &StoredMembership, id: NodeId, member: &Member) -> BTreeSet<u64> {
    membership
        .nodes()
        .filter(|(known, other)| **known != id.0 && other.name == member.name)
        .map(|(known, _)| *known)
        .collect()
}
