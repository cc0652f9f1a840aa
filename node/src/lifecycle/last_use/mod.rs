//! The last use of each static credential. It is not part of the ledger, because reads must not write entries: each node notes the uses that it
//! sees, polls the other nodes for theirs, and saves all of them in a file.

mod limits;
mod table;

use std::collections::HashMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::Time;
use assent_proto::v1::{LastUsesRequest, LastUsesResponse};
use futures::future::join_all;
use tokio::time::{sleep, timeout};

use crate::config::Config;
use crate::consensus::leadership::Leadership;
use crate::consensus::network::PeerNetwork;
use crate::support::shutdown::Shutdown;
use crate::support::{files, random};
pub use limits::LISTING_WAIT_MAX;
use limits::{INTERVAL, PAGE, ROUND_WAIT_MAX, SLOTS};
use table::{Table, USE_BYTES};

/// The file in the data directory: a checksum, and the encoded uses.
const FILE: &str = "node/last-use";

/// One node's knowledge of the last uses in the cluster.
pub struct LastUses {
    /// The first bytes of the token hashes that were noted in this interval.
    noted: Box<[AtomicU64]>,
    table: Mutex<Table>,
    process: u64,
    /// The process and revision of each peer's last response.
    cursors: Mutex<HashMap<u64, (u64, u64)>>,
    file: PathBuf,
    /// The revision in the file. The lock is held while writing.
    saved: tokio::sync::Mutex<u64>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn checksum(uses: &[u8]) -> [u8; 32] {
    sha256(&[b"assent last-use/1\n", uses]).0
}

impl LastUses {
    /// Reads the file. A damaged one does not prevent a start, and the other nodes restore its content.
    pub fn open(data: &Path) -> LastUses {
        let (file, mut table) = (data.join(FILE), Table::default());
        match std::fs::read(&file).as_ref().map(|bytes| bytes.split_first_chunk::<32>()) {
            Ok(Some((sum, uses))) if *sum == checksum(uses) => table.merge(uses),
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            _ => tracing::warn!(file = %file.display(), "ignoring the unreadable last uses of credentials"),
        }
        LastUses {
            noted: (0..SLOTS).map(|_| AtomicU64::new(0)).collect(),
            saved: table.revision().into(),
            table: table.into(),
            process: u64::from_le_bytes(random::bytes()),
            cursors: Mutex::default(),
            file,
        }
    }

    /// Notes a use. After a credential's first use in an interval, this is one atomic load.
    pub fn note(&self, token: &Hash, now: impl FnOnce() -> Time) {
        let mark = token.0.first_chunk().copied().map_or(0, u64::from_le_bytes);
        if let Some(slot) = self.noted.get(mark as usize % SLOTS).filter(|slot| slot.load(Relaxed) != mark) {
            let now = now();
            lock(&self.table).raise(*token, now);
            slot.store(mark, Relaxed);
        }
    }

    /// The last known use of a token.
    pub fn of(&self, token: &Hash) -> Option<Time> {
        lock(&self.table).get(token)
    }

    /// The response to a peer's poll.
    pub fn changes(&self, request: &LastUsesRequest) -> LastUsesResponse {
        let known = if request.process == self.process { request.revision } else { 0 };
        let (uses, revision) = lock(&self.table).since(known, PAGE);
        LastUsesResponse { process: self.process, revision, uses: uses.into() }
    }

    /// Writes the file if the table has changed.
    pub async fn save(&self) {
        let mut saved = self.saved.lock().await;
        if lock(&self.table).revision() == *saved {
            return;
        }
        let ((uses, revision), file) = (lock(&self.table).since(0, usize::MAX), self.file.clone());
        let write = move || files::write_durably(&file, &[checksum(&uses).as_slice(), &uses].concat(), 0o600);
        match tokio::task::spawn_blocking(write).await.unwrap_or_else(|error| Err(error.into())) {
            Ok(()) => *saved = revision,
            Err(error) => tracing::warn!(%error, "cannot save the last uses of credentials"),
        }
    }
}

/// The handles with which a node learns the others' last uses.
pub(crate) struct LastUsePoller {
    pub config: Arc<Config>,
    pub network: PeerNetwork,
    pub leadership: Arc<Leadership>,
    pub last_uses: Arc<LastUses>,
    pub shutdown: Shutdown,
}

/// Learns the uses that the reachable nodes know of.
pub(crate) async fn poll(task: &LastUsePoller, wait: Duration) {
    let own = &task.last_uses;
    let polls = task.leadership.members().into_iter().filter(|(id, _)| *id != task.leadership.id().0).map(
        |(id, member)| async move {
            let Ok(mut client) = task.network.connect(id, &member).client() else { return };
            loop {
                let (process, revision) = lock(&own.cursors).get(&id).copied().unwrap_or_default();
                let request = LastUsesRequest { ledger: task.config.origin.to_string(), process, revision };
                let Ok(page) = client.last_uses(request).await.map(tonic::Response::into_inner) else { return };
                lock(&own.table).merge(&page.uses);
                lock(&own.cursors).insert(id, (page.process, page.revision));
                if page.uses.len() < PAGE * USE_BYTES {
                    return;
                }
            }
        },
    );
    let _ = timeout(wait, join_all(polls)).await;
}

/// Polls and saves periodically, until the node stops.
pub(crate) async fn run(task: LastUsePoller) {
    loop {
        let round = async {
            sleep(INTERVAL).await;
            task.last_uses.noted.iter().for_each(|slot| slot.store(0, Relaxed));
            poll(&task, ROUND_WAIT_MAX).await;
        };
        tokio::select! {
            () = round => task.last_uses.save().await,
            () = task.shutdown.requested() => return,
        }
    }
}
