//! The backup's objects, encrypted and bound to their names.

use std::collections::BTreeSet;
use std::fs::DirEntry;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use assent_ledger::archive::ledger_prefix;
use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::Origin;
use chacha20poly1305::aead::{Aead, KeyInit, Payload};
use chacha20poly1305::{XChaCha20Poly1305, XNonce};
use object_store::ObjectStoreExt;
use object_store::local::LocalFileSystem;
use object_store::path::Path as ObjectPath;
use zeroize::Zeroizing;

use super::BackupError;
use super::pending::{Operation, Pending};
use crate::random;
use crate::runtime::aside;
use crate::store::secrets::StorageKey;

const VERSION: u8 = 1;
const NONCE_BYTES: usize = 24;
const TAG_BYTES: usize = 16;
/// Bytes that a file has in addition to its content.
pub const OVERHEAD_BYTES: u64 = (1 + NONCE_BYTES + TAG_BYTES) as u64;

/// The metadata of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Stat {
    /// Its length in bytes.
    pub length: u64,
    /// Its modification time, where the file system has one.
    pub modified: Option<SystemTime>,
}

/// The storage key of an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum WrittenUnder {
    /// The key that this node writes with.
    ActiveKey,
    /// The next or a previous key of a rotation.
    OtherKey,
}

/// The backup of one lineage of a ledger.
pub struct Vault {
    storage: LocalFileSystem,
    prefix: String,
    lineage: u32,
    /// The lineage's directory.
    root: PathBuf,
    pending: Pending,
    key: Zeroizing<[u8; 32]>,
    /// Derived from the other keys of a rotation; only for reading.
    other_keys: Vec<Zeroizing<[u8; 32]>>,
}

/// The numbers that name entries of a directory.
fn numbered(directory: &Path) -> io::Result<BTreeSet<u32>> {
    let number = |entry: DirEntry| entry.file_name().to_str().and_then(|name| name.parse().ok());
    std::fs::read_dir(directory)?.filter_map(|entry| entry.map(number).transpose()).collect()
}

impl Vault {
    /// Opens the directory, and creates it if it is missing. Every operation runs off the runtime's threads and is registered in `pending`.
    pub async fn open(
        directory: &Path,
        origin: &Origin,
        lineage: u32,
        key: &StorageKey,
        pending: &Pending,
    ) -> Result<Self, BackupError> {
        let _operation = pending.begin(format!("opening {}", directory.display()));
        let path = directory.to_owned();
        let opened = tokio::task::spawn_blocking(move || {
            let found = std::fs::create_dir_all(&path).and_then(|()| path.canonicalize());
            let found = found.map_err(|error| match error.kind() {
                ErrorKind::AlreadyExists => BackupError::Directory(path, ErrorKind::NotADirectory.into()),
                _ => BackupError::Directory(path, error),
            })?;
            Ok::<_, BackupError>((LocalFileSystem::new_with_prefix(&found)?.with_fsync(true), found))
        });
        let (storage, directory) = opened.await.map_err(io::Error::other)??;
        let derive = |key: &StorageKey| Zeroizing::new(sha256(&[b"assent backup/1\n", key.as_bytes()]).0);
        let (key, other_keys) = (derive(key), key.all().skip(1).map(derive).collect());
        let prefix = format!("{}/{lineage}", ledger_prefix(origin));
        Ok(Vault { storage, root: directory.join(&prefix), prefix, lineage, key, other_keys, pending: pending.clone() })
    }

    /// The lineages of a ledger of which a folder has anything.
    pub fn lineages(directory: &Path, origin: &Origin) -> Result<BTreeSet<u32>, BackupError> {
        Ok(numbered(&directory.join(ledger_prefix(origin)))?)
    }

