//! Reads entries together with their payloads, several batches at a time.

use std::pin::pin;

use assent_calls::MalformedEntry;
use assent_ledger::entry::EntryView;
use assent_sdk::{ClientError, Entries, TenantReader, v1};
use futures::{TryStreamExt, stream};

use super::ErasureError;
use super::limits::{BATCH_BYTES_MAX, BATCH_ENTRIES_MAX, BATCHES_MAX};

/// An entry, and the contents of its payloads in their order; `None` for one that the node does not have.
pub type OpenedEntry = (v1::EntryRecord, Vec<Option<Vec<u8>>>);

pub fn parse(record: &v1::EntryRecord) -> Result<EntryView<'_>, MalformedEntry> {
    EntryView::parse(&record.leaf).map_err(|error| MalformedEntry { seq: record.seq, problem: error.to_string() })
}

/// Passes a reader's entries up to a position to `take`, in order.
pub async fn for_each(
    reader: &TenantReader,
    last_seq: u64,
    mut take: impl FnMut(&EntryView<'_>, &[Option<Vec<u8>>]) -> Result<(), ErasureError>,
) -> Result<(), ErasureError> {
    let batches = stream::try_unfold(reader.entries().await?, next_batch);
    let mut batches = pin!(batches.map_ok(|batch| open(reader, batch)).try_buffered(BATCHES_MAX));
    while let Some(batch) = batches.try_next().await? {
        let mut wanted = batch.iter().filter(|(record, _)| record.seq <= last_seq);
        wanted.try_for_each(|(record, contents)| take(&parse(record)?, contents))?;
    }
    Ok(())
}

async fn next_batch(mut entries: Entries) -> Result<Option<(Vec<v1::EntryRecord>, Entries)>, ErasureError> {
    let (mut batch, mut bytes) = (Vec::new(), 0);
    while batch.len() < BATCH_ENTRIES_MAX
        && bytes < BATCH_BYTES_MAX
        && let Some(record) = entries.next().await?
    {
        bytes += parse(&record)?.payloads().map(|payload| payload.length).sum::<u64>();
        batch.push(record);
    }
    Ok((!batch.is_empty()).then_some((batch, entries)))
}

async fn open(reader: &TenantReader, batch: Vec<v1::EntryRecord>) -> Result<Vec<OpenedEntry>, ErasureError> {
    let (mut commitments, mut counts) = (Vec::new(), Vec::new());
    for record in &batch {
        let before = commitments.len();
        commitments.extend(parse(record)?.payloads().map(|payload| payload.commitment));
        counts.push(commitments.len() - before);
    }
    let contents = reader.payloads(&commitments).await.map_err(|error| match error {
        ClientError::Refused { code, .. } if code == "FORBIDDEN" => {
            ErasureError::Forbidden(reader.filter.tenant.clone())
        }
        error => error.into(),
    });
    let mut contents = contents?.into_iter().map(|found| found.map(|found| found.content));
    Ok(batch.into_iter().zip(counts).map(|(record, count)| (record, contents.by_ref().take(count).collect())).collect())
}
