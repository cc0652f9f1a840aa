//! Room on the disk that holds everything of a node. Below a reserve only protective commands and seals are recorded; what was acknowledged,
//! votes and the database's own work continue in what is left. Writing resumes automatically as soon as there is space.
//!
//! Others write to the disk too and may fill it to the last byte. For that a file holds room back, and is given up when nothing else is left.

mod forecast;
mod limits;
mod shares;
mod trend;

pub use forecast::Forecast;
pub(crate) use shares::Claim;
pub(crate) use trend::SAMPLE_EVERY;

use std::fs::{self, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use rustix::fs::statvfs;

use limits::HELD_PART;
use shares::Shares;

const HELD_NAME: &str = "room";

/// Room on a node's disk.
pub struct Room {
    data_dir: PathBuf,
    pub(crate) reserve_bytes: u64,
    free_bytes: AtomicU64,
    total_bytes: AtomicU64,
    /// Used bytes at regular intervals, oldest first.
    samples: Mutex<Vec<u64>>,
    shares: Mutex<Option<Shares>>,
    /// The bytes that [`Room::take_catch_up`] has granted since this process last had space.
    catch_up_bytes: AtomicU64,
    /// Says whether too many other voters are short of space.
    quorum_is_short: Mutex<Box<dyn Fn() -> bool + Send>>,
}

impl Room {
    /// Looks at the disk of `data_dir`, and gives up the room that was held back if there is no other.
    pub fn open(data_dir: &Path, reserve_bytes: u64) -> io::Result<Arc<Room>> {
        let [free_bytes, total_bytes, catch_up_bytes] = [u64::MAX, 0, 0].map(AtomicU64::new);
        let (samples, shares) = (Mutex::new(forecast::load(data_dir)), Mutex::default());
        let (data_dir, quorum_is_short) = (data_dir.to_owned(), Mutex::new(Box::new(|| false) as Box<_>));
        let room =
            Room { data_dir, reserve_bytes, free_bytes, total_bytes, samples, shares, catch_up_bytes, quorum_is_short };
        room.look()?;
        Ok(Arc::new(room))
    }

    /// Bytes that this node can still write, as of the last look.
    pub fn free_bytes(&self) -> u64 {
        self.free_bytes.load(Ordering::Relaxed)
    }

    /// The size of the file system in bytes, as of the last look.
    pub fn total_bytes(&self) -> u64 {
        self.total_bytes.load(Ordering::Relaxed)
    }

    /// Whether new commands are recorded.
    pub fn is_enough(&self) -> bool {
        self.free_bytes() >= self.reserve_bytes
    }

    /// Whether entries of a leader are taken. Half of the reserve is for them: where disks are alike, the leader refuses its callers before a
    /// follower has to refuse its leader.
    pub fn is_enough_to_follow(&self) -> bool {
        self.free_bytes() >= self.reserve_bytes / 2
    }

    /// Whether a follower warns its leader. It does so early enough to append the entries that are already in flight.
    pub(crate) fn is_short_to_follow(&self) -> bool {
        self.free_bytes() < self.reserve_bytes / 4 * 3
    }

    /// Sets the source of [`Room::quorum_is_short`].
    pub(crate) fn watch_quorum(&self, is_short: impl Fn() -> bool + Send + 'static) {
        *self.quorum_is_short.lock().unwrap_or_else(PoisonError::into_inner) = Box::new(is_short);
    }

    /// Whether so many other voters are short of space that a leader must act as if its own disk were full.
    pub(crate) fn quorum_is_short(&self) -> bool {
        self.quorum_is_short.lock().unwrap_or_else(PoisonError::into_inner)()
    }

    /// Measures the free space, and holds back or releases the reserved file. It blocks.
    pub(crate) fn look(&self) -> io::Result<()> {
        let had_enough = self.is_enough();
        let disk = statvfs(&self.data_dir)?;
        self.total_bytes.store(disk.f_blocks.saturating_mul(disk.f_frsize), Ordering::Relaxed);
        let mut free = disk.f_bavail.saturating_mul(disk.f_frsize);
        let held = self.reserve_bytes / HELD_PART;
        let file = self.data_dir.join(HELD_NAME);
        if free < held && file.exists() {
            tracing::error!(free, "the disk is full: releasing the reserved space");
            fs::remove_file(&file)?;
            free = free_bytes(&self.data_dir)?;
        } else if free > self.reserve_bytes + held && !file.exists() {
            hold_back(&file, held);
        }
        self.free_bytes.store(free, Ordering::Relaxed);
        match (had_enough, self.is_enough()) {
            (true, false) => {
                tracing::error!(
                    free,
                    reserve = self.reserve_bytes,
                    "the disk is nearly full: new entries are rejected until space is freed"
                );
            }
            (false, true) => tracing::info!(free, "disk space is available again"),
            _ => {}
        }
        if !self.is_short_to_follow() {
            self.catch_up_bytes.store(0, Ordering::Relaxed);
        }
        if self.is_enough() && !self.quorum_is_short() {
            self.reset_shares();
        }
        Ok(())
    }
}

fn free_bytes(folder: &Path) -> io::Result<u64> {
    let disk = statvfs(folder)?;
    Ok(disk.f_bavail.saturating_mul(disk.f_frsize))
}

/// Without this file a node works as well: the reserve is there, only not held against others.
fn hold_back(file: &Path, bytes: u64) {
    let opened = OpenOptions::new().write(true).create(true).truncate(true).open(file);
    let held = opened.and_then(|opened| assent_platform::allocate(&opened, bytes));
    if let Err(error) = held {
        tracing::debug!(%error, "cannot reserve space on this file system");
    }
}
