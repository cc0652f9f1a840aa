//! The outgoing half of the nodes' network.

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use assent_kernel::codec::CodecError;
use assent_ledger::ids::Time;
use assent_proto::v1::peer_client::PeerClient;
use assent_proto::v1::{RaftCall, RaftMessage, raft_call::Kind};
use futures::{Stream, StreamExt};
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::{
    AppendEntriesRequest, AppendError, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse, VoteRequest,
    VoteResponse,
};
use openraft::{RaftNetworkFactory, RaftNetworkV2};
use tonic::transport::Channel;

use super::channels::{Channels, Purpose};
use super::notices;
use super::peers::Peers;
use super::reach::Reach;
use super::revocable::revocable;
use crate::config::RaftTiming;
use crate::config::tls::TlsMaterial;
use crate::store::replication::traces::Traces;
use crate::store::replication::types::{Member, TypeConfig, Vote};
use crate::store::replication::wire;
use crate::store::snapshot::SnapshotFolder;
use crate::support::clock::LedgerClock;

pub use crate::store::snapshot::chunk;

/// Metadata key that names the ledger on a stream.
pub const LEDGER_KEY: &str = "assent-ledger";
/// Metadata key that names the node that a stream is meant for.
pub const TARGET_KEY: &str = "assent-target";
/// Metadata key with the fingerprint of the caller's storage key.
pub const FINGERPRINT_KEY: &str = "assent-storage-key-fingerprint";
/// Metadata key in the responses of a node that is short of disk space.
pub(crate) const SHORT_OF_SPACE_KEY: &str = "assent-short-of-space";
/// Largest message between nodes, in bytes: one Raft entry and its frame, with room.
pub const MESSAGE_BYTES_MAX: usize = 64 << 20;
/// Bytes of one piece: what a broken connection loses at most.
const SNAPSHOT_CHUNK_BYTES: usize = 64 << 10;
/// A snapshot of which the receiver got nothing more for this long is given up.
const SNAPSHOT_STALLED: Duration = Duration::from_secs(60);
/// Pause before a snapshot that broke off goes on.
const SNAPSHOT_PAUSE: Duration = Duration::from_millis(200);
/// A stream that owes an answer for longer than this is given up, and one that is not accepted in this time.
const STREAM_STALLED: Duration = Duration::from_secs(3);
/// Longest duration of a call. openraft cancels none, and sends a node no heartbeat while the previous one is in flight.
const CALL_MAX: Duration = Duration::from_secs(10);
/// The least time that a connection may take.
const CONNECT_MAX: Duration = Duration::from_millis(500);

type Rpc<T> = Result<T, RPCError<TypeConfig>>;
type AppendResult = openraft::raft::AppendResult<TypeConfig>;

/// Makes connections to the other nodes, and keeps what their answers say about them.
#[derive(Clone)]
pub struct PeerNetwork {
    ledger: Arc<str>,
    channels: Channels,
    peers: Peers,
    reach: Reach,
    key_fingerprint: Arc<str>,
    clock: LedgerClock,
    traces: Traces,
    stalled: Duration,
}

impl PeerNetwork {
    /// For the nodes of one ledger. Time limits follow from the election timeouts: those say how far apart the nodes may be.
    pub fn new(tls: TlsMaterial, ledger: &str, timing: &RaftTiming, clock: LedgerClock) -> Self {
        let election = |ms| Duration::from_millis(ms);
        PeerNetwork {
            ledger: ledger.into(),
            channels: Channels::new(tls, CONNECT_MAX.max(election(timing.election_ms_min))),
            peers: Peers::default(),
            reach: Reach::default(),
            key_fingerprint: Arc::default(),
            clock,
            traces: Traces::default(),
            stalled: STREAM_STALLED.max(election(timing.election_ms_max) * 2),
        }
    }

    /// The same, which tells the other nodes what belongs to a trace.
    pub fn tracing(self, traces: Traces) -> Self {
        PeerNetwork { traces, ..self }
    }

    /// The same, which sends the fingerprint of this node's storage key with every Raft message.
    pub fn keyed(self, fingerprint: &str) -> Self {
        PeerNetwork { key_fingerprint: fingerprint.into(), ..self }
    }

