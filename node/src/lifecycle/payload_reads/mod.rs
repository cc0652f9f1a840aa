//! Recording payload reads and refusals: every node counts what it discloses and refuses, and has the leader commit each count once.
//!
//! A read or a refusal only increments a counter in memory. A crash loses the counts that are not committed, normally those of the last minute.

mod counts;
mod limits;
mod refusals;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use assent_kernel::command::{
    Caller, Command, CommandBody, ControlCommand, PayloadReadCount, RefusalCount, RequestId, Role,
};
use assent_kernel::machine::CommandAnswer;
use assent_kernel::rules::{self, version_in_force};
use assent_kernel::terms::quota::Quota;
use assent_ledger::ids::{TenantId, Time};
use assent_proto::v1::RecordReadsRequest;
use futures::future::join_all;
use prometheus_client::metrics::counter::Counter;
use tokio::time::{sleep, timeout};
use tonic::Status;

use crate::config::Config;
use crate::consensus::leadership::Leadership;
use crate::consensus::network::PeerNetwork;
use crate::consensus::outcome::{ApiError, WriteOutcome};
use crate::consensus::proposer::Proposer;
use crate::store::Store;
use crate::store::fence::Fence;
use crate::support::clock::LedgerClock;
use crate::support::shutdown::Shutdown;
use counts::Counts;
pub use counts::Disclosure;
use limits::{ATTEMPT_MAX, FLUSH_MAX, FLUSH_PAUSE, IN_FLIGHT_MAX, POLL_INTERVAL};
use refusals::Refusals;

/// The first kernel version that can record a count of reads.
const FIRST_KERNEL_VERSION: u32 = 12;
/// The first kernel version that can record a count of refusals.
const FIRST_REFUSALS_VERSION: u32 = 13;

/// A node's payload reads and refusals that are not recorded yet; clones share them.
#[derive(Clone, Default)]
pub struct PayloadReads {
    counts: Arc<Mutex<Counts<PayloadReadCount>>>,
    refused_requests: Arc<Mutex<Counts<RefusalCount>>>,
    refusals: Arc<Mutex<Refusals>>,
    /// Counts that no longer change. The lock is held while they are proposed.
    proposals: Arc<tokio::sync::Mutex<Vec<Proposal>>>,
    /// Reads and counts that were given up.
    pub(crate) dropped: Counter,
}

/// A count that is being recorded.
struct Proposal {
    count: CommandBody,
    /// The request id of an attempt that may have been committed. Retries reuse it, so that the kernel records the count once.
    in_doubt: Option<RequestId>,
    is_done: bool,
}

