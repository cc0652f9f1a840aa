//! One ledger's archive in write-once storage: where its spans lie, and how they are written and read.
//!
//! Every write can be repeated: the bytes are the same each time, because the cosignatures and the manifest's digest were committed before the
//! first upload.

mod attestations;
mod base_state;
mod bases;
mod lineages;
mod shared;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use assent_ledger::archive::{Layout, SharedSpans, SpanFolder, SpanMap, SpanName, SpanObject, ledger_prefix};
use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::{Origin, Seq, Time, TreeSize};
use assent_ledger::limits::{NOTE_BYTES_MAX, SPAN_TENANTS_MAX};
use assent_ledger::lineage::LineageError;
use assent_storage::{Location, Lock, Storage, StorageError, StoredObject, WriteConfirmation};
use bytes::Bytes;
use futures::TryStreamExt;
use tokio::sync::OnceCell;

use crate::config::{Anchor, LockSettings};
use crate::support::clock_guard::GRACE;
pub use lineages::{archive_of, signed};

/// How long the storage may take for one step before that counts as a failure.
const ANSWERS_WITHIN: Duration = Duration::from_secs(10);
/// Longest map that is read back, in bytes: that of about a million tenants.
const MAP_BYTES_MAX: usize = 320 << 20;

/// Why the archive cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum AnchorError {
    /// The storage.
    #[error(transparent)]
    Store(#[from] StorageError),
    /// Something else lies where a lineage's note belongs.
    #[error("{path}: {source}")]
    Lineage {
        /// The object.
        path: String,
        /// The cause.
        source: LineageError,
    },
}

/// Waits for the storage however long it takes, and says once that it is slow: an attempt beside one that hangs would hang as well.
pub async fn attended<T>(work: impl Future<Output = T>, slow: impl FnOnce()) -> T {
    let mut work = std::pin::pin!(work);
    match tokio::time::timeout(ANSWERS_WITHIN, work.as_mut()).await {
        Ok(done) => done,
        Err(_) => {
            slow();
            work.await
        }
    }
}

/// The write-once target of one ledger. It is opened when it is first used, and again after a failure: a node starts without it.
#[derive(Clone)]
pub struct AnchorTarget {
    location: Location,
    locks: Option<LockSettings>,
    /// The ledger's prefix, below which the lineages' notes lie.
    ledger: String,
    /// The lineage that started this archive; 0 for the ledger's first.
    lineage: u32,
    /// The size up to which it may share spans with earlier archives.
    shared_max: TreeSize,
    shared: Arc<OnceCell<SharedSpans>>,
    storage: Arc<OnceCell<Storage>>,
    puts_only_if_absent: Arc<OnceCell<bool>>,
}

/// A span on its way into the archive.
pub struct SpanUpload<'a> {
    target: &'a AnchorTarget,
    folder: SpanFolder,
    sealed: Time,
    shared: Option<Lock>,
    /// The class of the pack with the seal and the keys.
    system_class: Option<u32>,
    /// What an earlier attempt has written.
    there: BTreeMap<SpanObject, StoredObject>,
}

impl SpanUpload<'_> {
    /// Writes one object, or makes sure that the same bytes are there, under its lock.
    pub async fn put(&mut self, object: SpanObject, bytes: Bytes) -> Result<WriteConfirmation, AnchorError> {
        let lock = match (object, &self.target.locks) {
            (SpanObject::Pack(class @ 1..), Some(locks)) if Some(class) != self.system_class => {
                locks.of_class(class, self.sealed)
            }
            _ => self.shared,
        };
        let path = self.target.path(self.folder, object).await?;
        Ok(self.target.storage().await?.put(&path, self.there.remove(&object), bytes, lock).await?)
    }

    /// Makes sure that what was written are the first versions, which readers take. Where conditions are ignored, a leader that has just been
    /// replaced may have been quicker: the retry then compares its versions.
    pub async fn finish(self, kept: &[(SpanObject, WriteConfirmation)]) -> Result<(), AnchorError> {
        if self.target.storage().await?.s3().is_some() {
            let first = self.target.objects(self.folder).await?;
            if kept.iter().any(|(object, kept)| first.get(object).is_none_or(|first| first.version != kept.version)) {
                return Err(
                    StorageError::Failed(format!("another writer wrote to {} concurrently", self.folder)).into()
                );
            }
        }
        self.target.sweep(self.folder).await
    }
}

