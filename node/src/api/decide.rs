//! Single, batched and streamed evaluations, decided on this node or forwarded to the leader.

use assent_kernel::command::{Caller, Command, CommandBody, Conversation};
use assent_kernel::machine::CommandAnswer;
use assent_kernel::refusal::Refusal;
use assent_kernel::rules;
use assent_proto::describe::LEDGER_EVALUATE_MANY;
use assent_proto::v1;
use assent_proto::v1::evaluate_result::Result as Outcome;
use assent_proto::v1::{EvaluateManyRequest, EvaluateManyResponse, EvaluateRequest, EvaluateResponse, EvaluateResult};
use assent_requests::RedeemEvaluated;
use assent_telemetry::call;
use futures::{Stream, StreamExt};
use prost::Message;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::sync::oneshot;
use tonic::Status;
use tonic::metadata::MetadataMap;

use super::errors::CallError;
use super::limits::RESULTS_BYTES_MAX;
use super::route::Route;
use super::settle::QueuedCommand;
use super::{Api, auth, convert, errors, forward, traced};
use crate::consensus::outcome::ApiError;

/// Limit on concurrent evaluations per stream; further requests are held back by flow control.
const STREAM_IN_FLIGHT_MAX: usize = 256;

/// What the span of a decision in a stream is called.
const STREAMED: &str = "assent.v1.Ledger/EvaluateStream";

/// A queued evaluation, with the redemption and token that its caller also requested.
struct PendingEvaluation {
    evaluation: QueuedCommand,
    redemption: Option<(v1::Redemption, QueuedCommand)>,
    /// The audience of the requested token; empty if none was requested.
    token_audience: String,
    /// The request without the trace id that this node added.
    untraced: Option<traced::UntracedRequest>,
}

impl Api {
    /// Decides one action.
    pub(super) async fn evaluate(
        &self,
        metadata: &MetadataMap,
        request: EvaluateRequest,
    ) -> Result<EvaluateResponse, CallError> {
        match self.route().await? {
            Route::Here => {
                let caller = self.caller(metadata).await?;
                let queued = self.queue_evaluation(request, caller)?;
                Ok(self.await_with_trace_retry(queued).await?)
            }
            Route::Leader(address) => {
                auth::token_hash_of(metadata)?;
                let mut client = self.forwarder.ledger(&address)?;
                let request = forward::onward(request, metadata)?;
                Ok(self.forwarder.answer(client.evaluate(request)).await?.into_inner())
            }
        }
    }

    /// Decides several actions; they are queued together, in their order, so that they share one Raft entry or few.
    pub(super) async fn evaluate_many(
        &self,
        metadata: &MetadataMap,
        request: EvaluateManyRequest,
    ) -> Result<EvaluateManyResponse, CallError> {
        let route = self.route().await?;
        check_count(request.requests.len(), self.node.config().limits.many_requests_max)?;
        let caller = match route {
            Route::Here => self.caller(metadata).await?,
            Route::Leader(address) => {
                auth::token_hash_of(metadata)?;
                let mut client = self.forwarder.ledger(&address)?;
                let request = forward::onward(request, metadata)?;
                return Ok(self.forwarder.answer(client.evaluate_many(request)).await?.into_inner());
            }
        };
        self.turns.wait(&caller.tenant).await;
        let mut queued = Vec::with_capacity(request.requests.len());
        for one in request.requests {
            let id = one.request_id.clone();
            queued.push((id, self.queue_evaluation(one, caller.clone())));
            // A long list must not keep the runtime from other tenants' calls.
            tokio::task::coop::consume_budget().await;
        }
        let mut results = Vec::with_capacity(queued.len());
        for (id, queued) in queued {
            let decided = match queued {
                Ok(queued) => self.await_with_trace_retry(queued).await,
                Err(error) => Err(error),
            };
            results.push(self.result((metadata, LEDGER_EVALUATE_MANY.path), &id, decided.map_err(CallError::from)));
        }
        Ok(EvaluateManyResponse { results: limit_response_size(results, RESULTS_BYTES_MAX) })
    }

