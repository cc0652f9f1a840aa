//! The one write: everything that a Raft entry came to, in one RocksDB batch, the position included.

use assent_kernel::event::EventBody;
use assent_kernel::machine::{AppliedBatch, encode_tenant_head};
use assent_kernel::rules::{Rules, version_in_force};
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::ids::TreeSize;

use super::columns::{Column, entry_key, meta, seal_key};
use super::db::{Batch, DbError};
use super::families::Split;
use super::generation::Generation;
use super::seals::{AnchoredRow, CosignedRow, SealRow};
use super::tenant_keys::TenantKeyring;
use super::{erasure, history, indexes, load, payloads, records, tree, usage, wrapped_keys};
use crate::config::storage_key::StorageKey;
use crate::store::replication::types::{LogId, StoredMembership};

/// What an entry with its payload, indexes and records takes in a RocksDB batch.
const USUAL_ENTRY_BYTES: usize = 3_500;

/// Why a batch cannot be written: the node stops.
#[derive(Debug, thiserror::Error)]
pub enum CommitError {
    /// The database.
    #[error(transparent)]
    Db(#[from] DbError),
    /// Something that must be there is not, or does not open.
    #[error("{0}")]
    Inconsistent(String),
}

pub(super) fn inconsistent(error: impl core::fmt::Display) -> CommitError {
    CommitError::Inconsistent(error.to_string())
}

/// Writes what a Raft entry came to.
///
/// A crash before it is flushed leaves a state before the entry, and the Raft log applies it again with the same result; after that,
/// the entry is applied as a whole, `last_applied` with it, and is never applied twice.
pub fn commit(
    generation: &Generation,
    storage_key: &StorageKey,
    applied: &AppliedBatch,
    log_id: &LogId,
) -> Result<(), CommitError> {
    let mut batch = generation.db.batch_of(applied.entries.len() * USUAL_ENTRY_BYTES);
    let version = version_in_force(generation);
    let rules = Rules::of(version);
    let [keys_were_ordered, keys_are_ordered] =
        [version, version_after(applied).unwrap_or(version)].map(|version| version >= wrapped_keys::SINCE_VERSION);
    if keys_are_ordered && !keys_were_ordered {
        wrapped_keys::activate(&mut batch, &generation.db, applied)?;
    }
    if !rules.state_is_split
        && let Some(split) = split_by(applied, generation)
    {
        batch.split(split)?;
    }
    for bucket in &applied.dropped_buckets {
        let from = StateKey::request_prefix(*bucket);
        let to = StateKey::request_prefix(bucket.saturating_add(1));
        batch.delete_range(Column::State, &from, &to)?;
    }
    let encrypts = version_after(applied).map_or(rules, Rules::of).records_are_encrypted;
    // Old tables keep the plain rows, and whatever older programs erased.
    let migrated = encrypts && !rules.records_are_encrypted && records::migrate(&mut batch, &generation.db)?;
    records::put(&mut batch, applied, encrypts)?;
    if migrated || erasure::is_in(applied, generation) {
        erasure::note(&mut batch, applied, log_id.index, keys_were_ordered)?;
    }
    for (tenant, key) in &applied.tenant_keys {
        batch.put(Column::TenantKeys, tenant.as_str().as_bytes(), &storage_key.wrap(tenant, key))?;
    }
    for entry in &applied.entries {
        batch.put(Column::Entries, &entry_key(entry.seq), &entry.leaf)?;
    }
    let keyring = TenantKeyring { generation, storage_key, new: &applied.tenant_keys };
    payloads::put(&mut batch, &keyring, applied, rules, keys_were_ordered)?;
    history::note_ended(&mut batch, applied, log_id.index, keys_are_ordered)?;
    if rules.entries_share_rows {
        indexes::put(&mut batch, &applied.entries, rules)?;
        tree::put(&mut batch, &applied.nodes, tree::READ_FROM_LEVEL)?;
    } else {
        applied.entries.chunks(1).try_for_each(|entry| indexes::put(&mut batch, entry, rules))?;
        tree::put(&mut batch, &applied.nodes, 0)?;
    }
    for (tenant, head) in &applied.tenant_heads {
        batch.put(Column::TenantHeads, tenant.as_str().as_bytes(), &encode_tenant_head(head))?;
    }
    put_seals(&mut batch, generation, applied)?;
    let usage = usage::Update::of(generation, applied);
    usage.iter().try_for_each(|usage| usage.put(&mut batch))?;
    batch.put(Column::Meta, meta::HEAD, &applied.head.encode())?;
    batch.put(Column::Meta, meta::LAST_APPLIED, &load::encode_position(log_id, rules))?;
    batch.write()?;
    generation.remember(&applied.state);
    usage.into_iter().for_each(usage::Update::publish);
    applied.tenant_keys.iter().for_each(|(tenant, _)| generation.tenant_keys.forget(tenant));
    Ok(())
}

/// The kernel version after a batch that changes the ledger's parameters.
fn version_after(applied: &AppliedBatch) -> Option<u32> {
    applied.state.iter().find_map(|(_, record)| match record.as_deref() {
        Some(Record::Ledger(ledger)) => Some(ledger.kernel_version),
        _ => None,
    })
}

/// The split, if this batch brings a version into force that has one. It lies behind every request and decision that is stored.
fn split_by(applied: &AppliedBatch, before: &Generation) -> Option<Split> {
    version_after(applied).filter(|version| Rules::of(*version).state_is_split)?;
    let minute = match before.get(&StateKey::RequestWindow).as_deref() {
        Some(Record::RequestWindow(window)) => window.newest + 1,
        _ => 0,
    };
    Some(Split::at(minute, applied.entries.first()?.seq.0))
}

/// Records that a Raft entry without commands was applied.
pub fn commit_position(
    generation: &Generation,
    log_id: &LogId,
    membership: Option<&StoredMembership>,
) -> Result<(), CommitError> {
    let mut batch = generation.db.batch();
    if let Some(membership) = membership {
        batch.put(Column::Meta, meta::MEMBERSHIP, &load::encode_membership(membership))?;
    }
    let rules = Rules::of(version_in_force(generation));
    batch.put(Column::Meta, meta::LAST_APPLIED, &load::encode_position(log_id, rules))?;
    Ok(batch.write()?)
}

/// Seals, cosignatures and anchors that the batch recorded.
fn put_seals(batch: &mut Batch<'_>, generation: &Generation, applied: &AppliedBatch) -> Result<(), CommitError> {
    let mut rows: Vec<SealRow> = Vec::new();
    for facts in &applied.sealed {
        let time = applied.entries.iter().find(|e| e.seq == facts.seq).map(|e| e.time).unwrap_or_default();
        rows.push(SealRow {
            start: facts.span_start,
            size: facts.size_after,
            root: facts.root_after,
            reason: facts.body.reason,
            tenant_map_root: facts.body.tenant_map_root,
            state_digest: facts.body.state_digest,
            time,
            cosigned: None,
            anchored: None,
        });
    }
    for (entry, body) in applied.entries.iter().zip(&applied.bodies) {
        match body {
            EventBody::SpanCosigned(body) => {
                let row = row_of(&mut rows, generation, body.size)?;
                row.cosigned = Some(CosignedRow {
                    checkpoint: body.checkpoint,
                    manifest: body.manifest,
                    cosignatures: body.cosignatures.clone(),
                });
            }
            EventBody::SpanAnchored(body) => {
                let row = row_of(&mut rows, generation, body.size)?;
                row.anchored = Some(AnchoredRow { sink_uri: body.sink_uri.clone(), seq: entry.seq });
            }
            _ => {}
        }
    }
    for row in &rows {
        batch.put(Column::Seals, &seal_key(row.size), &row.encode())?;
    }
    Ok(())
}

fn row_of<'a>(
    rows: &'a mut Vec<SealRow>,
    generation: &Generation,
    size: TreeSize,
) -> Result<&'a mut SealRow, CommitError> {
    let index = match rows.iter().position(|r| r.size == size) {
        Some(index) => index,
        None => {
            let row = generation.seal(size).map_err(inconsistent)?;
            rows.push(row.ok_or_else(|| CommitError::Inconsistent(format!("no seal of size {size}")))?);
            rows.len() - 1
        }
    };
    rows.get_mut(index).ok_or_else(|| CommitError::Inconsistent("seal row".to_owned()))
}
