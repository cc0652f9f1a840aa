//! The service `Batch`: the commands of concurrent calls in one request. Each runs through the code of its own method.

use std::sync::Arc;
use std::time::Duration;

use assent_ledger::ids::TenantId;
use assent_proto::v1::batch_client::BatchClient;
use assent_proto::v1::batch_server::Batch;
use assent_proto::v1::execution_server::Execution;
use assent_proto::v1::{self, BatchCommand, BatchRequest, BatchResponse, BatchResult};
use assent_telemetry::{TraceContext, call};
use futures::future::join_all;
use prost::Message;
use tonic::metadata::MetadataMap;
use tonic::{Code, Extensions, Request, Response, Status};

use super::auth::{self, AUTHORIZATION_KEY};
use super::commands::ServiceResult;
use super::errors::{self, CallError};
use super::execution::ExecutionService;
use super::limits::{BATCH_COMMANDS_MAX, RESULTS_BYTES_MAX};
use super::route::Route;
use super::server::LEDGER_MESSAGE_BYTES_MAX;
use super::{Api, convert, forward, refused};
use crate::consensus::outcome::ApiError;

/// Serves `Batch`.
pub struct BatchService {
    api: Arc<Api>,
}

#[tonic::async_trait]
impl Batch for BatchService {
    async fn submit(&self, request: Request<BatchRequest>) -> ServiceResult<BatchResponse> {
        let (metadata, _, request) = request.into_parts();
        self.run_all(&metadata, request).await.map(Response::new).map_err(|e| self.api.failed(e))
    }
}

impl BatchService {
    /// The service of one node.
    pub fn new(api: Arc<Api>) -> Self {
        BatchService { api }
    }

    async fn run_all(&self, metadata: &MetadataMap, request: BatchRequest) -> Result<BatchResponse, CallError> {
        let (route, count) = (self.api.route().await?, request.commands.len());
        if request.commands.iter().all(|command| command.authorization.is_none()) {
            auth::token_hash_of(metadata)?;
        }
        if !(1..=BATCH_COMMANDS_MAX).contains(&count) {
            let expected = format!("a list of 1 to {BATCH_COMMANDS_MAX}");
            return Err(convert::wrong("commands", format_args!("has {count} items"), expected).into());
        }
        self.api.metrics.batch_requests.inc();
        self.api.metrics.batched_commands.inc_by(count as u64);
        if let Route::Leader(address) = route
            && let Some(response) = self.forward(&address, metadata, request.clone()).await?
        {
            return Ok(response);
        }
        if let Some(tenant) = self.first_tenant(metadata, &request) {
            self.api.turns.wait(&tenant).await;
        }
        // One task queues all commands before it waits, so that they share a Raft entry.
        let runs = request.commands.into_iter().map(|command| Box::pin(self.run_traced(metadata, command)));
        Ok(BatchResponse { results: limit_size(join_all(runs).await, RESULTS_BYTES_MAX) })
    }

    /// The tenant of the first command with a known credential.
    fn first_tenant(&self, shared: &MetadataMap, request: &BatchRequest) -> Option<TenantId> {
        request.commands.iter().find_map(|command| {
            let token = auth::token_hash_of(&self.metadata(shared, command.authorization.clone()).ok()?).ok()?;
            Some(self.api.node.store().view().credential(&token)?.tenant)
        })
    }

    /// The leader's response, or `None` if its release has no batches: then each command forwards itself.
    async fn forward(
        &self,
        address: &str,
        metadata: &MetadataMap,
        request: BatchRequest,
    ) -> Result<Option<BatchResponse>, CallError> {
        let channel = self.api.forwarder.channel(address)?;
        let mut client = BatchClient::new(channel).max_decoding_message_size(LEDGER_MESSAGE_BYTES_MAX);
        let request = forward::onward(request, metadata)?;
        let sent = async {
            match client.submit(request).await {
                Err(status) if status.code() == Code::Unimplemented => Ok(Response::new(None)),
                other => other.map(|response| response.map(Some)),
            }
        };
        Ok(self.api.forwarder.answer(sent).await?.into_inner())
    }

