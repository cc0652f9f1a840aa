//! Reads the parts of a base's state: encrypted from an archive, or decrypted from an export.

use std::io::{self, Read};
use std::path::{Path, PathBuf};

use assent_kernel::event::EventBody;
use assent_kernel::replay::{BaseError, Recorded};
use assent_ledger::base_state::{
    INDEX_BYTES_MAX, PART_BYTES_MAX, StateIndex, decrypt_part, directory, index_path, key_id,
};
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, TreeSize};

use super::Task;
use crate::PayloadKeys;
use crate::layout::{LedgerDir, is_file, read_capped};
use crate::stream::Place;

/// The reason why a replay cannot start from a base.
#[derive(Debug, thiserror::Error)]
pub enum UnusableBase {
    #[error("its state is not in this export; `assent export --payloads` by an admin or auditor includes recent bases")]
    NotExported,
    #[error("its state is not in this archive: it has expired, or was not written or copied")]
    NotArchived,
    #[error("its key was not provided; give --payload-keys the file from `assent export --payload-keys`")]
    NoKey,
    #[error("the state of tenant {0} has expired, or it or its key was not provided; --tenant selects another tenant")]
    NoTenant(TenantId),
    #[error("the erasure at entry {1} destroyed the state of tenant {0}")]
    Erased(TenantId, Seq),
    #[error("later entries of tenant {0} have expired or are missing")]
    Gap(TenantId),
    #[error("its state is damaged: {0}")]
    Damaged(String),
    #[error(transparent)]
    Rejected(#[from] BaseError),
}

/// The parts of one base.
pub struct BaseParts<'a> {
    root: PathBuf,
    size: TreeSize,
    digest: Hash,
    /// `None` for an export.
    archive: Option<(StateIndex, &'a PayloadKeys)>,
}

impl<'a> BaseParts<'a> {
    /// `root` is the export, or the ledger's directory in the archive.
    pub fn open(task: &'a Task, root: &LedgerDir, seal: &Recorded) -> Result<Self, UnusableBase> {
        let Some(EventBody::SpanSealed(body)) = &seal.body else { return Err(BaseError::NoSeal.into()) };
        let size = seal.entry.seq.size_after();
        let mut parts = BaseParts { root: root.at(size).dir, size, digest: body.state_digest, archive: None };
        if task.verify.is_some() {
            let index = read_file(&parts.root.join(index_path(size)), |path| read_capped(path, INDEX_BYTES_MAX))?;
            let index = index.ok_or(UnusableBase::NotArchived)?.and_then(|bytes| StateIndex::parse(&bytes));
            parts.archive = Some((index.ok_or_else(|| damaged("the index is malformed"))?, &task.keys));
        }
        Ok(parts)
    }

    /// A part in plain text.
    pub fn read(&self, id: &Hash) -> Result<Vec<u8>, UnusableBase> {
        let too_long = || damaged(format!("a part exceeds {PART_BYTES_MAX} bytes"));
        let Some((index, keys)) = &self.archive else {
            let path = self.root.join(directory(self.size)).join(id.to_string());
            let bytes =
                read_file(&path, |path| read_capped(path, usize::try_from(PART_BYTES_MAX).unwrap_or(usize::MAX)))?;
            return bytes.ok_or(UnusableBase::NotExported)?.ok_or_else(too_long);
        };
        let key = keys.get(&key_id(&self.digest, id)).ok_or(UnusableBase::NoKey)?;
        let location = index.0.get(id).ok_or(UnusableBase::NotArchived)?;
        if location.length > PART_BYTES_MAX {
            return Err(too_long());
        }
        let mut chunks = Vec::new();
        while let Some((object, range)) = location.piece(self.size, chunks.len() as u64) {
            let length = range.end - range.start;
            let place = Place { path: self.root.join(&object), part: Some((range.start, length)) };
            let read = read_file(&place.path, |_| place.open()?.read_to_end(&mut chunks))?;
            if read.ok_or(UnusableBase::NotArchived)? as u64 != length {
                return Err(damaged(format!("{object} is truncated")));
            }
        }
        decrypt_part(key, &chunks).map_err(damaged)
    }
}

/// `None` unless the path is a regular file.
fn read_file<T>(path: &Path, read: impl FnOnce(&Path) -> io::Result<T>) -> Result<Option<T>, UnusableBase> {
    is_file(path)
        .then(|| read(path))
        .transpose()
        .map_err(|error| damaged(format!("cannot read {}: {error}", path.display())))
}

fn damaged(cause: impl std::fmt::Display) -> UnusableBase {
    UnusableBase::Damaged(cause.to_string())
}
