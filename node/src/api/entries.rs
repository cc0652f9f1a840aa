//! Reading entries: in order, in pages, only what the caller may see, and on as they are committed if wanted.

pub(super) mod newest;

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use assent_kernel::command::Caller;
use assent_kernel::verdict::Verdict;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::leaf_hash;
use assent_ledger::ids::{Seq, TenantId, Time};
use assent_ledger::limits::{ID_BYTES_MAX, KIND_BYTES_MAX};
use assent_proto::v1;
use assent_proto::v1::{EntriesRequest, EntryRecord};
use assent_requests::field;
use futures::StreamExt;
use futures::stream::BoxStream;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::metadata::MetadataMap;
use tonic::{Response, Status};

use super::access::RECHECK_INTERVAL;
use super::quotas::Reservation;
use super::scans::{SLICE_ROWS, Scan};
use super::{Api, convert, errors, sees_everything};
use crate::consensus::outcome::ApiError;
use crate::store::followers::Follower;
use crate::store::history::is_permanent_kind;
use crate::store::{Store, StoreError};

/// Entries read at once.
const PAGE_ENTRIES: usize = SLICE_ROWS;
/// Entries read ahead of a slow reader.
const AHEAD_ENTRIES: usize = 64;
/// Idle streams recheck access at multiples of this time, so that many of them share one wake-up of the runtime.
const RECHECK_GRID_MICROS: u64 = 100_000;
/// Response metadata with the ledger's size when the stream was opened. A client that resumes a listing uses it to avoid a node that is behind.
const SIZE_KEY: &str = "assent-size";
/// Request metadata that asks for one record without leaf or hash in place of the first expired entry.
pub(super) const MARK_EXPIRED_KEY: &str = "assent-mark-expired";

/// A position that was examined, and its leaf unless the listing leaves it out.
type Leaf = (Seq, Option<Vec<u8>>);
/// A stream of entries. It ends without an error only when it is complete.
pub type Records = BoxStream<'static, Result<EntryRecord, Status>>;

/// Where entries are looked up.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Source {
    /// Every entry.
    All,
    /// These tenants' entries.
    Tenants(Vec<TenantId>),
    /// One run's entries.
    Run(TenantId, String),
}

impl Source {
    /// Subscribes to the chains that the source's entries are in.
    fn follow(&self, store: &Store) -> Follower {
        store.followers.follow(match self {
            Source::All => vec![None],
            Source::Tenants(tenants) => tenants.iter().cloned().map(Some).collect(),
            Source::Run(tenant, _) => vec![Some(tenant.clone())],
        })
    }

    /// The tenant of the source's pruned entries, if they have only one. The system's are never pruned.
    fn tenant(&self) -> Option<&TenantId> {
        match self {
            Source::All => None,
            Source::Tenants(tenants) => tenants.last(),
            Source::Run(tenant, _) => Some(tenant),
        }
    }
}

/// What an entry must be to be given.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Wanted {
    /// Of this type.
    kind: Option<String>,
    /// A decision with this verdict.
    verdict: Option<&'static str>,
    /// About this tool.
    tool: Option<String>,
    /// Not before this time.
    from: Option<Time>,
    /// Before this time.
    until: Option<Time>,
}

