//! Paginated and batched reads, unverified. Where an older node has a slower equivalent, the client uses it.

use assent_ledger::hash::Hash;
use assent_proto::v1;
use assent_proto::v1::query_client::QueryClient;
use futures::{StreamExt, TryStreamExt};

use crate::call::{ANSWER_BYTES_MAX, call};
use crate::client::Client;
use crate::deadline::Deadline;
use crate::error::{ClientError, Kind};
use crate::message;

/// The node's limit of entries per page.
const PAGE_ENTRIES_MAX: u64 = 1000;
/// The node's limit of leaf hashes per request.
const LEAF_HASHES_MAX: u32 = 4096;
/// The node's limit of payloads per request.
const PAYLOADS_MAX: usize = 256;
/// Concurrent requests to a node that has no batch method.
const FALLBACK_REQUESTS_MAX: usize = 32;
/// The error code of a method that the node does not have.
const UNIMPLEMENTED: &str = "UNIMPLEMENTED";

/// Calls a method of the service.
macro_rules! query {
    ($client:expr, $method:ident, $request:expr, $deadline:expr) => {
        call(&$client.endpoints, Kind::Read, $deadline, $request, |channel, message| async move {
            QueryClient::new(channel).max_decoding_message_size(ANSWER_BYTES_MAX).$method(message).await
        })
        .await
        .map_err(normalize_code)
    };
}

/// Entries, newest first. Each page is a separate call, so the listing continues on another node after a failure.
pub struct NewestEntries {
    client: Client,
    /// The request for the next page, with the remaining total as its limit; `None` after the last page.
    rest: Option<v1::NewestEntriesRequest>,
    page: std::vec::IntoIter<v1::EntryRecord>,
    page_timeout: std::time::Duration,
    omits_expired: bool,
}

impl Client {
    /// Entries, newest first. Here `limit` is the total, and 0 lists all. Each page may take as long as the deadline allows the first.
    /// To resume a listing later, set `before_seq` to the last entry's position.
    pub async fn newest_entries(
        &self,
        request: v1::NewestEntriesRequest,
        deadline: Deadline,
    ) -> Result<NewestEntries, ClientError> {
        let (client, page_timeout) = (self.clone(), deadline.remaining());
        let mut entries = NewestEntries {
            client,
            rest: Some(request),
            page: Vec::new().into_iter(),
            page_timeout,
            omits_expired: false,
        };
        entries.fetch().await?;
        Ok(entries)
    }

    /// One page of entries, newest first. The listing is complete when `next_before_seq` is 0.
    pub async fn newest_entries_page(
        &self,
        request: v1::NewestEntriesRequest,
        deadline: Deadline,
    ) -> Result<v1::NewestEntriesResponse, ClientError> {
        query!(self, newest_entries, request, deadline)
    }

    /// The client's own credential. A revoked one is refused.
    pub async fn whoami(&self, deadline: Deadline) -> Result<v1::WhoamiResponse, ClientError> {
        query!(self, whoami, v1::WhoamiRequest { allow_stale: false }, deadline)
    }

    /// The same, also from a node without a quorum, which may have missed a revocation.
    pub async fn whoami_stale(&self, deadline: Deadline) -> Result<v1::WhoamiResponse, ClientError> {
        query!(self, whoami, v1::WhoamiRequest { allow_stale: true }, deadline)
    }

    /// The part of the active policy that concerns one approval.
    pub async fn approval_policy(
        &self,
        request: v1::ApprovalPolicyRequest,
        deadline: Deadline,
    ) -> Result<v1::ApprovalPolicyResponse, ClientError> {
        query!(self, approval_policy, request, deadline)
    }

    /// The budgets of an environment's active policy, and what is left of them.
    pub async fn budgets(
        &self,
        request: v1::BudgetsRequest,
        deadline: Deadline,
    ) -> Result<v1::BudgetsResponse, ClientError> {
        query!(self, budgets, request, deadline)
    }

