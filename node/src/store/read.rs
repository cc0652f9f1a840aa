//! Reading entries, proofs, payloads and seals.

use std::sync::Arc;

use assent_kernel::machine::decode_tenant_head;
use assent_kernel::state::keys::OutstandingRecord;
use assent_kernel::state::{Record, StateKey};
use assent_ledger::chain::TenantHead;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, TenantSeq, TreeSize};
use assent_ledger::payload::{self, DataKey, OpenedPayload};
use assent_ledger::tree::{NodeAddress, NodeRead};

use super::columns::{Column, entry_key, last_u64, seal_key};
use super::db::DbError;
use super::generation::Generation;
use super::seals::SealRow;
use super::secrets::UnwrapError;
use super::{Store, indexes, payloads};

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
    /// A tenant's key does not open.
    #[error(transparent)]
    Key(#[from] UnwrapError),
    /// A payload does not open.
    #[error(transparent)]
    Payload(#[from] payload::PayloadError),
}

type Result<T> = core::result::Result<T, StoreError>;

impl Store {
    /// A leaf's bytes, verbatim.
    pub fn entry(&self, seq: Seq) -> Result<Option<Vec<u8>>> {
        Ok(self.view().db.get(Column::Entries, &entry_key(seq))?)
    }

    /// Leaves from `from` on, at most `limit`.
    pub fn entries(&self, from: Seq, limit: usize) -> Result<Vec<(Seq, Vec<u8>)>> {
        let view = self.view();
        let rows = view.db.scan(Column::Entries, &entry_key(from), &[])?;
        rows.take(limit)
            .map(|row| {
                let (key, leaf) = row?;
                let seq = last_u64(&key).ok_or(StoreError::Malformed("entry key"))?;
                Ok((Seq(seq), leaf.into_vec()))
            })
            .collect()
    }

    /// Positions of one tenant's entries from `from` on, at most `limit`.
    pub fn tenant_entries(&self, tenant: &TenantId, from: Seq, limit: usize) -> Result<Vec<Seq>> {
        let view = self.view();
        let first = first_tenant_entry(&view, tenant, from)?;
        indexes::of_tenant(&view.db, tenant, TenantSeq(first), limit)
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
        Ok(self.view().node(NodeAddress { level: 0, index: seq.0 })?)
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
        payloads::ciphertexts(&self.view().db, commitments)
    }

    /// A payload's content, for its tenant.
    pub fn payload(&self, tenant: &TenantId, commitment: &Hash) -> Result<Option<OpenedPayload>> {
        Ok(self.payload_and_key(tenant, commitment)?.map(|(opened, _)| opened))
    }

    /// The same with the payload's data key, for whoever is to open it in the archive.
    pub fn payload_and_key(&self, tenant: &TenantId, commitment: &Hash) -> Result<Option<(OpenedPayload, DataKey)>> {
        let view = self.view();
        let (Some(ciphertext), Some(wrapped), Some(tenant_key)) = (
            self.ciphertext(commitment)?,
            payloads::wrapped_key(&view.db, commitment)?,
            view.db.get(Column::TenantKeys, tenant.as_str().as_bytes())?,
        ) else {
            return Ok(None);
        };
        let tenant_key = self.storage_key.unwrap(tenant, &tenant_key)?;
        let data_key = payload::unwrap_key(&tenant_key, commitment, &wrapped)?;
        Ok(Some((payload::decrypt(&data_key, commitment, &ciphertext)?, data_key)))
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
        let view = self.view();
        let mut heads = Vec::new();
        for row in view.db.scan(Column::TenantHeads, &[], &[])? {
            let (key, value) = row?;
            let tenant = TenantId::new(String::from_utf8_lossy(&key));
            let tenant = tenant.map_err(|_| StoreError::Malformed("tenant"))?;
            let head = decode_tenant_head(&value).map_err(|_| StoreError::Malformed("tenant head"))?;
            let count = entries_before(&view, &tenant, head.count, before)?;
            // Most chains have not grown since: their last hash is at hand.
            let last = match count.checked_sub(1) {
                None => continue,
                Some(_) if count == head.count => head.last,
                Some(last) => {
                    let seq = tenant_entry(&view, &tenant, last)?;
                    self.leaf_hash_at(seq)?.ok_or(StoreError::Malformed("leaf hash"))?
                }
            };
            heads.push((tenant, TenantHead { count, last }));
        }
        Ok(heads)
    }
}

impl Generation {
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

/// The same of a tenant with `count` entries: the newest is looked at first, then the chain is searched by halves, for positions ascend with it.
fn entries_before(view: &Generation, tenant: &TenantId, count: u64, seq: Seq) -> Result<u64> {
    let (mut low, mut high) = (0, count);
    let mut middle = count.saturating_sub(1);
    while low < high {
        if tenant_entry(view, tenant, middle)? < seq {
            low = middle + 1;
        } else {
            high = middle;
        }
        middle = low + (high - low) / 2;
    }
    Ok(low)
}

/// Where a tenant's entry lies, by its position in the tenant's chain.
fn tenant_entry(view: &Generation, tenant: &TenantId, position: u64) -> Result<Seq> {
    indexes::of_tenant(&view.db, tenant, TenantSeq(position), 1)?.pop().ok_or(StoreError::Malformed("tenant index"))
}
