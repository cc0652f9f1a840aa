//! The response to a Prometheus scrape.

use prometheus_client::encoding::text::encode;
use prometheus_client::registry::Registry;
use reqwest::StatusCode;

const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// A status, headers and a body, which axum accepts as a response.
pub type Scrape = (StatusCode, [(&'static str, &'static str); 1], String);

/// The current values of a registry, in the `OpenMetrics` text format.
pub fn scrape(registry: &Registry) -> Scrape {
    let mut text = String::new();
    let status = encode(&mut text, registry).map_or(StatusCode::INTERNAL_SERVER_ERROR, |()| StatusCode::OK);
    (status, [("content-type", OPEN_METRICS)], text)
}
