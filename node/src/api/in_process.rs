//! The client services over a pipe in memory, for an embedded node. Requests pass the same validation and authentication as on a listener.

use std::future::{Ready, ready};
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use axum::http::Uri;
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use tokio::io::{DuplexStream, duplex};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use tonic::codegen::Service;
use tonic::transport::{Channel, Endpoint};

use super::Api;
use super::server::{client_protocol, client_routes};

/// Bytes that the pipe buffers in each direction.
const PIPE_BYTES: usize = 1 << 20;

/// Connects a channel to the services. Both ends run on the current runtime. The task ends after `stop`, when calls in flight are answered.
pub async fn connect(
    api: &Arc<Api>,
    stop: CancellationToken,
) -> Result<(Channel, JoinHandle<()>), tonic::transport::Error> {
    let (near, far) = duplex(PIPE_BYTES);
    let service = TowerToHyperService::new(client_routes(api));
    let serving = tokio::spawn(async move {
        let mut protocol = client_protocol();
        // A pipe cannot be lost, and a ping that times out while the process is suspended would close it.
        protocol.http2().keep_alive_interval(None);
        // These limits guard against remote floods. Here, many cancelled calls would close the only connection.
        protocol.http2().max_pending_accept_reset_streams(usize::MAX);
        let mut connection = pin!(protocol.serve_connection(TokioIo::new(far), service));
        let served = tokio::select! {
            served = connection.as_mut() => served,
            () = stop.cancelled() => {
                connection.as_mut().graceful_shutdown();
                connection.await
            }
        };
        if let Err(error) = served {
            tracing::warn!(%error, "the embedded connection closed");
        }
    });
    let channel = Endpoint::from_static("http://embedded").connect_with_connector(Pipe(Some(near))).await?;
    Ok((channel, serving))
}

/// A connector that gives its end of the pipe once.
struct Pipe(Option<DuplexStream>);

impl Service<Uri> for Pipe {
    type Response = TokioIo<DuplexStream>;
    type Error = io::Error;
    type Future = Ready<io::Result<Self::Response>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        ready(self.0.take().map(TokioIo::new).ok_or_else(|| io::Error::other("the embedded ledger is closed")))
    }
}
