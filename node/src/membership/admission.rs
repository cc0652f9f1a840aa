//! The leader's part when a node asks for a place: it follows first, and votes when it has nearly everything. A node that lost its data comes
//! back under a new id and takes the place of its old self, in one change of the membership.

use std::collections::{BTreeMap, BTreeSet};

use assent_ledger::ids::NodeId;
use assent_proto::v1::{JoinResponse, NodeAddress};
use openraft::errors::{ClientWriteError, RaftError};
use openraft::{ChangeMembers, RaftMetrics};

use super::Discovery;
use super::introduction::{PeerError, ask, member};
use super::storage_key::compare;
use crate::consensus::outcome::ApiError;
use crate::seal::lineage::named;
use crate::store::replication::types::{Member, StoredMembership, TypeConfig};

/// Most voters that come of nodes which ask; an operator may want more.
const VOTERS_MAX: usize = 5;
/// A node may become a voter when it lacks at most this many Raft entries: a voter without data would hold up every commit.
const VOTER_LAG_MAX: u64 = 1000;

/// Why a node that asks for a place is no voter yet.
#[derive(Debug, thiserror::Error)]
enum NotAdmitted {
    #[error("the leader has changed")]
    NotLeader,
    #[error("node {0} is also named {1:?} and is still running")]
    NameInUse(NodeId, String),
    #[error("it is a learner and is catching up")]
    CatchingUp,
    #[error("it remains a learner because the cluster already has {VOTERS_MAX} voters")]
    Full,
    #[error("it is a learner and becomes a voter once the keys of {0} are endorsed: assent cluster endorse")]
    Unendorsed(String),
    #[error("{}", .0.message)]
    Behind(ApiError),
    #[error(transparent)]
    Raft(#[from] Box<RaftError<TypeConfig, ClientWriteError<TypeConfig>>>),
}

/// Takes the next step for a node that asks for a place; says what it waits for as long as it is no voter.
///
/// A crash between two steps leaves a follower, which asks again.
pub(crate) async fn admit(task: &Discovery, asked: NodeAddress) -> JoinResponse {
    let (id, member) = member(asked);
    match next_step(task, id, member).await {
        Ok(()) => JoinResponse { voter: true, reason: String::new() },
        Err(reason) => JoinResponse { voter: false, reason: reason.to_string() },
    }
}

async fn next_step(task: &Discovery, id: NodeId, member: Member) -> Result<(), NotAdmitted> {
    if !task.leadership.is_leader() {
        return Err(NotAdmitted::NotLeader);
    }
    let metrics = task.leadership.raft_metrics();
    let membership = &metrics.membership_config;
    let voters: BTreeSet<u64> = membership.voter_ids().collect();
    if voters.contains(&id.0) {
        return Ok(());
    }
    let earlier = earlier_selves(membership, id, &member);
    if let Some(alive) =
        earlier.iter().find(|old| task.network.peers().answered_within(**old, task.config.raft.lately()))
    {
        return Err(NotAdmitted::NameInUse(NodeId(*alive), member.name));
    }
    let raft = &task.raft;
    if membership.get_node(&id.0).is_none() {
        // Its earlier selves without a vote are nobody's any more.
        let gone: BTreeSet<u64> = earlier.difference(&voters).copied().collect();
        if !gone.is_empty() {
            raft.change_membership(ChangeMembers::RemoveNodes(gone), false).await.map_err(Box::new)?;
        }
        raft.add_learner(id.0, member, false).await.map_err(Box::new)?;
        return Err(NotAdmitted::CatchingUp);
    }
    let mut next: BTreeSet<u64> = voters.difference(&earlier).copied().collect();
    if next.len() == voters.len() && voters.len() >= VOTERS_MAX {
        return Err(NotAdmitted::Full);
    }
    // Two voters whose signatures nobody believes could outvote the one that may lead.
    let unendorsed = task.leadership.unendorsed_voters().into_iter().filter(|voter| next.contains(&voter.0));
    let names =
        |voter: NodeId| (voter, membership.get_node(&voter.0).map(|known| known.name.clone()).unwrap_or_default());
    let unendorsed: Vec<(NodeId, String)> = unendorsed.map(names).collect();
    if !unendorsed.is_empty() {
        return Err(NotAdmitted::Unendorsed(named(unendorsed)));
    }
    next.insert(id.0);
    check_voters(&metrics, &next).map_err(NotAdmitted::Behind)?;
    raft.change_membership(next, false).await.map_err(Box::new)?;
    tracing::info!(node = %id, "a joining node was promoted to voter");
    Ok(())
}

/// Checks that the nodes at these addresses have these ids and the cluster's storage key. A node that does not answer passes: it refuses
/// the leader's messages later if it differs, and so gets no vote.
pub(crate) async fn check_candidates(task: &Discovery, candidates: &BTreeMap<u64, Member>) -> Result<(), PeerError> {
    let checks = candidates.iter().map(|(id, Member { name, peer_address, .. })| async move {
        let Ok(found) = ask(task, peer_address).await else { return Ok(()) };
        if let Some(other) = found.node.filter(|found| found.node != *id) {
            return Err(PeerError::OtherId {
                address: peer_address.clone(),
                found: NodeId(other.node),
                expected: NodeId(*id),
            });
        }
        Ok(compare(&task.config, &task.storage_key, &task.network, name, &found.storage_key_fingerprint)?)
    });
    futures::future::join_all(checks).await.into_iter().collect()
}

/// Voters must be known already and hold nearly everything.
pub(crate) fn check_voters(metrics: &RaftMetrics<TypeConfig>, voters: &BTreeSet<u64>) -> Result<(), ApiError> {
    let present: BTreeSet<u64> = metrics.membership_config.voter_ids().collect();
    let last = metrics.last_log_index.unwrap_or(0);
    for id in voters.difference(&present) {
        let name = NodeId(*id);
        if metrics.membership_config.get_node(id).is_none() {
            return Err(ApiError::conflict(format!("node {name} is not in the cluster; add it as a learner first")));
        }
        let Some(matched) = metrics.replication.as_ref().and_then(|r| r.get(id)?.map(|log_id| log_id.index)) else {
            return Err(ApiError::conflict(format!(
                "node {name} has not acknowledged any entry; check that it is running with this id, and wait until it has caught up"
            )));
        };
        if last.saturating_sub(matched) > VOTER_LAG_MAX {
            return Err(ApiError::conflict(format!(
                "node {name} has {matched} of {last} Raft entries; wait until it has caught up"
            )));
        }
    }
    Ok(())
}

/// Members of the same name under other ids: the node before it lost its data.
fn earlier_selves(membership: &StoredMembership, id: NodeId, member: &Member) -> BTreeSet<u64> {
    membership
        .nodes()
        .filter(|(known, other)| **known != id.0 && other.name == member.name)
        .map(|(known, _)| *known)
        .collect()
}
