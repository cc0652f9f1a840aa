//! A backup's files in a directory. Every operation runs off the runtime's threads, because a mount may hang.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use object_store::ObjectStoreExt;
use object_store::local::LocalFileSystem;
use object_store::path::Path as ObjectPath;

use super::BackupError;
use super::medium::{Query, Stat};
use super::pending::Operation;

/// An open backup directory. Paths are relative to it.
pub struct Directory {
    files: LocalFileSystem,
    root: PathBuf,
}

impl Directory {
    /// Opens the directory, and creates it if it is missing.
    pub async fn open(path: &Path) -> Result<Self, BackupError> {
        blocking(path.to_owned(), |path| {
            std::fs::create_dir_all(path).map_err(|error| match error.kind() {
                ErrorKind::AlreadyExists => ErrorKind::NotADirectory.into(),
                _ => error,
            })?;
            let root = path.canonicalize()?;
            Ok(Directory { files: LocalFileSystem::new_with_prefix(&root)?.with_fsync(true), root })
        })
        .await
    }

    /// Its canonical path.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// Writes a file atomically and durably.
    pub async fn put(&self, path: &str, bytes: Bytes) -> Result<(), BackupError> {
        self.files.put(&ObjectPath::from(path), bytes.into()).await?;
        Ok(())
    }

    /// Reads a file, if it exists.
    pub async fn get(&self, path: &str) -> Result<Option<Bytes>, BackupError> {
        match self.files.get(&ObjectPath::from(path)).await {
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            found => Ok(Some(found?.bytes().await?)),
        }
    }

    /// Lists a subdirectory, in no order.
    pub async fn list<T: Send + 'static>(
        &self,
        path: &str,
        query: Query<T>,
        operation: Operation,
    ) -> Result<Vec<(T, Stat)>, BackupError> {
        blocking(self.root.join(path), move |path| {
            let mut found = Vec::new();
            for entry in unless_missing(std::fs::read_dir(path))?.into_iter().flatten() {
                let entry = entry?;
                operation.advance();
                let Some(name) = entry.file_name().to_str().and_then(|name| query.select(name)) else { continue };
                if !query.needs_stat {
                    found.push((name, Stat::default()));
                } else if let Some(metadata) = unless_missing(entry.metadata())? {
                    found.push((name, Stat { length: metadata.len(), modified: metadata.modified().ok() }));
                }
            }
            Ok(found)
        })
        .await
    }

    /// Deletes files; a missing one is no error.
    pub async fn delete(&self, paths: &[String]) -> Result<(), BackupError> {
        for path in paths {
            blocking(self.root.join(path), |path| unless_missing(std::fs::remove_file(path))).await?;
        }
        Ok(())
    }
}

async fn blocking<T: Send + 'static>(
    path: PathBuf,
    work: impl FnOnce(&Path) -> io::Result<T> + Send + 'static,
) -> Result<T, BackupError> {
    let task = tokio::task::spawn_blocking(move || work(&path).map_err(|error| BackupError::Directory(path, error)));
    task.await.map_err(io::Error::other)?
}

fn unless_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}
