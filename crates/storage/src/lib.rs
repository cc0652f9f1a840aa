//! Write-once storage: a folder, S3 with Object Lock, or a container of Azure or Google under its retention policy.
//!
//! A lock protects versions, not names: whoever may write can lay a newer version or a delete marker over a locked one. So *the object* of a
//! name is always its first version here, and it is read by its version id.
//!
//! Backups need the opposite guarantee, which [`ErasableBucket`] gives.

mod container;
mod erasable;
mod error;
mod folder;
mod holds;
mod location;
mod s3;
mod transport;

use std::ops::Range;

use assent_ledger::ids::Time;
use bytes::Bytes;
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use object_store::path::Path;
use object_store::{ObjectStore, PutMode};

pub use erasable::{ErasableBucket, ErasableError};
pub use error::StorageError;
pub use holds::{HoldSet, span_of};
pub use location::{Bucket, Location, Service};
pub use s3::{AwsSigner, Lock, Mode, Proof, S3, has_credentials};

use container::Container;
use folder::Folder;

/// Where trials leave their objects. No listing shows it, for its name is not plain.
const PROBES: &str = "~probes";

type Result<T> = std::result::Result<T, StorageError>;

/// An object that exists in storage.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StoredObject {
    /// Below the storage's root.
    pub path: String,
    /// Of its first version, where storage keeps versions.
    pub version: Option<String>,
    /// In bytes.
    pub length: u64,
    /// When it was written, by the storage's clock.
    pub written: Time,
    /// Whether a later version or a delete marker lies over it.
    pub covered: bool,
}

/// Former name of [`StoredObject`].
pub use StoredObject as Stored;

/// Confirmation of a write: the version and lock that storage reported on read-back.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct WriteConfirmation {
    /// Its version.
    pub version: Option<String>,
    /// Until when it is locked.
    pub until: Option<Time>,
}

/// Former name of [`WriteConfirmation`].
pub use WriteConfirmation as Kept;

/// Storage at one location. Paths are relative to it.
pub struct Storage {
    name: String,
    backend: Backend,
}

enum Backend {
    Folder(Folder),
    S3(Box<S3>),
    Container(Box<Container>),
}

impl Storage {
    /// Sends nothing yet. A folder is created if it is missing.
    pub async fn open(location: &Location) -> Result<Storage> {
        let location = location.clone();
        blocking(move || {
            let backend = match &location {
                Location::Folder(directory) => Backend::Folder(Folder::open(directory)?),
                Location::Bucket(bucket) => match bucket.service {
                    Service::S3 => Backend::S3(Box::new(S3::open(bucket)?)),
                    Service::Azure => Backend::Container(Box::new(Container::azure(bucket)?)),
                    Service::Google => Backend::Container(Box::new(Container::google(bucket)?)),
                },
            };
            let name = if let Backend::Folder(folder) = &backend { folder.name() } else { location.name() };
            Ok(Storage { name, backend })
        })
        .await
    }

    /// How entries name it.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// What only S3 can do.
    pub fn s3(&self) -> Option<&S3> {
        if let Backend::S3(s3) = &self.backend { Some(s3) } else { None }
    }