    /// The directory of the oldest lineage, if that is not this one.
    pub async fn earlier_lineage(&self) -> Result<Option<PathBuf>, BackupError> {
        let _operation = self.begin("listing", "..");
        let ledger = self.root.parent().unwrap_or(&self.root).to_owned();
        let found = match tokio::task::spawn_blocking(move || numbered(&ledger)).await.map_err(io::Error::other)? {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            found => found?,
        };
        Ok(found
            .first()
            .filter(|first| **first < self.lineage)
            .map(|first| self.root.with_file_name(first.to_string())))
    }

    fn path(&self, name: &str) -> ObjectPath {
        ObjectPath::from(format!("{}/{name}", self.prefix))
    }

    fn begin(&self, verb: &str, name: &str) -> Operation {
        self.pending.begin(format!("{verb} {}", self.root.join(name).display()))
    }

    /// A name for content that tells nothing about it to whoever lacks the key.
    pub fn digest(&self, content: &[u8]) -> Hash {
        sha256(&[b"assent backup part/1\n", self.key.as_slice(), content])
    }

    /// Writes an object. A crash leaves it whole or not at all.
    pub async fn put(&self, name: &str, content: &[u8]) -> Result<(), BackupError> {
        let path = self.path(name);
        let nonce: [u8; NONCE_BYTES] = random::bytes();
        let payload = Payload { msg: content, aad: path.as_ref().as_bytes() };
        let sealed = cipher(&self.key).encrypt(&XNonce::from(nonce), payload);
        let sealed = sealed.map_err(|_| BackupError::Sealed(name.to_owned()))?;
        let mut bytes = Vec::with_capacity(1 + NONCE_BYTES + sealed.len());
        bytes.push(VERSION);
        bytes.extend_from_slice(&nonce);
        bytes.extend_from_slice(&sealed);
        let _operation = self.begin("writing", name);
        self.storage.put(&path, bytes.into()).await?;
        Ok(())
    }

    /// Reads an object.
    pub async fn get(&self, name: &str) -> Result<Vec<u8>, BackupError> {
        Ok(self.get_with_key(name).await?.0)
    }

    /// Reads an object, and returns the key that it was written under.
    pub async fn get_with_key(&self, name: &str) -> Result<(Vec<u8>, WrittenUnder), BackupError> {
        let path = self.path(name);
        let _operation = self.begin("reading", name);
        let bytes = match self.storage.get(&path).await {
            Err(object_store::Error::NotFound { .. }) => return Err(BackupError::Lacks(name.to_owned())),
            found => found?.bytes().await?,
        };
        let opened = bytes.split_first().filter(|(version, _)| **version == VERSION).and_then(|(_, rest)| {
            let (nonce, sealed) = rest.split_first_chunk::<NONCE_BYTES>()?;
            let open = |key: &Zeroizing<[u8; 32]>| {
                cipher(key).decrypt(&XNonce::from(*nonce), Payload { msg: sealed, aad: path.as_ref().as_bytes() }).ok()
            };
            let other = || self.other_keys.iter().find_map(open).map(|content| (content, WrittenUnder::OtherKey));
            aside(|| open(&self.key).map(|content| (content, WrittenUnder::ActiveKey)).or_else(other))
        });
        opened.ok_or_else(|| BackupError::Sealed(name.to_owned()))
    }

