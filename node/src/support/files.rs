//! Small files that must survive a crash whole: written beside their place, synced, renamed, and the folder synced.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use assent_platform::files::{self as atomic, AtomicFile};
use rustix::io::Errno;
use rustix::process;
use zeroize::Zeroizing;

use crate::support::random;
use crate::support::runtime::run_blocking;

/// The end of the label of every private key in PEM.
const PEM_KEY: &[u8] = b"PRIVATE KEY-----";

/// Replaces `path` with `bytes`; `mode` are the permission bits.
///
/// A crash before the rename leaves the old file (and a `.tmp` beside it, replaced next time); after it, the new one. The folder is
/// synced last, so that the rename itself cannot be lost after this returns.
pub fn write_durably(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    run_blocking(|| {
        let mut file = AtomicFile::with_temporary(path, path.with_extension("tmp"), mode)?.strict();
        file.write_all(bytes)?;
        file.commit()
    })
}

/// Creates `path` with secret `bytes` that only its owner may read. An existing file is never replaced: the error is `AlreadyExists`.
///
/// A crash leaves the whole file or none, and possibly a `.tmp` file in the same directory.
pub fn create_secret(path: &Path, bytes: &[u8]) -> io::Result<()> {
    run_blocking(|| {
        let mut file = AtomicFile::new(path, atomic::PRIVATE)?.strict();
        file.write_all(bytes)?;
        file.commit_new()
    })
}

/// Whether `path` is a file with a key or a token: 64 hexadecimal characters, a wrapped key, or a private key in PEM. An unreadable file counts as one.
pub fn is_key_file(path: &Path) -> bool {
    let is_key = |bytes: Zeroizing<Vec<u8>>| {
        let line = bytes.trim_ascii();
        (line.len() == 64 && line.iter().all(u8::is_ascii_hexdigit))
            || assent_kms::KeyFile::parse(&bytes).is_ok()
            || line.windows(PEM_KEY.len()).any(|window| window == PEM_KEY)
    };
    path.is_file() && fs::read(path).map(Zeroizing::new).map_or(true, is_key)
}

/// Makes a rename, creation or removal in the folder that holds `path` durable.
pub fn sync_folder_of(path: &Path) -> io::Result<()> {
    atomic::sync_parent_strictly(path)
}

/// Keeps a folder for this process for as long as the file lives; a second process gets an error. The system gives it up with the process, however
/// that ends.
pub fn keep_to_oneself(folder: &Path) -> io::Result<File> {
    let file = OpenOptions::new().write(true).create(true).truncate(false).mode(0o600).open(folder.join("lock"))?;
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => {
            let message = format!(
                "another assentd is using the directory {}, or a program with an embedded ledger; stop it first",
                folder.display()
            );
            Err(io::Error::new(io::ErrorKind::ResourceBusy, message))
        }
        // Some network file systems have no locks; RocksDB's own stays.
        Ok(()) | Err(TryLockError::Error(_)) => Ok(file),
    }
}

/// Whether a write failed for want of something that comes back: room on the disk, or a file handle. Nothing was acknowledged of such a
/// write, and the same one may succeed later; this is never asked about an fsync.
pub fn is_passing(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
        || matches!(Errno::from_io_error(error), Some(Errno::MFILE | Errno::NFILE))
}

/// Whether this process belongs to a group.
fn is_own_group(group: u32) -> bool {
    let others = process::getgroups().unwrap_or_default();
    process::getegid().as_raw() == group || others.iter().any(|own| own.as_raw() == group)
}

/// Why a key file was not accepted.
#[derive(Debug, thiserror::Error)]
pub enum KeyFileError {
    /// It cannot be read.
    #[error("cannot read key file {path}: {source}")]
    Read {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// Others may read it.
    #[error("key file {path} is readable by others (mode {mode:o}); run: chmod 600 {path}")]
    Permissions {
        /// The file.
        path: PathBuf,
        /// Its permission bits.
        mode: u32,
    },
    /// It does not hold a key.
    #[error("key file {path} must contain one line of 64 lower-case hexadecimal characters")]
    Format {
        /// The file.
        path: PathBuf,
    },
}

/// Reads a file that only its owner may read, and at most a group of this process, which is how Kubernetes mounts secrets.
pub(crate) fn read_secret(path: &Path) -> Result<Zeroizing<Vec<u8>>, KeyFileError> {
    let wrap = |source| KeyFileError::Read { path: path.to_owned(), source };
    let found = fs::metadata(path).map_err(wrap)?;
    let mode = found.permissions().mode() & 0o777;
    let for_own_group = mode & 0o037 == 0 && is_own_group(found.gid());
    if mode & 0o077 != 0 && !for_own_group {
        return Err(KeyFileError::Permissions { path: path.to_owned(), mode });
    }
    fs::read(path).map(Zeroizing::new).map_err(wrap)
}

/// Reads a plain key from a secret file. `config::key_files` reads the keys that may be wrapped.
pub fn read_key(path: &Path) -> Result<Zeroizing<[u8; 32]>, KeyFileError> {
    str::from_utf8(&read_secret(path)?)
        .ok()
        .and_then(|text| assent_ledger::hash::hex32(text.trim_end_matches('\n')))
        .map(Zeroizing::new)
        .ok_or_else(|| KeyFileError::Format { path: path.to_owned() })
}

/// Writes 32 secret bytes to a new file that only its owner may read. An existing file is an error.
pub fn write_key(path: &Path, key: &[u8; 32]) -> io::Result<()> {
    let text = Zeroizing::new(format!("{}\n", hex::encode(key)));
    create_secret(path, text.as_bytes())
}

/// Generates a random key at `path` unless the file exists.
pub fn ensure_key(path: &Path) -> io::Result<()> {
    match write_key(path, &Zeroizing::new(random::bytes())) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        result => result,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_belongs_to_one_process() {
        let folder = tempfile::tempdir().unwrap();
        let first = keep_to_oneself(folder.path()).unwrap();
        let refused = keep_to_oneself(folder.path()).unwrap_err();
        assert!(refused.to_string().contains("another assentd is using the directory"), "{refused}");
        drop(first);
        keep_to_oneself(folder.path()).unwrap();
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn a_write_that_the_disk_holds_up_lets_other_tasks_go_on() {
        let folder = tempfile::tempdir().unwrap();
        let (path, pipe) = (folder.path().join("cosigned"), folder.path().join("cosigned.tmp"));
        // Opening a pipe waits for its reader.
        assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
        let (tell, told) = std::sync::mpsc::channel();
        tokio::spawn(async move {
            tokio::spawn(async move { tell.send(()) });
            write_durably(&path, b"promise", 0o600)
        });
        let went_on = told.recv_timeout(std::time::Duration::from_secs(30));
        assert_eq!((fs::read(pipe).unwrap().as_slice(), went_on), (b"promise".as_slice(), Ok(())));
    }

    #[test]
    fn keys_round_trip_and_open_permissions_are_refused() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("x.key");
        write_key(&path, &[7; 32]).unwrap();
        assert_eq!(write_key(&path, &[8; 32]).unwrap_err().kind(), io::ErrorKind::AlreadyExists);
        ensure_key(&path).unwrap();
        assert_eq!(*read_key(&path).unwrap(), [7; 32]);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1, "no temporary file is left");
        fs::set_permissions(&path, fs::Permissions::from_mode(0o644)).unwrap();
        assert!(matches!(read_key(&path), Err(KeyFileError::Permissions { .. })));
    }
}
