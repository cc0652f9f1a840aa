//! Who is at an address: nodes that have only been given each other's addresses ask this first.

use std::time::Duration;

use assent_ledger::ids::NodeId;
use assent_proto::v1::{IntroduceRequest, IntroduceResponse, JoinRequest, JoinResponse, NodeAddress};

use super::Discovery;
use super::own_member;
use super::storage_key::DifferentKey;
use crate::store::replication::types::Member;

/// How long an answer may take. Where a pod is just starting there is nobody yet.
const ANSWERS_WITHIN: Duration = Duration::from_secs(3);

/// Why a node's answer is missing or cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PeerError {
    #[error("{0}")]
    Address(String),
    #[error("{}", .0.message())]
    Failed(tonic::Status),
    #[error("no response within {ANSWERS_WITHIN:?}")]
    Silent,
    #[error("its address belongs to node {0}")]
    Replaced(NodeId),
    #[error(
        "the node at {address} is {found}, not {expected}: a node that was restored or lost its data has a new id; use its current identity"
    )]
    OtherId { address: String, found: NodeId, expected: NodeId },
    #[error(transparent)]
    Key(#[from] DifferentKey),
}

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
pub(crate) fn introduction(task: &Discovery) -> IntroduceResponse {
    IntroduceResponse {
        node: Some(address(task.leadership.id(), own_member(&task.config))),
        member: !task.leadership.members().is_empty(),
        // A node that is fenced off may be of a cluster that the ledger went on without.
        cosigner_key: task.cosigner.public_key().as_bytes().to_vec().into(),
        receipt_key: task.receipts.public_key().as_bytes().to_vec().into(),
        storage_key_fingerprint: task.network.key_fingerprint().to_owned(),
        leader: task
            .leadership
            .leader()
            .filter(|_| !task.fence.is_up())
            .map(|(_, leader)| leader.peer_address)
            .unwrap_or_default(),
    }
}

/// Asks whoever is at an address; `Err` says why there is no answer.
pub(crate) async fn ask(task: &Discovery, at: &str) -> Result<IntroduceResponse, PeerError> {
    let mut client = task.network.at(at).map_err(PeerError::Address)?;
    let asked = client.introduce(IntroduceRequest { ledger: task.config.origin.to_string() });
    within(asked).await
}

/// Asks a leader for a place in its cluster.
pub(crate) async fn join(task: &Discovery, at: &str) -> Result<JoinResponse, PeerError> {
    let mut client = task.network.at(at).map_err(PeerError::Address)?;
    let own = Some(address(task.leadership.id(), own_member(&task.config)));
    let storage_key_fingerprint = task.network.key_fingerprint().to_owned();
    let asked = client.join(JoinRequest { ledger: task.config.origin.to_string(), node: own, storage_key_fingerprint });
    within(asked).await
}

async fn within<T>(asked: impl Future<Output = Result<tonic::Response<T>, tonic::Status>>) -> Result<T, PeerError> {
    match tokio::time::timeout(ANSWERS_WITHIN, asked).await {
        Ok(Ok(answer)) => Ok(answer.into_inner()),
        Ok(Err(status)) => Err(PeerError::Failed(status)),
        Err(_) => Err(PeerError::Silent),
    }
}
