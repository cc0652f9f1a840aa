//! The incoming half of the nodes' network. Only certificates of nodes are served here, and only calls meant for this node.

use std::pin::Pin;
use std::sync::{Arc, OnceLock};

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Time, TreeSize};
use assent_proto::v1::peer_server::Peer;
use assent_proto::v1::{
    CosignRequest, CosignResponse, IntroduceRequest, IntroduceResponse, JoinRequest, JoinResponse, LastUsesRequest,
    LastUsesResponse, RaftCall, RaftMessage, RecordReadsRequest, RecordReadsResponse, SnapshotChunk, StandingRequest,
    StandingResponse, raft_call::Kind,
};
use futures::{Stream, StreamExt};
use openraft::async_runtime::watch::WatchReceiver;
use openraft::raft::{AppendError, StreamAppendError};
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status, Streaming};

use crate::config::tls;
use crate::consensus::network::{FINGERPRINT_KEY, LEDGER_KEY, TARGET_KEY};
use crate::consensus::reach::Dialing;
use crate::lifecycle::payload_reads;
use crate::membership;
use crate::node::Node;
use crate::seal::start;
use crate::store::replication::traces::Traces;
use crate::store::replication::types::TypeConfig;
use crate::store::replication::wire::{self, SnapshotHeader};

/// Serves the other nodes.
pub struct PeerService {
    node: Arc<Node>,
    stop: CancellationToken,
}

impl PeerService {
    /// For one node. `stop` ends what a leader would keep open for ever: the append stream, and a snapshot that is on its way.
    pub fn new(node: Arc<Node>, stop: CancellationToken) -> Self {
        PeerService { node, stop }
    }

    /// Admits a node of this ledger; gives the ids that its certificate names.
    fn admit_node<T>(&self, request: &Request<T>, ledger: &str) -> Result<Vec<String>, Status> {
        // Only the leaf is authenticated: a client can append any certificate to its chain.
        let ids = request.peer_certs().and_then(|chain| Some(tls::spiffe_ids(chain.first()?))).unwrap_or_default();
        if !ids.iter().any(|id| id.starts_with("spiffe://assent/node/")) {
            return Err(Status::permission_denied(
                "this port is for nodes: the certificate names no node (spiffe://assent/node/…); nothing was recorded",
            ));
        }
        if ledger != self.node.origin().as_str() {
            return Err(Status::failed_precondition(format!("this node belongs to ledger {}", self.node.origin())));
        }
        Ok(ids)
    }

    fn admit<T>(&self, request: &Request<T>, ledger: &str, target: u64) -> Result<(), Status> {
        self.admit_node(request, ledger)?;
        if target != self.node.id().0 {
            return Err(Status::failed_precondition(format!("this is node {}", self.node.id())));
        }
        let fingerprint = request.metadata().get(FINGERPRINT_KEY).and_then(|value| value.to_str().ok());
        self.node.admit_storage_key(fingerprint.unwrap_or_default()).map_err(Status::failed_precondition)
    }

    fn admit_stream<T>(&self, request: &Request<T>) -> Result<(), Status> {
        let text = |key| request.metadata().get(key).and_then(|v| v.to_str().ok()).unwrap_or_default().to_owned();
        let target = text(TARGET_KEY).parse().map_err(|_| Status::invalid_argument("no target node specified"))?;
        self.admit(request, &text(LEDGER_KEY), target)
    }

    async fn raft_call(&self, call: &RaftCall) -> Result<Vec<u8>, Status> {
        let (raft, body) = (self.node.raft(), call.body.as_ref());
        match call.kind() {
            Kind::Append => self.append_one(call).await,
            Kind::Vote => {
                let request = wire::decode_vote_request(body).map_err(malformed)?;
                Ok(wire::encode_vote_response(&crate::consensus::vote(raft, request).await.map_err(stopped)?))
            }
            Kind::PreVote => {
                let request = wire::decode_vote_request(body).map_err(malformed)?;
                Ok(wire::encode_vote_response(&raft.pre_vote(request).await.map_err(stopped)?))
            }
            Kind::TransferLeader => {
                let request = wire::decode_transfer(body).map_err(malformed)?;
                if *request.to_node_id() == self.node.id().0 && self.node.declines_to_lead() {
                    return Err(Status::failed_precondition(
                        "this node is fenced or stopping and cannot become the leader",
                    ));
                }
                let response = raft.handle_transfer_leader(request).await.map_err(stopped)?;
                Ok(wire::encode_transfer_response(&response))
            }
            Kind::SnapshotOffer => {
                let (_, header) = wire::decode_snapshot_header(body).map_err(malformed)?;
                let node = self.node.clone();
                let offsets = run_blocking(move || node.store().snapshots().offsets(&header)).await?;
                Ok(wire::encode_offsets(&offsets))
            }
            Kind::Unspecified => Err(Status::invalid_argument("unknown kind of call")),
        }
    }

