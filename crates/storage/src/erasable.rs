//! A bucket from which deleted objects really disappear, for backups. Unlike in write-once storage, a name means its newest version.

use bytes::Bytes;
use futures::stream::{self, BoxStream, StreamExt, TryStreamExt};
use object_store::ObjectStoreExt;

use crate::{Backend, Bucket, Location, Storage, StorageError, StoredObject, join, time_of};

type Result<T> = std::result::Result<T, ErasableError>;

/// Why an erasable bucket cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ErasableError {
    /// The bucket has this feature, which keeps deleted objects.
    #[error("the bucket has {0}, so erased data could not be deleted from it; use a bucket without it")]
    Retains(&'static str),
    /// A request failed. This says nothing about the objects.
    #[error("{0}")]
    Request(String),
}

impl From<StorageError> for ErasableError {
    fn from(error: StorageError) -> Self {
        ErasableError::Request(match error {
            StorageError::Failed(cause) => cause,
            StorageError::Refused { status, code } => {
                format!("the storage returned {status} {code}{}", crate::error::advice(status, &code))
            }
            other => other.to_string(),
        })
    }
}

impl From<object_store::Error> for ErasableError {
    fn from(error: object_store::Error) -> Self {
        StorageError::from(error).into()
    }
}

/// A prefix in a bucket whose objects can be replaced and deleted. Paths are relative to it.
pub struct ErasableBucket(Storage);

impl ErasableBucket {
    /// Reads the environment, and sends no request.
    pub async fn open(bucket: &Bucket) -> Result<Self> {
        Ok(ErasableBucket(Storage::open(&Location::Bucket(bucket.clone())).await?))
    }

    /// Refuses a bucket that keeps objects after [`Self::delete`] and [`Self::purge`].
    pub async fn check_policy(&self) -> Result<()> {
        let feature = match &self.0.backend {
            Backend::Folder(_) => None,
            Backend::S3(s3) => s3.retaining_feature().await?,
            Backend::Container(container) => container.retaining_feature().await?,
        };
        feature.map_or(Ok(()), |feature| Err(ErasableError::Retains(feature)))
    }

    /// Writes or replaces an object atomically, in one request.
    pub async fn put(&self, path: &str, bytes: Bytes) -> Result<()> {
        let (store, key) = self.0.place(path)?;
        store.put(&key, bytes.into()).await?;
        Ok(())
    }

    /// Reads an object, but no more than `bytes_max` of it; `None` if it does not exist.
    pub async fn get(&self, path: &str, bytes_max: usize) -> Result<Option<Bytes>> {
        let (store, key) = self.0.place(path)?;
        let mut body = match store.get(&key).await {
            Err(object_store::Error::NotFound { .. }) => return Ok(None),
            found => found?.into_stream(),
        };
        let mut bytes = Vec::new();
        while bytes.len() < bytes_max
            && let Some(chunk) = body.try_next().await?
        {
            bytes.extend_from_slice(&chunk);
        }
        bytes.truncate(bytes_max);
        Ok(Some(bytes.into()))
    }

    /// The objects in a directory whose names sort after `after`, fetched page by page. Their paths are relative to the directory.
    pub fn list(&self, directory: &str, after: &str) -> Result<BoxStream<'static, Result<StoredObject>>> {
        let (store, key) = self.0.place(directory)?;
        let objects = match after {
            "" => store.list(Some(&key)),
            _ => store.list_with_offset(Some(&key), &key.clone().join(after)),
        };
        let root = join(key.as_ref(), "");
        let objects = objects.map_ok(move |found| StoredObject {
            path: found.location.as_ref().strip_prefix(&root).unwrap_or_default().to_owned(),
            length: found.size,
            written: time_of(found.last_modified),
            ..StoredObject::default()
        });
        Ok(objects.err_into().boxed())
    }

    /// The names of a directory's subdirectories.
    pub async fn directories(&self, directory: &str) -> Result<Vec<String>> {
        let (store, key) = self.0.place(directory)?;
        let found = store.list_with_delimiter(Some(&key)).await?.common_prefixes;
        Ok(found.iter().filter_map(|path| path.filename().map(str::to_owned)).collect())
    }

    /// Deletes objects, in bulk where the service can. A missing object is no error. A versioned bucket only hides them until [`Self::purge`].
    pub async fn delete(&self, paths: &[String]) -> Result<()> {
        let Some(first) = paths.first() else { return Ok(()) };
        let keys: Vec<_> = paths.iter().map(|path| Ok(self.0.place(path)?.1)).collect::<Result<_>>()?;
        let mut results = self.0.place(first)?.0.delete_stream(stream::iter(keys).map(Ok).boxed());
        while let Some(result) = results.next().await {
            match result {
                Ok(_) | Err(object_store::Error::NotFound { .. }) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }

    /// Permanently deletes the noncurrent versions and delete markers below a directory. `progress` is called after each page.
    pub async fn purge(&self, directory: &str, progress: &(dyn Fn() + Sync)) -> Result<()> {
        match self.0.s3() {
            Some(s3) => Ok(s3.purge(directory, progress).await?),
            // Other services are refused if they keep versions.
            None => self.check_policy().await,
        }
    }
}
