//! Finds the ends of a report's chain, and the entries outside it that the page shows.

use assent_calls::limits::APPROVAL_MICROS_MAX;
use assent_evidence::report::limits::LEAD_IN_MICROS;
use assent_evidence::{Record, Selector, kind};
use assent_ledger::ids::Time;
use assent_sdk::v1;

use crate::entries::{TenantEntries, of_kind};
use crate::error::ExportError;
use crate::source::Source;

/// Restores that a report includes. Each has its own proof file.
const RESTORES_MAX: u64 = 20;

/// The entries of a report.
pub struct Bounds {
    /// The position from which the chain is listed.
    pub from_seq: u64,
    /// The chain's last entry.
    pub last: Record,
    /// Sealed entries outside the chain.
    pub supporting: Vec<Record>,
}

fn text(time: Option<Time>) -> String {
    time.map(|time| time.to_string()).unwrap_or_default()
}

/// The newest entry up to a position and before a time.
fn newest_before(seq: u64, time: Option<Time>) -> v1::NewestEntriesRequest {
    v1::NewestEntriesRequest { before_seq: seq, until_time: text(time), ..Default::default() }
}

pub async fn find(source: &Source, selector: &Selector) -> Result<Bounds, ExportError> {
    let entries = source.entries(&selector.tenant);
    let (last, sealed) = last_sealed(source, selector).await?;
    let end = last.seq + 1;
    let from_seq = match selector.since {
        Some(since) => {
            let lead_in = lead_in(&entries, since).await?;
            entries.newest(newest_before(end, Some(lead_in))).await?.map_or(0, |record| record.seq)
        }
        None => 0,
    };
    let mut supporting = Vec::new();
    if from_seq > 0 {
        let request = v1::NewestEntriesRequest { r#type: kind::RETENTION.to_owned(), ..newest_before(from_seq, None) };
        supporting.extend(entries.newest(request).await?);
    }
    let first = entries.first(v1::EntriesRequest { from_time: text(selector.since), ..Default::default() }).await?;
    let ends = first.zip(entries.newest(newest_before(end, selector.until)).await?);
    let system = source.entries("-");
    for seq in ends.into_iter().filter(|(first, last)| first.seq <= last.seq).flat_map(|(a, b)| [a.seq, b.seq]) {
        let request = v1::EntriesRequest { from_seq: seq, ..of_kind(kind::ANCHORED) };
        supporting.extend(system.find(request, |anchor| decimal(anchor, "size") > seq).await?);
    }
    // A restore before the tenant existed lost nothing of it.
    let created = entries.first(v1::EntriesRequest { from_seq, ..Default::default() }).await?;
    let request = v1::EntriesRequest {
        from_seq: created.map_or(from_seq, |record| record.seq),
        from_time: text(selector.since),
        limit: RESTORES_MAX,
        ..of_kind(kind::RESTORED)
    };
    supporting.extend(system.list(request, |_| true).await?);
    supporting.retain(|record| record.seq < sealed);
    supporting.dedup_by_key(|record| record.seq);
    Ok(Bounds { from_seq, last, supporting })
}

/// The tenant's first entry after the period, or else its newest, and the sealed size. If sealing has stalled, it is the last sealed entry.
async fn last_sealed(source: &Source, selector: &Selector) -> Result<(Record, u64), ExportError> {
    let entries = source.entries(&selector.tenant);
    let none = |state: &str| ExportError::Failed(format!("tenant {} has no {state}entry", selector.tenant));
    let newest = entries.newest(newest_before(0, None)).await?.ok_or_else(|| none(""))?;
    let last = match selector.until.filter(|until| newest.time >= *until) {
        Some(until) => entries.first(v1::EntriesRequest { from_time: until.to_string(), ..Default::default() }).await?,
        None => None,
    };
    let last = last.unwrap_or(newest);
    let sealed = source.await_checkpoint(last.seq).await?.verified.size().0;
    if last.seq < sealed {
        return Ok((last, sealed));
    }
    Ok((entries.newest(newest_before(sealed, None)).await?.ok_or_else(|| none("sealed "))?, sealed))
}

/// The time from which entries can bear on the period: decisions that can be redeemed in it, and approvals that can be used in it.
async fn lead_in(entries: &TenantEntries<'_>, since: Time) -> Result<Time, ExportError> {
    let decisions = Time(since.0.saturating_sub(LEAD_IN_MICROS));
    let oldest_use = decisions.0.saturating_sub(LEAD_IN_MICROS);
    let request = v1::EntriesRequest {
        from_time: Time(oldest_use.saturating_sub(APPROVAL_MICROS_MAX)).to_string(),
        until_time: decisions.to_string(),
        ..of_kind(kind::APPROVAL_REQUESTED)
    };
    let approval = entries.find(request, |record| decimal(record, "expires") >= oldest_use).await?;
    Ok(approval.map_or(decisions, |record| record.time))
}

fn decimal(record: &Record, field: &str) -> u64 {
    record.body.get(field).and_then(|value| value.as_decimal()).unwrap_or_default()
}
