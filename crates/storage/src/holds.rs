//! The archive objects that recorded legal holds cover. Nodes and the command line must agree on them.

use std::ops::RangeInclusive;

use assent_ledger::archive::{SpanMap, SpanName, SpanObject};
use assent_ledger::hash::Hash;
use assent_ledger::limits::SPAN_TENANTS_MAX;

use crate::{Result, Storage};

/// A set of legal holds, each with its tenant's opaque id and its entries.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HoldSet {
    system: Hash,
    holds: Vec<(Hash, RangeInclusive<u64>)>,
}

impl HoldSet {
    /// An empty set for the ledger whose system tenant has this opaque id.
    pub fn new(system: Hash) -> Self {
        HoldSet { system, holds: Vec::new() }
    }

    /// Adds a hold. The system tenant's holds apply to the whole ledger.
    pub fn insert(&mut self, tenant: Hash, from: u64, through: Option<u64>) {
        self.holds.push((tenant, from..=through.unwrap_or(u64::MAX)));
    }

    /// Whether the set contains no hold.
    pub fn is_empty(&self) -> bool {
        self.holds.is_empty()
    }

    /// Whether `other` contains each of these holds.
    pub fn is_subset(&self, other: &HoldSet) -> bool {
        self == other || self.holds.iter().all(|hold| other.holds.contains(hold))
    }

    /// Whether an object needs the bucket's flag. Without its span's map, any pack may contain held entries.
    pub async fn needs_flag(&self, storage: &Storage, path: &str) -> Result<bool> {
        Ok(self.covers(storage, path).await?.unwrap_or(true))
    }

    /// Whether these holds account for an object's flag. Without its span's map, a pack's flag may have another cause.
    pub async fn explains_flag(&self, storage: &Storage, path: &str) -> Result<bool> {
        Ok(self.covers(storage, path).await?.unwrap_or(false))
    }

    /// A hold covers the objects with its entries, and those that verification needs: the shared ones and the system's, of earlier spans too.
    async fn covers(&self, storage: &Storage, path: &str) -> Result<Option<bool>> {
        let Some((span, folder)) = span_of(path) else { return Ok(Some(!self.is_empty())) };
        let mut holds: Vec<_> = self.holds.iter().filter(|(_, entries)| span.start.0 <= *entries.end()).collect();
        if holds.is_empty() {
            return Ok(Some(false));
        }
        holds.retain(|(_, entries)| *entries.start() < span.end.0);
        let mut needed: Vec<Hash> = holds.into_iter().map(|(tenant, _)| *tenant).collect();
        if needed.contains(&self.system) {
            return Ok(Some(true));
        }
        needed.push(self.system);
        let name: Option<SpanObject> = path.get(folder.len() + 1..).unwrap_or_default().parse().ok();
        Ok(match name {
            Some(SpanObject::TenantBundle(id) | SpanObject::TenantPayloads(id)) => Some(needed.contains(&id)),
            Some(SpanObject::Pack(days)) => read_map(storage, folder)
                .await?
                .map(|map| needed.iter().filter_map(|id| map.tenant(id)?.parts).any(|parts| parts.days == days)),
            _ => Some(true),
        })
    }
}

async fn read_map(storage: &Storage, folder: &str) -> Result<Option<SpanMap>> {
    let path = format!("{folder}/{}", SpanObject::Map);
    let Some(object) = storage.find(&path).await? else { return Ok(None) };
    Ok(SpanMap::read(storage.read(&object, None).await?.as_ref(), SPAN_TENANTS_MAX).ok())
}

/// The span that an object belongs to, and the path of the span's directory.
pub fn span_of(path: &str) -> Option<(SpanName, &str)> {
    let folders = path.match_indices('/').filter_map(|(end, _)| path.get(..end));
    folders.into_iter().find_map(|folder| Some((folder.rsplit('/').next()?.parse().ok()?, folder)))
}

#[cfg(test)]
mod tests {
    use assent_ledger::hash::sha256;

    use super::*;
    use crate::Location;

    #[tokio::test]
    async fn a_pack_without_a_map_needs_a_flag_that_the_hold_does_not_explain() {
        let directory = tempfile::tempdir().unwrap();
        let storage = Storage::open(&Location::Folder(directory.path().to_owned())).await.unwrap();
        let mut holds = HoldSet::new(sha256(&[b"system"]));
        holds.insert(sha256(&[b"acme"]), 12, Some(19));
        for (start, name, needs, explains) in
            [(0, "manifest", true, true), (10, "pack-1", true, false), (20, "pack-1", false, false)]
        {
            let path = format!("ledger/from-1/spans.2/{start:020}-{:020}/{name}", start + 10);
            assert_eq!(holds.needs_flag(&storage, &path).await.unwrap(), needs, "{path}");
            assert_eq!(holds.explains_flag(&storage, &path).await.unwrap(), explains, "{path}");
        }
    }
}