    /// The terms that a vote on an approval signs.
    pub async fn vote_terms(
        &self,
        request: v1::VoteTermsRequest,
        deadline: Deadline,
    ) -> Result<v1::VoteTermsResponse, ClientError> {
        query!(self, vote_terms, request, deadline)
    }

    /// The keys of a tenant's approvers.
    pub async fn signers(
        &self,
        request: v1::SignersRequest,
        deadline: Deadline,
    ) -> Result<v1::SignersResponse, ClientError> {
        query!(self, signers, request, deadline)
    }

    /// A message for this client's subject. Unlike the other reads here it is verified: the payload must match its hash, the signature must
    /// match `public_key`, and the ledger and tenant must be the client's. The node reports which key is the sender's; to rely on the sender
    /// alone, compare `public_key` with a key that you already know. A message can be read repeatedly until it expires.
    pub async fn read_message(
        &self,
        request: v1::ReadMessageRequest,
        deadline: Deadline,
    ) -> Result<v1::ReadMessageResponse, ClientError> {
        let response = query!(self, read_message, request.clone(), deadline)?;
        let origin = self.trust.as_ref().map(|trust| trust.origin().as_str());
        let verified = message::verify(&request, &response, origin, self.tenant.as_deref());
        verified.map_err(|why| ClientError::Protocol(format!("message {} does not verify: {why}", request.seq)))?;
        Ok(response)
    }

    /// For an entry that was read earlier and is no longer listed: whether it has expired, as opposed to being lost in a restore.
    pub async fn has_expired(&self, seq: u64, leaf_hash: &str, deadline: Deadline) -> Result<bool, ClientError> {
        if self.cluster_info(deadline).await?.size <= seq {
            return Ok(false);
        }
        match self.leaf_hashes(seq, 1, deadline).await {
            // Its whole span has expired.
            Err(error) if is_refusal(&error, "NOT_FOUND") => Ok(true),
            hashes => Ok(hashes?.iter().any(|hash| hash.to_string() == leaf_hash)),
        }
    }

    /// The leaf hashes of `count` entries of any tenant. Each request may take as long as the deadline allows the first.
    pub async fn leaf_hashes(&self, from_seq: u64, count: u64, deadline: Deadline) -> Result<Vec<Hash>, ClientError> {
        let (timeout, end, mut hashes) = (deadline.remaining(), from_seq.saturating_add(count), Vec::new());
        for from_seq in (from_seq..end).step_by(LEAF_HASHES_MAX as usize) {
            let count = u32::try_from(end - from_seq).map_or(LEAF_HASHES_MAX, |rest| rest.min(LEAF_HASHES_MAX));
            let batch =
                match query!(self, leaf_hashes, v1::LeafHashesRequest { from_seq, count }, Deadline::after(timeout)) {
                    Err(error) if is_refusal(&error, UNIMPLEMENTED) => {
                        let prove = |seq| self.inclusion_proof(seq, seq + 1, Deadline::after(timeout));
                        let proofs = futures::stream::iter(from_seq..from_seq + u64::from(count)).map(prove);
                        proofs.buffered(FALLBACK_REQUESTS_MAX).map_ok(|proof| proof.leaf_hash).try_collect().await?
                    }
                    response => response?.leaf_hashes,
                };
            let parsed: Option<Vec<Hash>> = batch.iter().map(|hash| hash.as_ref().try_into().ok().map(Hash)).collect();
            let malformed = || ClientError::Protocol(format!("the leaf hashes from entry {from_seq} are malformed"));
            hashes.extend(parsed.filter(|parsed| parsed.len() == count as usize).ok_or_else(malformed)?);
        }
        Ok(hashes)
    }

