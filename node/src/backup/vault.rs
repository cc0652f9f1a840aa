//! The backup's objects, encrypted and bound to their names.

use assent_ledger::archive::ledger_prefix;
use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::Origin;
use zeroize::Zeroizing;

use super::BackupError;
use super::medium::{Medium, Query, Stat};
use crate::config::storage_key::StorageKey;
use crate::support::cipher::{Cipher, TAG_BYTES};
use crate::support::random;
use crate::support::runtime::run_blocking;

const VERSION: u8 = 1;
const NONCE_BYTES: usize = 24;
/// Bytes that a file has in addition to its content.
pub const OVERHEAD_BYTES: u64 = (1 + NONCE_BYTES + TAG_BYTES) as u64;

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
    medium: Medium,
    /// The ledger's directory.
    ledger: String,
    lineage: u32,
    key: Zeroizing<[u8; 32]>,
    /// Derived from the other keys of a rotation; only for reading.
    other_keys: Vec<Zeroizing<[u8; 32]>>,
}

impl Vault {
    /// A lineage's backup in open storage.
    pub fn new(medium: Medium, origin: &Origin, lineage: u32, key: &StorageKey) -> Self {
        let derive = |key: &StorageKey| Zeroizing::new(sha256(&[b"assent backup/1\n", key.as_bytes()]).0);
        let (key, other_keys) = (derive(key), key.all().skip(1).map(derive).collect());
        Vault { medium, ledger: ledger_prefix(origin), lineage, key, other_keys }
    }

    /// The location of the oldest lineage, if that is not this one.
    pub async fn earlier_lineage(&self) -> Result<Option<String>, BackupError> {
        let earlier = self.medium.numbered(&self.ledger).await?.pop_first().filter(|first| *first < self.lineage);
        Ok(earlier.map(|lineage| self.medium.display(&format!("{}/{lineage}", self.ledger))))
    }

    /// The newest lineage, if that is later than this one. A restore would prefer it.
    pub async fn later_lineage(&self) -> Result<Option<u32>, BackupError> {
        Ok(self.medium.numbered(&self.ledger).await?.pop_last().filter(|last| *last > self.lineage))
    }

    /// The ledger's directory, for messages.
    pub fn location(&self) -> String {
        self.medium.display(&self.ledger)
    }

    /// The path below the storage's root. The encryption binds nothing else, so a backup can be copied between directories and buckets.
    fn path(&self, name: &str) -> String {
        format!("{}/{}/{name}", self.ledger, self.lineage)
    }

    /// A name for content that tells nothing about it to whoever lacks the key.
    pub fn digest(&self, content: &[u8]) -> Hash {
        sha256(&[b"assent backup part/1\n", self.key.as_slice(), content])
    }

    /// Writes an object. A crash leaves it whole or not at all.
    pub async fn put(&self, name: &str, content: &[u8]) -> Result<(), BackupError> {
        let path = self.path(name);
        let nonce: [u8; NONCE_BYTES] = random::bytes();
        let (cipher, short_nonce) = Cipher::extended(&self.key, nonce);
        let mut sealed = content.to_vec();
        let tag = cipher.encrypt(short_nonce, path.as_bytes(), &mut sealed);
        let tag = tag.ok_or_else(|| BackupError::Sealed(name.to_owned()))?;
        let bytes = [[VERSION].as_slice(), &nonce, &sealed, &tag].concat();
        self.medium.put(&path, bytes.into()).await
    }

    /// Reads an object.
    pub async fn get(&self, name: &str) -> Result<Vec<u8>, BackupError> {
        Ok(self.get_with_key(name).await?.0)
    }

    /// Reads an object, and returns the key that it was written under.
    pub async fn get_with_key(&self, name: &str) -> Result<(Vec<u8>, WrittenUnder), BackupError> {
        let path = self.path(name);
        let bytes = self.medium.get(&path).await?.ok_or_else(|| BackupError::Lacks(name.to_owned()))?;
        let opened = bytes.split_first().filter(|(version, _)| **version == VERSION).and_then(|(_, rest)| {
            let (nonce, sealed) = rest.split_first_chunk::<NONCE_BYTES>()?;
            let (sealed, tag) = sealed.split_last_chunk::<TAG_BYTES>()?;
            let open = |key: &Zeroizing<[u8; 32]>| {
                let ((cipher, nonce), mut content) = (Cipher::extended(key, *nonce), sealed.to_vec());
                cipher.decrypt(nonce, path.as_bytes(), &mut content, *tag).map(|()| content)
            };
            let other = || self.other_keys.iter().find_map(open).map(|content| (content, WrittenUnder::OtherKey));
            run_blocking(|| open(&self.key).map(|content| (content, WrittenUnder::ActiveKey)).or_else(other))
        });
        opened.ok_or_else(|| BackupError::Sealed(name.to_owned()))
    }

