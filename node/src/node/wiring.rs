//! Every background task of a node, and the handles that each one receives.

use std::sync::Arc;

use super::Node;
use crate::backup::ship::{self, LogShipping};
use crate::backup::upkeep::{self, Copier};
use crate::config::renewal;
use crate::consensus::{endorsement, leader_transfer, watchers};
use crate::health::{self, Diagnostics, disk, disk_space, reach};
use crate::lifecycle::erasure::{self, Eraser, Purger};
use crate::lifecycle::key_rotation::{self, KeyRotation};
use crate::lifecycle::last_use::{self, LastUsePoller};
use crate::lifecycle::payload_reads::{self, ReadRecorder};
use crate::lifecycle::pruning::{self, Pruner};
use crate::lifecycle::retention::{self, Retention};
use crate::lifecycle::scrubbing::{self, Scrubber};
use crate::lifecycle::ticker::{self, Ticker};
use crate::lifecycle::timekeeper::{self, Timekeeper};
use crate::membership::{self, Discovery, relocation};
use crate::seal::attester::{self, Attester};
use crate::seal::lineage;
use crate::seal::sealer::{self, Sealer};
use crate::seal::start::{self, GateOpener};
use crate::seal::state_uploader::{self, StateUploader};
use crate::seal::uploader::{self, Uploader};

/// Builds a task's handles from clones of the node's fields of the same names, and any further fields.
macro_rules! handles {
    ($node:ident => $task:ident: $($field:ident),+ $(; $other:ident: $value:expr)*) => {
        $task { $($field: $node.$field.clone(),)+ $($other: $value,)* }
    };
}

impl Node {
    /// Starts what a node does by itself. The names are the `task` labels that docs/operating/monitoring.md lists.
    pub(super) fn start_tasks(&self) {
        let Node { tasks, config, store, raft, network, clock, room, leadership, shutdown, .. } = self;
        self.start_diagnosis();
        tasks.spawn_finite("write_gate", start::open_gate(self.gate_opener()));
        tasks.spawn("sealer", sealer::seal_spans(self.sealer()));
        tasks.spawn("span_upload", uploader::upload_spans(self.uploader()));
        tasks.spawn("state_upload", state_uploader::upload_states(self.state_uploader()));
        if config.anchor.is_attested() {
            tasks.spawn("attestation", attester::attest_checkpoints(self.attester()));
        }
        tasks.spawn("clock", timekeeper::run(handles! { self => Timekeeper: config, store, clock, anchor, shutdown }));
        tasks.spawn("ticker", ticker::run(self.ticker()));
        tasks.spawn("retention", retention::run(self.retention()));
        tasks.spawn("erasure", erasure::run(self.eraser()));
        tasks.spawn("pruning", pruning::run(self.pruner()));
        tasks.spawn_finite("scrubbing", scrubbing::run(self.scrubber()));
        if !self.storage_key.previous_keys().is_empty() {
            tasks.spawn("key_rotation", key_rotation::run(self.key_rotation()));
        }
        tasks.spawn("payload_reads", payload_reads::run(self.read_recorder()));
        tasks.spawn("last_use", last_use::run(self.last_use_poller()));
        let members = watchers::follow_members(self.id, raft.clone(), network.clone(), clock.clone(), shutdown.clone());
        tasks.spawn("raft_members", members);
        tasks.spawn("raft_snapshots", watchers::bound_log(store.clone(), raft.clone(), shutdown.clone()));
        tasks.spawn("raft_core", watchers::stop_when_raft_stops(raft.clone(), shutdown.clone()));
        tasks.spawn("transfer_fenced", leader_transfer::keep_fenced_node_from_leading(leadership.clone()));
        tasks.spawn("disk_space", disk_space::watch(room.clone(), leadership.clone(), shutdown.clone()));
        tasks.spawn("disk_usage", disk_space::sample_usage(room.clone(), shutdown.clone()));
        tasks.spawn("transfer_outdated", leader_transfer::keep_outdated_node_from_leading(leadership.clone()));
        tasks.spawn("certificates", renewal::watch(self.tls.clone(), shutdown.clone()));
        if config.backup.is_some() {
            tasks.spawn(
                "backup_lag",
                ship::watch(self.backup.clone(), store.clone(), leadership.clone(), shutdown.clone()),
            );
            tasks.spawn("backup_log", ship::keep_log(self.log_shipping()));
            tasks.spawn("backup_copies", upkeep::keep_copies(self.copier()));
        }
        tasks.spawn_finite("formation", membership::run(self.discovery()));
        tasks.spawn_finite("relocation", relocation::run(self.discovery()));
        tasks.spawn("transfer_unendorsed", endorsement::hand_over_while_unendorsed(leadership.clone()));
        let lineage = lineage::watch(self.lineages.clone(), leadership.clone(), self.fence.clone(), shutdown.clone());
        tasks.spawn_finite("lineage", lineage);
    }

