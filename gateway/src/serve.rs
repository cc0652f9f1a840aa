//! The gateway's life as a process: start, signals, and draining.

use std::sync::Arc;
use std::time::Duration;

use assent_telemetry::Tracer;
use futures::future::join_all;
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout, timeout_at};

use crate::config::Config;
use crate::envoy::{AuthorizationServer, Authorizer};
use crate::error::GatewayError;
use crate::gateway::{Gateway, at};
use crate::listen::{Listener, Protocol, bind};
use crate::secrets::Secrets;
use crate::{certificate, routes};

/// How long calls may take after a signal. With the time to record the rest, it fits the 30 seconds that Kubernetes allows by default.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(28);
/// How long it may take to record the calls that were stopped.
const ABORT_TIMEOUT: Duration = Duration::from_millis(1_500);
/// Most connections to `metrics_listen`, which must not use up the file descriptors that calls need.
const SCRAPES_MAX: usize = 64;
/// How long such a connection may be idle.
const SCRAPE_IDLE: Duration = Duration::from_secs(5);

/// Serves until a signal arrives, then drains.
pub async fn run(config: Config, secrets: &Secrets) -> Result<(), GatewayError> {
    let signals =
        signal(SignalKind::terminate()).and_then(|terminate| Ok((terminate, signal(SignalKind::interrupt())?)));
    let (mut terminate, mut interrupt) =
        signals.map_err(|e| GatewayError(format!("cannot listen for signals: {e}")))?;
    let tracer =
        Tracer::start(&config.telemetry, "assent-gateway", &config.name).map_err(|e| GatewayError(e.to_string()))?;
    let protocol = at("tls", certificate::acceptor(&config, secrets))?.map_or(Protocol::Http, Protocol::Https);
    let gateway = Arc::new(Gateway::new(config, secrets, tracer.clone())?);
    let (config, capacity) = (&gateway.config, &gateway.capacity);
    for (name, server) in &gateway.servers {
        server.upstream.affinity().inspect(|notice| tracing::info!(server = name, "{notice}"));
    }
    let listener = |socket, protocol| Listener {
        socket,
        protocol,
        most: capacity.connections,
        idle: Duration::from_secs(config.idle_seconds),
    };
    let mut listeners = JoinSet::new();
    if let Some(address) = &config.envoy {
        let router =
            tonic::service::Routes::new(AuthorizationServer::new(Authorizer(gateway.clone()))).into_axum_router();
        listeners.spawn(listener(bind(address).await?, Protocol::Grpc).serve(router, capacity.stopping.clone()));
    }
    // Bound first: a probe of `metrics_listen` must not succeed before calls are accepted.
    let calls = listener(bind(&config.listen).await?, protocol);
    if let Some(address) = &config.metrics_listen {
        let monitoring =
            Listener { socket: bind(address).await?, protocol: Protocol::Http, most: SCRAPES_MAX, idle: SCRAPE_IDLE };
        listeners.spawn(monitoring.serve(routes::monitoring(gateway.clone()), capacity.stopping.clone()));
    }
    listeners.spawn(calls.serve(routes::router(gateway.clone()), capacity.stopping.clone()));
    tokio::select! {
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
    }
    tracing::info!("stopping: waiting for the calls in progress");
    capacity.stopping.cancel();
    let deadline = Instant::now() + DRAIN_TIMEOUT + ABORT_TIMEOUT;
    let mut drained = std::pin::pin!(async {
        listeners.join_all().await;
        capacity.drained().await;
    });
    if timeout(DRAIN_TIMEOUT, &mut drained).await.is_err() {
        tracing::warn!("stopping the calls that are still in progress; their outcome is recorded as unknown");
        capacity.aborted.cancel();
        let _ = timeout(ABORT_TIMEOUT, drained).await;
    }
    // Processes that are left at the deadline are killed when the gateway exits.
    let _ = timeout_at(deadline, join_all(gateway.servers.values().map(|server| server.upstream.close()))).await;
    let _ = tokio::task::spawn_blocking(move || tracer.finish()).await;
    Ok(())
}
