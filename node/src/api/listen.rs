//! The connections of every listener: how many there may be, how long each may be silent, and how they end.
//!
//! A connection without a request costs a file handle, and handles are what the Raft log is extended with. So each listener has a cap of
//! its own, and a silent connection has a limit in each of its phases: the handshake, the wait for the first request, the pause after the
//! last one. At the cap the connection that has been silent for longest makes room for the next one.

mod outbox;
mod traffic;

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use axum::body::Body;
use axum::http::Request;
use axum::{BoxError, Router};
use futures::StreamExt;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_util::sync::CancellationToken;
use tonic::codegen::Service;
use tonic::transport::server::{Connected, TcpIncoming};

pub use traffic::Traffic;

use crate::config::tls::refused_certificate;
use outbox::Outbox;

/// How long a TLS handshake may take.
const HANDSHAKE_MAX: Duration = Duration::from_secs(10);
/// How long a connection may take to its first request. Clients open some ahead.
const FIRST_REQUEST_MAX: Duration = Duration::from_secs(150);
/// How long a connection may go without a request after that: longer than clients keep theirs, so that it is they who close it.
const IDLE_MAX: Duration = Duration::from_secs(300);
/// How often a client is named whose certificate is refused; it may try again and again.
const NAMES_EVERY: Duration = Duration::from_secs(10);
/// How long the other side may take to close a connection that was called off.
const GOODBYE_MAX: Duration = Duration::from_secs(5);
/// How often it is looked whether the other side is still there, while requests are under way too.
const KEEPALIVE: Duration = Duration::from_secs(20);
/// How long to wait after the system had no connection to give.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// The certificates of a listener as they are now.
pub type Certificates = Box<dyn Fn() -> Arc<ServerConfig> + Send + Sync>;

/// On what terms a listener takes connections.
pub struct Terms {
    /// Connections at once.
    pub connections_max: usize,
    /// Plain text without them.
    pub tls: Option<Certificates>,
    /// Protocols and their limits.
    pub http: Builder<TokioExecutor>,
    /// Counts the requests of all connections, besides each connection's own.
    pub traffic: Traffic,
}

/// Limits the concurrent requests of an HTTP/2 connection, and lets the client cancel all of them at once. By default, h2 closes a connection
/// with more than 20 requests that were cancelled before they were read, which would fail every call that a follower is forwarding.
pub fn limit_streams(builder: &mut Builder<TokioExecutor>, max: u32) {
    builder.http2().max_concurrent_streams(max).max_pending_accept_reset_streams(max as usize);
}

/// HTTP with its timers, for a listener to add its limits to.
pub fn http() -> Builder<TokioExecutor> {
    let mut builder = Builder::new(TokioExecutor::new());
    // A time for the head of a request would run while there is none, too: a connection is silent until the whole head is there.
    builder.http1().timer(TokioTimer::new()).header_read_timeout(None);
    builder.http2().timer(TokioTimer::new()).keep_alive_interval(KEEPALIVE).keep_alive_timeout(KEEPALIVE);
    builder
}

/// What the connections of one listener share.
struct Shared {
    terms: Terms,
    router: Router,
    /// Wakes the connection that has been silent for longest: waiters are woken in the order in which they came.
    crowded: Notify,
    stopping: CancellationToken,
    /// When a client was last named whose certificate was refused.
    named: Mutex<Option<Instant>>,
}

/// Serves until `stop`, then finishes the requests that are under way. Dropped before that, it cuts them off.
pub async fn serve(listener: TcpListener, terms: Terms, router: Router, stop: impl Future<Output = ()>) {
    let slots = Arc::new(Semaphore::new(terms.connections_max));
    let shared = Arc::new(Shared {
        terms,
        router,
        crowded: Notify::new(),
        stopping: CancellationToken::new(),
        named: Mutex::default(),
    });
    let mut incoming = TcpIncoming::from(listener).with_nodelay(Some(true)).with_keepalive(Some(KEEPALIVE));
    let mut connections = JoinSet::new();
    let mut stop = pin!(stop);
    loop {
        let next = async {
            let stream = accept(&mut incoming).await?;
            Some((stream, shared.slot(&slots).await?))
        };
        let accepted = tokio::select! {
            accepted = next => accepted,
            () = &mut stop => None,
        };
        let Some((stream, slot)) = accepted else { break };
        while connections.try_join_next().is_some() {}
        connections.spawn(connection(shared.clone(), stream, slot));
    }
    drop(incoming);
    shared.stopping.cancel();
    while connections.join_next().await.is_some() {}
}

