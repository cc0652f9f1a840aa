//! `POST /v1/call`.

use std::sync::Arc;

use assent_sdk::guard::{CallRequest, Rejection, Scope};
use assent_telemetry::call;
use axum::body::Body;
use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::{IntoResponse, Response};
use serde::Deserialize;
use serde_json::value::RawValue;

use crate::answer::CallResult;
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
}

/// Runs a call if the ledger allows it.
pub async fn handle(
    State(gateway): State<Arc<Gateway>>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, BadRequest> {
    let (Caller { subject, ledger }, text) = request::json(&gateway, &headers, body).await?;
    let body: CallBody<'_> =
        serde_json::from_str(&text).map_err(|error| BadRequest::new(format!("the request cannot be read: {error}")))?;
    let (scope, token) = (gateway.scope(subject, body.run_id.unwrap_or_default()), body.token);
    let request = CallRequest {
        tool: body.tool,
        arguments: body.arguments.map_or("{}", RawValue::get).to_owned(),
        idempotency_key: body.idempotency_key.unwrap_or_default(),
        ..CallRequest::default()
    };
    let basis = token.map_or_else(|| Basis::Claims(Box::default()), Basis::Token);
    Ok(detached(gateway, ledger, scope, request, basis)
        .await
        .map_or_else(|overloaded| *overloaded, |(result, _)| result.into_response()))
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
