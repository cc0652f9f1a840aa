//! `POST /v1/call`, and `POST /v1/answer` for an approver's question about a call.

use std::sync::Arc;

use assent_sdk::ClientError;
use assent_sdk::guard::{CallRequest, Rejection, Scope};
use assent_telemetry::call;
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use serde::Deserialize;
use serde_json::value::RawValue;

use crate::answer::{CallResult, json_response};
use crate::callers::Caller;
use crate::enforce::{Basis, Trail};
use crate::error::Failure;
use crate::gateway::Gateway;
use crate::ledger::TracedLedger;
use crate::request::{self, BadRequest};
use crate::traced;

/// A call as an agent sends it. An unknown or repeated field is an error.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "a JSON object with `tool` and `arguments`")]
struct CallBody<'a> {
    tool: String,
    #[serde(borrow)]
    arguments: Option<&'a RawValue>,
    run_id: Option<String>,
    idempotency_key: Option<String>,
    token: Option<String>,
    end_user: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "a JSON object with `approval_id` and `answer`")]
struct AnswerBody {
    approval_id: String,
    answer: String,
}

fn parse<'a, T: Deserialize<'a>>(text: &'a str) -> Result<T, BadRequest> {
    serde_json::from_str(text).map_err(|error| BadRequest::new(format!("the request cannot be read: {error}")))
}

/// Records the answer to an approver's question about one of the caller's waiting calls.
pub async fn answer(
    State(gateway): State<Arc<Gateway>>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, BadRequest> {
    let (Caller { subject, ledger }, text) = request::json(&gateway, &headers, body).await?;
    let AnswerBody { approval_id, answer } = parse(&text)?;
    match ledger.guard().answer(&gateway.scope(subject, String::new()), &approval_id, &answer).await {
        Ok(()) => Ok(json_response(StatusCode::OK, r#"{"status":"done"}"#.to_owned())),
        Err(error) if error.is_quota_exceeded() => {
            Err(BadRequest(StatusCode::TOO_MANY_REQUESTS, format!("the answer was not recorded: {error}")))
        }
        Err(error @ ClientError::Refused { .. }) => {
            Err(BadRequest::new(format!("the answer was not recorded: {error}")))
        }
        Err(error) => {
            Err(BadRequest(StatusCode::SERVICE_UNAVAILABLE, format!("the ledger did not confirm the answer: {error}")))
        }
    }
}

/// Runs a call if the ledger allows it.
pub async fn handle(
    State(gateway): State<Arc<Gateway>>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, BadRequest> {
    let (caller, text) = request::json(&gateway, &headers, body).await?;
    let body: CallBody<'_> = parse(&text)?;
    let Caller { subject, ledger } = caller.for_end_user(body.end_user).map_err(BadRequest::new)?;
    let (scope, token) = (gateway.scope(subject, body.run_id.unwrap_or_default()), body.token);
    let request = CallRequest {
        tool: body.tool,
        arguments: body.arguments.map_or("{}", RawValue::get).to_owned(),
        idempotency_key: body.idempotency_key.unwrap_or_default(),
        ..CallRequest::default()
    };
    let basis = token.map_or_else(|| Basis::Claims(Box::default()), Basis::Token);
    Ok(match detached(gateway, ledger, scope, request, basis).await {
        Ok((result, trail)) => json_response(result.status().0, result.to_json_with(&trail.remarks)),
        Err(overloaded) => *overloaded,
    })
}

/// Runs a call to its end. The error is the response of an overloaded gateway.
pub async fn detached(
    gateway: Arc<Gateway>,
    ledger: TracedLedger,
    scope: Scope,
    request: CallRequest,
    basis: Basis,
) -> Result<(CallResult, Trail), Box<Response>> {
    let slot = match gateway.capacity.call().await {
        Ok(slot) => slot,
        Err(overloaded) => return Err(Box::new(overloaded.response())),
    };
    // A separate task, so that an agent that leaves does not leave its call half done. Boxed, because each wrapper would copy the large future.
    let running = tokio::spawn(traced::carried(Box::pin(async move {
        let _slot = slot;
        let mut trail = Trail::default();
        (gateway.enforcer.call(&ledger, &scope, request, (&basis, &mut trail), &gateway.capacity.aborted).await, trail)
    })));
    let crashed = || {
        CallResult::Failed(Failure::unknown(
            "The gateway had an internal error; the ledger lists the open intents. Tell the user.",
        ))
    };
    let (answer, trail) = running.await.unwrap_or_else(|_| (crashed(), Trail::default()));
    if !matches!(answer, CallResult::Done(_) | CallResult::Rejected(Rejection::Denied(_) | Rejection::Waits { .. })) {
        call::describe(|span| span.fail(answer.status().1));
    }
    Ok((answer, trail))
}