    /// A heartbeat, as leaders send it.
    async fn append_one(&self, call: &RaftCall) -> Result<Vec<u8>, Status> {
        let request = wire::decode_append(&call.body).map_err(malformed)?;
        self.node.admit_entries(&request.entries)?;
        let known = request.prev_log_id;
        let response = self.node.raft().append_entries(request).await.map_err(stopped)?;
        match response {
            Err(AppendError::HigherVote(_)) => {}
            Err(AppendError::Conflict { .. }) if call.acknowledged => {
                self.node.end_without_acknowledged(known.map_or(0, |id| id.index))
            }
            _ => {
                self.node.network().peers().led();
                self.node.network().reach().heard_leader(call.dialing(), call.lacks_successor);
                self.node.clock().heard_leader(Time(call.clock_micros));
            }
        }
        Ok(wire::encode_append_response(&response))
    }

    async fn take_snapshot(&self, mut pieces: Streaming<SnapshotChunk>) -> Result<Vec<u8>, Status> {
        let first = pieces.next().await.ok_or_else(|| Status::invalid_argument("empty snapshot stream"))??;
        let (vote, header) = wire::decode_snapshot_header(&first.header).map_err(malformed)?;
        let header = Arc::new(header);
        while let Some(piece) = pieces.next().await {
            let (piece, node, header) = (piece?, self.node.clone(), header.clone());
            run_blocking(move || node.store().snapshots().receive(&header, &piece)).await?;
        }
        let folder = self.finish(SnapshotHeader::clone(&header)).await?;
        let snapshot = openraft::Snapshot { meta: folder.header.meta.clone(), snapshot: folder };
        let response = self.node.raft().install_full_snapshot(vote, snapshot).await.map_err(stopped)?;
        Ok(wire::encode_snapshot_response(&response))
    }

    async fn finish(&self, header: SnapshotHeader) -> Result<crate::store::snapshot::SnapshotFolder, Status> {
        let node = self.node.clone();
        run_blocking(move || node.store().snapshots().finish(header)).await
    }
}

async fn run_blocking<T: Send + 'static, E: std::fmt::Display + Send + 'static>(
    work: impl FnOnce() -> Result<T, E> + Send + 'static,
) -> Result<T, Status> {
    tokio::task::spawn_blocking(work)
        .await
        .map_err(|e| Status::internal(e.to_string()))?
        .map_err(|e| Status::data_loss(e.to_string()))
}

fn malformed(error: impl std::fmt::Display) -> Status {
    Status::invalid_argument(format!("malformed message: {error}"))
}

fn stopped(error: impl std::fmt::Display) -> Status {
    Status::unavailable(format!("raft: {error}"))
}

type Answers = Pin<Box<dyn Stream<Item = Result<RaftMessage, Status>> + Send>>;

#[tonic::async_trait]
impl Peer for PeerService {
    type AppendStream = Answers;

    async fn append(&self, request: Request<Streaming<RaftMessage>>) -> Result<Response<Answers>, Status> {
        self.admit_stream(&request)?;
        self.node.admit_append_stream()?;
        let (node, traces) = (self.node.clone(), self.node.traces().clone());
        // Refused entries end the stream with an error, so that the leader backs off.
        let refusal = Arc::new(OnceLock::new());
        let refused =
            futures::stream::iter([refusal.clone()]).filter_map(|it| async move { it.get().cloned().map(Err) });
        // A malformed message ends the stream: what follows it could not be trusted to be in order.
        let requests = request
            .into_inner()
            .map(move |message| decode_request(message, &traces))
            .take_while(|r| futures::future::ready(r.is_some()))
            .filter_map(futures::future::ready)
            .take_while(move |request| {
                futures::future::ready(node.admit_entries(&request.entries).map_err(|error| refusal.set(error)).is_ok())
            })
            // What was taken in is answered; then the stream ends, and with it what keeps the connection open.
            .take_until(self.stop.clone().cancelled_owned())
            .boxed();
        let answers = self.node.raft().stream_append(requests);
        let peers = self.node.network().peers().clone();
        let encoded = answers.map(move |answer| match answer {
            Ok(result) => {
                let result = result.map_err(StreamAppendError::from);
                if !matches!(result, Err(StreamAppendError::HigherVote(_))) {
                    peers.led();
                }
                Ok(RaftMessage { body: wire::encode_stream_result(&result).into(), ..RaftMessage::default() })
            }
            Err(fatal) => Err(stopped(fatal)),
        });
        Ok(Response::new(Box::pin(encoded.chain(refused))))
    }

