//! The kernel state at a base: the items of its parts, and their check against the seal.
//!
//! The system's part reproduces the seal's state digest and tenant map root. It thereby fixes a hash of each tenant's records, so that
//! a tenant's part is checked, for completeness too, without any other tenant's.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::{Seq, TenantId};
use assent_ledger::map::{TenantMap, TenantMapLeaf, opaque_tenant_id};
use assent_ledger::set_hash::SetHash;
use assent_ledger::trie::StateTrie;

use super::recorded::Recorded;
use crate::bundle::Meaning;
use crate::codec::{CodecError, Reader, Writer};
use crate::event::EventBody;
use crate::machine::export_digest;
use crate::state::keys::PartitionRecord;
use crate::state::{Changes, MemoryState, Record, StateKey};

const RECORD: u8 = 1;
const CHAIN: u8 = 2;

/// The reason why a part is rejected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BaseError {
    /// The entry that ends the base's span is of another type.
    #[error("the entry before the base is not a seal")]
    NoSeal,
    /// An item does not decode.
    #[error("the state is malformed: {0}")]
    Malformed(#[from] CodecError),
    /// A record was changed, added or removed.
    #[error("the state does not match the seal's state digest")]
    Digest,
    /// A chain's head was changed, added or removed.
    #[error("the chain heads do not match the seal's tenant map")]
    Chains,
    /// A bundle's source was changed.
    #[error("the source of bundle {0} does not match its hash")]
    Source(Hash),
}

/// Whether a part has only the record's hash. No replay reads these records, and they describe other tenants.
const fn is_withheld(key: &StateKey) -> bool {
    matches!(key, StateKey::Partition(_) | StateKey::Census | StateKey::RequestShares(_) | StateKey::RequestBucket(_))
}

/// Encodes a stored record as an item of a part.
pub fn record_item(key: &StateKey, value: &[u8]) -> Vec<u8> {
    Writer::bytes_of(|w| {
        w.u8(RECORD);
        w.bytes(&key.encode());
        if is_withheld(key) { w.fixed(&sha256(&[value]).0) } else { w.bytes(value) }
    })
}

/// Encodes a chain's head as an item of the system's part.
pub fn chain_item(head: &TenantMapLeaf) -> Vec<u8> {
    [[CHAIN].as_slice(), &head.id.0, &head.count.to_be_bytes(), &head.last.0].concat()
}

/// A decoded part that is not checked against the seal yet.
#[derive(Default)]
struct Part {
    records: Changes,
    /// The value hashes of the records that are in the state trie.
    resident: BTreeMap<StateKey, Hash>,
    /// The hash of the other records except bundle sources; `None` if there are none.
    sum: Option<SetHash>,
    chains: Vec<TenantMapLeaf>,
}

impl Part {
    fn decode(bytes: &[u8]) -> Result<Part, BaseError> {
        let (mut part, mut r, what) = (Part::default(), Reader::new(bytes), "an item of a base");
        let mut seen = BTreeSet::new();
        while !r.left().is_empty() {
            match r.u8(what)? {
                CHAIN => {
                    part.chains.push(TenantMapLeaf { id: r.hash(what)?, count: r.u64(what)?, last: r.hash(what)? })
                }
                RECORD => {
                    let key = r.bytes(what, bytes.len())?;
                    // The set hash counts modulo 2^16, so that many copies of a forged record would cancel out.
                    if !seen.insert(key) {
                        return Err(BaseError::Digest);
                    }
                    part.read_record(key, &mut r)?;
                }
                got => return Err(CodecError::Choice { what, got: got.into() }.into()),
            }
        }
        Ok(part)
    }

    fn read_record(&mut self, key_bytes: &[u8], r: &mut Reader<'_>) -> Result<(), BaseError> {
        let key = StateKey::decode(key_bytes)?;
        if is_withheld(&key) {
            self.resident.insert(key, r.hash("a record's hash")?);
            return Ok(());
        }
        let value = r.bytes("a record", r.left().len())?;
        let record = Record::decode(&key, value)?;
        if let (StateKey::Bundle(hash), Record::Bundle(bundle)) = (&key, &record) {
            Meaning::named(hash, &bundle.source).ok_or(BaseError::Source(*hash))?;
        } else if key.is_resident() {
            self.resident.insert(key.clone(), sha256(&[value]));
        } else {
            self.sum.get_or_insert_default().insert(key_bytes, value);
        }
        self.records.push((key, Some(Arc::new(record))));
        Ok(())
    }

