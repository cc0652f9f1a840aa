//! The routes of the gateway's HTTP listener.

use std::sync::Arc;
use std::time::Duration;

use assent_sdk::Deadline;
use axum::Router;
use axum::extract::{Request, State};
use axum::http::{StatusCode, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::routing::{any, get, post};

use crate::answer::refused;
use crate::gateway::Gateway;
use crate::oauth::resource;
use crate::{call, dare, mcp, metrics, opa, pages, traced};

/// How long the ledger may take to answer a readiness probe.
const READY_TIMEOUT: Duration = Duration::from_secs(2);

/// All routes.
pub fn router(gateway: Arc<Gateway>) -> Router {
    Router::new()
        .route("/v1/call", post(call::handle))
        .route("/v1/answer", post(call::answer))
        .route("/v1/dare/tool-request", post(dare::handle))
        .route("/v1/data/{*path}", post(opa::handle))
        .layer(from_fn_with_state(gateway.tracer.clone(), traced::door))
        .route("/mcp", any(mcp::combined::route::handle))
        .route("/mcp/", any(mcp::combined::route::handle))
        .route("/mcp/{server}", any(mcp::route::handle))
        .layer(from_fn_with_state(gateway.clone(), resource::protect))
        .merge(resource::routes())
        .layer(from_fn_with_state(gateway.clone(), check_host))
        .layer(from_fn_with_state(gateway.ledger.metrics.clone(), metrics::observe))
        .merge(health())
        .fallback(|| async {
            refused(
                StatusCode::NOT_FOUND,
                "no such route; the routes are /v1/call, /v1/answer, /v1/dare/tool-request, /v1/data/PATH, /mcp and /mcp/SERVER",
            )
        })
        .method_not_allowed_fallback(|| async {
            refused(StatusCode::METHOD_NOT_ALLOWED, "this route does not support this method")
        })
        .layer(from_fn_with_state(gateway.clone(), pages::admit))
        .with_state(gateway)
}

/// The routes of `metrics_listen`, which run no tool and need no token.
pub fn monitoring(gateway: Arc<Gateway>) -> Router {
    let scrape =
        async |State(gateway): State<Arc<Gateway>>| gateway.ledger.metrics.scrape(gateway.capacity.calls_in_flight());
    health().route("/metrics", get(scrape)).with_state(gateway)
}

fn health() -> Router<Arc<Gateway>> {
    Router::new().route("/health/live", get(|| async { StatusCode::OK })).route("/health/ready", get(ready))
}

/// A sidecar needs no token, so a web page could reach it under the page's own name by DNS rebinding.
async fn check_host(State(gateway): State<Arc<Gateway>>, request: Request, next: Next) -> Response {
    let config = &gateway.config;
    let is_checked = (config.subject.is_some() && config.tls.is_none()) || !config.hosts.is_empty();
    let headers = request.headers().get_all(header::HOST).iter().map(|host| host.to_str().unwrap_or_default());
    if is_checked && !headers.chain(request.uri().host()).all(|host| config.is_own_host(host)) {
        let message = "the Host header names another server; call 127.0.0.1 or localhost, or list the name in `hosts`";
        return refused(StatusCode::FORBIDDEN, message);
    }
    next.run(request).await
}

async fn ready(State(gateway): State<Arc<Gateway>>) -> Response {
    match gateway.ledger.client().cluster_info(Deadline::after(READY_TIMEOUT)).await {
        Ok(_) => StatusCode::OK.into_response(),
        Err(error) => (StatusCode::SERVICE_UNAVAILABLE, error.to_string()).into_response(),
    }
}
