//! Finds the ends of a report's chain, and the entries outside it that the page shows.

use assent_calls::limits::APPROVAL_MICROS_MAX;
use assent_evidence::report::limits::LEAD_IN_MICROS;
use assent_evidence::{Record, Selector, kind};
use assent_ledger::ids::Time;
use assent_sdk::TenantReader;

use crate::entries::{self, parse};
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

pub async fn find(source: &Source, selector: &Selector) -> Result<Bounds, ExportError> {
    let entries = source.entries(&selector.tenant);
    let (last, sealed) = last_sealed(source, selector).await?;
    let end = last.seq + 1;
    let from_seq = match selector.since {
        Some(since) => {
            let lead_in = lead_in(&entries, since).await?;
            entries.during(None, Some(lead_in)).newest(end).await?.map_or(0, |record| record.seq)
        }
        None => 0,
    };
    let mut supporting = Vec::new();
    if from_seq > 0 {
        supporting.extend(parse(entries.of_kind(kind::RETENTION).newest(from_seq).await?)?);
    }
    let first = entries.during(selector.since, None).first().await?;
    let ends = first.zip(entries.during(None, selector.until).newest(end).await?);
    let system = source.entries("-");
    for seq in ends.into_iter().filter(|(first, last)| first.seq <= last.seq).flat_map(|(a, b)| [a.seq, b.seq]) {
        let anchors = system.of_kind(kind::ANCHORED).starting_at(seq);
        supporting.extend(entries::find(&anchors, |anchor| decimal(anchor, "size") > seq).await?);
    }
    // A restore before the tenant existed lost nothing of it.
    let created = entries.starting_at(from_seq).first().await?.map_or(from_seq, |record| record.seq);
    let restores = system.of_kind(kind::RESTORED).starting_at(created).during(selector.since, None).limit(RESTORES_MAX);
    supporting.extend(entries::list(&restores, |_| true).await?);
    supporting.retain(|record| record.seq < sealed);
    supporting.dedup_by_key(|record| record.seq);
    Ok(Bounds { from_seq, last, supporting })
}

/// The tenant's first entry after the period, or else its newest, and the sealed size. If sealing has stalled, it is the last sealed entry.
async fn last_sealed(source: &Source, selector: &Selector) -> Result<(Record, u64), ExportError> {
    let entries = source.entries(&selector.tenant);
    let none = |state: &str| ExportError::Failed(format!("tenant {} has no {state}entry", selector.tenant));
    let newest = parse(entries.newest(0).await?)?.ok_or_else(|| none(""))?;
    let last = match selector.until.filter(|until| newest.time >= *until) {
        Some(until) => parse(entries.during(Some(until), None).first().await?)?,
        None => None,
    };
    let last = last.unwrap_or(newest);
    let sealed = source.await_checkpoint(last.seq).await?.verified.size().0;
    if last.seq < sealed {
        return Ok((last, sealed));
    }
    Ok((parse(entries.newest(sealed).await?)?.ok_or_else(|| none("sealed "))?, sealed))
}

/// The time from which entries can bear on the period: decisions that can be redeemed in it, and approvals that can be used in it.
async fn lead_in(entries: &TenantReader, since: Time) -> Result<Time, ExportError> {
    let decisions = Time(since.0.saturating_sub(LEAD_IN_MICROS));
    let oldest_use = decisions.0.saturating_sub(LEAD_IN_MICROS);
    let oldest_request = Time(oldest_use.saturating_sub(APPROVAL_MICROS_MAX));
    let requests = entries.of_kind(kind::APPROVAL_REQUESTED).during(Some(oldest_request), Some(decisions));
    let approval = entries::find(&requests, |record| decimal(record, "expires") >= oldest_use).await?;
    Ok(approval.map_or(decisions, |record| record.time))
}

fn decimal(record: &Record, field: &str) -> u64 {
    record.body.get(field).and_then(|value| value.as_decimal()).unwrap_or_default()
}
