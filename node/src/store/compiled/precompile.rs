//! Compiling the policies of commands before they are decided: on the leader before it proposes a command, on every node when it appends the
//! Raft entry, and whatever is still missing before the entry enters the apply pipeline.

use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, Weak};
use std::time::Instant;

use assent_kernel::bundle::{CompiledBundle, runtime_hash};
use assent_kernel::command::{Command, CommandBody, policy_commands};
use assent_kernel::decide::{policy_tenant, precompile};
use assent_kernel::state::{Compiled, CompiledRuntime, Record, StateKey, StateRead};
use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;
use openraft::EntryPayload;
use tokio::sync::{Mutex as AsyncMutex, OwnedMutexGuard, OwnedSemaphorePermit, Semaphore};

use super::limits::{APPENDED_MAX, THREADS_MIN};
use super::{CompiledBundles, PolicyKey, Slot, lock};
use crate::store::Store;
use crate::store::generation::Generation;
use crate::store::replication::types::Entry;
use crate::support::runtime::cores;

/// Bounds concurrent compilations. Only a tenant's oldest command waits for a thread, and threads are given out in order, so tenants take turns.
pub(super) struct Scheduler {
    pub(super) threads: Arc<Semaphore>,
    turns: Mutex<HashMap<TenantId, Weak<AsyncMutex<()>>>>,
    appended: Arc<Semaphore>,
}

impl Default for Scheduler {
    fn default() -> Self {
        let [threads, appended] = [(cores() / 2).max(THREADS_MIN), APPENDED_MAX].map(Semaphore::new).map(Arc::new);
        Scheduler { threads, turns: Mutex::default(), appended }
    }
}

impl Scheduler {
    /// Waits until the tenant's earlier commands are done.
    pub(super) async fn turn(&self, tenant: &TenantId) -> OwnedMutexGuard<()> {
        let queue = {
            let mut turns = lock(&self.turns);
            turns.retain(|_, queue| queue.strong_count() > 0);
            let queue = turns.get(tenant).and_then(Weak::upgrade).unwrap_or_default();
            turns.insert(tenant.clone(), Arc::downgrade(&queue));
            queue
        };
        queue.lock_owned().await
    }

    async fn thread(&self) -> Option<OwnedSemaphorePermit> {
        self.threads.clone().acquire_owned().await.ok()
    }
}

/// Guard that keeps the policies of commands compiled. Hold it until the commands are applied.
pub(crate) struct Precompiled {
    _slots: Vec<Arc<Slot>>,
    /// The tenant's next policy command waits for this one, and is therefore compiled against the state that it leaves.
    _turn: Option<OwnedMutexGuard<()>>,
}

/// Committed state that holds on to each policy that is requested from it.
struct HoldingState<'a> {
    state: &'a Generation,
    slots: RefCell<Vec<Arc<Slot>>>,
}

impl HoldingState<'_> {
    fn precompile(state: &Generation, commands: &[Command], turn: Option<OwnedMutexGuard<()>>) -> Precompiled {
        let holding = HoldingState { state, slots: RefCell::default() };
        precompile(&holding, commands);
        Precompiled { _slots: holding.slots.into_inner(), _turn: turn }
    }

    fn hold(&self, key: PolicyKey) -> &Generation {
        self.slots.borrow_mut().push(self.state.bundles.slot(key));
        self.state
    }
}

impl StateRead for HoldingState<'_> {
    fn get(&self, key: &StateKey) -> Option<Arc<Record>> {
        self.state.get(key)
    }

    fn compiled(&self, hash: &Hash, source: &[u8]) -> Compiled {
        self.hold(PolicyKey::Bundle(*hash)).compiled(hash, source)
    }

    fn compiled_runtime(&self, source: &[u8], bundle: &CompiledBundle) -> CompiledRuntime {
        let hash = runtime_hash(source);
        self.hold(PolicyKey::Layer { bundle: bundle.hash(), source: hash }).bundles.layer(hash, source, bundle)
    }

    fn bundle(&self, hash: &Hash) -> Option<Arc<CompiledBundle>> {
        self.hold(PolicyKey::Bundle(*hash)).bundle(hash)
    }
}

/// Runs a compilation on a blocking thread. After a panic, apply compiles the policy again and the kernel refuses the command.
async fn on_thread(compile: impl FnOnce() -> Option<Precompiled> + Send + 'static) -> Option<Precompiled> {
    tokio::task::spawn_blocking(compile)
        .await
        .inspect_err(|error| tracing::error!(%error, "could not precompile a policy"))
        .ok()?
}

impl CompiledBundles {
    fn state(&self) -> Option<Arc<Generation>> {
        lock(&self.0.state).upgrade()
    }

    /// Compiles the policy of a command in its tenant's turn. Returns immediately if the command has none, or if its caller may not send it.
    pub(crate) async fn precompile(&self, command: &Command) -> Option<Precompiled> {
        let tenant = || policy_tenant(self.state()?.as_ref(), command);
        let turn = self.0.scheduler.turn(tenant()?).await;
        // The command may have been applied meanwhile.
        tenant()?;
        let thread = self.0.scheduler.thread().await?;
        let (bundles, command) = (self.clone(), command.clone());
        // The thread owns the turn and the permit, so a cancelled request frees neither early.
        on_thread(move || {
            let _thread = thread;
            Some(HoldingState::precompile(bundles.state()?.as_ref(), &[command], Some(turn)))
        })
        .await
    }

    /// Begins to compile the policies of an encoded batch, on other threads. Does not wait.
    pub fn compile_ahead(&self, batch: &[u8]) {
        for command in policy_commands(batch) {
            let Ok(waiting) = self.0.scheduler.appended.clone().try_acquire_owned() else { return };
            let bundles = self.clone();
            tokio::spawn(async move {
                let _waiting = waiting;
                match command.body {
                    // A cache outside a store can compile only offers.
                    CommandBody::OfferBundle(offer) if bundles.state().is_none() => {
                        drop(tokio::task::spawn_blocking(move || bundles.prepare(&offer.source)).await);
                    }
                    _ => drop(bundles.precompile(&command).await),
                }
            });
        }
    }
}

/// Makes sure that an entry's policies are compiled before it enters the apply pipeline.
#[derive(Default)]
pub(in crate::store) struct ApplyPrecompiler {
    /// Alive until the last entry with policy commands is written.
    unwritten: Weak<Precompiled>,
}

impl ApplyPrecompiler {
    /// Waits for the entry's policies, which on a follower may still be compiling. The caller holds the result until the entry is written.
    pub(in crate::store) async fn wait_for(&mut self, store: &Store, entry: &Entry) -> Option<Arc<Precompiled>> {
        let EntryPayload::Normal(batch) = &entry.payload else { return None };
        let commands = policy_commands(&batch.bytes);
        if commands.is_empty() {
            return None;
        }
        let (begun, view) = (Instant::now(), store.view());
        // An unwritten entry may have changed a policy, or registered a caller's credential.
        if self.unwritten.strong_count() > 0 || commands.iter().any(|it| policy_tenant(view.as_ref(), it).is_none()) {
            store.written().await;
        }
        // Every tenant waits for this entry, so it takes no turn.
        let held = Arc::new(on_thread(move || Some(HoldingState::precompile(&view, &commands, None))).await?);
        store.bundles.0.metrics.apply_wait_seconds.inc_by(begun.elapsed().as_secs_f64());
        self.unwritten = Arc::downgrade(&held);
        Some(held)
    }
}
