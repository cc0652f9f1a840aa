//! Compiled bundles and runtime layers, kept apart from apply.
//!
//! A policy stays compiled while something holds its [`Slot`]: the generation in which it is active, a command in flight, or the queue of recent
//! policies. The first and the last are bounded in bytes. Compiling is a pure function, so nothing here can change a decision.

mod active;
mod limits;
mod precompile;
#[cfg(test)]
mod tests;

use std::cell::Cell;
use std::collections::{HashMap, VecDeque};
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, Weak};

use assent_kernel::bundle::{CompiledBundle, RuntimeRules, SharedPatterns, compile_runtime_sharing, compile_sharing};
use assent_kernel::rules::{Rules, version_in_force};
use assent_kernel::state::{Compiled, CompiledRuntime};
use assent_ledger::hash::Hash;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use super::View;
use super::generation::Generation;
use crate::support::runtime::run_blocking;
pub(super) use active::ActivePolicies;
pub(crate) use limits::TENANT_PINNED_BYTES_MAX;
use limits::{POLICY_OVERHEAD_BYTES, RECENT_BYTES_MAX, SOURCE_FACTOR};
pub(super) use precompile::ApplyPrecompiler;
pub(crate) use precompile::Precompiled;
use precompile::Scheduler;

thread_local! {
    /// How often this thread has needed a policy that was not compiled yet.
    static MISSES: Cell<u64> = const { Cell::new(0) };
}

/// The whole input of a compilation.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum PolicyKey {
    Bundle(Hash),
    Layer { bundle: Hash, source: Hash },
}

/// A policy that is compiled or about to be. Its key selects `bundle` or `layer`. A second caller waits for the first, and compiles nothing.
#[derive(Default)]
struct Slot {
    bundle: OnceLock<Compiled>,
    layer: OnceLock<CompiledRuntime>,
    /// Whether committed state was seen to hold the bundle. One that was only offered so far must be as unknown here as on a replica that has
    /// not seen the offer.
    in_state: AtomicBool,
    /// Bytes in memory at most, once it is compiled: shared patterns count in full.
    weight: AtomicUsize,
}

#[derive(Default)]
struct Slots {
    by_key: HashMap<PolicyKey, Weak<Slot>>,
    /// The number of keys at which those of freed policies are removed next.
    sweep_at: usize,
    /// The policies that were last compiled or deactivated, oldest first, with their weights.
    recent: VecDeque<(Arc<Slot>, usize)>,
    recent_bytes: usize,
}

#[derive(Default)]
struct Metrics {
    compilations: Counter,
    in_apply: Counter,
    apply_wait_seconds: Counter<f64, AtomicU64>,
    pattern_bytes: Gauge<u64, AtomicU64>,
}

/// A node's compiled policies; clones share them.
#[derive(Clone, Default)]
pub struct CompiledBundles(Arc<Shared>);

