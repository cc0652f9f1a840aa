//! A span's objects. They are a function of what is committed, so that every node and every retry makes the same bytes.

pub(crate) mod collected;
mod limits;
pub(crate) mod open;
pub mod recent;

use std::collections::BTreeMap;

use assent_kernel::decide::signed_days;
use assent_ledger::archive::{
    ArchiveError, Layout, MapPathFile, SpanFolder, SpanMap, SpanName, SpanObject, Unpacked, append_leaf_hash,
};
use assent_ledger::chain::TenantHead;
use assent_ledger::checkpoint::Checkpoint;
use assent_ledger::entry::{EntryError, EntryView};
use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::{IdError, Origin, Seq, TenantId, TreeSize};
use assent_ledger::keys::SecretKey;
use assent_ledger::manifest::{Manifest, ManifestError, ManifestObject};
use assent_ledger::map::{TenantMap, TenantMapError, TenantMapLeaf};
use assent_ledger::note::{Note, NoteError, NoteSignature};
use assent_ledger::seal::SpanSealed;
use assent_ledger::tree::{SpanTree, SpanTreeError, TreeError, consistency_path};

use crate::store::db::DbError;
use crate::store::seals::SealRow;
use crate::store::{Store, StoreError};
use collected::{Collected, Share};

/// Everything that is written for one span.
pub struct SpanObjects {
    /// Where it is written.
    pub folder: SpanFolder,
    /// The signed manifest.
    pub manifest: Note,
    /// The checkpoint with the log key's signature; cosignatures are appended when they are chosen.
    pub checkpoint: Note,
    /// The rest, in order of path.
    pub objects: Vec<(SpanObject, Vec<u8>)>,
    /// How many of them the manifest lists.
    pub listed: u32,
}

/// Why a span's objects cannot be made.
#[derive(Debug, thiserror::Error)]
#[error("span {start}..{end}: {message}")]
pub struct SpanError {
    start: Seq,
    end: TreeSize,
    message: String,
}