    /// The names in a directory that `parse` accepts, in order. No file's metadata is read.
    pub async fn names<T: Ord + Send + 'static>(
        &self,
        directory: &str,
        parse: fn(&str) -> Option<T>,
    ) -> Result<Vec<T>, BackupError> {
        let found = self.scan(directory, parse, |_| Ok(())).await?;
        Ok(found.into_iter().map(|(name, ())| name).collect())
    }

    /// The same with each file's metadata.
    pub async fn list<T: Ord + Send + 'static>(
        &self,
        directory: &str,
        parse: fn(&str) -> Option<T>,
    ) -> Result<Vec<(T, Stat)>, BackupError> {
        let stat =
            |entry: &DirEntry| entry.metadata().map(|it| Stat { length: it.len(), modified: it.modified().ok() });
        self.scan(directory, parse, stat).await
    }

    async fn scan<T: Ord + Send + 'static, M: Send + 'static>(
        &self,
        directory: &str,
        parse: fn(&str) -> Option<T>,
        inspect: fn(&DirEntry) -> io::Result<M>,
    ) -> Result<Vec<(T, M)>, BackupError> {
        let (operation, path) = (self.begin("listing", directory), self.root.join(directory));
        let listed = tokio::task::spawn_blocking(move || -> io::Result<_> {
            let mut found = Vec::new();
            for entry in unless_missing(std::fs::read_dir(path))?.into_iter().flatten() {
                let entry = entry?;
                operation.advance();
                if let Some(name) = entry.file_name().to_str().and_then(parse) {
                    found.extend(unless_missing(inspect(&entry))?.map(|metadata| (name, metadata)));
                }
            }
            found.sort_by(|a, b| a.0.cmp(&b.0));
            Ok(found)
        });
        listed
            .await
            .map_err(io::Error::other)?
            .map_err(|error| BackupError::Directory(self.root.join(directory), error))
    }

    /// Removes the files that interrupted writes left in a directory, for the objects that `selects` accepts.
    pub async fn remove_unfinished(&self, directory: &str, selects: impl Fn(&str) -> bool) -> Result<(), BackupError> {
        // The storage writes to `<name>#<number>` first, and cannot delete such a file by name.
        let unfinished = self.names(directory, |name| name.contains('#').then(|| name.to_owned())).await?;
        for name in unfinished.iter().filter(|name| name.split('#').next().is_some_and(&selects)) {
            let (_operation, path) = (self.begin("deleting", directory), self.root.join(directory).join(name));
            tokio::task::spawn_blocking(move || unless_missing(std::fs::remove_file(path)))
                .await
                .map_err(io::Error::other)??;
        }
        Ok(())
    }

    /// Removes an object; nothing happens when it is not there.
    pub async fn remove(&self, name: &str) -> Result<(), BackupError> {
        let _operation = self.begin("deleting", name);
        match self.storage.delete(&self.path(name)).await {
            Err(object_store::Error::NotFound { .. }) | Ok(()) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }
}

fn cipher(key: &[u8; 32]) -> XChaCha20Poly1305 {
    XChaCha20Poly1305::new(&(*key).into())
}

fn unless_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(seed: u8) -> StorageKey {
        StorageKey::new(Zeroizing::new([seed; 32]))
    }

    #[tokio::test]
    async fn what_was_put_opens_under_its_name_and_key_only() {
        let folder = tempfile::tempdir().unwrap();
        let origin = Origin::new("assent.test/one").unwrap();
        let vault = Vault::open(folder.path(), &origin, 3, &key(1), &Pending::default()).await.unwrap();
        vault.put("log/b", b"two").await.unwrap();
        vault.put("log/a", b"one").await.unwrap();
        assert_eq!(vault.names("log", |name| Some(name.to_owned())).await.unwrap(), ["a", "b"]);
        assert_eq!(vault.get("log/a").await.unwrap(), b"one");
        assert_eq!(Vault::lineages(folder.path(), &origin).unwrap(), [3].into());
        let other = Vault::open(folder.path(), &origin, 3, &key(2), &Pending::default()).await.unwrap();
        assert!(matches!(other.get("log/a").await, Err(BackupError::Sealed(_))));
        assert_ne!(other.digest(b"x"), vault.digest(b"x"));
        let ledger = folder.path().join(ledger_prefix(&origin)).join("3/log");
        let text = std::fs::read(ledger.join("a")).unwrap();
        assert_eq!(text.len() as u64, 3 + OVERHEAD_BYTES);
        assert!(!text.windows(3).any(|bytes| bytes == b"one"));
        std::fs::copy(ledger.join("b"), ledger.join("a")).unwrap();
        assert!(matches!(vault.get("log/a").await, Err(BackupError::Sealed(_))), "another object in its place");
        vault.remove("log/a").await.unwrap();
        vault.remove("log/a").await.unwrap();
        assert!(matches!(vault.get("log/a").await, Err(BackupError::Lacks(_))));
    }
}
