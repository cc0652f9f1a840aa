//! Compiling the policies of commands before they are decided: on the leader before it proposes a command, on every node when it appends the
//! Raft entry, and whatever is still missing before the entry enters the apply pipeline.

use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant};

use assent_kernel::bundle::{CompiledBundle, runtime_hash};
use assent_kernel::command::{Command, CommandBody, ControlCommand, RequestId, policy_commands};
use assent_kernel::decide::{check_offer, policy_tenant, precompile, prepare};
use assent_kernel::refusal::Refusal;
use assent_kernel::state::{Compiled, CompiledRuntime, Record, StateKey, StateRead};
use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;
use openraft::EntryPayload;
use tokio::sync::{Mutex as AsyncMutex, OwnedMutexGuard, OwnedSemaphorePermit, Semaphore, oneshot};

use super::limits::{APPENDED_BYTES_MAX, APPENDED_HOLD_MAX, APPENDED_MAX, THREADS_MIN, TURN_COMMANDS_MAX};
use super::{CompiledBundles, PolicyKey, Slot, lock};
use crate::store::Store;
use crate::store::generation::Generation;
use crate::store::replication::types::Entry;
use crate::support::runtime::{cores, run_blocking};

/// Bounds concurrent compilations. Only a tenant's oldest command waits for a thread, and threads are given out in order, so tenants take turns.
pub(super) struct Scheduler {
    pub(super) threads: Arc<Semaphore>,
    turns: Mutex<HashMap<TurnKey, Weak<AsyncMutex<()>>>>,
    appended: Arc<Semaphore>,
    appended_bytes: Arc<Semaphore>,
    /// Appended commands. Dropping a sender releases the command's policies.
    unapplied: Mutex<HashMap<RequestId, oneshot::Sender<()>>>,
}

/// The policy's tenant, and whether the caller is the system, whose commands must not wait behind the tenant's own.
type TurnKey = (TenantId, bool);

/// Too many commands wait for the same turn, or it is taken and the caller cannot wait.
#[derive(Debug)]
pub(crate) struct TurnQueueFull;

impl Default for Scheduler {
    fn default() -> Self {
        let permits = [(cores() / 2).max(THREADS_MIN), APPENDED_MAX, APPENDED_BYTES_MAX];
        let [threads, appended, appended_bytes] = permits.map(Semaphore::new).map(Arc::new);
        Scheduler { threads, turns: Mutex::default(), appended, appended_bytes, unapplied: Mutex::default() }
    }
}

impl Scheduler {
    /// Waits until the earlier commands with this key are done.
    pub(super) async fn turn(&self, tenant: &TenantId, is_system: bool) -> Result<OwnedMutexGuard<()>, TurnQueueFull> {
        let queue = self.queue(tenant, is_system)?;
        Ok(queue.lock_owned().await)
    }

    fn queue(&self, tenant: &TenantId, is_system: bool) -> Result<Arc<AsyncMutex<()>>, TurnQueueFull> {
        let (mut turns, key) = (lock(&self.turns), (tenant.clone(), is_system));
        turns.retain(|_, queue| queue.strong_count() > 0);
        let queue = turns.get(&key).and_then(Weak::upgrade).unwrap_or_default();
        if Arc::strong_count(&queue) > TURN_COMMANDS_MAX {
            return Err(TurnQueueFull);
        }
        turns.insert(key, Arc::downgrade(&queue));
        Ok(queue)
    }

    async fn thread(&self) -> Option<OwnedSemaphorePermit> {
        self.threads.clone().acquire_owned().await.ok()
    }
}

/// Guard that keeps the policies of commands compiled. Hold it until the commands are applied.
pub(crate) struct Precompiled {
    pub(super) slots: Vec<Arc<Slot>>,
    _turn: Option<Turn>,
}

/// The policies of a command, or the refusal of a new one that is too costly to compile.
type Compilation = Result<Precompiled, Refusal>;

