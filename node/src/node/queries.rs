//! What the API and embedding programs ask of a node, passed on to the handle that knows.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use assent_kernel::command::{Caller, CommandBody, RefusalCount};
use assent_kernel::terms::audit::AccessRefusal;
use assent_kernel::terms::quota::Quota;
use assent_ledger::ids::{NodeId, TenantId, TreeSize};
use assent_ledger::keys::SecretKey;
use assent_proto::describe::Method;
use openraft::RaftMetrics;
use openraft::errors::{LinearizableReadError, RaftError};
use tonic::Status;

use super::Node;
use crate::consensus::leader_transfer::NoSuccessor;
use crate::consensus::outcome::ApiError;
use crate::consensus::watchers;
use crate::lifecycle::payload_reads::{self, Disclosure};
use crate::membership::{self, storage_key};
use crate::store::replication::types::{Entry, Member, TypeConfig};

impl Node {
    /// What the Raft core says of itself.
    pub fn raft_metrics(&self) -> RaftMetrics<TypeConfig> {
        self.leadership.raft_metrics()
    }

    /// Has a quorum confirm that this node leads, and waits until everything that was committed by then can be read.
    pub async fn catch_up(&self) -> Result<(), RaftError<TypeConfig, LinearizableReadError<TypeConfig>>> {
        self.leadership.catch_up().await
    }

    /// The present leader, as this node knows it.
    pub fn leader(&self) -> Option<(NodeId, Member)> {
        self.leadership.leader()
    }

    /// Whether this node leads.
    pub fn is_leader(&self) -> bool {
        self.leadership.is_leader()
    }

    /// Every member and its addresses, voter or not; nobody before the node belongs to a cluster.
    pub fn members(&self) -> BTreeMap<u64, Member> {
        self.leadership.members()
    }

    /// The voters and their addresses.
    pub fn voters(&self) -> BTreeMap<u64, Member> {
        self.leadership.voters()
    }

    /// Whether this node proposes commands of its own: seals, anchors, ticks.
    pub fn may_write(&self) -> bool {
        self.leadership.may_write()
    }

    /// Whether the node is about to stop: it still works, but is not ready, and takes no leadership.
    pub fn leaving(&self) -> bool {
        self.leadership.leaving()
    }

    /// Announces that the node will stop.
    pub fn begin_leaving(&self) {
        self.leadership.begin_leaving();
    }

    /// Who is to lead after this node: the asked voter, or else the furthest that would.
    pub async fn choose_successor(&self, asked: Option<NodeId>) -> Result<u64, NoSuccessor> {
        self.leadership.choose_successor(asked).await
    }

    /// Whether this node leads and has heard from a majority of the voters lately.
    pub fn leads_a_quorum(&self) -> bool {
        self.leadership.leads_a_quorum()
    }

    /// Whether this node must not lead: it is fenced off, stopping, older than what it would have to apply, or nobody vouches for its keys.
    pub fn declines_to_lead(&self) -> bool {
        self.leadership.declines_to_lead()
    }

    /// Hands leadership to the voter that is furthest, if this node leads; to the next one when that refuses.
    pub async fn hand_over(&self) {
        self.leadership.hand_over().await;
    }

    /// Whether the leader, this node or another, is sick and has no sound successor.
    pub fn lacks_sound_leader(&self) -> bool {
        self.leadership.lacks_sound_leader()
    }

    /// The nodes whose keys are endorsed; `None` before there is a ledger.
    pub fn endorsed_nodes(&self) -> Option<BTreeSet<NodeId>> {
        self.leadership.endorsed_nodes()
    }

    /// The nodes that had a key endorsed at any time, including those whose keys are retired.
    pub fn ever_endorsed_nodes(&self) -> BTreeSet<NodeId> {
        self.leadership.ever_endorsed_nodes()
    }

    /// Whether clients believe what this node signs. Before there is a ledger there is nothing to sign.
    pub fn is_endorsed(&self) -> bool {
        self.leadership.is_endorsed()
    }

    /// The voters whose keys are not endorsed.
    pub fn unendorsed_voters(&self) -> Vec<NodeId> {
        self.leadership.unendorsed_voters()
    }

    /// How many voters can co-sign.
    pub fn signers(&self) -> usize {
        self.leadership.signers()
    }

    /// The warning for health while fewer voters can co-sign than the genesis requires.
    pub fn too_few_signers(&self) -> Option<String> {
        self.leadership.too_few_signers()
    }

