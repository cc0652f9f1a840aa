//! The listeners: gRPC for clients and for the other nodes, both under mutual TLS, and plain HTTP for health and metrics.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use assent_proto::v1::admin_server::AdminServer;
use assent_proto::v1::approvals_server::ApprovalsServer;
use assent_proto::v1::archive_server::ArchiveServer;
use assent_proto::v1::batch_server::BatchServer;
use assent_proto::v1::capabilities_server::CapabilitiesServer;
use assent_proto::v1::cluster_server::ClusterServer;
use assent_proto::v1::control_server::ControlServer;
use assent_proto::v1::events_server::EventsServer;
use assent_proto::v1::execution_server::ExecutionServer;
use assent_proto::v1::ledger_server::LedgerServer;
use assent_proto::v1::memory_server::MemoryServer;
use assent_proto::v1::messages_server::MessagesServer;
use assent_proto::v1::peer_server::PeerServer;
use assent_proto::v1::query_server::QueryServer;
use assent_proto::v1::runs_server::RunsServer;
use assent_proto::v1::signals_server::SignalsServer;
use assent_proto::v1::state_server::StateServer;
use axum::Router;
use axum::middleware::from_fn_with_state;
use hyper_util::rt::TokioExecutor;
use hyper_util::server::conn::auto::Builder;
use tokio::net::TcpListener;
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use tonic::service::Routes;

use super::admin::AdminService;
use super::archive::ArchiveService;
use super::batch::BatchService;
use super::cluster::ClusterService;
use super::control::ControlService;
use super::events::EventsService;
use super::execution::ExecutionService;
use super::grants::{ApprovalsService, CapabilitiesService};
use super::ledger::LedgerService;
use super::listen::{self, Certificates, Terms, Traffic};
use super::memory::MemoryService;
use super::messages::MessagesService;
use super::query::QueryService;
use super::runs::RunsService;
use super::signals::SignalsService;
use super::state::StateService;
use super::{Api, http, http_json, refused, traced};
use crate::api::peer_service::PeerService;
use crate::config::tls::{GRPC, HTTPS};
use crate::consensus::network;
use crate::node::Node;
use crate::support::open_files::{self, TooFewHandles};

/// Longest message of a client, in bytes, except to and from `Ledger`: the longest bundle, with room.
pub const MESSAGE_BYTES_MAX: usize = 4 << 20;
/// Longest message to and from `Ledger`, in bytes: it carries many requests or seals at once.
pub const LEDGER_MESSAGE_BYTES_MAX: usize = 16 << 20;
/// Calls of one client's connection that are served at once; more wait there.
pub(super) const CLIENT_STREAMS_MAX: u32 = 2048;
/// Calls of one node's connection that are served at once.
const PEER_STREAMS_MAX: u32 = 4096;
/// Longest list of metadata of a call, in bytes.
const METADATA_BYTES_MAX: u32 = 16 << 10;
/// How long each listener may take to answer what is under way when the node stops.
const DRAIN_MAX: Duration = Duration::from_secs(12);

/// Why the node does not listen any more, or never did.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    /// An address cannot be listened at.
    #[error("cannot listen on {address} ({what}): {source}; free the address or set listen.{what}")]
    Bind {
        /// The key of the configuration.
        what: &'static str,
        /// The address.
        address: String,
        /// The cause.
        source: std::io::Error,
    },
    /// There are too few file handles for the connections that are asked for.
    #[error(transparent)]
    Handles(#[from] TooFewHandles),
    /// An address that was bound is not known.
    #[error("a listener has no address: {0}")]
    Address(std::io::Error),
}

/// The running listeners.
pub struct Servers {
    addresses: [SocketAddr; 3],
    http_api: Option<SocketAddr>,
    /// What clients ask for, on both of their listeners.
    traffic: Traffic,
    // In the order in which they stop: clients first, so that what they wait for can still be committed; then the nodes.
    running: Vec<Running>,
}

struct Running {
    stop: CancellationToken,
    task: JoinHandle<()>,
}

