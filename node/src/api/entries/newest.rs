//! Reading entries newest first, one bounded page per call.

use std::ops::Range;

use assent_ledger::ids::Seq;
use assent_proto::v1::{EntriesRequest, EntryRecord, NewestEntriesRequest, NewestEntriesResponse};

use super::{Leaf, PAGE_ENTRIES, Query, Source, leaves, record};
use crate::api::limits::{EXAMINED_MAX, PAGE_BYTES_MAX};
use crate::api::scans::Scan;
use crate::api::{Api, errors, state};
use crate::outcome::ApiError;
use crate::store::{Store, StoreError};

/// A page that is being filled, slice by slice.
struct Page {
    query: Query,
    limit: usize,
    /// The positions that have not been examined.
    rest: Range<u64>,
    entries: Vec<EntryRecord>,
    bytes: usize,
    examined: usize,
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
    let query = Query::new(filters, &scan.caller)?;
    // A node that is behind would skip the entries that it lacks.
    let size = scan.api.reach(before_seq).await?;
    let rest = query.positions(scan, if before_seq == 0 { size } else { before_seq }).await?;
    let mut page = Page { query, limit, rest, entries: Vec::new(), bytes: 0, examined: 0 };
    while !page.rest.is_empty() && !page.is_full() {
        page = scan.slice(move |api| page.step(api).map(|()| page)).await?;
    }
    let next_before_seq = if page.rest.is_empty() { 0 } else { page.rest.end };
    Ok(NewestEntriesResponse { entries: page.entries, next_before_seq })
}

impl Page {
    fn is_full(&self) -> bool {
        self.entries.len() >= self.limit || self.bytes > PAGE_BYTES_MAX || self.examined >= EXAMINED_MAX
    }

    fn step(&mut self, api: &Api) -> Result<(), ApiError> {
        // A small page reads little unless its filters reject entries.
        let rows = (self.limit + self.examined - self.entries.len()).min(PAGE_ENTRIES);
        let slice = last_of(api.node.store(), &self.query.source, &self.rest, rows).map_err(errors::storage)?;
        api.metrics.entries_examined.inc_by(slice.len() as u64);
        let is_last = slice.len() < rows;
        for (seq, leaf) in slice.into_iter().rev() {
            if self.is_full() {
                return Ok(());
            }
            self.examined += 1;
            self.rest.end = seq.0;
            if self.query.wanted.admits(&leaf)? {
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

/// A source's last `rows` entries within some positions, in ascending order.
fn last_of(store: &Store, source: &Source, within: &Range<u64>, rows: usize) -> Result<Vec<Leaf>, StoreError> {
    let before = Seq(within.end);
    let mut seqs = Vec::new();
    match source {
        Source::All => {
            let from = within.end.saturating_sub(rows as u64).max(within.start);
            return store.entries(Seq(from), (within.end - from) as usize);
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
    let last = seqs.split_off(seqs.len().saturating_sub(rows));
    leaves(store, last)
}