impl Wanted {
    fn new(request: &EntriesRequest) -> Result<Self, ApiError> {
        let kind = text_opt("type", &request.r#type, KIND_BYTES_MAX)?;
        let verdict = match request.verdict() {
            v1::Verdict::Unspecified if request.verdict != 0 => {
                return Err(convert::wrong("verdict", "is unknown", "deny, escalate, compute or allow"));
            }
            v1::Verdict::Unspecified => None,
            v1::Verdict::Deny => Some(Verdict::Deny.name()),
            v1::Verdict::Escalate => Some(Verdict::Escalate.name()),
            v1::Verdict::Compute => Some(Verdict::Compute.name()),
            v1::Verdict::Allow => Some(Verdict::Allow.name()),
        };
        let tool = text_opt("tool", &request.tool, ID_BYTES_MAX)?;
        let (from, until) = (time("from_time", &request.from_time)?, time("until_time", &request.until_time)?);
        Ok(Wanted { kind, verdict, tool, from, until })
    }

    fn admits(&self, leaf: &[u8]) -> Result<bool, ApiError> {
        if *self == Wanted::default() {
            return Ok(true);
        }
        let failed = |e: &dyn std::fmt::Display| ApiError::internal(format!("a stored entry: {e}"));
        let entry = EntryView::parse(leaf).map_err(|e| failed(&e))?;
        let in_time = self.from.is_none_or(|from| entry.time >= from) && self.until.is_none_or(|end| entry.time < end);
        if !in_time || self.kind.as_ref().is_some_and(|kind| entry.kind != kind) {
            return Ok(false);
        }
        if self.verdict.is_none() && self.tool.is_none() {
            return Ok(true);
        }
        let body = entry.body_value().map_err(|e| failed(&e))?;
        let says = |field: &str, wanted: Option<&str>| {
            wanted.is_none_or(|wanted| body.get(field).and_then(|value| value.as_str()) == Some(wanted))
        };
        Ok(says("verdict", self.verdict) && says("tool", self.tool.as_deref()))
    }
}

/// Which entries are asked for.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Query {
    source: Source,
    wanted: Wanted,
    from: Seq,
    /// Entries still to be given; `None` is without limit.
    left: Option<u64>,
    follow: bool,
    /// Whether the next expired entry is to be marked.
    marks_expired: bool,
}

impl Query {
    /// What a caller asks for, cut to what the caller may see.
    fn new(request: EntriesRequest, caller: &Caller) -> Result<Self, ApiError> {
        let all = sees_everything(caller);
        let wanted = Wanted::new(&request)?;
        let asked = match request.tenant.as_str() {
            "" => None,
            text => Some(field::tenant("tenant", text)?),
        };
        if let Some(tenant) = &asked
            && !(all || tenant.is_system() || *tenant == caller.tenant)
        {
            return Err(ApiError::forbidden(format!(
                "callers of tenant {} cannot read entries of tenant {tenant}; remove the filter",
                caller.tenant
            )));
        }
        let source = match (request.run_id.is_empty(), asked) {
            (false, Some(tenant)) => Source::Run(tenant, text("run_id", request.run_id, ID_BYTES_MAX)?),
            (false, None) if all => {
                return Err(convert::wrong("run_id", "is set without tenant", "sent with the run's tenant"));
            }
            (false, None) => Source::Run(caller.tenant.clone(), text("run_id", request.run_id, ID_BYTES_MAX)?),
            (true, Some(tenant)) => Source::Tenants(vec![tenant]),
            (true, None) if all => Source::All,
            (true, None) if caller.tenant.is_system() => Source::Tenants(vec![TenantId::system()]),
            (true, None) => Source::Tenants(vec![TenantId::system(), caller.tenant.clone()]),
        };
        let left = (request.limit > 0).then_some(request.limit);
        Ok(Query { source, wanted, from: Seq(request.from_seq), left, follow: request.follow, marks_expired: false })
    }

    /// The positions below `end` that are within the query's bounds. Time never decreases along the ledger, so a period is one range of
    /// positions, whichever index is read.
    async fn positions(&self, scan: &Scan, end: u64) -> Result<Range<u64>, ApiError> {
        let (all, since, until) = (self.from.0..end, self.wanted.from, self.wanted.until);
        if all.is_empty() || (since.is_none() && until.is_none()) {
            return Ok(all);
        }
        let bisect = move |api: &Api| {
            let start = since.map_or(Ok(all.start), |time| first_at(api, all.clone(), |(_, latest)| latest >= time))?;
            let end = until.map_or(Ok(end), |time| first_at(api, start..end, |(earliest, _)| earliest >= time))?;
            Ok(start..end)
        };
        scan.slice(bisect).await
    }
}

/// The first of some positions whose bounds in time are late enough; the end of the range if there is none.
fn first_at(api: &Api, mut within: Range<u64>, is_late: impl Fn((Time, Time)) -> bool) -> Result<u64, ApiError> {
    let lister = api.node.store().lister(None).map_err(errors::storage)?;
    while !within.is_empty() {
        let middle = within.start + (within.end - within.start) / 2;
        api.metrics.entries_examined.inc();
        if !is_late(lister.time_bounds(Seq(middle)).map_err(errors::storage)?) {
            within.start = middle + 1;
        } else {
            within.end = middle;
        }
    }
    Ok(within.start)
}

