//! The second step of a restore: publishes the signed lineage and records the restore, after which the node can start.

use std::fmt;
use std::fs;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;

use assent_ledger::ids::TreeSize;
use assent_ledger::lineage::LineageNote;

use super::lost;
use super::record::{Recording, has_begun};
use super::restore::{
    INCOMPLETE, LOSSY, RestoreError, UNFINISHED, check_archive, failed, is_unfinished, reachable_anchor,
};
use crate::config::identity::NodeIdentity;
use crate::config::{Config, key_files};
use crate::seal::compare::last_anchored;
use crate::store::Store;
use crate::store::anchor::{AnchorTarget, archive_of, signed};
use crate::store::fence::Fence;
use crate::support::files;

/// The file in the data directory that keeps [`Finished::report`] for a repeated command.
const REPORT: &str = "restore-report";
/// Precedes the skipped positions in an unfinished directory's mark, so that a retry cannot change them.
const SKIPPING: &str = "skipping ";

/// A completed restore.
#[derive(Debug)]
#[non_exhaustive]
pub struct Finished {
    /// The number of the new lineage.
    pub lineage: u32,
    /// One line for each lost administrative entry, which says whether it was applied again.
    pub report: String,
}

/// [`finish_restore`] without skipped entries. Returns the lineage's number.
pub async fn begin_lineage(config: &Config, file: &Path) -> Result<u32, RestoreError> {
    Ok(finish_restore(config, file, &[]).await?.lineage)
}

/// Publishes the signed lineage, and applies the lost restrictions again, except those at the positions in `skip`.
///
/// A crash leaves an unfinished directory, and the next attempt finds what was written. Repeating it after it has succeeded changes nothing.
pub async fn finish_restore(
    config: &Config,
    file: &Path,
    skip: &[RangeInclusive<u64>],
) -> Result<Finished, RestoreError> {
    let data_dir = &config.data_dir;
    let _folder = files::keep_to_oneself(data_dir).map_err(failed)?;
    let wrong = |what: &dyn fmt::Display| failed(format!("{}: {what}", file.display()));
    let note = LineageNote::parse(&fs::read(file).map_err(|e| wrong(&e))?).map_err(|e| wrong(&e))?;
    if !is_unfinished(data_dir) {
        return already_begun(config, &note).await;
    }
    let mark = fs::read(data_dir.join(UNFINISHED)).map_err(failed)?;
    if mark == INCOMPLETE {
        return Err(failed(format!("the restore into {} did not finish; repeat it with --from", data_dir.display())));
    }
    let identity = NodeIdentity::load(data_dir).map_err(failed)?;
    let key = key_files::storage_key(&config.keys.storage).map_err(failed)?;
    let fence = Arc::new(Fence::load(data_dir).map_err(failed)?);
    let store = Store::open(data_dir, config.origin.clone(), key, fence).map_err(failed)?;
    let ledger = store.view().ledger().ok_or_else(|| failed("the data directory contains no ledger"))?;
    let progress = store.progress().borrow().clone();
    note.verify(&ledger.root_key).map_err(|_| wrong(&"not signed by the ledger's root key: assent keys lineage"))?;
    let lineage = &note.lineage;
    let is_same = (lineage.size, lineage.root) == (progress.size, progress.root) || has_begun(&store, lineage);
    if !is_same || !lineage.was_begun_by(identity.id) {
        return Err(wrong(&"it refers to a different restored copy than the one in data_dir"));
    }
    let anchor = reachable_anchor(config).await?;
    let mut before = signed(&anchor, &ledger).await.map_err(failed)?;
    before.retain(|note| note.lineage.number < lineage.number);
    let flag: Vec<_> = skip.iter().map(|range| format!("{}-{}", range.start(), range.end())).collect();
    let (flag, earlier) = (flag.join(","), mark.strip_prefix(SKIPPING.as_bytes()).map(String::from_utf8_lossy));
    if earlier.as_deref().unwrap_or_default() != flag && (earlier.is_some() || has_begun(&store, lineage)) {
        let earlier = earlier.map_or("no --skip-entries".to_owned(), |flag| format!("--skip-entries {flag}"));
        return Err(failed(format!("the interrupted attempt had {earlier}; repeat it, or start over with --from")));
    }
    if !skip.is_empty() {
        // A wrong flag fails before the old nodes are fenced.
        Recording::new(&store, lineage, &lost::read(&anchor, &before, &store, lineage).await?, &[])
            .check_skips(skip)
            .map_err(failed)?;
        files::write_durably(&data_dir.join(UNFINISHED), format!("{SKIPPING}{flag}").as_bytes(), 0o600)
            .map_err(failed)?;
    }
    publish(config, &anchor, &archive_of(&anchor, &before), &store, &note).await?;
    let lost = lost::read(&anchor, &before, &store, lineage).await?;
    let (begun, skip) = (lineage.clone(), skip.to_vec());
    let write = move || Recording::new(&store, &begun, &lost, &skip).write(lost.exist || mark == LOSSY);
    let lines = tokio::task::spawn_blocking(write).await.map_err(failed)?.map_err(failed)?;
    let report: String = lines.into_iter().map(|line| line + "\n").collect();
    files::write_durably(&data_dir.join(REPORT), report.as_bytes(), 0o600).map_err(failed)?;
    fs::remove_file(data_dir.join(UNFINISHED)).map_err(failed)?;
    files::sync_folder_of(&data_dir.join(UNFINISHED)).map_err(failed)?;
    Ok(Finished { lineage: lineage.number, report })
}

