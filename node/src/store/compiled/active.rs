//! The active policies of a generation, which are pinned in memory within a budget.

use std::collections::{HashMap, HashSet};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use assent_kernel::command::{CommandBody, ControlCommand};
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::ids::TenantId;

use super::limits::{PINNED_BYTES_MAX, TENANT_PINNED_BYTES_MAX};
use super::{PolicyKey, Precompiled, Slot, lock};
use crate::store::db::DbError;
use crate::store::generation::Generation;
use crate::support::runtime::cores;

/// The pinned bundles, baselines and runtime layers.
#[derive(Default)]
pub(in crate::store) struct ActivePolicies(Mutex<Pins>);

#[derive(Default)]
pub(super) struct Pins {
    /// By the record that makes a policy active.
    by_record: HashMap<StateKey, PolicyKey>,
    policies: HashMap<PolicyKey, Pin>,
    /// The sum of the weights. A policy counts once, however many records name it.
    bytes: usize,
    /// The part of that which is not patterns.
    plain_bytes: usize,
}

struct Pin {
    slot: Arc<Slot>,
    bytes: usize,
    plain_bytes: usize,
    records: usize,
}

impl Pins {
    /// Pins the compiled policy of a record that has none pinned.
    pub(super) fn pin(&mut self, record: StateKey, policy: PolicyKey, slot: Arc<Slot>) {
        let bytes = slot.weight.load(Ordering::Relaxed);
        // One that is not compiled would grow outside the budget.
        if bytes == 0 || self.by_record.contains_key(&record) {
            return;
        }
        self.by_record.insert(record, policy);
        let bundle = slot.bundle.get().and_then(|it| it.as_ref().ok()).map(|bundle| bundle.pattern_bytes());
        let layer = slot.layer.get().and_then(|it| it.as_ref().ok()).map(|layer| layer.pattern_bytes());
        let plain_bytes = bytes.saturating_sub(bundle.or(layer).unwrap_or(0));
        let pin = self.policies.entry(policy).or_insert(Pin { slot, bytes, plain_bytes, records: 0 });
        if pin.records == 0 {
            self.bytes += bytes;
            self.plain_bytes += plain_bytes;
        }
        pin.records += 1;
    }

    /// Returns the record's policy if no other record pins it.
    fn unpin(&mut self, record: &StateKey) -> Option<Arc<Slot>> {
        let policy = self.by_record.remove(record)?;
        let pin = self.policies.get_mut(&policy)?;
        pin.records -= 1;
        if pin.records > 0 {
            return None;
        }
        self.bytes -= pin.bytes;
        self.plain_bytes -= pin.plain_bytes;
        self.policies.remove(&policy).map(|pin| pin.slot)
    }

    /// The weight of the distinct policies of some records, together with `added`.
    fn weight(&self, is_included: impl Fn(&StateKey) -> bool, added: &[Arc<Slot>]) -> usize {
        let records = self.by_record.iter().filter(|(record, _)| is_included(record));
        let slots = records.filter_map(|(_, policy)| Some(&self.policies.get(policy)?.slot)).chain(added);
        let weights: HashMap<_, _> =
            slots.map(|slot| (Arc::as_ptr(slot), slot.weight.load(Ordering::Relaxed))).collect();
        weights.values().sum()
    }

    /// Unpins the heaviest tenant's policies if the budget is exceeded. Baselines stay, because every tenant needs them.
    ///
    /// Weights overstate packed and shared patterns several times, so the measured memory of all patterns must confirm the excess.
    pub(super) fn shed(&mut self, pattern_bytes: impl FnOnce() -> usize) -> Option<TenantId> {
        if self.bytes <= PINNED_BYTES_MAX || self.plain_bytes + pattern_bytes() <= PINNED_BYTES_MAX {
            return None;
        }
        let mut totals = HashMap::<_, usize>::new();
        for (record, policy) in &self.by_record {
            if let (Some(tenant), Some(pin)) = (tenant_of(record), self.policies.get(policy)) {
                *totals.entry(tenant).or_default() += pin.bytes / pin.records;
            }
        }
        let tenant = totals.into_iter().filter(|(it, _)| !it.is_system()).max_by_key(|(_, bytes)| *bytes)?.0.clone();
        let records: Vec<_> = self.by_record.keys().filter(|it| tenant_of(it) == Some(&tenant)).cloned().collect();
        for record in &records {
            self.unpin(record);
        }
        Some(tenant)
    }
}

fn tenant_of(record: &StateKey) -> Option<&TenantId> {
    match record {
        StateKey::ActiveBundle(tenant, _) | StateKey::RuntimeRules(tenant, _) => Some(tenant),
        _ => None,
    }
}