    /// Refuses what an unendorsed leader would have to sign receipts for.
    pub fn admits_as_endorsed(&self, command: &CommandBody) -> Result<(), ApiError> {
        self.leadership.admits_as_endorsed(command)
    }

    /// The message of a follower that hears its leader but cannot forward calls to it.
    pub fn forwarding_trouble(&self) -> Option<String> {
        self.leadership.forwarding_trouble()
    }

    /// Today's log key.
    pub fn log_key(&self) -> Arc<SecretKey> {
        self.log_keys.current()
    }

    /// The log key of a size.
    pub fn log_key_at(&self, size: TreeSize) -> Result<Arc<SecretKey>, String> {
        self.log_keys.at(self.store.view().as_ref(), self.origin(), size).map_err(|error| error.to_string())
    }

    /// Checks that the nodes that answer at these addresses have these ids and the cluster's storage key.
    pub async fn check_candidates(&self, candidates: &BTreeMap<u64, Member>) -> Result<(), String> {
        membership::check_candidates(&self.discovery(), candidates).await.map_err(|error| error.to_string())
    }

    /// Compares the fingerprint that the node called `name` sent with this node's.
    pub fn compare_storage_key(&self, name: &str, theirs: &str) -> Result<(), String> {
        storage_key::compare(&self.config, &self.storage_key, &self.network, name, theirs)
            .map_err(|error| error.to_string())
    }

    /// Checks the fingerprint in a Raft message; only a node that has not joined yet refuses the message.
    pub fn admit_storage_key(&self, theirs: &str) -> Result<(), String> {
        let Err(refusal) = self.compare_storage_key("the calling node", theirs) else { return Ok(()) };
        self.formation.key_mismatch.note(&refusal);
        if self.members().is_empty() { Err(refusal) } else { Ok(()) }
    }

    /// Ends the process because this node lacks a Raft entry that it has acknowledged.
    pub fn end_without_acknowledged(&self, entry: u64) -> ! {
        watchers::end_without_acknowledged(&self.config.data_dir, entry)
    }

    /// Counts a response that discloses a tenant's payload text to a caller.
    pub(crate) fn count_payload_reads(&self, tenant: &TenantId, caller: &Caller, disclosure: Disclosure) {
        payload_reads::count(&self.payload_reads, &self.store, &self.clock, tenant, caller, disclosure);
    }

    /// Counts a request that was refused to a known credential.
    pub(crate) fn count_refused_request(&self, caller: Caller, method: &Method, reason: AccessRefusal) {
        let (method, now) = (format!("{}.{}", method.service, method.name), self.now());
        let count = RefusalCount::one(caller, method, reason, now);
        payload_reads::count_refused_request(&self.payload_reads, &self.store, count, now);
    }

    /// Counts a request that a quota refused.
    pub(crate) fn count_refusal(&self, tenant: &TenantId, quota: Quota) {
        payload_reads::count_refusal(&self.payload_reads, &self.store, tenant, quota, self.now());
    }

    /// Whether that many entries of a leader are taken now. None are, which is what a heartbeat brings, always are: a node without room goes on
    /// to follow and to vote, and gets what it lacks later.
    pub fn takes_entries(&self, entries: usize) -> Result<(), Status> {
        self.check_entries(entries, entries == 0 || self.room().is_enough_to_follow())
    }

    /// The same for known entries, which may use the disk reserve.
    pub(crate) fn admit_entries(&self, entries: &[Entry]) -> Result<(), Status> {
        self.check_entries(entries.len(), self.room().admits_entries(entries))
    }

    /// Whether this node may take any entries of an append stream.
    pub(crate) fn admit_append_stream(&self) -> Result<(), Status> {
        self.check_entries(1, self.room().has_reserve_to_follow())
    }

    fn check_entries(&self, entries: usize, has_space: bool) -> Result<(), Status> {
        if !has_space {
            return Err(Status::resource_exhausted(
                "this node's disk is full: it rejects entries until space is freed",
            ));
        }
        if entries > 0 && self.store().outdated().is_far_behind() {
            return Err(Status::resource_exhausted(
                "this node needs a newer release before it can accept more entries",
            ));
        }
        Ok(())
    }

    /// Whether erased data may still be in this node's files or, on the leader, in the backup.
    pub fn is_erasure_pending(&self) -> bool {
        self.erasure().is_pending(self.store().erased_index(), self.is_leader())
    }
}
