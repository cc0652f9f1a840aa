//! The leader's newest spans in memory: collected as their entries are applied, and built once for cosigning and upload.
//!
//! Only a short cut. A span that began under another leader, is very large, or waits behind others is read from the store, to the same bytes.

use std::sync::{Mutex, MutexGuard, PoisonError};

use assent_kernel::machine::AppliedBatch;
use assent_ledger::ids::{Seq, TreeSize};

use super::SpanObjects;
use super::collected::Collected;
use super::limits::RECENT_BYTES_MAX;

/// At most one span at each step.
#[derive(Default)]
pub struct RecentSpans(Mutex<Steps>);

#[derive(Default)]
struct Steps {
    /// With the position of its next entry.
    open: Option<(Seq, Collected)>,
    sealed: Option<(TreeSize, Collected)>,
    built: Option<SpanObjects>,
}

impl RecentSpans {
    fn steps(&self) -> MutexGuard<'_, Steps> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a batch's entries. After a gap it collects nothing until the next seal.
    pub fn take_in(&self, batch: &AppliedBatch) {
        let mut steps = self.steps();
        for entry in &batch.entries {
            let (end, open) = (entry.seq.size_after(), steps.open.take());
            let open = open.filter(|(next, span)| *next == entry.seq && span.bytes() < RECENT_BYTES_MAX);
            let mut open = open.and_then(|(_, mut span)| span.add(entry).ok().map(|()| span));
            if batch.sealed.iter().any(|seal| seal.seq == entry.seq) {
                let next = open.as_ref().map(Collected::next).unwrap_or_default();
                steps.sealed = open.replace(next).map(|span| (end, span));
            }
            steps.open = open.map(|span| (Seq(end.0), span));
        }
    }

    /// Frees everything, on a node that does not lead.
    pub(crate) fn clear(&self) {
        *self.steps() = Steps::default();
    }

    /// The entries of the span that ends at `size`.
    pub(crate) fn take_sealed(&self, size: TreeSize) -> Option<Collected> {
        self.steps().sealed.take_if(|(end, _)| *end == size).map(|(_, span)| span)
    }

    /// Keeps a span for its upload.
    pub(crate) fn keep(&self, span: SpanObjects) {
        let bytes: usize = span.objects.iter().map(|(_, bytes)| bytes.len()).sum();
        self.steps().built = (bytes < RECENT_BYTES_MAX).then_some(span);
    }

    /// The objects of the span that ends at `size`.
    pub(crate) fn take_built(&self, size: TreeSize) -> Option<SpanObjects> {
        self.steps().built.take_if(|span| span.folder.span.end == size)
    }
}