/// The next connection; `None` when the listener is gone.
async fn accept(incoming: &mut TcpIncoming) -> Option<TcpStream> {
    loop {
        match incoming.next().await? {
            Ok(stream) => return Some(stream),
            Err(error) => {
                // Out of file handles, or the peer went away in between: neither is a reason to stop listening.
                tracing::warn!(%error, "a connection could not be accepted");
                sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

impl Shared {
    /// Room for one more connection, for which a silent one is closed when there is none.
    async fn slot(&self, slots: &Arc<Semaphore>) -> Option<OwnedSemaphorePermit> {
        if let Ok(slot) = slots.clone().try_acquire_owned() {
            return Some(slot);
        }
        self.crowded.notify_one();
        slots.clone().acquire_owned().await.ok()
    }

    /// Logs whose certificate was refused: at the other end the operator may see no more than a broken connection.
    fn refused(&self, peer: Option<SocketAddr>, error: &io::Error) {
        let tls = error.get_ref().and_then(|cause| cause.downcast_ref());
        let Some(why) = tls.and_then(refused_certificate).filter(|_| self.may_name()) else {
            return tracing::debug!(%error, "a connection was refused");
        };
        let peer = peer.map_or_else(|| "a client".to_owned(), |peer| peer.ip().to_string());
        tracing::warn!("{peer} was refused: {why}");
    }

    fn may_name(&self) -> bool {
        let mut named = self.named.lock().unwrap_or_else(PoisonError::into_inner);
        let may = named.is_none_or(|at| at.elapsed() >= NAMES_EVERY);
        if may {
            *named = Some(Instant::now());
        }
        may
    }
}

async fn connection(shared: Arc<Shared>, stream: TcpStream, _slot: OwnedSemaphorePermit) {
    let Some(tls) = &shared.terms.tls else {
        let peer = stream.connect_info();
        return exchange(&shared, stream, peer).await;
    };
    let peer = stream.peer_addr();
    let handshake = timeout(HANDSHAKE_MAX, TlsAcceptor::from(tls()).accept(stream));
    let accepted = tokio::select! {
        accepted = handshake => accepted,
        () = shared.crowded.notified() => return,
        () = shared.stopping.cancelled() => return,
    };
    match accepted {
        Ok(Ok(stream)) => {
            let peer = stream.connect_info();
            exchange(&shared, stream, peer).await;
        }
        Ok(Err(error)) => shared.refused(peer.ok(), &error),
        Err(_) => tracing::debug!("a connection was dropped during its handshake"),
    }
}

/// Answers the requests of one connection, each of which carries `peer`: who is at the other end.
async fn exchange<Io, Peer>(shared: &Shared, io: Io, peer: Peer)
where
    Io: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    Peer: Clone + Send + Sync + 'static,
{
    let traffic = Traffic::default();
    let service = service_fn(|mut request: Request<Incoming>| {
        let (mut router, open, of_all) = (shared.router.clone(), traffic.open(), shared.terms.traffic.open());
        request.extensions_mut().insert(peer.clone());
        async move {
            let response = router.call(request.map(Body::new)).await;
            response.map(|response| response.map(|body| open.until_sent(of_all, body)))
        }
    });
    let [io, outbox] = Outbox::new(io);
    let mut serving = pin!(shared.terms.http.serve_connection(TokioIo::new(io), service));
    tokio::select! {
        biased;
        served = outbox.sending(&mut serving) => return ended(served),
        () = shared.stopping.cancelled() => {}
        () = traffic.silence(FIRST_REQUEST_MAX, IDLE_MAX, &shared.crowded) => {}
    }
    serving.as_mut().graceful_shutdown();
    loop {
        match timeout(GOODBYE_MAX, outbox.sending(&mut serving)).await {
            Ok(served) => return ended(served),
            Err(_) if traffic.is_silent() => return,
            // A request came just before the goodbye, or the node is stopping: it is answered.
            Err(_) => {}
        }
    }
}

fn ended(served: io::Result<Result<(), BoxError>>) {
    if let Err(error) = served.unwrap_or_else(|broken| Err(broken.into())) {
        tracing::debug!(%error, "a connection closed");
    }
}

#[cfg(test)]
mod tests;
