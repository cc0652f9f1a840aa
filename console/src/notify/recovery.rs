//! Finds the waiting requests in the ledger, when the outbox does not have them: after an upgrade or a restore.

use std::collections::BTreeMap;

use assent_calls::limits::{APPROVAL_MICROS_MAX, EXPIRY_GRACE_MICROS};
use assent_calls::{Body, CallRecord, CallState, CallTracker, kind};
use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;
use assent_sdk::{Client, ClientError, TenantReader};

use super::outbox::Position;
use crate::feed::deadline;
use crate::feed::notice::{Notice, NoticeReader};

/// The requests that waited at a position, with their calls.
pub(super) async fn waiting_at(client: &Client, position: &Position) -> Result<Vec<(Notice, CallRecord)>, ClientError> {
    let ledger = client.reader("", deadline());
    let open = unanswered(&ledger, position).await?;
    let Some(&oldest) = open.values().min() else { return Ok(Vec::new()) };
    let (mut reader, mut tracker, mut requests) = (NoticeReader::default(), CallTracker::default(), BTreeMap::new());
    read(&ledger.starting_at(oldest), position, |entry, leaf_hash| {
        if let Some(notice) = reader.read(entry, leaf_hash)
            && let Some(approval) = notice.approval.clone().filter(|id| open.contains_key(id))
        {
            requests.insert(approval, notice);
        }
        // The intake ignores a malformed entry too.
        let _ = tracker.apply(entry);
    })
    .await?;
    let waiting = tracker.into_open().filter(|call| call.state == CallState::Waiting);
    Ok(waiting.filter_map(|call| Some((requests.remove(&call.approval()?.id)?, call))).collect())
}

/// The positions, by approval id, of the requests that had neither expired nor been decided by a vote. Listing only these two types avoids
/// reading 30 days of entries.
async fn unanswered(ledger: &TenantReader, position: &Position) -> Result<BTreeMap<String, u64>, ClientError> {
    let Time(at) = position.mark.as_ref().map_or(position.since, |mark| mark.time);
    let ended = at.saturating_sub(EXPIRY_GRACE_MICROS);
    let recent = ledger.during(Some(Time(ended.saturating_sub(APPROVAL_MICROS_MAX))), None);
    let mut open = BTreeMap::new();
    read(&recent.of_kind(kind::APPROVAL_REQUESTED), position, |entry, _| {
        if let Ok(Body::ApprovalRequested(request)) = Body::of(entry)
            && request.expires >= Some(Time(ended))
        {
            open.insert(request.approval, entry.seq.0);
        }
    })
    .await?;
    let Some(&oldest) = open.values().min() else { return Ok(open) };
    read(&ledger.of_kind(kind::VOTE).starting_at(oldest), position, |entry, _| {
        if let Ok(Body::Vote(vote)) = Body::of(entry)
            && vote.status != "pending"
        {
            open.remove(&vote.approval);
        }
    })
    .await?;
    Ok(open)
}

/// Passes each entry up to a position, and its leaf hash, to `visit`.
async fn read(
    listing: &TenantReader,
    position: &Position,
    mut visit: impl FnMut(&EntryView<'_>, &[u8]),
) -> Result<(), ClientError> {
    let mut entries = listing.entries().await?;
    while let Some(record) = entries.next().await? {
        let Ok(entry) = EntryView::parse(&record.leaf) else { continue };
        if position.mark.as_ref().map_or(entry.time >= position.since, |mark| record.seq > mark.seq) {
            break;
        }
        visit(&entry, &record.leaf_hash);
    }
    Ok(())
}
