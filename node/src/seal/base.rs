//! The public base of a marked span. It depends only on the entries before the span, so every node and every retry makes the same bytes.

use assent_kernel::state::keys::KeyEvent;
use assent_kernel::state::{Record, StateKey};
use assent_ledger::archive::{Base, KeyChange};
use assent_ledger::base::BaseMarked;
use assent_ledger::entry::EntryView;
use assent_ledger::ids::{Seq, TenantId, TreeSize};
use assent_ledger::map::TenantMapLeaf;
use assent_ledger::seal::{KeyEndorsed, KeyRetired};
use assent_ledger::tree::{Frontier, NodeAddress, NodeRead};

use super::sealer::{SealError, other};
use crate::store::Store;
use crate::store::seals::SealRow;
use crate::store::span::opaque_id;

/// System entries in one read of the index.
const PAGE_ENTRIES: usize = 1_024;

/// The base of a span; `None` if the span has no marker.
pub(super) fn build(store: &Store, seal: &SealRow) -> Result<Option<Base>, SealError> {
    let Some(previous) = seal.start.0.checked_sub(1) else { return Ok(None) };
    if !is_system_entry(store, Seq(seal.size.0.saturating_sub(2)), &[BaseMarked::KIND])? {
        return Ok(None);
    }
    let mut tenants = Vec::new();
    for (tenant, head) in store.tenant_heads_before(seal.start).map_err(other)? {
        let id = opaque_id(store, &tenant).map_err(other)?;
        tenants.push(TenantMapLeaf { id, count: head.count, last: head.last });
    }
    tenants.sort_by_key(|leaf| leaf.id);
    Ok(Some(Base {
        frontier: frontier(store, seal.start.0)?,
        last: store.leaf_hash_at(Seq(previous)).map_err(other)?.ok_or_else(|| other("the previous seal is missing"))?,
        tenants,
        genesis: store.view().ledger().ok_or_else(|| other("the store contains no ledger"))?.into_genesis(),
        keys: keys_before(store, seal.start)?,
    }))
}

fn is_system_entry(store: &Store, seq: Seq, kinds: &[&str]) -> Result<bool, SealError> {
    let leaf = store.entry(seq).map_err(other)?.ok_or_else(|| other(format!("entry {seq} is missing")))?;
    let view = EntryView::parse(&leaf).map_err(other)?;
    Ok(view.tenant == TenantId::system().as_str() && kinds.contains(&view.kind))
}

pub(crate) fn frontier(store: &Store, size: u64) -> Result<Frontier, SealError> {
    let (nodes, mut roots) = (store.nodes(), Vec::new());
    for level in (0..64).rev().filter(|level| (size >> level) & 1 == 1) {
        let root = nodes.node(NodeAddress { level, index: (size >> level) - 1 }).map_err(other)?;
        roots.push(root.ok_or_else(|| other(format!("the tree of size {size} lacks a node at level {level}")))?);
    }
    Frontier::from_parts(TreeSize(size), roots).map_err(other)
}

/// The state has no positions for key events, and older entries may be pruned, so this removes one event for each later entry.
fn keys_before(store: &Store, start: Seq) -> Result<Vec<KeyChange>, SealError> {
    let (mut keys, mut from) = (recorded_keys(store)?, start);
    let count = keys.len();
    loop {
        let page = store.tenant_entries(&TenantId::system(), from, PAGE_ENTRIES).map_err(other)?;
        let Some(last) = page.last() else { break };
        from = Seq(last.0 + 1);
        for seq in page {
            if is_system_entry(store, seq, &[KeyEndorsed::KIND, KeyRetired::KIND])? {
                keys.pop();
            }
        }
    }
    if recorded_keys(store)?.len() == count { Ok(keys) } else { Err(other("the keys changed while a base was built")) }
}

/// Bypasses the state's cache, which can lag behind the entries.
fn recorded_keys(store: &Store) -> Result<Vec<KeyChange>, SealError> {
    let change = |event: &KeyEvent| match event {
        KeyEvent::Endorsed(body) => KeyChange::Endorsed(body.clone()),
        KeyEvent::Retired(body) => KeyChange::Retired(body.clone()),
    };
    match store.records(|_| StateKey::Keyring, "", 1).map_err(other)?.pop() {
        Some((_, Record::Keyring(record))) => Ok(record.events.iter().map(change).collect()),
        _ => Err(other("the store contains no keys")),
    }
}