impl PayloadReads {
    fn counts(&self) -> MutexGuard<'_, Counts<PayloadReadCount>> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn refused_requests(&self) -> MutexGuard<'_, Counts<RefusalCount>> {
        self.refused_requests.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn refusals(&self) -> MutexGuard<'_, Refusals> {
        self.refusals.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Removes at most `limit` counts: those that are due at `now`, or any without it.
    fn take(&self, now: Option<Time>, limit: usize) -> Vec<CommandBody> {
        let reads = self.counts().take(now, limit).into_iter().map(ControlCommand::RecordPayloadReads);
        let mut due: Vec<_> = reads.map(|command| CommandBody::Control(Box::new(command))).collect();
        due.extend(self.refusals().take(now, limit - due.len()));
        let refused = self.refused_requests().take(now, limit - due.len());
        due.extend(refused.into_iter().map(|count| CommandBody::RecordRefusedRequests(Box::new(count))));
        due
    }
}

/// Counts a request that a quota refused.
pub(crate) fn count_refusal(reads: &PayloadReads, store: &Store, tenant: &TenantId, quota: Quota, now: Time) {
    if version_in_force(store.view().as_ref()) >= FIRST_REFUSALS_VERSION {
        reads.refusals().add(tenant, quota, now);
    }
}

/// Counts a request that was refused to a known credential.
pub(crate) fn count_refused_request(reads: &PayloadReads, store: &Store, count: RefusalCount, now: Time) {
    if version_in_force(store.view().as_ref()) >= FIRST_REFUSALS_VERSION
        && !reads.refused_requests().add_refusal(count, now)
    {
        reads.dropped.inc();
    }
}

/// Counts a response that discloses a tenant's payload text to a caller.
pub(crate) fn count(
    reads: &PayloadReads,
    store: &Store,
    clock: &LedgerClock,
    tenant: &TenantId,
    caller: &Caller,
    disclosure: Disclosure,
) {
    if disclosure == Disclosure::default() || version_in_force(store.view().as_ref()) < FIRST_KERNEL_VERSION {
        return;
    }
    let now = clock.now();
    if !reads.counts().add(disclosure.count(tenant, caller), now) {
        reads.dropped.inc();
    }
}

/// The handles with which a node has its counts committed.
pub(crate) struct ReadRecorder {
    pub config: Arc<Config>,
    pub store: Arc<Store>,
    pub network: PeerNetwork,
    pub leadership: Arc<Leadership>,
    pub proposer: Proposer,
    pub fence: Arc<Fence>,
    pub payload_reads: PayloadReads,
    pub shutdown: Shutdown,
}

/// Records counts as they fall due, until the node stops.
pub(crate) async fn run(task: ReadRecorder) {
    let record = async {
        loop {
            sleep(POLL_INTERVAL).await;
            while round(&task, Some(task.proposer.now())).await == Round::Recorded {}
        }
    };
    task.shutdown.cancels(record).await;
}

/// Records all counts, due or not, within a few seconds. It returns immediately if there are none.
pub(crate) async fn flush(task: &ReadRecorder) {
    let record = async {
        loop {
            match round(task, None).await {
                Round::Idle => return,
                Round::Recorded => {}
                Round::Postponed => sleep(FLUSH_PAUSE).await,
            }
        }
    };
    if timeout(FLUSH_MAX, record).await.is_err() {
        let reads = &task.payload_reads;
        let proposed = reads.proposals.try_lock().map_or(0, |proposals| proposals.len());
        let counts = reads.counts().len() + reads.refusals().len() + reads.refused_requests().len() + proposed;
        tracing::warn!(counts, "could not record the counts of payload reads or refusals while stopping");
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
async fn round(task: &ReadRecorder, now: Option<Time>) -> Round {
    let reads = &task.payload_reads;
    let mut proposals = reads.proposals.lock().await;
    proposals.retain(|proposal| !proposal.is_done);
    let due = reads.take(now, IN_FLIGHT_MAX - proposals.len());
    proposals.extend(due.into_iter().map(|count| Proposal { count, in_doubt: None, is_done: false }));
    if proposals.is_empty() {
        return Round::Idle;
    }
    join_all(proposals.iter_mut().map(|proposal| proposal.attempt(task))).await;
    proposals.retain(|proposal| !proposal.is_done);
    if proposals.is_empty() { Round::Recorded } else { Round::Postponed }
}

impl Proposal {
    async fn attempt(&mut self, task: &ReadRecorder) {
        let command = task.proposer.command(self.count.clone());
        let was_in_doubt = self.in_doubt.is_some();
        let request_id = *self.in_doubt.get_or_insert(command.request_id);
        let Ok(result) = timeout(ATTEMPT_MAX, send(task, Command { request_id, ..command })).await else {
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
            if let Some(count) = self.count.payload_reads() {
                tracing::warn!(?count, error = status.message(), "dropping a count of payload reads");
                task.payload_reads.dropped.inc();
            } else {
                tracing::info!(count = ?self.count, error = status.message(), "dropping a count of refusals");
            }
            self.is_done = true;
        }
    }
}

/// Hands a command to the leader, which may be this node.
async fn send(task: &ReadRecorder, command: Command) -> Result<(), Status> {
    if task.leadership.is_leader() {
        return Ok(commit(task, command).await?);
    }
    let (leader, member) = task.leadership.leader().ok_or_else(ApiError::no_leader)?;
    let mut client = task.network.connect(leader.0, &member).client().map_err(|_| ApiError::no_leader())?;
    let request = RecordReadsRequest { ledger: task.config.origin.to_string(), command: command.encode().into() };
    client.record_reads(request).await.map(drop)
}

/// Commits the encoded count of another node. No other command is accepted on this path.
pub(crate) async fn commit_for_peer(task: &ReadRecorder, command: &[u8]) -> Result<(), ApiError> {
    let command = Command::decode(command).map_err(|e| ApiError::malformed(e.to_string()))?;
    if !command.body.is_node_count() || command.caller.role != Role::Node {
        return Err(ApiError::malformed("the command is not a node's count of payload reads or refusals"));
    }
    commit(task, Command { stamp: task.proposer.stamp(), ..command }).await
}

async fn commit(task: &ReadRecorder, command: Command) -> Result<(), ApiError> {
    if !task.leadership.is_leader() || task.fence.is_up() || !task.leadership.is_endorsed() {
        return Err(ApiError::no_leader());
    }
    // A new leader may not have applied the activation of the kernel version yet.
    rules::admits(task.store.view().as_ref(), &command.body).map_err(|_| ApiError::no_leader())?;
    // A fence that is raised while the command is queued does not mean that it was not committed.
    let in_doubt = |error: ApiError| if error.code == "FENCED" { ApiError::unknown(error.message) } else { error };
    match &task.proposer.batcher().submit(command).await.map_err(in_doubt)?.answer {
        CommandAnswer::Refused(refusal) => Err(refusal.into()),
        _ => Ok(()),
    }
}