    /// The names in a directory that `parse` accepts, in order. No file's metadata is read.
    pub async fn names<T: Ord + Send + 'static>(
        &self,
        directory: &str,
        parse: fn(&str) -> Option<T>,
    ) -> Result<Vec<T>, BackupError> {
        self.names_after(directory, String::new(), parse).await
    }

    /// The same for the names that sort after `after`.
    pub async fn names_after<T: Ord + Send + 'static>(
        &self,
        directory: &str,
        after: String,
        parse: fn(&str) -> Option<T>,
    ) -> Result<Vec<T>, BackupError> {
        let found = self.medium.list(&self.path(directory), Query { after, ..Query::names(parse) }).await?;
        Ok(found.into_iter().map(|(name, _)| name).collect())
    }

    /// All names, with each file's metadata.
    pub async fn list<T: Ord + Send + 'static>(
        &self,
        directory: &str,
        parse: fn(&str) -> Option<T>,
    ) -> Result<Vec<(T, Stat)>, BackupError> {
        self.medium.list(&self.path(directory), Query { needs_stat: true, ..Query::names(parse) }).await
    }

    /// Removes the files that interrupted writes left in a directory, for the objects that `selects` accepts.
    pub async fn remove_unfinished(&self, directory: &str, selects: impl Fn(&str) -> bool) -> Result<(), BackupError> {
        self.medium.delete_unfinished(&self.path(directory), selects).await
    }

    /// Removes a bucket's versions of deleted and replaced objects, including those of a lineage that an operator has deleted.
    pub async fn purge_versions(&self) -> Result<(), BackupError> {
        self.medium.purge_versions(&self.ledger).await
    }

    /// Removes objects for as long as `continues` allows; a missing one is no error.
    pub async fn remove(&self, names: &[String], continues: impl Fn() -> bool) -> Result<(), BackupError> {
        for batch in names.chunks(self.medium.delete_batch()) {
            if !continues() {
                break;
            }
            let paths: Vec<String> = batch.iter().map(|name| self.path(name)).collect();
            self.medium.delete(&paths).await?;
        }
        Ok(())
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
        let location = assent_storage::Location::Folder(folder.path().to_owned());
        let medium = Medium::open(&location, &Default::default()).await.unwrap();
        let vault = Vault::new(medium.clone(), &origin, 3, &key(1));
        vault.put("log/b", b"two").await.unwrap();
        vault.put("log/a", b"one").await.unwrap();
        assert_eq!(vault.names("log", |name| Some(name.to_owned())).await.unwrap(), ["a", "b"]);
        assert_eq!(vault.get("log/a").await.unwrap(), b"one");
        assert_eq!(medium.numbered(&ledger_prefix(&origin)).await.unwrap(), [3].into());
        let other = Vault::new(medium, &origin, 3, &key(2));
        assert!(matches!(other.get("log/a").await, Err(BackupError::Sealed(_))));
        assert_ne!(other.digest(b"x"), vault.digest(b"x"));
        let ledger = folder.path().join(ledger_prefix(&origin)).join("3/log");
        let text = std::fs::read(ledger.join("a")).unwrap();
        assert_eq!(text.len() as u64, 3 + OVERHEAD_BYTES);
        assert!(!text.windows(3).any(|bytes| bytes == b"one"));
        std::fs::copy(ledger.join("b"), ledger.join("a")).unwrap();
        assert!(matches!(vault.get("log/a").await, Err(BackupError::Sealed(_))), "another object in its place");
        vault.remove(&["log/a".to_owned()], || true).await.unwrap();
        vault.remove(&["log/a".to_owned()], || true).await.unwrap();
        assert!(matches!(vault.get("log/a").await, Err(BackupError::Lacks(_))));
    }
}