    async fn call(&self, request: Request<RaftCall>) -> Result<Response<RaftMessage>, Status> {
        self.admit(&request, &request.get_ref().ledger, request.get_ref().target)?;
        let call = request.into_inner();
        let body = self.raft_call(&call).await?.into();
        // This node's own clock, not the ledger's time: the leader makes that of what all say.
        let clock_micros = self.node.clock().steady().now().0;
        let declines_to_lead = self.node.declines_to_lead();
        let sick = self.node.sickness().is_poor_successor();
        let leader = self.node.raft().server_metrics().borrow_watched().current_leader;
        let dialing = leader.map_or(Dialing::Undecided, |id| self.node.network().reach().dialing(id)).into();
        let mut response = Response::new(RaftMessage {
            body,
            clock_micros,
            declines_to_lead,
            sick,
            dialing,
            ..RaftMessage::default()
        });
        if self.node.room().is_short_to_follow() {
            response.metadata_mut().insert(crate::consensus::network::SHORT_OF_SPACE_KEY, 1.into());
        }
        Ok(response)
    }

    async fn snapshot(&self, request: Request<Streaming<SnapshotChunk>>) -> Result<Response<RaftMessage>, Status> {
        self.admit_stream(&request)?;
        self.node.takes_entries(1)?;
        let body = tokio::select! {
            body = self.take_snapshot(request.into_inner()) => body?,
            () = self.stop.cancelled() => return Err(Status::unavailable("this node is stopping")),
        };
        Ok(Response::new(RaftMessage { body: body.into(), ..RaftMessage::default() }))
    }

    async fn cosign(&self, request: Request<CosignRequest>) -> Result<Response<CosignResponse>, Status> {
        self.admit(&request, &request.get_ref().ledger, self.node.id().0)?;
        let call = request.into_inner();
        let root: [u8; 32] =
            call.root.as_ref().try_into().map_err(|_| Status::invalid_argument("a root must have 32 bytes"))?;
        let answer = self.node.cosigner().answer(TreeSize(call.size), Hash(root)).await;
        Ok(Response::new(answer))
    }

    async fn standing(&self, request: Request<StandingRequest>) -> Result<Response<StandingResponse>, Status> {
        self.admit(&request, &request.get_ref().ledger, self.node.id().0)?;
        Ok(Response::new(start::answer_standing(&self.node.gate_opener()).await))
    }

    async fn record_reads(
        &self,
        request: Request<RecordReadsRequest>,
    ) -> Result<Response<RecordReadsResponse>, Status> {
        self.admit(&request, &request.get_ref().ledger, self.node.id().0)?;
        payload_reads::commit_for_peer(&self.node.read_recorder(), &request.get_ref().command).await?;
        Ok(Response::new(RecordReadsResponse {}))
    }

    async fn last_uses(&self, request: Request<LastUsesRequest>) -> Result<Response<LastUsesResponse>, Status> {
        self.admit(&request, &request.get_ref().ledger, self.node.id().0)?;
        Ok(Response::new(self.node.last_uses.changes(request.get_ref())))
    }

    async fn introduce(&self, request: Request<IntroduceRequest>) -> Result<Response<IntroduceResponse>, Status> {
        self.admit_node(&request, &request.get_ref().ledger)?;
        Ok(Response::new(membership::introduction(&self.node.discovery())))
    }

    async fn join(&self, request: Request<JoinRequest>) -> Result<Response<JoinResponse>, Status> {
        let ids = self.admit_node(&request, &request.get_ref().ledger)?;
        let JoinRequest { node, storage_key_fingerprint, .. } = request.into_inner();
        let asked = node.ok_or_else(|| Status::invalid_argument("no node specified"))?;
        // Who asks for a name's place can show that the name is its own.
        if !ids.contains(&tls::node_spiffe_id(&asked.name)) {
            return Err(Status::permission_denied(format!("the certificate does not belong to node {:?}", asked.name)));
        }
        self.node.compare_storage_key(&asked.name, &storage_key_fingerprint).map_err(Status::failed_precondition)?;
        Ok(Response::new(membership::admit(&self.node.discovery(), asked).await))
    }
}

fn decode_request(
    message: Result<RaftMessage, Status>,
    traces: &Traces,
) -> Option<openraft::raft::AppendEntriesRequest<TypeConfig>> {
    let read =
        |m: RaftMessage| wire::decode_append(&m.body).map(|request| (request, m.traced)).map_err(|e| e.to_string());
    match message.map_err(|s| s.to_string()).and_then(read) {
        Ok((request, traced)) => {
            traces.hear(&request.entries, &traced);
            Some(request)
        }
        Err(error) => {
            tracing::warn!(%error, "append stream ended");
            None
        }
    }
}
