//! Finding members that have moved. The membership records their addresses, and changing it takes a leader, which nodes that dial old
//! addresses cannot elect. So each node looks for silent members at the addresses in `cluster.founders`, and the leader records the result.

use std::collections::BTreeMap;
use std::time::Duration;

use assent_ledger::ids::NodeId;
use futures::future::join_all;
use openraft::ChangeMembers;

use super::Discovery;
use super::introduction::{ask, member};
use crate::store::replication::types::Member;

const SEARCH_EVERY: Duration = Duration::from_secs(1);

/// Runs until it is cancelled.
pub(crate) async fn run(task: Discovery, founders: Vec<String>) {
    loop {
        tokio::time::sleep(SEARCH_EVERY).await;
        if !task.leadership.is_leader() && has_leader(&task) {
            continue;
        }
        let members = task.leadership.members();
        let moved = search(&task, &founders, &members).await;
        // A change that an operator made during the search must not be undone.
        if !moved.is_empty() && task.leadership.is_leader() && task.leadership.members() == members {
            record(&task, moved).await;
        }
    }
}

/// The health warning of a node that has moved and has no leader.
pub(crate) fn warning(task: &Discovery) -> Option<String> {
    let recorded = task.leadership.members().remove(&task.leadership.id().0)?.peer_address;
    let own = task.config.peer_address();
    (recorded != own && !has_leader(task)).then(|| {
        format!(
            "this node's peer address is {own}, but the cluster has recorded {recorded}; if it has moved, list all members' current \
             peer addresses in cluster.founders on every node, and check that their certificates name the new hosts"
        )
    })
}

fn has_leader(task: &Discovery) -> bool {
    task.leadership.is_leader() || task.network.peers().led_within(task.config.raft.lately())
}

/// Whether a member is known to be at its recorded address.
fn is_in_place(task: &Discovery, id: u64, recorded: &Member) -> bool {
    if id == task.leadership.id().0 {
        return recorded.peer_address == task.config.peer_address();
    }
    task.network.peers().answered_within(id, task.config.raft.lately()) && !task.network.channels().is_redirected(id)
}

/// Redirects this node's connections to the members that have moved, and returns their new addresses.
async fn search(task: &Discovery, founders: &[String], members: &BTreeMap<u64, Member>) -> BTreeMap<u64, Member> {
    let (mut missing, mut candidates, mut moved) = (Vec::new(), founders.to_vec(), BTreeMap::new());
    for (id, recorded) in members {
        if is_in_place(task, *id, recorded) {
            candidates.retain(|address| *address != recorded.peer_address);
        } else {
            missing.push((*id, recorded));
        }
    }
    if missing.is_empty() {
        return moved;
    }
    let responses = join_all(candidates.iter().map(|address| identify(task, address))).await;
    let found: Vec<(NodeId, Member)> = responses.into_iter().flatten().collect();
    for (id, recorded) in missing {
        // The recorded address wins while it works: it may be an operator's proxy, or the other process may run on a copy of the disk.
        if identify(task, &recorded.peer_address).await.is_some_and(|(other, _)| other.0 == id) {
            task.network.channels().redirect(id, recorded, &recorded.peer_address);
        } else if let Some(new) = new_place(NodeId(id), recorded, &found, founders) {
            task.network.channels().redirect(id, recorded, &new.peer_address);
            moved.insert(id, new);
        }
    }
    moved
}

/// The node at an address, with the addresses that it advertises.
async fn identify(task: &Discovery, address: &str) -> Option<(NodeId, Member)> {
    ask(task, address).await.ok()?.node.map(member)
}

/// A member has moved if a single process has its id and name, and advertises another address that the operator has listed.
fn new_place(id: NodeId, recorded: &Member, found: &[(NodeId, Member)], founders: &[String]) -> Option<Member> {
    let mut claims = found.iter().filter(|(other, _)| *other == id).map(|(_, claim)| claim);
    let new = claims.next()?;
    let has_moved = new.peer_address != recorded.peer_address && founders.contains(&new.peer_address);
    (has_moved && new.name == recorded.name && claims.all(|claim| claim == new)).then(|| new.clone())
}

/// After a crash or a failure the old addresses remain, and the next search finds the members again.
async fn record(task: &Discovery, moved: BTreeMap<u64, Member>) {
    let change = task.raft.change_membership(ChangeMembers::SetNodes(moved.clone()), false);
    match tokio::time::timeout(task.config.limits.request_timeout(), change).await {
        Ok(Ok(_)) => tracing::info!(?moved, "members' new addresses were recorded"),
        Ok(Err(error)) => tracing::warn!(%error, "members' new addresses were not recorded; retrying"),
        Err(_) => tracing::warn!("members' new addresses were not committed in time"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(id: u64, name: &str, address: &str) -> (NodeId, Member) {
        (NodeId(id), Member { name: name.to_owned(), peer_address: address.to_owned(), ..Member::default() })
    }

    #[test]
    fn only_the_same_node_at_one_listed_address_has_moved() {
        let ((id, recorded), founders) = (node(1, "n1", "a:1"), ["a:1", "b:1", "c:1"].map(str::to_owned));
        let place = |found: &[(NodeId, Member)]| new_place(id, &recorded, found, &founders);
        assert_eq!(place(&[node(2, "n2", "a:1"), node(1, "n1", "b:1")]), Some(node(1, "n1", "b:1").1));
        assert_eq!(place(&[node(1, "n1", "a:1")]), None, "the same address");
        assert_eq!(place(&[node(3, "n1", "b:1")]), None, "it lost its data");
        assert_eq!(place(&[node(1, "n2", "b:1")]), None, "another node has its disk");
        assert_eq!(place(&[node(1, "n1", "d:1")]), None, "not listed");
        assert_eq!(place(&[node(1, "n1", "b:1"), node(1, "n1", "c:1")]), None, "its disk was copied");
    }
}
