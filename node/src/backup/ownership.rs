//! Proves that a backup belongs to this ledger's history, before the leader extends it or deletes from it.
//!
//! A root covers every entry since the genesis, so it distinguishes ledgers with the same name and keys, and forks of one ledger.

use std::io;
use std::sync::Arc;

use assent_ledger::hash::Hash;
use assent_ledger::ids::{NodeId, TreeSize};
use assent_ledger::tree::root_at;
use openraft::storage::RaftLogReader;

use super::copies::{self, Copy};
use super::limits::OWNERSHIP_FILES_MAX;
use super::log::{self, Contents, Head, Piece};
use super::vault::Vault;
use super::{BackupError, unless_outage};
use crate::consensus::leadership::Leadership;
use crate::consensus::log_store::RaftLogStore;
use crate::store::Store;
use crate::store::replication::codec::encode_entry_payload;
use crate::support::runtime::run_blocking;

/// The history that a backup is compared with.
pub struct History<'a> {
    pub store: &'a Arc<Store>,
    pub raft_log: &'a RaftLogStore,
    pub leadership: &'a Leadership,
}

/// The end of this node's Raft log. No leader of this ledger has shipped a later entry than the current leader has.
pub fn last_index(leadership: &Leadership, store: &Store) -> u64 {
    leadership.raft_metrics().last_log_index.unwrap_or(0).max(Head::of(store).index)
}

/// The warning about a backup that the leader does not touch.
pub fn refusal(vault: &Vault, cause: &str) -> String {
    format!(
        "{} may belong to another ledger or history, so nothing is written or deleted there: {cause}; move it elsewhere, or configure \
         another backup location",
        vault.location()
    )
}

impl History<'_> {
    /// The reason to refuse a backup with these copies and log pieces; `None` if it is empty or this history's own.
    pub async fn objection(
        &self,
        vault: &Vault,
        indexes: &[u64],
        pieces: &[Piece],
    ) -> Result<Option<String>, BackupError> {
        let listed = pieces.iter().map(|piece| piece.last).chain(indexes.iter().copied()).max();
        let Some(listed) = listed else { return Ok(None) };
        let end = last_index(self.leadership, self.store);
        if listed > end {
            return Ok(Some(format!("it has Raft entries up to {listed}, but this ledger has only reached {end}")));
        }
        let mut is_proven = false;
        for &index in indexes {
            let Ok(copy) = unless_outage(copies::read(vault, index).await)? else { continue };
            if !run_blocking(|| self.has_copy(&copy)) {
                return Ok(Some(format!("copy {index} does not match this ledger")));
            }
            is_proven = true;
        }
        let mut newest = newest_readable(vault, pieces).await?;
        if newest.is_none() && !pieces.is_empty() {
            // The caller may have listed only the tail, and a copy from before a fork matches both histories.
            newest = newest_readable(vault, &log::pieces(vault).await?).await?;
        }
        if let Some((piece, contents)) = newest {
            if !self.has_piece(&contents).await? {
                return Ok(Some(format!("{} does not match this ledger", piece.name())));
            }
            // One piece proves nothing about unreadable copies: it may have been shipped just after the storage was replaced.
            is_proven = is_proven
                || match indexes.first() {
                    Some(&oldest) => piece.last >= listed && log_starts_by(vault, oldest).await?,
                    None => true,
                };
        }
        if is_proven || parts_decrypt(vault).await? {
            return Ok(None);
        }
        Ok(Some("its files cannot be read with keys.storage".to_owned()))
    }

    fn has_copy(&self, copy: &Copy) -> bool {
        let (own, size) = (Head::of(self.store), TreeSize(copy.header.size));
        if copy.index() <= own.index && size > own.size {
            return false;
        }
        match self.store.root_at(size) {
            Ok(root) => root == Hash(copy.header.root),
            // Its last entries are pruned, or not applied yet. Routine checks must not depend on the archive.
            Err(_) => copy.header.meta.last_membership.voter_ids().any(|id| self.knows_node(id)),
        }
    }

    async fn has_piece(&self, contents: &Contents) -> Result<bool, BackupError> {
        let Some(last) = contents.entries.last() else { return Ok(false) };
        let (index, mut raft_log) = (last.log_id.index, self.raft_log.clone());
        let logged = raft_log.limited_get_log_entries(index, index + 1).await?;
        let is_logged = logged
            .first()
            .filter(|entry| entry.log_id.index == index)
            .map(|entry| entry.log_id == last.log_id && encode_entry_payload(entry) == encode_entry_payload(last));
        let own = Head::of(self.store);
        let Some(head) = contents.head.filter(|head| head.index <= own.index) else {
            return Ok(is_logged.unwrap_or_else(|| self.knows_node(last.log_id.leader_id.node_id)));
        };
        if is_logged == Some(false) || head.size > own.size {
            return Ok(false);
        }
        // This reads the archive only if the backup's last entries were pruned while nothing could be shipped.
        let store = Arc::clone(self.store);
        let root = tokio::task::spawn_blocking(move || {
            root_at::<Store>(&store, head.size).map_err(|error| {
                io::Error::other(format!(
                    "cannot compare the backup with this ledger: {error}; if those entries are permanently lost, move the backup \
                     elsewhere"
                ))
            })
        });
        Ok(root.await.map_err(io::Error::other)?? == head.root)
    }

    /// Node ids are random, so they identify the ledger where no root can be compared. They do not distinguish forks.
    fn knows_node(&self, id: u64) -> bool {
        self.leadership.members().contains_key(&id) || self.leadership.ever_endorsed_nodes().contains(&NodeId(id))
    }
}

async fn newest_readable(vault: &Vault, pieces: &[Piece]) -> Result<Option<(Piece, Contents)>, BackupError> {
    for &piece in pieces.iter().rev().take(OWNERSHIP_FILES_MAX) {
        if let Ok(contents) = unless_outage(log::get(vault, piece).await)? {
            return Ok(Some((piece, contents)));
        }
    }
    Ok(None)
}

/// Whether the oldest piece decrypts, and starts no later than the entry after this copy.
async fn log_starts_by(vault: &Vault, copy: u64) -> Result<bool, BackupError> {
    let oldest = log::pieces(vault).await?.first().copied();
    let Some(oldest) = oldest.filter(|piece| piece.first <= copy + 1) else { return Ok(false) };
    Ok(unless_outage(vault.get(&oldest.name()).await)?.is_ok())
}

/// Distinguishes damaged index files from a backup under another storage key.
async fn parts_decrypt(vault: &Vault) -> Result<bool, BackupError> {
    let parts = copies::names_of_parts(vault).await?;
    for part in parts.iter().take(OWNERSHIP_FILES_MAX) {
        if unless_outage(vault.get(&copies::part_name(part)).await)?.is_err() {
            return Ok(false);
        }
    }
    Ok(!parts.is_empty())
}
