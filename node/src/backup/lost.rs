//! Reads the administrative entries that the archive has and a restored ledger lacks.
//!
//! An entry counts only if its hash extends the restored tree to a root that a quorum cosigned, so write access to the archive cannot add one.

use std::collections::BTreeSet;
use std::ops::Range;

use assent_kernel::event::{EventBody, PolicyDecision, ToolRequest, ToolResponse};
use assent_ledger::archive::{BundleReader, Layout, SpanFolder, SpanObject};
use assent_ledger::entry::EntryView;
use assent_ledger::hash::{Hash, leaf_hash};
use assent_ledger::ids::{Seq, TenantId, TreeSize};
use assent_ledger::limits::SPAN_ENTRIES_MAX;
use assent_ledger::lineage::{Lineage, LineageNote};
use futures::future::try_join_all;

use super::limits::{LOST_BUNDLE_BYTES_MAX, LOST_BUNDLES_AT_ONCE};
use super::reapply::{LostEntry, subject_of};
use super::restore::{RestoreError, failed, not_compared};
use crate::seal::base::frontier;
use crate::seal::compare::{co_signed, learn_from};
use crate::store::Store;
use crate::store::anchor::{AnchorTarget, archive_of};

/// What the archives have beyond the restored ledger.
#[derive(Default)]
pub(super) struct LostEntries {
    /// Whether there is any such entry.
    pub exist: bool,
    /// The administrative ones, oldest first.
    pub entries: Vec<LostEntry>,
    /// The parts that are missing or damaged, in words.
    pub gaps: Vec<String>,
}

/// Reads what `lineage` continues without. `earlier` are the lineages before it, newest first.
///
/// A backup from before an earlier restore also lacks what that restore applied again, so the archive that it left is read too.
pub(super) async fn read(
    anchor: &AnchorTarget,
    earlier: &[LineageNote],
    store: &Store,
    lineage: &Lineage,
) -> Result<LostEntries, RestoreError> {
    let mut archives = vec![(archive_of(anchor, earlier), lineage)];
    let mut rest = earlier;
    while let Some((note, before)) = rest.split_first() {
        if lineage.size > note.lineage.size && descends_from(store, &note.lineage)? {
            break;
        }
        let Lineage { number, size, lost, .. } = note.lineage;
        if lost.is_some() && store.view().progress().unwrap_or_default().anchored > size {
            return Err(failed(format!(
                "the source has the entries from seq {size} on that lineage {number} declared lost; restore that lineage's backup, \
                 or add --accept-loss --before-entry {size}. To discard that lineage instead, stop its nodes and configure a copy of \
                 the archive without lineage/{number}, from-{number} and later ones"
            )));
        }
        archives.push((archive_of(anchor, before), &note.lineage));
        rest = before;
    }
    let mut reader = Reader { store, size: lineage.size, seen: BTreeSet::new(), found: LostEntries::default() };
    let mut begun = None;
    for (archive, successor) in archives.into_iter().rev() {
        let Some(lost) = successor.lost.filter(|lost| lost.size > lineage.size) else { continue };
        let mut older = std::mem::take(&mut reader.found.entries);
        let unread = reader.archive(&archive, lost.size).await?;
        if let Some(begun) = begun.replace(successor.size).filter(|begun| *begun < lost.size) {
            // This archive shows which of them the earlier restore repeated.
            let identity = |entry: &LostEntry| (entry.tenant.clone(), format!("{:?}", entry.body));
            let repeated: BTreeSet<_> = reader.found.entries.iter().map(identity).collect();
            older.retain(|entry| entry.seq.0 < begun.0 || !repeated.contains(&identity(entry)));
            // A restore writes all its entries into one span. If that is damaged, repeat what cannot destroy anything.
            let is_known = !unread.iter().any(|span| span.contains(&begun.0));
            for entry in older.iter_mut().filter(|entry| entry.seq.0 >= begun.0) {
                entry.was_left_out |= is_known || entry.destroys();
            }
        }
        reader.found.entries.splice(..0, older);
        reader.found.exist = true;
    }
    Ok(reader.found)
}

/// Whether the store has a lineage's restore entry or its founder's keys.
fn descends_from(store: &Store, lineage: &Lineage) -> Result<bool, RestoreError> {
    let leaf = store.local_entry(Seq(lineage.size.0)).map_err(failed)?.unwrap_or_default();
    let first = EntryView::parse(&leaf).ok().and_then(|entry| body_of(&entry));
    let keyring = store.keyring().transpose().map_err(failed)?;
    let mut nodes = keyring.iter().flat_map(|keyring| keyring.keys()).filter_map(|key| key.node);
    Ok(matches!(first, Some(EventBody::LedgerRestored(it)) if it.lineage == lineage.number)
        || nodes.any(|node| lineage.was_begun_by(node)))
}

fn body_of(entry: &EntryView<'_>) -> Option<EventBody> {
    EventBody::from_value(entry.kind, &entry.body_value().ok()?)?.ok()
}

struct Reader<'a> {
    store: &'a Store,
    /// The size of the restored ledger, without the restore's own entries.
    size: TreeSize,
    /// The hashes of `found.entries`, because archives overlap.
    seen: BTreeSet<Hash>,
    found: LostEntries,
}

