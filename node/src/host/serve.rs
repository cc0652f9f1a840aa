//! A node's life as a process: start, serve, stop in order.

use std::sync::Arc;
use std::time::Duration;

use tokio::signal::unix::{SignalKind, signal};

use crate::api::Api;
use crate::api::server;
use crate::config::Config;
use crate::lifecycle::payload_reads;
use crate::node::{Node, StartError};

/// Starts a node, serves until SIGTERM or SIGINT, and stops: unready, leadership handed over, requests drained, everything flushed.
///
/// A SIGKILL at any point of this is as good as one at any other time: nothing that was acknowledged depends on a clean stop.
pub async fn run(config: Config) -> Result<(), StartError> {
    let node = Node::start(config).await?;
    serve(node, None).await
}

/// Serves a started node; with `idle_max` it also stops when no client has asked for anything for that long.
pub async fn serve(node: Arc<Node>, idle_max: Option<Duration>) -> Result<(), StartError> {
    serve_announced(node, idle_max, || {}).await
}

/// Like [`serve`], and calls `announce` once the node listens.
pub(super) async fn serve_announced(
    node: Arc<Node>,
    idle_max: Option<Duration>,
    announce: impl FnOnce(),
) -> Result<(), StartError> {
    let api = Api::new(node.clone(), node.tls().clone());
    let servers = server::start(api).await.map_err(|e| StartError(e.to_string()))?;
    announce();
    let idle = async {
        match idle_max {
            Some(long) => servers.idle(long).await,
            None => std::future::pending().await,
        }
    };
    tokio::select! {
        signal = wait_for_signal() => signal?,
        () = idle => tracing::info!("no client requests within the idle timeout"),
    }
    tracing::info!("stopping: transferring leadership, draining, flushing");
    node.begin_leaving();
    // While a cluster that stops as a whole still has its quorum.
    payload_reads::flush(&node.read_recorder()).await;
    node.hand_over().await;
    node.begin_stop();
    servers.drain().await;
    payload_reads::flush(&node.read_recorder()).await;
    node.finish().await;
    Ok(())
}

/// Waits for SIGTERM or SIGINT.
pub async fn wait_for_signal() -> Result<(), StartError> {
    let failed = |e: std::io::Error| StartError(format!("cannot listen for signals: {e}"));
    let mut terminate = signal(SignalKind::terminate()).map_err(failed)?;
    let mut interrupt = signal(SignalKind::interrupt()).map_err(failed)?;
    tokio::select! {
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
    }
    Ok(())
}