    /// The objects below a folder in the order of their paths, from the name `from` in it on. Paths that are not plain are passed over.
    pub fn list(&self, folder: &str, from: &str) -> BoxStream<'_, Result<StoredObject>> {
        let all = match &self.backend {
            Backend::Folder(local) => local.list(folder, from),
            Backend::S3(s3) => s3.list(join(folder, ""), from),
            Backend::Container(container) => container.list(folder, from),
        };
        all.try_filter(|object| std::future::ready(is_plain(&object.path))).boxed()
    }

    /// The object of a name.
    pub async fn find(&self, path: &str) -> Result<Option<StoredObject>> {
        match &self.backend {
            Backend::Folder(folder) => folder.find(path).await,
            Backend::S3(s3) => s3.find(path).await,
            Backend::Container(container) => container.find(path).await,
        }
    }

    /// An object's bytes, or a part of them that is not empty.
    pub async fn read(&self, object: &StoredObject, part: Option<Range<u64>>) -> Result<Bytes> {
        let (store, path) = self.place(&object.path)?;
        let options = object_store::GetOptions::new().with_range(part).with_version(object.version.clone());
        Ok(store.get_opts(&path, options).await?.bytes().await?)
    }

    /// Writes an object, or makes sure that the same bytes are `there`, as a listing has just found it. Reads bytes and lock back either way.
    ///
    /// A crash leaves the whole object or none, and the retry compares it. In a folder it may leave a file for [`Storage::sweep`] as well.
    pub async fn put(
        &self,
        path: &str,
        there: Option<StoredObject>,
        bytes: Bytes,
        lock: Option<Lock>,
    ) -> Result<WriteConfirmation> {
        let made = if there.is_none() { self.create(path, &bytes, lock).await? } else { None };
        let is_new = made.is_some();
        let differs = || match is_new {
            true => StorageError::ReadBack { path: path.to_owned() },
            false => StorageError::Conflict { path: path.to_owned() },
        };
        let object = match made.or(there) {
            Some(object) => object,
            None => self.find(path).await?.ok_or_else(differs)?,
        };
        if object.length != bytes.len() as u64 || self.read(&object, None).await? != bytes {
            return Err(differs());
        }
        let until = match self.s3().zip(lock) {
            Some((s3, lock)) => Some(s3.ensure_locked(&object, lock).await?),
            None => None,
        };
        Ok(WriteConfirmation { version: object.version, until })
    }

    /// Deletes what interrupted puts left below a folder, once its objects are all there.
    pub async fn sweep(&self, folder: &str) -> Result<()> {
        if let Backend::Folder(local) = &self.backend { local.sweep(folder).await } else { Ok(()) }
    }

    /// Checks that a bucket says that it is write-once, and that its clock is right; gives its policy in words. A folder has none.
    pub async fn policy(&self) -> Result<Option<String>> {
        match &self.backend {
            Backend::Folder(_) => Ok(None),
            Backend::S3(s3) => s3.policy().await.map(Some),
            Backend::Container(container) => container.policy().await.map(Some),
        }
    }

    /// Whether an object is under a legal hold: its own in S3 and Google Cloud Storage, or its container's in Azure. Fails if that is unknown.
    pub async fn has_legal_hold(&self, object: &StoredObject) -> Result<bool> {
        match &self.backend {
            Backend::Folder(_) => Ok(false),
            Backend::S3(s3) => s3.has_legal_hold(object).await,
            Backend::Container(container) => container.has_legal_hold(object).await,
        }
    }

    /// Whether only the first of two who write one name succeeds. Some servers take the condition and ignore it.
    pub async fn puts_only_if_absent(&self) -> Result<bool> {
        let Some(s3) = self.s3() else { return Ok(true) };
        let (path, bytes) = (join(PROBES, "if-absent"), Bytes::from_static(b"probe\n"));
        Ok(s3.create(&path, &bytes, None).await?.is_none() || s3.create(&path, &bytes, None).await?.is_none())
    }

    /// `None` when the name is taken.
    async fn create(&self, path: &str, bytes: &Bytes, lock: Option<Lock>) -> Result<Option<StoredObject>> {
        if let Some(s3) = self.s3() {
            return s3.create(path, bytes, lock).await;
        }
        let (store, place) = self.place(path)?;
        match store.put_opts(&place, bytes.clone().into(), PutMode::Create.into()).await {
            Ok(made) => Ok(Some(StoredObject::new(path, made.version, bytes))),
            Err(object_store::Error::AlreadyExists { .. }) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    fn place(&self, path: &str) -> Result<(&dyn ObjectStore, Path)> {
        let (store, prefix): (&dyn ObjectStore, &str) = match &self.backend {
            Backend::Folder(folder) => (&folder.store, ""),
            Backend::S3(s3) => (&s3.store, &s3.prefix),
            Backend::Container(container) => (container.store.as_ref(), &container.prefix),
        };
        Ok((store, key(prefix, path)?))
    }
}

impl StoredObject {
    fn new(path: &str, version: Option<String>, bytes: &[u8]) -> StoredObject {
        StoredObject { path: path.to_owned(), version, length: bytes.len() as u64, written: now(), covered: false }
    }
}

/// Whether a path is one that an archive can have. It needs no escaping anywhere, and cannot leave a folder.
pub fn is_plain(path: &str) -> bool {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    path.split('/').all(|name| !matches!(name, "" | "." | "..") && name.bytes().all(plain))
}

/// This machine's time.
pub fn now() -> Time {
    time_of(std::time::SystemTime::now())
}

fn time_of(time: impl Into<std::time::SystemTime>) -> Time {
    let since = time.into().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    Time(u64::try_from(since.as_micros()).unwrap_or(u64::MAX)).min(Time::MAX)
}

fn join(folder: &str, name: &str) -> String {
    if folder.is_empty() { name.to_owned() } else { format!("{folder}/{name}") }
}

fn key(prefix: &str, path: &str) -> Result<Path> {
    Path::parse(join(prefix, path)).map_err(StorageError::failed)
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> Result<T> + Send + 'static) -> Result<T> {
    tokio::task::spawn_blocking(work).await.map_err(StorageError::failed)?
}
