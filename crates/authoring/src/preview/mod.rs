//! A draft's effect on the recorded past: the calls of a period that the draft would have decided differently.
//!
//! The preview reads the tenant's and the system's entries from the start of the ledger, because principals, kill switches, runs and leases
//! of any age affect a decision. It reads the arguments of the period's calls only.

mod draft_state;
mod findings;
mod report;
mod simulation;

use std::collections::BTreeMap;

use assent_kernel::replay::{Held, Payloads, Recorded};
use assent_ledger::hash::Hash;
use assent_ledger::ids::{TenantId, Time};
use assent_sdk::{Entries, v1};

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
    let (tenant, until) = (request.tenant.clone(), request.until);
    let mut simulation = blocking(move || Simulation::new(request)).await?;
    let mut history = History::open(reader, &tenant, until).await?;
    while !simulation.is_full() {
        let mut entries = parse(history.next_batch().await?).await?.into_iter().peekable();
        if entries.peek().is_none() {
            break;
        }
        while entries.peek().is_some() {
            let (mut batch, mut needed, mut bytes) = (Vec::new(), Vec::new(), 0);
            while let Some(recorded) = entries.next_if(|_| bytes < BATCH_PAYLOAD_BYTES) {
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
    simulation.finish()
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
}

impl History {
    async fn open(reader: &Reader, tenant: &str, until: Time) -> Result<History, AuthoringError> {
        let mut listings = Vec::new();
        for tenant in [tenant, TenantId::system().as_str()] {
            let request =
                v1::EntriesRequest { tenant: tenant.to_owned(), until_time: until.to_string(), ..Default::default() };
            let mut entries = reader.entries(request).await?;
            let first = entries.next().await?;
            listings.push((entries, first));
        }
        Ok(History { listings, read: 0 })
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
