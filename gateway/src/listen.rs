//! Connections from agents: how many there are, how they begin, and how they end.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use http_body_util::BodyExt;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto::Builder;
use hyper_util::server::graceful::{GracefulShutdown, Watcher};
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;

use crate::error::GatewayError;
use crate::idle::Activity;

/// How long a TLS handshake may take.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// The protocol of a listener.
#[derive(Clone)]
pub enum Protocol {
    /// HTTP/1 or HTTP/2 in plain text.
    Http,
    /// The same over TLS.
    Https(TlsAcceptor),
    /// HTTP/2 in plain text only, which no browser speaks.
    Grpc,
}

/// A bound socket and the limits of its connections.
pub struct Listener {
    /// The socket.
    pub socket: TcpListener,
    /// Its protocol.
    pub protocol: Protocol,
    /// Most connections; the next one waits until another closes.
    pub most: usize,
    /// How long a connection may be idle.
    pub idle: Duration,
}

/// Binds an address.
pub async fn bind(address: &str) -> Result<TcpListener, GatewayError> {
    let bound =
        TcpListener::bind(address).await.map_err(|e| GatewayError(format!("cannot listen on {address}: {e}")))?;
    let local = bound.local_addr().map_or_else(|_| address.to_owned(), |local| local.to_string());
    tracing::info!(address = local, "listening");
    Ok(bound)
}

impl Listener {
    /// Serves until `stop`, and then until the requests in progress have ended.
    pub async fn serve(self, router: Router, stop: CancellationToken) {
        let Listener { socket, protocol, most, idle } = self;
        let (connections, slots) = (GracefulShutdown::new(), Arc::new(Semaphore::new(most)));
        loop {
            if slots.available_permits() == 0 {
                tracing::warn!(
                    "all {most} connections are in use, so new ones must wait; raise the limit on open files"
                );
            }
            let next = async { (slots.clone().acquire_owned().await, socket.accept().await) };
            let (slot, stream) = match stop.run_until_cancelled(next).await {
                Some((slot, Ok((stream, _)))) => (slot, stream),
                Some((_, Err(error))) => {
                    tracing::warn!(%error, "a connection could not be accepted");
                    tokio::time::sleep(Duration::from_millis(50)).await;
                    continue;
                }
                None => break,
            };
            let connection = Connection { router: router.clone(), watcher: connections.watcher(), idle };
            let protocol = protocol.clone();
            tokio::spawn(async move {
                connection.accept(stream, protocol).await;
                drop(slot);
            });
        }
        drop(socket);
        connections.shutdown().await;
    }
}

struct Connection {
    router: Router,
    watcher: Watcher,
    idle: Duration,
}

impl Connection {
    async fn accept(self, stream: TcpStream, protocol: Protocol) {
        // Without it the events of a stream wait for acknowledgements; it fails only on a closed socket.
        let _ = stream.set_nodelay(true);
        let builder = Builder::new(TokioExecutor::new());
        match protocol {
            Protocol::Http => self.serve(stream, builder).await,
            Protocol::Grpc => self.serve(stream, builder.http2_only()).await,
            Protocol::Https(tls) => {
                if let Ok(Ok(stream)) = timeout(HANDSHAKE_TIMEOUT, tls.accept(stream)).await {
                    self.serve(stream, builder).await;
                }
            }
        }
    }

    async fn serve(
        self,
        stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
        builder: Builder<TokioExecutor>,
    ) {
        let (activity, router) = (Activity::new(), TowerToHyperService::new(self.router));
        let watched = activity.clone();
        let service = service_fn(move |request| {
            let (activity, handling, response) = (watched.clone(), watched.handling(), router.call(request));
            async move {
                let (response, _handling) = (response.await, handling);
                let touch = move |frame| {
                    activity.touch();
                    frame
                };
                // Only a stream is wrapped: any other body would lose its known length.
                response.map(|response| {
                    response.map(|body| match hyper::body::Body::size_hint(&body).exact() {
                        Some(_) => body,
                        None => axum::body::Body::new(body.map_frame(touch)),
                    })
                })
            }
        });
        tokio::select! {
            _ = self.watcher.watch(builder.serve_connection(TokioIo::new(stream), service).into_owned()) => {}
            () = activity.idle_for(self.idle) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use axum::routing::get;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    async fn ask(address: std::net::SocketAddr) -> (TcpStream, bool) {
        let mut stream = TcpStream::connect(address).await.unwrap();
        stream.write_all(b"GET / HTTP/1.1\r\nhost: here\r\n\r\n").await.unwrap();
        let is_answered = timeout(Duration::from_millis(300), stream.read_u8()).await.is_ok_and(|read| read.is_ok());
        (stream, is_answered)
    }

    #[tokio::test]
    async fn beyond_the_most_connections_the_next_one_waits_for_another_to_end() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (router, stop) = (Router::new().route("/", get(|| async { "here" })), CancellationToken::new());
        let serving = tokio::spawn(
            Listener { socket: listener, protocol: Protocol::Http, most: 2, idle: Duration::from_secs(60) }
                .serve(router, stop.clone()),
        );
        let (first, second) = (ask(address).await, ask(address).await);
        assert!(first.1 && second.1);
        let (mut third, is_answered) = ask(address).await;
        assert!(!is_answered);
        drop(first);
        assert_eq!(timeout(Duration::from_secs(5), third.read_u8()).await.unwrap().unwrap(), b'H');
        stop.cancel();
        serving.await.unwrap();
    }
}
