//! The bases next to the spans, and finding what remains of an archive after expiry.

use assent_ledger::archive::{Base, Layout, SpanName};
use assent_ledger::ids::{Seq, TreeSize};
use assent_storage::StoredObject;
use bytes::Bytes;
use futures::TryStreamExt;

use super::{AnchorError, AnchorTarget, SpanUpload, below};

impl SpanUpload<'_> {
    /// Writes the span's base under the lock of its shared objects, or checks that the same bytes exist.
    pub async fn put_base(&self, base: &Base) -> Result<(), AnchorError> {
        let path = format!("{}/{}", self.target.prefix, Base::path(self.folder.span.end));
        self.target.write(&path, base.to_string().into(), self.shared).await
    }

    /// Copies an object of this span's base from another archive. `state-<days>-<number>` keeps the lock of its class.
    pub(super) async fn copy_base(&self, from: &AnchorTarget, object: &StoredObject) -> Result<(), AnchorError> {
        let Some(bytes) = from.read_unless_deleted(object).await? else { return Ok(()) };
        let path = below(&from.prefix, object);
        match path.split('-').nth(1).and_then(|days| days.parse().ok()) {
            Some(days) => self.target.put_state(path, bytes, days, self.sealed).await,
            None => self.target.write(&format!("{}/{path}", self.target.prefix), bytes, self.shared).await,
        }
    }
}

impl AnchorTarget {
    /// All objects of the bases from one checkpoint size to another, both included, each with its base's size.
    pub async fn bases(&self, from: TreeSize, to: TreeSize) -> Result<Vec<(TreeSize, StoredObject)>, AnchorError> {
        let place = format!("{}/{}", self.prefix, Base::FOLDER);
        let (mut objects, mut found) = (self.storage().await?.list(&place, &format!("{:020}", from.0)), Vec::new());
        while let Some(object) = objects.try_next().await? {
            match below(&place, &object).split_once('/').and_then(|(name, _)| Base::size_of(name)) {
                Some(size) if size > to => break,
                Some(size) => found.push((size, object)),
                None => {}
            }
        }
        Ok(found)
    }

    /// The first span from `start` on that still has an object.
    pub async fn first_span_from(&self, start: Seq) -> Result<Option<SpanName>, AnchorError> {
        for layout in Layout::ALL {
            let place = format!("{}/{}", self.prefix, layout.folder());
            let mut objects = self.storage().await?.list(&place, &format!("{:020}", start.0));
            while let Some(object) = objects.try_next().await? {
                if let Some(span) = below(&place, &object).split('/').next().and_then(|name| name.parse().ok()) {
                    return Ok(Some(span));
                }
            }
        }
        Ok(None)
    }

    /// A listed object's bytes; `None` if a lifecycle rule has deleted it since.
    pub(super) async fn read_unless_deleted(&self, object: &StoredObject) -> Result<Option<Bytes>, AnchorError> {
        let storage = self.storage().await?;
        match storage.read(object, None).await {
            Err(_) if storage.find(&object.path).await?.is_none() => Ok(None),
            read => Ok(Some(read?)),
        }
    }
}
