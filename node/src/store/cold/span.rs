//! One archived span, verified against the node's own data: objects by the digests below the committed manifest, and leaves by the tree.

use std::collections::BTreeMap;

use assent_kernel::decide::signed_days;
use assent_kernel::limits::DAY_MICROS;
use assent_ledger::archive::{BundleReader, Layout, Part, PayloadReader, SpanFolder, SpanMap, SpanName, SpanObject};
use assent_ledger::hash::{Hash, leaf_hash, sha256};
use assent_ledger::ids::{Seq, TenantId, Time};
use assent_ledger::limits::{NOTE_BYTES_MAX, SPAN_TENANTS_MAX};
use assent_ledger::manifest::Manifest;
use assent_ledger::note::Note;
use bytes::Bytes;

use super::ColdError;
use super::cache::Cached;
use super::fetch::Fetcher;
use crate::store::StoreError;
use crate::store::generation::Generation;
use crate::store::seals::SealRow;

const DIFFERS: &str = "differs from what the ledger committed";
pub(super) const MISSING: &str = "is missing although its retention has not ended";
/// Memory for one row of an index, roughly.
const ROW_BYTES: usize = 128;

/// Where each tenant's part is, by opaque id.
type Extents = BTreeMap<Hash, (SpanObject, Part)>;

pub(in crate::store) struct ArchivedSpan {
    folder: SpanFolder,
    sealed: Time,
    pub(super) manifest: Bytes,
    /// Empty if the span has expired and is gone.
    hashes: Vec<Hash>,
    bundles: Extents,
    payloads: Extents,
}

/// The content of some tenants' parts.
pub(in crate::store) struct Items<K> {
    span: SpanName,
    found: BTreeMap<K, Bytes>,
    /// Whether an expired object was missing.
    has_expired: bool,
}

pub(in crate::store) type Leaves = Items<Seq>;
pub(in crate::store) type Ciphertexts = Items<Hash>;

impl<K: Ord> Items<K> {
    pub(in crate::store) fn get(&self, entry: Seq, key: &K) -> Result<&Bytes, ColdError> {
        self.found.get(key).ok_or_else(|| match self.has_expired {
            true => ColdError::Expired(entry),
            false => ColdError::Damaged { span: self.span, object: format!("entry {entry}"), fault: "is incomplete" },
        })
    }
}

impl<K: Send + Sync + 'static> Cached for Items<K> {
    fn bytes(&self) -> usize {
        self.found.values().map(|bytes| bytes.len() + ROW_BYTES).sum()
    }
}

impl Cached for ArchivedSpan {
    fn bytes(&self) -> usize {
        self.manifest.len() + size_of_val(self.hashes.as_slice()) + 2 * self.bundles.len() * ROW_BYTES
    }
}

impl ArchivedSpan {
    /// Reads the manifest, the leaf hashes and the map.
    pub(in crate::store) fn read(from: &Fetcher, view: &Generation, seal: &SealRow) -> Result<Self, StoreError> {
        let folder = SpanFolder { span: SpanName { start: seal.start, end: seal.size }, layout: Layout::Packed };
        let (manifest, hashes, bundles, payloads) = Default::default();
        let mut span = ArchivedSpan { folder, sealed: seal.time, manifest, hashes, bundles, payloads };
        let Some(manifest) = span.read_manifest(from, view, seal)? else { return Ok(span) };
        let mut hashes = Vec::new();
        for listed in manifest.objects {
            let (object, part) = (listed.object, Part { offset: 0, length: listed.length, digest: listed.digest });
            match object {
                SpanObject::TenantBundle(tenant) => span.bundles.extend([(tenant, (object, part))]),
                SpanObject::TenantPayloads(tenant) => span.payloads.extend([(tenant, (object, part))]),
                SpanObject::Leaves | SpanObject::Map => match span.parts(from, view, object, &[part])?.pop() {
                    None => return Ok(span),
                    Some(map) if object == SpanObject::Map => span.index(&map)?,
                    Some(bytes) => hashes = bytes.as_chunks().0.iter().copied().map(Hash).collect(),
                },
                _ => {}
            }
        }
        if hashes.len() as u64 != seal.size.0 - seal.start.0 || !view.has_leaf_hashes(seal.start, &hashes)? {
            return Err(span.damaged(SpanObject::Leaves, "contradicts this node's tree").into());
        }
        Ok(ArchivedSpan { hashes, ..span })
    }

    fn read_manifest(
        &mut self,
        from: &Fetcher,
        view: &Generation,
        seal: &SealRow,
    ) -> Result<Option<Manifest>, ColdError> {
        let in_any_layout = || {
            for layout in [Layout::Packed, Layout::PerTenant] {
                self.folder.layout = layout;
                if let Some(bytes) = from.read(view, (self.folder, SpanObject::Manifest), 0..NOTE_BYTES_MAX as u64)? {
                    return Ok(Some(bytes));
                }
            }
            Ok(None)
        };
        let Some(bytes) = from.find(view, in_any_layout)? else {
            return self.may_lack(view, SpanObject::Manifest).map(|()| None);
        };
        let is_committed = seal.cosigned.as_ref().is_some_and(|row| row.manifest == sha256(&[&bytes]));
        let manifest = Note::parse(&bytes).ok().and_then(|note| Manifest::parse(note.text()).ok());
        self.manifest = bytes;
        manifest.filter(|_| is_committed).map(Some).ok_or_else(|| self.damaged(SpanObject::Manifest, DIFFERS))
    }