    /// Runs a command in its own trace and within its own deadline.
    async fn run_traced(&self, shared: &MetadataMap, command: BatchCommand) -> BatchResult {
        let (method, id) = match (&command.evaluate, &command.redeem, &command.complete) {
            (Some(request), ..) => ("assent.v1.Ledger/Evaluate", request.request_id.clone()),
            (_, Some(request), _) => ("assent.v1.Execution/Redeem", request.request_id.clone()),
            (.., Some(request)) => ("assent.v1.Execution/Complete", request.request_id.clone()),
            _ => ("assent.v1.Batch/Submit", String::new()),
        };
        let parent = TraceContext::parse(&command.traceparent);
        let time = match command.timeout_ms {
            0 => Duration::MAX,
            millis => Duration::from_millis(millis.into()),
        };
        let own_authorization = command.authorization.clone();
        let running = Box::pin(self.run(shared, command));
        let work = async {
            call::stage("receive");
            let result = tokio::time::timeout(time, running).await;
            result.unwrap_or_else(|_| Err(self.api.failed(errors::timed_out()))).unwrap_or_else(|status| {
                let authorization = own_authorization.as_deref().or_else(|| refused::authorization(shared));
                self.api.count_refused_part(authorization, method, &status);
                let failure = CallError::from(status).to_failure(&id);
                call::describe(|span| span.fail(&failure.code));
                failed(failure)
            })
        };
        self.api.node.traces().tracer().serve(method, parent, work).await
    }

    async fn run(&self, shared: &MetadataMap, command: BatchCommand) -> Result<BatchResult, Status> {
        let api = &self.api;
        let metadata = self.metadata(shared, command.authorization).map_err(|e| api.failed(e))?;
        let execution = ExecutionService::new(api.clone());
        let ruling = match (command.evaluate, command.redeem, command.complete) {
            (Some(request), None, None) => {
                let decision = api.evaluate(&metadata, request).await.map_err(|e| api.failed(e))?;
                return Ok(BatchResult { decision: Some(decision), ..BatchResult::default() });
            }
            (None, Some(request), None) => {
                // A redemption reads the store first. In its own task, it lets heartbeats pass between the reads of a long batch.
                let request = Request::from_parts(metadata, Extensions::default(), request);
                let task = tokio::spawn(call::carried(async move { execution.redeem(request).await }));
                task.await.map_err(|_| api.failed(ApiError::unknown("the redemption was interrupted")))??
            }
            (None, None, Some(request)) => {
                execution.complete(Request::from_parts(metadata, Extensions::default(), request)).await?
            }
            _ => {
                let message = "a command of a batch must have exactly one of evaluate, redeem and complete";
                return Err(api.failed(ApiError::malformed(message)));
            }
        };
        Ok(BatchResult { ruling: Some(ruling.into_inner()), ..BatchResult::default() })
    }

    /// The metadata that a command would have had alone.
    fn metadata(&self, shared: &MetadataMap, authorization: Option<String>) -> Result<MetadataMap, ApiError> {
        let mut metadata = shared.clone();
        let Some(own) = authorization else { return Ok(metadata) };
        metadata.remove(AUTHORIZATION_KEY);
        if !own.is_empty() {
            let value = own.parse().map_err(|_| ApiError::unauthenticated("`authorization` is not plain text"))?;
            metadata.insert(AUTHORIZATION_KEY, value);
        }
        // A node waits for a credential that it may not have applied yet, and other callers must not wait with it.
        match self.api.node.store().view().credential(&auth::token_hash_of(&metadata)?) {
            Some(_) => Ok(metadata),
            None => Err(ApiError::send_alone()),
        }
    }
}

fn failed(failure: v1::Failure) -> BatchResult {
    BatchResult { failure: Some(failure), ..BatchResult::default() }
}

/// Replaces the results that do not fit in one message with failures. They are recorded, so a retry returns them.
fn limit_size(mut results: Vec<BatchResult>, max: usize) -> Vec<BatchResult> {
    let mut bytes = 0;
    for result in &mut results {
        let decision = result.decision.as_ref().map(|decision| &decision.request_id);
        if let Some(id) = decision.or(result.ruling.as_ref().map(|ruling| &ruling.request_id))
            && bytes + result.encoded_len() > max
        {
            let error = ApiError::unknown("the result did not fit in the response with the other results");
            *result = failed(error.to_failure(id));
        }
        bytes += result.encoded_len();
    }
    results
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_oversized_result_fails_alone_and_may_be_retried() {
        let results = [400, 900, 100].map(|bytes| {
            let ruling = v1::RulingResponse { receipt: vec![b' '; bytes].into(), ..Default::default() };
            BatchResult { ruling: Some(ruling), ..BatchResult::default() }
        });
        let writes = limit_size(results.into(), 1_000).into_iter().map(|result| Some(result.failure?.write()));
        assert_eq!(writes.collect::<Vec<_>>(), [None, Some(v1::Write::OutcomeUnknown), None]);
    }
}