    /// Decides actions as they come, answers in their order, and ends with the caller's stream. When this node stops or the credential is
    /// revoked, the requests already read are answered and the stream ends with an error.
    pub(super) fn evaluate_stream(
        self: &Arc<Self>,
        metadata: MetadataMap,
        requests: impl Stream<Item = Result<EvaluateRequest, Status>> + Send + 'static,
    ) -> impl Stream<Item = Result<EvaluateResult, Status>> + Send + 'static {
        let (metadata, trace) = (Arc::new(metadata), call::context());
        let (api, token) = (self.clone(), auth::token_hash_of(&metadata).ok());
        let (report, reported) = oneshot::channel();
        let interrupted = async move {
            let error = tokio::select! {
                () = api.node.stopped() => ApiError::stopping(),
                error = api.revocation(token) => error,
            };
            let _ = report.send(error);
        };
        // When the caller ends its stream first, `interrupted` is dropped and nothing is reported.
        let failure = futures::stream::once(reported).filter_map(|error| async { Some(Err(error.ok()?.into())) });
        let api = self.clone();
        requests
            .take_until(Box::pin(interrupted))
            .map(move |request| {
                let (api, metadata) = (api.clone(), metadata.clone());
                async move {
                    let request = request?;
                    let id = request.request_id.clone();
                    // The call that opened the stream is over.
                    let tracer = api.node.traces().tracer();
                    let decided = tracer.serve(STREAMED, trace, api.evaluate(&metadata, request)).await;
                    Ok(api.result((&metadata, STREAMED), &id, decided))
                }
            })
            .buffered(STREAM_IN_FLIGHT_MAX)
            .chain(failure)
    }

    /// Adds this node's trace id to an evaluation that has none, and queues it.
    fn queue_evaluation(&self, mut request: EvaluateRequest, caller: Caller) -> Result<PendingEvaluation, ApiError> {
        let untraced = traced::name(&mut request, &caller);
        Ok(PendingEvaluation { untraced, ..self.enqueue(request, caller)? })
    }

    /// Queues an evaluation, directly followed by its redemption if one is requested: both are committed, or neither.
    fn enqueue(&self, mut request: EvaluateRequest, caller: Caller) -> Result<PendingEvaluation, ApiError> {
        let token_audience = request.token_audience.clone();
        let Some(redeem) = request.redeem.take() else {
            let evaluation = self.queue(&self.evaluation(request, caller)?)?;
            return Ok(PendingEvaluation { evaluation, redemption: None, token_audience, untraced: None });
        };
        let (evaluated, subject) = (request.request_id.clone(), request.subject.clone());
        let command = RedeemEvaluated { evaluated, subject, redeem: redeem.clone() };
        let redemption = convert::command(command, caller.clone(), self.node.stamp())?;
        rules::admits(self.node.store().view().as_ref(), &redemption.body).map_err(|e| errors::refused(&e))?;
        let evaluation = self.evaluation(request, caller)?;
        let [evaluation, redemption] = self.queue_both(&evaluation, &redemption)?;
        Ok(PendingEvaluation { evaluation, redemption: Some((redeem, redemption)), token_audience, untraced: None })
    }

    /// The command of an evaluation, if the kernel version in force accepts it.
    pub(super) fn evaluation(&self, request: EvaluateRequest, caller: Caller) -> Result<Command, ApiError> {
        let mut command = convert::command(request, caller, self.node.stamp())?;
        let CommandBody::Evaluate(call) = &mut command.body else { return Ok(command) };
        // Other calls do not depend on the version, and need no view of the store.
        if call.context.conversation != Conversation::default() || call.context.path_roots().next().is_some() {
            let (view, conversation) = (self.node.store().view(), &mut call.context.conversation);
            conversation.local_node = conversation.new_process && self.node.is_local.load(Ordering::Relaxed);
            if rules::version_in_force(view.as_ref()) < Conversation::SINCE {
                conversation.clear_hints();
            }
            rules::admits(view.as_ref(), &command.body).map_err(|e| errors::refused(&e))?;
        }
        Ok(command)
    }

    /// Waits for the response. A retry in a new trace looks like a reused request id, so it is resubmitted with the first attempt's trace id.
    async fn await_with_trace_retry(&self, mut pending: PendingEvaluation) -> Result<EvaluateResponse, ApiError> {
        let untraced = pending.untraced.take();
        match (self.await_response(pending).await, untraced) {
            (Err(error), Some(untraced)) if error.code == Refusal::RequestIdReused.name() => {
                let (request, caller) = self.in_first_trace(untraced).ok_or(error)?;
                self.await_response(self.enqueue(request, caller)?).await
            }
            (response, _) => response,
        }
    }

    /// Waits for the evaluation and its redemption, and builds the response.
    async fn await_response(&self, pending: PendingEvaluation) -> Result<EvaluateResponse, ApiError> {
        let (id, settled) = self.settled(pending.evaluation).await?;
        let mut response = self.decision(id, &settled)?;
        response.question = self.question_for(&response).unwrap_or_default();
        let mut redeemed_by = None;
        if let Some((redeem, queued)) = pending.redemption {
            // The decision is already recorded, regardless of the outcome of the redemption.
            let settled = self.settled(queued).await.map_err(errors::after_commit)?.1;
            if !matches!(settled.answer, CommandAnswer::Refused(Refusal::NothingAllowed)) {
                let ruling = self.ruling(&redeem.request_id, &settled).map_err(errors::after_commit)?;
                redeemed_by = (ruling.verdict() == v1::Verdict::Allow).then_some(redeem.audience);
                response.redemption = Some(ruling);
            }
        }
        if !pending.token_audience.is_empty() {
            let token = self.token(&response, &pending.token_audience, redeemed_by.as_deref());
            response.token = token.map_err(errors::after_commit)?.unwrap_or_default();
        }
        Ok(response)
    }

    /// One answer among several.
    fn result(
        &self,
        (metadata, method): (&MetadataMap, &str),
        request_id: &str,
        decided: Result<EvaluateResponse, CallError>,
    ) -> EvaluateResult {
        let result = match decided {
            Ok(decision) => Outcome::Decision(decision),
            Err(error) => {
                let failure = error.to_failure(request_id);
                self.count_refused_part(super::refused::authorization(metadata), method, &self.failed(error));
                Outcome::Failure(failure)
            }
        };
        EvaluateResult { result: Some(result) }
    }
}

