//! The active policies of a generation, which stay compiled whatever their size.

use std::collections::HashMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::ids::TenantId;

use super::{PolicyKey, Slot, lock};
use crate::store::db::DbError;
use crate::store::generation::Generation;
use crate::support::runtime::cores;

/// The slot of each active bundle, baseline and runtime layer, by the record that makes it active.
#[derive(Default)]
pub(in crate::store) struct ActivePolicies(Mutex<HashMap<StateKey, Arc<Slot>>>);

fn policy_of(record: &Record) -> Option<PolicyKey> {
    match record {
        Record::ActiveBundle(active) => Some(PolicyKey::Bundle(active.bundle)),
        Record::RuntimeRules(rules) => Some(PolicyKey::Layer { bundle: rules.bundle, source: rules.hash }),
        _ => None,
    }
}

impl Generation {
    /// Compiles every active bundle and runtime layer, on all cores, and keeps them compiled. Returns how many there are, counted per environment.
    pub fn compile_active(&self) -> Result<usize, DbError> {
        let mut found = Vec::new();
        let mut active = lock(&self.active.0);
        for kind in [StateKey::ActiveBundle, StateKey::RuntimeRules] {
            self.scan(&[kind(TenantId::system(), String::new()).number()], &mut |key, record| {
                if let Some(policy) = policy_of(record) {
                    active.insert(key.clone(), self.bundles.slot(policy));
                    found.push((key.clone(), policy));
                }
                true
            });
        }
        drop(active);
        let next = AtomicUsize::new(0);
        let compile = || {
            while let Some(policy) = found.get(next.fetch_add(1, Ordering::Relaxed)) {
                match policy {
                    (StateKey::RuntimeRules(tenant, environment), _) => drop(self.runtime(tenant, environment)),
                    (_, PolicyKey::Bundle(hash)) => drop(self.bundle(hash)),
                    _ => {}
                }
            }
        };
        std::thread::scope(|scope| {
            for _ in 1..cores().min(found.len()) {
                // If the system refuses a thread, the others do its work.
                drop(std::thread::Builder::new().name("compiler".to_owned()).spawn_scoped(scope, compile));
            }
            compile();
        });
        Ok(found.len())
    }

    /// Follows the activations and removals of a written batch.
    pub(in crate::store) fn track_policies(&self, changes: &[(StateKey, Option<Arc<Record>>)]) {
        for (key, record) in changes {
            match key {
                StateKey::ActiveBundle(..) | StateKey::RuntimeRules(..) => {
                    let slot = record.as_deref().and_then(policy_of).map(|policy| self.bundles.slot(policy));
                    let replaced = match slot {
                        Some(slot) => lock(&self.active.0).insert(key.clone(), slot),
                        None => lock(&self.active.0).remove(key),
                    };
                    // A rollback, and the details of recent decisions, need it again.
                    replaced.into_iter().for_each(|slot| self.bundles.keep_recent(slot));
                }
                StateKey::Bundle(hash) if record.is_none() => {
                    if let Some(slot) = self.bundles.existing(PolicyKey::Bundle(*hash)) {
                        slot.in_state.store(false, Ordering::Release);
                    }
                }
                _ => {}
            }
        }
    }
}