/// Binds the configured addresses and serves: clients, the other nodes, HTTP.
pub async fn start(api: Arc<Api>) -> Result<Servers, ServeError> {
    let listen = api.node().config().listen.clone();
    let client = bind("client", &listen.client).await?;
    let peer = bind("peer", &listen.peer).await?;
    let http = bind("http", &listen.http).await?;
    let address = |listener: &TcpListener| listener.local_addr().map_err(ServeError::Address);
    let addresses = [address(&client)?, address(&peer)?, address(&http)?];
    let http_api = match &listen.http_api {
        Some(address) => Some(bind("http_api", address).await?),
        None => None,
    };
    let http_api_address = http_api.as_ref().map(address).transpose()?;
    let limit = open_files::raise_limit();
    let connections_max = open_files::connections_max(limit, api.node().config().limits.connections_max)?;
    let tls = |protocols: &'static [&'static str]| -> Option<Certificates> {
        let tls = api.node().tls().clone();
        Some(Box::new(move || tls.listener(protocols)))
    };
    let for_clients = |protocols, needs_certificate: bool| -> Option<Certificates> {
        let material = api.node().tls().clone();
        if needs_certificate { tls(protocols) } else { Some(Box::new(move || material.open_listener())) }
    };
    let routes = client_routes(&api);
    let (mut running, traffic) = (Vec::new(), Traffic::default());
    if let Some(listener) = http_api {
        let certificates = for_clients(HTTPS, listen.http_api_certificates);
        let terms = Terms { connections_max, tls: certificates, http: http_json::protocol(), traffic: traffic.clone() };
        let router = http_json::router(api.clone(), http_json::Services::new(routes.clone()));
        let tracer = api.node().traces().tracer().clone();
        let router = router.layer(from_fn_with_state(tracer, traced::http_json));
        running.push(run(listener, terms, router, CancellationToken::new()));
    }
    let certificates = for_clients(GRPC, listen.client_certificates);
    let clients = Terms { connections_max, tls: certificates, http: client_protocol(), traffic: traffic.clone() };
    running.push(run(client, clients, routes, CancellationToken::new()));
    let peers = Terms { connections_max, tls: tls(GRPC), http: peer_protocol(), traffic: Traffic::default() };
    // The other nodes keep streams open for as long as they may: these end when the listener is to stop.
    let stop = CancellationToken::new();
    running.push(run(peer, peers, peer_routes(api.node(), stop.clone()), stop));
    let health = Terms { connections_max, tls: None, http: listen::http().http1_only(), traffic: Traffic::default() };
    running.push(run(http, health, http::router(api), CancellationToken::new()));
    let [client, peer, http] = addresses;
    let shown = http_api_address.map_or_else(|| "off".to_owned(), |address| address.to_string());
    tracing::info!(%client, %peer, %http, http_api = shown, connections_max, open_files_max = limit, "listening");
    Ok(Servers { addresses, http_api: http_api_address, traffic, running })
}

impl Servers {
    /// Where it listens for clients, for the other nodes and for HTTP; of use when a configured port is 0.
    pub const fn addresses(&self) -> [SocketAddr; 3] {
        self.addresses
    }

    /// Where it listens for HTTP/JSON, if it does.
    pub const fn http_api(&self) -> Option<SocketAddr> {
        self.http_api
    }

    /// Waits until no client has asked for anything for that long.
    pub async fn idle(&self, long: Duration) {
        self.traffic.silence(long, long, &Notify::new()).await;
    }

    /// Stops taking new connections and waits for the calls that are under way; those that take too long are cut off.
    pub async fn drain(self) {
        for Running { stop, mut task } in self.running {
            stop.cancel();
            if tokio::time::timeout(DRAIN_MAX, &mut task).await.is_err() {
                tracing::warn!("aborting calls that are still in flight");
                task.abort();
            }
        }
    }
}

fn run(listener: TcpListener, terms: Terms, router: Router, stop: CancellationToken) -> Running {
    let task = tokio::spawn(listen::serve(listener, terms, router, stop.clone().cancelled_owned()));
    Running { stop, task }
}

async fn bind(what: &'static str, address: &str) -> Result<TcpListener, ServeError> {
    let bound = TcpListener::bind(address).await;
    bound.map_err(|source| ServeError::Bind { what, address: address.to_owned(), source })
}

macro_rules! served {
    ($server:ident, $service:ident, $api:ident, $max:expr) => {
        $server::new($service::new($api.clone())).max_decoding_message_size($max).max_encoding_message_size($max)
    };
}