    /// The fingerprint of this node's storage key.
    pub fn key_fingerprint(&self) -> &str {
        &self.key_fingerprint
    }

    /// Which nodes can dial each other's client addresses.
    pub fn reach(&self) -> &Reach {
        &self.reach
    }

    /// What the other nodes' answers say about them.
    pub fn peers(&self) -> &Peers {
        &self.peers
    }

    pub(crate) fn channels(&self) -> &Channels {
        &self.channels
    }

    /// Says where a node is from now on; connections that exist already follow.
    pub fn locate(&self, target: u64, member: &Member) {
        self.channels.locate(target, member);
    }

    fn failed(&self, target: u64, purpose: Purpose, error: RPCError<TypeConfig>) -> RPCError<TypeConfig> {
        self.peers.failed(target, purpose, &error.to_string());
        error
    }

    /// A gRPC client for an address, for a node that does not know its peers' ids yet.
    pub fn at(&self, address: &str) -> Result<PeerClient<Channel>, String> {
        self.channels.at(address)
    }

    /// A connection that is made when it is first used.
    pub fn connect(&self, target: u64, member: &Member) -> PeerConnection {
        self.locate(target, member);
        PeerConnection { target, network: self.clone(), heartbeats: false }
    }
}

impl RaftNetworkFactory<TypeConfig> for PeerNetwork {
    type Network = PeerConnection;

    async fn new_client(&mut self, target: u64, node: &Member) -> PeerConnection {
        self.connect(target, node)
    }

    async fn new_heartbeat_client(&mut self, target: u64, node: &Member) -> PeerConnection {
        PeerConnection { heartbeats: true, ..self.connect(target, node) }
    }

    async fn new_snapshot_client(&mut self, target: u64, node: &Member) -> PeerConnection {
        self.connect(target, node)
    }
}

/// The way to one node.
pub struct PeerConnection {
    target: u64,
    network: PeerNetwork,
    /// Whether what it appends are heartbeats only.
    heartbeats: bool,
}

fn unreachable(what: impl ToString) -> RPCError<TypeConfig> {
    RPCError::Unreachable(Unreachable::from_string(what))
}

fn malformed(error: CodecError) -> RPCError<TypeConfig> {
    RPCError::Network(NetworkError::from_string(format!("malformed response: {error}")))
}

impl PeerConnection {
    /// The gRPC client, for what is not Raft's.
    pub fn client(&self) -> Rpc<PeerClient<Channel>> {
        self.open(Purpose::Calls)
    }

    fn open(&self, purpose: Purpose) -> Rpc<PeerClient<Channel>> {
        self.network.channels.get(self.target, purpose).map_err(unreachable)
    }

    fn message(&self, kind: Kind, body: Vec<u8>) -> RaftCall {
        let ledger = self.network.ledger.to_string();
        RaftCall { kind: kind.into(), ledger, target: self.target, body: body.into(), ..RaftCall::default() }
    }

    /// Makes a call. It continues if the caller stops waiting, so that the next call finds an established connection.
    async fn call(&self, call: RaftCall) -> Rpc<Vec<u8>> {
        let (mut client, network, target) = (self.open(Purpose::Calls)?, self.network.clone(), self.target);
        let (is_heartbeat, call) = (call.kind() == Kind::Append, self.addressed(call)?);
        let calling = tokio::spawn(async move {
            let asked = Instant::now();
            let answer = match tokio::time::timeout(CALL_MAX, client.call(call)).await {
                Ok(Ok(answer)) => answer,
                Ok(Err(status)) => return Err(network.failed(target, Purpose::Calls, unreachable(status.message()))),
                Err(_) => return Err(network.failed(target, Purpose::Calls, unreachable("no response in time"))),
            };
            network.peers.set_short_of_space(target, answer.metadata().contains_key(SHORT_OF_SPACE_KEY));
            let answer = answer.into_inner();
            network.peers.answered(target, Purpose::Calls);
            network.peers.set_declines(target, answer.declines_to_lead);
            network.peers.set_sick(target, answer.sick);
            if is_heartbeat {
                network.reach.heard_follower(target, answer.dialing());
            }
            network.clock.heard(target, Time(answer.clock_micros), asked, Instant::now());
            Ok(answer.body.to_vec())
        });
        calling.await.map_err(unreachable)?
    }

