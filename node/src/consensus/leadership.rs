//! The handle that says who leads and who the members are, and whether this node may write.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use assent_ledger::ids::NodeId;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::errors::{LinearizableReadError, RaftError};
use openraft::{RaftMetrics, ReadPolicy};

use super::RaftHandle;
use super::network::PeerNetwork;
use super::write_gate::WriteGate;
use crate::config::Config;
use crate::store::Store;
use crate::store::fence::Fence;
use crate::store::replication::types::{Member, TypeConfig};
use crate::support::diagnosis::Sickness;
use crate::support::shutdown::Shutdown;

/// A node's role in its cluster. `leader_transfer`, `endorsement` and `reach` have further methods.
pub(crate) struct Leadership {
    pub(super) id: NodeId,
    pub(super) config: Arc<Config>,
    pub(super) raft: RaftHandle,
    pub(super) network: PeerNetwork,
    pub(super) store: Arc<Store>,
    pub(super) fence: Arc<Fence>,
    pub(super) gate: WriteGate,
    pub(super) sickness: Sickness,
    /// Whether the root key was recently found to vouch for this node.
    pub(super) endorsed: AtomicBool,
    leaving: AtomicBool,
    pub(super) shutdown: Shutdown,
}

impl Leadership {
    /// For a node that has just started: its gate is closed, and it is not known to be sick.
    pub fn new(
        id: NodeId,
        config: Arc<Config>,
        raft: RaftHandle,
        network: PeerNetwork,
        store: Arc<Store>,
        fence: Arc<Fence>,
        shutdown: Shutdown,
    ) -> Self {
        let (gate, sickness) = (WriteGate::default(), Sickness::default());
        let (endorsed, leaving) = (AtomicBool::new(false), AtomicBool::new(false));
        Leadership { id, config, raft, network, store, fence, gate, sickness, endorsed, leaving, shutdown }
    }

    pub const fn id(&self) -> NodeId {
        self.id
    }

    pub const fn gate(&self) -> &WriteGate {
        &self.gate
    }

    pub const fn sickness(&self) -> &Sickness {
        &self.sickness
    }

    /// What the Raft core says of itself. This is a copy: the core waits until nobody reads the original, and who asks for it a second time
    /// while he reads it waits for the core.
    pub fn raft_metrics(&self) -> RaftMetrics<TypeConfig> {
        self.raft.metrics().borrow_watched().clone()
    }

    /// Has a quorum confirm that this node leads, and waits until everything that was committed by then can be read.
    pub async fn catch_up(&self) -> Result<(), RaftError<TypeConfig, LinearizableReadError<TypeConfig>>> {
        self.raft.ensure_linearizable(ReadPolicy::ReadIndex).await?;
        self.store.written().await;
        Ok(())
    }

    /// Whether this node has applied an entry of its own current term, and so everything that earlier leaders committed.
    pub fn has_applied_own_entry(&self) -> bool {
        let leader = self.raft.metrics().borrow_watched().vote.leader_id;
        leader.node_id == self.id.0 && self.store.last_written().is_some_and(|entry| entry.leader_id == leader)
    }

    /// The present leader, as this node knows it.
    pub fn leader(&self) -> Option<(NodeId, Member)> {
        let metrics = self.raft_metrics();
        let id = metrics.current_leader?;
        let member = metrics.membership_config.get_node(&id)?.clone();
        Some((NodeId(id), member))
    }

    /// Whether this node leads.
    pub fn is_leader(&self) -> bool {
        self.raft.is_leader()
    }

    /// Every member and its addresses, voter or not; nobody before the node belongs to a cluster.
    pub fn members(&self) -> BTreeMap<u64, Member> {
        self.raft_metrics().membership_config.nodes().map(|(id, member)| (*id, member.clone())).collect()
    }

    /// The voters and their addresses.
    pub fn voters(&self) -> BTreeMap<u64, Member> {
        let membership = self.raft_metrics().membership_config;
        membership.voter_ids().filter_map(|id| Some((id, membership.get_node(&id)?.clone()))).collect()
    }

    /// Whether this node proposes commands of its own: seals, anchors, ticks.
    pub fn may_write(&self) -> bool {
        self.is_leader()
            && self.gate.is_open()
            && !self.fence.is_up()
            && !self.shutdown.is_requested()
            && self.is_endorsed()
    }

    /// Whether the node is about to stop: it still works, but is not ready, and takes no leadership.
    pub fn leaving(&self) -> bool {
        self.leaving.load(Ordering::Acquire) || self.shutdown.is_requested()
    }

    /// Announces that the node will stop.
    pub fn begin_leaving(&self) {
        self.leaving.store(true, Ordering::Release);
        self.raft.runtime_config().elect(false);
    }
}
