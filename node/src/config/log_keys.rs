//! The keys that sign for the log: today's, and those before it. What belongs to a size is signed by the key that the root key endorsed for that size,
//! so that a checkpoint looks the same before and after a rotation, and a span that was sealed before it can still be anchored.

use std::path::PathBuf;
use std::sync::Arc;

use assent_ledger::ids::TreeSize;
use assent_ledger::keys::{Role, SecretKey, log_key_name};

use crate::config::Keys;
use crate::config::key_files;
use crate::node::Node;
use crate::support::files::KeyFileError;

/// Every log key that this node has.
pub struct LogKeys {
    today: Arc<SecretKey>,
    earlier: Vec<Arc<SecretKey>>,
}

impl LogKeys {
    /// Loads the files that a configuration names.
    pub fn load(keys: &Keys) -> Result<LogKeys, KeyFileError> {
        let load = |file: &PathBuf| Ok(Arc::new(SecretKey::from_seed(&*key_files::log_key(file)?)));
        Ok(LogKeys { today: load(&keys.log)?, earlier: keys.log_earlier.iter().map(load).collect::<Result<_, _>>()? })
    }
}

impl Node {
    /// Today's log key.
    pub fn log_key(&self) -> Arc<SecretKey> {
        self.log_keys().today.clone()
    }

    /// The log key of a size.
    pub fn log_key_at(&self, size: TreeSize) -> Result<Arc<SecretKey>, String> {
        let keyring = match self.keyring() {
            Some(keyring) => keyring.map_err(|e| e.to_string())?,
            None => return Ok(self.log_key()),
        };
        let Ok(endorsed) = keyring.key_at(Role::Log, &log_key_name(self.origin()), size) else {
            return Err(format!("no log key is endorsed for size {size}; have the root key endorse one"));
        };
        let LogKeys { today, earlier } = self.log_keys();
        let own = core::iter::once(today).chain(earlier).find(|key| key.public() == *endorsed);
        own.cloned().ok_or_else(|| {
            format!("a different log key is endorsed for size {size}; list its file in keys.log_earlier")
        })
    }
}
