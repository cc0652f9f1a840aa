//! Changes of membership: operators only, decided by the leader's Raft.

use std::collections::BTreeSet;
use std::future::Future;
use std::time::{Duration, Instant};

use assent_ledger::ids::NodeId;
use assent_proto::v1::cluster_client::ClusterClient;
use assent_proto::v1::{
    AddLearnerRequest, ChangeMembersRequest, MembershipResponse, RemoveLearnerRequest, TransferLeaderRequest,
};
use openraft::async_runtime::watch::WatchReceiver;
use openraft::errors::{ClientWriteError, RaftError};
use openraft::raft::ClientWriteResponse;
use openraft::{ChangeMembers, RaftMetrics};
use tonic::metadata::MetadataMap;
use tonic::transport::Channel;
use tonic::{Request, Response, Status};

use super::errors::{self, CallError};
use super::route::Route;
use super::{Api, auth, convert, forward, must_be_operator};
use crate::consensus::outcome::ApiError;
use crate::membership::check_voters;
use crate::store::replication::types::{Member, StoredMembership, TypeConfig};

/// How long a change of the voters waits for them to answer; less than a client waits for one attempt.
const VOTER_WAIT: Duration = Duration::from_secs(1);

type Written = Result<ClientWriteResponse<TypeConfig>, RaftError<TypeConfig, ClientWriteError<TypeConfig>>>;

/// Who carries a change out.
enum Change<Q> {
    /// This node, for an operator.
    Here(Q),
    /// The leader has.
    Done(MembershipResponse),
}

impl Api {
    /// Adds a node that only receives, until it has caught up and is made a voter; or corrects a member's addresses.
    pub(super) async fn add_learner(
        &self,
        metadata: &MetadataMap,
        request: AddLearnerRequest,
    ) -> Result<MembershipResponse, CallError> {
        let call = |mut client: ClusterClient<Channel>, asked| async move { client.add_learner(asked).await };
        match self.change(metadata, request, call).await? {
            Change::Done(response) => Ok(response),
            Change::Here(request) => {
                let (id, member) = convert::cluster::member("member", &request.member.unwrap_or_default())?;
                let raft = self.node.raft();
                let change = addition(&self.node.raft_metrics().membership_config, id, &member)?;
                self.node.check_candidates(&[(id.0, member.clone())].into()).await.map_err(ApiError::conflict)?;
                match change {
                    // Not waited for: a snapshot may take longer than any call. `Info` shows how far the learner is.
                    Addition::Learner => Ok(self.written(raft.add_learner(id.0, member, false)).await?),
                    Addition::Correction => {
                        let corrected = ChangeMembers::SetNodes([(id.0, member)].into());
                        Ok(self.written(raft.change_membership(corrected, false)).await?)
                    }
                }
            }
        }
    }

    /// Removes a node without a vote, whether it lives or not.
    pub(super) async fn remove_learner(
        &self,
        metadata: &MetadataMap,
        request: RemoveLearnerRequest,
    ) -> Result<MembershipResponse, CallError> {
        let call = |mut client: ClusterClient<Channel>, asked| async move { client.remove_learner(asked).await };
        match self.change(metadata, request, call).await? {
            Change::Done(response) => Ok(response),
            Change::Here(request) => {
                let id = convert::cluster::node_id("node_id", &request.node_id)?;
                let raft = self.node.raft();
                check_removable(&self.node.raft_metrics().membership_config, id)?;
                Ok(self.written(raft.change_membership(ChangeMembers::RemoveNodes([id.0].into()), false)).await?)
            }
        }
    }

    /// Makes exactly these nodes the voters; voters that are left out leave the cluster.
    pub(super) async fn change_members(
        &self,
        metadata: &MetadataMap,
        request: ChangeMembersRequest,
    ) -> Result<MembershipResponse, CallError> {
        let call = |mut client: ClusterClient<Channel>, asked| async move { client.change_members(asked).await };
        match self.change(metadata, request, call).await? {
            Change::Done(response) => Ok(response),
            Change::Here(request) => {
                let voters = convert::cluster::voters(&request.voters)?;
                let (mut new, present) = (self.node.members(), self.node.voters());
                new.retain(|id, _| voters.contains(id) && !present.contains_key(id));
                self.node.check_candidates(&new).await.map_err(ApiError::conflict)?;
                self.await_voters(&voters).await?;
                Ok(self.written(self.node.raft().change_membership(voters, false)).await?)
            }
        }
    }

