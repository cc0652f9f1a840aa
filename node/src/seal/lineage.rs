//! Whether this node's copy of the ledger is the one that is gone on with.

use std::sync::Arc;
use std::time::Duration;

use assent_ledger::ids::NodeId;
use assent_ledger::lineage::LineageNote;

use crate::consensus::leadership::Leadership;
use crate::store::Store;
use crate::store::anchor::{AnchorError, AnchorTarget, archive_of, signed};
use crate::store::fence::Fence;
use crate::support::shutdown::Shutdown;

/// How often a node looks whether the ledger went on without it.
const LOOK_EVERY: Duration = Duration::from_secs(5);

/// The lineages of a node's ledger, as its archive records them.
#[derive(Clone)]
pub(crate) struct Lineages {
    pub anchor: AnchorTarget,
    pub store: Arc<Store>,
}

impl Lineages {
    /// Where this ledger's spans lie. Looked up each time, since the storage may not have been mounted the last time.
    pub async fn archive(&self) -> Result<AnchorTarget, AnchorError> {
        Ok(archive_of(&self.anchor, &self.signed().await?))
    }

    /// The current archive and all earlier ones.
    pub(crate) async fn archives(&self) -> Result<Vec<AnchorTarget>, AnchorError> {
        let notes = self.signed().await?;
        let histories = (0..=notes.len()).filter_map(|newest| notes.get(newest..));
        let mut archives: Vec<_> = histories.map(|notes| archive_of(&self.anchor, notes)).collect();
        archives.dedup_by_key(|archive| archive.spans_prefix());
        Ok(archives)
    }

    /// The number of the lineage that this node is of; 0 for the ledger's beginning.
    pub async fn number(&self) -> Result<u32, AnchorError> {
        Ok(self.signed().await?.first().map_or(0, |note| note.lineage.number))
    }

    /// The lineages that took over from an earlier one, the newest first.
    pub(crate) async fn signed(&self) -> Result<Vec<LineageNote>, AnchorError> {
        match self.store.view().ledger() {
            Some(ledger) => signed(&self.anchor, &ledger).await,
            None => Ok(Vec::new()),
        }
    }
}

/// Fences this node off when the ledger went on without it: a majority that was given up for lost may come back at any time. Runs until the node
/// stops.
pub(crate) async fn watch(lineages: Lineages, leadership: Arc<Leadership>, fence: Arc<Fence>, shutdown: Shutdown) {
    loop {
        // An archive that cannot be read is reported by whoever writes to it.
        if let Ok(Some(why)) = taken_over(&lineages, &leadership).await {
            fence.raise(&why);
            return;
        }
        if !shutdown.sleep(LOOK_EVERY).await {
            return;
        }
    }
}

/// Why this node must neither lead nor sign, if the ledger went on without it.
///
/// Of a lineage that took over, every copy knows a founder: as a member, or by its keys, which stay on the record when they
/// are retired. A note that the root key did not sign says nothing.
pub(crate) async fn taken_over(lineages: &Lineages, leadership: &Leadership) -> Result<Option<String>, AnchorError> {
    Ok(superseded(&lineages.signed().await?, leadership))
}

/// The same for signed notes that were already read, newest first.
pub(super) fn superseded(notes: &[LineageNote], leadership: &Leadership) -> Option<String> {
    let lineage = &notes.first()?.lineage;
    let begun_by = |id: &NodeId| lineage.was_begun_by(*id);
    let follows = begun_by(&leadership.id())
        || leadership.members().keys().any(|id| begun_by(&NodeId(*id)))
        || leadership.ever_endorsed_nodes().iter().any(begun_by);
    let founders = lineage.founders.iter().map(|founder| (founder.node, founder.name.clone()));
    (!follows).then(|| {
        format!(
            "the ledger was recovered without this node: lineage {} started at size {} with {}",
            lineage.number,
            lineage.size,
            named(founders)
        )
    })
}

/// Nodes for people.
pub(crate) fn named(nodes: impl IntoIterator<Item = (NodeId, String)>) -> String {
    let shown: Vec<String> = nodes.into_iter().map(|(id, name)| format!("{name} ({id})")).collect();
    shown.join(", ")
}
