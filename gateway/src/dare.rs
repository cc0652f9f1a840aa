//! `POST /v1/dare/tool-request`: runs the call in a DARE `ToolRequestEnvelope` and responds with a `ToolResponseEnvelope`.

use std::sync::Arc;
use std::time::Duration;

use assent_ledger::hash::{leaf_hash, sha256};
use assent_ledger::receipt::Receipt;
use assent_requests::{ToolRequestEnvelope, differing_claim};
use assent_sdk::Deadline;
use assent_sdk::guard::{CallRequest, Scope};
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::answer::{CallResult, json_response};
use crate::call::detached;
use crate::callers::Caller;
use crate::enforce::{Basis, Trail};
use crate::gateway::Gateway;
use crate::request::{self, BadRequest};

/// How long the ledger may take to name the gateway's tenant.
const TENANT_TIMEOUT: Duration = Duration::from_secs(10);

/// Runs an envelope's call if the ledger allows it.
pub async fn handle(
    State(gateway): State<Arc<Gateway>>,
    uri: Uri,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, BadRequest> {
    let (Caller { subject, ledger }, text) = request::json(&gateway, &headers, body).await?;
    if uri.query().is_some_and(|query| !query.is_empty()) || headers.contains_key("idempotency-key") {
        return Err(BadRequest::new(
            "this route takes no query and no `idempotency-key` header; set `tool.idempotency_key` so that a retry cannot run the tool twice",
        ));
    }
    let ToolRequestEnvelope { tenant, request: mut claims } =
        ToolRequestEnvelope::parse(&text).map_err(|error| BadRequest::new(error.0))?;
    let own = match ledger.client().whoami(Deadline::after(TENANT_TIMEOUT)).await {
        Ok(own) => own,
        Err(error) => return Ok(CallResult::Rejected(error.into()).into_response()),
    };
    let differing = differing_claim("tenant_id", &tenant, "the gateway's tenant", &own.tenant)
        .or_else(|| {
            differing_claim(
                "environment",
                &claims.environment,
                "the gateway's environment",
                &gateway.config.environment,
            )
        })
        .or_else(|| differing_claim("agent.identity.subject", &claims.subject, "the caller's subject", &subject));
    if let Some(message) = differing {
        return Err(BadRequest(StatusCode::FORBIDDEN, message));
    }
    let context = claims.context.get_or_insert_default();
    // A policy may allow a call because of a label, and an agent behind a gateway must not choose that.
    context.source_labels.clear();
    let request = CallRequest {
        idempotency_key: context.tool_idempotency_key.clone(),
        tool: claims.tool.clone(),
        arguments: String::from_utf8_lossy(&claims.inputs).into_owned(),
        ..CallRequest::default()
    };
    let span_id = context.span_id.clone();
    let scope = Scope { agent: claims.agent.clone(), ..gateway.scope(subject, claims.run_id.clone()) };
    Ok(match detached(gateway, ledger, scope, request, Basis::Claims(Box::new(claims))).await {
        Ok((result, trail)) => match response(&result, &trail, &span_id) {
            Some(envelope) => json_response(result.status().0, envelope),
            None => result.into_response(),
        },
        Err(overloaded) => *overloaded,
    })
}

/// An envelope whose output keeps its exact text.
#[derive(Serialize)]
struct ResponseEnvelope<'a> {
    #[serde(flatten)]
    rest: Value,
    outputs: Outputs<'a>,
}

#[derive(Serialize)]
struct Outputs<'a> {
    content_type: &'a str,
    payload_redacted: &'a RawValue,
    encoding: &'a str,
    snapshot_uri: Option<String>,
}

/// The entry in a receipt, and its hash.
fn entry(receipt: &[u8]) -> Option<(Value, String)> {
    let leaf = Receipt::parse(receipt).ok()?.leaf;
    Some((serde_json::from_str(&leaf).ok()?, format!("sha256:{}", leaf_hash(leaf.as_bytes()))))
}

/// The envelope, from the entries that the call left; `None` if it was not decided.
fn response(result: &CallResult, trail: &Trail, span_id: &str) -> Option<String> {
    let (decision, decision_hash) = entry(&trail.decision.as_ref()?.receipt)?;
    let (last, last_hash) =
        trail.outcome.as_ref().and_then(|ruling| entry(&ruling.receipt)).unwrap_or((decision.clone(), decision_hash));
    let (decided, ended) = (|path| decision.pointer(path), |path| last.pointer(path));
    let list = |path| ended(path).and_then(Value::as_array).into_iter().flatten();
    let payload = |role: &str| list("/payloads").find(|payload| payload.get("role").is_some_and(|name| name == role));
    let explanation = RawValue::from_string(result.to_json_with(&trail.remarks)).ok()?;
    let (status, output) = match result {
        CallResult::Done(output) => ("success", output),
        CallResult::Failed(failure) if !failure.may_have_run => ("failure", &explanation),
        CallResult::Rejected(_) => ("failure", &explanation),
        CallResult::Failed(_) | CallResult::Unrecorded(_) => ("unknown", &explanation),
    };
    // The hash of an unredacted output would let the agent test guesses at what was removed.
    let is_verbatim = status == "success" && payload("output_redacted").is_none();
    let recorded = assent_ledger::payload::digest_of_long(output.get().as_bytes());
    let hash =
        is_verbatim.then(|| format!("sha256:{}", sha256(&[recorded.as_deref().unwrap_or(output.get()).as_bytes()])));
    let (origin, tenant) = (decided("/origin")?.as_str()?, decided("/tenant")?.as_str()?);
    let commitment = payload("output").and_then(|payload| payload.get("commitment")?.as_str());
    let duration = ended("/body/duration_ms").and_then(|value| value.as_str()?.parse::<u64>().ok());
    let obligations: Vec<&Value> = list("/body/fulfilled").filter_map(|item| item.get("type")).collect();
    let mut rest = json!({
        "schema_version": "v1", "event_type": "dare.tool.response", "time": ended("/time"), "run_id": decided("/run_id"),
        "trace_id": decided("/trace_id"), "span_id": Some(span_id).filter(|id| !id.is_empty()), "tenant_id": tenant,
        "environment": decided("/body/environment"),
        "tool": {"name": ended("/body/tool"), "status": status, "duration_ms": duration},
        "hashes": {"response_hash": hash},
        "policy": {
            "decision_id": decided("/event_id"), "decision": decided("/body/verdict"), "obligations": obligations,
            "policy_bundle_hash": decided("/body/bundle").and_then(Value::as_str).map(|hash| format!("sha256:{hash}")),
        },
        "evidence": {"ledger_event_id": ended("/event_id"), "replay_trace_step_id": decided("/event_id")},
        "assent": {"origin": origin, "seq": ended("/seq"), "entry_hash": last_hash, "erased": [], "missing": []},
    });
    if let Some(notice) = &trail.remarks.notice {
        rest.get_mut("assent")?.as_object_mut()?.insert("notice".to_owned(), json!(notice));
    }
    let snapshot_uri = commitment.map(|commitment| format!("assent://{origin}/{tenant}/payloads/{commitment}"));
    let outputs =
        Outputs { content_type: "application/json", payload_redacted: output, encoding: "json", snapshot_uri };
    serde_json::to_string(&ResponseEnvelope { rest, outputs }).ok()
}
