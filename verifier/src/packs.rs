//! The second layout's map and packs, presented as the objects that each tenant has in the first layout.

use std::collections::{BTreeMap, BTreeSet};

use assent_ledger::archive::{ArchiveError, Part, SpanMap, SpanObject, TenantLine};
use assent_ledger::limits::SPAN_TENANTS_MAX;
use assent_ledger::manifest::ManifestObject;

use crate::VerifyError;
use crate::layout::SpanDir;
use crate::stream::{Hashing, Measured};
use crate::system::fs;

/// What a span's map says, and which packs are there. Nothing of it is signed before the manifest vouches for the map.
#[derive(Debug, Clone, Default)]
pub struct Packs {
    /// The map or why it is none; `None` when it is not there.
    map: Option<Result<SpanMap, String>>,
    /// The map's digest, if it was read to its end.
    pub measured: Option<Measured>,
    /// Lengths of the packs that are there by class, in bytes and days.
    lengths: BTreeMap<u32, u64>,
    /// The classes whose packs are missing and have expired.
    pub expired: BTreeSet<u32>,
}

impl Packs {
    /// Reads the map of a span whose files are listed.
    pub fn read(span: &SpanDir) -> Result<Packs, VerifyError> {
        let mut packs = Packs::default();
        for object in &span.present {
            let path = span.path(object);
            let failed = |source| VerifyError::Io { path: path.clone(), source };
            match object {
                SpanObject::Pack(days) => {
                    packs.lengths.insert(*days, fs::metadata(&path).map_err(failed)?.len());
                }
                SpanObject::Map => {
                    let mut source = Hashing::new(fs::File::open(&path).map_err(failed)?);
                    let map = match SpanMap::read(&mut source, SPAN_TENANTS_MAX) {
                        Err(ArchiveError::Source(error)) => return Err(failed(error)),
                        map => map.map_err(|error| error.to_string()),
                    };
                    packs.measured = map.is_ok().then(|| source.measured());
                    packs.map = Some(map);
                }
                _ => {}
            }
        }
        Ok(packs)
    }

    /// The map, if there is one that can be read.
    pub fn map(&self) -> Option<&SpanMap> {
        self.map.as_ref()?.as_ref().ok()
    }

    /// Why the map cannot be read, if it is there.
    pub fn malformed(&self) -> Option<&str> {
        self.map.as_ref()?.as_ref().err().map(String::as_str)
    }

    /// The pack and the part in which a tenant's object lies.
    pub fn part(&self, object: &SpanObject) -> Option<(SpanObject, Part)> {
        let (SpanObject::TenantBundle(id) | SpanObject::TenantPayloads(id)) = object else { return None };
        let parts = self.map()?.tenant(id)?.parts?;
        let part = if matches!(object, SpanObject::TenantBundle(_)) { Some(parts.bundle) } else { parts.payloads };
        Some((SpanObject::Pack(parts.days), part?))
    }

    /// Whether a tenant's parts were in an expired pack.
    pub fn has_expired(&self, line: &TenantLine) -> bool {
        line.parts.is_some_and(|parts| self.expired.contains(&parts.days))
    }

    /// The tenants' objects that the map lists, in order, except those of expired packs.
    pub fn listed(&self) -> Vec<ManifestObject> {
        let lines = self.map().map(SpanMap::tenants).unwrap_or_default();
        let listed = |object, part: Part| ManifestObject { object, digest: part.digest, length: part.length };
        let of = |line: &TenantLine| {
            let bundle = line.parts.map(|parts| listed(SpanObject::TenantBundle(line.id), parts.bundle));
            let payloads = line.parts.and_then(|parts| parts.payloads);
            bundle.into_iter().chain(payloads.map(|part| listed(SpanObject::TenantPayloads(line.id), part)))
        };
        lines.iter().filter(|line| !self.has_expired(line)).flat_map(of).collect()
    }

    /// The tenants' objects of which at least the first byte is there.
    pub fn present(&self) -> Vec<SpanObject> {
        let begins = |object: &SpanObject| match self.part(object) {
            Some((SpanObject::Pack(days), part)) => self.lengths.get(&days).is_some_and(|length| part.offset < *length),
            _ => false,
        };
        self.listed().into_iter().map(|listed| listed.object).filter(begins).collect()
    }

    /// A pack that the map does not know, or one that goes on behind its last part.
    pub fn surplus(&self) -> Option<SpanObject> {
        let known = self.map()?.packs();
        let surplus = |(days, length): &(&u32, &u64)| known.get(days).is_none_or(|end| *length > end);
        self.lengths.iter().find(surplus).map(|(days, _)| SpanObject::Pack(*days))
    }
}
