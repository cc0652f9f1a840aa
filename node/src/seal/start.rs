//! Opening the write gate after a process has started.
//!
//! A node of a running quorum hears from the leader that the ledger was compared, and goes on as soon as it has what the leader had
//! then. Where nobody can say so, all nodes were started cold: whoever is elected compares the ledger with the anchors first.

use std::sync::Arc;
use std::time::Duration;

use assent_ledger::ids::NodeId;
use assent_proto::v1::{StandingRequest, StandingResponse};
use tokio::time::timeout;

use super::compare::{Finding, compare};
use crate::config::Config;
use crate::consensus::RaftHandle;
use crate::consensus::leadership::Leadership;
use crate::consensus::network::PeerNetwork;
use crate::consensus::write_gate::WriteGate;
use crate::seal::lineage;
use crate::seal::lineage::Lineages;
use crate::store::Store;
use crate::store::anchor::AnchorTarget;
use crate::store::anchor::attended;
use crate::store::fence::Fence;
use crate::store::replication::types::Member;
use crate::support::clock::LedgerClock;
use crate::support::shutdown::Shutdown;

#[doc(hidden)]
pub use crate::compat::in_start::*;

/// How long to wait before looking again who leads and what is said.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// The same once the ledger is held: people or storage have to act first.
const LOOK_AGAIN: Duration = Duration::from_secs(1);
/// How long a leader may take to answer.
const ANSWER_LIMIT: Duration = Duration::from_secs(2);
/// How long this node may take to get what the leader had; then the leader is asked anew, for it may be another one.
const CATCH_UP: Duration = Duration::from_secs(10);
/// What an operator can do besides mending the cause.
const OVERRIDE: &str = "or continue without it: assent cluster resume --because TEXT";

/// The handles that opening the gate needs.
pub(crate) struct GateOpener {
    pub clock: LedgerClock,
    pub config: Arc<Config>,
    pub store: Arc<Store>,
    pub raft: RaftHandle,
    pub network: PeerNetwork,
    pub leadership: Arc<Leadership>,
    pub gate: WriteGate,
    pub fence: Arc<Fence>,
    pub anchor: AnchorTarget,
    pub lineages: Lineages,
    pub shutdown: Shutdown,
}

/// Runs until the gate is open or the node stops.
pub(crate) async fn open_gate(task: GateOpener) {
    while !task.gate.is_open() {
        let look = async {
            if task.leadership.is_leader() {
                compare_here(&task).await;
            } else if let Some((id, member)) = task.leadership.leader() {
                ask(&task, id, &member).await;
            }
            tokio::time::sleep(if task.gate.held().is_some() { LOOK_AGAIN } else { LOOK_EVERY }).await;
        };
        tokio::select! {
            () = look => {}
            () = task.gate.opened() => {}
            () = task.shutdown.requested() => return,
        }
    }
}

/// The leader's part. Nothing was written in its term so far; a crash anywhere in here leaves the comparison to the next leader.
async fn compare_here(task: &GateOpener) {
    // Everything that was committed before this term is applied first: the store alone may be behind the Raft log.
    if task.leadership.catch_up().await.is_err() {
        return;
    }
    task.clock.observe(task.store.view().progress().unwrap_or_default().time);
    let slow = || task.gate.hold(format!("{}; fix it, {OVERRIDE}", task.anchor.silent()));
    let unreadable = |error: &dyn core::fmt::Display| {
        format!("the ledger cannot be compared with its archive ({error}); fix it, {OVERRIDE}")
    };
    match attended(lineage::taken_over(&task.lineages, &task.leadership), slow).await {
        Ok(None) => {}
        Ok(Some(why)) => return task.fence.raise(&why),
        Err(error) => return task.gate.hold(unreadable(&error)),
    }
    let compared = async { compare(&task.lineages.archive().await?, &task.store).await };
    match attended(compared, slow).await {
        Ok(Finding::Agrees) => task.gate.open("the archive has nothing that this ledger lacks"),
        Ok(finding) => task.gate.hold(format!("{finding}, {OVERRIDE}")),
        Err(error) => task.gate.hold(unreadable(&error)),
    }
}

/// Asks the leader whether the ledger was compared, and waits until this node has all that the leader had.
async fn ask(task: &GateOpener, leader: NodeId, member: &Member) {
    let Ok(mut client) = task.network.connect(leader.0, member).client() else { return };
    let request = StandingRequest { ledger: task.config.origin.to_string() };
    let applied_index = match timeout(ANSWER_LIMIT, client.standing(request)).await {
        Ok(Ok(answer)) => match answer.into_inner() {
            StandingResponse { writes: true, applied_index, .. } => applied_index,
            StandingResponse { reason, .. } if reason.is_empty() => return,
            StandingResponse { reason, .. } => return task.gate.hold(reason),
        },
        // A leader of a version without this question writes in any case.
        Ok(Err(status)) if status.code() == tonic::Code::Unimplemented => 0,
        _ => return,
    };
    let mut progress = task.store.progress();
    if let Ok(Ok(_)) = timeout(CATCH_UP, progress.wait_for(|p| p.applied_index >= applied_index)).await {
        task.gate.open("the leader has compared its ledger with the archive");
    }
}

/// The answer to another node's question. A quorum confirms that this node leads: one that was cut off would vouch for an old ledger.
pub(crate) async fn answer_standing(task: &GateOpener) -> StandingResponse {
    if !task.leadership.is_leader() || task.leadership.catch_up().await.is_err() {
        return StandingResponse::default();
    }
    // The asking node has just started and waits for entries, while Raft pauses for up to a second between its tries. The question names no
    // node, so all pauses end. This fails only when Raft has stopped.
    let _ = task.raft.trigger().reset_backoff([]).await;
    let reason = task.gate.held().unwrap_or_default();
    let applied_index = task.store.progress().borrow().applied_index;
    StandingResponse { writes: task.gate.is_open(), applied_index, reason }
}
