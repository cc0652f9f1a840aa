//! The pure replicated state machine: committed batches in; leaves, tree nodes, state changes and answers out.
//!
//! Applying has three stages: reading, deciding and recording. Only deciding waits for the state that the batch before it leaves. The others
//! may run a batch ahead and a batch behind, on other cores.

mod applied;
mod decider;
mod draft;
mod partitions;
mod place;
mod read;
mod record;
mod restore;

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};

use assent_ledger::chain::{Head, TenantHead};
use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::{Origin, Seq, TenantId, TreeSize};
use assent_ledger::map::{TenantMap, TenantMapLeaf};
use assent_ledger::tree::Frontier;
use assent_ledger::trie::StateTrie;

pub use applied::{
    AppliedBatch, AppliedEntry, CommandAnswer, HeadRecord, LogPosition, SealFacts, SealedPayload, decode_tenant_head,
    encode_tenant_head,
};
pub use decider::{DecidedBatch, Decider};
pub use read::ReadBatch;
pub use restore::RestoreError;

use crate::command::{Batch, Command};
use crate::decide::{self, Decision};
use crate::event::{Event, EventBody};
use crate::limits::FIRST_VERSION;
use crate::reason::ReasonCode;
use crate::refusal::Refusal;
use crate::rules::Version;
use crate::state::StateRead;
use decider::{BatchDecider, Chain};

/// One ledger's state machine. It holds what every command needs: heads, the tree's frontier, and the digests of the state. The
/// state's records are the caller's.
#[derive(Clone)]
pub struct Machine {
    origin: Origin,
    head: Head,
    frontier: Frontier,
    tenants: BTreeMap<TenantId, Tenant>,
    trie: StateTrie,
    /// The kernel in force, as the state says.
    version: u32,
    /// As the state says, too.
    in_order_from: Option<Seq>,
}

/// The end of a tenant's chain, and its name in the tenant map.
#[derive(Clone, Copy)]
struct Tenant {
    head: TenantHead,
    opaque: Hash,
}

impl Tenant {
    const fn chain(&self) -> Chain {
        Chain { count: self.head.count, opaque: self.opaque }
    }
}

impl Machine {
    /// The machine of a ledger without entries.
    pub fn new(origin: Origin) -> Self {
        let head = Head::genesis(&origin);
        let (tenants, trie) = (BTreeMap::new(), StateTrie::new());
        Machine { origin, head, frontier: Frontier::new(), tenants, trie, version: FIRST_VERSION, in_order_from: None }
    }

    /// The ledger.
    pub const fn origin(&self) -> &Origin {
        &self.origin
    }

    /// The end of the ledger.
    pub fn head(&self) -> HeadRecord {
        HeadRecord { head: self.head, frontier: self.frontier.clone() }
    }

    /// Number of entries.
    pub const fn size(&self) -> TreeSize {
        self.head.size
    }

    /// Root of the tree over all entries.
    pub fn root(&self) -> Hash {
        self.frontier.root()
    }

    /// The ends of the tenants' chains, by tenant.
    pub fn tenant_heads(&self) -> impl Iterator<Item = (&TenantId, &TenantHead)> {
        self.tenants.iter().map(|(name, tenant)| (name, &tenant.head))
    }

    /// The tenant map as it stands: what the next seal commits to, before its own leaf.
    pub fn tenant_map(&self) -> TenantMap {
        let mut map = TenantMap::new();
        for tenant in self.tenants.values() {
            let TenantHead { count, last } = tenant.head;
            // Opaque ids are digests that differ, and a tenant is known from its first entry on: nothing is left out.
            let inserted = map.insert(TenantMapLeaf { id: tenant.opaque, count, last });
            assert!(inserted.is_ok(), "every known tenant has an entry and an id of its own");
        }
        map
    }

    /// Number of records in the state trie, which is in memory.
    pub const fn resident_records(&self) -> usize {
        self.trie.len()
    }

    /// Digest of the kernel's state, as seals carry it. Takes `&mut` because the trie hashes lazily.
    pub fn state_digest(&mut self) -> Hash {
        export_digest(&mut self.trie, self.version)
    }

    /// All stages for a committed batch. `base` is the state as the batch before left it; the caller stores what this returns, in one
    /// write, before it applies the next batch or answers anybody.
    pub fn apply(&mut self, base: &impl StateRead, batch: &Batch, at: &LogPosition) -> AppliedBatch {
        let chain = |tenant: &TenantId| self.tenants.get(tenant).map(Tenant::chain);
        let decided =
            BatchDecider::new(&self.origin, self.head.size, &chain, base).batch(batch, &read::read(batch), at);
        self.record(decided, assent_ledger::payload::portable)
    }

    /// Deciding by itself, from here on. Each batch that it decides goes to [`Machine::record`], in order.
    pub fn decider(&self) -> Decider {
        let tenants = self.tenants.iter().map(|(name, tenant)| (name.clone(), tenant.chain())).collect();
        Decider { origin: self.origin.clone(), size: self.head.size, tenants }
    }
}

/// `SHA-256("assent state digest/1\n" ‖ kernel version in force BE ‖ trie root)`.
pub fn export_digest(trie: &mut StateTrie, version: u32) -> Hash {
    sha256(&[b"assent state digest/1\n", &version.to_be_bytes(), &trie.root().0])
}

/// `decide`, with a panic turned into a recorded deny (Evaluate) or a refusal (anything else), the same on every replica. Whether
/// a request is new is asked outside the guard: a fault must not make a known request new.
pub fn decide_guarded(state: &impl StateRead, command: &Command) -> Result<Decision, Refusal> {
    if let Some(row) = decide::prepare(state, command)? {
        return Ok(Decision::Repeat(Box::new(row)));
    }
    guard(state, command, || decide::decide_new(state, command))
}

/// The state cannot be left half-changed by an unwinding decision: decisions only read it. A call whose decision does not fit an entry
/// is denied too: otherwise nothing would say that it was made.
pub(crate) fn guard(
    state: &impl StateRead,
    command: &Command,
    decide: impl FnOnce() -> Result<Decision, Refusal>,
) -> Result<Decision, Refusal> {
    let alone = |event| Decision::Events(vec![event]);
    match catch_unwind(AssertUnwindSafe(decide)) {
        Err(_) => decide::fault(command, ReasonCode::KernelFault).map(alone).ok_or(Refusal::KernelFault),
        Ok(Ok(Decision::Events(events))) if !events.iter().all(Event::fits) => {
            let mut denial = decide::fault(command, ReasonCode::PolicyError).ok_or(Refusal::LeafTooLarge)?;
            if let EventBody::Decision(recorded) = &mut denial.body
                && let Some(EventBody::Decision(discarded)) = events.last().map(|event| &event.body)
                && Version::in_force(state).bounds_command_cost()
            {
                recorded.effects.rego_units = recorded.effects.rego_units.max(discarded.effects.rego_units);
            }
            Ok(alone(denial))
        }
        Ok(decision) => decision,
    }
}

/// Turns a panic in any other step of a command into its refusal; the caller undoes what the step changed. A committed command is applied
/// again after each restart, so a panic would stop every replica permanently.
fn refuse_on_panic<T>(step: impl FnOnce() -> Result<T, Refusal>) -> Result<T, Refusal> {
    catch_unwind(AssertUnwindSafe(step)).unwrap_or(Err(Refusal::KernelFault))
}

#[cfg(test)]
mod tests;
