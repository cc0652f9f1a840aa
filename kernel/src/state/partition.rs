//! Partitions: from kernel version 12 on, the digest covers each tenant's records by one set hash. They need no memory, a start does not
//! read them, and a tenant can check its own against a seal without seeing the others'.

use std::collections::BTreeMap;

use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;
use assent_ledger::map::opaque_tenant_id;

use super::keys::{CensusRecord, PartitionRecord};
use super::{Record, StateKey, StateRead};
use crate::codec::Writer;

impl StateKey {
    /// The kinds that stay in the state trie. Time does not add to their number, except to the backlog during an archive outage.
    pub const RESIDENT_KINDS: [u8; 15] = [1, 2, 3, 4, 20, 43, 51, 52, 53, 54, 55, 56, 78, 79, 80];

    /// Whether the state trie holds the record itself, from kernel version 12 on.
    pub fn is_resident(&self) -> bool {
        Self::RESIDENT_KINDS.contains(&self.number())
    }

    /// Whether a partition covers the record, from kernel version 12 on.
    pub fn is_partitioned(&self) -> bool {
        self.in_trie() && !self.is_resident()
    }
}

/// Whose partition a record is in. `None` stands for records that derive from some tenant's payload without naming the tenant.
pub fn owner(key: &StateKey, record: &Record) -> Option<TenantId> {
    let tenant = match record {
        Record::Bundle(_) => return None,
        Record::ApprovedDecision(approved) => return approved.tenant.clone(),
        Record::Outstanding(decision) => Some(&decision.tenant),
        Record::Credential(credential) => Some(&credential.tenant),
        Record::CredentialTerms(terms) => Some(&terms.tenant),
        Record::Expiry(row) => row.item.tenant(),
        _ => key.tenant(),
    };
    Some(tenant.cloned().unwrap_or_else(TenantId::system))
}

/// The key of an owner's partition. It has the opaque id, because bases disclose the digests of these keys.
pub fn partition_key(state: &impl StateRead, owner: Option<&TenantId>) -> StateKey {
    let key = |owner: &TenantId| if owner.is_system() { StateKey::Ledger } else { StateKey::Tenant(owner.clone()) };
    StateKey::Partition(match owner.and_then(|owner| state.get(&key(owner))).as_deref() {
        Some(Record::Tenant(tenant)) => tenant.opaque,
        Some(Record::Ledger(ledger)) => opaque_tenant_id(&ledger.origin, &[0; 32], &TenantId::system()),
        _ => Hash::default(),
    })
}

/// Partitions and the census while records are added and removed.
pub struct PartitionSums<'a, S> {
    state: &'a S,
    /// Whether a sum starts at its stored value, and not at zero.
    continues: bool,
    sums: BTreeMap<StateKey, PartitionRecord>,
    /// The partition of the previous record: changes come sorted by tenant.
    last: Option<(Option<TenantId>, StateKey)>,
    counts: BTreeMap<u8, i64>,
    scratch: [Writer; 2],
}

impl<'a, S: StateRead> PartitionSums<'a, S> {
    /// Continues from the stored sums.
    pub(crate) fn stored(state: &'a S) -> Self {
        let (sums, counts) = Default::default();
        PartitionSums { state, continues: true, sums, last: None, counts, scratch: [Writer::new(), Writer::new()] }
    }

    /// Reads and sums every record of a state.
    pub fn recomputed(state: &'a S) -> Self {
        let mut sums = PartitionSums { continues: false, ..Self::stored(state) };
        let requests = StateKey::request_prefix(0);
        for (kind, _) in StateKey::KINDS {
            if !StateKey::RESIDENT_KINDS.contains(kind) && !requests.starts_with(&[*kind]) {
                state.scan(&[*kind], &mut |key, record| {
                    sums.change(key, None, Some(record));
                    true
                });
            }
        }
        sums
    }

    /// Replaces a partitioned record.
    pub(crate) fn change(&mut self, key: &StateKey, old: Option<&Record>, new: Option<&Record>) {
        if old == new {
            return;
        }
        if old.is_some() != new.is_some() {
            *self.counts.entry(key.number()).or_default() += if new.is_some() { 1 } else { -1 };
        }
        for (record, is_new) in [(old, false), (new, true)] {
            let Some(record) = record else { continue };
            let owner = owner(key, record);
            self.last.take_if(|(last, _)| *last != owner);
            let (_, at) = self.last.get_or_insert_with(|| (owner.clone(), partition_key(self.state, owner.as_ref())));
            let stored = || match self.state.get(at).as_deref() {
                Some(Record::Partition(stored)) if self.continues => stored.clone(),
                _ => PartitionRecord::default(),
            };
            let (sum, [keys, values]) =
                (&mut self.sums.entry(at.clone()).or_insert_with(stored).sum, &mut self.scratch);
            let (key, value) = (keys.anew(|writer| key.write(writer)), values.anew(|writer| record.write(writer)));
            if is_new { sum.insert(key, value) } else { sum.remove(key, value) }
        }
    }

    /// The resident records that have changed. `None` removes an empty partition, so that the digest depends on the content alone.
    pub fn finish(self) -> Vec<(StateKey, Option<Record>)> {
        let filled = |partition: PartitionRecord| {
            partition.sum.0.iter().any(|byte| *byte != 0).then_some(Record::Partition(partition))
        };
        let mut records: Vec<_> = self.sums.into_iter().map(|(key, partition)| (key, filled(partition))).collect();
        if !self.counts.is_empty() {
            let mut census = match self.state.get(&StateKey::Census).as_deref() {
                Some(Record::Census(stored)) if self.continues => stored.clone(),
                _ => CensusRecord::default(),
            };
            for (kind, change) in self.counts {
                let count = census.counts.entry(kind).or_default();
                *count = count.saturating_add_signed(change);
            }
            census.counts.retain(|_, count| *count > 0);
            records.push((StateKey::Census, Some(Record::Census(census))));
        }
        records
    }
}