/// The cause of a [`SpanError`].
#[derive(Debug, thiserror::Error)]
pub(crate) enum Fault {
    #[error("its manifest is too long")]
    ManifestTooLong,
    #[error("the span does not end in a seal")]
    NoSeal,
    #[error("the tenant map has root {built}, but the seal states {sealed}")]
    MapRoot { built: Hash, sealed: Hash },
    #[error("tenant {0} has no record")]
    NoRecord(TenantId),
    #[error("entry {0} is missing")]
    Missing(Seq),
    #[error("entry {0}: {1}")]
    Entry(Seq, EntryError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Id(#[from] IdError),
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    #[error(transparent)]
    Map(#[from] TenantMapError),
    #[error(transparent)]
    SpanTree(#[from] SpanTreeError),
    #[error(transparent)]
    Tree(#[from] TreeError<DbError>),
    #[error(transparent)]
    Manifest(#[from] ManifestError),
    #[error(transparent)]
    Note(#[from] NoteError),
}

/// Makes the objects of a sealed span.
pub fn build(store: &Store, origin: &Origin, log_key: &SecretKey, seal: &SealRow) -> Result<SpanObjects, SpanError> {
    build_of(store, origin, log_key, seal, None)
}

/// The same for a caller that may have the span's entries at hand.
pub(crate) fn build_of(
    store: &Store,
    origin: &Origin,
    log_key: &SecretKey,
    seal: &SealRow,
    at_hand: Option<Collected>,
) -> Result<SpanObjects, SpanError> {
    let read = || Collected::read(store, seal.start, seal.size);
    let made = || {
        let layout = layout(store, seal.size)?;
        match lay_out(store, origin, log_key, seal, layout, at_hand.map_or_else(read, Ok)?)? {
            // Under version 1 a ledger can have more tenants than its own layout's manifests have room for.
            None if layout == Layout::PerTenant => lay_out(store, origin, log_key, seal, Layout::Packed, read()?),
            made => Ok(made),
        }
    };
    let fail = |fault: Fault| SpanError { start: seal.start, end: seal.size, message: fault.to_string() };
    made().map_err(fail)?.ok_or_else(|| fail(Fault::ManifestTooLong))
}

/// The span in one layout; `None` when its manifest would be longer than a note can be.
fn lay_out(
    store: &Store,
    origin: &Origin,
    log_key: &SecretKey,
    seal: &SealRow,
    layout: Layout,
    collected: Collected,
) -> Result<Option<SpanObjects>, Fault> {
    let map = tenant_map(store, seal, &collected)?;
    if map.root() != seal.tenant_map_root {
        return Err(Fault::MapRoot { built: map.root(), sealed: seal.tenant_map_root });
    }
    let mut leaves = Vec::new();
    collected.hashes.iter().for_each(|hash| append_leaf_hash(&mut leaves, hash));
    let span = SpanTree::build(collected.hashes)?;
    let view = store.view();
    let mut shares = Shares::new();
    for (tenant, share) in collected.tenants {
        shares.insert(id_of(store, &tenant)?, (signed_days(view.as_ref(), &tenant, seal.start), share));
    }
    let objects = match layout {
        Layout::PerTenant => per_tenant(leaves, shares, &map)?,
        Layout::Packed => packed(leaves, shares, &map, names_all(store, seal)?)?,
    };
    let listed: Vec<ManifestObject> = objects
        .iter()
        .filter(|(object, _)| !matches!(object, SpanObject::Pack(_)))
        .map(|(object, bytes)| ManifestObject { object: *object, digest: sha256(&[bytes]), length: bytes.len() as u64 })
        .collect();
    let count = u32::try_from(listed.len()).unwrap_or(u32::MAX);
    let checkpoint = Checkpoint { origin: origin.clone(), size: seal.size, root: seal.root };
    let manifest = Manifest {
        layout,
        origin: origin.clone(),
        start: seal.start,
        end: seal.size,
        span_root: span.root(),
        checkpoint: checkpoint.digest(),
        prev_checkpoint: previous(store, origin, seal)?,
        consistency: consistency_path(store.nodes().as_ref(), TreeSize(seal.start.0), seal.size)?,
        reason: seal.reason,
        objects: listed,
    };
    let manifest = match manifest.sign(log_key) {
        Err(ManifestError::Note(NoteError::TooLong { .. })) => return Ok(None),
        signed => signed?,
    };
    let folder = SpanFolder { span: SpanName { start: seal.start, end: seal.size }, layout };
    let checkpoint = checkpoint.sign(log_key)?;
    Ok(Some(SpanObjects { folder, manifest, checkpoint, objects, listed: count }))
}

/// The layout that goes with the seal at the end of the span that ends at `size`.
fn layout(store: &Store, size: TreeSize) -> Result<Layout, Fault> {
    let leaf = store.entry(Seq(size.0.saturating_sub(1)))?;
    let body = leaf.as_deref().and_then(|leaf| EntryView::parse(leaf).ok()?.body_value().ok());
    let seal = body.and_then(|body| SpanSealed::from_value(&body).ok());
    Ok(Layout::of_kernel(seal.ok_or(Fault::NoSeal)?.kernel_version))
}

/// Behind a span of version 1 no map has told the tenants' places, so that this one's names every tenant.
fn names_all(store: &Store, seal: &SealRow) -> Result<bool, Fault> {
    Ok(seal.start.0 > 0 && layout(store, TreeSize(seal.start.0))? == Layout::PerTenant)
}

/// The checkpoint note with its committed cosignatures.
pub fn with_cosignatures(mut checkpoint: Note, lines: &[NoteSignature]) -> Result<Note, String> {
    for line in lines {
        checkpoint.append(line.clone()).map_err(|e| e.to_string())?;
    }
    Ok(checkpoint)
}

fn previous(store: &Store, origin: &Origin, seal: &SealRow) -> Result<Option<Hash>, Fault> {
    let size = TreeSize(seal.start.0);
    if size.0 == 0 {
        return Ok(None);
    }
    let root = store.root_at(size)?;
    Ok(Some(Checkpoint { origin: origin.clone(), size, root }.digest()))
}

/// By opaque tenant id: the retention class, and what the tenant has in the span.
type Shares = BTreeMap<Hash, (u32, Share)>;
type Objects = Vec<(SpanObject, Vec<u8>)>;

/// The first layout's objects.
fn per_tenant(leaves: Vec<u8>, shares: Shares, map: &TenantMap) -> Result<Objects, Fault> {
    let mut objects = vec![(SpanObject::Leaves, leaves)];
    for (id, (_, Share { bundle, payloads, .. })) in shares {
        objects.push((SpanObject::TenantBundle(id), bundle));
        objects.extend((!payloads.is_empty()).then_some((SpanObject::TenantPayloads(id), payloads)));
    }
    let paths = map.paths();
    for leaf in map.leaves() {
        let path = paths.path(&leaf.id)?;
        let file = MapPathFile::new(&leaf, path);
        objects.push((SpanObject::TenantMap(leaf.id), file.to_string().into_bytes()));
    }
    objects.sort_by_key(|(object, _)| *object);
    Ok(objects)
}

/// The second layout's objects: what grows with the tenants is one map, and one pack for each retention class.
fn packed(leaves: Vec<u8>, mut shares: Shares, map: &TenantMap, names_all: bool) -> Result<Objects, Fault> {
    for leaf in map.leaves().filter(|_| names_all) {
        shares.entry(leaf.id).or_default();
    }
    let unpacked = |(id, (days, Share { bundle, payloads, .. }))| {
        let head = map.get(&id).map(|leaf| TenantHead { count: leaf.count, last: leaf.last });
        Unpacked { id, head, days, bundle, payloads }
    };
    let (map, packs) = SpanMap::pack(shares.into_iter().map(unpacked).collect())?;
    let mut objects = vec![(SpanObject::Leaves, leaves), (SpanObject::Map, map.to_string().into_bytes())];
    objects.extend(packs.into_iter().map(|(days, bytes)| (SpanObject::Pack(days), bytes)));
    Ok(objects)
}

/// A tenant's opaque id, from its record.
pub fn opaque_id(store: &Store, tenant: &TenantId) -> Result<Hash, String> {
    id_of(store, tenant).map_err(|fault| fault.to_string())
}

fn id_of(store: &Store, tenant: &TenantId) -> Result<Hash, Fault> {
    store.view().opaque_id(tenant).ok_or_else(|| Fault::NoRecord(tenant.clone()))
}

/// Every tenant's chain as it ended just before the seal leaf.
fn tenant_map(store: &Store, seal: &SealRow, span: &Collected) -> Result<TenantMap, Fault> {
    let before = Seq(seal.size.0.saturating_sub(1));
    let mut map = TenantMap::default();
    // The system's last entry in the span is the seal leaf itself.
    let known = |tenant: &TenantId| span.tenants.get(tenant).filter(|_| !tenant.is_system())?.head;
    for (tenant, head) in store.complete_tenant_heads(before, known)? {
        let id = id_of(store, &tenant)?;
        map.insert(TenantMapLeaf { id, count: head.count, last: head.last })?;
    }
    Ok(map)
}