    fn index(&mut self, map: &[u8]) -> Result<(), ColdError> {
        let map = SpanMap::read(map, SPAN_TENANTS_MAX).map_err(|_| self.damaged(SpanObject::Map, "is malformed"))?;
        for (tenant, parts) in map.tenants().iter().filter_map(|line| Some((line.id, line.parts?))) {
            self.bundles.insert(tenant, (SpanObject::Pack(parts.days), parts.bundle));
            self.payloads.extend(parts.payloads.map(|part| (tenant, (SpanObject::Pack(parts.days), part))));
        }
        Ok(())
    }

    pub(super) fn hash(&self, seq: Seq) -> Option<Hash> {
        self.hashes.get(usize::try_from(seq.0.checked_sub(self.folder.span.start.0)?).ok()?).copied()
    }

    /// One tenant's leaves, or all. A leaf gets the position that its hash has in the tree.
    pub(in crate::store) fn leaves(
        &self,
        from: &Fetcher,
        view: &Generation,
        tenant: Option<Hash>,
    ) -> Result<Leaves, StoreError> {
        let positions: BTreeMap<&Hash, u64> = self.hashes.iter().zip(self.folder.span.start.0..).collect();
        self.items((from, view), &self.bundles, tenant, |part, found| {
            let (mut reader, mut end) = (BundleReader::new(part.as_ref()), 0);
            while let Some(leaf) = reader.next_leaf().ok()? {
                end += size_of::<u16>() + leaf.len();
                found.insert(Seq(*positions.get(&leaf_hash(leaf))?), part.slice(end - leaf.len()..end));
            }
            Some(())
        })
    }

    /// One tenant's ciphertexts, or all.
    pub(in crate::store) fn ciphertexts(
        &self,
        from: &Fetcher,
        view: &Generation,
        tenant: Option<Hash>,
    ) -> Result<Ciphertexts, StoreError> {
        self.items((from, view), &self.payloads, tenant, |part, found| {
            let (mut reader, mut end) = (PayloadReader::new(part.as_ref()), 0);
            while let Some(payload) = reader.next_payload().ok()? {
                end += size_of::<Hash>() + size_of::<u32>() + payload.ciphertext.len();
                found.insert(payload.commitment, part.slice(end - payload.ciphertext.len()..end));
            }
            Some(())
        })
    }

    fn items<K>(
        &self,
        (from, view): (&Fetcher, &Generation),
        extents: &Extents,
        tenant: Option<Hash>,
        parse: impl Fn(&Bytes, &mut BTreeMap<K, Bytes>) -> Option<()>,
    ) -> Result<Items<K>, StoreError> {
        let mut items = Items { span: self.folder.span, found: BTreeMap::new(), has_expired: self.hashes.is_empty() };
        let mut wanted: BTreeMap<SpanObject, Vec<Part>> = BTreeMap::new();
        for (_, (object, part)) in
            extents.iter().filter(|(id, _)| !items.has_expired && tenant.is_none_or(|own| own == **id))
        {
            wanted.entry(*object).or_default().push(*part);
        }
        for (object, parts) in wanted {
            let parts = self.parts(from, view, object, &parts)?;
            items.has_expired |= parts.is_empty();
            parts
                .iter()
                .try_for_each(|part| parse(part, &mut items.found))
                .ok_or_else(|| self.damaged(object, DIFFERS))?;
        }
        Ok(items)
    }

    /// Adjacent parts of an object, in one request; none if the object has expired and is gone.
    fn parts(
        &self,
        from: &Fetcher,
        view: &Generation,
        object: SpanObject,
        parts: &[Part],
    ) -> Result<Vec<Bytes>, ColdError> {
        let start = parts.first().map_or(0, |first| first.offset);
        let end = parts.last().map_or(0, |last| last.offset + last.length);
        let Some(mut bytes) = from.find(view, || from.read(view, (self.folder, object), start..end))? else {
            return self.may_lack(view, object).map(|()| Vec::new());
        };
        let verified = |part: &Part| {
            let bytes = bytes.split_to(bytes.len().min(part.length as usize));
            if sha256(&[&bytes]) == part.digest { Ok(bytes) } else { Err(self.damaged(object, DIFFERS)) }
        };
        parts.iter().map(verified).collect()
    }

    /// Fails unless the object's signed class has ended by the ledger's time.
    fn may_lack(&self, view: &Generation, object: SpanObject) -> Result<(), ColdError> {
        let days = match object {
            SpanObject::Pack(days) => days,
            _ => signed_days(view, &TenantId::system(), self.folder.span.start),
        };
        let age = view.progress().map_or(0, |progress| progress.time.0.saturating_sub(self.sealed.0));
        if days > 0 && age >= u64::from(days) * DAY_MICROS {
            return Ok(());
        }
        Err(self.damaged(object, MISSING))
    }

    fn damaged(&self, object: SpanObject, fault: &'static str) -> ColdError {
        ColdError::Damaged { span: self.folder.span, object: object.to_string(), fault }
    }
}