    /// A tenant's payloads in the order of their commitments, for its admins and auditors; `None` for an erased or unknown one. They are
    /// not checked against the commitments. Each request may take as long as the deadline allows the first.
    pub async fn payloads(
        &self,
        tenant: &str,
        commitments: &[Hash],
        with_key: bool,
        deadline: Deadline,
    ) -> Result<Vec<Option<v1::PayloadResponse>>, ClientError> {
        let (timeout, mut payloads) = (deadline.remaining(), Vec::with_capacity(commitments.len()));
        while payloads.len() < commitments.len() {
            let rest = commitments.iter().skip(payloads.len()).take(PAYLOADS_MAX);
            let commitments = rest.map(|commitment| commitment.0.to_vec().into()).collect();
            let request = v1::PayloadsRequest { tenant: tenant.to_owned(), commitments, with_key };
            match query!(self, payloads, request.clone(), Deadline::after(timeout)) {
                Ok(v1::PayloadsResponse { results }) if (1..=request.commitments.len()).contains(&results.len()) => {
                    payloads.extend(results.into_iter().map(|result| result.payload));
                }
                Ok(_) => return Err(ClientError::Protocol("the number of payloads is wrong".to_owned())),
                Err(error) if is_refusal(&error, UNIMPLEMENTED) => {
                    for commitment in request.commitments {
                        let request = v1::PayloadRequest {
                            commitment,
                            tenant: tenant.to_owned(),
                            with_key,
                            ..Default::default()
                        };
                        payloads.push(match self.payload(request, Deadline::after(timeout)).await {
                            Err(error) if is_refusal(&error, "NOT_FOUND") => None,
                            payload => Some(payload?),
                        });
                    }
                }
                Err(error) => return Err(error),
            }
        }
        Ok(payloads)
    }
}

impl NewestEntries {
    /// The next entry; `None` when the listing is complete. After an error, the next call retries from the same position.
    pub async fn next(&mut self) -> Result<Option<v1::EntryRecord>, ClientError> {
        while self.page.len() == 0 && self.rest.is_some() {
            self.fetch().await?;
        }
        Ok(self.page.next())
    }

    /// The rest of the listing.
    pub async fn collect(mut self) -> Result<Vec<v1::EntryRecord>, ClientError> {
        let mut records = Vec::new();
        while let Some(record) = self.next().await? {
            records.push(record);
        }
        Ok(records)
    }

    /// Whether the pages so far omit expired entries.
    pub const fn omits_expired(&self) -> bool {
        self.omits_expired
    }

    async fn fetch(&mut self) -> Result<(), ClientError> {
        let Some(rest) = &mut self.rest else { return Ok(()) };
        let limit = if rest.limit == 0 { PAGE_ENTRIES_MAX } else { rest.limit.min(PAGE_ENTRIES_MAX) };
        let request = v1::NewestEntriesRequest { limit, ..rest.clone() };
        let page = self.client.newest_entries_page(request, Deadline::after(self.page_timeout)).await?;
        let count = page.entries.len() as u64;
        if count > limit || (rest.before_seq != 0 && page.next_before_seq >= rest.before_seq) {
            return Err(ClientError::Protocol("a page of entries is too long or does not advance".to_owned()));
        }
        if page.next_before_seq == 0 || (rest.limit != 0 && rest.limit == count) {
            self.rest = None;
        } else {
            (rest.before_seq, rest.limit) = (page.next_before_seq, rest.limit.saturating_sub(count));
        }
        self.omits_expired |= page.omits_expired;
        self.page = page.entries.into_iter();
        Ok(())
    }
}

fn is_refusal(error: &ClientError, expected: &str) -> bool {
    matches!(error, ClientError::Refused { code, .. } if code == expected)
}

/// Gives a missing method the same code, whether or not the node named one.
fn normalize_code(error: ClientError) -> ClientError {
    match error {
        ClientError::Refused { code, message } if code == "GRPC_UNIMPLEMENTED" => {
            ClientError::Refused { code: UNIMPLEMENTED.to_owned(), message }
        }
        error => error,
    }
}
