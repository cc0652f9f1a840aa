//! The files in which sessions outlast the process, and through which replicas share them.
//!
//! A session's name and encryption key are derived from its browser's two secrets, which are stored nowhere else. `NAME.session` never changes,
//! and the session is open while that file exists, so no write can undo a sign-out. `NAME.login` has the tokens that a renewal replaces. Each file
//! is the expiry in microseconds (8 bytes, big-endian), a nonce, and JSON under XChaCha20-Poly1305.

use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, ErrorKind, Read};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::Instant;

use assent_ledger::hash::sha256;
use assent_ledger::ids::Time;
use assent_login::Secret;
use assent_platform::files::{self, PRIVATE};
use chacha20poly1305::aead::{Aead, Payload};
use chacha20poly1305::{KeyInit, XChaCha20Poly1305};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::task::spawn_blocking;
use zeroize::Zeroizing;

use crate::limits::{RENEWAL_POLL_INTERVAL, RENEWAL_WAIT};

/// The extension of the file that never changes.
pub const SESSION: &str = "session";
/// The extension of the file with a provider's sign-in.
pub const LOGIN: &str = "login";

/// The directory of stored sessions.
pub struct Vault {
    directory: PathBuf,
    /// The ledger's identity, so that a changed configuration does not send stored tokens to another ledger.
    ledger: String,
}

impl Vault {
    /// Creates the directory below `parent`.
    pub fn open(parent: &Path, ledger: String) -> io::Result<Vault> {
        let directory = parent.join("sessions");
        DirBuilder::new().recursive(true).mode(0o700).create(&directory)?;
        sweep(&directory)?;
        Ok(Vault { directory, ledger })
    }

    /// The key from which every replica derives the secrets of a sign-in attempt. It decrypts no session.
    pub fn attempt_key(&self, new: &Secret) -> io::Result<Secret> {
        let path = self.directory.join("attempts.key");
        match files::create(&path, &serde_json::to_vec(new)?, PRIVATE) {
            Err(error) if error.kind() != ErrorKind::AlreadyExists => Err(error),
            _ => serde_json::from_slice(&fs::read(path)?)
                .map_err(|_| io::Error::other("delete the damaged attempts.key")),
        }
    }

    /// The place of the session with these secrets.
    pub fn slot(&self, cookie: &str, key: &str) -> Slot {
        let parts = [&self.ledger, cookie, key].map(|part| sha256(&[part.as_bytes()]).0).concat();
        let derive = |purpose: &[u8]| sha256(&[purpose, &parts]);
        Slot { stem: self.directory.join(derive(b"name\n").to_string()), key: Zeroizing::new(derive(b"key\n").0) }
    }

    /// Deletes expired sessions in the background.
    pub fn sweep(&self) {
        let directory = self.directory.clone();
        spawn_blocking(move || sweep(&directory).map_err(|error| tracing::warn!(%error, "cannot delete old sessions")));
    }
}

fn sweep(directory: &Path) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let (path, mut expiry) = (entry?.path(), [0; 8]);
        if path.extension().is_some_and(|extension| extension == SESSION || extension == LOGIN)
            && File::open(&path).and_then(|mut file| file.read_exact(&mut expiry)).is_ok()
            && Time(u64::from_be_bytes(expiry)) <= assent_time::now()
        {
            unless_missing(fs::remove_file(path))?;
        }
    }
    Ok(())
}

fn unless_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

/// The files of one session.
pub struct Slot {
    stem: PathBuf,
    key: Zeroizing<[u8; 32]>,
}

impl Slot {
    fn cipher(&self) -> XChaCha20Poly1305 {
        XChaCha20Poly1305::new((&*self.key).into())
    }

    /// Writes a file durably.
    pub async fn write(&self, extension: &str, expires: Time, value: &impl Serialize) -> io::Result<()> {
        let (text, expiry, mut nonce) = (Zeroizing::new(serde_json::to_vec(value)?), expires.0.to_be_bytes(), [0; 24]);
        getrandom::fill(&mut nonce).map_err(|error| io::Error::other(error.to_string()))?;
        let sealed = self.cipher().encrypt(&nonce.into(), Payload { msg: &text, aad: extension.as_bytes() });
        let bytes =
            [&expiry[..], &nonce, &sealed.map_err(|_| io::Error::other("cannot encrypt the session"))?].concat();
        let path = self.stem.with_extension(extension);
        spawn_blocking(move || files::replace(&path, &bytes, PRIVATE)).await?
    }

    /// Reads a file; `None` if it is missing or damaged.
    pub async fn read<T: DeserializeOwned>(&self, extension: &str) -> io::Result<Option<T>> {
        let bytes = unless_missing(tokio::fs::read(self.stem.with_extension(extension)).await)?;
        Ok(bytes.and_then(|bytes| {
            let (nonce, msg) = bytes.get(8..)?.split_first_chunk::<24>()?;
            let text = self.cipher().decrypt(nonce.into(), Payload { msg, aad: extension.as_bytes() }).ok()?;
            serde_json::from_slice(&Zeroizing::new(text)).ok()
        }))
    }

    /// Opens instead of testing for existence, because NFS answers the latter from a cache.
    async fn open(&self) -> io::Result<File> {
        let path = self.stem.with_extension(SESSION);
        spawn_blocking(move || File::options().read(true).write(true).open(path)).await?
    }

    /// Whether no replica has ended the session.
    pub async fn exists(&self) -> io::Result<bool> {
        Ok(unless_missing(self.open().await)?.is_some())
    }

    /// Excludes other renewals: a provider ends the sign-in if a rotated refresh token is used twice.
    pub async fn lock(&self) -> io::Result<File> {
        let (file, started) = (self.open().await?, Instant::now());
        loop {
            match file.try_lock() {
                Err(TryLockError::WouldBlock) if started.elapsed() < RENEWAL_WAIT => {}
                result => return result.map(|()| file).map_err(io::Error::from),
            }
            tokio::time::sleep(RENEWAL_POLL_INTERVAL / 10).await;
        }
    }

    /// Ends the session durably, for every replica.
    pub async fn remove(&self) -> io::Result<()> {
        let stem = self.stem.clone();
        let remove = move || {
            let mut existed = false;
            for extension in [SESSION, LOGIN] {
                existed |= unless_missing(fs::remove_file(stem.with_extension(extension)))?.is_some();
            }
            // Anyone can send made-up secrets, which must cost no fsync.
            if existed { files::sync_parent(&stem) } else { Ok(()) }
        };
        spawn_blocking(remove).await?
    }
}
