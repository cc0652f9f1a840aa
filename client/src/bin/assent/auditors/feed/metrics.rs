//! The feed's metrics, in Prometheus's text format.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use assent_ledger::ids::Time;
use futures::StreamExt;
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use tokio::net::TcpListener;

use super::failure::Peer;
use super::limits::{POLL_INTERVAL, SCRAPE_TIMEOUT, SCRAPES_MAX};
use super::position::Mark;
use crate::terminal::clock;
use crate::terminal::output::{CliError, warn};

/// A number that only grows.
#[derive(Debug, Default)]
pub struct Counter(AtomicU64);

impl Counter {
    /// Adds to the counter.
    pub fn add(&self, count: u64) {
        self.0.fetch_add(count, Ordering::Relaxed);
    }

    /// The current value.
    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// The metrics of one feed.
#[derive(Debug, Default)]
pub struct Metrics {
    pub delivered: Counter,
    pub truncated: Counter,
    pub rejected: Counter,
    ledger_failures: Counter,
    receiver_failures: Counter,
    next_seq: AtomicU64,
    /// The lag is computed from this time at each scrape, so it grows while the feed is stuck.
    complete_until_micros: AtomicU64,
}

impl Metrics {
    /// The failed attempts at one end of the feed.
    pub const fn failures(&self, peer: Peer) -> &Counter {
        match peer {
            Peer::Ledger => &self.ledger_failures,
            Peer::Receiver => &self.receiver_failures,
        }
    }

    /// Notes that every entry from before `time` has been delivered.
    pub fn complete_until(&self, time: Time) {
        self.complete_until_micros.store(time.0, Ordering::Relaxed);
    }

    /// Notes that the position has moved to this entry.
    pub fn advance(&self, last: &Mark) {
        self.next_seq.store(last.seq.saturating_add(1), Ordering::Relaxed);
        self.complete_until(last.time);
    }

    fn render(&self, now: Time) -> String {
        let lag_ms = now.0.saturating_sub(self.complete_until_micros.load(Ordering::Relaxed)) / 1000;
        let lag = format!("{}.{:03}", lag_ms / 1000, lag_ms % 1000);
        let gauges = [
            ("lag_seconds", "Age of the oldest entry that may not have been delivered", lag),
            (
                "next_seq",
                "Ledger position at which the feed continues",
                self.next_seq.load(Ordering::Relaxed).to_string(),
            ),
        ];
        let counters = [
            ("delivered_events_total", "Events that the receiver accepted", &self.delivered),
            ("truncated_events_total", "Events sent without a payload or body that was too large", &self.truncated),
            ("rejected_events_total", "Events that the receiver rejected and the feed skipped", &self.rejected),
            ("ledger_failures_total", "Failed attempts to read the ledger", &self.ledger_failures),
            ("receiver_failures_total", "Failed attempts to deliver", &self.receiver_failures),
        ];
        let gauges = gauges.map(|(name, help, value)| (name, help, "gauge", value));
        let counters = counters.map(|(name, help, counter)| (name, help, "counter", counter.get().to_string()));
        let lines = gauges.into_iter().chain(counters).map(|(name, help, kind, value)| {
            format!("# HELP assent_feed_{name} {help}.\n# TYPE assent_feed_{name} {kind}\nassent_feed_{name} {value}\n")
        });
        lines.collect::<Vec<_>>().concat()
    }
}

/// Serves `/metrics` in the background.
pub async fn serve(address: &str, metrics: Arc<Metrics>) -> Result<(), CliError> {
    let failed = |error| CliError::Failed(format!("cannot listen at {address} for --metrics: {error}"));
    let listener = TcpListener::bind(address).await.map_err(failed)?;
    warn(&format!("metrics are at http://{}/metrics", listener.local_addr().map_err(failed)?));
    let scrape =
        move || std::future::ready(([("content-type", "text/plain; version=0.0.4")], metrics.render(clock::now())));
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
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lag_grows_without_progress_and_is_never_negative() {
        let metrics = Metrics::default();
        metrics.advance(&Mark { seq: 41, time: Time(5_000_000), leaf_hash: String::new() });
        assert!(metrics.render(Time(65_020_000)).contains("\nassent_feed_lag_seconds 60.020\n"));
        assert!(metrics.render(Time(0)).contains("\nassent_feed_lag_seconds 0.000\n"));
        assert!(metrics.render(Time(0)).contains("\nassent_feed_next_seq 42\n"));
    }
}
