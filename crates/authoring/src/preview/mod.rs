//! A draft's effect on the recorded past: the calls of a period that the draft would have decided differently.
//!
//! Principals, kill switches, runs and leases of any age affect a decision, so the preview starts from the newest usable base before the
//! period, or from the start of the ledger. Of the calls before the period, it reads only those that feed facts and budgets.

mod base;
mod draft_state;
mod findings;
mod needs;
mod report;
mod simulation;
mod unknowns;

use std::collections::BTreeMap;

use assent_kernel::replay::{BaseState, Held, Payloads, Recorded};
use assent_ledger::hash::Hash;
use assent_ledger::ids::{TenantId, Time};
use assent_sdk::{Deadline, Entries, v1};

use crate::error::{AuthoringError, blocking};
use crate::limits::{BATCH_ENTRIES, BATCH_PAYLOAD_BYTES, PREVIEW_ENTRIES_MAX};
use crate::reader::{Reader, parse};
pub use report::{Caveat, ChangeKind, Example, Group, Preview, Reason};
pub use simulation::Simulation;

/// A draft, and the calls to try it on.
#[derive(Debug, Clone)]
pub struct PreviewRequest {
    /// The tenant.
    pub tenant: String,
    /// The environment in which the draft would be active.
    pub environment: String,
    /// The start of the period, when the draft is assumed to have been activated.
    pub since: Time,
    /// The end of the period, exclusive.
    pub until: Time,
    /// The draft's source.
    pub source: Vec<u8>,
}

/// Evaluates the period's calls under the draft. The credential must be a tenant admin's or an auditor's.
///
/// Dropping the future stops the work after the current batch of entries.
pub async fn preview(reader: &Reader, request: PreviewRequest) -> Result<Preview, AuthoringError> {
    // An older node has no bases. Any other cause also fails the reads that follow.
    let bases = reader.client.bases(&request.tenant, false, Deadline::after(reader.timeout)).await;
    let (bases, unlisted) = bases.map_or_else(|error| (Vec::new(), Some(error)), |bases| (bases, None));
    let timed = bases.iter().filter_map(|base| Some((base.time.parse::<Time>().ok()?, base)));
    let (earlier, later): (Vec<_>, Vec<_>) = timed.partition(|(time, _)| *time < request.since);
    let (mut start, mut unusable) = (BaseState::default(), None);
    let describe = |base: &v1::Base, error| format!("The base of {} is not usable: {error}.", base.time);
    for (_, base) in earlier.into_iter().rev() {
        match base::load(reader, &request.tenant, base).await {
            Ok(state) => {
                start = state;
                break;
            }
            Err(error) => {
                let is_outage = base::is_outage(&error);
                unusable.get_or_insert_with(|| describe(base, error));
                if is_outage {
                    break;
                }
            }
        }
    }
    if let Some(mut preview) = simulate(reader, request.clone(), start).await? {
        let text = unusable.map(|cause| format!("{cause} The preview rebuilt that state from earlier entries."));
        preview.caveats.extend(text.map(|text| Caveat { code: "base_unusable", count: 1, text }));
        return Ok(preview);
    }
    for (since, base) in later.into_iter().filter(|(time, _)| *time < request.until) {
        let start = match base::load(reader, &request.tenant, base).await {
            Ok(start) => start,
            Err(error) if base::is_outage(&error) => return Err(error),
            Err(error) => {
                unusable = Some(describe(base, error));
                continue;
            }
        };
        if let Some(mut preview) = simulate(reader, PreviewRequest { since, ..request.clone() }, start).await? {
            let text =
                format!("The period begins at {since}, the oldest usable base, because earlier entries have expired.");
            preview.caveats.insert(0, Caveat { code: "expired", count: 1, text });
            return Ok(preview);
        }
    }
    let cause = unusable.unwrap_or_else(|| "The ledger writes a base once a day.".to_owned());
    let text = format!(
        "entries of the tenant have expired, and no later base before the period's end provides its state. {cause}"
    );
    Err(unlisted.map_or(AuthoringError::Request(text), Into::into))
}

