//! Consensus: openraft's types, messages and network. Only this crate names openraft.

pub mod batcher;
pub mod channels;
pub(crate) mod client_channels;
pub(crate) mod endorsement;
pub mod leader_transfer;
pub(crate) mod leadership;
pub mod log_store;
pub mod network;
mod notices;
pub mod open;
pub mod outcome;
pub mod peers;
pub(crate) mod proposer;
pub mod raft_log;
pub mod reach;
pub mod receipts;
pub mod reconcile;
pub(crate) mod reserve;
mod revocable;
pub(crate) mod watchers;
pub mod write_gate;

use openraft::errors::RaftError;
use openraft::raft::{VoteRequest, VoteResponse};

use crate::store::replication::types::TypeConfig;
use crate::store::state_machine::StateMachine;

/// A handle to this node's Raft.
pub type RaftHandle = openraft::Raft<TypeConfig, StateMachine>;

/// openraft's configuration from the node's.
pub fn raft_config(
    timing: &crate::config::RaftTiming,
    ledger: &str,
) -> Result<openraft::Config, openraft::ConfigError> {
    openraft::Config {
        cluster_name: ledger.to_owned(),
        // A heartbeat without a response in this time counts as failed and delays the next one, so this must exceed the round trip.
        // A follower waits for election_ms_max and a timeout on top, which is six of these at least.
        heartbeat_interval: timing.heartbeat_ms.max(timing.election_ms_min / 2),
        election_timeout_min: timing.election_ms_min,
        election_timeout_max: timing.election_ms_max,
        // A node that cannot win an election does not disturb a healthy leader.
        enable_pre_vote: Some(true),
        // Otherwise a restarted leader would start an election immediately, even if it is fenced.
        enable_leader_restore: Some(false),
        // A node that lost its data never comes back under its old id; a log that went backwards is an error.
        allow_log_reversion: Some(false),
        // Leader and followers write to disk at the same time.
        broadcast_submitted_on_append: Some(true),
        snapshot_policy: openraft::SnapshotPolicy::LogsSinceLast(timing.snapshot_entries),
        max_in_snapshot_log_to_keep: timing.keep_entries,
        // The pause before a lost node is tried again. It doubles up to a second.
        backoff: Some("50ms".to_owned()),
        max_payload_entries: 64,
        // A follower stops acknowledging entries when this many commits wait for apply. The default of 1,024 is reached while it compiles one
        // large policy, and every tenant's calls would then wait for that.
        state_machine_channel_size: Some(16_384),
        install_snapshot_timeout: 60_000,
        ..openraft::Config::default()
    }
    .validate()
}

/// Handles a decoded vote request.
///
/// The peer protocol marks a leadership transfer with a flag, but openraft overrides a leader's lease only if the request names that leader's
/// vote. Naming the local vote lets every transfer override the lease, which is safe because no read relies on a lease.
pub async fn vote(
    raft: &RaftHandle,
    mut request: VoteRequest<TypeConfig>,
) -> Result<VoteResponse<TypeConfig>, RaftError<TypeConfig>> {
    if let Some(from) = &mut request.leadership_transfer_from {
        *from = raft.with_raft_state(|state| *state.vote_ref()).await?;
    }
    raft.vote(request).await
}
