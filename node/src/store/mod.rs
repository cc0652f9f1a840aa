//! The store: one RocksDB per node, written once per Raft entry, read by everybody.

mod ahead;
pub mod anchor;
mod apply;
mod backlog;
pub(crate) mod bases;
mod cache;
pub mod cold;
pub mod columns;
pub mod commit;
pub mod compiled;
pub mod db;
pub mod disk_space;
pub mod erasure;
mod families;
pub mod fence;
pub mod flushing;
pub(crate) mod followers;
pub mod generation;
pub mod history;
mod indexes;
mod key_row;
pub mod load;
pub mod outdated;
mod outstanding;
mod payloads;
mod pipeline;
mod read;
mod record_cipher;
mod records;
mod rekey;
pub mod replication;
pub(crate) mod scan_starts;
pub mod seals;
pub mod snapshot;
pub mod span;
pub mod spent;
pub mod state_machine;
mod tenant_keys;
mod tree;
mod tuning;
pub mod usage;
mod wrapped_keys;

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, RwLock, Weak};

use assent_kernel::decide::recorded_keyring;
use assent_kernel::state::StateRead;
use assent_ledger::endorse::{Keyring, KeyringError};
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Origin, TreeSize};
use tokio::sync::watch;

use crate::config::storage_key::StorageKey;
use crate::store::fence::Fence;
use crate::store::outdated::Outdated;
use crate::support::files;
use apply::SerialStage;
use backlog::Backlog;
use columns::{Column, meta};
use compiled::CompiledBundles;
use db::{Db, DbError};
use generation::Generation;
use load::{LoadError, LoadedState};
use snapshot::{SnapshotError, SnapshotFolder, SnapshotStore};

#[doc(hidden)]
pub use crate::compat::in_store::*;
pub use read::StoreError;

/// Committed state, as of one moment or later.
pub type View = Arc<Generation>;

/// How far this node has come; watchers are told after each Raft entry.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Progress {
    /// Number of entries.
    pub size: TreeSize,
    /// Root of the tree.
    pub root: Hash,
    /// Index of the last applied Raft entry.
    pub applied_index: u64,
    /// Size of the last sealed checkpoint.
    pub sealed: TreeSize,
    /// Size of the last co-signed checkpoint.
    pub cosigned: TreeSize,
    /// Size of the last anchored checkpoint.
    pub anchored: TreeSize,
}

