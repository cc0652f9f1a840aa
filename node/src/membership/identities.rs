//! The members' public keys, gathered by the node that is asked: an operator often reaches only one of them.

use assent_ledger::ids::NodeId;
use assent_proto::v1::{IntroduceResponse, NodeIdentity};
use futures::future::join_all;

use super::Discovery;
use super::introduction::{PeerError, ask, introduction, member};
use crate::store::replication::types::Member;

/// Every member with its keys, or with what keeps it from answering.
pub(crate) async fn identities(task: &Discovery) -> Vec<NodeIdentity> {
    let endorsed = task.leadership.endorsed_nodes().unwrap_or_default();
    let mut members: Vec<_> = task.leadership.members().into_iter().map(|(id, member)| (NodeId(id), member)).collect();
    if members.is_empty() {
        members = waiting_founders(task).await.unwrap_or_default();
    }
    join_all(members.into_iter().map(|(id, member)| {
        let endorsed = endorsed.contains(&id);
        async move { identity(id, introduced(task, id, &member).await, member, endorsed) }
    }))
    .await
}

/// All founders, if they wait for a person to begin their cluster because the storage cannot choose between two.
async fn waiting_founders(task: &Discovery) -> Option<Vec<(NodeId, Member)>> {
    let founders = &task.config.cluster.as_ref()?.founders;
    if task.anchor.puts_only_if_absent().await.ok()? {
        return None;
    }
    let answers = join_all(founders.iter().map(|at| ask(task, at))).await;
    answers.into_iter().map(|answer| answer.ok().filter(|founder| !founder.member)?.node.map(member)).collect()
}

async fn introduced(task: &Discovery, id: NodeId, member: &Member) -> Result<IntroduceResponse, PeerError> {
    if id == task.leadership.id() {
        return Ok(introduction(task));
    }
    let answer = ask(task, &member.peer_address).await?;
    // A replacement may have its address by now.
    match answer.node.as_ref().map(|node| NodeId(node.node)) {
        Some(found) if found == id => Ok(answer),
        found => Err(PeerError::Replaced(found.unwrap_or_default())),
    }
}

fn identity(
    id: NodeId,
    introduced: Result<IntroduceResponse, PeerError>,
    member: Member,
    endorsed: bool,
) -> NodeIdentity {
    let Member { name, peer_address, client_address } = member;
    let known =
        NodeIdentity { node_id: id.to_string(), name, client_address, peer_address, endorsed, ..Default::default() };
    match introduced {
        Ok(IntroduceResponse { cosigner_key, receipt_key, .. }) => NodeIdentity { cosigner_key, receipt_key, ..known },
        Err(trouble) => NodeIdentity { trouble: trouble.to_string(), ..known },
    }
}
