//! The console's Prometheus metrics.

use std::sync::atomic::AtomicU64;

use assent_platform::metrics::{Scrape, scrape};
use axum::extract::State;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::{ConstGauge, Gauge};
use prometheus_client::registry::Registry;

use crate::api::error::ApiError;
use crate::app::App;
use crate::index::Phase;
use crate::index::query::Scope;

type ByEndpoint<Metric> = Family<[(&'static str, String); 1], Metric>;

pub(crate) async fn serve(State(app): State<App>) -> Result<Scrape, ApiError> {
    let (followers, mut registry) = (app.followers(), Registry::with_prefix("assent_console"));
    let mut gauge = |name: &str, help: &str, value: u64| registry.register(name, help, ConstGauge::new(value));
    gauge("event_streams", "Open event streams", followers.streams.count() as u64);
    if let Some(status) = followers.index.as_ref().map(|index| index.status(&Scope::All)) {
        gauge("index_live", "Whether the index follows new entries", (status.state == Phase::Live).into());
        gauge("index_position", "Position after the last indexed entry", status.position);
        gauge("index_lag_seconds", "Time by which the index is behind the ledger", status.lag_seconds);
    }
    if let Some(notifier) = &followers.notifier {
        gauge("notifier_live", "Whether the notifier follows new entries", notifier.is_live().into());
        let [pending, failing] = <[ByEndpoint<Gauge<u64, AtomicU64>>; 2]>::default();
        let [delivered, dropped] = <[ByEndpoint<Counter>; 2]>::default();
        for endpoint in notifier.status(None).await.map_err(|error| ApiError::internal(error.to_string()))? {
            // An endpoint's name has no character that needs escaping.
            let labels = [("endpoint", endpoint.name)];
            pending.get_or_create(&labels).set(endpoint.totals.pending);
            failing.get_or_create(&labels).set(endpoint.failing.into());
            delivered.get_or_create(&labels).inc_by(endpoint.totals.delivered);
            dropped.get_or_create(&labels).inc_by(endpoint.totals.dropped);
        }
        registry.register("notifications_pending", "Queued messages", pending);
        registry.register("notifications_failing", "Whether the last attempt failed", failing);
        registry.register("notifications_delivered", "Accepted messages", delivered);
        registry.register("notifications_dropped", "Messages that overflowed or expired", dropped);
    }
    Ok(scrape(&registry))
}