    /// Starts the tasks that diagnose a node, and transfer its leadership when it is sick.
    pub(crate) fn start_diagnosis(&self) {
        let Node { tasks, config, store, network, sickness, leadership, .. } = self;
        // Before the node serves: a corrupt node must not be ready for a moment after each restart.
        health::diagnose_data(store, sickness);
        tasks.spawn_cancellable("disk_probe", disk::probe(config.clone(), sickness.clone()));
        let probe = reach::probe(leadership.clone(), network.clone(), self.tls.clone(), config.raft.lately());
        tasks.spawn_cancellable("dial_probe", probe);
        tasks.spawn_cancellable("diagnosis", health::diagnose(self.diagnostics()));
        tasks.spawn_cancellable("transfer_sick", health::transfer_when_sick(leadership.clone()));
        tasks.spawn_cancellable("snapshot_damage", health::record_snapshot_damage(store.clone()));
    }

    pub(crate) fn diagnostics(&self) -> Diagnostics {
        handles! { self => Diagnostics:
            config, store, raft_log, network, leadership, room, sickness, cosigner
        }
    }

    pub(crate) fn sealer(&self) -> Arc<Sealer> {
        Arc::new(handles! { self => Sealer:
            config, store, network, leadership, proposer, fence, sickness, cosigner, log_keys, lineages, archive,
            backup, shutdown
        })
    }

    pub(crate) fn uploader(&self) -> Uploader {
        handles! { self => Uploader:
            config, store, leadership, proposer, log_keys, anchor, lineages, archive, backup, shutdown
        }
    }

    pub(crate) fn state_uploader(&self) -> StateUploader {
        handles! { self => StateUploader: id, store, lineages, shutdown }
    }

    pub(crate) fn attester(&self) -> Attester {
        handles! { self => Attester: config, store, leadership, log_keys, lineages, archive, shutdown }
    }

    pub(crate) fn gate_opener(&self) -> GateOpener {
        handles! { self => GateOpener:
            config, store, raft, network, leadership, clock, gate, fence, anchor, lineages, shutdown
        }
    }

    pub(crate) fn discovery(&self) -> Discovery {
        handles! { self => Discovery:
            config, raft, network, leadership, fence, cosigner, receipts, storage_key, anchor, formation, shutdown
        }
    }

    pub(crate) fn ticker(&self) -> Ticker {
        handles! { self => Ticker: store, leadership, proposer, shutdown }
    }

    pub(crate) fn retention(&self) -> Arc<Retention> {
        Arc::new(handles! { self => Retention: store, leadership, proposer, anchor, lineages, archive, shutdown })
    }

    pub(crate) fn purger(&self) -> Purger {
        handles! { self => Purger: config, store, raft, raft_log, shutdown }
    }

    pub(crate) fn eraser(&self) -> Eraser {
        handles! { self => Eraser: config, store, erasure, shutdown; purger: self.purger() }
    }

    pub(crate) fn key_rotation(&self) -> KeyRotation {
        handles! { self => KeyRotation:
            config, store, leadership, storage_key, rotation, shutdown; purger: self.purger()
        }
    }

    pub(crate) fn pruner(&self) -> Arc<Pruner> {
        Arc::new(handles! { self => Pruner:
            config, store, raft, leadership, proposer, clock, room, gate, fence, anchor, history, shutdown
        })
    }

    fn scrubber(&self) -> Arc<Scrubber> {
        Arc::new(handles! { self => Scrubber: config, store, gate, fence, shutdown })
    }

    pub(crate) fn last_use_poller(&self) -> LastUsePoller {
        handles! { self => LastUsePoller: config, network, leadership, last_uses, shutdown }
    }

    pub(crate) fn read_recorder(&self) -> ReadRecorder {
        handles! { self => ReadRecorder: config, store, network, leadership, proposer, fence, payload_reads, shutdown }
    }

    pub(crate) fn log_shipping(&self) -> LogShipping {
        handles! { self => LogShipping:
            config, store, raft_log, leadership, clock, storage_key, lineages, backup, shutdown
        }
    }

    pub(crate) fn copier(&self) -> Arc<Copier> {
        Arc::new(handles! { self => Copier:
            config, store, raft_log, leadership, clock, storage_key, backup, erasure, rotation, shutdown
        })
    }
}
