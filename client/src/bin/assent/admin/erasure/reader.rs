//! Reads entries together with their payloads, several batches at a time.

use assent_sdk::{Client, ClientError, Entries, v1};
use futures::{Stream, TryStreamExt, stream};

use super::limits::{BATCH_BYTES_MAX, BATCH_ENTRIES_MAX, BATCHES_MAX};
use crate::connection::context::Context;
use crate::getting_started::calls::parse;
use crate::terminal::output::CliError;

/// An entry, and the contents of its payloads in their order; `None` for one that the node does not have.
pub type OpenedEntry = (v1::EntryRecord, Vec<Option<Vec<u8>>>);

/// The entries of a request, in order and in batches.
pub async fn read<'a>(
    context: &'a Context,
    client: &'a Client,
    request: &'a v1::EntriesRequest,
) -> Result<impl Stream<Item = Result<Vec<OpenedEntry>, CliError>> + 'a, CliError> {
    let entries = client.entries(request.clone(), context.deadline()).await?;
    let batches = stream::try_unfold(entries, next_batch);
    Ok(batches.map_ok(move |batch| open(context, client, &request.tenant, batch)).try_buffered(BATCHES_MAX))
}

async fn next_batch(mut entries: Entries) -> Result<Option<(Vec<v1::EntryRecord>, Entries)>, CliError> {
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

async fn open(
    context: &Context,
    client: &Client,
    tenant: &str,
    batch: Vec<v1::EntryRecord>,
) -> Result<Vec<OpenedEntry>, CliError> {
    let (mut commitments, mut counts) = (Vec::new(), Vec::new());
    for record in &batch {
        let before = commitments.len();
        commitments.extend(parse(record)?.payloads().map(|payload| payload.commitment));
        counts.push(commitments.len() - before);
    }
    let contents =
        client.verified_payloads(tenant, &commitments, context.deadline()).await.map_err(|error| match error {
            ClientError::Refused { code, .. } if code == "FORBIDDEN" => CliError::Failed(format!(
                "this credential may not search the payloads of {tenant}; use that of a tenant admin or an auditor"
            )),
            error => error.into(),
        });
    let mut contents = contents?.into_iter().map(|found| found.map(|found| found.content));
    Ok(batch.into_iter().zip(counts).map(|(record, count)| (record, contents.by_ref().take(count).collect())).collect())
}
