//! Reading entries, proofs, payloads and seals.

use std::sync::Arc;

use assent_kernel::machine::decode_tenant_head;
use assent_kernel::state::keys::OutstandingRecord;
use assent_kernel::state::{Record, StateKey};
use assent_ledger::chain::TenantHead;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, TenantSeq, TreeSize};
use assent_ledger::payload::{self, DataKey, OpenedPayload};
use assent_ledger::tree::{NodeAddress, NodeRead};

use super::cold::ColdError;
use super::columns::{Column, entry_key, last_u64, seal_key};
use super::db::DbError;
use super::generation::Generation;
use super::key_row::KeyRow;
use super::payloads::LocalCiphertexts;
use super::seals::SealRow;
use super::{Store, indexes, payloads};
use crate::config::storage_key::UnwrapError;

/// Why something cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The database.
    #[error(transparent)]
    Db(#[from] DbError),
    /// A stored value is malformed.
    #[error("stored {0} is malformed")]
    Malformed(&'static str),
    /// The tree's nodes do not give what was asked for.
    #[error("{0}")]
    Tree(String),
    /// Pruned data cannot be read from the archive.
    #[error(transparent)]
    Cold(#[from] ColdError),
    /// A tenant's key does not open.
    #[error(transparent)]
    Key(#[from] UnwrapError),
    /// A payload does not open.
    #[error(transparent)]
    Payload(#[from] payload::PayloadError),
}

type Result<T> = core::result::Result<T, StoreError>;

impl Store {
    /// A leaf's bytes, verbatim; from the archive if it was pruned.
    pub fn entry(&self, seq: Seq) -> Result<Option<Vec<u8>>> {
        let view = self.view();
        match view.db.get(Column::Entries, &entry_key(seq))? {
            None if seq < view.floor()? => self.cold()?.leaf(&view, seq, None).map(Some),
            local => Ok(local),
        }
    }

    /// The same for a caller that must not depend on the archive.
    pub fn local_entry(&self, seq: Seq) -> Result<Option<Vec<u8>>> {
        Ok(self.view().db.get(Column::Entries, &entry_key(seq))?)
    }

    /// Leaves from `from` on, at most `limit`.
    pub fn entries(&self, from: Seq, limit: usize) -> Result<Vec<(Seq, Vec<u8>)>> {
        let (view, mut leaves) = (self.view(), Vec::new());
        let mut rows = view.db.scan(Column::Entries, &entry_key(from), &[])?;
        while leaves.len() < limit
            && let Some((key, leaf)) = rows.next().transpose()?
        {
            let seq = last_u64(&key).ok_or(StoreError::Malformed("entry key"))?;
            for pruned in (from.0 + leaves.len() as u64..seq).take(limit - leaves.len()).map(Seq) {
                leaves.push((pruned, self.entry(pruned)?.ok_or(StoreError::Malformed("entry"))?));
            }
            leaves.push((Seq(seq), leaf.into_vec()));
        }
        leaves.truncate(limit);
        Ok(leaves)
    }

    /// Positions of one tenant's entries from `from` on, at most `limit`.
    pub fn tenant_entries(&self, tenant: &TenantId, from: Seq, limit: usize) -> Result<Vec<Seq>> {
        let view = self.view();
        let first = first_tenant_entry(&view, tenant, from)?;
        indexes::of_tenant(&view.db, tenant, TenantSeq(first), limit)
    }

    /// The number of a tenant's entries.
    pub fn tenant_entry_count(&self, tenant: &TenantId) -> Result<u64> {
        first_tenant_entry(&self.view(), tenant, Seq(u64::MAX))
    }

    /// Positions of one tenant's newest entries, the oldest first, at most `limit`.
    pub fn newest_tenant_entries(&self, tenant: &TenantId, limit: u64) -> Result<Vec<Seq>> {
        self.tenant_entries_before(tenant, Seq(u64::MAX), limit)
    }

    /// Positions of one tenant's last entries before `before`, the oldest first, at most `limit`.
    pub fn tenant_entries_before(&self, tenant: &TenantId, before: Seq, limit: u64) -> Result<Vec<Seq>> {
        let view = self.view();
        let count = first_tenant_entry(&view, tenant, before)?;
        let limit = limit.min(count);
        indexes::of_tenant(&view.db, tenant, TenantSeq(count - limit), limit as usize)
    }

    /// Positions of one run's entries from `from` on, at most `limit`.
    pub fn run_entries(&self, tenant: &TenantId, run: &str, from: Seq, limit: usize) -> Result<Vec<Seq>> {
        indexes::of_run(&self.view().db, tenant, run, from, limit)
    }

    /// Positions of one run's last entries before `before`, the oldest first, at most `limit`.
    pub fn run_entries_before(&self, tenant: &TenantId, run: &str, before: Seq, limit: usize) -> Result<Vec<Seq>> {
        indexes::of_run_before(&self.view().db, tenant, run, before, limit)
    }

    /// A leaf's hash.
    pub fn leaf_hash_at(&self, seq: Seq) -> Result<Option<Hash>> {
        let view = self.view();
        match view.node(NodeAddress { level: 0, index: seq.0 })? {
            None if seq < view.floor()? => self.cold()?.leaf_hash(&view, seq).map(Some),
            local => Ok(local),
        }
    }

    /// The tree's nodes.
    pub fn nodes(&self) -> Arc<Generation> {
        self.view()
    }

    /// Root of the tree over the first `size` entries, recomputed from what is stored.
    pub fn root_at(&self, size: TreeSize) -> Result<Hash> {
        self.view().root_at(size).map_err(StoreError::Tree)
    }

    /// A payload's ciphertext, erased or not; `None` when it never was.
    pub fn ciphertext(&self, commitment: &Hash) -> Result<Option<Vec<u8>>> {
        Ok(self.ciphertexts(&[*commitment])?.pop().flatten())
    }

    /// The same for several payloads, in the order of the commitments.
    pub fn ciphertexts(&self, commitments: &[Hash]) -> Result<Vec<Option<Vec<u8>>>> {
        let (view, keys): (_, Vec<&[u8]>) =
            (self.view(), commitments.iter().map(|one| one.as_bytes().as_slice()).collect());
        let mut local = LocalCiphertexts::new(&view.db);
        let read = |(commitment, stored): (&Hash, Option<Vec<u8>>)| {
            let row = KeyRow::decode(&stored.unwrap_or_default());
            local
                .get(commitment, &row)?
                .map_or_else(|| self.cold_ciphertext(&view, None, commitment, &row), |own| Ok(Some(own)))
        };
        commitments.iter().zip(view.db.get_many(Column::PayloadKeys, &keys)?).map(read).collect()
    }

    /// A ciphertext that the node lacks; `None` if it never existed, or has expired.
    fn cold_ciphertext(
        &self,
        view: &Generation,
        tenant: Option<&TenantId>,
        commitment: &Hash,
        row: &KeyRow,
    ) -> Result<Option<Vec<u8>>> {
        match row.source {
            Some(source) if source.entry < view.floor()? => {
                match self.cold()?.ciphertext(view, source.entry, tenant, commitment) {
                    Err(StoreError::Cold(ColdError::Expired(_))) => Ok(None),
                    read => read.map(Some),
                }
            }
            _ if row.has_own_row() => Ok(None),
            _ => Err(StoreError::Malformed("payload")),
        }
    }

    /// A payload's content, for its tenant.
    pub fn payload(&self, tenant: &TenantId, commitment: &Hash) -> Result<Option<OpenedPayload>> {
        Ok(self.payload_and_key(tenant, commitment)?.map(|(opened, _)| opened))
    }

    /// The same with the payload's data key, for whoever is to open it in the archive.
    pub fn payload_and_key(&self, tenant: &TenantId, commitment: &Hash) -> Result<Option<(OpenedPayload, DataKey)>> {
        let view = self.view();
        // The key comes first, so that only the owner of a payload causes a read of the archive.
        let Some((row, data_key)) = self.data_key(&view, tenant, commitment)? else { return Ok(None) };
        let ciphertext = match LocalCiphertexts::new(&view.db).get(commitment, &row)? {
            None => self.cold_ciphertext(&view, Some(tenant), commitment, &row)?,
            local => local,
        };
        let Some(ciphertext) = ciphertext else { return Ok(None) };
        Ok(Some((payload::decrypt(&data_key, commitment, &ciphertext)?, data_key)))
    }

    /// The entry that commits to a tenant's payload, if the payload has a key whose row names it. It needs no archive.
    pub fn entry_of_payload(&self, tenant: &TenantId, commitment: &Hash) -> Option<Seq> {
        Some(self.data_key(&self.view(), tenant, commitment).ok()??.0.source?.entry)
    }

    fn data_key(&self, view: &Generation, tenant: &TenantId, commitment: &Hash) -> Result<Option<(KeyRow, DataKey)>> {
        let row = payloads::key_row(&view.db, commitment)?;
        let tenant_key = view.db.get(Column::TenantKeys, tenant.as_str().as_bytes())?;
        let wrapped = super::wrapped_keys::get(&view.db, commitment, &row)?;
        let Some((wrapped, tenant_key)) = wrapped.zip(tenant_key) else { return Ok(None) };
        let tenant_key = self.storage_key.unwrap(tenant, &tenant_key)?;
        Ok(Some((row, payload::unwrap_key(&tenant_key, commitment, &wrapped)?)))
    }

    /// Records of the state whose keys differ in their last text only, from behind `after` on, in the order of that text; at most `limit`.
    pub fn records(
        &self,
        key: impl Fn(String) -> StateKey,
        after: &str,
        limit: usize,
    ) -> Result<Vec<(String, Record)>> {
        let view = self.view();
        let (prefix, from) = (key(String::new()).encode(), key(after.to_owned()).encode());
        let rows = view.db.scan(Column::State, &from, &prefix)?;
        let record = |row: std::result::Result<super::db::Row, DbError>| {
            let (bytes, value) = row?;
            let name = bytes.get(prefix.len()..).and_then(|name| std::str::from_utf8(name).ok());
            let name = name.ok_or(StoreError::Malformed("state key"))?.to_owned();
            let record = Record::decode(&key(name.clone()), &value).map_err(|_| StoreError::Malformed("state"))?;
            Ok((name, record))
        };
        // The page before ended with `after`.
        let fresh = rows.map(record).filter(|row| !matches!(row, Ok((name, _)) if !after.is_empty() && name == after));
        fresh.take(limit).collect()
    }

    /// The names of the tenants after `after`, in order; at most `limit`.
    pub fn tenants(&self, after: &str, limit: usize) -> Result<Vec<TenantId>> {
        let view = self.view();
        let prefix = [StateKey::Tenant(TenantId::system()).number()];
        let rows = view.db.scan(Column::State, &[&prefix, after.as_bytes()].concat(), &prefix)?;
        let name = |row: std::result::Result<super::db::Row, DbError>| match StateKey::decode(&row?.0) {
            Ok(StateKey::Tenant(tenant)) => Ok(tenant),
            _ => Err(StoreError::Malformed("state key")),
        };
        rows.map(name).filter(|row| !matches!(row, Ok(tenant) if tenant.as_str() == after)).take(limit).collect()
    }

    /// Decisions that wait to be redeemed or completed, from `from` on, of all tenants; at most `limit`.
    pub fn outstanding(&self, from: Seq, limit: usize) -> Result<Vec<(Seq, OutstandingRecord)>> {
        let view = self.view();
        let prefix: Vec<u8> = StateKey::Outstanding(from.0).encode().into_iter().take(1).collect();
        let rows = view.db.scan(Column::State, &StateKey::Outstanding(from.0).encode(), &prefix)?;
        let record = |row: std::result::Result<super::db::Row, DbError>| {
            let (bytes, value) = row?;
            let seq = Seq(last_u64(&bytes).ok_or(StoreError::Malformed("state key"))?);
            match Record::decode(&StateKey::Outstanding(seq.0), &value) {
                Ok(Record::Outstanding(record)) => Ok((seq, record)),
                _ => Err(StoreError::Malformed("state")),
            }
        };
        rows.take(limit).map(record).collect()
    }

    /// One seal, by the size of its checkpoint.
    pub fn seal(&self, size: TreeSize) -> Result<Option<SealRow>> {
        self.view().seal(size)
    }

    /// Seals with checkpoints of at least `from`, at most `limit`.
    pub fn seals(&self, from: TreeSize, limit: usize) -> Result<Vec<SealRow>> {
        let view = self.view();
        let rows = view.db.scan(Column::Seals, &seal_key(from), &[])?;
        rows.take(limit).map(|row| SealRow::decode(&row?.1).map_err(|_| StoreError::Malformed("seal"))).collect()
    }

    /// The newest co-signed seal.
    pub fn latest_cosigned(&self) -> Result<Option<SealRow>> {
        let view = self.view();
        match view.progress().and_then(|p| p.cosigned) {
            Some(cosigned) => view.seal(cosigned.size),
            None => Ok(None),
        }
    }

    /// The end of every tenant's chain just before `before`, the system's included; those without an entry there are left out.
    pub fn tenant_heads_before(&self, before: Seq) -> Result<Vec<(TenantId, TenantHead)>> {
        self.complete_tenant_heads(before, |_| None)
    }

    /// The same, without searching the index for the heads that the caller knows.
    pub(super) fn complete_tenant_heads(
        &self,
        before: Seq,
        known: impl Fn(&TenantId) -> Option<TenantHead>,
    ) -> Result<Vec<(TenantId, TenantHead)>> {
        let view = self.view();
        let mut heads = Vec::new();
        for row in view.db.scan(Column::TenantHeads, &[], &[])? {
            let (key, value) = row?;
            let tenant = TenantId::new(String::from_utf8_lossy(&key));
            let tenant = tenant.map_err(|_| StoreError::Malformed("tenant"))?;
            if let Some(head) = known(&tenant) {
                heads.push((tenant, head));
                continue;
            }
            let head = decode_tenant_head(&value).map_err(|_| StoreError::Malformed("tenant head"))?;
            let count = entries_before(&view, &tenant, head.count, before)?;
            // Most chains have not grown since: their last hash is at hand.
            let last = match count {
                0 => continue,
                _ if count == head.count => head.last,
                // From the next entry's link: the last one of a tenant that was quiet for long is pruned, and may have expired.
                _ => {
                    let next = self.entry(tenant_entry(&view, &tenant, count)?)?.unwrap_or_default();
                    EntryView::parse(&next).map_err(|_| StoreError::Malformed("entry"))?.tprev
                }
            };
            heads.push((tenant, TenantHead { count, last }));
        }
        Ok(heads)
    }
}

impl Generation {
    /// The seal of the span that contains a sealed entry.
    pub(crate) fn seal_of(&self, seq: Seq) -> Result<SealRow> {
        let row = self.db.scan(Column::Seals, &seal_key(seq.size_after()), &[])?.next().transpose()?;
        row.and_then(|(_, bytes)| SealRow::decode(&bytes).ok()).ok_or(StoreError::Malformed("seal"))
    }

    /// One seal, by the size of its checkpoint.
    pub fn seal(&self, size: TreeSize) -> Result<Option<SealRow>> {
        let bytes = self.db.get(Column::Seals, &seal_key(size))?;
        bytes.map(|b| SealRow::decode(&b).map_err(|_| StoreError::Malformed("seal"))).transpose()
    }
}

/// How many entries of a tenant lie before `seq`.
fn first_tenant_entry(view: &Generation, tenant: &TenantId, seq: Seq) -> Result<u64> {
    let head = view.db.get(Column::TenantHeads, tenant.as_str().as_bytes())?;
    let Some(head) = head else { return Ok(0) };
    let head = decode_tenant_head(&head).map_err(|_| StoreError::Malformed("tenant head"))?;
    entries_before(view, tenant, head.count, seq)
}

/// The same of a tenant with `count` entries: an exponential search from the newest, because seals and streams ask for recent positions.
fn entries_before(view: &Generation, tenant: &TenantId, count: u64, seq: Seq) -> Result<u64> {
    let (mut low, mut high, mut distance) = (0, count, 1u64);
    while low < high {
        let middle = count.saturating_sub(distance).clamp(low + (high - low) / 2, high - 1);
        if tenant_entry(view, tenant, middle)? < seq {
            low = middle + 1;
        } else {
            high = middle;
        }
        // 1, 2, 6, 42, 1,806: an old position costs only a few more reads than a binary search.
        distance = distance.saturating_mul(distance.saturating_add(1));
    }
    Ok(low)
}

/// Where a tenant's entry lies, by its position in the tenant's chain.
fn tenant_entry(view: &Generation, tenant: &TenantId, position: u64) -> Result<Seq> {
    indexes::of_tenant(&view.db, tenant, TenantSeq(position), 1)?.pop().ok_or(StoreError::Malformed("tenant index"))
}
