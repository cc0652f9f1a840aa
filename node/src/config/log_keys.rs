//! The keys that sign for the log: today's, and those before it. What belongs to a size is signed by the key that the root key endorsed for that size,
//! so that a checkpoint looks the same before and after a rotation, and a span that was sealed before it can still be anchored.

use std::path::PathBuf;
use std::sync::Arc;

use assent_kernel::decide::recorded_keyring;
use assent_kernel::state::StateRead;
use assent_ledger::endorse::KeyringError;
use assent_ledger::ids::{Origin, TreeSize};
use assent_ledger::keys::{Role, SecretKey, log_key_name};

use crate::config::Keys;
use crate::config::key_files;
use crate::support::files::KeyFileError;

/// Every log key that this node has.
pub struct LogKeys {
    today: Arc<SecretKey>,
    earlier: Vec<Arc<SecretKey>>,
}

/// Why a node cannot sign for the log at a size.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LogKeyError {
    #[error(transparent)]
    Keyring(#[from] KeyringError),
    #[error("no log key is endorsed for size {0}; have the root key endorse one")]
    NoneEndorsed(TreeSize),
    #[error("a different log key is endorsed for size {0}; list its file in keys.log_earlier")]
    Missing(TreeSize),
}

impl LogKeys {
    /// Loads the files that a configuration names.
    pub fn load(keys: &Keys) -> Result<LogKeys, KeyFileError> {
        let load = |file: &PathBuf| Ok(Arc::new(SecretKey::from_seed(&*key_files::log_key(file)?)));
        Ok(LogKeys { today: load(&keys.log)?, earlier: keys.log_earlier.iter().map(load).collect::<Result<_, _>>()? })
    }

    /// Today's log key.
    pub(crate) fn current(&self) -> Arc<SecretKey> {
        self.today.clone()
    }

    /// The log key of a size, by the keyring that `state` records.
    pub(crate) fn at(
        &self,
        state: &impl StateRead,
        origin: &Origin,
        size: TreeSize,
    ) -> Result<Arc<SecretKey>, LogKeyError> {
        let Some(keyring) = recorded_keyring(state).transpose()? else { return Ok(self.current()) };
        let endorsed =
            keyring.key_at(Role::Log, &log_key_name(origin), size).map_err(|_| LogKeyError::NoneEndorsed(size))?;
        let own = core::iter::once(&self.today).chain(&self.earlier).find(|key| key.public() == *endorsed);
        own.cloned().ok_or(LogKeyError::Missing(size))
    }
}