/// The services for clients, as both protocols serve them.
pub(super) fn client_routes(api: &Arc<Api>) -> Router {
    let routes = Routes::new(served!(LedgerServer, LedgerService, api, LEDGER_MESSAGE_BYTES_MAX))
        .add_service(served!(QueryServer, QueryService, api, LEDGER_MESSAGE_BYTES_MAX))
        .add_service(
            served!(BatchServer, BatchService, api, LEDGER_MESSAGE_BYTES_MAX)
                .max_decoding_message_size(MESSAGE_BYTES_MAX),
        )
        .add_service(
            served!(EventsServer, EventsService, api, LEDGER_MESSAGE_BYTES_MAX)
                .max_decoding_message_size(MESSAGE_BYTES_MAX),
        )
        .add_service(served!(AdminServer, AdminService, api, MESSAGE_BYTES_MAX))
        .add_service(served!(ClusterServer, ClusterService, api, MESSAGE_BYTES_MAX))
        .add_service(served!(ControlServer, ControlService, api, MESSAGE_BYTES_MAX))
        .add_service(served!(ExecutionServer, ExecutionService, api, MESSAGE_BYTES_MAX))
        .add_service(served!(CapabilitiesServer, CapabilitiesService, api, MESSAGE_BYTES_MAX))
        .add_service(served!(ApprovalsServer, ApprovalsService, api, MESSAGE_BYTES_MAX))
        .add_service(served!(MemoryServer, MemoryService, api, MESSAGE_BYTES_MAX))
        .add_service(served!(MessagesServer, MessagesService, api, MESSAGE_BYTES_MAX))
        .add_service(served!(RunsServer, RunsService, api, MESSAGE_BYTES_MAX))
        .add_service(served!(SignalsServer, SignalsService, api, MESSAGE_BYTES_MAX))
        .add_service(served!(ArchiveServer, ArchiveService, api, MESSAGE_BYTES_MAX))
        .add_service(served!(StateServer, StateService, api, MESSAGE_BYTES_MAX));
    let tracer = api.node().traces().tracer().clone();
    let routes = routes.into_axum_router().layer(from_fn_with_state(api.clone(), refused::serve));
    routes.layer(from_fn_with_state(tracer, traced::service))
}

/// gRPC for clients.
pub(super) fn client_protocol() -> Builder<TokioExecutor> {
    let mut builder = listen::http().http2_only();
    listen::limit_streams(&mut builder, CLIENT_STREAMS_MAX);
    builder.http2().max_header_list_size(METADATA_BYTES_MAX);
    builder
}

/// gRPC for the other nodes, with windows that a Raft entry or a piece of a snapshot goes through at once.
fn peer_protocol() -> Builder<TokioExecutor> {
    let mut builder = listen::http().http2_only();
    listen::limit_streams(&mut builder, PEER_STREAMS_MAX);
    builder
        .http2()
        .max_header_list_size(METADATA_BYTES_MAX)
        .initial_stream_window_size(4 << 20)
        .initial_connection_window_size(16 << 20);
    builder
}

fn peer_routes(node: &Arc<Node>, stop: CancellationToken) -> Router {
    let peer = PeerServer::new(PeerService::new(node.clone(), stop))
        .max_decoding_message_size(network::MESSAGE_BYTES_MAX)
        .max_encoding_message_size(network::MESSAGE_BYTES_MAX);
    Routes::new(peer).into_axum_router()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether a connection responds to a ping that arrives together with cancelled requests.
    async fn survives(protocol: Builder<TokioExecutor>, cancellations: u32) -> bool {
        use tokio::io::{AsyncReadExt, AsyncWriteExt};
        let frame = |kind: u8, flags: u8, stream: u32, payload: &[u8]| {
            [&[0, 0, payload.len() as u8, kind, flags], &stream.to_be_bytes()[..], payload].concat()
        };
        let (headers, reset, settings, ping) = (1, 3, 4, 6);
        let mut sent = [&b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"[..], &frame(settings, 0, 0, &[])].concat();
        for stream in (0..cancellations).map(|n| 2 * n + 1) {
            // `POST http://x/` with END_HEADERS, and then CANCEL.
            sent.extend(frame(headers, 4, stream, b"\x83\x86\x84\x01\x01x"));
            sent.extend(frame(reset, 0, stream, &[0, 0, 0, 8]));
        }
        sent.extend(frame(ping, 0, 0, b"survived"));
        let (mut near, far) = tokio::io::duplex(1 << 20);
        near.write_all(&sent).await.unwrap();
        let service = hyper_util::service::TowerToHyperService::new(Router::new());
        tokio::spawn(async move { protocol.serve_connection(hyper_util::rt::TokioIo::new(far), service).await });
        let mut received = Vec::new();
        while near.read_buf(&mut received).await.unwrap() > 0 {
            if received.windows(8).any(|bytes| bytes == b"survived") {
                return true;
            }
        }
        false
    }

    #[tokio::test]
    async fn a_connection_survives_a_burst_of_cancellations_but_not_more_than_its_streams() {
        for protocol in [client_protocol, peer_protocol, http_json::protocol] {
            assert!(survives(protocol(), 250).await);
            assert!(!survives(protocol(), PEER_STREAMS_MAX + 1).await);
        }
    }

    #[tokio::test]
    async fn a_bind_error_says_address_and_key() {
        let taken = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = taken.local_addr().unwrap().to_string();
        let message = bind("peer", &address).await.unwrap_err().to_string();
        assert!(message.contains(&address) && message.contains("listen.peer"), "{message}");
    }
}
