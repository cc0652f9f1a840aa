//! The storage of a backup: one interface to a directory or a bucket, which registers every operation in flight.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use assent_storage::{ErasableBucket, ErasableError, Location};
use bytes::Bytes;
use futures::TryStreamExt;

use super::BackupError;
use super::directory::Directory;
use super::limits::{BUCKET_DELETE_BATCH, OBJECT_BYTES_MAX};
use super::pending::{Operation, Pending};
use crate::support::runtime::run_blocking;

/// The metadata of a file.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Stat {
    /// Its length in bytes.
    pub length: u64,
    /// Its modification time, where the storage has one.
    pub modified: Option<SystemTime>,
}

/// The selection of a listing.
pub struct Query<T> {
    /// Parses a name; `None` skips the file.
    pub parse: fn(&str) -> Option<T>,
    /// Only names that sort after this one are listed.
    pub after: String,
    /// Whether metadata is needed, which costs a system call for each file of a directory.
    pub needs_stat: bool,
}

impl<T> Query<T> {
    /// All names that `parse` accepts.
    pub fn names(parse: fn(&str) -> Option<T>) -> Self {
        Query { parse, after: String::new(), needs_stat: false }
    }

    /// The parsed name, if it is selected.
    pub fn select(&self, name: &str) -> Option<T> {
        (self.parse)(name).filter(|_| name > self.after.as_str())
    }
}

#[derive(Clone)]
enum Backend {
    Directory(Arc<Directory>),
    Bucket(Arc<ErasableBucket>),
}

/// Open backup storage. Paths are relative to it, and clones share its connections.
#[derive(Clone)]
pub struct Medium {
    backend: Backend,
    name: String,
    pending: Pending,
}

impl Medium {
    /// Opens the storage. A missing directory is created; a bucket is not contacted yet.
    pub async fn open(location: &Location, pending: &Pending) -> Result<Self, BackupError> {
        let (name, backend) = match location {
            Location::Folder(path) => {
                let _operation = pending.begin(format!("opening {}", path.display()));
                let directory = Directory::open(path).await?;
                (directory.root().display().to_string(), Backend::Directory(Arc::new(directory)))
            }
            Location::Bucket(bucket) => {
                let bucket = ErasableBucket::open(bucket).await.map_err(|e| BackupError::Bucket(location.name(), e))?;
                (location.name(), Backend::Bucket(Arc::new(bucket)))
            }
        };
        Ok(Medium { backend, name, pending: pending.clone() })
    }

    /// A path as operators know it.
    pub fn display(&self, path: &str) -> String {
        if path.is_empty() { self.name.clone() } else { format!("{}/{path}", self.name) }
    }

    fn begin(&self, verb: &str, path: &str) -> Operation {
        self.pending.begin(format!("{verb} {}", self.display(path)))
    }

    fn failed(&self, path: &str, error: ErasableError) -> BackupError {
        BackupError::Bucket(self.display(path), error)
    }

    /// Refuses a bucket from which nothing can be erased.
    pub async fn check_policy(&self) -> Result<(), BackupError> {
        let Backend::Bucket(bucket) = &self.backend else { return Ok(()) };
        let _operation = self.begin("reading the settings of", "");
        bucket.check_policy().await.map_err(|error| self.failed("", error))
    }

    /// Writes a file. A crash leaves it whole or not at all.
    pub async fn put(&self, path: &str, bytes: Bytes) -> Result<(), BackupError> {
        let _operation = self.begin("writing", path);
        match &self.backend {
            Backend::Directory(directory) => directory.put(path, bytes).await,
            Backend::Bucket(bucket) => bucket.put(path, bytes).await.map_err(|error| self.failed(path, error)),
        }
    }

    /// Reads a file, if it exists.
    pub async fn get(&self, path: &str) -> Result<Option<Bytes>, BackupError> {
        let _operation = self.begin("reading", path);
        match &self.backend {
            Backend::Directory(directory) => directory.get(path).await,
            Backend::Bucket(bucket) => {
                bucket.get(path, OBJECT_BYTES_MAX).await.map_err(|error| self.failed(path, error))
            }
        }
    }

    /// The selected files of a directory, in order.
    pub async fn list<T: Ord + Send + 'static>(
        &self,
        path: &str,
        query: Query<T>,
    ) -> Result<Vec<(T, Stat)>, BackupError> {
        let operation = self.begin("listing", path);
        let mut found = match &self.backend {
            Backend::Directory(directory) => directory.list(path, query, operation).await?,
            Backend::Bucket(bucket) => {
                list_bucket(bucket, path, query, operation).await.map_err(|error| self.failed(path, error))?
            }
        };
        run_blocking(|| found.sort_by(|a, b| a.0.cmp(&b.0)));
        Ok(found)
    }

    /// The numbers that name subdirectories.
    pub async fn numbered(&self, path: &str) -> Result<BTreeSet<u32>, BackupError> {
        let Backend::Bucket(bucket) = &self.backend else {
            let found = self.list(path, Query::names(|name| name.parse::<u32>().ok())).await?;
            return Ok(found.into_iter().map(|(number, _)| number).collect());
        };
        let _operation = self.begin("listing", path);
        let names = bucket.directories(path).await.map_err(|error| self.failed(path, error))?;
        Ok(names.iter().filter_map(|name| name.parse().ok()).collect())
    }

    /// How many files one storage operation deletes.
    pub const fn delete_batch(&self) -> usize {
        match self.backend {
            Backend::Directory(_) => 1,
            Backend::Bucket(_) => BUCKET_DELETE_BATCH,
        }
    }

    /// Deletes files; a missing one is no error.
    pub async fn delete(&self, paths: &[String]) -> Result<(), BackupError> {
        let Some(first) = paths.first() else { return Ok(()) };
        let _operation = self.begin("deleting", first);
        match &self.backend {
            Backend::Directory(directory) => directory.delete(paths).await,
            Backend::Bucket(bucket) => bucket.delete(paths).await.map_err(|error| self.failed(first, error)),
        }
    }

    /// Deletes the files that interrupted writes left, for the names that `selects` accepts. A bucket has none.
    pub async fn delete_unfinished(&self, path: &str, selects: impl Fn(&str) -> bool) -> Result<(), BackupError> {
        if let Backend::Directory(_) = self.backend {
            // A file is written as `<name>#<number>` first.
            for (name, _) in self.list(path, Query::names(|name| name.contains('#').then(|| name.to_owned()))).await? {
                if name.split('#').next().is_some_and(&selects) {
                    self.delete(&[format!("{path}/{name}")]).await?;
                }
            }
        }
        Ok(())
    }

    /// Deletes the versions that a bucket keeps of deleted and replaced files below a path.
    pub async fn purge_versions(&self, path: &str) -> Result<(), BackupError> {
        let Backend::Bucket(bucket) = &self.backend else { return Ok(()) };
        let operation = self.begin("deleting old versions in", path);
        bucket.purge(path, &|| operation.advance()).await.map_err(|error| self.failed(path, error))
    }
}

async fn list_bucket<T>(
    bucket: &ErasableBucket,
    path: &str,
    query: Query<T>,
    operation: Operation,
) -> Result<Vec<(T, Stat)>, ErasableError> {
    let (mut objects, mut found) = (bucket.list(path, &query.after)?, Vec::new());
    while let Some(object) = objects.try_next().await? {
        operation.advance();
        let modified = SystemTime::UNIX_EPOCH.checked_add(Duration::from_micros(object.written.0));
        found.extend(query.select(&object.path).map(|name| (name, Stat { length: object.length, modified })));
    }
    Ok(found)
}
