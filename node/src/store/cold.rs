//! Cold reads: entries, hashes and ciphertexts that this node has pruned, from the archive. Nothing is returned before it is verified.

mod cache;
mod fetch;
mod span;

use std::cell::Cell;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use assent_ledger::archive::{SpanName, SpanObject};
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, TreeSize};

use super::generation::Generation;
use super::seals::SealRow;
use super::{Store, StoreError};
use crate::store::anchor::AnchorTarget;
use cache::{Cache, Cached};
use fetch::Fetcher;

pub(super) use span::{ArchivedSpan, Ciphertexts, Leaves};

/// Why pruned data cannot be read.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ColdError {
    /// The storage fails, or is not this ledger's archive.
    #[error("the archive cannot be read: {0}")]
    Unavailable(String),
    /// An object is missing before its time, or has other bytes.
    #[error("the archive is damaged: {object} of span {span} {fault}; check the archive with assent-verify")]
    Damaged {
        /// The span.
        span: SpanName,
        /// The object's name.
        object: String,
        /// What is wrong with it.
        fault: &'static str,
    },
    /// Its retention class has ended, and it was deleted.
    #[error("entry {0} has expired: its retention class has ended")]
    Expired(Seq),
}

thread_local! {
    /// During [`without_archive`], whether a read has needed the archive.
    static NEEDED_ARCHIVE: Cell<Option<bool>> = const { Cell::new(None) };
}

/// Runs reads on this thread with only the store and the cache. Returns `None` if one of them needed the archive, even if `work` ignored that.
pub(crate) fn without_archive<T>(work: impl FnOnce() -> T) -> Option<T> {
    /// Lifts the restriction after a panic too, because the thread is reused.
    struct Restriction;
    impl Drop for Restriction {
        fn drop(&mut self) {
            NEEDED_ARCHIVE.set(None);
        }
    }
    let _restriction = Restriction;
    NEEDED_ARCHIVE.set(Some(false));
    let result = work();
    (NEEDED_ARCHIVE.get() == Some(false)).then_some(result)
}

/// A node's access to its pruned history.
pub struct ColdReader {
    pub(super) fetcher: Fetcher,
    cache: Cache,
    /// The first damage that a read found.
    damage: OnceLock<String>,
    /// Separate, so that a timeout while scrubbing does not make clients' reads fail fast.
    scrub_fetcher: Fetcher,
    scrub_warning: Mutex<Option<String>>,
    scrubbed_spans: AtomicU64,
}

impl ColdReader {
    /// `archive` must not share connections with the uploader, because they belong to the runtime that opened them.
    pub fn new(archive: AnchorTarget, cache_bytes: usize) -> Self {
        ColdReader {
            fetcher: Fetcher::new(archive.clone()),
            cache: Cache::new(cache_bytes),
            damage: OnceLock::new(),
            scrub_fetcher: Fetcher::new(archive),
            scrub_warning: Mutex::default(),
            scrubbed_spans: AtomicU64::new(0),
        }
    }

    /// Counts a failed read and reports damage, which otherwise only the reader would see.
    pub(super) fn noted(&self, error: StoreError) -> StoreError {
        self.cache.count_failure();
        if matches!(error, StoreError::Cold(ColdError::Damaged { .. })) && self.damage.set(error.to_string()).is_ok() {
            tracing::error!(%error, "pruned history cannot be read");
        }
        error
    }

    fn cached<T: Cached>(
        &self,
        span: TreeSize,
        tenant: Option<Hash>,
        load: impl FnOnce() -> Result<T, StoreError>,
    ) -> Result<Arc<T>, StoreError> {
        if NEEDED_ARCHIVE.get().is_none() {
            return self.cache.get_or_load(span, tenant, load).map_err(|error| self.noted(error));
        }
        self.cache.get(span, tenant).ok_or_else(|| {
            NEEDED_ARCHIVE.set(Some(true));
            ColdError::Unavailable("this read may not wait for it".to_owned()).into()
        })
    }

    fn span(&self, view: &Generation, seal: &SealRow) -> Result<Arc<ArchivedSpan>, StoreError> {
        self.cached(seal.size, None, || ArchivedSpan::read(&self.fetcher, view, seal))
    }

    /// One tenant's part of the span with an entry, or all tenants'.
    fn part<T: Cached>(
        &self,
        view: &Generation,
        seq: Seq,
        tenant: Option<&TenantId>,
        read: fn(&ArchivedSpan, &Fetcher, &Generation, Option<Hash>) -> Result<T, StoreError>,
    ) -> Result<Arc<T>, StoreError> {
        let (seal, tenant) = (view.seal_of(seq)?, tenant.and_then(|tenant| view.opaque_id(tenant)));
        self.cached(seal.size, tenant, || read(&*self.span(view, &seal)?, &self.fetcher, view, tenant))
    }

