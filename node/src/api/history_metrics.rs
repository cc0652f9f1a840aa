//! Metrics of pruning, cold reads and the size of the state.

use std::sync::atomic::{AtomicU64, Ordering};

use assent_kernel::state::{Record, StateKey, StateRead};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use super::observed::add;
use crate::node::Node;

type Number = Gauge<u64, AtomicU64>;

pub(super) struct HistoryMetrics {
    floor: Number,
    blocked: Number,
    reads: Counter,
    failures: Counter,
    cached: Number,
    scrubbed: Counter,
    damaged: Number,
    records: Family<[(&'static str, &'static str); 1], Number>,
    resident: Number,
}

impl HistoryMetrics {
    pub(super) fn new(r: &mut Registry) -> Self {
        HistoryMetrics {
            floor: add(r, "history_floor", "Position below which this node has pruned entries"),
            blocked: add(r, "pruning_blocked", "1 while this node cannot prune or destroy expired keys"),
            reads: add(r, "cold_reads", "Parts of pruned spans that were read from the archive"),
            failures: add(r, "cold_read_failures", "Such reads that failed or returned other bytes"),
            cached: add(r, "cold_cache_bytes", "Size of the cache of pruned spans"),
            scrubbed: add(r, "scrubbed_spans", "Pruned spans that were reread in the background and had no damage"),
            damaged: add(r, "archive_damaged", "1 while scrubbing finds a pruned span damaged or unreadable"),
            records: add(r, "state_records", "State records on disk, by kind"),
            resident: add(r, "state_records_in_memory", "Records in the state trie"),
        }
    }

    pub(super) fn read(&self, node: &Node) {
        let (store, view, cold) = (node.store(), node.store().view(), node.store().cold_figures());
        self.floor.set(store.floor().0);
        self.blocked.set(node.history().trouble().is_some().into());
        self.reads.inner().fetch_max(cold.reads, Ordering::Relaxed);
        self.failures.inner().fetch_max(cold.failures, Ordering::Relaxed);
        self.cached.set(cold.cached_bytes);
        self.scrubbed.inner().fetch_max(store.scrubbed_spans(), Ordering::Relaxed);
        self.damaged.set(store.scrub_warning().is_some().into());
        self.resident.set(store.resident_records());
        let set = |kind, count| self.records.get_or_create(&[("kind", kind)]).set(count);
        if let Some(Record::Census(census)) = view.get(&StateKey::Census).as_deref() {
            for (number, kind) in
                StateKey::KINDS.iter().filter(|(number, _)| !StateKey::RESIDENT_KINDS.contains(number))
            {
                set(kind, census.counts.get(number).copied().unwrap_or(0));
            }
        }
        if let Some(Record::RequestWindow(window)) = view.get(&StateKey::RequestWindow).as_deref() {
            set("Request", window.count);
        }
    }
}
