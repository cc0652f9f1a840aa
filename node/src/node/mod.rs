//! A running node: its parts, how they start, and how they stop.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use assent_kernel::decide::recorded_keyring;
use assent_kernel::stamp::Stamp;
use assent_ledger::endorse::{Keyring, KeyringError};
use assent_ledger::ids::{NodeId, Origin, Time};
use assent_ledger::receipt::BatchSigner;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::errors::{LinearizableReadError, RaftError};
use openraft::{RaftMetrics, ReadPolicy};
use tokio_util::sync::CancellationToken;

use crate::backup::{self, BackupStatus};
use crate::config::Config;
use crate::config::identity::{IdentityError, NodeIdentity};
use crate::config::key_files;
use crate::config::log_keys::LogKeys;
use crate::config::renewal;
use crate::config::storage_key::StorageKey;
use crate::config::tls::TlsMaterial;
use crate::consensus::batcher::Batcher;
use crate::consensus::log_store::RaftLogStore;
use crate::consensus::network::PeerNetwork;
use crate::consensus::receipts::ReceiptSigner;
use crate::consensus::write_gate::WriteGate;
use crate::consensus::{self, RaftHandle};
use crate::consensus::{leader_transfer, watchers};
use crate::health::{self, Sickness};
use crate::lifecycle::erasure::{self, ErasureStatus};
use crate::lifecycle::key_rotation::{self, RotationStatus};
use crate::lifecycle::last_use::{self, LastUses};
use crate::lifecycle::payload_reads::{self, PayloadReads};
use crate::lifecycle::pruning::{self, HistoryStatus};
use crate::lifecycle::ticker;
use crate::membership::{self, Formation};
use crate::seal::cosigner::Cosigner;
use crate::seal::uploader::{self, ArchiveAccess};
use crate::seal::{attester, sealer, start};
use crate::store::Store;
use crate::store::anchor::AnchorTarget;
use crate::store::cold::ColdReader;
use crate::store::disk_space::{self, Room};
use crate::store::fence::Fence;
use crate::store::outdated;
use crate::store::replication::traces::Traces;
use crate::store::replication::types::{Member, TypeConfig};
use crate::store::state_machine::StateMachine;
use crate::support::clock::{Clock, LedgerClock, SystemClock};
use crate::support::files;
use crate::support::random;

/// Longest time that an earlier process on the same folder is given to stop.
const STOPS_WITHIN: Duration = Duration::from_secs(5);

/// Why a node cannot start. Every message says what to do.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct StartError(pub String);

fn failed(error: impl core::fmt::Display) -> StartError {
    StartError(error.to_string())
}

/// A running node.
pub struct Node {
    config: Config,
    id: NodeId,
    store: Arc<Store>,
    raft: RaftHandle,
    batcher: Batcher,
    receipts: ReceiptSigner,
    cosigner: Cosigner,
    fence: Arc<Fence>,
    network: PeerNetwork,
    tls: TlsMaterial,
    log_keys: LogKeys,
    anchor: AnchorTarget,
    archive: ArchiveAccess,
    gate: WriteGate,
    formation: Formation,
    backup: BackupStatus,
    storage_key: StorageKey,
    erasure: ErasureStatus,
    pub(crate) history: HistoryStatus,
    pub(crate) rotation: RotationStatus,
    payload_reads: PayloadReads,
    pub(crate) last_uses: LastUses,
    raft_log: RaftLogStore,
    clock: LedgerClock,
    leaving: AtomicBool,
    /// Whether this is the local development node, `assentd --dev`.
    pub(crate) is_local: AtomicBool,
    room: Arc<Room>,
    sickness: Sickness,
    traces: Traces,
    stop: CancellationToken,
    /// Held for as long as the node may write to its folder.
    _folder: File,
}

/// Compiles what is active beside the rest of the start. An error here is one that apply meets too, and ends the process for.
fn compile_active(store: Arc<Store>) {
    tokio::task::spawn_blocking(move || match store.view().compile_active() {
        Ok(bundles) => tracing::info!(bundles, "active bundles are compiled"),
        Err(error) => tracing::warn!(%error, "could not precompile the active bundles"),
    });
}