/// The record in which a command makes a policy active.
fn record_of(body: &CommandBody) -> Option<StateKey> {
    if let CommandBody::ActivateBundle { tenant, environment, .. } = body {
        return Some(StateKey::ActiveBundle(tenant.clone(), environment.clone()));
    }
    let CommandBody::Control(control) = body else { return None };
    let ControlCommand::SetRuntimeRules { tenant, environment, .. } = &**control else { return None };
    Some(StateKey::RuntimeRules(tenant.clone(), environment.clone()))
}

fn policy_of(record: &Record) -> Option<PolicyKey> {
    match record {
        Record::ActiveBundle(active) => Some(PolicyKey::Bundle(active.bundle)),
        Record::RuntimeRules(rules) => Some(PolicyKey::Layer { bundle: rules.bundle, source: rules.hash }),
        _ => None,
    }
}

impl Generation {
    /// Compiles every active bundle and runtime layer, on all cores, and pins them. Skips the rest of a tenant that loses its pins. Returns how
    /// many are active, counted per environment.
    pub fn compile_active(&self) -> Result<usize, DbError> {
        let mut found = Vec::new();
        for kind in [StateKey::ActiveBundle, StateKey::RuntimeRules] {
            self.scan(&[kind(TenantId::system(), String::new()).number()], &mut |key, record| {
                if let Some(policy) = policy_of(record) {
                    found.push((key.clone(), policy));
                }
                true
            });
        }
        let (next, too_heavy) = (AtomicUsize::new(0), Mutex::new(HashSet::new()));
        let compile = || {
            while let Some((key, policy)) = found.get(next.fetch_add(1, Ordering::Relaxed)) {
                if tenant_of(key).is_some_and(|tenant| lock(&too_heavy).contains(tenant)) {
                    continue;
                }
                let slot = self.bundles.slot(*policy);
                match (key, policy) {
                    (StateKey::RuntimeRules(tenant, environment), _) => drop(self.runtime(tenant, environment)),
                    (_, PolicyKey::Bundle(hash)) => drop(self.bundle(hash)),
                    _ => {}
                }
                let unpinned = self.repin(key, Some((*policy, slot)));
                lock(&too_heavy).extend(unpinned);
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

    /// Whether a command would grow its tenant's active policies beyond one tenant's part of the budget.
    pub(crate) fn outgrows_share(&self, body: &CommandBody, policy: &Precompiled) -> bool {
        let Some(replaced) = record_of(body) else { return false };
        // An activation also reads the bundle that it replaces.
        let old = self.get(&replaced).as_deref().and_then(policy_of).and_then(|policy| self.bundles.existing(policy));
        let is_new = |slot: &&Arc<Slot>| !old.as_ref().is_some_and(|old| Arc::ptr_eq(old, slot));
        let added: Vec<_> = policy.slots.iter().filter(is_new).cloned().collect();
        let (pins, is_own) = (lock(&self.active.0), |record: &StateKey| tenant_of(record) == tenant_of(&replaced));
        let after = pins.weight(|record| is_own(record) && *record != replaced, &added);
        after > TENANT_PINNED_BYTES_MAX && after > pins.weight(is_own, &[])
    }

    /// Replaces a record's pin. Returns the tenant that loses its pins to the budget, if any.
    fn repin(&self, record: &StateKey, policy: Option<(PolicyKey, Arc<Slot>)>) -> Option<TenantId> {
        let mut pins = lock(&self.active.0);
        let replaced = pins.unpin(record);
        let unpinned = policy.and_then(|(policy, slot)| {
            pins.pin(record.clone(), policy, slot);
            pins.shed(|| self.bundles.pattern_bytes())
        });
        drop(pins);
        if let Some(tenant) = &unpinned {
            tracing::warn!(%tenant, "active policies exceed their memory budget; this tenant's are compiled on demand");
        }
        // A rollback, and the details of recent decisions, need a replaced policy again.
        replaced.into_iter().for_each(|slot| self.bundles.keep_recent(slot));
        unpinned
    }

    /// Follows the activations and removals of a written batch.
    pub(in crate::store) fn track_policies(&self, changes: &[(StateKey, Option<Arc<Record>>)]) {
        for (key, record) in changes {
            match key {
                StateKey::ActiveBundle(..) | StateKey::RuntimeRules(..) => {
                    let policy = record.as_deref().and_then(policy_of);
                    self.repin(key, policy.map(|policy| (policy, self.bundles.slot(policy))));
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