    fn addressed<T>(&self, body: T) -> Rpc<tonic::Request<T>> {
        let mut request = tonic::Request::new(body);
        let ledger = self
            .network
            .ledger
            .parse()
            .map_err(|_| unreachable("the ledger's origin is not a valid metadata value"))?;
        request.metadata_mut().insert(LEDGER_KEY, ledger);
        request.metadata_mut().insert(TARGET_KEY, self.target.into());
        let fingerprint = self.network.key_fingerprint.parse().map_err(unreachable)?;
        request.metadata_mut().insert(FINGERPRINT_KEY, fingerprint);
        Ok(request)
    }

    /// What openraft may hear of an answer: not that the node has lost entries which it acknowledged.
    fn checked(&self, vote: &Vote, answer: AppendResult) -> Rpc<AppendResult> {
        let peers = &self.network.peers;
        match &answer {
            Ok(upto) => peers.acknowledged(self.target, vote, *upto),
            Err(AppendError::Conflict { log_id: lacking, .. }) if peers.has_lost(self.target, vote, *lacking) => {
                return Err(unreachable(format!("the node lacks entry {lacking}, which it has acknowledged")));
            }
            Err(_) => {}
        }
        Ok(answer)
    }

    /// Sends a heartbeat as a call. It builds on what the node has acknowledged, so that a conflict is always a loss.
    async fn heartbeat(&self, beat: AppendEntriesRequest<TypeConfig>) -> Rpc<AppendResult> {
        let (vote, known) = (beat.vote, beat.prev_log_id);
        self.network.peers.acknowledged(self.target, &vote, known);
        let call = RaftCall {
            clock_micros: self.network.clock.times().wall.0,
            acknowledged: known.is_some(),
            dialing: self.network.reach.dialing(self.target).into(),
            lacks_successor: self.network.reach.lacks_successor(),
            ..self.message(Kind::Append, wire::encode_append(&beat))
        };
        let answer = wire::decode_append_response(&self.call(call).await?, &beat).map_err(malformed)?;
        self.checked(&vote, answer)
    }

    /// Whether the node answers a heartbeat of the leader that `vote` made, and says that it would lead.
    pub async fn would_lead(&self, vote: Vote) -> bool {
        let beat = AppendEntriesRequest { vote, prev_log_id: None, entries: Vec::new(), leader_commit: None };
        matches!(self.heartbeat(beat).await, Ok(Ok(_))) && !self.network.peers.declines(self.target)
    }

    /// Opens the stream of log entries. Its answers say when one is owed for too long; dropping them drops the requests too.
    async fn append_stream<S>(
        &self,
        first: AppendEntriesRequest<TypeConfig>,
        more: S,
    ) -> Rpc<BoxStream<'_, Rpc<AppendResult>>>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + Unpin + 'static,
    {
        let (vote, stalled) = (first.vote, self.network.stalled);
        let sent = Arc::new(AtomicU64::new(0));
        let (counter, traces) = (sent.clone(), self.network.traces.clone());
        let (owner, more) = revocable(more);
        let more = notices::together(more, |request| request.entries.is_empty());
        let mut told = notices::Told::default();
        let requests = futures::stream::iter([first]).chain(more).map(move |mut request| {
            let last = request.entries.last().map(|entry| entry.log_id);
            request.leader_commit = told.commit(request.leader_commit, last, Instant::now());
            counter.fetch_add(1, Ordering::AcqRel);
            let traced = traces.told_of(&request.entries);
            RaftMessage { body: wire::encode_append(&request).into(), traced, ..RaftMessage::default() }
        });
        let mut client = self.open(Purpose::Log)?;
        let request = self.addressed(requests)?;
        let answers = match tokio::time::timeout(stalled, client.append(request)).await {
            Ok(Ok(response)) => response.into_inner(),
            Ok(Err(status)) => return Err(unreachable(status.message())),
            Err(_) => return Err(unreachable("the append stream was not accepted in time")),
        };
        let stream = futures::stream::unfold(Some((answers, 0u64, owner)), move |state| {
            let sent = sent.clone();
            async move {
                let (mut answers, answered, owner) = state?;
                let item = next_answer(&mut answers, &sent, answered, stalled).await?;
                let item = match item {
                    Ok(answer) => {
                        self.network.peers.answered(self.target, Purpose::Log);
                        self.checked(&vote, answer)
                    }
                    Err(error) => Err(self.network.failed(self.target, Purpose::Log, error)),
                };
                let go_on = matches!(item, Ok(Ok(_)));
                Some((item, go_on.then_some((answers, answered + 1, owner))))
            }
        });
        Ok(Box::pin(stream))
    }

