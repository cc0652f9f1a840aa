//! Blocking reads of archived objects. They run on a runtime of their own, so that downloads never delay Raft.

use std::ops::Range;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError, mpsc};
use std::time::{Duration, Instant};

use assent_ledger::archive::{SpanFolder, SpanName, SpanObject};
use bytes::Bytes;
use tokio::runtime::{Builder, Runtime};

use super::ColdError;
use crate::store::anchor::{AnchorError, AnchorTarget, archive_of, signed};
use crate::store::generation::Generation;

/// Timeout of a request, before the allowance for its size. It is below clients' usual deadline, so that they learn the cause.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The slowest download that is waited for.
const BYTES_PER_SECOND_MIN: u64 = 2 << 20;
/// How long reads fail at once after a timeout. Otherwise every queued read would wait for its own timeout.
const FAIL_FAST_FOR: Duration = Duration::from_secs(5);

static RUNTIME: LazyLock<std::io::Result<Runtime>> =
    LazyLock::new(|| Builder::new_multi_thread().worker_threads(1).thread_name("cold-reads").enable_all().build());

pub(in crate::store) struct Fetcher {
    configured: AnchorTarget,
    known: Mutex<Known>,
}

#[derive(Default)]
struct Known {
    /// The archive of this node's lineage.
    archive: Option<AnchorTarget>,
    timed_out: Option<Instant>,
}

impl Fetcher {
    pub(super) fn new(configured: AnchorTarget) -> Self {
        Fetcher { configured, known: Mutex::default() }
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// What an object has of a range of bytes; `None` if it is absent, which counts only within [`Fetcher::find`].
    pub(super) fn read(
        &self,
        view: &Generation,
        (folder, object): (SpanFolder, SpanObject),
        range: Range<u64>,
    ) -> Result<Option<Bytes>, ColdError> {
        let known = self.known().archive.clone();
        let archive = known.map_or_else(|| self.confirm(view), Ok)?;
        self.run(range.end - range.start, async move { archive.range(folder, object, range).await })
    }

    /// Runs reads that may find nothing. `None` means that the archive is there and the object is not.
    pub(super) fn find<T>(
        &self,
        view: &Generation,
        mut read: impl FnMut() -> Result<Option<T>, ColdError>,
    ) -> Result<Option<T>, ColdError> {
        // An outage may have ended between the first read and its confirmation.
        for _ in 0..2 {
            if let Some(found) = read()? {
                return Ok(Some(found));
            }
            self.confirm(view)?;
        }
        Ok(None)
    }

    /// Checks that the archive has the newest anchored span. An unmounted directory or a wrong bucket must not look like an archive whose
    /// objects are expired or lost.
    pub(super) fn confirm(&self, view: &Generation) -> Result<AnchorTarget, ColdError> {
        let lacks = || {
            ColdError::Unavailable(
                "it lacks the newest anchored span; check the [anchor] settings and the mount".to_owned(),
            )
        };
        let newest = view.progress().and_then(|progress| view.seal(progress.anchored).ok()?);
        let (ledger, newest) = view.ledger().zip(newest).ok_or_else(lacks)?;
        let (span, manifest) =
            (SpanName { start: newest.start, end: newest.size }, newest.cosigned.ok_or_else(lacks)?.manifest);
        let configured = self.configured.clone();
        let find = async move {
            let archive = archive_of(&configured, &signed(&configured, &ledger).await?);
            Ok(archive.holds(span, &manifest).await?.then_some(archive))
        };
        let archive = self.run(0, find)?.ok_or_else(lacks)?;
        self.known().archive = Some(archive.clone());
        Ok(archive)
    }

    fn run<T: Send + 'static>(
        &self,
        bytes: u64,
        work: impl Future<Output = Result<T, AnchorError>> + Send + 'static,
    ) -> Result<T, ColdError> {
        let silent = || ColdError::Unavailable(self.configured.silent().to_owned());
        if self.known().timed_out.is_some_and(|at| at.elapsed() < FAIL_FAST_FOR) {
            return Err(silent());
        }
        let runtime = RUNTIME.as_ref().map_err(|error| ColdError::Unavailable(error.to_string()))?;
        let (sender, receiver) = mpsc::channel();
        let task = runtime.spawn(async move { sender.send(work.await).is_ok() });
        let Ok(done) = receiver.recv_timeout(TIMEOUT + Duration::from_secs(bytes / BYTES_PER_SECOND_MIN)) else {
            task.abort();
            self.known().timed_out = Some(Instant::now());
            return Err(silent());
        };
        // The storage's own message names buckets and paths, which are not for tenants.
        done.inspect_err(|error| tracing::warn!(%error, "a read from the archive failed"))
            .map_err(|_| ColdError::Unavailable("the storage returned an error, which is in the node's log".to_owned()))
    }
}
