//! Recording payload reads: every node counts what it discloses, and has the leader commit each count once.
//!
//! A read only increments a counter in memory. A crash loses the counts that are not committed, normally those of the last minute.

mod counts;
mod limits;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use assent_kernel::command::{Caller, Command, CommandBody, ControlCommand, PayloadReadCount, RequestId, Role};
use assent_kernel::machine::CommandAnswer;
use assent_kernel::rules::{self, version_in_force};
use assent_ledger::ids::{TenantId, Time};
use assent_proto::v1::RecordReadsRequest;
use futures::future::join_all;
use prometheus_client::metrics::counter::Counter;
use tokio::time::{sleep, timeout};
use tonic::Status;

use crate::consensus::outcome::{ApiError, WriteOutcome};
use crate::node::Node;
use crate::support::random;
use counts::Counts;
pub use counts::Disclosure;
use limits::{ATTEMPT_MAX, FLUSH_MAX, FLUSH_PAUSE, IN_FLIGHT_MAX, POLL_INTERVAL};

/// The first kernel version that can record a count.
const FIRST_KERNEL_VERSION: u32 = 12;

/// A node's payload reads that are not recorded yet.
#[derive(Default)]
pub struct PayloadReads {
    counts: Mutex<Counts>,
    /// Counts that no longer change. The lock is held while they are proposed.
    proposals: tokio::sync::Mutex<Vec<Proposal>>,
    /// Reads and counts that were given up.
    pub(crate) dropped: Counter,
}

/// A count that is being recorded.
struct Proposal {
    count: PayloadReadCount,
    /// The request id of an attempt that may have been committed. Retries reuse it, so that the kernel records the count once.
    in_doubt: Option<RequestId>,
    is_done: bool,
}

impl PayloadReads {
    fn counts(&self) -> MutexGuard<'_, Counts> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Counts a response that discloses a tenant's payload text to a caller.
pub fn count(node: &Node, tenant: &TenantId, caller: &Caller, disclosure: Disclosure) {
    if disclosure == Disclosure::default() || version_in_force(node.store().view().as_ref()) < FIRST_KERNEL_VERSION {
        return;
    }
    let (reads, now) = (node.payload_reads(), node.now());
    if !reads.counts().add(tenant, caller, disclosure, now) {
        reads.dropped.inc();
    }
}

/// Records counts as they fall due, until the node stops.
pub async fn run(node: Arc<Node>) {
    let record = async {
        loop {
            sleep(POLL_INTERVAL).await;
            while round(&node, Some(node.now())).await == Round::Recorded {}
        }
    };
    tokio::select! {
        () = record => {}
        () = node.stopped() => {}
    }
}

/// Records all counts, due or not, within a few seconds. It returns immediately if there are none.
pub async fn flush(node: &Node) {
    let record = async {
        loop {
            match round(node, None).await {
                Round::Idle => return,
                Round::Recorded => {}
                Round::Postponed => sleep(FLUSH_PAUSE).await,
            }
        }
    };
    if timeout(FLUSH_MAX, record).await.is_err() {
        let reads = node.payload_reads();
        let counts = reads.counts().len() + reads.proposals.try_lock().map_or(0, |proposals| proposals.len());
        tracing::warn!(counts, "could not record the counts of payload reads while stopping");
    }
}

/// The result of proposing some counts.
#[derive(PartialEq, Eq)]
enum Round {
    Idle,
    Recorded,
    Postponed,
}

/// Proposes the counts that are due at `now`, or all without it. It may be cancelled at any point.
async fn round(node: &Node, now: Option<Time>) -> Round {
    let reads = node.payload_reads();
    let mut proposals = reads.proposals.lock().await;
    proposals.retain(|proposal| !proposal.is_done);
    let due = reads.counts().take(now, IN_FLIGHT_MAX - proposals.len());
    proposals.extend(due.into_iter().map(|count| Proposal { count, in_doubt: None, is_done: false }));
    if proposals.is_empty() {
        return Round::Idle;
    }
    join_all(proposals.iter_mut().map(|proposal| proposal.attempt(node))).await;
    proposals.retain(|proposal| !proposal.is_done);
    if proposals.is_empty() { Round::Recorded } else { Round::Postponed }
}

impl Proposal {
    async fn attempt(&mut self, node: &Node) {
        let stamp = node.stamp();
        let was_in_doubt = self.in_doubt.is_some();
        let request_id = *self.in_doubt.get_or_insert_with(|| RequestId::new(stamp.time.0 / 1000, random::bytes()));
        let credential = format!("node/{}", node.id());
        let caller = Caller { tenant: TenantId::system(), subject: None, attested: true, role: Role::Node, credential };
        let body = CommandBody::Control(Box::new(ControlCommand::RecordPayloadReads(self.count.clone())));
        let Ok(result) = timeout(ATTEMPT_MAX, send(node, Command { request_id, stamp, caller, body })).await else {
            return;
        };
        let Err(status) = result else {
            self.is_done = true;
            return;
        };
        let metadata = |key| status.metadata().get(key).and_then(|value| value.to_str().ok());
        let is = |outcome: WriteOutcome| metadata("assent-write") == Some(outcome.as_str());
        // A wrong clock can make a new id invalid; a later one may be accepted.
        let is_bad_id = matches!(metadata("assent-code"), Some("REQUEST_ID_TOO_OLD" | "REQUEST_ID_IN_FUTURE"));
        if !was_in_doubt && (is(WriteOutcome::NotAccepted) || is_bad_id) {
            self.in_doubt = None;
        } else if is(WriteOutcome::Refused) {
            tracing::warn!(count = ?self.count, error = status.message(), "dropping a count of payload reads");
            node.payload_reads().dropped.inc();
            self.is_done = true;
        }
    }
}

/// Hands a command to the leader, which may be this node.
async fn send(node: &Node, command: Command) -> Result<(), Status> {
    if node.is_leader() {
        return Ok(commit(node, command).await?);
    }
    let (leader, member) = node.leader().ok_or_else(ApiError::no_leader)?;
    let mut client = node.network().connect(leader.0, &member).client().map_err(|_| ApiError::no_leader())?;
    let request = RecordReadsRequest { ledger: node.origin().to_string(), command: command.encode().into() };
    client.record_reads(request).await.map(drop)
}

/// Commits the encoded count of another node. No other command is accepted on this path.
pub async fn commit_for_peer(node: &Node, command: &[u8]) -> Result<(), ApiError> {
    let command = Command::decode(command).map_err(|e| ApiError::malformed(e.to_string()))?;
    if command.body.payload_reads().is_none() || command.caller.role != Role::Node {
        return Err(ApiError::malformed("the command is not a node's count of payload reads"));
    }
    commit(node, Command { stamp: node.stamp(), ..command }).await
}

async fn commit(node: &Node, command: Command) -> Result<(), ApiError> {
    if !node.is_leader() || node.fence().is_up() || !node.is_endorsed() {
        return Err(ApiError::no_leader());
    }
    // A new leader may not have applied the activation of the kernel version yet.
    rules::admits(node.store().view().as_ref(), &command.body).map_err(|_| ApiError::no_leader())?;
    // A fence that is raised while the command is queued does not mean that it was not committed.
    let in_doubt = |error: ApiError| if error.code == "FENCED" { ApiError::unknown(error.message) } else { error };
    match &node.batcher().submit(command).await.map_err(in_doubt)?.answer {
        CommandAnswer::Refused(refusal) => Err(refusal.into()),
        _ => Ok(()),
    }
}