fn text_opt(field: &str, value: &str, max: usize) -> Result<Option<String>, ApiError> {
    if value.is_empty() { Ok(None) } else { text(field, value.to_owned(), max).map(Some) }
}

fn time(field: &str, text: &str) -> Result<Option<Time>, ApiError> {
    let right = "an RFC 3339 time, such as 2026-01-02T03:04:05Z";
    if text.is_empty() {
        return Ok(None);
    }
    let time = Time::parse(text.as_bytes()).or_else(|| assent_kernel::terms::rfc_3339(text));
    time.map(Some).ok_or_else(|| convert::wrong(field, "cannot be parsed", right))
}

fn text(field: &str, text: String, max: usize) -> Result<String, ApiError> {
    if text.len() > max {
        return Err(convert::wrong(
            field,
            format_args!("has {} bytes", text.len()),
            format_args!("at most {max} bytes"),
        ));
    }
    Ok(text)
}

/// Up to a page of a query's entries below `end`, in order, and where the next page begins.
fn page(store: &Store, query: &Query, end: u64) -> Result<(Vec<Leaf>, Seq), StoreError> {
    let lister = store.lister(query.wanted.kind.as_deref())?;
    let from = lister.skip(query.from, query.source.tenant())?.min(Seq(end));
    let mut seqs = Vec::new();
    match &query.source {
        Source::All => seqs.extend((from.0..end).take(PAGE_ENTRIES).map(Seq)),
        Source::Tenants(tenants) => {
            for tenant in tenants {
                seqs.extend(store.tenant_entries(tenant, from, PAGE_ENTRIES)?);
            }
            seqs = first_of(seqs);
        }
        Source::Run(tenant, run) => seqs = store.run_entries(tenant, run, from, PAGE_ENTRIES)?,
    }
    // Entries that are applied during this read are left for the next page.
    seqs.retain(|seq| seq.0 < end);
    let mut entries = lister.leaves(&seqs, query.source.tenant())?;
    let next = match entries.last() {
        Some((last, _)) if entries.len() < seqs.len() || seqs.len() == PAGE_ENTRIES => Seq(last.0.saturating_add(1)),
        _ => Seq(end.max(query.from.0)),
    };
    if query.marks_expired && from > query.from {
        let skipped = match &query.source {
            Source::Run(tenant, run) => store.run_entries(tenant, run, query.from, 1)?,
            other => other.tenant().map_or(Ok(Vec::new()), |tenant| store.tenant_entries(tenant, query.from, 1))?,
        };
        entries.splice(..0, skipped.into_iter().filter(|seq| *seq < from).map(|seq| (seq, None)));
    }
    Ok((entries, next))
}

/// The entries of the query's next page that pass its filters, and where the page after it begins.
fn matching(api: &Api, query: &Query, end: u64) -> Result<(Vec<EntryRecord>, Seq), ApiError> {
    let (entries, next) = page(api.node.store(), query, end).map_err(errors::storage)?;
    api.metrics.entries_examined.inc_by(entries.len() as u64);
    let (mut records, mut is_marked) = (Vec::new(), false);
    for (seq, leaf) in entries {
        if query.left == Some(records.len() as u64 - u64::from(is_marked)) {
            break;
        }
        match leaf {
            Some(leaf) if query.wanted.admits(&leaf)? => records.push(record(seq, leaf)),
            None if query.marks_expired && !std::mem::replace(&mut is_marked, true) => {
                records.push(EntryRecord { seq: seq.0, ..EntryRecord::default() });
            }
            _ => {}
        }
    }
    Ok((records, next))
}

fn record(seq: Seq, leaf: Vec<u8>) -> EntryRecord {
    EntryRecord { seq: seq.0, leaf_hash: leaf_hash(&leaf).0.to_vec().into(), leaf: leaf.into() }
}

/// The first page of several lists that each hold their first page.
fn first_of(mut seqs: Vec<Seq>) -> Vec<Seq> {
    seqs.sort_unstable();
    seqs.truncate(PAGE_ENTRIES);
    seqs
}

