//! Who is at an address: nodes that have only been given each other's addresses ask this first.

use std::time::Duration;

use assent_ledger::ids::NodeId;
use assent_proto::v1::{IntroduceRequest, IntroduceResponse, JoinRequest, JoinResponse, NodeAddress};

use super::own_member;
use crate::node::Node;
use crate::store::replication::types::Member;

/// How long an answer may take. Where a pod is just starting there is nobody yet.
const ANSWERS_WITHIN: Duration = Duration::from_secs(3);

/// A node as it is sent to others.
pub fn address(id: NodeId, member: Member) -> NodeAddress {
    let Member { name, peer_address, client_address } = member;
    NodeAddress { node: id.0, name, client_address, peer_address }
}

/// A node as another one has sent it.
pub fn member(sent: NodeAddress) -> (NodeId, Member) {
    let NodeAddress { node, name, client_address, peer_address } = sent;
    (NodeId(node), Member { name, peer_address, client_address })
}

/// What this node says of itself.
pub fn introduction(node: &Node) -> IntroduceResponse {
    IntroduceResponse {
        node: Some(address(node.id(), own_member(node.config()))),
        member: !node.members().is_empty(),
        // A node that is fenced off may be of a cluster that the ledger went on without.
        cosigner_key: node.cosigner().public_key().as_bytes().to_vec().into(),
        receipt_key: node.receipts().public_key().as_bytes().to_vec().into(),
        storage_key_fingerprint: node.network().key_fingerprint().to_owned(),
        leader: node
            .leader()
            .filter(|_| !node.fence().is_up())
            .map(|(_, leader)| leader.peer_address)
            .unwrap_or_default(),
    }
}

/// Asks whoever is at an address; `Err` says why there is no answer.
pub async fn ask(node: &Node, at: &str) -> Result<IntroduceResponse, String> {
    let mut client = node.network().at(at)?;
    let asked = client.introduce(IntroduceRequest { ledger: node.origin().to_string() });
    within(asked).await
}

/// Asks a leader for a place in its cluster.
pub async fn join(node: &Node, at: &str) -> Result<JoinResponse, String> {
    let mut client = node.network().at(at)?;
    let own = Some(address(node.id(), own_member(node.config())));
    let storage_key_fingerprint = node.network().key_fingerprint().to_owned();
    let asked = client.join(JoinRequest { ledger: node.origin().to_string(), node: own, storage_key_fingerprint });
    within(asked).await
}

async fn within<T>(asked: impl Future<Output = Result<tonic::Response<T>, tonic::Status>>) -> Result<T, String> {
    match tokio::time::timeout(ANSWERS_WITHIN, asked).await {
        Ok(Ok(answer)) => Ok(answer.into_inner()),
        Ok(Err(status)) => Err(status.message().to_owned()),
        Err(_) => Err(format!("no response within {ANSWERS_WITHIN:?}")),
    }
}