    /// Waits briefly until these voters could commit. A learner that was added a moment ago has not answered yet.
    async fn await_voters(&self, voters: &BTreeSet<u64>) -> Result<(), ApiError> {
        let (peers, lately) = (self.node.network().peers(), self.node.config().raft.lately());
        let answers = |id: u64| id == self.node.id().0 || peers.answered_within(id, lately);
        let deadline = Instant::now() + VOTER_WAIT;
        loop {
            let present = self.node.voters().into_keys().collect();
            let checked = check_majority(&present, "the current voters have", answers)
                .and_then(|()| check_voters(&self.node.raft_metrics(), voters))
                .and_then(|()| check_majority(voters, "these voters would have", answers));
            if checked.is_ok() || Instant::now() >= deadline {
                return checked;
            }
            tokio::time::sleep(VOTER_WAIT / 40).await;
        }
    }

    /// Hands leadership to a voter and waits until it leads.
    pub(super) async fn transfer_leader(
        &self,
        metadata: &MetadataMap,
        request: TransferLeaderRequest,
    ) -> Result<MembershipResponse, CallError> {
        let call = |mut client: ClusterClient<Channel>, asked| async move { client.transfer_leader(asked).await };
        match self.change(metadata, request, call).await? {
            Change::Done(response) => Ok(response),
            Change::Here(request) => {
                let asked = match request.node_id.as_str() {
                    "" => None,
                    text => Some(convert::cluster::node_id("node_id", text)?),
                };
                Ok(self.transfer_to(asked).await?)
            }
        }
    }

    /// Passes a change on to the leader, or admits it here if the caller is an operator.
    async fn change<Q, F>(
        &self,
        metadata: &MetadataMap,
        request: Q,
        call: impl FnOnce(ClusterClient<Channel>, Request<Q>) -> F,
    ) -> Result<Change<Q>, CallError>
    where
        F: Future<Output = Result<Response<MembershipResponse>, Status>>,
    {
        match self.route().await? {
            Route::Here => {
                must_be_operator(&self.caller(metadata).await?)?;
                Ok(Change::Here(request))
            }
            Route::Leader(address) => {
                auth::token_hash_of(metadata)?;
                let client = self.forwarder.cluster(&address)?;
                let answer = self.forwarder.answer(call(client, forward::onward(request, metadata)?)).await?;
                Ok(Change::Done(answer.into_inner()))
            }
        }
    }

    async fn written(&self, change: impl Future<Output = Written>) -> Result<MembershipResponse, ApiError> {
        let change = async {
            // openraft refuses a change until a new leader has committed an entry of its term. If Raft has stopped, the change reports it.
            let ready = |metrics: &RaftMetrics<TypeConfig>| {
                !metrics.state.is_leader()
                    || metrics.last_applied.is_some_and(|id| id.leader_id.term == metrics.current_term)
            };
            let _ = self.node.raft().metrics().wait_until(ready).await;
            change.await
        };
        match tokio::time::timeout(self.request_timeout(), change).await {
            Ok(Ok(response)) => Ok(MembershipResponse { log_index: response.log_id.index }),
            Ok(Err(error)) => Err(refused(error)),
            Err(_) => Err(errors::with_message(
                ApiError::unknown(""),
                "the change was not committed in time; check the membership before retrying",
            )),
        }
    }

    async fn transfer_to(&self, asked: Option<NodeId>) -> Result<MembershipResponse, ApiError> {
        let raft = self.node.raft();
        let mut watched = raft.metrics();
        let to = self.node.choose_successor(asked).await.map_err(|error| ApiError::conflict(error.to_string()))?;
        let log_index = self.node.raft_metrics().last_log_index.unwrap_or(0);
        raft.trigger()
            .transfer_leader(to)
            .await
            .map_err(|fatal| errors::with_message(ApiError::stopping(), format!("raft: {fatal}")))?;
        let handed = watched.wait_until(|metrics| metrics.current_leader == Some(to));
        match tokio::time::timeout(self.request_timeout(), handed).await {
            Ok(Ok(_)) => Ok(MembershipResponse { log_index }),
            _ => Err(errors::with_message(
                ApiError::no_leader(),
                format!("node {} has not become the leader; check the current leader before retrying", NodeId(to)),
            )),
        }
    }
}

/// What adding a node comes to.
#[derive(Debug, PartialEq, Eq)]
enum Addition {
    /// It is new.
    Learner,
    /// It is a member, voter or not, that has moved.
    Correction,
}

