//! The gateway's Prometheus metrics. No label comes from a caller, so their number is bounded and they reveal no names.

use std::sync::Arc;
use std::time::Instant;

use assent_sdk::v1::Verdict;
use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;

const ROUTES: [&str; 5] = ["/v1/call", "/v1/answer", "/v1/dare/tool-request", "/v1/data", "/mcp"];

type Labels = Vec<(&'static str, String)>;

/// Every metric of a gateway.
pub struct Metrics {
    registry: Registry,
    requests: Family<Labels, Counter>,
    request_seconds: Family<Labels, Histogram, fn() -> Histogram>,
    decisions: Family<Labels, Counter>,
    calls_in_flight: Gauge,
}

impl Default for Metrics {
    fn default() -> Metrics {
        let (requests, decisions, calls_in_flight) = (Family::default(), Family::default(), Gauge::default());
        let histogram: fn() -> Histogram = || Histogram::new(exponential_buckets(0.002, 2.0, 16));
        let request_seconds = Family::new_with_constructor(histogram);
        let mut registry = Registry::with_prefix("assent_gateway");
        registry.register("requests", "HTTP requests, by route and status code", requests.clone());
        registry.register("request_seconds", "Time until the response's headers, by route", request_seconds.clone());
        registry.register("decisions", "Decisions that the ledger returned, by verdict", decisions.clone());
        registry.register("calls_in_flight", "Calls in progress", calls_in_flight.clone());
        Metrics { registry, requests, request_seconds, decisions, calls_in_flight }
    }
}

impl Metrics {
    /// Counts a decision.
    pub fn decided(&self, verdict: Verdict) {
        let name = verdict.as_str_name().trim_start_matches("VERDICT_").to_ascii_lowercase();
        self.decisions.get_or_create(&vec![("verdict", name)]).inc();
    }

    /// The response to a scrape.
    pub fn scrape(&self, calls_in_flight: usize) -> Response {
        self.calls_in_flight.set(i64::try_from(calls_in_flight).unwrap_or(i64::MAX));
        assent_platform::metrics::scrape(&self.registry).into_response()
    }
}

/// Counts and times a request under its route's prefix.
pub async fn observe(State(metrics): State<Arc<Metrics>>, request: Request, next: Next) -> Response {
    let known = ROUTES.into_iter().find(|route| request.uri().path().starts_with(route));
    let route = ("route", known.unwrap_or("other").to_owned());
    let start = Instant::now();
    let response = next.run(request).await;
    metrics.request_seconds.get_or_create(&vec![route.clone()]).observe(start.elapsed().as_secs_f64());
    metrics.requests.get_or_create(&vec![route, ("code", response.status().as_str().to_owned())]).inc();
    response
}