/// The data folder, for this process alone. One that is being restarted may need a moment to stop.
async fn own_folder(data_dir: &Path) -> Result<File, StartError> {
    let until = Instant::now() + STOPS_WITHIN;
    loop {
        match files::keep_to_oneself(data_dir) {
            Err(error) if error.kind() == ErrorKind::ResourceBusy && Instant::now() < until => {
                tokio::time::sleep(STOPS_WITHIN / 50).await;
            }
            folder => return folder.map_err(failed),
        }
    }
}

/// Who this node is. One that finds its cluster by itself makes its identity itself, too.
fn identity(config: &Config) -> Result<NodeIdentity, StartError> {
    if backup::is_unfinished(&config.data_dir) {
        let text = "the ledger in data_dir was restored, but its new lineage is not signed yet: assentd restore --lineage FILE";
        return Err(failed(text));
    }
    match NodeIdentity::load(&config.data_dir) {
        Err(IdentityError::Missing(_)) if config.cluster.is_some() => NodeIdentity::create(&config.data_dir),
        known => known,
    }
    .map_err(failed)
}

/// The store, and the Raft log made to fit it. Both are read at the same time.
async fn open_data(
    config: &Config,
    key: &StorageKey,
    fence: &Arc<Fence>,
) -> Result<(Arc<Store>, RaftLogStore), StartError> {
    let (store, log) = std::thread::scope(|scope| {
        let log = scope.spawn(|| consensus::open::open_with(&config.data_dir.join("raft"), key, &config.origin));
        (Store::open(&config.data_dir, config.origin.clone(), key.clone(), fence.clone()), log.join())
    });
    let store = store.map_err(failed)?;
    let mut log = log.unwrap_or_else(|panic| std::panic::resume_unwind(panic)).map_err(failed)?;
    store
        .attach_archive(ColdReader::new(AnchorTarget::new(&config.anchor, &config.origin), config.history.cache_bytes));
    compile_active(store.clone());
    consensus::reconcile::reconcile(&mut log, &store).await.map_err(failed)?;
    Ok((store, log))
}

impl Node {
    /// Opens everything below the data folder and starts Raft; serves nothing yet.
    pub async fn start(config: Config) -> Result<Arc<Node>, StartError> {
        Self::start_with_clock(config, Arc::new(SystemClock)).await
    }

    /// The same with another clock than the system's: for tests that let time pass.
    pub async fn start_with_clock(config: Config, clock: Arc<dyn Clock>) -> Result<Arc<Node>, StartError> {
        let identity = identity(&config)?;
        let folder = own_folder(&config.data_dir).await?;
        let (log_keys, storage_key) = key_files::load_at_start(&config.keys).await.map_err(failed)?;
        let tls = TlsMaterial::load(&config.tls).map_err(failed)?;
        let fence = Arc::new(Fence::load(&config.data_dir).map_err(failed)?);
        // First of all: what follows writes to the disk, for which this makes room.
        let room = Room::open(&config.data_dir, config.limits.disk_reserve_bytes).map_err(failed)?;
        let (anchor, gate) = (AnchorTarget::new(&config.anchor, &config.origin), WriteGate::default());
        let (store, raft_log) = open_data(&config, &storage_key, &fence).await?;
        let traces = Traces::start(&config.telemetry, &config.name).map_err(failed)?;
        let clock = LedgerClock::new(clock);
        let network = PeerNetwork::new(tls.clone(), config.origin.as_str(), &config.raft, clock.clone());
        let network = network.tracing(traces.clone()).keyed(&membership::fingerprint(&storage_key, &config.origin));
        let mut raft_config = consensus::raft_config(&config.raft, config.origin.as_str()).map_err(failed)?;
        // Set before Raft starts, because a sole voter elects itself immediately.
        raft_config.enable_elect = !fence.is_up();
        let machine = StateMachine::new(store.clone()).tracing(traces.clone());
        let log = raft_log.clone().compiling(store.bundles().clone()).tracing(traces.clone());
        let raft = RaftHandle::new(identity.id.0, Arc::new(raft_config), network.clone(), log, machine)
            .await
            .map_err(failed)?;
        let receipts = ReceiptSigner::new(BatchSigner::new(config.origin.clone(), identity.id, identity.receipt));
        let batcher = Batcher::start(raft.clone(), receipts.clone(), &config.limits).for_store(&store);
        let batcher = batcher.with_write_gate(gate.clone()).with_disk_guard(room.clone());
        let cosigner = Cosigner::load(
            config.origin.clone(),
            identity.id,
            identity.cosigner,
            &config.data_dir,
            store.clone(),
            fence.clone(),
            clock.own(),
        )
        .map_err(failed)?;
        let node = Arc::new(Node {
            is_local: AtomicBool::new(false),
            last_uses: LastUses::open(&config.data_dir),
            backup: BackupStatus::new(config.backup.is_some()),
            erasure: ErasureStatus::new(config.erasure.within()),
            config,
            id: identity.id,
            store,
            storage_key,
            history: HistoryStatus::default(),
            rotation: RotationStatus::default(),
            raft_log,
            raft,
            batcher,
            receipts,
            cosigner,
            fence,
            network,
            tls,
            log_keys,
            anchor,
            archive: ArchiveAccess::default(),
            gate,
            formation: Formation::default(),
            payload_reads: PayloadReads::default(),
            clock,
            leaving: AtomicBool::new(false),
            room,
            sickness: Sickness::default(),
            traces,
            stop: CancellationToken::new(),
            _folder: folder,
        });
        node.begin();
        Ok(node)
    }