/// A member may say that it has moved; it may not take another's place. The name must be the same, for the node's certificate carries it, and
/// the addresses must not be those of a member of another name. What this cannot see does no harm either: every message names the node that
/// it is meant for, and another one refuses it.
fn addition(membership: &StoredMembership, id: NodeId, member: &Member) -> Result<Addition, ApiError> {
    let Some(known) = membership.get_node(&id.0) else { return Ok(Addition::Learner) };
    if known.name != member.name {
        return Err(ApiError::conflict(format!(
            "node {id} is named {:?}, not {:?}; a different node needs a different id",
            known.name, member.name
        )));
    }
    let taken = |other: &Member| {
        other.name != member.name
            && (other.peer_address == member.peer_address || other.client_address == member.client_address)
    };
    match membership.nodes().find(|(_, other)| taken(other)) {
        Some((other, _)) => Err(ApiError::conflict(format!(
            "node {} already uses one of these addresses; correct that first",
            NodeId(*other)
        ))),
        None => Ok(Addition::Correction),
    }
}

fn check_removable(membership: &StoredMembership, id: NodeId) -> Result<(), ApiError> {
    if membership.get_node(&id.0).is_none() {
        return Err(ApiError::conflict(format!("node {id} is not in the cluster")));
    }
    if membership.voter_ids().any(|voter| voter == id.0) {
        return Err(ApiError::conflict(format!("node {id} is a voter; to remove it, set the voters without it")));
    }
    Ok(())
}

/// A change needs a majority of the present voters and of the new ones. Without the second it would stop the ledger, and could not be undone.
fn check_majority(voters: &BTreeSet<u64>, who: &str, answers: impl Fn(u64) -> bool) -> Result<(), ApiError> {
    let silent: Vec<String> = voters.iter().filter(|id| !answers(**id)).map(|id| NodeId(*id).to_string()).collect();
    if voters.len() - silent.len() > voters.len() / 2 {
        return Ok(());
    }
    let silent = silent.join(", ");
    Err(ApiError::conflict(format!("{who} no majority, because {silent} did not respond recently")))
}

fn refused(error: RaftError<TypeConfig, ClientWriteError<TypeConfig>>) -> ApiError {
    match error {
        RaftError::APIError(ClientWriteError::ChangeMembershipError(error)) => ApiError::conflict(error.to_string()),
        RaftError::APIError(ClientWriteError::PreconditionFailed(error)) => ApiError::conflict(error.to_string()),
        RaftError::APIError(error) => ApiError::unknown(format!("the leader changed: {error}")),
        RaftError::Fatal(fatal) => ApiError::unknown(format!("raft: {fatal}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::replication::types::Membership;
    use std::collections::BTreeMap;

    fn member(name: &str, port: u16) -> Member {
        let address = |port: u16| format!("127.0.0.1:{port}");
        Member { name: name.to_owned(), peer_address: address(port), client_address: address(port + 1) }
    }

    /// Voter 1 and learner 2.
    fn membership() -> StoredMembership {
        let nodes: BTreeMap<u64, Member> = [(1, member("n1", 10)), (2, member("n2", 20))].into();
        StoredMembership::new(None, Membership::new(vec![[1].into()], nodes).unwrap())
    }

    #[test]
    fn a_member_may_move_but_nobody_takes_anothers_place() {
        let asked = |id, name, port| addition(&membership(), NodeId(id), &member(name, port));
        assert_eq!(asked(3, "n3", 30).unwrap(), Addition::Learner);
        assert_eq!(asked(1, "n1", 30).unwrap(), Addition::Correction);
        assert_eq!(asked(2, "n2", 20).unwrap(), Addition::Correction, "said twice");
        assert_eq!(asked(3, "n1", 10).unwrap(), Addition::Learner, "a wiped node comes back where its old self was");
        assert!(asked(1, "n3", 30).is_err(), "another name");
        assert!(asked(2, "n2", 10).is_err(), "another member's addresses");
        let shared = Member { client_address: member("n1", 10).client_address, ..member("n2", 40) };
        assert!(addition(&membership(), NodeId(2), &shared).is_err());
    }

    #[test]
    fn only_nodes_without_a_vote_are_removed() {
        assert!(check_removable(&membership(), NodeId(2)).is_ok());
        assert!(check_removable(&membership(), NodeId(1)).is_err());
        assert!(check_removable(&membership(), NodeId(3)).is_err());
    }
}
