//! A machine from what was stored: heads, tenants' heads and the state's records.

use std::collections::BTreeMap;

use assent_ledger::chain::TenantHead;
use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::{Origin, TenantId, TreeSize};
use assent_ledger::map::opaque_tenant_id;
use assent_ledger::trie::StateTrie;

use super::place::place;
use super::{HeadRecord, Machine, Tenant};
use crate::codec::CodecError;
use crate::limits::FIRST_VERSION;
use crate::rules::Rules;
use crate::state::{Record, StateKey};

/// Why stored parts do not make a machine.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RestoreError {
    /// A key or a tenant's record does not decode.
    #[error("a stored record is damaged: {0}; restore this node from a snapshot")]
    Damaged(#[from] CodecError),
    /// Head and frontier are of different sizes.
    #[error("the head has {head} entries, but the frontier has {frontier}; restore this node from a snapshot")]
    Frontier {
        /// Size of the head.
        head: TreeSize,
        /// Size of the frontier.
        frontier: TreeSize,
    },
    /// A tenant has entries but no record.
    #[error("tenant {tenant} has entries but no record; restore this node from a snapshot")]
    Tenant {
        /// The tenant.
        tenant: TenantId,
    },
}

impl Machine {
    /// Puts a machine together again from the stored head, the stored heads of all tenants, and all stored records as bytes, in
    /// any order. Request rows may be left out: the state's digest does not cover them one by one. From kernel version 12 on, only resident
    /// records and those of kind `Tenant` are needed.
    pub fn restore(
        origin: Origin,
        head: HeadRecord,
        tenant_heads: impl IntoIterator<Item = (TenantId, TenantHead)>,
        records: impl IntoIterator<Item = (Vec<u8>, Vec<u8>)>,
    ) -> Result<Machine, RestoreError> {
        let HeadRecord { head, frontier } = head;
        if frontier.size() != head.size {
            return Err(RestoreError::Frontier { head: head.size, frontier: frontier.size() });
        }
        let (mut resident, mut digests, mut decisions) = (Vec::new(), Vec::new(), Vec::new());
        let (mut version, mut in_order_from) = (FIRST_VERSION, None);
        let mut opaque = BTreeMap::from([(TenantId::system(), opaque_of_system(&origin))]);
        for (key_bytes, value) in records {
            let key = StateKey::decode(&key_bytes)?;
            match &key {
                // Their place depends on a record that may come later.
                StateKey::Outstanding(seq) => decisions.push((*seq, sha256(&[&value]))),
                _ if key.is_resident() => resident.push((place(&key, None), sha256(&[&value]))),
                _ if key.in_trie() => digests.push((place(&key, None), sha256(&[&value]))),
                _ => {}
            }
            if matches!(key, StateKey::Tenant(_) | StateKey::Ledger | StateKey::InOrder) {
                match (Record::decode(&key, &value)?, key) {
                    (Record::Tenant(record), StateKey::Tenant(name)) => opaque.extend([(name, record.opaque)]),
                    (Record::Ledger(record), _) => version = record.kernel_version,
                    (Record::InOrder(order), _) => in_order_from = Some(order.from),
                    _ => {}
                }
            }
        }
        let placed = |(seq, value)| (place(&StateKey::Outstanding(seq), in_order_from), value);
        digests.extend(decisions.into_iter().map(placed));
        if Rules::of(version).state_is_partitioned {
            digests.clear();
        }
        digests.extend(resident);
        // In the order of their places, records go down paths of the trie that are in the processor's cache.
        digests.sort_by_key(|(place, _)| place.0.first_chunk().copied().map(u64::from_be_bytes));
        let mut trie = StateTrie::new();
        digests.into_iter().for_each(|(key, value)| trie.insert_digests(key, value));
        let mut tenants = BTreeMap::new();
        for (name, head) in tenant_heads {
            let Some(opaque) = opaque.get(&name).copied() else { return Err(RestoreError::Tenant { tenant: name }) };
            tenants.insert(name, Tenant { head, opaque });
        }
        Ok(Machine { origin, head, frontier, tenants, trie, version, in_order_from })
    }
}

fn opaque_of_system(origin: &Origin) -> Hash {
    opaque_tenant_id(origin, &[0; 32], &TenantId::system())
}