    /// Goes on with the same snapshot when the connection breaks, as long as the receiver gets on: of a newer one, which openraft would
    /// take for the next try, much may be different again.
    async fn send_snapshot(&self, vote: Vote, folder: &SnapshotFolder) -> Rpc<SnapshotResponse<TypeConfig>> {
        let (mut least, mut got_on) = (u64::MAX, Instant::now());
        loop {
            let before = least;
            let error = match self.try_snapshot(vote, folder, &mut least).await {
                Ok(response) => return Ok(response),
                Err(error) => error,
            };
            if least < before {
                got_on = Instant::now();
            }
            // Who never answered is openraft's to wait for.
            if least == u64::MAX || got_on.elapsed() >= SNAPSHOT_STALLED {
                return Err(error);
            }
            tracing::debug!(target_node = self.target, missing = least, %error, "snapshot transfer was interrupted; resuming");
            tokio::time::sleep(SNAPSHOT_PAUSE).await;
        }
    }

    /// Sends what the receiver lacks; `least` is lowered to how many bytes that were when it was asked.
    async fn try_snapshot(
        &self,
        vote: Vote,
        folder: &SnapshotFolder,
        least: &mut u64,
    ) -> Rpc<SnapshotResponse<TypeConfig>> {
        let header = wire::encode_snapshot_header(&vote, &folder.header);
        let offer = self.call(self.message(Kind::SnapshotOffer, header.clone())).await?;
        let offsets = wire::decode_offsets(&offer).map_err(malformed)?;
        if offsets.len() != folder.header.files.len() {
            return Err(RPCError::Network(NetworkError::from_string(
                "the receiver reports a different number of files",
            )));
        }
        *least = folder.missing(&offsets).min(*least);
        let chunks = folder.clone().chunks(header, offsets, SNAPSHOT_CHUNK_BYTES);
        let answer = self
            .open(Purpose::Snapshots)?
            .snapshot(self.addressed(tokio_stream::wrappers::ReceiverStream::new(chunks))?)
            .await
            .map_err(|status| RPCError::Network(NetworkError::from_string(status.message())))?;
        let response = wire::decode_snapshot_response(&answer.into_inner().body).map_err(malformed)?;
        if response.vote <= vote {
            self.network.peers.acknowledged(self.target, &vote, folder.header.meta.last_log_id);
        }
        Ok(response)
    }
}

impl RaftNetworkV2<TypeConfig> for PeerConnection {
    type SnapshotData = SnapshotFolder;

    async fn append_entries(&mut self, rpc: AppendEntriesRequest<TypeConfig>, _option: RPCOption) -> Rpc<AppendResult> {
        let body = self.call(self.message(Kind::Append, wire::encode_append(&rpc))).await?;
        wire::decode_append_response(&body, &rpc).map_err(malformed)
    }

