//! The service `Query`: paginated and batched reads.

use std::sync::Arc;

use assent_kernel::state::keys::CredentialTermsRecord;
use assent_ledger::hash::leaf_hash;
use assent_ledger::ids::Seq;
use assent_proto::v1;
use assent_proto::v1::query_server::Query;
use tonic::{Request, Response};

use super::commands::ServiceResult;
use super::entries::newest;
use super::limits::LEAF_HASHES_MAX;
use super::scans::{SLICE_ROWS, Scan};
use super::{Api, approval_policy, budgets, convert, errors, payloads, recipients, signers, state};
use crate::consensus::outcome::ApiError;
use crate::lifecycle::payload_reads::Disclosure;

/// Serves `Query`.
pub struct QueryService {
    api: Arc<Api>,
}

impl QueryService {
    /// A service over the state that all services share.
    pub fn new(api: Arc<Api>) -> Self {
        QueryService { api }
    }

    /// Authenticates a read of tenants' data.
    async fn scan<Q>(&self, request: Request<Q>) -> Result<(Scan, Q), tonic::Status> {
        let (metadata, _, request) = request.into_parts();
        Ok((Scan::current(&self.api, &metadata).await.map_err(|e| self.api.failed(e))?, request))
    }

    fn respond<A>(&self, result: Result<A, ApiError>) -> ServiceResult<A> {
        result.map(Response::new).map_err(|e| self.api.failed(e))
    }
}

#[tonic::async_trait]
impl Query for QueryService {
    async fn newest_entries(
        &self,
        request: Request<v1::NewestEntriesRequest>,
    ) -> ServiceResult<v1::NewestEntriesResponse> {
        let (scan, request) = self.scan(request).await?;
        self.respond(newest::read(&scan, request).await)
    }

    async fn leaf_hashes(&self, request: Request<v1::LeafHashesRequest>) -> ServiceResult<v1::LeafHashesResponse> {
        let scan = Scan::local(&self.api, request.metadata()).await.map_err(|e| self.api.failed(e))?;
        self.respond(leaf_hashes(&scan, request.into_inner()).await)
    }

    async fn payloads(&self, request: Request<v1::PayloadsRequest>) -> ServiceResult<v1::PayloadsResponse> {
        let (scan, request) = self.scan(request).await?;
        self.respond(payloads::read_many(&scan, &request).await)
    }

    async fn whoami(&self, request: Request<v1::WhoamiRequest>) -> ServiceResult<v1::WhoamiResponse> {
        // No slice: a check of the credential must not wait behind its scans.
        let caller = self.api.identify(request.metadata(), !request.get_ref().allow_stale).await;
        let token = super::auth::token_hash_of(request.metadata()).ok();
        let terms = token.and_then(|token| CredentialTermsRecord::of(self.api.node.store().view().as_ref(), token));
        let identity = terms.as_ref().and_then(|terms| terms.identity.as_ref());
        self.respond(caller.map(|caller| v1::WhoamiResponse {
            disabled: state::is_disabled(self.api.node.store().view().as_ref(), &caller),
            tenant: caller.tenant.to_string(),
            name: caller.credential,
            role: caller.role.to_string(),
            subject: caller.subject.unwrap_or_default(),
            expires: terms.as_ref().map(|terms| terms.expires.to_string()).unwrap_or_default(),
            issuer: identity.map(|identity| identity.issuer.clone()).unwrap_or_default(),
            claims: identity.map(|identity| super::convert::terms::details(&identity.claims)).unwrap_or_default(),
        }))
    }

    async fn approval_policy(
        &self,
        request: Request<v1::ApprovalPolicyRequest>,
    ) -> ServiceResult<v1::ApprovalPolicyResponse> {
        let (scan, request) = self.scan(request).await?;
        let caller = scan.caller.clone();
        let read = move |api: &Api| {
            let tenant = state::tenant_of(&request.tenant, &caller)?;
            approval_policy::read(api.node.store().view().as_ref(), &caller, &tenant, &request.approval_id)
        };
        self.respond(scan.slice(read).await)
    }

    async fn vote_terms(&self, request: Request<v1::VoteTermsRequest>) -> ServiceResult<v1::VoteTermsResponse> {
        let (scan, request) = self.scan(request).await?;
        let caller = scan.caller.clone();
        let read = move |api: &Api| {
            let tenant = state::tenant_of(&request.tenant, &caller)?;
            let terms = signers::vote_terms(api.node.store().view().as_ref(), &caller, &tenant, &request.approval_id)?;
            let disclosure = Disclosure { waiting_calls: terms.signable.into(), ..Disclosure::default() };
            api.node.count_payload_reads(&tenant, &caller, disclosure);
            Ok(terms)
        };
        self.respond(scan.slice(read).await)
    }

    async fn signers(&self, request: Request<v1::SignersRequest>) -> ServiceResult<v1::SignersResponse> {
        let (scan, request) = self.scan(request).await?;
        let caller = scan.caller.clone();
        let read = move |api: &Api| {
            let tenant = state::tenant_of(&request.tenant, &caller)?;
            signers::list(api.node.store().view().as_ref(), &caller, &tenant, api.node.now())
        };
        self.respond(scan.slice(read).await)
    }

    async fn read_message(&self, request: Request<v1::ReadMessageRequest>) -> ServiceResult<v1::ReadMessageResponse> {
        let (scan, request) = self.scan(request).await?;
        self.respond(recipients::read(&scan, request).await)
    }

    async fn budgets(&self, request: Request<v1::BudgetsRequest>) -> ServiceResult<v1::BudgetsResponse> {
        let (scan, request) = self.scan(request).await?;
        let caller = scan.caller.clone();
        self.respond(scan.state_slice(move |api| budgets::read(api, &caller, request)).await)
    }
}

async fn leaf_hashes(scan: &Scan, request: v1::LeafHashesRequest) -> Result<v1::LeafHashesResponse, ApiError> {
    let v1::LeafHashesRequest { from_seq, count } = request;
    if !(1..=LEAF_HASHES_MAX).contains(&count) {
        let right = format_args!("between 1 and {LEAF_HASHES_MAX}");
        return Err(convert::wrong("count", format_args!("is {count}"), right));
    }
    let end = from_seq.saturating_add(u64::from(count));
    scan.api.reach(end).await?;
    let mut leaf_hashes = Vec::new();
    for from in (from_seq..end).step_by(SLICE_ROWS) {
        let rows = SLICE_ROWS.min((end - from) as usize);
        let hash = move |api: &Api| -> Result<Vec<bytes::Bytes>, ApiError> {
            if from < api.node.store().floor().0 {
                let hashes = (from..).take(rows).filter_map(|seq| api.node.store().leaf_hash_at(Seq(seq)).transpose());
                return hashes.map(|hash| Ok(hash.map_err(errors::storage)?.0.to_vec().into())).collect();
            }
            let leaves = api.node.store().entries(Seq(from), rows).map_err(errors::storage)?;
            Ok(leaves.iter().map(|(_, leaf)| leaf_hash(leaf).0.to_vec().into()).collect())
        };
        leaf_hashes.extend(scan.slice(hash).await?);
    }
    Ok(v1::LeafHashesResponse { leaf_hashes })
}
