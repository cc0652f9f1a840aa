//! A temporary file of encrypted chunks, which groups a base's items by part in bounded memory.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::ops::Range;
use std::path::Path;

use assent_ledger::base_state::{CHUNK_BYTES_MAX, encrypt_chunk};
use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;
use assent_ledger::payload::DataKey;

use crate::support::cipher;

/// The plain bytes of all parts that are buffered before they are written.
const BUFFERED_BYTES_MAX: usize = 2 << 20;

/// One part in the file.
pub(crate) struct SpooledPart {
    pub id: Hash,
    pub owner: TenantId,
    /// The ranges of the file that make up the part, in order.
    pub extents: Vec<Range<u64>>,
}

pub(super) struct Spool {
    file: File,
    length: u64,
    parts: BTreeMap<Hash, (SpooledPart, DataKey)>,
    buffers: BTreeMap<Hash, Vec<u8>>,
    buffered: usize,
}

impl Spool {
    /// The file is unlinked before it gets any data, so a crash leaks no space.
    pub fn create(path: &Path, parts: BTreeMap<Hash, (TenantId, DataKey)>) -> io::Result<Spool> {
        let file = File::options().read(true).write(true).create(true).truncate(true).open(path)?;
        fs::remove_file(path)?;
        let parts =
            parts.into_iter().map(|(id, (owner, key))| (id, (SpooledPart { id, owner, extents: Vec::new() }, key)));
        Ok(Spool { file, length: 0, parts: parts.collect(), buffers: BTreeMap::new(), buffered: 0 })
    }

    /// Appends an item to a part. Items of a part without a key are dropped.
    pub fn add(&mut self, part: Hash, item: &[u8]) -> io::Result<()> {
        self.buffers.entry(part).or_default().extend_from_slice(item);
        self.buffered += item.len();
        if self.buffered >= BUFFERED_BYTES_MAX { self.flush() } else { Ok(()) }
    }

    fn flush(&mut self) -> io::Result<()> {
        let disk = rustix::fs::fstatvfs(&self.file)?;
        if disk.f_bavail.saturating_mul(disk.f_frsize) / 3 < self.length + self.buffered as u64 {
            return Err(io::Error::other("it would take more than a quarter of the free disk space"));
        }
        self.buffered = 0;
        for (id, buffer) in std::mem::take(&mut self.buffers) {
            let Some((part, key)) = self.parts.get_mut(&id) else { continue };
            let start = self.length;
            for plain in buffer.chunks(CHUNK_BYTES_MAX) {
                let chunk = encrypt_chunk(cipher::encrypt, key, plain);
                self.file.write_all(&chunk)?;
                self.length += chunk.len() as u64;
            }
            part.extents.push(start..self.length);
        }
        Ok(())
    }

    /// Writes the rest and wipes the keys.
    pub fn finish(mut self) -> io::Result<(File, Vec<SpooledPart>)> {
        self.flush()?;
        Ok((self.file, self.parts.into_values().map(|(part, _)| part).collect()))
    }
}
