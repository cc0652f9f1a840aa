//! Writes a set of files so that an interruption leaves either none of them or a set that the next run completes.

use std::fs::{self, File};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use assent_platform::files::{rename, sync_parent};
use zeroize::Zeroizing;

use crate::files;
use crate::terminal::output::{CliError, cannot};

/// An incomplete set. No key in it was ever used, so it is discarded.
const UNFINISHED: &str = ".assent-init.unfinished";
/// A complete set, some of whose files may be in their places already.
const COMPLETE: &str = ".assent-init.complete";

/// A file to write, relative to the cluster's directory.
pub struct OutputFile {
    path: PathBuf,
    content: Zeroizing<Vec<u8>>,
    is_secret: bool,
}

impl OutputFile {
    pub fn public(path: impl Into<PathBuf>, content: impl AsRef<[u8]>) -> OutputFile {
        OutputFile { path: path.into(), content: Zeroizing::new(content.as_ref().to_vec()), is_secret: false }
    }

    pub fn secret(path: impl Into<PathBuf>, content: impl AsRef<[u8]>) -> OutputFile {
        OutputFile { is_secret: true, ..OutputFile::public(path, content) }
    }
}

/// The cluster's directory, locked against a concurrent run.
pub struct Workspace {
    root: PathBuf,
    _lock: File,
}

impl Workspace {
    /// Locks the directory, and finishes or discards what an interrupted run left.
    pub fn open(root: &Path) -> Result<Workspace, CliError> {
        let handle = File::open(root).map_err(cannot("open", root))?;
        // Some network file systems cannot lock a directory; that must not stop the only run.
        if matches!(handle.try_lock(), Err(fs::TryLockError::WouldBlock)) {
            return Err(CliError::Failed("another `assent cluster init` is running in this directory".to_owned()));
        }
        let (unfinished, complete) = (root.join(UNFINISHED), root.join(COMPLETE));
        if unfinished.exists() {
            fs::remove_dir_all(&unfinished).map_err(cannot("write", &unfinished))?;
        }
        if complete.exists() {
            move_into(&complete, root)?;
        }
        Ok(Workspace { root: root.to_owned(), _lock: handle })
    }

    /// Writes all files, or none if one of them exists.
    pub fn publish(&self, set: &[OutputFile]) -> Result<(), CliError> {
        let targets: Vec<PathBuf> = set.iter().map(|file| self.root.join(&file.path)).collect();
        files::refuse_existing(targets.iter().map(PathBuf::as_path))?;
        let (unfinished, complete) = (self.root.join(UNFINISHED), self.root.join(COMPLETE));
        for file in set {
            let path = unfinished.join(&file.path);
            let directory = path.parent().unwrap_or(&unfinished);
            let created = fs::DirBuilder::new().recursive(true).mode(0o700).create(directory);
            created.map_err(cannot("write", directory))?;
            let write = if file.is_secret { files::write_secret } else { files::write_public };
            write(&path, &file.content)?;
            let mut created = directory.ancestors().take_while(|parent| parent.starts_with(&unfinished));
            created.try_for_each(sync_parent).map_err(cannot("write", directory))?;
        }
        rename(&unfinished, &complete).map_err(cannot("write", &complete))?;
        move_into(&complete, &self.root)
    }
}

/// Moves a directory's content into another, merging directories and replacing no file.
fn move_into(from: &Path, to: &Path) -> Result<(), CliError> {
    let names = fs::read_dir(from).and_then(|entries| entries.map(|entry| Ok(entry?.file_name())).collect());
    let names: Vec<_> = names.map_err(cannot("read", from))?;
    for name in names {
        let (source, target) = (from.join(&name), to.join(&name));
        if source.is_dir() && target.is_dir() {
            move_into(&source, &target)?;
        } else if target.symlink_metadata().is_ok() {
            return Err(CliError::Failed(format!(
                "{} is in the way; move it and repeat the command",
                target.display()
            )));
        } else {
            rename(&source, &target).map_err(cannot("write", &target))?;
        }
    }
    fs::remove_dir(from).map_err(cannot("write", from))
}
