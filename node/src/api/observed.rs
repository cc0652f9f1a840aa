//! What the node knows anyway, read when Prometheus asks for it.

use std::sync::atomic::AtomicU64;

use assent_kernel::command::WriteOnce;
use assent_ledger::ids::{NodeId, Time, TreeSize};
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::{Metric, Registry};

use super::archive::storage_check;
use super::history_metrics::HistoryMetrics;
use super::in_flight::InFlightRequests;
use super::tenant_metrics::TenantMetrics;
use crate::node::Node;
use crate::store::disk_space::Room;

type Number = Gauge<u64, AtomicU64>;
type Seconds = Gauge<f64, AtomicU64>;

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct PeerLabels {
    peer: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct CauseLabels {
    cause: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct TaskLabels {
    task: &'static str,
}

/// The gauges of the data directory's file system.
struct DiskGauges {
    total: Number,
    free: Number,
    full: Number,
    growth: Gauge<f64, AtomicU64>,
    time_left: Seconds,
}

impl DiskGauges {
    fn new(r: &mut Registry) -> Self {
        DiskGauges {
            total: add(r, "disk_total_bytes", "Size of the data directory's file system"),
            free: add(r, "disk_free_bytes", "Free bytes on the data directory's file system"),
            full: add(r, "disk_full", "1 while new entries are rejected because disk space is low"),
            growth: add(r, "disk_growth_bytes_per_second", "Net growth of disk usage; NaN with too few samples"),
            time_left: add(
                r,
                "disk_time_left_seconds",
                "Time until only the disk's reserve is free, at most ten years; NaN with too few samples",
            ),
        }
    }

    fn observe(&self, room: &Room) {
        let forecast = room.forecast();
        self.total.set(room.total_bytes());
        self.free.set(room.free_bytes());
        self.full.set(u64::from(!room.is_enough()));
        self.growth.set(forecast.bytes_per_second().unwrap_or(f64::NAN));
        self.time_left.set(forecast.time_left().map_or(f64::NAN, |left| left.as_secs_f64()));
    }
}

/// Every gauge of a node.
pub struct Observed {
    entries: Number,
    sealed: Number,
    cosigned: Number,
    anchored: Number,
    sealed_at: Seconds,
    anchored_at: Seconds,
    term: Number,
    leader: Number,
    quorum: Number,
    applied_index: Number,
    lag: Number,
    peer_lag: Family<PeerLabels, Number>,
    fenced: Number,
    outdated: Number,
    sick: Family<CauseLabels, Number>,
    task_failed: Family<TaskLabels, Number>,
    disk: DiskGauges,
    under_way: Number,
    anchor_backlog: Number,
    archive_trouble: Number,
    storage_proven: Number,
    storage_failed: Number,
    unattested: Number,
    held: Number,
    history: HistoryMetrics,
    tenants: TenantMetrics,
    erasure_pending: Number,
    erasure_overdue: Number,
    clock_ahead: Seconds,
    certificate_ends: Number,
    unendorsed_voters: Number,
    backup_behind: Seconds,
    backup_broken: Number,
}

impl Observed {
    /// All at zero.
    pub fn new(r: &mut Registry) -> Self {
        Observed {
            entries: add(r, "entries", "Ledger entries applied on this node"),
            sealed: add(r, "sealed_size", "Size of the newest sealed checkpoint"),
            cosigned: add(r, "cosigned_size", "Size of the newest cosigned checkpoint"),
            anchored: add(r, "anchored_size", "Size of the newest anchored checkpoint"),
            sealed_at: add(r, "sealed_timestamp_seconds", "Unix time at which the newest checkpoint was sealed"),
            anchored_at: add(
                r,
                "anchored_timestamp_seconds",
                "Unix time at which the newest anchored checkpoint was sealed",
            ),
            term: add(r, "raft_term", "Current Raft term, which increases with every election"),
            leader: add(r, "raft_leader", "1 while this node is the leader"),
            quorum: add(r, "raft_quorum", "1 while this node is the leader and a majority of the voters responds"),
            applied_index: add(r, "raft_applied_index", "Index of the last applied Raft entry"),
            lag: add(r, "raft_lag", "Raft entries in the log that are not applied yet"),
            peer_lag: add(r, "raft_peer_lag", "Replication lag of a peer in Raft entries, as seen by the leader"),
            fenced: add(r, "fenced", "1 while this node is fenced and serves no requests"),
            outdated: add(r, "outdated", "1 while a newer release is needed to apply committed entries"),
            sick: add(r, "sick", "1 while this node is sick for this cause"),
            task_failed: add(r, "task_failed", "1 once this background task has panicked or ended unexpectedly"),
            disk: DiskGauges::new(r),
            under_way: add(r, "commands_under_way", "Requests that are queued or being committed"),
            anchor_backlog: add(r, "anchor_backlog", "Entries that are cosigned but not anchored yet"),
            archive_trouble: add(r, "archive_trouble", "1 while this node cannot use the archive"),
            storage_proven: add(
                r,
                "storage_proven",
                "1 if the last storage check proved that the archive is write-once",
            ),
            storage_failed: add(
                r,
                "storage_failed",
                "1 if the last storage check found that the archive is not write-once",
            ),
            unattested: add(r, "attesters_failing", "Witnesses and timestamp authorities whose last request failed"),
            history: HistoryMetrics::new(r),
            tenants: TenantMetrics::new(r),
            held: add(r, "held", "1 while writes are held until the ledger is compared with its archive"),
            erasure_pending: add(r, "erasure_pending", "1 while erased data may remain in files"),
            erasure_overdue: add(r, "erasure_overdue", "1 while erased data remains in files past its deadline"),
            clock_ahead: add(
                r,
                "clock_ahead_seconds",
                "Offset of this node's clock from the ledger's time; negative when the clock is behind",
            ),
            certificate_ends: add(
                r,
                "certificate_ends_timestamp_seconds",
                "Unix time at which this node's certificate expires",
            ),
            unendorsed_voters: add(
                r,
                "unendorsed_voters",
                "Voters whose keys are not endorsed by the root key, and which therefore cannot lead",
            ),
            backup_behind: add(
                r,
                "backup_behind_seconds",
                "How long entries have been waiting to be backed up; 0 if this node writes no backup",
            ),
            backup_broken: add(
                r,
                "backup_broken",
                "1 on the leader while the backup has no intact copy or has a damaged one",
            ),
        }
    }

    /// Reads what has changed.
    pub fn observe(&self, node: &Node, under_way: &InFlightRequests) {
        let progress = node.store().progress().borrow().clone();
        self.entries.set(progress.size.0);
        self.sealed.set(progress.sealed.0);
        self.cosigned.set(progress.cosigned.0);
        self.anchored.set(progress.anchored.0);
        // These two read the database, so they keep their last values while the disk hangs.
        if !node.sickness().is_disk_suspect() {
            self.sealed_at.set(sealed_at(node, progress.sealed));
            self.anchored_at.set(sealed_at(node, progress.anchored));
        }
        for (cause, is_sick) in node.sickness().states() {
            self.sick.get_or_create(&CauseLabels { cause }).set(u64::from(is_sick));
        }
        for (task, has_failed) in node.tasks.states() {
            self.task_failed.get_or_create(&TaskLabels { task }).set(u64::from(has_failed));
        }
        self.applied_index.set(progress.applied_index);
        self.observe_raft(node, progress.applied_index);
        self.fenced.set(u64::from(node.fence().is_up()));
        self.outdated.set(u64::from(node.store().outdated().is_up()));
        self.disk.observe(node.room());
        self.under_way.set(under_way.len() as u64);
        self.anchor_backlog.set(progress.cosigned.0.saturating_sub(progress.anchored.0));
        self.archive_trouble.set(u64::from(!node.archive().is_good()));
        let write_once = storage_check(node).map(|check| check.write_once);
        self.storage_proven.set(u64::from(write_once == Some(WriteOnce::Proven)));
        self.storage_failed.set(u64::from(write_once == Some(WriteOnce::Failed)));
        self.unattested.set(node.archive().unattested().len() as u64);
        self.held.set(u64::from(!node.gate().is_open()));
        self.history.read(node);
        self.tenants.read(node);
        self.erasure_pending.set(u64::from(node.is_erasure_pending()));
        self.erasure_overdue.set(u64::from(node.erasure().overdue(node.is_leader()).is_some()));
        self.clock_ahead.set(node.clock().ahead_micros(node.is_leader()) as f64 / 1e6);
        self.certificate_ends.set(node.tls().ends().unwrap_or(0));
        self.unendorsed_voters.set(node.unendorsed_voters().len() as u64);
        crate::backup::ship::sample(node.backup(), node.store(), &node.leadership);
        self.backup_behind.set(node.backup().behind().as_secs_f64());
        self.backup_broken.set(u64::from(node.backup().is_broken()));
    }

    fn observe_raft(&self, node: &Node, applied: u64) {
        let raft = node.raft_metrics();
        let last = raft.last_log_index.unwrap_or(0);
        self.term.set(raft.current_term);
        self.lag.set(last.saturating_sub(applied));
        self.leader.set(u64::from(raft.current_leader == Some(node.id().0)));
        self.quorum.set(u64::from(node.leads_a_quorum()));
        // Nodes that are gone are not shown any more.
        self.peer_lag.clear();
        for (id, matched) in raft.replication.iter().flatten().filter(|(id, _)| **id != node.id().0) {
            let peer =
                raft.membership_config.get_node(id).map_or_else(|| NodeId(*id).to_string(), |peer| peer.name.clone());
            let lag = last.saturating_sub(matched.as_ref().map_or(0, |matched| matched.index));
            self.peer_lag.get_or_create(&PeerLabels { peer }).set(lag);
        }
    }
}

/// When the checkpoint of a size was sealed; 0 where there is none.
fn sealed_at(node: &Node, size: TreeSize) -> f64 {
    let row = node.store().seal(size).ok().flatten();
    row.map_or(Time(0), |row| row.time).0 as f64 / 1e6
}

pub(super) fn add<M: Metric + Clone + Default>(registry: &mut Registry, name: &str, help: &str) -> M {
    let metric = M::default();
    registry.register(name, help, metric.clone());
    metric
}
