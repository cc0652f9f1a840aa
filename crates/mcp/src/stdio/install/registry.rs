//! The servers that `install` has seen, and their names. Two entries get one name only if they start the same server in the same way.

use std::collections::BTreeMap;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::document::{Document, Entry};
use super::error::InstallError;
use super::location;
use crate::stdio::program::{Program, digest};
use crate::stdio::state::{self, State};

/// The registry's file in the servers' directory.
const FILE: &str = "installed.json";

/// The remembered entries. Commands and variables hold secrets, so only salted digests of them are stored.
#[derive(Default, Serialize, Deserialize)]
pub struct Registry {
    salt: String,
    /// By [`Identity::place`].
    entries: BTreeMap<String, Record>,
}

/// An entry that is or was wrapped.
#[derive(Clone, Serialize, Deserialize)]
pub struct Record {
    /// The server's name.
    pub name: String,
    /// The wrapper's flags, up to `--`.
    pub flags: Vec<String>,
    /// [`Identity::server`] when the entry was last seen.
    server: String,
    /// Whether that differs from the time before.
    #[serde(skip)]
    pub has_changed: bool,
}

/// The digests that identify an entry.
pub struct Identity {
    /// Of its file, its key and its program. This survives a new token or argument.
    place: String,
    /// Of everything that its server is started with.
    server: String,
}

impl Registry {
    /// Reads it.
    pub fn read(state: &State) -> Result<Registry, InstallError> {
        let mut registry: Registry = state::read(&state.directory()?.join(FILE))?;
        if registry.salt.is_empty() {
            let mut salt = [0; 32];
            getrandom::fill(&mut salt).map_err(InstallError::Random)?;
            registry.salt = hex::encode(salt);
        }
        Ok(registry)
    }

    /// Writes it.
    pub fn save(&self, state: &State) -> Result<(), InstallError> {
        Ok(state::save(&state.directory()?.join(FILE), self)?)
    }

    /// The identity of an entry whose server has this command.
    pub fn identity(&self, path: &Path, document: &Document<'_>, entry: &Entry<'_>, command: &[String]) -> Identity {
        let file = path.canonicalize().unwrap_or_else(|_| path.to_owned());
        let origin = format!("{}\0{}", file.display(), entry.project.unwrap_or_default());
        let program = Program::of(command, Path::new("")).identity;
        let place = digest(&[self.salt.clone(), origin.clone(), entry.key.to_owned(), program]);
        // A project's servers run in its directory, where the same words may mean other files.
        let scope = if entry.project.is_none() && location::is_user_wide(path) { String::new() } else { origin };
        Identity {
            place,
            server: digest(&[self.salt.clone(), scope, digest(command), digest(&document.settings(entry))]),
        }
    }

    /// What is remembered of an entry.
    pub fn get(&self, identity: &Identity) -> Option<&Record> {
        self.entries.get(&identity.place)
    }

    /// Remembers an entry's name and flags.
    pub fn insert(&mut self, identity: &Identity, name: String, flags: Vec<String>) {
        let record = Record { name, flags, server: identity.server.clone(), has_changed: false };
        self.entries.insert(identity.place.clone(), record);
    }

    /// Notes how a remembered entry is started now.
    pub fn refresh(&mut self, identity: &Identity) {
        if let Some(record) = self.entries.get_mut(&identity.place).filter(|record| record.server != identity.server) {
            (record.server, record.has_changed) = (identity.server.clone(), true);
        }
    }

    /// Whether any entry has this name.
    pub fn knows(&self, name: &str) -> bool {
        self.entries.values().any(|record| record.name == name)
    }

    /// Whether an entry that starts a different server has this name.
    pub fn is_shared(&self, name: &str, identity: &Identity) -> bool {
        self.entries.values().any(|record| record.name == name && record.server != identity.server)
    }
}
