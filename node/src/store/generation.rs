//! One generation of the database: the RocksDB, the cache in front of the kernel's state, and the reads on top. Installing a
//! snapshot begins a new generation.

use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};

use assent_kernel::bundle::{CompiledBundle, RuntimeRules, runtime_hash};
use assent_kernel::state::keys::{CredentialRecord, LedgerRecord, ProgressRecord, StorageCheckRecord, TenantRecord};
use assent_kernel::state::{Compiled, CompiledRuntime, Record, StateKey, StateRead, Visitor};
use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;
use assent_ledger::map::opaque_tenant_id;

use super::cache::RecordCache;
use super::columns::{Column, last_u64, prefix_range};
use super::compiled::{ActivePolicies, CompiledBundles};
use super::db::{Db, DbError};
use super::tenant_keys::OpenedKeys;
use super::usage::UsageTable;
use crate::support::runtime::run_blocking;

/// One generation.
pub struct Generation {
    /// Its name: the folder below `db/`.
    pub name: String,
    /// The database.
    pub db: Db,
    /// For readers; the decider has its own.
    cache: Mutex<RecordCache>,
    pub(super) bundles: CompiledBundles,
    pub(super) active: ActivePolicies,
    pub(super) tenant_keys: OpenedKeys,
    pub(super) usage: UsageTable,
}

impl Generation {
    /// Around an open database; what was compiled outlasts a generation.
    pub fn new(name: String, db: Db, bundles: CompiledBundles) -> Self {
        let (cache, active, tenant_keys) = Default::default();
        Generation { name, db, cache, bundles, active, tenant_keys, usage: UsageTable::default() }
    }

    fn cache(&self) -> std::sync::MutexGuard<'_, RecordCache> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes in what a batch changed, after it was written.
    pub fn remember(&self, changes: &[(StateKey, Option<Arc<Record>>)]) {
        self.track_policies(changes);
        let mut cache = self.cache();
        for (key, record) in changes.iter().filter(|(key, _)| is_cached(key)) {
            if cache.contains(key) {
                cache.age_if_full();
                cache.insert(key.clone(), record.clone());
            }
        }
    }

    /// A record as the database has it.
    pub(super) fn read(&self, key: &StateKey) -> Option<Arc<Record>> {
        readable(self.db.get(Column::State, &key.encode())).map(|bytes| decode(key, &bytes))
    }

    /// The outstanding decisions at these positions, as the database has them.
    pub(super) fn read_outstanding(&self, seqs: Range<u64>) -> impl Iterator<Item = (u64, Arc<Record>)> {
        let [from, to] = [seqs.start, seqs.end].map(|seq| StateKey::Outstanding(seq).encode());
        readable(self.db.range(Column::State, from..to)).map(|row| {
            let (key, bytes) = readable(row);
            let Some(seq) = last_u64(&key) else { stop("the key of an outstanding decision is malformed") };
            (seq, decode(&StateKey::Outstanding(seq), &bytes))
        })
    }

    /// A tenant's opaque id; the system tenant has one without a record.
    pub fn opaque_id(&self, tenant: &TenantId) -> Option<Hash> {
        if tenant.is_system() {
            return Some(opaque_tenant_id(&self.ledger()?.origin, &[0; 32], tenant));
        }
        self.tenant(tenant).map(|t| t.opaque)
    }

    /// Visits a prefix's records from the key `from` on.
    pub(super) fn scan_from(&self, from: Vec<u8>, prefix: &[u8], visit: &mut Visitor<'_>) {
        run_blocking(|| {
            readable(self.db.range(Column::State, from..prefix_range(prefix).end)).map(readable).all(|(key, value)| {
                let key =
                    StateKey::decode(&key).unwrap_or_else(|error| stop(&format!("a state key is malformed: {error}")));
                visit(&key, &decode(&key, &value))
            })
        });
    }
}