    /// Begins what a node does by itself; each task ends when the node stops.
    fn begin(self: &Arc<Self>) {
        health::watch(self);
        tokio::spawn(start::run(self.clone()));
        tokio::spawn(sealer::run(self.clone()));
        tokio::spawn(uploader::run(self.clone()));
        tokio::spawn(crate::seal::state_uploader::run(self.clone()));
        tokio::spawn(attester::run(self.clone()));
        tokio::spawn(ticker::run(self.clone()));
        tokio::spawn(crate::lifecycle::retention::run(self.clone()));
        tokio::spawn(erasure::run(self.clone()));
        tokio::spawn(pruning::run(self.clone()));
        tokio::spawn(key_rotation::run(self.clone()));
        tokio::spawn(payload_reads::run(self.clone()));
        tokio::spawn(last_use::run(self.clone()));
        tokio::spawn(watchers::follow_members(self.clone()));
        tokio::spawn(watchers::bound_log(self.clone()));
        tokio::spawn(watchers::stop_when_raft_stops(self.clone()));
        tokio::spawn(leader_transfer::keep_fenced_node_from_leading(self.clone()));
        tokio::spawn(disk_space::watch(self.clone()));
        tokio::spawn(disk_space::sample_usage(self.clone()));
        tokio::spawn(outdated::keep_from_leading(self.clone()));
        tokio::spawn(renewal::watch(self.clone()));
        tokio::spawn(backup::watch(self.clone()));
        tokio::spawn(backup::keep_log(self.clone()));
        tokio::spawn(backup::keep_copies(self.clone()));
        tokio::spawn(membership::run(self.clone()));
        tokio::spawn(membership::hand_over_while_unendorsed(self.clone()));
        tokio::spawn(crate::seal::lineage::watch(self.clone()));
        tracing::info!(node = %self.id, name = self.config.name, origin = %self.config.origin, "started");
    }

    /// The configuration.
    pub fn config(&self) -> &Config {
        &self.config
    }

    /// The ledger.
    pub fn origin(&self) -> &Origin {
        &self.config.origin
    }

    /// This node's id.
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// The store.
    pub fn store(&self) -> &Arc<Store> {
        &self.store
    }

    /// This node's Raft.
    pub fn raft(&self) -> &RaftHandle {
        &self.raft
    }

    /// The way in for commands.
    pub fn batcher(&self) -> &Batcher {
        &self.batcher
    }

    /// Signs receipts.
    pub fn receipts(&self) -> &ReceiptSigner {
        &self.receipts
    }

    /// Signs cosignatures.
    pub fn cosigner(&self) -> &Cosigner {
        &self.cosigner
    }

    /// The fence.
    pub fn fence(&self) -> &Fence {
        &self.fence
    }

