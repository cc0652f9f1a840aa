//! A snapshot on its way out: to another node in pieces, and into a database of this node's own.

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

use assent_proto::v1::SnapshotChunk;
use sha2::{Digest, Sha256};
use tokio::sync::mpsc;

use super::disk::is_table;
use super::{SnapshotError, SnapshotFolder, io_error};

impl SnapshotFolder {
    /// Makes a database folder of the snapshot's files: table files never change and are linked, the rest is copied.
    pub fn install_into(&self, target: &Path) -> Result<(), SnapshotError> {
        fs::create_dir_all(target).map_err(io_error(target))?;
        for file in &self.header.files {
            let (from, to) = (self.path.join(&file.name), target.join(&file.name));
            if is_table(&file.name) {
                fs::hard_link(&from, &to).map_err(io_error(&to))?;
            } else {
                fs::copy(&from, &to).map_err(io_error(&to))?;
                File::open(&to).and_then(|f| f.sync_all()).map_err(io_error(&to))?;
            }
        }
        File::open(target).and_then(|f| f.sync_all()).map_err(io_error(target))
    }

    /// How many bytes a receiver lacks that has so much of each file.
    pub fn missing(&self, offsets: &[u64]) -> u64 {
        let missing = self.header.files.iter().zip(offsets).map(|(file, offset)| file.length.saturating_sub(*offset));
        missing.fold(0, u64::saturating_add)
    }

    /// Reads the files in pieces, from the offsets that the receiver holds already, in a thread of its own. A read error ends the
    /// stream early, and the receiver notices what is missing. The snapshot stays until the stream has ended.
    pub fn chunks(self, header: Vec<u8>, offsets: Vec<u64>, piece_bytes: usize) -> mpsc::Receiver<SnapshotChunk> {
        let (sender, receiver) = mpsc::channel(4);
        tokio::task::spawn_blocking(move || {
            // Taken in whole: by its fields alone, it would not be in use any more.
            let snapshot = self;
            let first = SnapshotChunk { header: header.into(), ..Default::default() };
            if sender.blocking_send(first).is_err() {
                return;
            }
            for (index, (file, offset)) in snapshot.header.files.iter().zip(offsets).enumerate() {
                if offset >= file.length {
                    continue;
                }
                let number = u32::try_from(index).unwrap_or(u32::MAX);
                let sent = send_file(&snapshot.path.join(&file.name), number, offset, piece_bytes, &sender);
                // A receiver discards a damaged file, so it is sent whole the next time.
                let checked = sent.and_then(|digest| if offset == 0 { snapshot.compare(file, digest) } else { Ok(()) });
                if let Err(error) = checked {
                    tracing::warn!(file = file.name, %error, "snapshot transfer ended early");
                    return;
                }
            }
        });
        receiver
    }
}

/// Returns the SHA-256 of the bytes sent.
fn send_file(
    path: &Path,
    number: u32,
    mut offset: u64,
    piece_bytes: usize,
    sender: &mpsc::Sender<SnapshotChunk>,
) -> io::Result<[u8; 32]> {
    let mut hasher = Sha256::new();
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(offset))?;
    loop {
        let mut data = Vec::with_capacity(piece_bytes);
        let read = Read::by_ref(&mut file).take(piece_bytes as u64).read_to_end(&mut data)?;
        if read == 0 {
            return Ok(hasher.finalize().into());
        }
        hasher.update(&data);
        if sender.blocking_send(chunk(number, offset, data)).is_err() {
            return Err(io::Error::other("the receiver disconnected"));
        }
        offset += read as u64;
    }
}

/// One piece of a snapshot on its way.
pub fn chunk(file: u32, offset: u64, data: Vec<u8>) -> SnapshotChunk {
    SnapshotChunk { header: Default::default(), file, offset, data: data.into() }
}