/// Requests and decisions are many, and each is looked up seldom: they are not worth the memory.
pub(super) const fn is_cached(key: &StateKey) -> bool {
    !matches!(key, StateKey::Request(..) | StateKey::Outstanding(_))
}

fn readable<T>(read: Result<T, DbError>) -> T {
    read.unwrap_or_else(|error| stop(&format!("state cannot be read: {error}")))
}

fn decode(key: &StateKey, bytes: &[u8]) -> Arc<Record> {
    match Record::decode(key, bytes) {
        Ok(record) => Arc::new(record),
        Err(error) => stop(&format!("state record {key:?} is malformed: {error}")),
    }
}

/// Ends the process: a replica that answered in any other way would decide differently from the rest.
fn stop(reason: &str) -> ! {
    tracing::error!(reason, "stopping: storage cannot be trusted");
    std::process::abort()
}

impl StateRead for Generation {
    fn get(&self, key: &StateKey) -> Option<Arc<Record>> {
        if !is_cached(key) {
            return self.read(key);
        }
        // The lock is held while the database is read: otherwise a reader could put back a record that a batch has just replaced, and
        // the next decision here would differ from the other replicas'.
        let mut cache = self.cache();
        if let Some(record) = cache.get(key) {
            return record;
        }
        let record = self.read(key);
        cache.age_if_full();
        cache.insert(key.clone(), record.clone());
        record
    }

    fn scan(&self, prefix: &[u8], visit: &mut Visitor<'_>) {
        self.scan_from(prefix.to_vec(), prefix, visit);
    }

    fn compiled(&self, hash: &Hash, source: &[u8]) -> Compiled {
        self.bundles.get(hash, source)
    }

    fn compiled_runtime(&self, source: &[u8], bundle: &CompiledBundle) -> CompiledRuntime {
        self.bundles.layer(runtime_hash(source), source, bundle)
    }

    fn bundle(&self, hash: &Hash) -> Option<Arc<CompiledBundle>> {
        if let Some(known) = self.bundles.in_state(hash) {
            return known.ok();
        }
        let record = self.read(&StateKey::Bundle(*hash))?;
        let Record::Bundle(offered) = record.as_ref() else { return None };
        self.bundles.get_in_state(hash, &offered.source).ok()
    }

    fn runtime(&self, tenant: &TenantId, environment: &str) -> Option<Arc<RuntimeRules>> {
        let record = self.get(&StateKey::RuntimeRules(tenant.clone(), environment.to_owned()))?;
        let Record::RuntimeRules(rules) = record.as_ref() else { return None };
        self.bundles.compiled_layer(rules.bundle, rules.hash).or_else(|| {
            let bundle = self.bundle(&rules.bundle)?;
            self.bundles.layer(rules.hash, &rules.source, &bundle).ok()
        })
    }
}

macro_rules! typed {
    ($(#[$doc:meta])* $name:ident($($arg:ident: $type:ty),*) -> $record:ident via $variant:ident, $key:expr) => {
        $(#[$doc])*
        pub fn $name(&self, $($arg: $type),*) -> Option<$record> {
            match self.get(&$key)?.as_ref() {
                Record::$variant(record) => Some(record.clone()),
                _ => None,
            }
        }
    };
}

impl Generation {
    typed!(
        /// The last trial of the archive's storage.
        storage_check() -> StorageCheckRecord via StorageCheck, StateKey::StorageCheck
    );
    typed!(
        /// The ledger's parameters; `None` before the genesis.
        ledger() -> LedgerRecord via Ledger, StateKey::Ledger
    );
    typed!(
        /// How far the ledger has come.
        progress() -> ProgressRecord via Progress, StateKey::Progress
    );
    typed!(
        /// A tenant.
        tenant(tenant: &TenantId) -> TenantRecord via Tenant, StateKey::Tenant(tenant.clone())
    );
    typed!(
        /// A credential, by the hash of its token.
        credential(token: &Hash) -> CredentialRecord via Credential, StateKey::Credential(*token)
    );
}