impl Reader<'_> {
    /// Reads the spans after the last one that the restored ledger anchored. They should reach `end`. Returns those with a gap.
    async fn archive(&mut self, archive: &AnchorTarget, end: TreeSize) -> Result<Vec<Range<u64>>, RestoreError> {
        let store = self.store;
        let mut keyring =
            store.keyring().ok_or_else(|| failed("the restored data contains no ledger"))?.map_err(failed)?;
        let mut tree = frontier(store, store.view().progress().unwrap_or_default().anchored.0).map_err(failed)?;
        let spans = archive.spans_from(Seq(tree.size().0)).await.map_err(not_compared)?;
        learn_from(archive, store, &mut keyring, &spans).await.map_err(not_compared)?;
        let mut unread = Vec::new();
        for folder in spans {
            if folder.span.start.0 != tree.size().0 {
                continue;
            }
            let checkpoint = co_signed(archive, store, &mut keyring, folder).await.map_err(not_compared)?;
            let leaves = archive.object(folder, SpanObject::Leaves, 32 * SPAN_ENTRIES_MAX as usize).await;
            let leaves = leaves.map_err(not_compared)?.unwrap_or_default();
            let hashes: Vec<Hash> = leaves.as_chunks().0.iter().copied().map(Hash).collect();
            let mut extended = tree.clone();
            extended.append_all(&hashes);
            let reached = (folder.span.end, extended.size(), extended.root());
            if checkpoint.is_some_and(|signed| (signed.size, signed.size, signed.root) == reached) {
                if !self.span(archive, folder, hashes).await? {
                    unread.push(folder.span.start.0..folder.span.end.0);
                }
                tree = extended;
            }
        }
        if tree.size() < end {
            self.found.gaps.push(format!("entries {} to {}", tree.size().max(self.size), end.0 - 1));
            unread.push(tree.size().0..end.0);
        }
        Ok(unread)
    }

    /// Reads the entries with these verified hashes. Returns whether all were found.
    async fn span(
        &mut self,
        archive: &AnchorTarget,
        folder: SpanFolder,
        hashes: Vec<Hash>,
    ) -> Result<bool, RestoreError> {
        let (mut wanted, mut entries) = (BTreeSet::new(), Vec::new());
        for (seq, hash) in (folder.span.start.0..).zip(hashes) {
            if seq >= self.size.0 || self.store.leaf_hash_at(Seq(seq)).map_err(failed)? != Some(hash) {
                wanted.insert(hash);
            }
        }
        for places in bundles(archive, folder).await?.chunks(LOST_BUNDLES_AT_ONCE) {
            let read = |&(object, offset, length): &(SpanObject, u64, u64)| {
                archive.range(folder, object, offset..offset.saturating_add(length.min(LOST_BUNDLE_BYTES_MAX as u64)))
            };
            let reads: Vec<_> = places.iter().map(read).collect();
            for bundle in try_join_all(reads).await.map_err(not_compared)?.into_iter().flatten() {
                let mut leaves = BundleReader::new(bundle.as_ref());
                while let Ok(Some(leaf)) = leaves.next_leaf() {
                    let hash = leaf_hash(leaf);
                    if wanted.remove(&hash) {
                        entries.extend(administrative(leaf)?.filter(|_| self.seen.insert(hash)));
                    }
                }
            }
        }
        entries.sort_by_key(|entry| entry.seq);
        self.found.entries.extend(entries);
        if !wanted.is_empty() {
            let (first, last) = (folder.span.start, folder.span.end.0 - 1);
            self.found.gaps.push(format!("{} of the entries {first} to {last}", wanted.len()));
        }
        Ok(wanted.is_empty())
    }
}

/// The object, offset and length of each tenant's entries in a span.
async fn bundles(archive: &AnchorTarget, folder: SpanFolder) -> Result<Vec<(SpanObject, u64, u64)>, RestoreError> {
    if folder.layout == Layout::PerTenant {
        let objects = archive.objects(folder).await.map_err(not_compared)?.into_iter();
        let bundles = objects.filter(|(name, _)| matches!(name, SpanObject::TenantBundle(_)));
        return Ok(bundles.map(|(name, object)| (name, 0, object.length)).collect());
    }
    let map = archive.map(folder.span).await.map_err(not_compared)?;
    let parts = map.iter().flat_map(|map| map.tenants()).filter_map(|line| line.parts);
    Ok(parts.map(|parts| (SpanObject::Pack(parts.days), parts.bundle.offset, parts.bundle.length)).collect())
}

fn administrative(leaf: &[u8]) -> Result<Option<LostEntry>, RestoreError> {
    let entry = EntryView::parse(leaf).map_err(failed)?;
    // Most entries are calls, whose bodies need not be parsed.
    if matches!(entry.kind, PolicyDecision::KIND | ToolRequest::KIND | ToolResponse::KIND) {
        return Ok(None);
    }
    let body =
        body_of(&entry).ok_or_else(|| failed(format!("lost entry {} needs a newer release of assentd", entry.seq)))?;
    let tenant: TenantId = entry.tenant.parse().map_err(failed)?;
    let run = entry.run_id.as_ref().map(|run| format!(" in run {run}")).unwrap_or_default();
    Ok(subject_of(&body).map(|subject| LostEntry {
        seq: entry.seq,
        tenant,
        subject: subject + &run,
        body,
        was_left_out: false,
    }))
}
