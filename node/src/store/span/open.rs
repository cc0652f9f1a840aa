//! The size of the open span in bytes. Every node counts it while it applies, so a new leader knows it.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use assent_kernel::command::{Command, CommandBody, Role};
use assent_kernel::machine::AppliedBatch;
use assent_ledger::entry::EntryView;
use assent_ledger::ids::TenantId;

use super::limits::{OPEN_BYTES_MAX, SEAL_BYTES};
use crate::store::columns::{Column, entry_key};
use crate::store::generation::Generation;

/// Upper bound of a payload's framing, salt and tag in a pack.
const PAYLOAD_OVERHEAD_BYTES: u64 = 96;

/// The bytes of the entries and payloads since the last seal.
#[derive(Default)]
pub(crate) struct OpenSpan(Mutex<Sizes>);

#[derive(Default)]
struct Sizes {
    total: u64,
    tenants: HashMap<TenantId, u64>,
}

impl Sizes {
    fn add(&mut self, tenant: &TenantId, leaf: &[u8], payloads: impl Iterator<Item = u64>) {
        let bytes = leaf.len() as u64 + payloads.map(|length| length + PAYLOAD_OVERHEAD_BYTES).sum::<u64>();
        self.total += bytes;
        match self.tenants.get_mut(tenant) {
            Some(own) => *own += bytes,
            None => drop(self.tenants.insert(tenant.clone(), bytes)),
        }
    }
}

impl OpenSpan {
    fn sizes(&self) -> MutexGuard<'_, Sizes> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Counts the open span of a database from its leaves. Nothing may be applied meanwhile.
    ///
    /// Unreadable leaves are left out: the database records the damage, and a corrupt node must still start.
    pub(in crate::store) fn recount(&self, view: &Generation) {
        let (start, mut sizes) = (view.progress().unwrap_or_default().span_start, Sizes::default());
        let rows = view.db.scan(Column::Entries, &entry_key(start), &[]).into_iter().flatten();
        for (_, leaf) in rows.map_while(Result::ok) {
            if let Ok(entry) = EntryView::parse(&leaf)
                && let Ok(tenant) = TenantId::new(entry.tenant)
            {
                sizes.add(&tenant, &leaf, entry.payloads().map(|payload| payload.length));
            }
        }
        *self.sizes() = sizes;
    }

    /// Counts a batch. Call it before the batch is written, so that no reader sees a new seal with the size of the span before it.
    pub(in crate::store) fn add(&self, batch: &AppliedBatch) {
        let (mut sizes, sealed) = (self.sizes(), batch.sealed.last().map(|seal| seal.seq));
        if sealed.is_some() {
            *sizes = Sizes::default();
        }
        for entry in batch.entries.iter().filter(|entry| Some(entry.seq) > sealed) {
            sizes.add(&entry.tenant, &entry.leaf, entry.payloads.iter().map(|payload| payload.length));
        }
    }

    /// Whether its size calls for a seal.
    pub(crate) fn is_due(&self) -> bool {
        self.sizes().total >= SEAL_BYTES
    }

    /// Whether the leader may accept a command. The span fills up only while seals are delayed, because the kernel refuses a seal until the
    /// previous one is cosigned.
    ///
    /// A tenant may use as much as remains free, so a flood is refused long before its neighbours are.
    pub(crate) fn has_room_for(&self, command: &Command) -> bool {
        use CommandBody::{Control, DisablePrincipal, Identity, RevokeCredential};
        let sizes = self.sizes();
        let free = OPEN_BYTES_MAX.saturating_sub(sizes.total);
        match (command.caller.role, &command.body) {
            // Tenants' clients cause token exchanges. The operator must be able to sign in.
            (Role::Node, Identity(_)) if !command.charged_tenant().is_system() => free > 0,
            // Sealing needs these, and so does the repair of a cluster that cannot cosign.
            (Role::Node | Role::Operator, _) => true,
            // An admin can stop the tenant's own flood.
            (Role::TenantAdmin, Control(_) | RevokeCredential { .. } | DisablePrincipal { .. }) => free > 0,
            _ => sizes.tenants.get(&command.caller.tenant).copied().unwrap_or(0) < free,
        }
    }
}

#[cfg(test)]
mod tests {
    use assent_kernel::command::{Caller, RequestId};
    use assent_kernel::stamp::Stamp;
    use assent_ledger::ids::Time;

    use super::*;

    #[test]
    fn a_full_span_refuses_the_largest_tenants_first_and_never_its_seal() {
        let (span, id) = (OpenSpan::default(), |name: &str| TenantId::new(name).unwrap());
        let admits = |name: &str, role, body| {
            let caller = Caller { tenant: id(name), subject: None, attested: true, role, credential: "c".into() };
            let stamp = Stamp { time: Time(0), seed: [0; 32] };
            span.has_room_for(&Command { request_id: RequestId::new(0, [0; 10]), stamp, caller, body })
        };
        let admitted = || {
            let revoke = CommandBody::RevokeCredential { tenant: id("flood"), name: "agents".into() };
            [
                admits("flood", Role::Agent, CommandBody::Tick),
                admits("flood", Role::TenantAdmin, revoke),
                admits("quiet", Role::Agent, CommandBody::Tick),
                admits("quiet", Role::Node, CommandBody::Tick),
            ]
        };
        let write = |name, bytes| span.sizes().add(&id(name), &[], [bytes - PAYLOAD_OVERHEAD_BYTES].into_iter());
        write("flood", OPEN_BYTES_MAX / 2 - 1);
        assert_eq!(admitted(), [true; 4]);
        write("quiet", 1_000);
        assert_eq!(admitted(), [false, true, true, true]);
        write("others", OPEN_BYTES_MAX / 2);
        assert_eq!(admitted(), [false, false, false, true]);
    }
}
