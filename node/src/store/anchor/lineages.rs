//! The lineage notes stored beside the spans, and the new archive that a lineage can start.

use std::collections::BTreeMap;
use std::sync::Arc;

use assent_kernel::state::keys::LedgerRecord;
use assent_ledger::limits::LINEAGE_BYTES_MAX;
use assent_ledger::lineage::{self, LineageNote};
use assent_storage::{StorageError, StoredObject};
use futures::TryStreamExt;

use super::{AnchorError, AnchorTarget};

impl AnchorTarget {
    /// The new archive that a lineage has started.
    pub fn of_lineage(&self, number: u32) -> Self {
        AnchorTarget { lineage: number, shared: Arc::default(), ..self.clone() }
    }

    /// Whether no span of this ledger is there yet: a ledger is never begun over a prefix that it does not know.
    pub async fn is_empty(&self) -> Result<bool, AnchorError> {
        let notes = format!("{}/", self.notes());
        let objects = self.storage().await?.list(&self.ledger, "");
        Ok(objects.try_all(|object| std::future::ready(object.path.starts_with(&notes))).await?)
    }

    /// Whether the storage lets only one of two notes in that come at the same moment.
    pub async fn puts_only_if_absent(&self) -> Result<bool, AnchorError> {
        let storage = self.storage().await?;
        Ok(*self.puts_only_if_absent.get_or_try_init(|| storage.puts_only_if_absent()).await?)
    }

    /// Puts down the beginning of a lineage, and says which one is there: the first that was put down under its number.
    ///
    /// A crash before the put leaves nothing, one after it the note, which the next try reads.
    pub async fn begin_lineage(&self, note: &LineageNote) -> Result<LineageNote, AnchorError> {
        let path = format!("{}/{}", self.notes(), note.lineage.number);
        self.policy().await?;
        match self.write(&path, note.to_string().into(), self.shared_lock(&[], assent_storage::now())).await {
            Ok(()) | Err(AnchorError::Store(StorageError::Conflict { .. })) => {}
            Err(error) => return Err(error),
        }
        Ok(self.lineage(note.lineage.number).await?.ok_or(StorageError::ReadBack { path })?)
    }

    /// The beginning of a lineage, if it is there.
    pub async fn lineage(&self, number: u32) -> Result<Option<LineageNote>, AnchorError> {
        let path = format!("{}/{number}", self.notes());
        let read = self.read(&path, LINEAGE_BYTES_MAX).await?.map(|bytes| LineageNote::parse(&bytes));
        read.transpose().map_err(|source| AnchorError::Lineage { path, source })
    }

    /// The notes of lineages by their numbers, whatever they say.
    pub async fn lineages(&self) -> Result<BTreeMap<u32, StoredObject>, AnchorError> {
        self.named(&self.notes()).await
    }

    fn notes(&self) -> String {
        format!("{}/{}", self.ledger, lineage::NOTES)
    }
}

/// The archive in use after these lineages, which are ordered newest first. A lineage that lost anchored entries starts a new archive.
pub fn archive_of(anchor: &AnchorTarget, notes: &[LineageNote]) -> AnchorTarget {
    let begun = notes.iter().find(|note| note.lineage.lost.is_some());
    begun.map_or_else(
        || anchor.clone(),
        |note| AnchorTarget { shared_max: note.lineage.size, ..anchor.of_lineage(note.lineage.number) },
    )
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
    use assent_ledger::ids::{NodeId, Origin, Time, TreeSize};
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
        // The second continues in the archive that the first has started.
        assert_eq!(archive_of(&anchor, &notes).uri().await.unwrap(), anchor.of_lineage(1).uri().await.unwrap());
    }
}
