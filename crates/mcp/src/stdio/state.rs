//! The files in which the proxy remembers each server from one start to the next.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions, TryLockError};
use std::io::ErrorKind;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use assent_ledger::hash::Hash;
use assent_platform::files;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::error::{ProxyError, cannot};
use crate::ToolDeclaration;

/// The directory of the wrapped servers, in the data directory.
const SERVERS: &str = "mcp";
/// Its subdirectory for servers whose calls a configured ledger decides.
const ELSEWHERE: &str = "elsewhere";
/// The file that changes with each activation of a policy.
const ACTIVATED: &str = "activated";
/// How often a lock is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The state of the wrapped servers, in the user's data directory.
#[derive(Debug, Clone)]
pub struct State {
    data_directory: Option<PathBuf>,
    /// Whether the local node decides the calls, and not a configured ledger.
    pub(super) is_local: bool,
}

impl State {
    /// The state of the local node's servers, or of a configured ledger's. Without a data directory, every access fails.
    pub const fn new(data_directory: Option<PathBuf>, is_local: bool) -> State {
        State { data_directory, is_local }
    }

    /// The servers' directory, which is created if necessary.
    pub(super) fn directory(&self) -> Result<PathBuf, ProxyError> {
        let data = self.data_directory.as_ref().ok_or(ProxyError::NoHome)?;
        fs::create_dir_all(data.join(SERVERS).join(ELSEWHERE))
            .and_then(|()| fs::set_permissions(data, Permissions::from_mode(0o700)))
            .map_err(cannot("use the directory", data))?;
        Ok(data.join(SERVERS))
    }

    pub(super) fn files(&self, name: &str) -> Result<ServerFiles, ProxyError> {
        let directory = self.directory()?.join(if self.is_local { "" } else { ELSEWHERE });
        Ok(ServerFiles { directory, stem: name.replace('/', "-") })
    }

    /// The tools that a wrapped server has listed so far.
    ///
    /// # Errors
    /// The server's file cannot be read.
    pub fn known_tools(&self, name: &str) -> Result<BTreeMap<String, ToolDeclaration>, ProxyError> {
        Ok(KnownServer::read(&self.files(name)?)?.tools)
    }

    /// Notes an activation. Servers poll this file and not the local node, which could then never become idle.
    pub fn note_activation(&self, hash: &Hash, seq: u64) {
        self.note(ACTIVATED, &format!("{hash} {seq}\n"));
    }

    /// A value that changes with each activation.
    pub(super) fn last_activation(&self) -> Option<String> {
        self.noted(ACTIVATED)
    }

    /// Notes which file a policy came from, so that a later edit of the file can be pointed out.
    pub fn note_source(&self, hash: &Hash, source: &Path) {
        if let Ok(source) = std::path::absolute(source) {
            self.note(&format!("{hash}.source"), &source.to_string_lossy());
        }
    }

    /// The file that the policy with this hexadecimal hash came from.
    pub(super) fn source_of(&self, hash: &str) -> Option<PathBuf> {
        self.noted(&format!("{hash}.source")).map(PathBuf::from)
    }

    /// Notes only trigger messages, so a failed write is ignored.
    fn note(&self, name: &str, text: &str) {
        let _ = self.directory().map(|directory| fs::write(directory.join(name), text));
    }

    fn noted(&self, name: &str) -> Option<String> {
        fs::read_to_string(self.data_directory.as_ref()?.join(SERVERS).join(name)).ok()
    }
}

/// The files of one server.
pub struct ServerFiles {
    directory: PathBuf,
    stem: String,
}

impl ServerFiles {
    /// The file with this suffix.
    pub fn path(&self, suffix: &str) -> PathBuf {
        self.directory.join(format!("{}.{suffix}", self.stem))
    }

    /// Waits for the lock file with this suffix. The lock lasts as long as the file is open.
    pub async fn lock(&self, suffix: &str) -> Result<File, ProxyError> {
        let path = self.path(suffix);
        let file = File::create(&path).map_err(cannot("lock", &path))?;
        loop {
            match file.try_lock() {
                Ok(()) => return Ok(file),
                Err(TryLockError::WouldBlock) => tokio::time::sleep(POLL_INTERVAL).await,
                Err(TryLockError::Error(error)) => return Err(cannot("lock", &path)(error)),
            }
        }
    }
}

/// A server's tools and generated policies.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct KnownServer {
    /// Hash of the generated policy that was activated last, hexadecimal.
    pub policy: String,
    /// Hash of the generated policy that was written last, hexadecimal.
    #[serde(default)]
    pub file: String,
    /// Its tools.
    pub tools: BTreeMap<String, ToolDeclaration>,
}

impl KnownServer {
    /// Reads it; nothing is known of a new server.
    pub fn read(files: &ServerFiles) -> Result<KnownServer, ProxyError> {
        read(&files.path("tools.json"))
    }

    /// Writes it.
    pub fn save(&self, files: &ServerFiles) -> Result<(), ProxyError> {
        save(&files.path("tools.json"), self)
    }
}

/// Reads a JSON file that need not exist.
pub fn read<T: DeserializeOwned + Default>(path: &Path) -> Result<T, ProxyError> {
    match fs::read(path) {
        Ok(bytes) => serde_json::from_slice(&bytes).map_err(|error| ProxyError::Damaged(path.to_owned(), error)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(T::default()),
        Err(error) => Err(cannot("read", path)(error)),
    }
}

/// Replaces a JSON file.
pub fn save(path: &Path, value: &impl Serialize) -> Result<(), ProxyError> {
    let json = serde_json::to_vec_pretty(value).map_err(Into::into);
    json.and_then(|json| files::replace(path, &json, files::ORDINARY)).map_err(cannot("write", path))
}
