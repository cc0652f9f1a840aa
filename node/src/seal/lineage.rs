//! Whether this node's copy of the ledger is the one that is gone on with.

use std::sync::Arc;
use std::time::Duration;

use assent_kernel::state::keys::LedgerRecord;
use assent_ledger::ids::NodeId;
use assent_ledger::lineage::LineageNote;

use crate::node::Node;
use crate::store::anchor::{AnchorError, AnchorTarget};

/// How often a node looks whether the ledger went on without it.
const LOOK_EVERY: Duration = Duration::from_secs(5);

/// Fences this node off when the ledger went on without it: a majority that was given up for lost may come back at any time. Runs until the node
/// stops.
pub async fn watch(node: Arc<Node>) {
    loop {
        // An archive that cannot be read is reported by whoever writes to it.
        if let Ok(Some(why)) = taken_over(&node).await {
            node.fence().raise(&why);
            return;
        }
        tokio::select! {
            () = tokio::time::sleep(LOOK_EVERY) => {}
            () = node.stopped() => return,
        }
    }
}

/// Why this node must neither lead nor sign, if the ledger went on without it.
///
/// Of a lineage that took over, every copy knows a founder: as a member, or by its keys, which stay on the record when they
/// are retired. A note that the root key did not sign says nothing.
pub async fn taken_over(node: &Node) -> Result<Option<String>, AnchorError> {
    let Some(LineageNote { lineage, .. }) = newest(node).await? else { return Ok(None) };
    let begun_by = |id: &NodeId| lineage.was_begun_by(*id);
    let follows = begun_by(&node.id())
        || node.members().keys().any(|id| begun_by(&NodeId(*id)))
        || node.ever_endorsed_nodes().iter().any(begun_by);
    let founders = lineage.founders.iter().map(|founder| (founder.node, founder.name.clone()));
    Ok((!follows).then(|| {
        format!(
            "the ledger was recovered without this node: lineage {} started at size {} with {}",
            lineage.number,
            lineage.size,
            crate::membership::named(founders)
        )
    }))
}

/// The newest lineage that took over from an earlier one.
async fn newest(node: &Node) -> Result<Option<LineageNote>, AnchorError> {
    match node.store().view().ledger() {
        Some(ledger) => Ok(signed(node.anchor(), &ledger).await?.into_iter().next()),
        None => Ok(None),
    }
}

/// Where this ledger's spans lie. Looked up each time, since the storage may not have been mounted the last time.
pub async fn archive(node: &Node) -> Result<AnchorTarget, AnchorError> {
    match node.store().view().ledger() {
        Some(ledger) => Ok(archive_of(node.anchor(), &signed(node.anchor(), &ledger).await?)),
        None => Ok(node.anchor().clone()),
    }
}

/// The archive of the first of these lineages, the newest first: one that lost anchored entries has begun it anew.
pub fn archive_of(anchor: &AnchorTarget, notes: &[LineageNote]) -> AnchorTarget {
    let begun = notes.iter().find(|note| note.lineage.lost.is_some());
    begun.map_or_else(|| anchor.clone(), |note| anchor.of_lineage(note.lineage.number))
}

/// The number of the lineage that this node is of; 0 for the ledger's beginning.
pub async fn number(node: &Node) -> Result<u32, AnchorError> {
    Ok(newest(node).await?.map_or(0, |note| note.lineage.number))
}

/// The lineages that the root key has signed, the newest first. Whatever else lies there hides nothing, though its number may be higher.
pub async fn signed(anchor: &AnchorTarget, ledger: &LedgerRecord) -> Result<Vec<LineageNote>, AnchorError> {
    let mut found = Vec::new();
    for number in anchor.lineages().await?.into_keys().rev().filter(|number| *number > 0) {
        let note = match anchor.lineage(number).await {
            Err(AnchorError::Lineage { .. }) => continue,
            read => read?,
        };
        let is_signed = |note: &LineageNote| {
            let LineageNote { lineage, .. } = note;
            (&lineage.origin, lineage.number) == (&ledger.origin, number) && note.verify(&ledger.root_key).is_ok()
        };
        found.extend(note.filter(is_signed));
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_ledger::hash::empty_root;
    use assent_ledger::ids::{Origin, Time, TreeSize};
    use assent_ledger::keys::SecretKey;
    use assent_ledger::lineage::{Founder, Lineage, Lost};

    #[tokio::test]
    async fn what_the_root_key_did_not_sign_hides_nothing() {
        let (origin, root) = (Origin::new("assent.test/one").unwrap(), SecretKey::from_seed(&[1; 32]));
        let ledger = LedgerRecord {
            origin: origin.clone(),
            root_key: root.public(),
            quorum: 1,
            seal_entries: 1,
            seal_seconds: 1,
            interval_max_seconds: 1,
            kernel_version: 1,
            first_kernel_version: 1,
            created: Time(0),
            signature: [0; 64],
        };
        let address = || "n1.test:1".to_owned();
        let founder =
            Founder { node: NodeId(1), name: "n1".to_owned(), client_address: address(), peer_address: address() };
        let (size, founders) = (TreeSize(0), vec![founder]);
        let (root_hash, lost) = (empty_root(), None);
        let lineage = |number| Lineage {
            origin: origin.clone(),
            number,
            size,
            root: root_hash,
            lost,
            founders: founders.clone(),
        };
        let folder = tempfile::tempdir().unwrap();
        let anchor = AnchorTarget::local(folder.path(), &origin);
        assert_eq!(signed(&anchor, &ledger).await.unwrap(), []);
        let lost = Some(Lost { size: TreeSize(9), root: root_hash });
        let (first, second) = (Lineage { lost, ..lineage(1) }.signed(&root), lineage(2).signed(&root));
        anchor.begin_lineage(&first).await.unwrap();
        anchor.begin_lineage(&second).await.unwrap();
        anchor.begin_lineage(&lineage(3).signed(&SecretKey::from_seed(&[2; 32]))).await.unwrap();
        anchor.begin_lineage(&LineageNote::unsigned(lineage(4))).await.unwrap();
        let notes = folder.path().join(assent_ledger::archive::ledger_prefix(&origin)).join("lineage");
        std::fs::write(notes.join("5"), "anything").unwrap();
        std::fs::copy(notes.join("2"), notes.join("6")).unwrap();
        let notes = signed(&anchor, &ledger).await.unwrap();
        assert_eq!(notes, [second, first]);
        // The second goes on in the archive that the first has begun anew.
        assert_eq!(archive_of(&anchor, &notes).uri().await.unwrap(), anchor.of_lineage(1).uri().await.unwrap());
    }
}