/// Replaces the decisions that do not fit in one message with failures. They are recorded, so a retry returns them.
fn limit_response_size(mut results: Vec<EvaluateResult>, max: usize) -> Vec<EvaluateResult> {
    let mut bytes = 0;
    for result in &mut results {
        let length = result.encoded_len();
        if let Some(Outcome::Decision(decision)) = &result.result
            && bytes + length > max
        {
            let error = ApiError::unknown("the decision did not fit in the response with the other results");
            result.result = Some(Outcome::Failure(error.to_failure(&decision.request_id)));
        }
        bytes += result.encoded_len();
    }
    results
}

fn check_count(count: usize, max: usize) -> Result<(), ApiError> {
    if count == 0 || count > max {
        return Err(convert::wrong(
            "requests",
            format_args!("has {count} items"),
            format_args!("a list of 1 to {max}"),
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_proto::v1::Write;

    #[test]
    fn answers_that_do_not_fit_into_one_message_are_asked_for_again() {
        let decided = |id: &str, bytes: usize| {
            let receipt = vec![b' '; bytes].into();
            let decision = EvaluateResponse { request_id: id.to_owned(), receipt, ..EvaluateResponse::default() };
            EvaluateResult { result: Some(Outcome::Decision(decision)) }
        };
        let results = vec![decided("a", 400), decided("b", 900), decided("c", 100)];
        let fit = limit_response_size(results, 1_000);
        let is_failure = |result: &EvaluateResult| match &result.result {
            Some(Outcome::Failure(failure)) => {
                assert_eq!((failure.request_id.as_str(), failure.write()), ("b", Write::OutcomeUnknown));
                true
            }
            _ => false,
        };
        assert_eq!(fit.iter().map(is_failure).collect::<Vec<_>>(), [false, true, false]);
    }

    #[test]
    fn an_empty_list_and_one_too_long_are_malformed() {
        for count in [0, 5] {
            let error = check_count(count, 4).unwrap_err();
            assert_eq!(error.code, "MALFORMED");
            assert!(error.message.starts_with("requests has"), "{error}");
        }
        assert!(check_count(1, 4).is_ok() && check_count(4, 4).is_ok());
    }
}