    /// A leaf. Knowing its tenant spares reading the other tenants' parts.
    pub(super) fn leaf(&self, view: &Generation, seq: Seq, tenant: Option<&TenantId>) -> Result<Vec<u8>, StoreError> {
        Ok(self.part(view, seq, tenant, ArchivedSpan::leaves)?.get(seq, &seq)?.to_vec())
    }

    pub(super) fn ciphertext(
        &self,
        view: &Generation,
        seq: Seq,
        tenant: Option<&TenantId>,
        commitment: &Hash,
    ) -> Result<Vec<u8>, StoreError> {
        Ok(self.part(view, seq, tenant, ArchivedSpan::ciphertexts)?.get(seq, commitment)?.to_vec())
    }

    pub(super) fn leaf_hash(&self, view: &Generation, seq: Seq) -> Result<Hash, StoreError> {
        Ok(self.span(view, &view.seal_of(seq)?)?.hash(seq).ok_or(ColdError::Expired(seq))?)
    }
}

/// What cold reads have done, for metrics.
#[derive(Default)]
pub struct ColdFigures {
    /// Loads from the archive into the cache.
    pub reads: u64,
    /// Reads that failed or found a held entry deleted.
    pub failures: u64,
    /// The size of the cache.
    pub cached_bytes: u64,
}

impl Store {
    /// Tells the store where its pruned history is. Only the first call counts.
    pub fn attach_archive(&self, reader: ColdReader) {
        self.cold.get_or_init(|| reader);
    }

    pub(super) fn cold(&self) -> Result<&ColdReader, ColdError> {
        self.cold.get().ok_or_else(|| ColdError::Unavailable("this store was opened without it".to_owned()))
    }

    /// The first damage to pruned history that a read of this process has found, or else the damage that scrubbing reports.
    pub fn archive_damage(&self) -> Option<String> {
        self.cold.get()?.damage.get().cloned().or_else(|| self.scrub_warning())
    }

    /// The damage that scrubbing reports. Unlike a reader's finding, it ends with the repair.
    pub(crate) fn scrub_warning(&self) -> Option<String> {
        self.cold.get()?.scrub_warning.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Verifies all that a reader could request of a span, bypassing the cache, and returns its approximate size.
    /// `allow_lost` accepts a span that is absent from the archive.
    pub(crate) fn scrub(&self, seal: &SealRow, allow_lost: bool) -> Result<usize, StoreError> {
        let (cold, view) = (self.cold()?, self.view());
        let archived = match ArchivedSpan::read(&cold.scrub_fetcher, &view, seal) {
            Err(StoreError::Cold(ColdError::Damaged { object, fault: span::MISSING, .. }))
                if allow_lost && object == SpanObject::Manifest.to_string() =>
            {
                return Ok(0);
            }
            read => read?,
        };
        let leaves = archived.leaves(&cold.scrub_fetcher, &view, None)?.bytes();
        let ciphertexts = archived.ciphertexts(&cold.scrub_fetcher, &view, None)?.bytes();
        cold.scrubbed_spans.fetch_add(1, Ordering::Relaxed);
        Ok(archived.bytes() + leaves + ciphertexts)
    }

    /// Fails unless the archive responds and has the newest anchored span.
    pub(crate) fn probe_archive(&self) -> Result<(), ColdError> {
        self.cold()?.scrub_fetcher.confirm(&self.view()).map(|_| ())
    }

    pub(crate) fn set_scrub_warning(&self, warning: Option<String>) {
        if let Some(cold) = self.cold.get() {
            *cold.scrub_warning.lock().unwrap_or_else(PoisonError::into_inner) = warning;
        }
    }

    /// How many spans this process has scrubbed without finding damage.
    pub(crate) fn scrubbed_spans(&self) -> u64 {
        self.cold.get().map_or(0, |cold| cold.scrubbed_spans.load(Ordering::Relaxed))
    }

    /// The counters of cold reads.
    pub fn cold_figures(&self) -> ColdFigures {
        self.cold.get().map(|cold| cold.cache.figures()).unwrap_or_default()
    }

    /// The manifest of a pruned span; empty if the span has expired and is gone.
    pub fn archived_manifest(&self, seal: &SealRow) -> Result<Vec<u8>, StoreError> {
        Ok(self.cold()?.span(&self.view(), seal)?.manifest.to_vec())
    }
}
