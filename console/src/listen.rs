//! Accepting connections, with bounds on their number and on how slowly they may send.

use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::ConnectInfo;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::graceful::{GracefulShutdown, Watcher};
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;

use crate::error::StartError;
use crate::limits::{CONNECTIONS_MAX, DRAIN_TIMEOUT, RECEIVE_TIMEOUT};

const DEFAULT_PORT: u16 = 7480;

/// Binds the given address; without one, the default port of loopback or else a free one.
pub async fn bind(address: Option<SocketAddr>) -> Result<(TcpListener, SocketAddr), StartError> {
    let wanted = address.unwrap_or((Ipv4Addr::LOCALHOST, DEFAULT_PORT).into());
    let socket = match TcpListener::bind(wanted).await {
        Err(error) if address.is_none() && error.kind() == ErrorKind::AddrInUse => {
            TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await
        }
        bound => bound,
    };
    let bound = socket.and_then(|socket| socket.local_addr().map(|address| (socket, address)));
    bound.map_err(|error| {
        StartError(format!("cannot listen on {wanted}: {error}; choose another address with --listen"))
    })
}

/// Serves until `stop`, and then waits a bounded time for the requests in progress.
pub async fn serve(socket: TcpListener, tls: Option<TlsAcceptor>, router: Router, stop: CancellationToken) {
    let (connections, slots) = (GracefulShutdown::new(), Arc::new(Semaphore::new(CONNECTIONS_MAX)));
    let next = || async { (slots.clone().acquire_owned().await, socket.accept().await) };
    while let Some((slot, accepted)) = stop.run_until_cancelled(next()).await {
        let Ok((stream, peer)) = accepted.inspect_err(|error| tracing::warn!(%error, "cannot accept a connection"))
        else {
            tokio::time::sleep(Duration::from_millis(100)).await;
            continue;
        };
        // Without it the events of a stream wait for acknowledgements; it fails only on a closed socket.
        let _ = stream.set_nodelay(true);
        let (tls, router, watcher) = (tls.clone(), router.clone(), connections.watcher());
        tokio::spawn(async move {
            match tls {
                None => connection(stream, peer, router, watcher).await,
                Some(tls) => {
                    if let Ok(Ok(stream)) = timeout(RECEIVE_TIMEOUT, tls.accept(stream)).await {
                        connection(stream, peer, router, watcher).await;
                    }
                }
            }
            drop(slot);
        });
    }
    drop(socket);
    let _ = timeout(DRAIN_TIMEOUT, connections.shutdown()).await;
}

async fn connection(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    peer: SocketAddr,
    router: Router,
    watcher: Watcher,
) {
    let router = TowerToHyperService::new(router);
    let service = service_fn(move |mut request: hyper::Request<hyper::body::Incoming>| {
        request.extensions_mut().insert(ConnectInfo(peer));
        router.call(request)
    });
    let mut builder = http1::Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(RECEIVE_TIMEOUT);
    // A browser that goes away is no error of the console.
    let _ = watcher.watch(builder.serve_connection(TokioIo::new(stream), service)).await;
}
