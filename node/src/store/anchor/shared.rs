//! Locates objects in an archive that shares its first spans with earlier archives.

use std::future::ready;

use assent_ledger::archive::SharedSpans;
use assent_ledger::ids::TreeSize;
use assent_ledger::limits::LINEAGE_BYTES_MAX;
use assent_ledger::lineage::archive_folder;
use assent_storage::StoredObject;
use futures::TryStreamExt;

use super::{AnchorError, AnchorTarget, below};

impl AnchorTarget {
    /// Begins this archive with a reference to the spans, bases and attestations of `before` up to a size. It is one idempotent write.
    pub async fn begin_with(&self, before: &AnchorTarget, until: TreeSize) -> Result<(), AnchorError> {
        // It checks the clock that the lock date comes from.
        self.policy().await?;
        let shared = before.shared().await?.continued(before.lineage, until);
        self.write(&self.shared_path(), shared.to_string().into(), self.shared_lock(&[], assent_storage::now())).await
    }

    /// That reference, if it exists.
    pub(crate) async fn shared_object(&self) -> Result<Option<StoredObject>, AnchorError> {
        Ok(self.storage().await?.find(&self.shared_path()).await?)
    }

    fn shared_path(&self) -> String {
        format!("{}/{}", self.prefix(), SharedSpans::FILE)
    }

    /// The prefix that receives this archive's new spans.
    pub(super) fn prefix(&self) -> String {
        self.prefix_of(self.lineage)
    }

    /// The full path of something that belongs to the checkpoint of this size.
    pub(super) async fn locate(&self, size: TreeSize, path: &str) -> Result<String, AnchorError> {
        let lineage = self.shared().await?.lineage_at(size).unwrap_or(self.lineage);
        Ok(format!("{}/{path}", self.prefix_of(lineage)))
    }

    /// Visits a directory's objects in order, from the names that begin with `from` on, while `visit` returns true. `parse` gives a name's
    /// checkpoint size and meaning.
    pub(super) async fn walk<T>(
        &self,
        directory: &str,
        from: u64,
        parse: fn(&str) -> Option<(TreeSize, T)>,
        mut visit: impl FnMut(T, StoredObject) -> bool,
    ) -> Result<(), AnchorError> {
        let (shared, storage) = (self.shared().await?, self.storage().await?);
        for lineage in shared.lineages_from(TreeSize(from)).into_iter().chain([self.lineage]) {
            let place = format!("{}/{directory}", self.prefix_of(lineage));
            let goes_on = storage.list(&place, &format!("{from:020}")).try_all(|object| {
                ready(match parse(below(&place, &object)) {
                    Some((size, name)) if shared.lineage_at(size).unwrap_or(self.lineage) == lineage => {
                        visit(name, object)
                    }
                    _ => true,
                })
            });
            if !goes_on.await? {
                break;
            }
        }
        Ok(())
    }

    fn prefix_of(&self, lineage: u32) -> String {
        if lineage == 0 { self.ledger.clone() } else { format!("{}/{}", self.ledger, archive_folder(lineage)) }
    }

    async fn shared(&self) -> Result<&SharedSpans, AnchorError> {
        let read = || async {
            let path = self.shared_path();
            let bytes = if self.lineage == 0 { None } else { self.read(&path, LINEAGE_BYTES_MAX).await? };
            // A foreign object must not keep a ledger from an archive that has its own copies.
            Ok(bytes.and_then(|bytes| SharedSpans::parse(&bytes, self.shared_max)).unwrap_or_default())
        };
        self.shared.get_or_try_init(read).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_ledger::archive::{Layout, SpanFolder, SpanName, SpanObject};
    use assent_ledger::ids::{Origin, Seq};

    async fn put(archive: &AnchorTarget, start: u64, end: u64) -> SpanFolder {
        let folder = SpanFolder { span: SpanName { start: Seq(start), end: TreeSize(end) }, layout: Layout::Packed };
        archive.put(folder, SpanObject::Manifest, archive.lineage.to_string().into()).await.unwrap();
        folder
    }

    #[tokio::test]
    async fn an_archive_reads_shared_spans_in_place_and_never_lost_ones() {
        let directory = tempfile::tempdir().unwrap();
        let first = AnchorTarget::local(directory.path(), &Origin::new("assent.test/one").unwrap());
        let (kept, _lost) = (put(&first, 0, 3).await, put(&first, 3, 9).await);
        let (second, third) = (first.of_lineage(1), first.of_lineage(2));
        second.begin_with(&first, TreeSize(3)).await.unwrap();
        let (reused, _lost) = (put(&second, 3, 9).await, put(&second, 9, 11).await);
        third.begin_with(&second, TreeSize(9)).await.unwrap();
        let newest = put(&third, 9, 12).await;

        assert_eq!(third.spans_from(Seq(0)).await.unwrap(), [kept, reused, newest]);
        assert_eq!(third.first_span_from(Seq(9)).await.unwrap(), Some(newest.span));
        for (folder, writer) in [(kept, b"0"), (reused, b"1"), (newest, b"2")] {
            assert_eq!(third.object(folder, SpanObject::Manifest, 9).await.unwrap().unwrap(), writer);
        }
        assert_eq!(std::fs::read_dir(directory.path().join("assent.test_one/from-2/spans.2")).unwrap().count(), 1);
    }
}
