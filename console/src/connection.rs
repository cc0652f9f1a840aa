//! A client of the ledger that follows changes to its configuration file and to the files that it names.

use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use assent_sdk::Client;
use assent_sdk::settings::{FileVersion, ReloadingClient, Settings, SettingsError};

/// The source of a client. The file changes when, for example, the local node restarts on another port.
pub struct Connection {
    config: PathBuf,
    token_file: Option<PathBuf>,
    current: Mutex<(FileVersion, ReloadingClient)>,
}

impl Connection {
    /// Reads the files, which must be valid now. The configuration's own token is never used: it must not act for a visitor.
    pub fn new(config: &Path, token_file: Option<PathBuf>) -> Result<Connection, SettingsError> {
        let current = Mutex::new((FileVersion::of(config), read(config, token_file.clone())?));
        Ok(Connection { config: config.to_owned(), token_file, current })
    }

    /// The client for the current files, or the last valid one.
    pub fn client(&self) -> Client {
        let version = FileVersion::of(&self.config);
        let mut current = self.current.lock().unwrap_or_else(PoisonError::into_inner);
        if std::mem::replace(&mut current.0, version) != version
            && let Ok(client) = read(&self.config, self.token_file.clone())
        {
            current.1 = client;
        }
        current.1.client()
    }
}

fn read(config: &Path, token_file: Option<PathBuf>) -> Result<ReloadingClient, SettingsError> {
    ReloadingClient::new(Settings { token_file, tenant: None, ..Settings::read(config)? })
}