impl Api {
    /// Entries as a stream; reading goes on only as fast as the caller takes them.
    pub(super) async fn entries(
        self: &Arc<Self>,
        metadata: &MetadataMap,
        request: EntriesRequest,
    ) -> Result<Response<Records>, ApiError> {
        // Clients verify checkpoints and receipts with the keys in the system's chain, which must be possible without a quorum.
        let needs_leader = request.follow || request.tenant != TenantId::system().as_str();
        let scan =
            if needs_leader { Scan::current(self, metadata).await? } else { Scan::local(self, metadata).await? };
        let marks_expired = metadata.contains_key(MARK_EXPIRED_KEY) && !is_permanent_kind(&request.r#type);
        let query = Query { marks_expired, ..Query::new(request, &scan.caller)? };
        let slot = query.follow.then(|| self.admit_stream(&scan.caller)).transpose()?;
        // Before the size is read, so that every later entry causes a wake-up.
        let follower = query.follow.then(|| query.source.follow(self.node.store()));
        let size = self.node.store().progress().borrow().size.0;
        let (records, receiver) = mpsc::channel(AHEAD_ENTRIES);
        let task = tokio::spawn(Listing { scan, query, records, _slot: slot }.run(size, follower));
        // The task's result ends the stream, so that not even a panic looks like the end of the listing.
        let failure = futures::stream::once(task).filter_map(|result| async {
            let error = result.unwrap_or_else(|e| Err(ApiError::internal(e.to_string()))).err()?;
            Some(Err(error.into()))
        });
        let mut response = Response::new(ReceiverStream::new(receiver).map(Ok).chain(failure).boxed());
        response.metadata_mut().insert(SIZE_KEY, size.into());
        Ok(response)
    }
}

/// The task that feeds one stream of entries.
struct Listing {
    scan: Scan,
    query: Query,
    records: mpsc::Sender<EntryRecord>,
    _slot: Option<Reservation>,
}

impl Listing {
    /// Sends the entries below `end`, and later ones if the query follows. Succeeds only when the listing is complete or the caller has left.
    async fn run(mut self, mut end: u64, follower: Option<Follower>) -> Result<(), ApiError> {
        loop {
            let positions = self.query.positions(&self.scan, end).await?;
            self.query.from = Seq(positions.start);
            while self.query.from.0 < positions.end {
                if !self.send_page(positions.end).await? {
                    return Ok(());
                }
            }
            self.query.from = self.query.from.max(Seq(end));
            let Some(follower) = &follower else { return Ok(()) };
            if !self.wait(follower).await? {
                return Ok(());
            }
            end = self.scan.api.node.store().progress().borrow().size.0;
        }
    }

    /// Waits for new entries without reading any, and periodically checks the caller's access. Returns whether the caller is still there.
    async fn wait(&self, follower: &Follower) -> Result<bool, ApiError> {
        loop {
            let early = Duration::from_micros(self.scan.api.node.now().0 % RECHECK_GRID_MICROS);
            let is_woken = tokio::select! {
                () = follower.woken() => true,
                () = self.records.closed() => return Ok(false),
                () = self.scan.api.node.stopped() => return Err(ApiError::stopping()),
                () = tokio::time::sleep(RECHECK_INTERVAL.saturating_sub(early)) => false,
            };
            self.scan.check_access()?;
            if is_woken {
                return Ok(true);
            }
        }
    }