    // Nothing is connected before the first request, which names the vote that the responses are checked against.
    fn stream_append<'s, S>(
        &'s mut self,
        mut input: S,
        _option: RPCOption,
    ) -> BoxFuture<'s, Rpc<BoxStream<'s, Rpc<AppendResult>>>>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + Unpin + 'static,
    {
        Box::pin(async move {
            let Some(first) = input.next().await else { return Ok(futures::stream::empty().boxed()) };
            if self.heartbeats {
                let answer = self.heartbeat(first).await?;
                return Ok(futures::stream::iter([Ok(answer)]).boxed());
            }
            let opened = self.append_stream(first, input).await;
            opened.map_err(|error| self.network.failed(self.target, Purpose::Log, error))
        })
    }

    async fn vote(&mut self, rpc: VoteRequest<TypeConfig>, _option: RPCOption) -> Rpc<VoteResponse<TypeConfig>> {
        let body = self.call(self.message(Kind::Vote, wire::encode_vote_request(&rpc))).await?;
        wire::decode_vote_response(&body).map_err(malformed)
    }

    // Implemented because the default grants: a node that cannot reach anybody would then believe in its own majority.
    async fn pre_vote(&mut self, rpc: VoteRequest<TypeConfig>, _option: RPCOption) -> Rpc<VoteResponse<TypeConfig>> {
        let body = self.call(self.message(Kind::PreVote, wire::encode_vote_request(&rpc))).await?;
        wire::decode_vote_response(&body).map_err(malformed)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: openraft::type_config::alias::SnapshotOf<TypeConfig, SnapshotFolder>,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        tokio::select! {
            closed = cancel => Err(StreamingError::Closed(closed)),
            sent = self.send_snapshot(vote, &snapshot.snapshot) => Ok(sent?),
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        _option: RPCOption,
    ) -> Rpc<TransferLeaderResponse<TypeConfig>> {
        let answer = self.call(self.message(Kind::TransferLeader, wire::encode_transfer(&request))).await;
        if answer.is_err() && *request.to_node_id() == self.target {
            // Ends the wait for the transfer: the target is unreachable, or refuses because it must not lead.
            self.network.peers.set_declines(self.target, true);
        }
        wire::decode_transfer_response(&answer?).map_err(malformed)
    }
}

/// The next answer of an append stream; `None` when the other side ended it.
///
/// A quiet stream is healthy while nothing is owed; one that owes an answer for too long is given up, so that openraft reconnects.
async fn next_answer(
    answers: &mut tonic::Streaming<RaftMessage>,
    sent: &AtomicU64,
    answered: u64,
    stalled: Duration,
) -> Option<Rpc<AppendResult>> {
    loop {
        return match tokio::time::timeout(stalled, answers.next()).await {
            Ok(Some(Ok(message))) => Some(
                wire::decode_stream_result(&message.body).map(|result| result.map_err(Into::into)).map_err(malformed),
            ),
            Ok(Some(Err(status))) => Some(Err(unreachable(status.message()))),
            Ok(None) => None,
            Err(_) if sent.load(Ordering::Acquire) <= answered => continue,
            Err(_) => Some(Err(unreachable("the append stream stalled"))),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::host::dev::files::DevFiles;
    use crate::support::clock::SystemClock;
    use std::sync::atomic::AtomicBool;

    #[tokio::test]
    async fn nothing_is_connected_before_openraft_lets_the_first_request_go() {
        let folder = tempfile::tempdir().unwrap();
        let config = DevFiles::prepare(folder.path()).unwrap().config("assent.test/one", [1, 2, 3, 4]).unwrap();
        let (tls, clock) = (TlsMaterial::load(&config.tls).unwrap(), LedgerClock::new(Arc::new(SystemClock)));
        let network = PeerNetwork::new(tls, "assent.test/one", &config.raft, clock);
        // Nobody listens there any more.
        let refusing = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let mut connection = network.connect(2, &Member { peer_address: refusing.to_string(), ..Member::default() });

        let (asked, vote) = (Arc::new(AtomicBool::new(false)), Vote::new_committed(1, 1));
        let request = AppendEntriesRequest { vote, prev_log_id: None, entries: Vec::new(), leader_commit: None };
        let seen = asked.clone();
        let input = futures::stream::iter([request]).inspect(move |_| seen.store(true, Ordering::SeqCst));
        let opened = connection.stream_append(input, RPCOption::new(Duration::from_secs(1))).await;
        assert!(opened.is_err(), "nobody listens");
        assert!(asked.load(Ordering::SeqCst), "the first request is awaited before connecting");
    }
}
