//! Administrative commands and cluster membership.

use core::future::Future;

use assent_proto::commands_of;
use assent_proto::v1;
use assent_proto::v1::admin_client::AdminClient;
use assent_proto::v1::approvals_client::ApprovalsClient;
use assent_proto::v1::capabilities_client::CapabilitiesClient;
use assent_proto::v1::cluster_client::ClusterClient;
use assent_proto::v1::control_client::ControlClient;
use assent_proto::v1::execution_client::ExecutionClient;
use assent_proto::v1::memory_client::MemoryClient;
use assent_proto::v1::messages_client::MessagesClient;
use assent_proto::v1::runs_client::RunsClient;
use assent_proto::v1::signals_client::SignalsClient;
use tonic::transport::Channel;
use tonic::{Request, Response, Status};

use crate::call::{authorized, call, call_batched};
use crate::client::{Client, fill_id};
use crate::deadline::Deadline;
use crate::error::{ClientError, Failure, History, Kind};

/// A method under its name in the service, which may differ from the client's.
macro_rules! called {
    ($service:ident, $channel:ident, $message:ident, $method:ident) => {
        $service::new($channel).$method($message)
    };
    ($service:ident, $channel:ident, $message:ident, $method:ident, $call:ident) => {
        $service::new($channel).$call($message)
    };
}

/// Sends a command. Redemptions and completions may join a batch.
macro_rules! sent {
    ($client:ident, $request:ident, $deadline:ident, ExecutionClient, redeem) => {
        call_batched(&$client.endpoints, $deadline, &$request)
    };
    ($client:ident, $request:ident, $deadline:ident, ExecutionClient, complete) => {
        call_batched(&$client.endpoints, $deadline, &$request)
    };
    ($client:ident, $request:ident, $deadline:ident, $service:ident, $($method:ident),+) => {
        $client.command($request.request_id.clone(), $request, $deadline, |channel, message| async move {
            called!($service, channel, message, $($method),+).await
        })
    };
}

/// Request of any command, for callers that handle several kinds of request uniformly.
pub trait CommandRequest: Clone + Send + Sync + 'static {
    /// The answer.
    type Response;
    /// The method's name.
    const METHOD: &'static str;
    /// Gives the request an id.
    fn identify(&mut self, id: String);
    /// Calls the method.
    fn send(
        self,
        client: &Client,
        deadline: Deadline,
    ) -> impl Future<Output = Result<Self::Response, ClientError>> + Send;
}

impl CommandRequest for v1::EvaluateRequest {
    type Response = v1::EvaluateResponse;
    const METHOD: &'static str = "evaluate";

    fn identify(&mut self, id: String) {
        self.request_id = id;
    }

    async fn send(self, client: &Client, deadline: Deadline) -> Result<Self::Response, ClientError> {
        client.evaluate(self, deadline).await.map(|decision| decision.response)
    }
}