    /// Connections to the other nodes.
    pub fn network(&self) -> &PeerNetwork {
        &self.network
    }

    /// Certificates.
    pub fn tls(&self) -> &TlsMaterial {
        &self.tls
    }

    /// The log's keys.
    pub(crate) const fn log_keys(&self) -> &LogKeys {
        &self.log_keys
    }

    /// Where sealed spans go.
    pub fn anchor(&self) -> &AnchorTarget {
        &self.anchor
    }

    /// How this node gets on with the archive.
    pub fn archive(&self) -> &ArchiveAccess {
        &self.archive
    }

    /// Whether new commands may be proposed here when this node leads.
    pub fn gate(&self) -> &WriteGate {
        &self.gate
    }

    /// How far the backup is.
    pub fn backup(&self) -> &BackupStatus {
        &self.backup
    }

    /// This node's Raft log, to read from.
    pub fn raft_log(&self) -> &RaftLogStore {
        &self.raft_log
    }

    /// Whether erased data is still in files.
    pub fn erasure(&self) -> &ErasureStatus {
        &self.erasure
    }

    /// The payload reads that are not recorded yet.
    pub const fn payload_reads(&self) -> &PayloadReads {
        &self.payload_reads
    }

    /// The key of all that is stored.
    pub fn storage_key(&self) -> &StorageKey {
        &self.storage_key
    }

    /// How this node finds its place in a cluster.
    pub fn formation(&self) -> &Formation {
        &self.formation
    }

    /// Whether this node proposes commands of its own: seals, anchors, ticks.
    pub fn may_write(&self) -> bool {
        self.is_leader() && self.gate.is_open() && !self.fence.is_up() && !self.stopping() && self.is_endorsed()
    }

    /// Room on the disk.
    pub fn room(&self) -> &Arc<Room> {
        &self.room
    }

    /// The node's diagnosis of itself.
    pub const fn sickness(&self) -> &Sickness {
        &self.sickness
    }

    /// Its spans, and what belongs to a trace.
    pub const fn traces(&self) -> &Traces {
        &self.traces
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

    /// The keys that the root key has endorsed so far; `None` before the genesis.
    pub fn keyring(&self) -> Option<Result<Keyring, KeyringError>> {
        recorded_keyring(self.store.view().as_ref())
    }

    /// The node's clock and what it makes of the others'.
    pub fn clock(&self) -> &LedgerClock {
        &self.clock
    }

    /// The ledger's time.
    pub fn now(&self) -> Time {
        self.clock.now()
    }

    /// Time and randomness for one command: nothing random happens after this.
    pub fn stamp(&self) -> Stamp {
        Stamp { time: self.now(), seed: random::bytes() }
    }

    /// Whether the node is about to stop: it still works, but is not ready, and takes no leadership.
    pub fn leaving(&self) -> bool {
        self.leaving.load(Ordering::Acquire) || self.stopping()
    }

    /// Announces that the node will stop.
    pub fn begin_leaving(&self) {
        self.leaving.store(true, Ordering::Release);
        self.raft.runtime_config().elect(false);
    }

    /// Whether the node is stopping: it takes no new work.
    pub fn stopping(&self) -> bool {
        self.stop.is_cancelled()
    }

    /// Waits until the node is told to stop.
    pub async fn stopped(&self) {
        self.stop.cancelled().await;
    }

    /// Tells the node to stop taking work.
    pub fn begin_stop(&self) {
        self.stop.cancel();
    }

    /// Stops Raft and makes everything durable. Call after the listeners have drained.
    pub async fn finish(&self) {
        self.last_uses.save().await;
        if let Err(error) = self.raft.shutdown().await {
            tracing::warn!(%error, "raft did not stop cleanly");
        }
        // A clean stop leaves nothing to apply again; a crash before this only costs time at the next start.
        if let Err(error) = self.store.sync() {
            tracing::error!(%error, "the database could not be synced");
        }
        let tracer = self.traces.tracer().clone();
        // It fails only when the runtime is gone, and with it who would send anything.
        let _ = tokio::task::spawn_blocking(move || tracer.finish()).await;
        tracing::info!(node = %self.id, "stopped");
    }
}