impl AnchorTarget {
    /// As it is configured.
    pub fn new(settings: &Anchor, origin: &Origin) -> Self {
        let (location, locks, ledger) = (settings.location(), settings.lock.clone(), ledger_prefix(origin));
        let (shared, storage, puts_only_if_absent) = Default::default();
        AnchorTarget {
            location,
            locks,
            ledger,
            lineage: 0,
            shared_max: TreeSize(u64::MAX),
            shared,
            storage,
            puts_only_if_absent,
        }
    }

    /// A local directory; it is created with the first use if it is missing.
    pub fn local(directory: &Path, origin: &Origin) -> Self {
        AnchorTarget::new(&Anchor { directory: directory.to_owned(), ..Anchor::default() }, origin)
    }

    /// Where the storage is.
    pub fn location(&self) -> &Location {
        &self.location
    }

    /// The configured locks.
    pub(crate) fn locks(&self) -> Option<&LockSettings> {
        self.locks.as_ref()
    }

    /// The prefix that contains the archives of all lineages.
    pub(crate) fn ledger_prefix(&self) -> &str {
        &self.ledger
    }

    /// The prefix that receives this archive's new packed spans.
    pub(crate) fn spans_prefix(&self) -> String {
        format!("{}/{}", self.prefix(), Layout::Packed.folder())
    }

