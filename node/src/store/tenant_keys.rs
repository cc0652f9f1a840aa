//! Tenants' keys for recording. Only off-boarding replaces a tenant's key.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use assent_ledger::ids::TenantId;
use zeroize::Zeroizing;

use super::columns::Column;
use super::commit::{CommitError, inconsistent};
use super::generation::Generation;
use crate::config::storage_key::StorageKey;

/// Opened keys kept in memory.
const OPENED_MAX: usize = 16_384;

/// It lies apart from the map, which would leave copies behind when it grows.
type Key = Arc<Zeroizing<[u8; 32]>>;

/// The keys that a generation has read from its database.
#[derive(Default)]
pub(super) struct OpenedKeys(Mutex<HashMap<TenantId, Key>>);

impl OpenedKeys {
    /// Drops a key that a batch has replaced.
    pub(super) fn forget(&self, tenant: &TenantId) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).remove(tenant);
    }
}

/// The keys while a batch is being written.
pub(super) struct TenantKeyring<'a> {
    pub(super) generation: &'a Generation,
    pub(super) storage_key: &'a StorageKey,
    /// Those that the batch itself brings.
    pub(super) new: &'a [(TenantId, [u8; 32])],
}

impl TenantKeyring<'_> {
    pub(super) fn get(&self, tenant: &TenantId) -> Result<Key, CommitError> {
        if let Some((_, key)) = self.new.iter().rfind(|(name, _)| name == tenant) {
            return Ok(Arc::new(Zeroizing::new(*key)));
        }
        let mut opened = self.generation.tenant_keys.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(key) = opened.get(tenant) {
            return Ok(key.clone());
        }
        let wrapped = self.generation.db.get(Column::TenantKeys, tenant.as_str().as_bytes())?;
        let wrapped = wrapped.ok_or_else(|| CommitError::Inconsistent(format!("tenant {tenant} has no key")))?;
        let key = Arc::new(self.storage_key.unwrap(tenant, &wrapped).map_err(inconsistent)?);
        if opened.len() >= OPENED_MAX {
            opened.clear();
        }
        opened.insert(tenant.clone(), key.clone());
        Ok(key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::compiled::CompiledBundles;
    use crate::store::db::Db;

    #[test]
    fn each_tenant_gets_its_own_key_and_the_database_is_read_once_for_it() {
        let folder = tempfile::tempdir().unwrap();
        let db = Db::open(folder.path(), true).unwrap();
        let generation = Generation::new(String::new(), db, CompiledBundles::default());
        let storage_key = StorageKey::new(Zeroizing::new([9; 32]));
        let [one, two, new, unknown] = ["one", "two", "new", "unknown"].map(|name| TenantId::new(name).unwrap());
        let key_of = |tenant: &TenantId| {
            let keyring =
                TenantKeyring { generation: &generation, storage_key: &storage_key, new: &[(new.clone(), [3; 32])] };
            keyring.get(tenant).ok().map(|key| key[0])
        };
        let store = |value: &dyn Fn(&TenantId, u8) -> Vec<u8>| {
            let mut batch = generation.db.batch();
            for (tenant, byte) in [(&one, 1), (&two, 2)] {
                batch.put(Column::TenantKeys, tenant.as_str().as_bytes(), &value(tenant, byte)).unwrap();
            }
            batch.write().unwrap();
        };
        store(&|tenant, byte| storage_key.wrap(tenant, &[byte; 32]));
        assert_eq!([&one, &two, &new, &unknown].map(key_of), [Some(1), Some(2), Some(3), None]);
        store(&|_, _| b"not read again".to_vec());
        assert_eq!([&one, &two].map(key_of), [Some(1), Some(2)]);
    }
}
