//! Reading entries newest first, one bounded page per call.

use std::ops::Range;

use assent_ledger::ids::Seq;
use assent_proto::v1::{EntriesRequest, EntryRecord, NewestEntriesRequest, NewestEntriesResponse};

use super::{PAGE_ENTRIES, Query, Source, record};
use crate::api::limits::{EXAMINED_MAX, PAGE_BYTES_MAX};
use crate::api::scans::Scan;
use crate::api::{Api, errors, state};
use crate::consensus::outcome::ApiError;
use crate::store::history::is_permanent_kind;
use crate::store::{Store, StoreError};

/// Pruned spans that one page reads, so that it ends within the caller's deadline.
const COLD_SLICES_MAX: usize = 32;

/// A page that is being filled, slice by slice.
#[derive(Clone)]
struct Page {
    query: Query,
    limit: usize,
    /// The positions that have not been examined.
    rest: Range<u64>,
    entries: Vec<EntryRecord>,
    bytes: usize,
    examined: usize,
    /// Slices that ended at the edge of a pruned span.
    cold_slices: usize,
    omits_expired: bool,
}

/// One page of the entries that the caller may see.
pub(in crate::api) async fn read(
    scan: &Scan,
    request: NewestEntriesRequest,
) -> Result<NewestEntriesResponse, ApiError> {
    let NewestEntriesRequest {
        before_seq,
        from_seq,
        limit,
        tenant,
        run_id,
        r#type,
        verdict,
        tool,
        from_time,
        until_time,
    } = request;
    let limit = state::page_size(limit)?;
    let filters =
        EntriesRequest { from_seq, tenant, run_id, r#type, verdict, tool, from_time, until_time, ..Default::default() };
    let query = Query { marks_expired: !is_permanent_kind(&filters.r#type), ..Query::new(filters, &scan.caller)? };
    // A node that is behind would skip the entries that it lacks.
    let size = scan.api.reach(before_seq).await?;
    let rest = query.positions(scan, if before_seq == 0 { size } else { before_seq }).await?;
    let mut page =
        Page { query, limit, rest, entries: Vec::new(), bytes: 0, examined: 0, cold_slices: 0, omits_expired: false };
    while !page.rest.is_empty() && !page.is_full() && page.cold_slices < COLD_SLICES_MAX {
        page = scan.slice(move |api| page.step(api).map(|()| page)).await?;
    }
    let next_before_seq = if page.rest.is_empty() { 0 } else { page.rest.end };
    Ok(NewestEntriesResponse { entries: page.entries, next_before_seq, omits_expired: page.omits_expired })
}

impl Page {
    fn is_full(&self) -> bool {
        self.entries.len() >= self.limit || self.bytes > PAGE_BYTES_MAX || self.examined >= EXAMINED_MAX
    }

    fn step(&mut self, api: &Api) -> Result<(), ApiError> {
        // A small page reads little unless its filters reject entries.
        let rows = (self.limit + self.examined - self.entries.len()).min(PAGE_ENTRIES);
        let seqs = last_of(api.node.store(), &self.query.source, &self.rest, rows).map_err(errors::storage)?;
        let lister = api.node.store().lister(self.query.wanted.kind.as_deref()).map_err(errors::storage)?;
        let slice = lister.leaves(&seqs, self.query.source.tenant()).map_err(errors::storage)?;
        api.metrics.entries_examined.inc_by(slice.len() as u64);
        let is_last = seqs.len() < rows && slice.len() == seqs.len();
        self.cold_slices += usize::from(slice.len() < seqs.len());
        for (seq, leaf) in slice {
            if self.is_full() {
                return Ok(());
            }
            self.examined += 1;
            self.rest.end = seq.0;
            self.omits_expired |= self.query.marks_expired && leaf.is_none();
            if let Some(leaf) = leaf
                && self.query.wanted.admits(&leaf)?
            {
                self.bytes += leaf.len();
                self.entries.push(record(seq, leaf));
            }
        }
        if is_last {
            self.rest.end = self.rest.start;
        }
        Ok(())
    }
}

/// The positions of a source's last `rows` entries within a range, the newest first.
fn last_of(store: &Store, source: &Source, within: &Range<u64>, rows: usize) -> Result<Vec<Seq>, StoreError> {
    let before = Seq(within.end);
    let mut seqs = Vec::new();
    match source {
        Source::All => {
            let from = within.end.saturating_sub(rows as u64).max(within.start);
            seqs.extend((from..within.end).map(Seq));
        }
        Source::Tenants(tenants) => {
            for tenant in tenants {
                seqs.extend(store.tenant_entries_before(tenant, before, rows as u64)?);
            }
            seqs.sort_unstable();
        }
        Source::Run(tenant, run) => seqs = store.run_entries_before(tenant, run, before, rows)?,
    }
    seqs.retain(|seq| within.contains(&seq.0));
    Ok(seqs.into_iter().rev().take(rows).collect())
}
