//! The feed's Prometheus metrics.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use assent_ledger::ids::Time;
use assent_platform::metrics::{Scrape, scrape};
use assent_sdk::Mark;
use futures::StreamExt;
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::{ConstGauge, Gauge};
use prometheus_client::registry::Registry;
use tokio::net::TcpListener;

use super::limits::{POLL_INTERVAL, SCRAPE_TIMEOUT, SCRAPES_MAX};

/// The metrics of one feed.
#[derive(Debug, Default)]
pub struct Metrics {
    pub delivered: Counter,
    pub truncated: Counter,
    pub rejected: Counter,
    pub ledger_failures: Counter,
    pub receiver_failures: Counter,
    next_seq: Gauge<u64, AtomicU64>,
    /// The lag is computed from this time at each scrape, so it grows while the feed is stuck.
    complete_until_micros: AtomicU64,
}

impl Metrics {
    /// Notes that every entry from before `time` has been delivered.
    pub fn complete_until(&self, time: Time) {
        self.complete_until_micros.store(time.0, Ordering::Relaxed);
    }

    /// Notes that the position has moved to this entry.
    pub fn advance(&self, last: &Mark) {
        self.next_seq.set(last.seq.saturating_add(1));
        self.complete_until(last.time);
    }

    fn scrape(&self, now: Time) -> Scrape {
        let lag_ms = now.0.saturating_sub(self.complete_until_micros.load(Ordering::Relaxed)) / 1000;
        let (lag, mut r) = (ConstGauge::new(lag_ms as f64 / 1000.0), Registry::with_prefix("assent_feed"));
        r.register("lag_seconds", "Age of the oldest entry that may not have been delivered", lag);
        r.register("next_seq", "Ledger position at which the feed continues", self.next_seq.clone());
        r.register("delivered_events", "Events that the receiver accepted", self.delivered.clone());
        r.register("truncated_events", "Events sent without an oversized payload or body", self.truncated.clone());
        r.register("rejected_events", "Events that the receiver rejected and the feed skipped", self.rejected.clone());
        r.register("ledger_failures", "Failed attempts to read the ledger", self.ledger_failures.clone());
        r.register("receiver_failures", "Failed attempts to deliver", self.receiver_failures.clone());
        scrape(&r)
    }
}

/// Serves `/metrics` in the background, and returns the bound address.
pub async fn serve(address: &str, metrics: Arc<Metrics>) -> io::Result<SocketAddr> {
    let listener = TcpListener::bind(address).await?;
    let bound = listener.local_addr()?;
    let scrape = move || std::future::ready(metrics.scrape(assent_time::now()));
    let service = TowerToHyperService::new(axum::Router::new().route("/metrics", axum::routing::get(scrape)));
    // Bounded, so that idle connections cannot use up the file descriptors that delivery needs.
    let connections = futures::stream::poll_fn(move |context| listener.poll_accept(context).map(Some));
    tokio::spawn(connections.for_each_concurrent(SCRAPES_MAX, move |accepted| {
        let service = service.clone();
        async move {
            let Ok((stream, _)) = accepted else { return tokio::time::sleep(POLL_INTERVAL).await };
            let mut http = hyper::server::conn::http1::Builder::new();
            let served = http.keep_alive(false).serve_connection(TokioIo::new(stream), service);
            let _ = tokio::time::timeout(SCRAPE_TIMEOUT, served).await;
        }
    }));
    Ok(bound)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lag_grows_without_progress_and_is_never_negative() {
        let metrics = Metrics::default();
        metrics.advance(&Mark::new(41, Time(5_000_000), String::new()));
        assert!(metrics.scrape(Time(65_020_000)).2.contains("\nassent_feed_lag_seconds 60.02\n"));
        assert!(metrics.scrape(Time(0)).2.contains("\nassent_feed_lag_seconds 0.0\n"));
        assert!(metrics.scrape(Time(0)).2.contains("\nassent_feed_next_seq 42\n"));
        for name in ["delivered_events", "truncated_events", "rejected_events", "ledger_failures", "receiver_failures"]
        {
            assert!(metrics.scrape(Time(0)).2.contains(&format!("\nassent_feed_{name}_total 0\n")), "{name}");
        }
    }
}