    fn tenant(&self) -> Option<(TenantId, Hash)> {
        self.records.iter().find_map(|(key, record)| match (key, record.as_deref()) {
            (StateKey::Tenant(name), Some(Record::Tenant(tenant))) => Some((name.clone(), tenant.opaque)),
            _ => None,
        })
    }
}

/// Checked state from which a replay starts. The default is the empty state before entry 0.
#[derive(Default)]
pub struct BaseState {
    state: MemoryState,
    start: Seq,
    resident: BTreeMap<StateKey, Hash>,
    /// The length of every chain, by opaque id.
    chains: BTreeMap<Hash, u64>,
    /// The same by name, for the parts that were added.
    loaded: BTreeMap<TenantId, u64>,
}

impl BaseState {
    /// The id of the system's part in the ledger of this seal.
    pub fn system_part(seal: &Recorded) -> Hash {
        opaque_tenant_id(&seal.entry.origin, &[0; 32], &TenantId::system())
    }

    /// Checks the system's part against the base's seal.
    pub fn new(seal: &Recorded, system_part: &[u8]) -> Result<BaseState, BaseError> {
        let Some(EventBody::SpanSealed(body)) = &seal.body else { return Err(BaseError::NoSeal) };
        let Part { records, resident, sum, chains } = Part::decode(system_part)?;
        let mut trie = StateTrie::new();
        resident.iter().for_each(|(key, value)| trie.insert_digests(sha256(&[&key.encode()]), *value));
        if export_digest(&mut trie, body.kernel_version) != body.state_digest {
            return Err(BaseError::Digest);
        }
        let (mut map, mut base) =
            (TenantMap::default(), BaseState { start: seal.entry.seq, resident, ..BaseState::default() });
        for head in chains {
            base.chains.insert(head.id, head.count);
            map.insert(head).map_err(|_| BaseError::Chains)?;
        }
        if map.root() != body.tenant_map_root {
            return Err(BaseError::Chains);
        }
        base.admit(TenantId::system(), BaseState::system_part(seal), sum)?;
        base.state.commit(&records, &[]);
        Ok(base)
    }

    /// Checks and adds a tenant's part or the baseline's. With `only`, another tenant's part is ignored.
    pub fn add(&mut self, part: &[u8], only: Option<&TenantId>) -> Result<(), BaseError> {
        let part = Part::decode(part)?;
        match part.tenant() {
            _ if !part.resident.is_empty() || !part.chains.is_empty() => return Err(BaseError::Digest),
            Some((tenant, _)) if only.is_some_and(|only| *only != tenant) => return Ok(()),
            Some((tenant, id)) => self.admit(tenant, id, part.sum)?,
            None if part.sum.is_some() => return Err(BaseError::Digest),
            None => {}
        }
        self.state.commit(&part.records, &[]);
        Ok(())
    }

    fn admit(&mut self, owner: TenantId, id: Hash, sum: Option<SetHash>) -> Result<(), BaseError> {
        let hash_of = |sum| sha256(&[&Record::Partition(PartitionRecord { sum }).encode()]);
        let sealed = self.resident.get(&StateKey::Partition(id)).copied();
        if hash_of(sum.unwrap_or_default()) != sealed.unwrap_or_else(|| hash_of(SetHash::default())) {
            return Err(BaseError::Digest);
        }
        self.loaded.insert(owner, *self.chains.get(&id).ok_or(BaseError::Chains)?);
        Ok(())
    }

    /// The first entry to replay: the base's seal, whose digest covers the state before it.
    pub const fn start(&self) -> Seq {
        self.start
    }

    /// The opaque ids of the system and of all tenants that existed at the base.
    pub fn owners(&self) -> impl Iterator<Item = Hash> {
        self.chains.keys().copied()
    }

    /// The number of a tenant's entries before the start; `None` unless its part was added.
    pub fn chain_length(&self, tenant: &TenantId) -> Option<u64> {
        self.loaded.get(tenant).copied()
    }

    /// Whether every tenant's part was added.
    pub(super) fn is_whole(&self) -> bool {
        self.loaded.len() == self.chains.len()
    }

    /// The records.
    pub fn into_state(self) -> MemoryState {
        self.state
    }
}