/// Why the store cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The disk.
    #[error("store in {path}: {source}")]
    Io {
        /// The file or folder.
        path: PathBuf,
        /// The cause.
        source: std::io::Error,
    },
    /// The database.
    #[error(transparent)]
    Db(#[from] DbError),
    /// Its content.
    #[error(transparent)]
    Load(#[from] LoadError),
    /// The snapshots.
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
}

/// A node's store.
pub struct Store {
    root: PathBuf,
    origin: Origin,
    storage_key: StorageKey,
    snapshots: SnapshotStore,
    bundles: CompiledBundles,
    current: RwLock<View>,
    /// Generations that a snapshot replaced while they were being read, with their directories.
    replaced: Mutex<Vec<(Weak<Generation>, PathBuf)>>,
    /// Tables that a purge has replaced and that may still exist. It is locked during a rewrite, so that only one runs.
    rewritten: Mutex<std::collections::BTreeSet<PathBuf>>,
    serial_stage: Mutex<SerialStage>,
    backlog: Arc<Backlog>,
    bytes_since_snapshot: AtomicU64,
    erased_index: AtomicU64,
    resident_records: AtomicU64,
    cold: OnceLock<cold::ColdReader>,
    /// What recording owns: the machine as of the last written entry.
    applier: Mutex<LoadedState>,
    progress: watch::Sender<Progress>,
    pub(crate) followers: followers::Followers,
    pub(crate) fence: Arc<Fence>,
    outdated: Outdated,
    pub(crate) bases: bases::BaseCaptures,
    pub(crate) open_span: span::open::OpenSpan,
    flusher: Mutex<flushing::Flusher>,
    candidates: snapshot::Candidates,
    is_installing: AtomicBool,
    /// The Raft index of the newest activation of a kernel version that apply has reached.
    activation_index: AtomicU64,
    /// The last Raft entry whose effects can be read.
    last_written: Mutex<Option<replication::types::LogId>>,
    /// What reading committed batches took.
    pub reading: spent::Spent,
    /// What the serial part of applying took.
    pub deciding: spent::Spent,
    /// What recording took.
    pub recording: spent::Spent,
}

const ACTIVE_FILE: &str = "active";

impl Store {
    /// Opens the store below `data_dir`, or begins an empty one.
    pub fn open(
        data_dir: &Path,
        origin: Origin,
        storage_key: StorageKey,
        fence: Arc<Fence>,
    ) -> Result<Arc<Self>, OpenError> {
        let root = data_dir.join("db");
        fs::create_dir_all(&root).map_err(|source| OpenError::Io { path: root.clone(), source })?;
        let snapshots = SnapshotStore::open(data_dir)?;
        let name = match fs::read_to_string(root.join(ACTIVE_FILE)) {
            Ok(name) => name.trim_end().to_owned(),
            Err(e) if e.kind() == std::io::ErrorKind::NotFound => begin(&root, &origin)?,
            Err(source) => return Err(OpenError::Io { path: root.join(ACTIVE_FILE), source }),
        };
        remove_others(&root, &name)?;
        let bundles = CompiledBundles::default();
        let db = rekey::open(&root.join(&name), &storage_key)?;
        let generation = Generation::new(name.clone(), db, bundles.clone());
        let loaded = load::load(&generation.db)?;
        if *loaded.machine.origin() != origin {
            let (found, expected) = (loaded.machine.origin().to_string(), origin.to_string());
            return Err(LoadError::OtherLedger { found, expected }.into());
        }
        generation.load_usage(&loaded.machine.head().head)?;
        let (generation, backlog) = (Arc::new(generation), Arc::<Backlog>::default());
        let store = Store {
            root,
            origin,
            storage_key,
            snapshots,
            bundles,
            serial_stage: Mutex::new(SerialStage::new(&loaded, generation.clone(), backlog.clone())),
            backlog,
            bytes_since_snapshot: AtomicU64::new(0),
            erased_index: AtomicU64::new(0),
            resident_records: AtomicU64::new(0),
            cold: OnceLock::new(),
            current: RwLock::new(generation),
            replaced: Mutex::default(),
            rewritten: Mutex::default(),
            applier: Mutex::new(loaded),
            progress: watch::Sender::new(Progress::default()),
            followers: followers::Followers::default(),
            fence,
            outdated: Outdated::default(),
            bases: bases::BaseCaptures::default(),
            open_span: span::open::OpenSpan::default(),
            flusher: Mutex::default(),
            candidates: snapshot::Candidates::default(),
            is_installing: AtomicBool::new(false),
            activation_index: AtomicU64::new(0),
            last_written: Mutex::default(),
            reading: spent::Spent::default(),
            deciding: spent::Spent::default(),
            recording: spent::Spent::default(),
        };
        store.open_span.recount(&store.view());
        store.announce(&store.applier());
        Ok(Arc::new(store))
    }

    /// Committed state.
    pub fn view(&self) -> View {
        self.current.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Bundles as they were compiled.
    pub fn bundles(&self) -> &CompiledBundles {
        &self.bundles
    }

    /// Whether this program is too old for what is committed.
    pub fn outdated(&self) -> &Outdated {
        &self.outdated
    }

    /// The snapshots on this node's disk.
    pub fn snapshots(&self) -> &SnapshotStore {
        &self.snapshots
    }

    /// Tells after each Raft entry how far this node has come.
    pub fn progress(&self) -> watch::Receiver<Progress> {
        self.progress.subscribe()
    }

    /// The ledger that this store is for.
    pub fn origin(&self) -> &Origin {
        &self.origin
    }

    /// The keys that the root key has endorsed so far; `None` before the genesis.
    pub(crate) fn keyring(&self) -> Option<Result<Keyring, KeyringError>> {
        recorded_keyring(self.view().as_ref())
    }

    /// Digest of the kernel's state as of now; waits for the entry that is being applied.
    pub fn state_digest(&self) -> Hash {
        self.applier().machine.state_digest()
    }

    /// Makes everything applied so far survive power loss.
    pub fn sync(&self) -> Result<(), DbError> {
        self.view().db.sync()
    }

    /// Waits until everything that openraft takes for applied by now can be read.
    pub async fn written(&self) {
        if !self.backlog.is_empty() {
            let backlog = self.backlog.clone();
            // It fails only when the runtime is gone, and with it the reader.
            let _ = tokio::task::spawn_blocking(move || backlog.wait()).await;
        }
    }

    /// Bytes of the Raft entries that this process has applied since its last snapshot.
    pub fn bytes_since_snapshot(&self) -> u64 {
        self.bytes_since_snapshot.load(Ordering::Relaxed)
    }

    /// The number of records in the state trie. Caches of a fixed size hold some of the others.
    pub fn resident_records(&self) -> u64 {
        self.resident_records.load(Ordering::Relaxed)
    }

    fn serial_stage(&self) -> MutexGuard<'_, SerialStage> {
        self.serial_stage.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn applier(&self) -> MutexGuard<'_, LoadedState> {
        // A panic while applying ends the process (see `apply`), so a poisoned lock is never seen by anyone who goes on.
        let wait = || self.applier.lock().unwrap_or_else(PoisonError::into_inner);
        // The recorder holds it while a write waits.
        self.applier.try_lock().unwrap_or_else(|_| crate::support::runtime::run_blocking(wait))
    }

    fn announce(&self, loaded: &LoadedState) {
        let view = self.view();
        self.bundles.follow(&view);
        self.resident_records.store(loaded.machine.resident_records() as u64, Ordering::Relaxed);
        *self.last_written.lock().unwrap_or_else(PoisonError::into_inner) = loaded.last_applied;
        let ledger = view.progress().unwrap_or_default();
        self.progress.send_replace(Progress {
            size: loaded.machine.size(),
            root: loaded.machine.root(),
            applied_index: loaded.last_applied.map_or(0, |id| id.index),
            sealed: ledger.sealed,
            cosigned: ledger.cosigned.map(|c| c.size).unwrap_or_default(),
            anchored: ledger.anchored,
        });
    }

    pub(crate) fn last_written(&self) -> Option<replication::types::LogId> {
        *self.last_written.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether apply pauses to verify a received snapshot, or to activate a kernel version, which all nodes do at the same time.
    pub(crate) fn is_apply_paused(&self) -> bool {
        self.is_installing.load(Ordering::Relaxed)
            || self.activation_index.load(Ordering::Relaxed) > self.progress().borrow().applied_index
    }

    /// Replaces everything by a snapshot's content.
    ///
    /// A crash before the name of the new generation is written leaves the old one in force and a folder that the next start removes; after
    /// it, the new one is in force.
    pub fn install_snapshot(&self, folder: &SnapshotFolder) -> Result<(), SnapshotError> {
        let index = folder.header.meta.last_log_id.map_or(0, |id| id.index);
        let name = format!("{index:020}-{:08x}", u32::from_be_bytes(crate::support::random::bytes()));
        self.is_installing.store(true, Ordering::Relaxed);
        let opened = self.open_received(folder, &name);
        self.is_installing.store(false, Ordering::Relaxed);
        let (generation, loaded) = match opened {
            Ok(opened) => opened,
            Err(refused) => {
                self.snapshots.discard(folder)?;
                remove_generation(&self.root.join(&name));
                return Err(refused);
            }
        };
        self.backlog.wait();
        let (generation, mut serial_stage) = (Arc::new(generation), self.serial_stage());
        let mut applier = self.applier();
        write_active(&self.root, &name)
            .map_err(|source| SnapshotError::Io { path: self.root.join(ACTIVE_FILE), source })?;
        // Logged before a reader can see the new state.
        tracing::info!(index, size = folder.header.size, "snapshot installed");
        *serial_stage = SerialStage::new(&loaded, generation.clone(), self.backlog.clone());
        *applier = loaded;
        self.open_span.recount(&generation);
        self.outdated.clear();
        let old = {
            let mut current = self.current.write().unwrap_or_else(PoisonError::into_inner);
            std::mem::replace(&mut *current, generation)
        };
        self.announce(&applier);
        self.followers.wake_all();
        drop((applier, serial_stage));
        // Readers may still hold the old generation; its directory then goes with the next purge or start.
        let replaced = (Arc::downgrade(&old), self.root.join(&old.name));
        drop(old);
        self.replaced.lock().unwrap_or_else(PoisonError::into_inner).push(replaced);
        self.remove_replaced();
        self.snapshots.remove_superseded()
    }

    /// Makes a generation of a snapshot's files and checks that it comes to what the snapshot's header says.
    fn open_received(&self, folder: &SnapshotFolder, name: &str) -> Result<(Generation, LoadedState), SnapshotError> {
        let path = self.root.join(name);
        folder.install_into(&path)?;
        let db = rekey::open(&path, &self.storage_key)?;
        let generation = Generation::new(name.to_owned(), db, self.bundles.clone());
        let loaded = snapshot::check(&folder.header, &generation.db)?;
        snapshot::check_partitions(&generation)?;
        generation.load_usage(&loaded.machine.head().head)?;
        generation.compile_active()?;
        Ok((generation, loaded))
    }
}

/// Begins an empty database. A crash before its name is written leaves a folder that the next start removes.
fn begin(root: &Path, origin: &Origin) -> Result<String, OpenError> {
    let name = format!("{:020}-{:08x}", 0, u32::from_be_bytes(crate::support::random::bytes()));
    let db = Db::open(&root.join(&name), true)?;
    let mut batch = db.batch();
    batch.put(Column::Meta, meta::ORIGIN, origin.as_str().as_bytes())?;
    batch.write()?;
    db.sync()?;
    drop(db);
    write_active(root, &name).map_err(|source| OpenError::Io { path: root.join(ACTIVE_FILE), source })?;
    Ok(name)
}

fn write_active(root: &Path, name: &str) -> std::io::Result<()> {
    files::write_durably(&root.join(ACTIVE_FILE), format!("{name}\n").as_bytes(), 0o600)
}

fn remove_others(root: &Path, active: &str) -> Result<(), OpenError> {
    let wrap = |source| OpenError::Io { path: root.to_owned(), source };
    for entry in fs::read_dir(root).map_err(wrap)? {
        let path = entry.map_err(wrap)?.path();
        if path.is_dir() && path.file_name().is_none_or(|n| n != active) {
            tracing::info!(path = %path.display(), "removing a superseded database");
            fs::remove_dir_all(&path).map_err(wrap)?;
        }
    }
    Ok(())
}

/// Removes a database that nobody uses. What cannot be removed now goes at the next start.
fn remove_generation(path: &Path) {
    if let Err(error) = fs::remove_dir_all(path) {
        tracing::warn!(%error, path = %path.display(), "a superseded database could not be removed");
    }
}

/// Whether the state behind a view holds a ledger yet.
pub fn is_created(view: &View) -> bool {
    view.get(&assent_kernel::state::StateKey::Ledger).is_some()
}
