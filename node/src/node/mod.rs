//! A running node: its parts, how they start, and how they stop.

mod queries;
mod tasks;
mod wiring;

use std::fs::File;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use assent_kernel::stamp::Stamp;
use assent_ledger::endorse::{Keyring, KeyringError};
use assent_ledger::ids::{NodeId, Origin, Time};
use assent_ledger::receipt::BatchSigner;

use crate::backup::{self, BackupStatus};
use crate::config::Config;
use crate::config::identity::{IdentityError, NodeIdentity};
use crate::config::key_files;
use crate::config::log_keys::LogKeys;
use crate::config::storage_key::StorageKey;
use crate::config::tls::TlsMaterial;
use crate::consensus::batcher::Batcher;
use crate::consensus::leadership::Leadership;
use crate::consensus::log_store::RaftLogStore;
use crate::consensus::network::PeerNetwork;
use crate::consensus::proposer::Proposer;
use crate::consensus::receipts::ReceiptSigner;
use crate::consensus::write_gate::WriteGate;
use crate::consensus::{self, RaftHandle};
use crate::lifecycle::erasure::ErasureStatus;
use crate::lifecycle::key_rotation::RotationStatus;
use crate::lifecycle::last_use::LastUses;
use crate::lifecycle::payload_reads::PayloadReads;
use crate::lifecycle::pruning::HistoryStatus;
use crate::lifecycle::timekeeper;
use crate::membership::{self, Formation};
use crate::seal::cosigner::Cosigner;
use crate::seal::lineage::Lineages;
use crate::seal::uploader::ArchiveAccess;
use crate::store::Store;
use crate::store::anchor::AnchorTarget;
use crate::store::cold::ColdReader;
use crate::store::disk_space::Room;
use crate::store::fence::Fence;
use crate::store::replication::traces::Traces;
use crate::store::state_machine::StateMachine;
use crate::support::clock::{Clock, LedgerClock, SystemClock};
use crate::support::diagnosis::Sickness;
use crate::support::files;
use crate::support::shutdown::Shutdown;
use tasks::Tasks;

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
    config: Arc<Config>,
    id: NodeId,
    store: Arc<Store>,
    raft: RaftHandle,
    pub(crate) leadership: Arc<Leadership>,
    proposer: Proposer,
    receipts: ReceiptSigner,
    cosigner: Arc<Cosigner>,
    pub(crate) fence: Arc<Fence>,
    network: PeerNetwork,
    tls: TlsMaterial,
    log_keys: Arc<LogKeys>,
    anchor: AnchorTarget,
    pub(crate) lineages: Lineages,
    archive: Arc<ArchiveAccess>,
    gate: WriteGate,
    formation: Arc<Formation>,
    pub(crate) backup: Arc<BackupStatus>,
    storage_key: StorageKey,
    erasure: Arc<ErasureStatus>,
    history: HistoryStatus,
    rotation: Arc<RotationStatus>,
    payload_reads: PayloadReads,
    pub(crate) last_uses: Arc<LastUses>,
    raft_log: RaftLogStore,
    clock: LedgerClock,
    /// Whether this is the local development node, `assentd --dev`.
    pub(crate) is_local: AtomicBool,
    room: Arc<Room>,
    sickness: Sickness,
    traces: Traces,
    pub(crate) tasks: Tasks,
    pub(crate) shutdown: Shutdown,
}

/// Compiles the active policies before Raft starts, so that the node neither applies nor leads without them.
async fn compile_active(store: Arc<Store>) -> Result<(), StartError> {
    let begun = Instant::now();
    let compiling = tokio::task::spawn_blocking(move || store.view().compile_active());
    let policies = compiling.await.map_err(failed)?.map_err(failed)?;
    tracing::info!(policies, took_ms = begun.elapsed().as_millis() as u64, "active policies are compiled");
    Ok(())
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
        let text = "a restore into data_dir has begun, but its new lineage is not signed yet: assentd restore --lineage FILE, \
                    or if the restore was interrupted, repeat it with --from";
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
    compile_active(store.clone()).await?;
    consensus::reconcile::reconcile(&mut log, &store).await.map_err(failed)?;
    Ok((store, log))
}

async fn start_raft(
    id: NodeId,
    config: &Config,
    store: &Arc<Store>,
    raft_log: &RaftLogStore,
    network: &PeerNetwork,
    fence: &Fence,
    traces: &Traces,
) -> Result<RaftHandle, StartError> {
    let mut raft_config = consensus::raft_config(&config.raft, config.origin.as_str()).map_err(failed)?;
    // Set before Raft starts, because a sole voter elects itself immediately.
    raft_config.enable_elect = !fence.is_up();
    let machine = StateMachine::new(store.clone()).tracing(traces.clone());
    let log = raft_log.clone().compiling(store.bundles().clone()).tracing(traces.clone());
    RaftHandle::new(id.0, Arc::new(raft_config), network.clone(), log, machine).await.map_err(failed)
}

