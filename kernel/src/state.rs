//! The kernel's state: typed keys, typed records, and the views through which decisions read and events write.

pub mod bounds;
mod by_kind;
pub mod keys;
mod memory;
mod overlay;
mod partition;
mod table;

use std::sync::Arc;

use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;

pub use memory::MemoryState;
pub use overlay::Overlay;
pub use partition::{PartitionSums, owner, partition_key};
pub use table::{Record, StateKey};

use crate::bundle::{BundleError, CompiledBundle, RuntimeRules, compile_named};

/// Changed records, by key; `None` removes.
pub type Changes = Vec<(StateKey, Option<Arc<Record>>)>;

/// A kind of key that consists of a tenant and a name, such as `StateKey::Run`.
pub type NamedKey = fn(TenantId, String) -> StateKey;

/// A compiled bundle, or all that is wrong with its source.
pub type Compiled = Result<Arc<CompiledBundle>, Arc<Vec<BundleError>>>;

/// A compiled runtime layer, or all that is wrong with its source.
pub type CompiledRuntime = Result<Arc<RuntimeRules>, Arc<Vec<BundleError>>>;

/// Receives the records of a scan, and returns whether it wants more.
pub type Visitor<'a> = dyn FnMut(&StateKey, &Arc<Record>) -> bool + 'a;

/// What a decision may read. Reading cannot fail here: a storage error ends the process in the shell, for a replica that
/// answered it in any other way would decide differently from the rest.
pub trait StateRead {
    /// The record under a key.
    fn get(&self, key: &StateKey) -> Option<Arc<Record>>;
    /// The record of a tenant under a name, which `parts` spell together. A decision asks for twenty of these and keeps none of their keys.
    fn named(&self, key: NamedKey, tenant: &TenantId, parts: &[&str]) -> Option<Arc<Record>> {
        self.get(&key(tenant.clone(), parts.concat()))
    }
    /// Visits the records whose encoded keys start with `prefix`, in the order of those bytes. It is slow, and only for rare commands.
    /// The default finds nothing, so a store must implement it before it activates kernel version 12 or off-boards a tenant.
    fn scan(&self, _prefix: &[u8], _visit: &mut Visitor<'_>) {}
    /// What compiling a source gives, which the state need not hold. `hash` names it with its meaning. Compiles; a store keeps what it compiled
    /// before the source came here, so that a decision does not wait for it.
    fn compiled(&self, hash: &Hash, source: &[u8]) -> Compiled {
        compile_named(hash, source).map(Arc::new).map_err(Arc::new)
    }
    /// The same for the source of a runtime layer, with the bundle that it is meant for.
    fn compiled_runtime(&self, source: &[u8], bundle: &CompiledBundle) -> CompiledRuntime {
        crate::bundle::compile_runtime(source, bundle).map(Arc::new).map_err(Arc::new)
    }
    /// The compiled form of the bundle whose source the state holds under this hash.
    fn bundle(&self, hash: &Hash) -> Option<Arc<CompiledBundle>>;
    /// The compiled runtime layer of an environment, if it has one. Compiles; a store that is asked often keeps what it compiled,
    /// by the record's bundle and hash.
    fn runtime(&self, tenant: &TenantId, environment: &str) -> Option<Arc<RuntimeRules>> {
        match self.get(&StateKey::RuntimeRules(tenant.clone(), environment.to_owned())).as_deref() {
            Some(Record::RuntimeRules(record)) => compile_runtime(self, record),
            _ => None,
        }
    }
    /// Whether a vote counts without any check. Only a simulation, which invents approvers, says so.
    fn assumes(&self, _vote: &keys::Vote) -> bool {
        false
    }
}

/// What an event may change.
pub trait StateWrite: StateRead {
    /// Sets the record under a key.
    fn put(&mut self, key: StateKey, record: Record);
    /// Removes the record under a key.
    fn delete(&mut self, key: StateKey);
    /// Forgets every request of a bucket, whose rows are too many to be named one by one.
    fn drop_requests(&mut self, bucket: u64);
    /// A new secret for a record that holds erasable text, so that a state digest cannot confirm a guess once the text is gone.
    ///
    /// No decision reads it, and only the record stores it. A replay therefore uses zeros.
    fn salt(&self, _key: &StateKey) -> Hash {
        Hash::default()
    }
}

/// Compiles a stored runtime layer with the bundle that it was accepted for: the same on every replica, whatever is active now.
fn compile_runtime(state: &(impl StateRead + ?Sized), record: &keys::RuntimeRulesRecord) -> Option<Arc<RuntimeRules>> {
    let bundle = state.bundle(&record.bundle)?;
    state.compiled_runtime(&record.source, &bundle).ok()
}

/// Compiles a stored source. It compiled when it was offered, so that `None` means that it is not there.
fn compile_stored(hash: &Hash, record: Option<Arc<Record>>) -> Option<Arc<CompiledBundle>> {
    let Some(Record::Bundle(bundle)) = record.as_deref() else { return None };
    compile_named(hash, &bundle.source).ok().map(Arc::new)
}

#[cfg(test)]
mod tests;