    /// What an operator is told while the storage is slow.
    pub fn silent(&self) -> &'static str {
        if self.location.bucket().is_some() {
            "anchor.url is not responding"
        } else {
            "anchor.directory is not responding"
        }
    }

    /// The storage.
    pub async fn storage(&self) -> Result<&Storage, AnchorError> {
        Ok(self.storage.get_or_try_init(|| Storage::open(&self.location)).await?)
    }

    /// Where spans go, without credentials.
    pub async fn uri(&self) -> Result<String, AnchorError> {
        Ok(format!("{}/{}", self.storage().await?.name(), self.prefix()))
    }

    /// Checks a bucket's policy and clock, unless the operator has said that it need not be write-once.
    pub async fn policy(&self) -> Result<Option<String>, AnchorError> {
        if self.locks.as_ref().is_some_and(|locks| locks.mode.0.is_none()) {
            return Ok(None);
        }
        Ok(self.storage().await?.policy().await?)
    }

    /// The time from which locks count: the seal's, so that a retry makes the same ones, unless the bucket confirms that it is in the future.
    async fn lock_start(&self, sealed: Time) -> Result<Time, AnchorError> {
        let before = assent_storage::now();
        // `policy` fails if this machine's clock is behind the bucket's, which would shorten the lock.
        if sealed.0.saturating_sub(before.0) <= GRACE || self.policy().await?.is_none() {
            return Ok(sealed);
        }
        Ok(before.max(assent_storage::now()).min(sealed))
    }

    /// Begins or continues to write a span that has these objects.
    pub async fn upload(
        &self,
        folder: SpanFolder,
        objects: &[SpanObject],
        sealed: Time,
    ) -> Result<SpanUpload<'_>, AnchorError> {
        let sealed = self.lock_start(sealed).await?;
        let (shared, there) = (self.shared_lock(objects, sealed), self.objects(folder).await?);
        Ok(SpanUpload { target: self, folder, sealed, shared, system_class: system_class(objects), there })
    }

    /// Writes one object of a span by itself.
    pub async fn put(&self, folder: SpanFolder, object: SpanObject, bytes: Bytes) -> Result<(), AnchorError> {
        self.upload(folder, &[object], assent_storage::now()).await?.put(object, bytes).await.map(drop)
    }

    /// Deletes what interrupted puts left beside a span's objects, once these are all there.
    pub async fn sweep(&self, folder: SpanFolder) -> Result<(), AnchorError> {
        Ok(self.storage().await?.sweep(&self.directory(folder).await?).await?)
    }

    /// The spans of both layouts that begin at `start` or later, in order.
    ///
    /// Objects without a span's name are passed over: they are no evidence, and must not keep a ledger from its archive.
    pub async fn spans_from(&self, start: Seq) -> Result<Vec<SpanFolder>, AnchorError> {
        let mut folders = BTreeSet::new();
        for layout in Layout::ALL {
            let add = |span, _| {
                folders.insert(SpanFolder { span, layout });
                true
            };
            self.walk(layout.folder(), start.0, span_of, add).await?;
        }
        Ok(folders.into_iter().collect())
    }

    /// The objects of a span that are there.
    pub async fn objects(&self, folder: SpanFolder) -> Result<BTreeMap<SpanObject, StoredObject>, AnchorError> {
        self.named(&self.directory(folder).await?).await
    }

    /// The same in whichever layout the span has.
    pub async fn objects_of(&self, span: SpanName) -> Result<BTreeMap<SpanObject, StoredObject>, AnchorError> {
        match self.objects(SpanFolder { span, layout: Layout::Packed }).await? {
            objects if objects.is_empty() => self.objects(SpanFolder { span, layout: Layout::PerTenant }).await,
            objects => Ok(objects),
        }
    }

    /// An object's bytes; `None` where there is none, or something that is no file or longer than `bytes_max`.
    pub async fn object(
        &self,
        folder: SpanFolder,
        object: SpanObject,
        bytes_max: usize,
    ) -> Result<Option<Vec<u8>>, AnchorError> {
        self.read(&self.path(folder, object).await?, bytes_max).await
    }

    /// What an object has of a range of bytes; `None` where there is no object.
    pub(crate) async fn range(
        &self,
        folder: SpanFolder,
        object: SpanObject,
        range: std::ops::Range<u64>,
    ) -> Result<Option<Bytes>, AnchorError> {
        let storage = self.storage().await?;
        let Some(found) = storage.find(&self.path(folder, object).await?).await? else { return Ok(None) };
        let range = range.start..range.end.min(found.length);
        Ok(Some(if range.is_empty() { Bytes::new() } else { storage.read(&found, Some(range)).await? }))
    }

    /// The map of a packed span, if it has one that can be read.
    pub async fn map(&self, span: SpanName) -> Result<Option<SpanMap>, AnchorError> {
        let bytes = self.object(SpanFolder { span, layout: Layout::Packed }, SpanObject::Map, MAP_BYTES_MAX).await?;
        Ok(bytes.and_then(|bytes| SpanMap::read(bytes.as_slice(), SPAN_TENANTS_MAX).ok()))
    }

    /// The leaves of the tenant with this opaque id in a span; `None` where there are none that can be read, or more than `bytes_max`.
    pub async fn bundle(
        &self,
        folder: SpanFolder,
        tenant: Hash,
        bytes_max: usize,
    ) -> Result<Option<Vec<u8>>, AnchorError> {
        if folder.layout == Layout::PerTenant {
            return self.object(folder, SpanObject::TenantBundle(tenant), bytes_max).await;
        }
        let parts = self.map(folder.span).await?.and_then(|map| map.tenant(&tenant)?.parts);
        let Some(parts) = parts.filter(|parts| parts.bundle.length <= bytes_max as u64) else { return Ok(None) };
        let part = parts.bundle.offset..parts.bundle.offset.saturating_add(parts.bundle.length);
        let storage = self.storage().await?;
        match storage.find(&self.path(folder, SpanObject::Pack(parts.days)).await?).await? {
            Some(pack) if part.end <= pack.length => Ok(Some(storage.read(&pack, Some(part)).await?.into())),
            _ => Ok(None),
        }
    }

    /// Whether the span is there as it was committed: its manifest goes last, so that everything is there that it lists.
    pub async fn holds(&self, span: SpanName, manifest: &Hash) -> Result<bool, AnchorError> {
        for layout in Layout::ALL.into_iter().rev() {
            let found = self.object(SpanFolder { span, layout }, SpanObject::Manifest, NOTE_BYTES_MAX).await?;
            if found.is_some_and(|bytes| sha256(&[&bytes]) == *manifest) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn directory(&self, folder: SpanFolder) -> Result<String, AnchorError> {
        self.locate(folder.span.end, &folder.to_string()).await
    }

    async fn path(&self, folder: SpanFolder, object: SpanObject) -> Result<String, AnchorError> {
        Ok(format!("{}/{object}", self.directory(folder).await?))
    }

    fn shared_lock(&self, objects: &[SpanObject], from: Time) -> Option<Lock> {
        let locks = self.locks.as_ref()?;
        // The system's class sets the duration, and the tenants' classes the mode.
        let tenants = classes(objects).filter(|class| Some(*class) != system_class(objects));
        Some(Lock { mode: locks.shared(tenants, from)?.mode, ..locks.shared(classes(objects), from)? })
    }

    /// The objects below a folder whose names are those of a `T`.
    async fn named<T: Ord + core::str::FromStr>(&self, place: &str) -> Result<BTreeMap<T, StoredObject>, AnchorError> {
        let found: Vec<StoredObject> = self.storage().await?.list(place, "").try_collect().await?;
        Ok(found.into_iter().filter_map(|object| Some((below(place, &object).parse().ok()?, object))).collect())
    }

    async fn read(&self, path: &str, bytes_max: usize) -> Result<Option<Vec<u8>>, AnchorError> {
        let storage = self.storage().await?;
        match storage.find(path).await? {
            Some(object) if object.length <= bytes_max as u64 => Ok(Some(storage.read(&object, None).await?.into())),
            _ => Ok(None),
        }
    }

    async fn write(&self, path: &str, bytes: Bytes, lock: Option<Lock>) -> Result<(), AnchorError> {
        let storage = self.storage().await?;
        storage.put(path, storage.find(path).await?, bytes, lock).await?;
        Ok(())
    }
}

fn classes(objects: &[SpanObject]) -> impl Iterator<Item = u32> {
    objects.iter().filter_map(|object| if let SpanObject::Pack(class) = object { Some(*class) } else { None })
}

/// The system's entries are in pack 0 if there is one, and otherwise in the longest.
fn system_class(objects: &[SpanObject]) -> Option<u32> {
    classes(objects).max_by_key(|class| (*class == 0, *class))
}

/// The span of a path below a layout's directory, with its checkpoint size.
fn span_of(path: &str) -> Option<(TreeSize, SpanName)> {
    path.split('/').next()?.parse().ok().map(|span: SpanName| (span.end, span))
}

/// The path of a listed object within the folder that was listed.
fn below<'a>(folder: &str, object: &'a StoredObject) -> &'a str {
    object.path.get(folder.len() + 1..).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_ledger::archive::Unpacked;
    use assent_ledger::chain::TenantHead;

    fn folder_of(start: u64, end: u64, layout: Layout) -> SpanFolder {
        SpanFolder { span: SpanName { start: Seq(start), end: TreeSize(end) }, layout }
    }

    #[tokio::test]
    async fn puts_are_write_once_and_repeatable() {
        let folder = tempfile::tempdir().unwrap();
        let origin = Origin::new("assent.test/one").unwrap();
        let target = AnchorTarget::local(folder.path(), &origin);
        assert!(target.is_empty().await.unwrap());
        let span = folder_of(0, 3, Layout::PerTenant);
        let (one, two) = (Bytes::from_static(b"one"), Bytes::from_static(b"two"));
        target.put(span, SpanObject::Leaves, one.clone()).await.unwrap();
        target.put(span, SpanObject::Leaves, one).await.unwrap();
        let error = target.put(span, SpanObject::Leaves, two).await.unwrap_err();
        assert!(matches!(error, AnchorError::Store(StorageError::Conflict { .. })), "{error}");
        assert!(!target.is_empty().await.unwrap());
    }

    #[tokio::test]
    async fn what_a_killed_upload_left_is_swept_and_objects_stay() {
        let folder = tempfile::tempdir().unwrap();
        let target = AnchorTarget::local(folder.path(), &Origin::new("assent.test/one").unwrap());
        let span = folder_of(0, 3, Layout::PerTenant);
        target.put(span, SpanObject::Leaves, Bytes::from_static(b"one")).await.unwrap();
        let place = folder.path().join("assent.test_one").join(span.to_string());
        std::fs::create_dir(place.join("tenants")).unwrap();
        std::fs::write(place.join("tenants/map#1"), "ha").unwrap();
        std::fs::write(place.join("manifest#2"), "").unwrap();
        target.sweep(span).await.unwrap();
        assert!(!place.join("tenants/map#1").exists() && !place.join("manifest#2").exists());
        assert_eq!(std::fs::read(place.join("leaves")).unwrap(), b"one");
    }

    #[tokio::test]
    async fn a_directory_that_cannot_be_made_is_an_error_now_and_none_once_it_can() {
        let folder = tempfile::tempdir().unwrap();
        let place = folder.path().join("mount");
        std::fs::write(&place, "not mounted").unwrap();
        let target = AnchorTarget::local(&place.join("worm"), &Origin::new("assent.test/one").unwrap());
        assert!(target.spans_from(Seq(0)).await.is_err());
        std::fs::remove_file(&place).unwrap();
        assert_eq!(target.spans_from(Seq(0)).await.unwrap(), []);
        assert_eq!(target.uri().await.unwrap(), "file:worm/assent.test_one");
    }

    #[tokio::test]
    async fn foreign_names_are_passed_over_and_only_files_are_read() {
        let folder = tempfile::tempdir().unwrap();
        let target = AnchorTarget::local(folder.path(), &Origin::new("assent.test/one").unwrap());
        let (old, new) = (Layout::PerTenant, Layout::Packed);
        let [one, two, three] =
            [(0, 3, old), (3, 9, old), (9, 12, new)].map(|(start, end, l)| folder_of(start, end, l));
        for span in [three, one, two] {
            target.put(span, SpanObject::Manifest, Bytes::from(span.to_string())).await.unwrap();
        }
        let spans = folder.path().join("assent.test_one/spans");
        std::fs::write(spans.join("lost+found"), "").unwrap();
        std::fs::create_dir(spans.join("3-9")).unwrap();
        assert_eq!(target.spans_from(Seq(3)).await.unwrap(), [two, three]);
        assert!(target.holds(two.span, &sha256(&[two.to_string().as_bytes()])).await.unwrap());
        assert!(!target.holds(two.span, &sha256(&[b"another"])).await.unwrap());
        std::fs::create_dir(spans.join(two.span.to_string()).join("checkpoint")).unwrap();
        assert_eq!(target.object(two, SpanObject::Checkpoint, 100).await.unwrap(), None, "a folder");
        assert_eq!(target.object(two, SpanObject::Leaves, 100).await.unwrap(), None, "nothing");
        assert_eq!(target.object(two, SpanObject::Manifest, 10).await.unwrap(), None, "too long");
    }

    #[tokio::test]
    async fn a_tenants_leaves_are_found_in_either_layout() {
        let folder = tempfile::tempdir().unwrap();
        let target = AnchorTarget::local(folder.path(), &Origin::new("assent.test/one").unwrap());
        let (id, packed) = (sha256(&[b"id"]), folder_of(3, 9, Layout::Packed));
        let other = folder_of(0, 3, Layout::PerTenant);
        target.put(other, SpanObject::TenantBundle(id), Bytes::from_static(b"old")).await.unwrap();
        assert_eq!(target.bundle(other, id, 9).await.unwrap().unwrap(), b"old");
        assert_eq!(target.bundle(packed, id, 9).await.unwrap(), None, "no map");
        let tenant = |id, bundle: &[u8]| {
            let head = Some(TenantHead { count: 1, last: id });
            Unpacked { id, head, days: 0, bundle: bundle.to_vec(), payloads: b"payloads".to_vec() }
        };
        let mut tenants = vec![tenant(id, b"new"), tenant(sha256(&[b"another"]), b"another")];
        tenants.sort_by_key(|tenant| tenant.id);
        let (map, packs) = SpanMap::pack(tenants).unwrap();
        target.put(packed, SpanObject::Map, map.to_string().into()).await.unwrap();
        assert_eq!(target.bundle(packed, id, 9).await.unwrap(), None, "no pack");
        target.put(packed, SpanObject::Pack(0), packs[&0].clone().into()).await.unwrap();
        assert_eq!(target.bundle(packed, id, 9).await.unwrap().unwrap(), b"new");
        assert_eq!(target.bundle(packed, id, 2).await.unwrap(), None, "too long");
        assert_eq!(target.bundle(packed, sha256(&[b"nobody"]), 9).await.unwrap(), None);
    }
}
