//! Copies of the store in the backup. A table that several copies have in common, as nearly all are, is kept once.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use assent_kernel::codec::{CodecError, Reader, Writer};
use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use assent_proto::v1::SnapshotChunk;
use futures::{StreamExt, stream};

use super::limits::READ_AHEAD;
use super::vault::{Vault, WrittenUnder};
use super::{BackupError, unless_outage};
use crate::store::replication::types::Vote;
use crate::store::replication::wire::{self, SnapshotFile, SnapshotHeader};
use crate::store::snapshot::{SnapshotFolder, SnapshotStore};

const VERSION: u8 = 1;
const COPIES: &str = "copies";
/// The directory of the parts.
pub const PARTS: &str = "parts";
/// Bytes of a file that go into one object.
const PART_BYTES: u64 = 8 << 20;
/// Most parts of a file.
const PARTS_MAX: usize = 1 << 20;
/// Longest header of a snapshot, in bytes.
const HEADER_BYTES_MAX: usize = 64 << 20;

/// A copy of the store.
#[derive(Debug, Clone, PartialEq)]
pub struct Copy {
    /// What it holds.
    pub header: SnapshotHeader,
    /// When it was begun, by the ledger's clock.
    pub time: Time,
    /// The parts of each file, in the header's order.
    parts: Vec<Vec<Hash>>,
    /// The key of its index file and of all its parts.
    pub key: WrittenUnder,
}

impl Copy {
    /// Index of the last Raft entry that it has.
    pub fn index(&self) -> u64 {
        self.header.meta.last_log_id.map_or(0, |id| id.index)
    }

    /// Its parts, each with the length of its content.
    pub fn parts(&self) -> impl Iterator<Item = (&Hash, u64)> {
        self.header.files.iter().zip(&self.parts).flat_map(|(file, parts)| {
            let offsets = (0..file.length).step_by(PART_BYTES as usize);
            parts.iter().zip(offsets.map(|offset| PART_BYTES.min(file.length - offset)))
        })
    }

    fn encode(&self) -> Vec<u8> {
        let mut w = Writer::versioned(VERSION);
        w.u64(self.time.0);
        w.bytes(&wire::encode_snapshot_header(&Vote::new(0, 0), &self.header));
        for parts in &self.parts {
            w.count(parts.len());
            parts.iter().for_each(|part| w.fixed(part.as_bytes()));
        }
        w.finish()
    }

    fn decode(bytes: &[u8], key: WrittenUnder) -> Result<Self, CodecError> {
        let mut r = Reader::versioned(bytes, "a copy of the store", VERSION)?;
        let time = r.time("its time")?;
        let (_, header) = wire::decode_snapshot_header(r.bytes("its header", HEADER_BYTES_MAX)?)?;
        let mut parts = Vec::with_capacity(header.files.len());
        for _ in &header.files {
            let count = r.count("parts", PARTS_MAX)?;
            parts.push((0..count).map(|_| r.hash("a part")).collect::<Result<_, _>>()?);
        }
        r.finish()?;
        Ok(Copy { header, time, parts, key })
    }
}

/// The name of a copy's index file.
pub fn name(index: u64) -> String {
    format!("{COPIES}/{index:020}")
}

/// The name of a part's file.
pub fn part_name(part: &Hash) -> String {
    format!("{PARTS}/{part}")
}

/// The indexes of the copies, intact or not, the newest last.
pub async fn indexes(vault: &Vault) -> Result<Vec<u64>, BackupError> {
    vault.names(COPIES, |name| name.parse().ok().filter(|index| format!("{index:020}") == name)).await
}

/// Reads a copy's index file.
pub async fn read(vault: &Vault, index: u64) -> Result<Copy, BackupError> {
    let name = name(index);
    let (bytes, key) = vault.get_with_key(&name).await?;
    let copy = Copy::decode(&bytes, key);
    copy.map_err(|error| BackupError::Malformed { name, reason: error.to_string() })
}

