//! Reads one tenant's entries and payloads, with a time limit for each request.

use std::time::Duration;

use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use assent_proto::v1;

use crate::client::Client;
use crate::deadline::Deadline;
use crate::entries::Entries;
use crate::error::ClientError;
use crate::payload::VerifiedPayload;
use crate::query::NewestEntries;

/// A tenant's entries and payloads, as one credential may read them. Each filter method returns a reader of fewer entries.
#[derive(Debug, Clone)]
#[must_use]
pub struct TenantReader {
    /// The client.
    pub client: Client,
    /// The tenant and the filters.
    pub filter: v1::EntriesRequest,
    timeout: Duration,
}

impl Client {
    /// A reader of a tenant, or of all that the credential may read if `tenant` is empty. Each request may take as long as the deadline allows now.
    pub fn reader(&self, tenant: &str, deadline: Deadline) -> TenantReader {
        let filter = v1::EntriesRequest { tenant: tenant.to_owned(), ..Default::default() };
        TenantReader { client: self.clone(), filter, timeout: deadline.remaining() }
    }
}

impl TenantReader {
    /// The deadline of a request that starts now.
    pub fn deadline(&self) -> Deadline {
        Deadline::after(self.timeout)
    }

    /// Changes any filter.
    pub fn with(&self, change: impl FnOnce(&mut v1::EntriesRequest)) -> Self {
        let mut reader = self.clone();
        change(&mut reader.filter);
        reader
    }

    /// Only entries of a type.
    pub fn of_kind(&self, kind: &str) -> Self {
        self.with(|filter| filter.r#type = kind.to_owned())
    }

    /// Only entries of a run.
    pub fn in_run(&self, run_id: &str) -> Self {
        self.with(|filter| filter.run_id = run_id.to_owned())
    }

    /// Only entries at or after a position.
    pub fn starting_at(&self, seq: u64) -> Self {
        self.with(|filter| filter.from_seq = seq)
    }

    /// Only entries at or after `since` and before `until`.
    pub fn during(&self, since: Option<Time>, until: Option<Time>) -> Self {
        let text = |time: Option<Time>| time.map(|time| time.to_string()).unwrap_or_default();
        self.with(|filter| (filter.from_time, filter.until_time) = (text(since), text(until)))
    }

    /// At most this many entries.
    pub fn limit(&self, limit: u64) -> Self {
        self.with(|filter| filter.limit = limit)
    }

    /// The entries, oldest first and unverified.
    pub async fn entries(&self) -> Result<Entries, ClientError> {
        self.client.entries(self.filter.clone(), self.deadline()).await
    }

    /// The oldest entry.
    pub async fn first(&self) -> Result<Option<v1::EntryRecord>, ClientError> {
        self.client.first_entry(self.filter.clone(), self.deadline()).await
    }

    /// The entries before a position, or all if that is 0, newest first and unverified.
    pub async fn newest_first(&self, before_seq: u64) -> Result<NewestEntries, ClientError> {
        let v1::EntriesRequest {
            from_seq, limit, tenant, run_id, r#type, verdict, tool, from_time, until_time, ..
        } = self.filter.clone();
        let request = v1::NewestEntriesRequest {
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
        };
        self.client.newest_entries(request, self.deadline()).await
    }

    /// The newest of those entries.
    pub async fn newest(&self, before_seq: u64) -> Result<Option<v1::EntryRecord>, ClientError> {
        self.limit(1).newest_first(before_seq).await?.next().await
    }

    /// Like [`Client::verified_payload`], but also `None` if the credential may not read the payload.
    pub async fn payload(&self, seq: u64, commitment: &Hash) -> Result<Option<VerifiedPayload>, ClientError> {
        match self.client.verified_payload((&self.filter.tenant, seq), commitment, self.deadline()).await {
            Err(ClientError::Refused { .. }) => Ok(None),
            found => found,
        }
    }

    /// Like [`Client::payloads`], checked against the commitments.
    pub async fn payloads(&self, commitments: &[Hash]) -> Result<Vec<Option<VerifiedPayload>>, ClientError> {
        self.client.verified_payloads(&self.filter.tenant, commitments, self.deadline()).await
    }
}