    /// Sends one page; returns whether another is wanted.
    async fn send_page(&mut self, end: u64) -> Result<bool, ApiError> {
        let query = self.query.clone();
        let (records, next) = tokio::select! {
            slice = self.scan.slice(move |api| matching(api, &query, end)) => slice?,
            () = self.records.closed() => return Ok(false),
        };
        for record in records {
            let is_marker = record.leaf_hash.is_empty();
            if self.records.send(record).await.is_err() {
                return Ok(false);
            }
            self.query.marks_expired &= !is_marker;
            self.query.left = self.query.left.map(|left| left - u64::from(!is_marker));
            if self.query.left == Some(0) {
                return Ok(false);
            }
        }
        self.query.from = next;
        Ok(!self.records.is_closed())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_kernel::command::Role;

    fn caller(tenant: &str, role: Role) -> Caller {
        let tenant = TenantId::new(tenant).unwrap();
        Caller { tenant, subject: None, attested: false, role, credential: "c".to_owned() }
    }

    fn source(tenant: &str, run: &str, caller: &Caller) -> Result<Source, ApiError> {
        let request = EntriesRequest { tenant: tenant.to_owned(), run_id: run.to_owned(), ..EntriesRequest::default() };
        Query::new(request, caller).map(|query| query.source)
    }

    fn tenants(names: &[&str]) -> Source {
        Source::Tenants(names.iter().map(|name| TenantId::new(*name).unwrap()).collect())
    }

    #[test]
    fn a_tenants_caller_sees_its_own_and_the_systems_entries_only() {
        for role in Role::ALL {
            let acme = caller("acme", role);
            assert_eq!(source("", "", &acme).unwrap(), tenants(&["-", "acme"]));
            assert_eq!(source("acme", "", &acme).unwrap(), tenants(&["acme"]));
            assert_eq!(source("-", "", &acme).unwrap(), tenants(&["-"]));
            assert_eq!(source("other", "", &acme).unwrap_err().code, "FORBIDDEN");
            assert_eq!(source("other", "run-1", &acme).unwrap_err().code, "FORBIDDEN");
            let own = TenantId::new("acme").unwrap();
            assert_eq!(source("", "run-1", &acme).unwrap(), Source::Run(own, "run-1".to_owned()));
        }
    }

    #[test]
    fn the_ledgers_auditors_see_everything_and_its_nodes_only_the_system() {
        let auditor = caller("-", Role::Auditor);
        assert_eq!(source("", "", &auditor).unwrap(), Source::All);
        assert_eq!(source("acme", "", &auditor).unwrap(), tenants(&["acme"]));
        assert_eq!(source("", "run-1", &auditor).unwrap_err().code, "MALFORMED");
        assert_eq!(source("", "", &caller("-", Role::Monitor)).unwrap(), Source::All);
        let node = caller("-", Role::Node);
        assert_eq!(source("", "", &node).unwrap(), tenants(&["-"]));
        assert_eq!(source("acme", "", &node).unwrap_err().code, "FORBIDDEN");
    }

    #[test]
    fn filters_that_cannot_be_are_named() {
        let acme = caller("acme", Role::Agent);
        let asked = |request: EntriesRequest| Query::new(request, &acme).unwrap_err().message;
        let none = EntriesRequest::default;
        assert!(asked(EntriesRequest { verdict: 9, ..none() }).starts_with("verdict is unknown"));
        assert!(asked(EntriesRequest { tool: "x".repeat(999), ..none() }).starts_with("tool has 999 bytes"));
        assert!(
            asked(EntriesRequest { from_time: "yesterday".to_owned(), ..none() })
                .starts_with("from_time cannot be parsed")
        );
        assert_eq!(time("from_time", "1970-01-01T01:00:01+01:00").ok(), Some(Some(Time(1_000_000))));
        let time = "2026-01-02T03:04:05.000006Z".to_owned();
        let query = Query::new(EntriesRequest { until_time: time, verdict: 1, ..none() }, &acme).unwrap();
        assert_eq!((query.wanted.verdict, query.wanted.from), (Some("deny"), None));
        assert!(query.wanted.until.is_some());
    }

    #[test]
    fn a_limit_of_zero_is_none() {
        let acme = caller("acme", Role::Agent);
        let left = |limit| Query::new(EntriesRequest { limit, ..EntriesRequest::default() }, &acme).unwrap().left;
        assert_eq!((left(0), left(5)), (None, Some(5)));
    }

    #[test]
    fn pages_of_several_tenants_merge_in_order() {
        let seqs: Vec<Seq> = (0..PAGE_ENTRIES as u64).flat_map(|n| [Seq(2 * n + 1), Seq(2 * n)]).collect();
        let first = first_of(seqs);
        assert_eq!(first.len(), PAGE_ENTRIES);
        assert!(first.iter().enumerate().all(|(i, seq)| seq.0 == i as u64));
    }
}