macro_rules! commands {
    ($($(#[$doc:meta])* $method:ident($request:ident) -> $response:ident via $service:ident $(as $call:ident)?;)*) => {
        impl Client {
            $(
                $(#[$doc])*
                ///
                /// An empty `request_id` is filled in; retries carry the same one.
                pub async fn $method(
                    &self,
                    mut request: v1::$request,
                    deadline: Deadline,
                ) -> Result<v1::$response, ClientError> {
                    fill_id(&mut request.request_id)?;
                    sent!(self, request, deadline, $service, $method $(, $call)?).await
                }
            )*
        }

        $(
            impl CommandRequest for v1::$request {
                type Response = v1::$response;
                const METHOD: &'static str = stringify!($method);

                fn identify(&mut self, id: String) {
                    self.request_id = id;
                }

                async fn send(self, client: &Client, deadline: Deadline) -> Result<v1::$response, ClientError> {
                    client.$method(self, deadline).await
                }
            }
        )*
    };
}

/// The commands of a service whose methods have the names of the client's.
macro_rules! as_named {
    ($service:ident [$($(#[$doc:meta])* $method:ident: $request:ident -> $response:ident;)*]) => {
        commands! { $($(#[$doc])* $method($request) -> $response via $service;)* }
    };
}

commands_of!(Admin, as_named, { AdminClient });
commands_of!(Control, as_named, { ControlClient });
commands_of!(Execution, as_named, { ExecutionClient });

commands! {
    /// Makes a run do less, or lets a restricted one go on.
    set_run_mode(SetRunModeRequest) -> CommandResponse via RunsClient as set_mode;
    /// Lets a quarantined run go on.
    release_quarantine(ReleaseQuarantineRequest) -> CommandResponse via RunsClient as release;
    /// Attaches taint to an open run.
    attach_taint(AttachTaintRequest) -> CommandResponse via RunsClient;
    /// Records what an open run did besides calls.
    record_step(RecordStepRequest) -> CommandResponse via RunsClient;
    /// Reports signals about a run, a subject or the whole tenant.
    report_signal(ReportSignalRequest) -> CommandResponse via SignalsClient as report;
    /// Asks for a lease within a capability of the bundle that needs one.
    request_capability(RequestCapabilityRequest) -> RulingResponse via CapabilitiesClient as request;
    /// Passes a lease, or a standing capability, on to another subject, narrowed.
    delegate(DelegateRequest) -> RulingResponse via CapabilitiesClient;
    /// Takes a lease back, and with it everything that was passed on from it.
    revoke_capability(RevokeCapabilityRequest) -> RulingResponse via CapabilitiesClient as revoke;
    /// A person's answer to a call that waits for it.
    resolve_approval(ResolveApprovalRequest) -> RulingResponse via ApprovalsClient as resolve;
    /// A signed vote; [`crate::signing::VoteDraft`] makes the request.
    resolve_signed(ResolveSignedRequest) -> RulingResponse via ApprovalsClient;
    /// Answers an approver's question about a waiting call.
    answer(AnswerQuestionRequest) -> RulingResponse via ApprovalsClient;
    /// Keeps a value in memory.
    memory_write(MemoryWriteRequest) -> RulingResponse via MemoryClient as write;
    /// Reads a value, or asks to query an external store.
    memory_read(MemoryReadRequest) -> RulingResponse via MemoryClient as read;
    /// Drops a value.
    memory_forget(MemoryForgetRequest) -> RulingResponse via MemoryClient as forget;
    /// Asks which of the items that an external query has found may be used.
    memory_release(MemoryReleaseRequest) -> RulingResponse via MemoryClient as release;
    /// Keeps an entry from being read, or lets it be read again.
    memory_quarantine(MemoryQuarantineRequest) -> RulingResponse via MemoryClient as quarantine;
    /// Makes a key known with which a subject signs its messages.
    register_agent_key(RegisterAgentKeyRequest) -> RulingResponse via MessagesClient as register_key;
    /// Puts a key in the place of another one, which vouches for it.
    rotate_agent_key(RotateAgentKeyRequest) -> RulingResponse via MessagesClient as rotate_key;
    /// Records a signed message before it is delivered.
    record_message(RecordMessageRequest) -> RulingResponse via MessagesClient as record;
    /// Creates the ledger: initialises Raft and commits the genesis.
    bootstrap(BootstrapRequest) -> CommandResponse via ClusterClient;
    /// Lets a ledger that waits for its anchors go on without them.
    resume_ledger(ResumeRequest) -> CommandResponse via ClusterClient as resume;
}

impl Client {
    /// What the node that the client is connected to says about itself and the cluster; it does not wait for a leader.
    pub async fn cluster_info(&self, deadline: Deadline) -> Result<v1::ClusterInfoResponse, ClientError> {
        let request = v1::ClusterInfoRequest {};
        call(&self.endpoints, Kind::Read, deadline, request, |channel, message| async move {
            ClusterClient::new(channel).info(message).await
        })
        .await
    }

    /// The members' public keys, as each member says them itself.
    pub async fn identities(&self, deadline: Deadline) -> Result<Vec<v1::NodeIdentity>, ClientError> {
        let request = v1::IdentitiesRequest {};
        let answer = call(&self.endpoints, Kind::Read, deadline, request, |channel, message| async move {
            ClusterClient::new(channel).identities(message).await
        });
        Ok(answer.await?.nodes)
    }

    /// What one particular node, `host:port`, says about itself and the cluster; asked once.
    pub async fn cluster_info_of(
        &self,
        endpoint: &str,
        deadline: Deadline,
    ) -> Result<v1::ClusterInfoResponse, ClientError> {
        let ask = |mut client: ClusterClient<_>, request| async move { client.info(request).await };
        self.ask_one(endpoint, deadline, v1::ClusterInfoRequest {}, ask).await
    }

    /// What the node that the client is connected to finds out about its machine and its surroundings.
    pub async fn examine(&self, deadline: Deadline) -> Result<Vec<v1::Finding>, ClientError> {
        let request = v1::ExamineRequest {};
        let answer = call(&self.endpoints, Kind::Read, deadline, request, |channel, message| async move {
            ClusterClient::new(channel).examine(message).await
        });
        Ok(answer.await?.findings)
    }

    /// The same from one particular node, `host:port`; asked once.
    pub async fn examine_of(&self, endpoint: &str, deadline: Deadline) -> Result<Vec<v1::Finding>, ClientError> {
        let ask = |mut client: ClusterClient<_>, request| async move { client.examine(request).await };
        Ok(self.ask_one(endpoint, deadline, v1::ExamineRequest {}, ask).await?.findings)
    }

    async fn ask_one<Q, A, F>(
        &self,
        endpoint: &str,
        deadline: Deadline,
        request: Q,
        ask: impl FnOnce(ClusterClient<Channel>, Request<Q>) -> F,
    ) -> Result<A, ClientError>
    where
        F: Future<Output = Result<Response<A>, Status>>,
    {
        let unavailable = |failure: Failure| {
            let mut history = History::default();
            history.note(&failure);
            history.give_up(&Kind::Read, failure)
        };
        let connection = self.endpoints.connect_to(endpoint, deadline).await.map_err(unavailable)?;
        let token = self.endpoints.authorization(deadline).await.map_err(unavailable)?;
        let time = deadline.attempt(self.endpoints.policy().attempt_max);
        let request = authorized(request, token.as_ref(), time);
        match tokio::time::timeout(time, ask(ClusterClient::new(connection.channel), request)).await {
            Ok(Ok(response)) => Ok(response.into_inner()),
            Ok(Err(status)) => Err(unavailable(Failure::from_status(&status))),
            Err(_) => Err(unavailable(Failure::timeout())),
        }
    }

    /// Adds a node as a learner, or corrects a member's addresses. Not repeated once it may have happened: look at `cluster_info` then.
    pub async fn add_learner(
        &self,
        member: v1::MemberInfo,
        deadline: Deadline,
    ) -> Result<v1::MembershipResponse, ClientError> {
        let request = v1::AddLearnerRequest { member: Some(member) };
        call(&self.endpoints, Kind::Once, deadline, request, |channel, message| async move {
            ClusterClient::new(channel).add_learner(message).await
        })
        .await
    }

    /// Removes a node that has no vote. Not repeated once it may have happened: look at `cluster_info` then.
    pub async fn remove_learner(
        &self,
        node_id: String,
        deadline: Deadline,
    ) -> Result<v1::MembershipResponse, ClientError> {
        let request = v1::RemoveLearnerRequest { node_id };
        call(&self.endpoints, Kind::Once, deadline, request, |channel, message| async move {
            ClusterClient::new(channel).remove_learner(message).await
        })
        .await
    }

    /// Sets the voters, all of them, by node id. Not repeated once it may have happened.
    pub async fn change_members(
        &self,
        voters: Vec<String>,
        deadline: Deadline,
    ) -> Result<v1::MembershipResponse, ClientError> {
        let request = v1::ChangeMembersRequest { voters };
        call(&self.endpoints, Kind::Once, deadline, request, |channel, message| async move {
            ClusterClient::new(channel).change_members(message).await
        })
        .await
    }

    /// Hands leadership to a node, or to the follower that is furthest when `node_id` is empty. Not repeated once it
    /// may have happened.
    pub async fn transfer_leader(
        &self,
        node_id: String,
        deadline: Deadline,
    ) -> Result<v1::MembershipResponse, ClientError> {
        let request = v1::TransferLeaderRequest { node_id };
        call(&self.endpoints, Kind::Once, deadline, request, |channel, message| async move {
            ClusterClient::new(channel).transfer_leader(message).await
        })
        .await
    }

    async fn command<Q, A, F, Fut>(&self, id: String, request: Q, deadline: Deadline, send: F) -> Result<A, ClientError>
    where
        Q: Clone,
        F: Fn(Channel, Request<Q>) -> Fut,
        Fut: Future<Output = Result<Response<A>, Status>>,
    {
        call(&self.endpoints, Kind::Write(id), deadline, request, send).await
    }
}
