//! Reading the legal holds that only the bucket knows, and recording them, before any key is destroyed.

use std::ops::Range;
use std::sync::Arc;

use assent_kernel::command::RetentionCommand;
use assent_kernel::decide::signed_days;
use assent_kernel::state::keys::HoldsRecord;
use assent_ledger::archive::{SpanName, SpanObject};
use assent_ledger::ids::{Seq, TenantId};
use assent_storage::HoldSet;
use futures::future::try_join_all;

use super::Retention;
use super::flags::{IMPORTED, recorded};
use super::limits::{HOLDS_PER_CHECK_MAX, IMPORTED_HOLDS_MAX, SPANS_AT_ONCE, STORAGE_TIMEOUT};
use super::proposal::{RetentionError, next_span, propose, read};
use crate::store::anchor::{AnchorError, AnchorTarget};

/// A resumable walk over the sealed spans that contain a tenant's entries.
#[derive(Clone)]
pub(crate) struct BucketCheck {
    tenant: TenantId,
    archives: Vec<AnchorTarget>,
    /// Whether the next spans were already read once.
    is_retry: bool,
    /// The start of the first span that has not been checked.
    pub(crate) next: u64,
    /// The number of spans that were checked.
    pub(crate) spans: u64,
    /// The positions that the bucket holds.
    pub(crate) held: Vec<Range<u64>>,
}

impl BucketCheck {
    pub(crate) fn new(tenant: TenantId, from: u64) -> Self {
        BucketCheck { tenant, archives: Vec::new(), is_retry: false, next: from, spans: 0, held: Vec::new() }
    }

    /// Whether the last checked span is held, so that the hold may continue.
    pub(super) fn is_in_hold(&self) -> bool {
        self.held.last().is_some_and(|last| last.end == self.next)
    }

    /// Checks the next spans that end at or before `end`; returns whether more may follow.
    pub(crate) async fn advance(&mut self, task: &Arc<Retention>, end: u64) -> Result<bool, RetentionError> {
        // A directory has no legal holds.
        if task.anchor.location().bucket().is_none() {
            return Ok(false);
        }
        let mut from = self.next;
        let list = move |task: &Retention, tenant: &TenantId| {
            let mut spans = Vec::new();
            while spans.len() < SPANS_AT_ONCE
                && let Some(row) = next_span(&task.store, tenant, from)?.filter(|row| row.size.0 <= end)
            {
                from = row.size.0;
                spans.push(SpanName { start: row.start, end: row.size });
            }
            Ok(spans)
        };
        let spans = read(task, &self.tenant, list).await?;
        let known = recorded(task).await?;
        let results = tokio::time::timeout(STORAGE_TIMEOUT, self.read_holds(task, &known, &spans)).await;
        let results = results.map_err(|_| RetentionError::Bucket("the storage does not respond".to_owned()))?;
        let results = results.map_err(|error| RetentionError::Bucket(error.to_string()))?;
        // A hold that was placed meanwhile may explain the flags, so these spans are read again. Only once, because other tenants wait.
        let is_retry = std::mem::take(&mut self.is_retry);
        if results.contains(&true) && recorded(task).await? != known {
            if is_retry {
                return Err(RetentionError::Bucket("the recorded holds changed during the check".to_owned()));
            }
            self.is_retry = true;
            return Ok(true);
        }
        spans.iter().zip(results).for_each(|(span, is_held)| self.note(span.start.0..span.end.0, is_held));
        Ok(spans.len() == SPANS_AT_ONCE)
    }

    async fn read_holds(
        &mut self,
        task: &Retention,
        known: &HoldSet,
        spans: &[SpanName],
    ) -> Result<Vec<bool>, AnchorError> {
        if self.archives.is_empty() {
            self.archives = task.lineages.archives().await?;
        }
        let mut held = vec![false; spans.len()];
        // Restores of earlier releases copied objects without their flags, and the originals need the same keys.
        for archive in &self.archives {
            let reads: Vec<_> = spans.iter().map(|span| is_held(task, archive, known, &self.tenant, *span)).collect();
            let results = try_join_all(reads).await?;
            held.iter_mut().zip(results).for_each(|(held, result)| *held |= result);
        }
        Ok(held)
    }

    fn note(&mut self, span: Range<u64>, is_held: bool) {
        let extends = self.is_in_hold() || self.held.len() >= HOLDS_PER_CHECK_MAX;
        (self.next, self.spans) = (span.end, self.spans + 1);
        match self.held.last_mut() {
            Some(last) if is_held && extends => last.end = span.end,
            _ if is_held => self.held.push(span),
            _ => {}
        }
    }

    /// Records the holds that were found as the tenant's.
    pub(crate) async fn record(&self, task: &Retention) -> Result<(), RetentionError> {
        for range in &self.held {
            let known = HoldsRecord::of(task.store.view().as_ref(), &self.tenant).unwrap_or_default();
            if known.holds.len() >= IMPORTED_HOLDS_MAX {
                return Err(RetentionError::TooManyHolds);
            }
            let (tenant, from, last) = (self.tenant.clone(), Seq(range.start), Seq(range.end - 1));
            let name = format!("{IMPORTED}{from}-{last}");
            tracing::info!(%tenant, name, "recording a legal hold that the bucket has");
            let hold =
                RetentionCommand::PlaceHold { tenant, name, from, through: Some(last), justification: Vec::new() };
            propose(task, hold).await?;
        }
        Ok(())
    }
}

/// Whether an object with the tenant's entries or payloads has a flag that `known` does not explain. A deleted object has none.
async fn is_held(
    task: &Retention,
    archive: &AnchorTarget,
    known: &HoldSet,
    tenant: &TenantId,
    span: SpanName,
) -> Result<bool, AnchorError> {
    let id = task.store.view().opaque_id(tenant);
    let class = signed_days(task.store.view().as_ref(), tenant, span.start);
    let storage = archive.storage().await?;
    // Recorded holds cause flags only in S3, and `lock.legal_hold` is meant for every tenant.
    let is_explicable = storage.s3().is_some() && archive.locks().is_none_or(|locks| !locks.legal_hold);
    for (name, object) in archive.objects_of(span).await? {
        let is_affected = match name {
            SpanObject::Pack(days) => days == class,
            SpanObject::TenantBundle(owner) | SpanObject::TenantPayloads(owner) => Some(owner) == id,
            _ => false,
        };
        if is_affected
            && storage.has_legal_hold(&object).await?
            && !(is_explicable && known.explains_flag(storage, &object.path).await?)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scattered_holds_become_a_bounded_list_that_covers_them_all() {
        let mut check = BucketCheck::new(TenantId::system(), 0);
        (0..100).for_each(|span| check.note(span * 10..span * 10 + 5, span % 3 < 2));
        assert_eq!((check.held.len(), &check.held[..2]), (HOLDS_PER_CHECK_MAX, &[0..15, 30..45][..]));
        assert_eq!(check.held.last(), Some(&(450..995)));
    }
}