/// The tenant's next policy command waits for this one, and is therefore compiled against the state that it leaves.
pub(super) struct Turn {
    pub(super) guard: Option<OwnedMutexGuard<()>>,
    /// How long the turn lasts after it is dropped.
    pub(super) pause: Duration,
}

impl Drop for Turn {
    fn drop(&mut self) {
        if !self.pause.is_zero()
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            let (guard, pause) = (self.guard.take(), self.pause);
            runtime.spawn(async move {
                tokio::time::sleep(pause).await;
                drop(guard);
            });
        }
    }
}

/// Committed state that holds on to each policy that is requested from it.
struct HoldingState<'a> {
    state: &'a Generation,
    slots: RefCell<Vec<Arc<Slot>>>,
}

impl HoldingState<'_> {
    fn precompile(state: &Generation, commands: &[Command]) -> Vec<Arc<Slot>> {
        let holding = HoldingState { state, slots: RefCell::default() };
        precompile(&holding, commands);
        holding.slots.into_inner()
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
async fn on_thread<T: Send + 'static>(compile: impl FnOnce() -> Option<T> + Send + 'static) -> Option<T> {
    tokio::task::spawn_blocking(compile)
        .await
        .inspect_err(|error| tracing::error!(%error, "could not precompile a policy"))
        .ok()?
}

impl CompiledBundles {
    fn state(&self) -> Option<Arc<Generation>> {
        lock(&self.0.state).upgrade()
    }

    /// Compiles the policy of a command in its tenant's turn. Compiles nothing if it has none or its caller may not send it.
    pub(crate) async fn precompile(&self, command: &Command) -> Result<Option<Compilation>, TurnQueueFull> {
        self.in_turn(command, true).await
    }

    /// Refuses an offer that [`Self::precompile`] has skipped, unless it is a repeat or within the limits. A refusal that made it skip
    /// the offer is final, because its cause may be gone when the offer is applied.
    pub(crate) fn check_skipped(&self, command: &Command) -> Result<(), Refusal> {
        let has_source = match &command.body {
            CommandBody::Control(control) => matches!(**control, ControlCommand::SetRuntimeRules { .. }),
            body => matches!(body, CommandBody::OfferBundle(_)),
        };
        let Some(state) = self.state().filter(|_| has_source) else { return Ok(()) };
        match prepare(state.as_ref(), command)? {
            Some(_) => Ok(()),
            None => run_blocking(|| check_offer(state.as_ref(), command)),
        }
    }

    /// Takes a tenant's turn without waiting, unless all these bundles are compiled. Hold it while reading the bundles of an earlier decision:
    /// they may have been evicted, and no quota bounds such reads.
    pub(crate) fn try_turn(
        &self,
        tenant: &TenantId,
        bundles: &[Option<Hash>],
    ) -> Result<Option<OwnedMutexGuard<()>>, TurnQueueFull> {
        let is_compiled =
            |hash: &Hash| self.existing(PolicyKey::Bundle(*hash)).is_some_and(|slot| slot.bundle.get().is_some());
        if bundles.iter().flatten().all(is_compiled) {
            return Ok(None);
        }
        self.0.scheduler.queue(tenant, false)?.try_lock_owned().map(Some).map_err(|_| TurnQueueFull)
    }

