//! The entries that live state refers to. Responses are built from them, so they are neither pruned nor expired.

use std::collections::BTreeSet;

use assent_kernel::state::keys::MemoryRecord;
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId};

use crate::store::generation::Generation;
use crate::store::{StoreError, payloads};

/// The live entries. New records refer only to new entries or to live ones, so the set stays sufficient.
pub(super) fn entries(view: &Generation) -> Result<BTreeSet<Seq>, StoreError> {
    let now = view.progress().unwrap_or_default().time;
    let named = [
        StateKey::Memory,
        StateKey::PendingCall,
        StateKey::ConditionPayloads,
        StateKey::Approval,
        StateKey::ApprovalDetails,
        StateKey::DecisionStatus,
        StateKey::Person,
    ];
    let others = [
        StateKey::Outstanding(0),
        StateKey::RefusedCall(TenantId::system(), Hash::default()),
        StateKey::Derived(TenantId::system(), 0),
    ];
    let (mut entries, mut commitments) = (Vec::new(), Vec::new());
    for kind in named.map(|key| key(TenantId::system(), String::new())).iter().chain(&others) {
        view.scan(&[kind.number()], &mut |key, record| {
            match (key, record.as_ref()) {
                (_, Record::Memory(MemoryRecord::Entry(value))) if value.expires > now => entries.push(value.seq),
                (_, Record::Memory(MemoryRecord::Salted(key))) => commitments.push(key.payload),
                (_, Record::PendingCall(call)) => commitments.extend(&call.payloads),
                (_, Record::ConditionPayloads(conditions)) => commitments.extend(&conditions.payloads),
                (_, Record::Approval(approval)) => entries.extend(approval.votes.iter().map(|vote| vote.seq)),
                (_, Record::ApprovalDetails(details)) => entries.extend(details.question.iter().chain(&details.answer)),
                (_, Record::DecisionStatus(status)) => entries.extend(status.replaced.as_ref().map(|later| later.seq)),
                (_, Record::Person(person)) => entries.extend(person.name_entry),
                (_, Record::RefusedCall(refusal)) => entries.push(refusal.entry),
                (StateKey::Outstanding(seq) | StateKey::Derived(_, seq), _) => entries.push(Seq(*seq)),
                _ => {}
            }
            true
        });
    }
    for commitment in commitments {
        entries.extend(payloads::key_row(&view.db, &commitment)?.source.map(|source| source.entry));
    }
    Ok(entries.into_iter().collect())
}
