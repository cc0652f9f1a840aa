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
use crate::node::Node;
use crate::seal::lineage;
use crate::store::anchor::attended;
use crate::store::replication::types::Member;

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

/// Runs until the gate is open or the node stops.
pub async fn run(node: Arc<Node>) {
    while !node.gate().is_open() {
        let look = async {
            if node.is_leader() {
                compare_here(&node).await;
            } else if let Some((id, member)) = node.leader() {
                ask(&node, id, &member).await;
            }
            tokio::time::sleep(if node.gate().held().is_some() { LOOK_AGAIN } else { LOOK_EVERY }).await;
        };
        tokio::select! {
            () = look => {}
            () = node.gate().opened() => {}
            () = node.stopped() => return,
        }
    }
}

/// The leader's part. Nothing was written in its term so far; a crash anywhere in here leaves the comparison to the next leader.
async fn compare_here(node: &Node) {
    // Everything that was committed before this term is applied first: the store alone may be behind the Raft log.
    if node.catch_up().await.is_err() {
        return;
    }
    let slow = || node.gate().hold(format!("{}; fix it, {OVERRIDE}", node.anchor().silent()));
    let unreadable = |error: &dyn core::fmt::Display| {
        format!("the ledger cannot be compared with its archive ({error}); fix it, {OVERRIDE}")
    };
    match attended(lineage::taken_over(node), slow).await {
        Ok(None) => {}
        Ok(Some(why)) => return node.fence().raise(&why),
        Err(error) => return node.gate().hold(unreadable(&error)),
    }
    let compared = async { compare(&lineage::archive(node).await?, node.store()).await };
    match attended(compared, slow).await {
        Ok(Finding::Agrees) => node.gate().open("the archive has nothing that this ledger lacks"),
        Ok(finding) => node.gate().hold(format!("{finding}, {OVERRIDE}")),
        Err(error) => node.gate().hold(unreadable(&error)),
    }
}

/// Asks the leader whether the ledger was compared, and waits until this node has all that the leader had.
async fn ask(node: &Node, leader: NodeId, member: &Member) {
    let Ok(mut client) = node.network().connect(leader.0, member).client() else { return };
    let request = StandingRequest { ledger: node.origin().to_string() };
    let applied_index = match timeout(ANSWER_LIMIT, client.standing(request)).await {
        Ok(Ok(answer)) => match answer.into_inner() {
            StandingResponse { writes: true, applied_index, .. } => applied_index,
            StandingResponse { reason, .. } if reason.is_empty() => return,
            StandingResponse { reason, .. } => return node.gate().hold(reason),
        },
        // A leader of a version without this question writes in any case.
        Ok(Err(status)) if status.code() == tonic::Code::Unimplemented => 0,
        _ => return,
    };
    let mut progress = node.store().progress();
    if let Ok(Ok(_)) = timeout(CATCH_UP, progress.wait_for(|p| p.applied_index >= applied_index)).await {
        node.gate().open("the leader has compared its ledger with the archive");
    }
}

/// The answer to another node's question. A quorum confirms that this node leads: one that was cut off would vouch for an old ledger.
pub async fn standing(node: &Node) -> StandingResponse {
    if !node.is_leader() || node.catch_up().await.is_err() {
        return StandingResponse::default();
    }
    // The asking node has just started and waits for entries, while Raft pauses for up to a second between its tries. The question names no
    // node, so all pauses end. This fails only when Raft has stopped.
    let _ = node.raft().trigger().reset_backoff([]).await;
    let reason = node.gate().held().unwrap_or_default();
    let applied_index = node.store().progress().borrow().applied_index;
    StandingResponse { writes: node.gate().is_open(), applied_index, reason }
}