    /// A command that `is_new` is not in the log yet. It is checked, and a tenant's turn outlasts the result by the time that compiling took, so
    /// that slower followers keep up.
    async fn in_turn(&self, command: &Command, is_new: bool) -> Result<Option<Compilation>, TurnQueueFull> {
        let is_paced = is_new && !command.caller.tenant.is_system();
        let tenant = || policy_tenant(self.state()?.as_ref(), command);
        let Some(owner) = tenant() else { return Ok(None) };
        let guard = Some(self.0.scheduler.turn(owner, command.caller.tenant.is_system()).await?);
        // The command may have been applied meanwhile.
        if tenant().is_none() {
            return Ok(None);
        }
        let thread = self.0.scheduler.thread().await;
        let (bundles, command) = (self.clone(), command.clone());
        // The thread owns the turn and the permit, so a cancelled request frees neither early.
        let compile = move || {
            let (_thread, begun) = (thread, Instant::now());
            let state = bundles.state()?;
            let checked = if is_new { check_offer(state.as_ref(), &command) } else { Ok(()) };
            let slots = checked.map(|()| HoldingState::precompile(state.as_ref(), &[command]));
            let pause = if is_paced { begun.elapsed() } else { Duration::ZERO };
            let turn = Turn { guard, pause };
            Some(slots.map(|slots| Precompiled { slots, _turn: Some(turn) }))
        };
        Ok(on_thread(compile).await)
    }

    /// Begins to compile the policies of an encoded batch, on other threads, and holds them until it is applied. Does not wait.
    pub fn compile_ahead(&self, batch: &[u8]) {
        for command in policy_commands(batch) {
            let Ok(waiting) = self.0.scheduler.appended.clone().try_acquire_owned() else { return };
            let (sender, applied) = oneshot::channel();
            let mut unapplied = lock(&self.0.scheduler.unapplied);
            unapplied.retain(|_, sender| !sender.is_closed());
            unapplied.insert(command.request_id, sender);
            let holding = self.clone().hold_appended(command, waiting);
            tokio::spawn(async move {
                tokio::select! { _ = applied => {}, _ = holding => {} }
            });
        }
    }

    async fn hold_appended(self, command: Command, waiting: OwnedSemaphorePermit) -> Option<()> {
        // A cache outside a store can compile only offers.
        if self.state().is_none() {
            let CommandBody::OfferBundle(offer) = command.body else { return None };
            return tokio::task::spawn_blocking(move || self.prepare(&offer.source)).await.ok();
        }
        let Precompiled { slots, _turn: turn } = self.in_turn(&command, false).await.ok()??.ok()?;
        drop((turn, command, waiting));
        let bytes = slots.iter().map(|slot| slot.weight.load(Ordering::Relaxed)).sum::<usize>();
        let _room = self.0.scheduler.appended_bytes.try_acquire_many(u32::try_from(bytes).ok()?).ok()?;
        tokio::time::sleep(APPENDED_HOLD_MAX).await;
        None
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
        let mut commands = policy_commands(&batch.bytes);
        if commands.is_empty() {
            return None;
        }
        // Dropped last, when this function holds the policies itself.
        let _appended: Vec<_> = {
            let mut unapplied = lock(&store.bundles.0.scheduler.unapplied);
            commands.iter().filter_map(|command| unapplied.remove(&command.request_id)).collect()
        };
        // An unwritten entry may have changed a policy.
        let (begun, view, mut must_wait) = (Instant::now(), store.view(), self.unwritten.strong_count() > 0);
        // Any agent can send repeats and commands that its role forbids, so those must not delay the pipeline.
        commands.retain(|command| match prepare(view.as_ref(), command) {
            Ok(repeated) => repeated.is_none(),
            Err(refusal) => {
                must_wait |= is_curable(&refusal);
                is_curable(&refusal)
            }
        });
        if commands.is_empty() {
            return None;
        }
        if must_wait {
            store.written().await;
        }
        // Every tenant waits for this entry, so it takes no turn.
        let compile = move || Some(Precompiled { slots: HoldingState::precompile(&view, &commands), _turn: None });
        let held = Arc::new(on_thread(compile).await?);
        store.bundles.0.metrics.apply_wait_seconds.inc_by(begun.elapsed().as_secs_f64());
        self.unwritten = Arc::downgrade(&held);
        Some(held)
    }
}

/// Whether an unwritten entry may remove the cause of a refusal, for example by registering the caller's credential.
fn is_curable(refusal: &Refusal) -> bool {
    matches!(refusal, Refusal::NotCreated | Refusal::NeedsKernel { .. } | Refusal::CredentialNotValid)
}
