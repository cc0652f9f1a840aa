//! A directory as storage: each file is synced, then linked to its name if that is free. Only its file system can keep others from changing it.

use std::path::{Path, PathBuf};
use std::{fs, io};

use futures::stream::{self, BoxStream, StreamExt};
use object_store::local::LocalFileSystem;

use crate::{Location, Result, StoredObject, blocking, is_plain, join, time_of};

/// No object lies deeper; a loop of links would.
const DEPTH_MAX: usize = 8;

pub struct Folder {
    pub store: LocalFileSystem,
    root: PathBuf,
}

impl Folder {
    pub fn open(directory: &Path) -> Result<Folder> {
        fs::create_dir_all(directory)?;
        let root = directory.canonicalize()?;
        Ok(Folder { store: LocalFileSystem::new_with_prefix(&root)?.with_fsync(true), root })
    }

    pub fn name(&self) -> String {
        Location::Folder(self.root.clone()).name()
    }

    /// Opens only the folders that the reader gets to, so that the end of a long archive costs one listing.
    pub fn list(&self, folder: &str, from: &str) -> BoxStream<'_, Result<StoredObject>> {
        let walk =
            Walk { root: self.root.clone(), first: Some((folder.to_owned(), from.to_owned())), left: Vec::new() };
        let next = |mut walk: Walk| blocking(move || Ok(walk.next_file()?.map(|file| (file, walk))));
        stream::try_unfold(walk, next).boxed()
    }

    pub async fn find(&self, path: &str) -> Result<Option<StoredObject>> {
        let (file, path) = (self.root.join(path), path.to_owned());
        blocking(move || Ok(metadata(&file)?.and_then(|found| stored(path, &found)))).await
    }

    /// A process that is killed in a put leaves `<object>#<number>`. Another node that is just putting the same object loses its file, and tries again.
    pub async fn sweep(&self, folder: &str) -> Result<()> {
        let folder = self.root.join(folder);
        blocking(move || Ok(remove_leftovers(&folder)?)).await
    }
}

struct Walk {
    root: PathBuf,
    /// The folder to begin with, and the first name in it.
    first: Option<(String, String)>,
    /// Paths to look at, the next one last.
    left: Vec<String>,
}

impl Walk {
    fn next_file(&mut self) -> io::Result<Option<StoredObject>> {
        if let Some((folder, from)) = self.first.take() {
            self.enter(&folder, &from)?;
        }
        while let Some(path) = self.left.pop() {
            let Some(found) = metadata(&self.root.join(&path))? else { continue };
            if found.is_dir() && path.split('/').count() < DEPTH_MAX {
                self.enter(&path, "")?;
            } else if let Some(file) = stored(path, &found) {
                return Ok(Some(file));
            }
        }
        Ok(None)
    }

    fn enter(&mut self, folder: &str, from: &str) -> io::Result<()> {
        let entries = match fs::read_dir(self.root.join(folder)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            entries => entries?,
        };
        let mut names = Vec::new();
        for entry in entries {
            names.extend(entry?.file_name().into_string().ok().filter(|name| name.as_str() >= from && is_plain(name)));
        }
        names.sort_unstable();
        self.left.extend(names.iter().rev().map(|name| join(folder, name)));
        Ok(())
    }
}

fn metadata(path: &Path) -> io::Result<Option<fs::Metadata>> {
    match fs::metadata(path) {
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => Ok(None),
        found => found.map(Some),
    }
}

/// Only a file is an object: a pipe would hold its reader for ever.
fn stored(path: String, found: &fs::Metadata) -> Option<StoredObject> {
    let written = found.modified().map(time_of).unwrap_or_default();
    found.is_file().then(|| StoredObject { path, length: found.len(), written, ..StoredObject::default() })
}

fn remove_leftovers(folder: &Path) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            remove_leftovers(&entry.path())?;
        } else if entry.file_name().to_string_lossy().contains('#') {
            match fs::remove_file(entry.path()) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
        }
    }
    Ok(())
}