/// Writes a copy of what a snapshot holds, as long as `goes_on` says so. With `verify`, existing parts are read, and rewritten if damaged.
///
/// A crash in between leaves parts that no copy names; they are deleted after the next copy.
pub async fn put(
    vault: &Vault,
    snapshot: &SnapshotFolder,
    time: Time,
    verify: bool,
    goes_on: impl Fn() -> bool + Sync,
) -> Result<Copy, BackupError> {
    let mut known = Vec::new();
    for index in indexes(vault).await? {
        // A damaged index file only means that its files are hashed again. Parts under another key are not reused, so a copy needs one key.
        known.extend(read(vault, index).await.ok().filter(|copy| copy.key == WrittenUnder::ActiveKey));
    }
    let known = known.iter().flat_map(|copy| copy.header.files.iter().map(|file| file.digest).zip(&copy.parts));
    let known: BTreeMap<[u8; 32], &Vec<Hash>> = known.collect();
    let mut there = names_of_parts(vault).await?;
    if verify {
        for part in there.clone() {
            if !goes_on() {
                return Err(BackupError::NotLeader);
            }
            if unless_outage(vault.get(&part_name(&part)).await)?.is_err() {
                there.remove(&part);
            }
        }
    }
    let mut copy = Copy { header: snapshot.header.clone(), time, parts: Vec::new(), key: WrittenUnder::ActiveKey };
    for file in &snapshot.header.files {
        let kept = known.get(&file.digest).filter(|parts| parts.iter().all(|part| there.contains(part)));
        let parts = match kept {
            Some(parts) => (*parts).clone(),
            None => {
                snapshot.verify(file).await?;
                put_file(vault, snapshot.path.join(&file.name), file, &mut there, &goes_on).await?
            }
        };
        copy.parts.push(parts);
    }
    // Another leader may have removed parts meanwhile, which no complete copy named.
    let there = names_of_parts(vault).await?;
    match copy.parts.iter().flatten().find(|part| !there.contains(part)) {
        Some(part) => return Err(BackupError::Lacks(part_name(part))),
        None if !goes_on() => return Err(BackupError::NotLeader),
        None => vault.put(&name(copy.index()), &copy.encode()).await?,
    }
    Ok(copy)
}

/// The parts in the backup, intact or not.
pub async fn names_of_parts(vault: &Vault) -> Result<BTreeSet<Hash>, BackupError> {
    Ok(vault.names(PARTS, |name| name.parse::<Hash>().ok()).await?.into_iter().collect())
}

async fn put_file(
    vault: &Vault,
    path: PathBuf,
    file: &SnapshotFile,
    there: &mut BTreeSet<Hash>,
    goes_on: &(impl Fn() -> bool + Sync),
) -> Result<Vec<Hash>, BackupError> {
    let mut parts = Vec::new();
    for offset in (0..file.length).step_by(PART_BYTES as usize) {
        if !goes_on() {
            return Err(BackupError::NotLeader);
        }
        let from = path.clone();
        let read = tokio::task::spawn_blocking(move || read_part(&from, offset));
        let content = read.await.map_err(io::Error::other)??;
        let part = vault.digest(&content);
        if there.insert(part) {
            vault.put(&part_name(&part), &content).await?;
        }
        parts.push(part);
    }
    Ok(parts)
}

fn read_part(path: &Path, offset: u64) -> io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(offset))?;
    let mut content = Vec::new();
    file.take(PART_BYTES).read_to_end(&mut content)?;
    Ok(content)
}

/// Gets a copy's files, each checked, and makes a snapshot of them.
pub async fn get(vault: &Vault, copy: &Copy, snapshots: &SnapshotStore) -> Result<SnapshotFolder, BackupError> {
    let offsets = snapshots.offsets(&copy.header)?;
    let mut wanted = Vec::new();
    for (((file, parts), held), number) in copy.header.files.iter().zip(&copy.parts).zip(offsets).zip(0..) {
        for (part, offset) in parts.iter().zip((0..).step_by(PART_BYTES as usize)) {
            // What an earlier attempt got is not fetched again.
            if file.length.min(offset + PART_BYTES) > held {
                wanted.push((*part, SnapshotChunk { file: number, offset, ..Default::default() }));
            }
        }
    }
    // Reads ahead across files, because most files have a single part.
    let fetch = |(part, chunk)| async move { (vault.get(&part_name(&part)).await, chunk) };
    let mut fetched = stream::iter(wanted).map(fetch).buffered(READ_AHEAD);
    while let Some((data, chunk)) = fetched.next().await {
        snapshots.receive(&copy.header, &SnapshotChunk { data: data?.into(), ..chunk })?;
    }
    Ok(snapshots.finish(copy.header.clone())?)
}
