//! Finds the restores that lost entries in the system's chain, which every tenant may read and no node prunes.
//!
//! After such a restore the anchor entries name another archive, even under kernel versions that record no restore entry.

use assent_evidence::{Loss, Record, Selector, kind};
use assent_sdk::TenantReader;

use crate::entries::{find, list, parse};
use crate::error::ExportError;
use crate::source::{POLL_INTERVAL, Source};

/// The losses that affect a period, oldest first.
pub async fn affecting(source: &Source, selector: &Selector) -> Result<Vec<Loss>, ExportError> {
    let system = source.entries("-");
    let anchors = system.of_kind(kind::ANCHORED);
    let mut losses = Vec::new();
    let mut last = newest_anchor(source, selector).await?;
    while let Some(anchor) = last {
        let Some(lineage) = Loss::lineage_of(&anchor) else { break };
        let first = first_of_archive(&anchors, anchor).await?;
        last = parse(anchors.newest(first.seq).await?)?;
        losses.insert(0, locate(&system, lineage, last.as_ref(), &first).await?);
    }
    // Only these entries show a loss that was never anchored.
    for loss in list(&system.of_kind(kind::ENTRIES_LOST), |_| true).await?.iter().filter_map(Loss::recorded) {
        if losses.iter().all(|known| known.lineage() != loss.lineage()) {
            losses.push(loss);
        }
    }
    losses.sort_by_key(Loss::lineage);
    losses.retain(|loss| loss.affects(selector));
    Ok(losses)
}

/// The newest anchor entry. Waits for one after a restore in the period, because only that entry shows whether the restore lost entries.
async fn newest_anchor(source: &Source, selector: &Selector) -> Result<Option<Record>, ExportError> {
    let (system, deadline) = (source.entries("-"), source.deadline());
    loop {
        let anchor = parse(system.of_kind(kind::ANCHORED).newest(0).await?)?;
        let from_seq = anchor.as_ref().map_or(0, |anchor| anchor.seq);
        let restore = parse(system.of_kind(kind::RESTORED).starting_at(from_seq).newest(0).await?)?;
        if restore.is_none() || !Loss::between(0, anchor.as_ref(), restore.as_ref()).affects(selector) {
            return Ok(anchor);
        }
        if deadline.has_passed() {
            let text = "the ledger has anchored nothing since its restore, so a loss cannot be ruled out; run `assent seal` or retry later";
            return Err(ExportError::Failed(text.to_owned()));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// The first anchor entry of the same lineage's archive, found by bisection over positions.
async fn first_of_archive(anchors: &TenantReader, mut first: Record) -> Result<Record, ExportError> {
    let (mut low, mut high) = (0_u64, first.seq);
    while low < high {
        let middle = low.midpoint(high);
        match parse(anchors.starting_at(middle).first().await?)? {
            Some(found) if Loss::lineage_of(&found) == Loss::lineage_of(&first) => (first, high) = (found, middle),
            _ => low = middle + 1,
        }
    }
    Ok(first)
}

/// The loss between the last anchor entry of one archive and the first of the next. Restore entries between them narrow it.
async fn locate(
    system: &TenantReader,
    lineage: u32,
    last: Option<&Record>,
    first: &Record,
) -> Result<Loss, ExportError> {
    let restores = system.of_kind(kind::RESTORED).starting_at(last.map_or(0, |anchor| anchor.seq));
    let Some(restore) = find(&restores, |record| Loss::lineage_of(record) == Some(lineage)).await? else {
        return Ok(Loss::between(lineage, last, Some(first)));
    };
    // An earlier restore may have lost entries too, if this one lost all of its anchor entries.
    let earliest = restores.first().await?.map_or(restore.seq, |entry| entry.seq);
    let before = parse(system.newest(earliest).await?)?;
    Ok(Loss::between(lineage, before.as_ref(), Some(&restore)))
}