impl Node {
    /// Opens everything below the data folder and starts Raft; serves nothing yet.
    pub async fn start(config: Config) -> Result<Arc<Node>, StartError> {
        Self::start_with_clock(config, Arc::new(SystemClock)).await
    }

    /// The same with another clock than the system's: for tests that let time pass.
    pub async fn start_with_clock(config: Config, clock: Arc<dyn Clock>) -> Result<Arc<Node>, StartError> {
        crate::support::digest::register();
        let identity = identity(&config)?;
        let shutdown = Shutdown::new(own_folder(&config.data_dir).await?);
        let (log_keys, storage_key) = key_files::load_at_start(&config.keys).await.map_err(failed)?;
        let tls = TlsMaterial::load(&config.tls).map_err(failed)?;
        let fence = Arc::new(Fence::load(&config.data_dir).map_err(failed)?);
        // First of all: what follows writes to the disk, for which this makes room.
        let room = Room::open(&config.data_dir, config.limits.disk_reserve_bytes).map_err(failed)?;
        let anchor = AnchorTarget::new(&config.anchor, &config.origin);
        let (store, raft_log) = open_data(&config, &storage_key, &fence).await?;
        let traces = Traces::start(&config.telemetry, &config.name).map_err(failed)?;
        let clock = timekeeper::load(clock, &config.data_dir, &store);
        let network = PeerNetwork::new(tls.clone(), config.origin.as_str(), &config.raft, clock.clone());
        let network = network.tracing(traces.clone()).keyed(&membership::fingerprint(&storage_key, &config.origin));
        let raft = start_raft(identity.id, &config, &store, &raft_log, &network, &fence, &traces).await?;
        let (id, config, origin) = (identity.id, Arc::new(config), store.origin().clone());
        let leadership = Leadership::new(
            id,
            config.clone(),
            raft.clone(),
            network.clone(),
            store.clone(),
            fence.clone(),
            shutdown.clone(),
        );
        let receipts = ReceiptSigner::new(BatchSigner::new(origin.clone(), id, identity.receipt));
        let (batcher, gather) = Batcher::with_task(raft.clone(), receipts.clone(), &config.limits);
        let batcher =
            batcher.for_store(&store).with_write_gate(leadership.gate().clone()).with_disk_guard(room.clone());
        let (key, steady) = (identity.cosigner, clock.steady());
        let cosigner = Cosigner::load(origin, id, key, &config.data_dir, store.clone(), fence.clone(), steady);
        let node = Arc::new(Node {
            is_local: AtomicBool::new(false),
            last_uses: Arc::new(LastUses::open(&config.data_dir)),
            backup: Arc::new(BackupStatus::new(config.backup.is_some())),
            erasure: Arc::new(ErasureStatus::new(config.erasure.within())),
            proposer: Proposer::new(id, batcher, clock.clone()),
            lineages: Lineages { anchor: anchor.clone(), store: store.clone() },
            gate: leadership.gate().clone(),
            sickness: leadership.sickness().clone(),
            leadership: Arc::new(leadership),
            cosigner: Arc::new(cosigner.map_err(failed)?),
            log_keys: Arc::new(log_keys),
            history: HistoryStatus::default(),
            rotation: Arc::default(),
            archive: Arc::default(),
            formation: Arc::default(),
            payload_reads: PayloadReads::default(),
            tasks: Tasks::new(shutdown.clone()),
            config,
            id,
            store,
            storage_key,
            raft_log,
            raft,
            receipts,
            fence,
            network,
            tls,
            anchor,
            clock,
            room,
            traces,
            shutdown,
        });
        node.tasks.spawn("batcher", gather);
        node.start_tasks();
        tracing::info!(node = %node.id, name = node.config.name, origin = %node.config.origin, "started");
        Ok(node)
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
        self.proposer.batcher()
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

    /// The state of pruning.
    pub const fn history(&self) -> &HistoryStatus {
        &self.history
    }

    /// The key of all that is stored.
    pub fn storage_key(&self) -> &StorageKey {
        &self.storage_key
    }

    /// How this node finds its place in a cluster.
    pub fn formation(&self) -> &Formation {
        &self.formation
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

    /// The keys that the root key has endorsed so far; `None` before the genesis.
    pub fn keyring(&self) -> Option<Result<Keyring, KeyringError>> {
        self.store.keyring()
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
        self.proposer.stamp()
    }

    /// Whether the node is stopping: it takes no new work.
    pub fn stopping(&self) -> bool {
        self.shutdown.is_requested()
    }

    /// Waits until the node is told to stop.
    pub async fn stopped(&self) {
        self.shutdown.requested().await;
    }

    /// Tells the node to stop taking work.
    pub fn begin_stop(&self) {
        self.tasks.stop();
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
