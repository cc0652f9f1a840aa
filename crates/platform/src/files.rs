//! Atomic file writes: write a temporary file in the same directory, sync it, rename it, and sync the directory.
//!
//! A crash leaves the old content or the new, and possibly the temporary file. Every function blocks.
//!
//! A directory that cannot be synced at all is accepted: a drop directory that its users may not read, or one on a file system without
//! that operation. A caller that depends on durability uses [`AtomicFile::strict`], [`rename_strictly`] and [`sync_parent_strictly`].

use std::fs::{self, File, Metadata, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown};
use std::path::{Path, PathBuf};

use rustix::fs::OFlags;

/// The mode of a file that only its owner may read.
pub const PRIVATE: u32 = 0o600;
/// The mode of an ordinary file, which the umask narrows.
pub const ORDINARY: u32 = 0o666;
/// How much of a file's name its temporary name repeats. File systems allow 143 to 255 bytes in all.
const NAME_BYTES_MAX: usize = 120;

/// Creates or replaces a file. If `path` is a symbolic link, the link is replaced.
///
/// # Errors
/// The file cannot be written. It has its old content, unless only the directory's sync failed.
pub fn replace(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    let mut file = AtomicFile::new(path, mode)?;
    file.write_all(bytes)?;
    file.commit()
}

/// Creates a file, and never replaces one.
///
/// # Errors
/// `AlreadyExists`, or the file cannot be written.
pub fn create(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    let mut file = AtomicFile::new(path, mode)?;
    file.write_all(bytes)?;
    file.commit_new()
}

/// Renames a file or directory and makes the new name durable. The caller has synced the content.
///
/// # Errors
/// The rename or the sync failed.
pub fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    sync_parent(to)
}

/// Like [`rename`], but the directory must be synced.
///
/// # Errors
/// The rename or the sync failed.
pub fn rename_strictly(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    sync_parent_strictly(to)
}

/// Makes a rename, creation or removal in the directory that contains `path` durable, if that directory can be synced.
///
/// # Errors
/// Opening or syncing the directory failed for another reason.
pub fn sync_parent(path: &Path) -> io::Result<()> {
    sync_if_possible(File::open(parent(path)))
}

/// Like [`sync_parent`], without exceptions.
///
/// # Errors
/// The directory cannot be opened or synced.
pub fn sync_parent_strictly(path: &Path) -> io::Result<()> {
    File::open(parent(path))?.sync_all()
}

fn sync_if_possible(directory: io::Result<File>) -> io::Result<()> {
    match directory.map(|directory| directory.sync_all()) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => Ok(()),
        Ok(Err(error)) if matches!(error.kind(), ErrorKind::InvalidInput | ErrorKind::Unsupported) => Ok(()),
        result => result?,
    }
}

/// The name that a temporary file of [`AtomicFile::new`] was to get, shortened if it is long; `None` for any other file name.
pub fn intended_name(temporary: &str) -> Option<&str> {
    let (name, random) = temporary.strip_suffix(".tmp")?.rsplit_once('.')?;
    (random.len() == 16 && random.bytes().all(|byte| byte.is_ascii_hexdigit())).then_some(name)
}

