//! What Prometheus is told: what is counted here, and what the node [knows anyway](super::observed).

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use assent_kernel::verdict::Verdict;
use assent_platform::metrics::{Scrape, scrape};
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;

use super::Api;
use super::observed::Observed;
use super::process::Process;
use crate::consensus::batcher::CommandResult;
use crate::lifecycle::payload_reads::PayloadReads;
use crate::store::Store;

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct VerdictLabels {
    verdict: &'static str,
    replayed: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct CodeLabels {
    code: String,
}

/// Every metric of a node.
pub struct Metrics {
    registry: Registry,
    process: Process,
    decisions: Family<VerdictLabels, Counter>,
    refused: Family<CodeLabels, Counter>,
    pub(super) scan_slices: Counter,
    pub(super) entries_examined: Counter,
    pub(super) batch_requests: Counter,
    pub(super) batched_commands: Counter,
    batch_commands: Histogram,
    commit_seconds: Histogram,
    /// Size of the ledger after the newest batch that was counted: each batch is counted once, by the first of its commands that is answered.
    counted_size: AtomicU64,
    observed: Observed,
    spans_dropped: Counter,
}

impl Metrics {
    /// All at zero; `log_sync` is kept by the Raft log.
    pub fn new(log_sync: Histogram) -> Self {
        let mut registry = Registry::default();
        let process = Process::new(&mut registry);
        let r = registry.sub_registry_with_prefix("assent");
        let (decisions, refused) = (Family::default(), Family::default());
        let batch_commands = Histogram::new(exponential_buckets(1.0, 2.0, 13));
        let commit_seconds = Histogram::new(exponential_buckets(0.000_5, 2.0, 15));
        r.register("decisions", "Decisions committed and returned by this node", decisions.clone());
        r.register("refused", "Failed calls, by error code", refused.clone());
        let scan_slices = Counter::default();
        r.register("scan_slices", "Slices of listings, searches and proofs executed", scan_slices.clone());
        let entries_examined = Counter::default();
        r.register(
            "entries_examined",
            "Entries read for listings, whether or not they matched",
            entries_examined.clone(),
        );
        let (batch_requests, batched_commands) = (Counter::default(), Counter::default());
        r.register("batch_requests", "Batch requests received", batch_requests.clone());
        r.register("batched_commands", "Commands received in batch requests", batched_commands.clone());
        r.register("batch_commands", "Commands per Raft entry", batch_commands.clone());
        r.register("commit_seconds", "Latency from queuing a command to applying it", commit_seconds.clone());
        r.register("log_sync_seconds", "Latency of making new Raft entries durable on disk", log_sync);
        let spans_dropped = Counter::default();
        r.register("spans_dropped", "Trace spans that the collector did not accept", spans_dropped.clone());
        let observed = Observed::new(r);
        Metrics {
            registry,
            process,
            decisions,
            refused,
            scan_slices,
            entries_examined,
            batch_requests,
            batched_commands,
            batch_commands,
            commit_seconds,
            counted_size: AtomicU64::new(0),
            observed,
            spans_dropped,
        }
    }

    /// The same with what a store counts.
    pub fn of(mut self, store: &Store) -> Self {
        let r = self.registry.sub_registry_with_prefix("assent");
        r.register("base_states", "Bases whose kernel state this node has archived", store.bases.written.clone());
        r.register("base_state_failures", "Failed attempts to archive a base's state", store.bases.failures.clone());
        store.bundles().register_metrics(r);
        r.register("reading_cpu_seconds", "CPU time spent parsing committed batches", store.reading.0.clone());
        r.register("deciding_cpu_seconds", "CPU time spent in the serial decision stage", store.deciding.0.clone());
        r.register("recording_cpu_seconds", "CPU time spent recording decided batches", store.recording.0.clone());
        self
    }

    /// The same with the counter of unrecorded payload reads.
    pub(super) fn of_reads(mut self, reads: &PayloadReads) -> Self {
        let r = self.registry.sub_registry_with_prefix("assent");
        r.register("payload_reads_dropped", "Counts of payload reads that were never recorded", reads.dropped.clone());
        self
    }

    /// A decision is about to be answered.
    pub fn decided(&self, verdict: Verdict, replayed: bool) {
        let labels = VerdictLabels { verdict: verdict.name(), replayed: if replayed { "true" } else { "false" } };
        self.decisions.get_or_create(&labels).inc();
    }

    /// A call failed.
    pub fn refused(&self, code: &str) {
        self.refused.get_or_create(&CodeLabels { code: code.to_owned() }).inc();
    }

    /// A command was committed and applied.
    pub fn committed(&self, settled: &CommandResult, took: Duration) {
        self.commit_seconds.observe(took.as_secs_f64());
        let size = settled.batch.head.head.size.0;
        if self.counted_size.fetch_max(size, Ordering::Relaxed) < size {
            // A batch has at most a few thousand commands.
            self.batch_commands.observe(settled.batch.answers.len() as f64);
        }
    }
}

impl Api {
    /// Every metric as text, in the OpenMetrics format.
    pub(super) fn scrape(&self) -> Scrape {
        self.metrics.process.observe();
        self.node.store().bundles().observe();
        self.metrics.observed.observe(&self.node, &self.under_way);
        self.metrics.spans_dropped.inner().store(self.node.traces().tracer().dropped(), Ordering::Relaxed);
        scrape(&self.metrics.registry)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_counted_is_shown() {
        let metrics = Metrics::new(Histogram::new([0.1]));
        metrics.decided(Verdict::Deny, false);
        metrics.decided(Verdict::Deny, false);
        metrics.decided(Verdict::Allow, true);
        metrics.refused("OVERLOADED");
        let (.., text) = scrape(&metrics.registry);
        for line in [
            r#"assent_decisions_total{verdict="deny",replayed="false"} 2"#,
            r#"assent_decisions_total{verdict="allow",replayed="true"} 1"#,
            r#"assent_refused_total{code="OVERLOADED"} 1"#,
            "assent_fenced 0",
            "# EOF",
        ] {
            assert!(text.contains(line), "{line} is missing in\n{text}");
        }
    }
}
