//! Limits of the index and its queries.

use std::time::Duration;

use crate::feed::SECOND;

/// Microseconds in a minute.
pub(crate) const MINUTE: u64 = 60 * SECOND;
/// Microseconds in an hour.
pub(crate) const HOUR: u64 = 60 * MINUTE;
/// Microseconds in a day.
pub(crate) const DAY: u64 = 24 * HOUR;

/// Queries that run concurrently.
pub(super) const READERS: usize = 4;
/// The longest a query may wait for a connection, and the longest it may run.
pub(super) const QUERY_TIMEOUT: Duration = Duration::from_secs(10);
/// The newest calls that a listing scans before it turns to the index by shape.
pub(super) const RECENT_CALLS: usize = 1000;
/// Calls of one run that one query reads.
pub(super) const RUN_CALLS_MAX: usize = 50_000;
/// A run id prefix with fewer matches is looked up by name, a more common one by recency.
pub(super) const RARE_PREFIX_RUNS: usize = 5000;
/// Points in a series.
pub(super) const POINTS_MAX: u64 = 125;

/// A tenant with this many shapes gets no new ones for undeclared tools, whose names an agent can invent.
pub(super) const UNDECLARED_SHAPES_MAX: usize = 20_000;
/// A tenant with this many shapes gets no new ones with names.
pub(super) const SHAPES_MAX: usize = 100_000;
/// Entries listed for one call. An agent that polls for an approval adds one each time.
pub(super) const CALL_ENTRIES_MAX: usize = 32;
/// Rules kept for one call, across its decisions.
pub(super) const CALL_RULES_MAX: usize = 24;
/// Taint labels kept for one run; further origins are recorded as `*`.
pub(super) const RUN_LABELS_MAX: usize = 64;
/// Budgets kept for one run.
pub(super) const RUN_BUDGETS_MAX: usize = 64;
/// Expired rows deleted per table between two batches.
pub(super) const PRUNE_ROWS: u32 = 10_000;

/// Ids in one live event.
pub(super) const EVENT_IDS_MAX: usize = 50;
/// Notices for one browser per interval.
pub(super) const EVENT_NOTICES_MAX: usize = 5;
/// Older entries cause no notification in the browser.
pub(super) const NOTICE_AGE_MICROS: u64 = 5 * MINUTE;
/// Batches that a slow event stream may fall behind before it is reset.
pub(super) const UPDATES_AHEAD: usize = 64;
/// The interval at which a stream sends its coalesced events.
pub(crate) const EVENT_INTERVAL: Duration = Duration::from_millis(500);
/// While the index is not live, streams tell pages to refetch at this interval.
pub(crate) const REFETCH_INTERVAL: Duration = Duration::from_secs(5);
/// Open event streams of one credential.
pub(crate) const CREDENTIAL_STREAMS_MAX: usize = 32;
/// Open event streams of one tenant.
pub(crate) const TENANT_STREAMS_MAX: usize = 256;
/// Open event streams of the console.
pub(crate) const STREAMS_MAX: usize = 768;

/// Default and maximum rows of a list.
pub(crate) const LIST_ROWS: (usize, usize) = (50, 200);
/// Default and maximum rows of a top list.
pub(crate) const TOP_ROWS: (usize, usize) = (8, 100);
/// Default and maximum entries of a timeline.
pub(crate) const TIMELINE_ROWS: (usize, usize) = (200, 500);
/// Bytes of a filter's value: the longest subject.
pub(crate) const FILTER_BYTES_MAX: usize = 512;
/// Concurrent requests for the entries of one call.
pub(crate) const ENTRY_READS: usize = 4;
