//! The service `Ledger`: deciding, reading and proving.

use std::pin::Pin;
use std::sync::Arc;

use assent_proto::v1::ledger_server::Ledger;
use assent_proto::v1::{
    CheckResponse, CheckpointRequest, CheckpointResponse, ConsistencyProofRequest, EntriesRequest, EvaluateManyRequest,
    EvaluateManyResponse, EvaluateRequest, EvaluateResponse, EvaluateResult, InclusionProofRequest, KeyringRequest,
    KeyringResponse, PayloadRequest, PayloadResponse, ProofResponse, SealsRequest, SealsResponse, StatusRequest,
    StatusResponse, TokenKeysRequest, TokenKeysResponse,
};
use futures::{Stream, StreamExt};
use tonic::{Request, Response, Status, Streaming};

use super::entries::Records;
use super::scans::Scan;
use super::{Api, payloads, proofs};
use crate::consensus::outcome::ApiError;

/// Serves `Ledger`.
pub struct LedgerService {
    api: Arc<Api>,
}

impl LedgerService {
    /// Over what all services share.
    pub fn new(api: Arc<Api>) -> Self {
        LedgerService { api }
    }

    /// A call that reads a bounded amount of what is applied here, in one slice.
    async fn read<Q: Clone + Send + 'static, A: Send + 'static>(
        &self,
        request: Request<Q>,
        answer: impl FnOnce(&Api, &Q) -> Result<A, ApiError> + Clone + Send + 'static,
    ) -> Result<Response<A>, Status> {
        let (metadata, _, request) = request.into_parts();
        let answered = match Scan::local(&self.api, &metadata).await {
            Ok(scan) => scan.slice(move |api| answer(api, &request)).await,
            Err(error) => Err(error),
        };
        answered.map(Response::new).map_err(|e| self.api.failed(e))
    }
}

type Results = Pin<Box<dyn Stream<Item = Result<EvaluateResult, Status>> + Send>>;

#[tonic::async_trait]
impl Ledger for LedgerService {
    type EvaluateStreamStream = Results;
    type EntriesStream = Records;

    async fn evaluate(&self, request: Request<EvaluateRequest>) -> Result<Response<EvaluateResponse>, Status> {
        let (metadata, _, request) = request.into_parts();
        let decided = self.api.evaluate(&metadata, request).await;
        decided.map(Response::new).map_err(|e| self.api.failed(e))
    }

    async fn evaluate_many(
        &self,
        request: Request<EvaluateManyRequest>,
    ) -> Result<Response<EvaluateManyResponse>, Status> {
        let (metadata, _, request) = request.into_parts();
        let decided = self.api.evaluate_many(&metadata, request).await;
        decided.map(Response::new).map_err(|e| self.api.failed(e))
    }

    async fn evaluate_stream(&self, request: Request<Streaming<EvaluateRequest>>) -> Result<Response<Results>, Status> {
        let (metadata, _, requests) = request.into_parts();
        // Without a valid credential, each request of the stream fails separately.
        let caller = self.api.reader(&metadata).await.ok();
        let slot = caller.map(|caller| self.api.admit_stream(&caller)).transpose().map_err(|e| self.api.failed(e))?;
        let results = self.api.evaluate_stream(metadata, requests).inspect(move |_| {
            let _held_by_the_stream = &slot;
        });
        Ok(Response::new(results.boxed()))
    }

    async fn check(&self, request: Request<EvaluateRequest>) -> Result<Response<CheckResponse>, Status> {
        let (metadata, _, request) = request.into_parts();
        let checked = match Scan::local(&self.api, &metadata).await {
            Ok(scan) => {
                let caller = scan.caller.clone();
                scan.slice(move |api| api.check(request, caller)).await
            }
            Err(error) => Err(error),
        };
        checked.map(Response::new).map_err(|e| self.api.failed(e))
    }

    async fn status(&self, request: Request<StatusRequest>) -> Result<Response<StatusResponse>, Status> {
        let (metadata, _, request) = request.into_parts();
        self.api.status(&metadata, request).await.map(Response::new).map_err(|e| self.api.failed(e))
    }

    async fn entries(&self, request: Request<EntriesRequest>) -> Result<Response<Self::EntriesStream>, Status> {
        let (metadata, _, request) = request.into_parts();
        self.api.entries(&metadata, request).await.map_err(|e| self.api.failed(e))
    }

    async fn payload(&self, request: Request<PayloadRequest>) -> Result<Response<PayloadResponse>, Status> {
        let (metadata, _, request) = request.into_parts();
        let payload = match Scan::current(&self.api, &metadata).await {
            Ok(scan) => payloads::read(&scan, &request).await,
            Err(error) => Err(error),
        };
        payload.map(Response::new).map_err(|e| self.api.failed(e))
    }

    async fn checkpoint(&self, request: Request<CheckpointRequest>) -> Result<Response<CheckpointResponse>, Status> {
        self.read(request, |api, _| api.checkpoint()).await
    }

    async fn inclusion_proof(
        &self,
        request: Request<InclusionProofRequest>,
    ) -> Result<Response<ProofResponse>, Status> {
        self.read(request, |api, asked| api.inclusion_proof(asked)).await
    }

    async fn consistency_proof(
        &self,
        request: Request<ConsistencyProofRequest>,
    ) -> Result<Response<ProofResponse>, Status> {
        self.read(request, |api, asked| api.consistency_proof(asked)).await
    }

    async fn token_keys(&self, _: Request<TokenKeysRequest>) -> Result<Response<TokenKeysResponse>, Status> {
        self.api.token_keys().map(Response::new).map_err(|e| self.api.failed(e))
    }

    async fn keyring(&self, request: Request<KeyringRequest>) -> Result<Response<KeyringResponse>, Status> {
        let (metadata, _, request) = request.into_parts();
        // No slice: a client's first call must not wait behind the scans of its credential.
        let keyring = match self.api.identify(&metadata, false).await {
            Ok(_) => self.api.keyring(&request).await,
            Err(error) => Err(error),
        };
        keyring.map(Response::new).map_err(|e| self.api.failed(e))
    }

    async fn seals(&self, request: Request<SealsRequest>) -> Result<Response<SealsResponse>, Status> {
        let (metadata, _, request) = request.into_parts();
        let seals = match Scan::local(&self.api, &metadata).await {
            Ok(scan) => proofs::seals(&scan, &request).await,
            Err(error) => Err(error),
        };
        seals.map(Response::new).map_err(|e| self.api.failed(e))
    }
}