/// The preview from one starting state; `None` if entries after it have expired.
async fn simulate(
    reader: &Reader,
    request: PreviewRequest,
    start: BaseState,
) -> Result<Option<Preview>, AuthoringError> {
    let (tenant, from_seq, until) = (request.tenant.clone(), start.start().0, request.until);
    let mut simulation = blocking(move || {
        let mut simulation = Simulation::new(request)?;
        simulation.start_from(start);
        Ok(simulation)
    })
    .await?;
    let mut history = History::open(reader, &tenant, from_seq, until).await?;
    while !simulation.is_full() {
        let mut entries = parse(history.next_batch().await?).await?.into_iter().peekable();
        if entries.peek().is_none() {
            break;
        }
        while entries.peek().is_some() {
            let (mut batch, mut needed, mut bytes) = (Vec::new(), Vec::new(), 0);
            while let Some(recorded) = entries.next_if(|_| bytes < BATCH_PAYLOAD_BYTES) {
                if !simulation.continues_with(&recorded) {
                    return Ok(None);
                }
                if !recorded.entry.tenant.is_system() {
                    history.next_seq = recorded.entry.seq.size_after().0;
                }
                for payload in recorded.entry.payloads.iter().filter(|of| simulation.needs(&recorded, &of.role)) {
                    needed.push((recorded.entry.tenant.is_system(), payload.commitment));
                    bytes += payload.length;
                }
                batch.push(recorded);
            }
            let payloads = fetch(reader, &tenant, &needed).await?;
            simulation = blocking(move || {
                batch.into_iter().for_each(|recorded: Recorded| simulation.apply(recorded, &payloads));
                Ok(simulation)
            })
            .await?;
        }
    }
    // Expired entries at the period's end show only in the numbering of the next entry.
    let next = parse(Vec::from_iter(reader.of(&tenant).starting_at(history.next_seq).first().await?)).await?;
    let is_complete = simulation.is_full() || next.iter().all(|next| simulation.continues_with(next));
    is_complete.then(|| simulation.finish()).transpose()
}

/// The payloads of a batch.
struct Fetched(BTreeMap<Hash, Vec<u8>>);

impl Payloads for Fetched {
    fn payload(&self, _: &TenantId, commitment: &Hash) -> Held {
        self.0.get(commitment).map_or(Held::Missing, |bytes| Held::Bytes(bytes.clone()))
    }
}

/// Fetches payloads, each marked with whether it is the system's.
async fn fetch(reader: &Reader, tenant: &str, needed: &[(bool, Hash)]) -> Result<Fetched, AuthoringError> {
    let mut fetched = BTreeMap::new();
    for (is_system, owner) in [(false, tenant), (true, TenantId::system().as_str())] {
        let commitments: Vec<Hash> = needed.iter().filter(|(of, _)| *of == is_system).map(|(_, hash)| *hash).collect();
        if commitments.is_empty() {
            continue;
        }
        let found = match reader.payloads(owner, &commitments).await {
            // A tenant may not read the operator's baseline. The simulation reports the consequence.
            Err(AuthoringError::Forbidden) if is_system => continue,
            found => found?,
        };
        fetched.extend(commitments.into_iter().zip(found).filter_map(|(hash, bytes)| Some((hash, bytes?))));
    }
    Ok(Fetched(fetched))
}

/// The tenant's and the system's entries in one order. They are two listings, because a ledger's auditor cannot request both in one.
struct History {
    /// Each listing with its next entry.
    listings: Vec<(Entries, Option<v1::EntryRecord>)>,
    read: u64,
    /// The position after the last entry that was read of the tenant.
    next_seq: u64,
}

impl History {
    async fn open(reader: &Reader, tenant: &str, from_seq: u64, until: Time) -> Result<History, AuthoringError> {
        let mut listings = Vec::new();
        for tenant in [tenant, TenantId::system().as_str()] {
            let mut entries = reader.of(tenant).starting_at(from_seq).during(None, Some(until)).entries().await?;
            let first = entries.next().await?;
            listings.push((entries, first));
        }
        Ok(History { listings, read: 0, next_seq: from_seq })
    }

    /// The next entries; none at the end.
    async fn next_batch(&mut self) -> Result<Vec<v1::EntryRecord>, AuthoringError> {
        let mut batch = Vec::new();
        while batch.len() < BATCH_ENTRIES {
            let open = self.listings.iter_mut().filter(|(_, next)| next.is_some());
            let Some((entries, next)) = open.min_by_key(|(_, next)| next.as_ref().map(|record| record.seq)) else {
                break;
            };
            batch.extend(std::mem::replace(next, entries.next().await?));
            self.read += 1;
        }
        if self.read > PREVIEW_ENTRIES_MAX {
            return Err(AuthoringError::Request(format!(
                "the tenant and the system have more than {PREVIEW_ENTRIES_MAX} entries, too many for a preview; \
                 run `assent-verify what-if` on an export instead"
            )));
        }
        Ok(batch)
    }
}
