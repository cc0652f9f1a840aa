//! The tree's nodes. Fifteen of sixteen lie on its lowest levels, and few of those are ever asked for: a proof hashes them from the leaves.

use std::collections::BTreeSet;

use assent_ledger::hash::{Hash, leaf_hash, node_hash};
use assent_ledger::ids::{Seq, TreeSize};
use assent_ledger::tree::{NodeAddress, NodeRead};

use super::columns::{Column, entry_key, node_key};
use super::db::{Batch, DbError};
use super::generation::Generation;
use super::{Store, StoreError};

/// The lowest level that is read. Programs without kernel version 9 read all.
pub(super) const READ_FROM_LEVEL: u8 = 4;
/// The leaves below one node of that level.
const GROUP: u64 = 1 << READ_FROM_LEVEL;

/// Writes the nodes from a level upwards.
pub(super) fn put(batch: &mut Batch<'_>, nodes: &[(NodeAddress, Hash)], from_level: u8) -> Result<(), DbError> {
    let mut nodes: Vec<_> = nodes.iter().filter(|(address, _)| address.level >= from_level).collect();
    // Ascending keys go into a memtable without a search.
    nodes.sort_by_key(|(address, _)| address.level);
    nodes.into_iter().try_for_each(|(address, hash)| batch.put(Column::Nodes, &node_key(*address), hash.as_bytes()))
}

/// Keeps the hashes of a pruned span that are in a group with its ends or with an entry that stays. Roots at seals and proofs of those
/// entries then need no archive, and every archived hash can be checked against the tree.
pub(super) fn keep_around(
    batch: &mut Batch<'_>,
    view: &Generation,
    start: Seq,
    hashes: &[Hash],
    kept: &[Seq],
) -> Result<(), DbError> {
    let key = |level, index: u64| node_key(NodeAddress { level, index: index >> level });
    // Before kernel version 9 all levels were stored.
    if view.db.get(Column::Nodes, &key(0, start.0))?.is_some() {
        let end = start.0 + hashes.len() as u64;
        (0..READ_FROM_LEVEL)
            .try_for_each(|level| batch.delete_range(Column::Nodes, &key(level, start.0), &key(level, end)))?;
    }
    let groups: BTreeSet<u64> = kept.iter().map(|seq| seq.0 / GROUP).collect();
    let mut hashes = (start.0..).zip(hashes).filter(|(index, _)| groups.contains(&(index / GROUP)));
    hashes.try_for_each(|(index, hash)| batch.put(Column::Nodes, &key(0, index), hash.as_bytes()))
}

/// A node from the hashes of its leaves.
fn hashed<E>(address: NodeAddress, leaf: &impl Fn(u64) -> Result<Option<Hash>, E>) -> Result<Option<Hash>, E> {
    let Some(level) = address.level.checked_sub(1) else { return leaf(address.index) };
    let Some(left) = address.index.checked_mul(2) else { return Ok(None) };
    let below = |index| hashed(NodeAddress { level, index }, leaf);
    Ok(below(left)?.zip(below(left + 1)?).map(|(left, right)| node_hash(&left, &right)))
}

/// Only what the node has itself, so that sealing and fencing never depend on the archive.
impl NodeRead for Generation {
    type Error = DbError;

    fn node(&self, address: NodeAddress) -> Result<Option<Hash>, DbError> {
        let stored = |address| {
            Ok(self.db.get(Column::Nodes, &node_key(address))?.and_then(|hash| hash.try_into().ok()).map(Hash))
        };
        if address.level >= READ_FROM_LEVEL {
            return stored(address);
        }
        hashed(address, &|index| match self.db.get(Column::Entries, &entry_key(Seq(index)))? {
            Some(leaf) => Ok(Some(leaf_hash(&leaf))),
            None => stored(NodeAddress { level: 0, index }),
        })
    }
}

/// The whole tree, with the hashes of pruned entries from the archive.
impl NodeRead for Store {
    type Error = StoreError;

    fn node(&self, address: NodeAddress) -> Result<Option<Hash>, StoreError> {
        if address.level >= READ_FROM_LEVEL {
            return Ok(self.view().node(address)?);
        }
        hashed(address, &|index| self.leaf_hash_at(Seq(index)))
    }
}

impl Generation {
    /// Whether the tree has these leaf hashes from `start` on.
    pub(super) fn has_leaf_hashes(&self, start: Seq, hashes: &[Hash]) -> Result<bool, DbError> {
        let given = |index: u64| Ok::<_, DbError>(hashes.get((index - start.0) as usize).copied());
        let (mut next, end) = (start.0, start.0 + hashes.len() as u64);
        while next < end {
            let level = if next.is_multiple_of(GROUP) && next + GROUP <= end { READ_FROM_LEVEL } else { 0 };
            let address = NodeAddress { level, index: next >> level };
            if self.node(address)? != hashed(address, &given)? {
                return Ok(false);
            }
            next += 1 << level;
        }
        Ok(true)
    }

    /// Root of the tree over the first `size` entries, recomputed from what is stored.
    pub fn root_at(&self, size: TreeSize) -> Result<Hash, String> {
        assent_ledger::tree::root_at(self, size).map_err(|e| e.to_string())
    }
}
