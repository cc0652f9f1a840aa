//! The files in which `assent mcp` remembers each server from one start to the next.

pub mod activations;

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use assent_mcp::ToolDeclaration;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::connection::local_node::{FileLock, LocalNode, SERVERS, SERVERS_ELSEWHERE};
use crate::terminal::output::CliError;

/// The files of one server, in the local node's directory.
pub struct Files {
    /// The local node.
    pub node: LocalNode,
    stem: String,
}

impl Files {
    /// The files of a server whose calls the local node decides, or a configured ledger.
    pub fn of(is_local: bool, name: &str) -> Result<Files, CliError> {
        let directory = if is_local { SERVERS } else { SERVERS_ELSEWHERE };
        Ok(Files { node: LocalNode::of_user()?, stem: format!("{directory}/{}", name.replace('/', "-")) })
    }

    /// The file with this suffix.
    pub fn path(&self, suffix: &str) -> PathBuf {
        self.node.path(&format!("{}.{suffix}", self.stem))
    }

    /// Waits for the lock file with this suffix.
    pub async fn lock(&self, suffix: &str) -> Result<FileLock, CliError> {
        self.node.lock(&format!("{}.{suffix}", self.stem)).await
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
    pub fn read(files: &Files) -> Result<KnownServer, CliError> {
        read(&files.path("tools.json"))
    }

    /// Writes it.
    pub fn save(&self, files: &Files) -> Result<(), CliError> {
        save(&files.path("tools.json"), self)
    }
}

/// The tools that a wrapped server has listed so far.
pub fn known_tools(is_local: bool, name: &str) -> Result<BTreeMap<String, ToolDeclaration>, CliError> {
    Ok(KnownServer::read(&Files::of(is_local, name)?)?.tools)
}

/// Reads a JSON file that need not exist.
pub fn read<T: DeserializeOwned + Default>(path: &Path) -> Result<T, CliError> {
    match fs::read(path) {
        Ok(bytes) => serde_json::from_slice(&bytes)
            .map_err(|e| CliError::Failed(format!("{} is damaged ({e}); remove it to start over", path.display()))),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(T::default()),
        Err(error) => Err(CliError::Failed(format!("cannot read {}: {error}", path.display()))),
    }
}

/// Writes a JSON file.
pub fn save(path: &Path, value: &impl Serialize) -> Result<(), CliError> {
    replace(path, &serde_json::to_string_pretty(value).map_err(|e| CliError::Failed(e.to_string()))?)
}

/// Replaces a file; a crash leaves the old or the new content.
pub fn replace(path: &Path, text: &str) -> Result<(), CliError> {
    let draft = path.with_extension("new");
    let written = fs::write(&draft, text).and_then(|()| fs::rename(&draft, path));
    written.map_err(|e| CliError::Failed(format!("cannot write {}: {e}", path.display())))
}
