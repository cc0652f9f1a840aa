//! The tree's nodes. Fifteen of sixteen lie on its lowest levels, and few of those are ever asked for: a proof hashes them from the leaves.

use assent_ledger::hash::{Hash, leaf_hash, node_hash};
use assent_ledger::ids::{Seq, TreeSize};
use assent_ledger::tree::{NodeAddress, NodeRead};

use super::columns::{Column, entry_key, node_key};
use super::db::{Batch, DbError};
use super::generation::Generation;

/// The lowest level that is read. Programs without kernel version 9 read all.
pub(super) const READ_FROM_LEVEL: u8 = 4;

/// Writes the nodes from a level upwards.
pub(super) fn put(batch: &mut Batch<'_>, nodes: &[(NodeAddress, Hash)], from_level: u8) -> Result<(), DbError> {
    let mut nodes: Vec<_> = nodes.iter().filter(|(address, _)| address.level >= from_level).collect();
    // Ascending keys go into a memtable without a search.
    nodes.sort_by_key(|(address, _)| address.level);
    nodes.into_iter().try_for_each(|(address, hash)| batch.put(Column::Nodes, &node_key(*address), hash.as_bytes()))
}

impl NodeRead for Generation {
    type Error = DbError;

    fn node(&self, address: NodeAddress) -> Result<Option<Hash>, DbError> {
        match address.level {
            0 => Ok(self.db.get(Column::Entries, &entry_key(Seq(address.index)))?.map(|leaf| leaf_hash(&leaf))),
            1..READ_FROM_LEVEL => {
                let Some(left) = address.index.checked_mul(2) else { return Ok(None) };
                let below = |index| self.node(NodeAddress { level: address.level - 1, index });
                Ok(below(left)?.zip(below(left + 1)?).map(|(left, right)| node_hash(&left, &right)))
            }
            _ => Ok(self.db.get(Column::Nodes, &node_key(address))?.and_then(|hash| hash.try_into().ok()).map(Hash)),
        }
    }
}

impl Generation {
    /// Root of the tree over the first `size` entries, recomputed from what is stored.
    pub fn root_at(&self, size: TreeSize) -> Result<Hash, String> {
        assent_ledger::tree::root_at(self, size).map_err(|e| e.to_string())
    }
}
