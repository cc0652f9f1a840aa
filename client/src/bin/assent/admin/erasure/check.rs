//! Checks a receipt against the ledger.

use std::path::Path;

use assent_calls::kind;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_sdk::{Client, ClientError};
use futures::{StreamExt, TryStreamExt, stream};
use serde_json::json;

use super::limits::REQUESTS_MAX;
use super::receipt::{Contents, Planned};
use crate::connection::context::Context;
use crate::terminal::output::{CliError, counted};

/// The position and commitment of the payload whose erasure an entry records.
pub fn erased_payload(entry: &EntryView<'_>) -> Option<(u64, Hash)> {
    let body = entry.body_value().ok().filter(|_| entry.kind == kind::PAYLOAD_ERASED)?;
    body.get("entry")?.as_decimal().zip(body.get("commitment")?.as_hash())
}

/// Proves each erasure's entry under a cosigned checkpoint.
pub async fn check(context: &Context, path: &Path) -> Result<(), CliError> {
    let (receipt, (client, _)) = (Contents::read(path)?, context.verifying_client()?);
    let (Contents { origin, tenant, planned, erased, .. }, pending) = (&receipt, receipt.pending().count());
    let problem = if !receipt.has_plan {
        Some("INCOMPLETE: the receipt has no plan".to_owned())
    } else if context.pinned()?.0.as_str() != origin {
        Some(format!("NOT VALID: the receipt is about another ledger, {origin}"))
    } else {
        (pending > 0).then(|| format!("INCOMPLETE: {pending} of {} planned payloads have no erasure", planned.len()))
    };
    problem.map_or(Ok(()), |problem| Err(CliError::Failed(problem)))?;
    let erasures = planned.values().filter_map(|payload| Some((payload, *erased.get(&payload.commitment)?)));
    let proofs = stream::iter(erasures).map(|(payload, seq)| prove(context, &client, tenant, payload, seq));
    proofs.buffered(REQUESTS_MAX).try_collect::<()>().await?;
    let value = json!({"valid": true, "origin": origin, "tenant": tenant, "erasures": planned.len()});
    context.out().emit(&value, || {
        let count = counted(planned.len() as u64, "erasure");
        format!("VALID: {count} of tenant {tenant}, each proven under a cosigned checkpoint of {origin}")
    })
}

async fn prove(context: &Context, client: &Client, tenant: &str, payload: &Planned, seq: u64) -> Result<(), CliError> {
    let leaf = match client.prove(seq, context.deadline()).await {
        Err(ClientError::Refused { code, .. }) if code == "NOT_SEALED" => {
            let text =
                format!("INCOMPLETE: entry {seq} is not sealed yet; wait for the next seal, or run `assent seal`");
            return Err(CliError::Failed(text));
        }
        proven => proven?.leaf,
    };
    let leaf = leaf.ok_or_else(|| CliError::Failed(format!("this credential may not read entry {seq}")))?;
    let entry = EntryView::parse(&leaf).ok().filter(|entry| entry.tenant == tenant);
    if entry.and_then(|entry| erased_payload(&entry)) == Some((payload.seq, payload.commitment)) {
        return Ok(());
    }
    let Planned { commitment, seq: of, .. } = payload;
    Err(CliError::Failed(format!("NOT VALID: entry {seq} is not the erasure of payload {commitment} of entry {of}")))
}
