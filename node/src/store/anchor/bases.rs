//! The bases next to the spans, and finding what remains of an archive after expiry.

use assent_ledger::archive::{Base, Layout, SpanName};
use assent_ledger::ids::{Seq, TreeSize};
use assent_storage::StoredObject;

use super::{AnchorError, AnchorTarget, SpanUpload, span_of};

impl SpanUpload<'_> {
    /// Writes the span's base under the lock of its shared objects, or checks that the same bytes exist.
    pub async fn put_base(&self, base: &Base) -> Result<(), AnchorError> {
        let size = self.folder.span.end;
        let path = self.target.locate(size, &Base::path(size)).await?;
        self.target.write(&path, base.to_string().into(), self.shared).await
    }
}

impl AnchorTarget {
    /// All objects of the bases from one checkpoint size to another, both included, each with its base's size.
    pub async fn bases(&self, from: TreeSize, to: TreeSize) -> Result<Vec<(TreeSize, StoredObject)>, AnchorError> {
        let parse = |path: &str| Base::size_of(path.split_once('/')?.0).map(|size| (size, size));
        let mut found = Vec::new();
        let add = |size: TreeSize, object| {
            found.extend((size <= to).then_some((size, object)));
            size <= to
        };
        self.walk(Base::FOLDER, from.0, parse, add).await?;
        Ok(found)
    }

    /// The first span from `start` on that still has an object.
    pub async fn first_span_from(&self, start: Seq) -> Result<Option<SpanName>, AnchorError> {
        for layout in Layout::ALL {
            let mut first = None;
            let stop = |span, _| {
                first = Some(span);
                false
            };
            self.walk(layout.folder(), start.0, span_of, stop).await?;
            if first.is_some() {
                return Ok(first);
            }
        }
        Ok(None)
    }
}
