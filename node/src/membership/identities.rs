//! The members' public keys, gathered by the node that is asked: an operator often reaches only one of them.

use assent_ledger::ids::NodeId;
use assent_proto::v1::{IntroduceResponse, NodeIdentity};
use futures::future::join_all;

use super::introduction::{ask, introduction, member};
use crate::node::Node;
use crate::store::replication::types::Member;

/// Every member with its keys, or with what keeps it from answering.
pub async fn identities(node: &Node) -> Vec<NodeIdentity> {
    let endorsed = node.endorsed_nodes().unwrap_or_default();
    let mut members: Vec<_> = node.members().into_iter().map(|(id, member)| (NodeId(id), member)).collect();
    if members.is_empty() {
        members = waiting_founders(node).await.unwrap_or_default();
    }
    join_all(members.into_iter().map(|(id, member)| {
        let endorsed = endorsed.contains(&id);
        async move { identity(id, told(node, id, &member).await, member, endorsed) }
    }))
    .await
}

/// All founders, if they wait for a person to begin their cluster because the storage cannot choose between two.
async fn waiting_founders(node: &Node) -> Option<Vec<(NodeId, Member)>> {
    let founders = &node.config().cluster.as_ref()?.founders;
    if node.anchor().puts_only_if_absent().await.ok()? {
        return None;
    }
    let answers = join_all(founders.iter().map(|at| ask(node, at))).await;
    answers.into_iter().map(|answer| answer.ok().filter(|founder| !founder.member)?.node.map(member)).collect()
}

async fn told(node: &Node, id: NodeId, member: &Member) -> Result<IntroduceResponse, String> {
    if id == node.id() {
        return Ok(introduction(node));
    }
    let answer = ask(node, &member.peer_address).await?;
    // A replacement may have its address by now.
    match answer.node.as_ref().map(|node| NodeId(node.node)) {
        Some(found) if found == id => Ok(answer),
        found => Err(format!("its address belongs to node {}", found.unwrap_or_default())),
    }
}

fn identity(id: NodeId, told: Result<IntroduceResponse, String>, member: Member, endorsed: bool) -> NodeIdentity {
    let Member { name, peer_address, client_address } = member;
    let known =
        NodeIdentity { node_id: id.to_string(), name, client_address, peer_address, endorsed, ..Default::default() };
    match told {
        Ok(IntroduceResponse { cosigner_key, receipt_key, .. }) => NodeIdentity { cosigner_key, receipt_key, ..known },
        Err(trouble) => NodeIdentity { trouble, ..known },
    }
}
