//! Finding members that have moved. The membership records their addresses, and changing it takes a leader, which nodes that dial old
//! addresses cannot elect. So a node that starts at a new address looks for the others in `cluster.founders`, and the leader records the result.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use assent_ledger::ids::NodeId;
use futures::future::join_all;
use openraft::{ChangeMembers, Precondition};

use super::Discovery;
use super::introduction::{ask, member};
use crate::store::replication::types::{LogId, Member, TypeConfig};

const SEARCH_EVERY: Duration = Duration::from_secs(1);

type Members = BTreeMap<u64, Member>;
/// The node that responded at each address, with the addresses that it advertises.
type Responses = BTreeMap<String, (NodeId, Member)>;

/// Runs until a move is complete, or the cluster works without one.
pub(crate) async fn run(task: Discovery) {
    let Some(founders) = task.config.cluster.as_ref().map(|cluster| cluster.founders.clone()) else { return };
    // Once the Raft core responds, its metrics have the stored membership.
    if task.raft.is_initialized().await.is_err() || outdated_address(&task).is_none() {
        return;
    }
    let mut is_moving = false;
    while task.shutdown.sleep(SEARCH_EVERY).await {
        let is_serving = task.leadership.gate().is_open();
        let membership = task.leadership.raft_metrics().membership_config;
        let members: Members = membership.nodes().map(|(id, recorded)| (*id, recorded.clone())).collect();
        let responses = search(&task, &founders, &members).await;
        if let Some(node) = duplicate(&responses) {
            tracing::error!(%node, "two processes run on copies of one node's disk; not looking for moved members until a restart");
            redirect(&task, &members, &Members::new());
            return;
        }
        let moved = moved_members(&members, &responses, &founders);
        // A minority at other addresses may be behind a failed proxy, and leaves a leader with which an operator can correct it.
        let moved_voters = membership.voter_ids().filter(|id| moved.contains_key(id)).count();
        is_moving |= moved_voters * 2 > membership.voter_ids().count() || outdated_address(&task).is_none();
        let is_complete =
            moved.is_empty() && founders.iter().all(|at| members.values().any(|recorded| recorded.peer_address == *at));
        if is_serving && (is_complete || !is_moving) {
            return;
        }
        if is_moving && !moved.is_empty() {
            redirect(&task, &members, &moved);
            if task.leadership.is_leader() {
                record(&task, moved, *membership.log_id()).await;
            }
        }
    }
}

/// The health warning of a node that has moved and has no leader.
pub(crate) fn warning(task: &Discovery) -> Option<String> {
    let (recorded, own) = (outdated_address(task)?, task.config.peer_address());
    let has_leader = task.leadership.is_leader() || task.network.peers().led_within(task.config.raft.lately());
    (!has_leader).then(|| {
        format!(
            "this node's peer address is {own}, but the cluster has recorded {recorded}; if it has moved, run assent cluster add-learner, \
             or if most voters have, list all current peer addresses in cluster.founders on every node"
        )
    })
}

/// This node's recorded peer address, if it advertises another.
fn outdated_address(task: &Discovery) -> Option<String> {
    let recorded = task.leadership.members().remove(&task.leadership.id().0)?.peer_address;
    (recorded != task.config.peer_address()).then_some(recorded)
}

async fn search(task: &Discovery, founders: &[String], members: &Members) -> Responses {
    let mut addresses: BTreeSet<String> = founders.iter().cloned().collect();
    addresses.extend(members.values().map(|recorded| recorded.peer_address.clone()));
    let responses = join_all(addresses.into_iter().map(|address| identify(task, address))).await;
    responses.into_iter().flatten().collect()
}

async fn identify(task: &Discovery, address: String) -> Option<(String, (NodeId, Member))> {
    let node = ask(task, &address).await.ok()?.node?;
    Some((address, member(node)))
}

/// A node that runs twice. A process behind a proxy also responds twice, but advertises the same addresses.
fn duplicate(responses: &Responses) -> Option<NodeId> {
    responses.values().find(|a| responses.values().any(|b| a.0 == b.0 && a.1 != b.1)).map(|(id, _)| *id)
}

/// The members that do not respond at their recorded address, but at a listed address that they advertise.
fn moved_members(members: &Members, responses: &Responses, founders: &[String]) -> Members {
    let moved_to = |address: &String| {
        let (id, new) = responses.get(address)?;
        let recorded = members.get(&id.0)?;
        let has_left = responses.get(&recorded.peer_address).is_none_or(|(other, _)| other != id);
        (has_left && new.peer_address == *address && new.name == recorded.name).then(|| (id.0, new.clone()))
    };
    founders.iter().filter_map(moved_to).collect()
}

fn redirect(task: &Discovery, members: &Members, moved: &Members) {
    for (id, recorded) in members {
        task.network.channels().redirect(*id, recorded, &moved.get(id).unwrap_or(recorded).peer_address);
    }
}

/// After a crash or a failure the old addresses remain, and the next search finds the members again.
async fn record(task: &Discovery, moved: Members, last_membership_log_id: Option<LogId>) {
    // Otherwise this could undo a concurrent correction, or add a removed node again.
    let unchanged = Precondition::<TypeConfig>::LastMembershipLogId { last_membership_log_id };
    let change = task.raft.change_membership_if(ChangeMembers::SetNodes(moved.clone()), false, [unchanged]);
    match tokio::time::timeout(task.config.limits.request_timeout(), change).await {
        Ok(Ok(_)) => tracing::info!(?moved, "members' new addresses were recorded"),
        Ok(Err(error)) => tracing::warn!(%error, "members' new addresses were not recorded; retrying"),
        Err(_) => tracing::warn!("members' new addresses were not committed in time"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(name: &str, address: &str) -> Member {
        Member { name: name.to_owned(), peer_address: address.to_owned(), ..Member::default() }
    }

    /// Each row has the dialed address, and the id, name and advertised address in the response.
    fn responses(rows: &[(&str, u64, &str, &str)]) -> Responses {
        rows.iter().map(|&(at, id, name, own)| (at.to_owned(), (NodeId(id), node(name, own)))).collect()
    }

    #[test]
    fn only_the_same_node_at_one_listed_address_has_moved() {
        let (members, founders) = (Members::from([(1, node("n1", "a"))]), ["b".to_owned()]);
        let moved = |found: Responses| moved_members(&members, &found, &founders).remove(&1);
        assert_eq!(moved(responses(&[("a", 2, "n2", "a"), ("b", 1, "n1", "b")])), Some(node("n1", "b")));
        assert_eq!(moved(responses(&[("b", 3, "n1", "b")])), None, "it lost its data");
        assert_eq!(moved(responses(&[("b", 1, "n2", "b")])), None, "another node has its disk");
        assert_eq!(moved(responses(&[("b", 1, "n1", "c")])), None, "not listed");
        let proxied = responses(&[("a", 1, "n1", "b"), ("b", 1, "n1", "b")]);
        assert_eq!(duplicate(&proxied), None);
        assert_eq!(moved(proxied), None);
        assert_eq!(duplicate(&responses(&[("a", 1, "n1", "a"), ("b", 1, "n1", "b")])), Some(NodeId(1)));
    }
}