#[derive(Default)]
struct Shared {
    slots: Mutex<Slots>,
    patterns: SharedPatterns,
    /// The kernel version in force, which says how a source is read that is offered now.
    version: AtomicU32,
    /// The committed state, which has the bundles that appended commands refer to.
    state: Mutex<Weak<Generation>>,
    scheduler: Scheduler,
    metrics: Metrics,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl CompiledBundles {
    /// The bundle of this hash if it is compiled and committed state holds it; does not wait.
    pub fn in_state(&self, hash: &Hash) -> Option<Compiled> {
        let slot = self.existing(PolicyKey::Bundle(*hash))?;
        slot.in_state.load(Ordering::Acquire).then(|| slot.bundle.get().cloned()).flatten()
    }

    /// Takes note of the kernel version in force.
    pub fn set_version(&self, version: u32) {
        self.0.version.store(version, Ordering::Release);
    }

    /// Takes note of the committed state, and of its kernel version.
    pub(super) fn follow(&self, view: &View) {
        self.set_version(version_in_force(view.as_ref()));
        *lock(&self.0.state) = Arc::downgrade(view);
    }

    /// The compiled form of a source, which this hash names; compiles it if necessary.
    pub fn get(&self, hash: &Hash, source: &[u8]) -> Compiled {
        let slot = self.slot(PolicyKey::Bundle(*hash));
        let compile = || compile_sharing(hash, source, &self.0.patterns).map(Arc::new).map_err(Arc::new);
        self.fill(&slot, &slot.bundle, compile, |compiled| {
            weight(source, compiled.as_ref().map_or(0, |bundle| bundle.pattern_bytes() + bundle.rego_bytes()))
        })
    }

    /// Compiles a source that may be offered, on this thread.
    pub fn prepare(&self, source: &[u8]) {
        let meaning = Rules::of(self.0.version.load(Ordering::Acquire)).meaning;
        // What is wrong with it is for the kernel to say.
        let _ = self.get(&meaning.hash(source), source);
    }

    /// As [`CompiledBundles::get`], for a source that was read from committed state.
    pub fn get_in_state(&self, hash: &Hash, source: &[u8]) -> Compiled {
        let slot = self.slot(PolicyKey::Bundle(*hash));
        slot.in_state.store(true, Ordering::Release);
        self.get(hash, source)
    }

    /// The runtime layer whose source has this hash, for this bundle; compiles it if necessary.
    pub(super) fn layer(&self, hash: Hash, source: &[u8], bundle: &CompiledBundle) -> CompiledRuntime {
        let slot = self.slot(PolicyKey::Layer { bundle: bundle.hash(), source: hash });
        let compile = || compile_runtime_sharing(source, bundle, &self.0.patterns).map(Arc::new).map_err(Arc::new);
        self.fill(&slot, &slot.layer, compile, |compiled| {
            weight(source, compiled.as_ref().map_or(0, |layer| layer.pattern_bytes()))
        })
    }

    /// The same if it is compiled, which needs neither the source nor the bundle.
    pub(super) fn compiled_layer(&self, bundle: Hash, source: Hash) -> Option<Arc<RuntimeRules>> {
        self.existing(PolicyKey::Layer { bundle, source })?.layer.get()?.clone().ok()
    }

    /// Runs the serial stage, and counts each policy that it has to compile or wait for.
    pub(super) fn count_in_apply<T>(&self, decide: impl FnOnce() -> T) -> T {
        let before = MISSES.get();
        let decided = decide();
        self.0.metrics.in_apply.inc_by(MISSES.get() - before);
        decided
    }

    /// How many bundles and runtime layers this process has compiled.
    pub fn compilations(&self) -> u64 {
        self.0.metrics.compilations.get()
    }

    /// How often a decision in apply needed a policy that was not compiled. It should stay 0.
    pub fn compilations_in_apply(&self) -> u64 {
        self.0.metrics.in_apply.get()
    }

    /// Bytes of memory that the patterns of all compiled policies take.
    pub fn pattern_bytes(&self) -> usize {
        self.0.patterns.bytes()
    }

    pub(crate) fn register_metrics(&self, r: &mut Registry) {
        let Metrics { compilations, in_apply, apply_wait_seconds, pattern_bytes } = &self.0.metrics;
        r.register("policy_compilations", "Bundles and runtime layers compiled", compilations.clone());
        r.register("apply_compilations", "Policies that a decision in apply found uncompiled", in_apply.clone());
        r.register("apply_policy_wait_seconds", "Time that apply waited for policies", apply_wait_seconds.clone());
        r.register("pattern_bytes", "Memory of the compiled patterns of all policies", pattern_bytes.clone());
    }

    /// Updates the gauges before a scrape.
    pub(crate) fn observe(&self) {
        self.0.metrics.pattern_bytes.set(self.pattern_bytes() as u64);
    }

    fn existing(&self, key: PolicyKey) -> Option<Arc<Slot>> {
        lock(&self.0.slots).by_key.get(&key)?.upgrade()
    }

    fn slot(&self, key: PolicyKey) -> Arc<Slot> {
        let mut slots = lock(&self.0.slots);
        if let Some(slot) = slots.by_key.get(&key).and_then(Weak::upgrade) {
            return slot;
        }
        if slots.by_key.len() >= slots.sweep_at {
            slots.by_key.retain(|_, slot| slot.strong_count() > 0);
            slots.sweep_at = 2 * slots.by_key.len();
        }
        let slot = Arc::default();
        slots.by_key.insert(key, Arc::downgrade(&slot));
        slot
    }

    /// The content of a slot's cell. No lock is held, so only callers that need the same policy wait.
    fn fill<T: Clone>(
        &self,
        slot: &Arc<Slot>,
        cell: &OnceLock<T>,
        compile: impl FnOnce() -> T,
        weigh: impl FnOnce(&T) -> usize,
    ) -> T {
        if let Some(known) = cell.get() {
            return known.clone();
        }
        MISSES.set(MISSES.get() + 1);
        let compile = || {
            let compiled = compile();
            self.0.metrics.compilations.inc();
            slot.weight.store(weigh(&compiled), Ordering::Relaxed);
            self.keep_recent(slot.clone());
            compiled
        };
        run_blocking(|| cell.get_or_init(compile).clone())
    }

    fn keep_recent(&self, slot: Arc<Slot>) {
        let weight = slot.weight.load(Ordering::Relaxed).max(POLICY_OVERHEAD_BYTES);
        // Declared first, so that these are freed after the lock is released.
        let mut evicted = Vec::new();
        let mut slots = lock(&self.0.slots);
        slots.recent.push_back((slot, weight));
        slots.recent_bytes += weight;
        while slots.recent_bytes > RECENT_BYTES_MAX
            && let Some((oldest, weight)) = slots.recent.pop_front()
        {
            slots.recent_bytes -= weight;
            evicted.push(oldest);
        }
    }
}

/// A few kilobytes of source can compile to many megabytes.
fn weight(source: &[u8], compiled: usize) -> usize {
    POLICY_OVERHEAD_BYTES + SOURCE_FACTOR * source.len() + compiled
}