/// Publishes the lineage, which permanently fences the old nodes, unless they have added to `archive` since the first step.
async fn publish(
    config: &Config,
    anchor: &AnchorTarget,
    archive: &AnchorTarget,
    store: &Store,
    note: &LineageNote,
) -> Result<(), RestoreError> {
    let (lineage, number) = (&note.lineage, note.lineage.number);
    let published = anchor.lineage(number).await.map_err(failed)?;
    if published.is_none() && check_archive(config, archive, store).await?.0 != lineage.lost {
        return Err(failed(format!(
            "the archive has changed since the first step, so the old nodes may still be running; lineage {number} was not started: \
             keep using those nodes, or stop them and repeat the restore with --from"
        )));
    }
    // Before the note, so that a crash cannot leave a lineage without its earlier spans.
    if lineage.lost.is_some() && published.as_ref().is_none_or(|published| published == note) {
        let until = last_anchored(store).map_err(failed)?.map_or(TreeSize(0), |row| row.size);
        anchor.of_lineage(number).begin_with(archive, until).await.map_err(failed)?;
    }
    if anchor.begin_lineage(note).await.map_err(failed)? != *note {
        return Err(failed(format!("lineage {number} was started by another node: restore again, or join that node")));
    }
    if lineage.lost.is_none() && !has_begun(store, lineage) && check_archive(config, archive, store).await?.0.is_some()
    {
        // An upload was in flight. The directory stays unfinished, so that the first step accepts it again.
        return Err(failed(format!(
            "the old nodes anchored more entries while lineage {number} was being started, and are now fenced; repeat the restore \
             with --from"
        )));
    }
    Ok(())
}

/// The result of an earlier attempt that has begun this lineage with this node.
async fn already_begun(config: &Config, note: &LineageNote) -> Result<Finished, RestoreError> {
    let number = note.lineage.number;
    let is_founder = NodeIdentity::load(&config.data_dir).is_ok_and(|identity| note.lineage.was_begun_by(identity.id));
    let anchor = reachable_anchor(config).await?;
    if is_founder && anchor.lineage(number).await.map_err(failed)?.as_ref() == Some(note) {
        return Ok(Finished {
            lineage: number,
            report: fs::read_to_string(config.data_dir.join(REPORT)).unwrap_or_default(),
        });
    }
    Err(failed(format!("{} has no restored ledger that is waiting for a lineage", config.data_dir.display())))
}