fn parent(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// A file that gets its name when it is committed. Dropping it before that removes the temporary file. Writes are not buffered.
#[derive(Debug)]
pub struct AtomicFile {
    file: File,
    path: PathBuf,
    temporary: PathBuf,
    is_renamed: bool,
    sync_parent: fn(&Path) -> io::Result<()>,
}

impl AtomicFile {
    /// Starts a file under a random name, `NAME.RANDOM.tmp`, so that concurrent writers do not disturb each other. The name is
    /// visible, because what a crash leaves may be confidential.
    ///
    /// # Errors
    /// The temporary file cannot be created.
    pub fn new(path: &Path, mode: u32) -> io::Result<AtomicFile> {
        let random = getrandom::u64().map_err(|error| io::Error::other(error.to_string()))?;
        let mut name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        while name.len() > NAME_BYTES_MAX {
            name.pop();
        }
        let temporary = parent(path).join(format!("{name}.{random:016x}.tmp"));
        let file = OpenOptions::new().write(true).create_new(true).mode(mode).open(&temporary)?;
        Ok(AtomicFile { file, path: path.to_owned(), temporary, is_renamed: false, sync_parent })
    }

    /// Starts a file under a fixed name, replacing what a crash left there. It suits a single writer.
    ///
    /// # Errors
    /// The temporary file cannot be created, or is a symbolic link.
    pub fn with_temporary(path: &Path, temporary: PathBuf, mode: u32) -> io::Result<AtomicFile> {
        // A leftover is not reused: it would keep its mode, its owner and any reader that has it open.
        if temporary.symlink_metadata().is_ok_and(|leftover| leftover.is_file()) {
            fs::remove_file(&temporary)?;
        }
        let mut options = OpenOptions::new();
        options.write(true).create(true).truncate(true).mode(mode).custom_flags(OFlags::NOFOLLOW.bits().cast_signed());
        Ok(AtomicFile {
            file: options.open(&temporary)?,
            path: path.to_owned(),
            temporary,
            is_renamed: false,
            sync_parent,
        })
    }

    /// Makes the commit fail if the directory cannot be synced.
    #[must_use]
    pub fn strict(mut self) -> AtomicFile {
        self.sync_parent = sync_parent_strictly;
        self
    }

    /// The temporary file, for seeking or setting permissions.
    pub fn file(&mut self) -> &mut File {
        &mut self.file
    }

    /// Gives the file the owner and group of another.
    ///
    /// # Errors
    /// Only root can give a file away.
    pub fn copy_owner(&self, other: &Metadata) -> io::Result<()> {
        fchown(&self.file, Some(other.uid()), Some(other.gid()))
    }

    /// Gives the file its name durably, replacing any file of that name.
    ///
    /// # Errors
    /// A sync or the rename failed.
    pub fn commit(mut self) -> io::Result<()> {
        self.file.sync_all()?;
        self.rename()?;
        (self.sync_parent)(&self.path)
    }

    /// Gives the file its name without syncing: readers never see a part, but a power failure may lose or truncate the file.
    ///
    /// # Errors
    /// The rename failed.
    pub fn commit_unsynced(mut self) -> io::Result<()> {
        self.rename()
    }

    /// Gives the file its name durably, unless the name is taken.
    ///
    /// # Errors
    /// `AlreadyExists`, or a sync failed.
    pub fn commit_new(mut self) -> io::Result<()> {
        self.file.sync_all()?;
        // Unlike a rename, a link fails when the name is taken.
        match fs::hard_link(&self.temporary, &self.path) {
            Ok(()) => {}
            // Some file systems have no hard links.
            Err(_) if self.path.symlink_metadata().is_err() => self.rename()?,
            Err(_) => {
                let message = format!("{} already exists and will not be overwritten", self.path.display());
                return Err(io::Error::new(ErrorKind::AlreadyExists, message));
            }
        }
        let (path, sync_parent) = (std::mem::take(&mut self.path), self.sync_parent);
        drop(self);
        sync_parent(&path)
    }

    fn rename(&mut self) -> io::Result<()> {
        fs::rename(&self.temporary, &self.path)?;
        self.is_renamed = true;
        Ok(())
    }
}

impl Write for AtomicFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

impl Drop for AtomicFile {
    fn drop(&mut self) {
        if !self.is_renamed {
            let _ = fs::remove_file(&self.temporary);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_file_is_replaced_only_on_request_and_nothing_else_remains() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("a");
        create(&path, b"first", PRIVATE).unwrap();
        assert_eq!(create(&path, b"second", PRIVATE).unwrap_err().kind(), ErrorKind::AlreadyExists);
        AtomicFile::new(&path, PRIVATE).unwrap().write_all(b"abandoned").unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"first");
        replace(&path, b"third", PRIVATE).unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"third");
        assert_eq!(fs::metadata(&path).unwrap().mode() & 0o777, PRIVATE);
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_fixed_temporary_name_overwrites_a_leftover_but_follows_no_link() {
        let directory = tempfile::tempdir().unwrap();
        let (path, temporary) = (directory.path().join("a"), directory.path().join("a.tmp"));
        fs::write(&temporary, "left by a crash").unwrap();
        let mut file = AtomicFile::with_temporary(&path, temporary.clone(), ORDINARY).unwrap();
        file.write_all(b"new").unwrap();
        assert!(!path.exists());
        file.commit().unwrap();
        std::os::unix::fs::symlink(&path, &temporary).unwrap();
        assert!(AtomicFile::with_temporary(&path, temporary, ORDINARY).is_err());
        assert_eq!(fs::read(&path).unwrap(), b"new");
    }

    #[test]
    fn a_leftover_passes_on_neither_its_mode_nor_its_readers() {
        let directory = tempfile::tempdir().unwrap();
        let (path, temporary) = (directory.path().join("a"), directory.path().join("a.tmp"));
        fs::write(&temporary, "left by a crash").unwrap();
        fs::set_permissions(&temporary, fs::Permissions::from_mode(0o644)).unwrap();
        let reader = File::open(&temporary).unwrap();
        let mut file = AtomicFile::with_temporary(&path, temporary, PRIVATE).unwrap();
        file.write_all(b"confidential").unwrap();
        file.commit().unwrap();
        assert_eq!(fs::metadata(&path).unwrap().mode() & 0o777, PRIVATE);
        assert_eq!(io::read_to_string(reader).unwrap(), "left by a crash");
    }

    #[test]
    fn a_temporary_file_is_named_after_its_target_however_long_that_name_is() {
        let directory = tempfile::tempdir().unwrap();
        for (name, kept) in [("calls.json".to_owned(), "calls.json".to_owned()), ("é".repeat(127), "é".repeat(60))] {
            let file = AtomicFile::new(&directory.path().join(name), PRIVATE).unwrap();
            assert_eq!(intended_name(file.temporary.file_name().unwrap().to_str().unwrap()), Some(kept.as_str()));
        }
        assert_eq!(["a", "a.tmp", "a.notes.tmp", "a.0123456789abcdef"].map(intended_name), [None; 4]);
    }

    #[test]
    fn only_a_directory_that_cannot_be_synced_at_all_is_tolerated() {
        assert!(sync_if_possible(Err(ErrorKind::PermissionDenied.into())).is_ok());
        assert!(sync_if_possible(Err(ErrorKind::NotFound.into())).is_err());
        // A pipe refuses a sync as such a file system does.
        let pipe = File::from(std::os::fd::OwnedFd::from(io::pipe().unwrap().1));
        assert!(pipe.sync_all().is_err());
        #[cfg(target_os = "linux")]
        assert!(sync_if_possible(Ok(pipe)).is_ok());
    }
}
