//! `POST /v1/dare/tool-request`: decides a DARE `ToolRequestEnvelope` through `Ledger.Evaluate`.

use assent_kernel::command::RequestId;
use assent_proto::{describe, v1};
use assent_requests::field::request_id;
use assent_requests::{ToolRequestEnvelope, differing_claim};
use axum::extract::Request;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use prost::Message as _;
use serde_json::{Value, json};

use super::{Gateway, JSON, LEDGER_MESSAGE_BYTES_MAX, Refused, must_be, token, written};
use crate::consensus::outcome::ApiError;

/// The route's path.
pub const PATH: &str = "/v1/dare/tool-request";
/// The header with the request id, for which DARE's envelope has no field.
const ID_HEADER: &str = "idempotency-key";

pub async fn decide(gateway: &Gateway, request: Request) -> Result<Response, Refused> {
    if request.uri().query().is_some_and(|query| !query.is_empty()) {
        let message = format!("this path takes no query; send a request id in the header `{ID_HEADER}`");
        return Err(ApiError::malformed(message).into());
    }
    let (token, request_id) = (token(request.headers())?, id(request.headers())?);
    must_be(JSON, request.headers())?;
    let caller = gateway.services.one(&describe::QUERY_WHOAMI, Vec::new(), token.as_deref()).await?;
    let caller = v1::WhoamiResponse::decode(caller).map_err(|error| ApiError::internal(error.to_string()))?;
    let (body, _room) = gateway.whole(request, LEDGER_MESSAGE_BYTES_MAX).await?;
    let text = std::str::from_utf8(&body).map_err(|_| ApiError::malformed("the body is not UTF-8"))?;
    let envelope = ToolRequestEnvelope::parse(text).map_err(|error| ApiError::malformed(error.0))?;
    // The kernel compares the subject, so that an attempt to use another one is recorded.
    if let Some(message) = differing_claim("tenant_id", &envelope.tenant, "the credential's tenant", &caller.tenant) {
        return Err(Refused::at_door(StatusCode::FORBIDDEN, "FORBIDDEN", message));
    }
    let message = v1::EvaluateRequest { request_id, ..envelope.request }.encode_to_vec();
    let answer = gateway.services.one(&describe::LEDGER_EVALUATE, message, token.as_deref()).await?;
    Ok(super::json(StatusCode::OK, written(describe::LEDGER_EVALUATE.output, &answer)?))
}

/// The caller's request id, or a new one.
pub(super) fn id(headers: &HeaderMap) -> Result<String, ApiError> {
    let mut values = headers.get_all(ID_HEADER).iter();
    let Some(value) = values.next() else {
        return Ok(RequestId::new(assent_time::now().0 / 1000, crate::support::random::bytes()).to_string());
    };
    let text = value.to_str().ok().filter(|_| values.next().is_none()).unwrap_or_default();
    let id = request_id(&text.trim_matches('"').to_ascii_lowercase());
    id.map(|id| id.to_string()).map_err(|_| ApiError::malformed(format!("`{ID_HEADER}` must be one version 7 UUID")))
}

/// The route in the OpenAPI document, from that of `Ledger.Evaluate`, whose responses it shares.
pub fn operation(evaluate: &Value) -> Value {
    let object = json!({"type": "object"});
    let name = json!({"type": ["string", "null"]});
    json!({
        "operationId": "Dare.ToolRequest",
        "summary": "Evaluates the call in a DARE ToolRequestEnvelope.",
        "description": "docs/reference/dare.md lists the fields and how each claim is treated.",
        "tags": ["Ledger"],
        "parameters": [{"name": ID_HEADER, "in": "header", "required": false, "schema": {"type": "string", "format": "uuid"},
            "description": "A UUIDv7. A retry with the same id and envelope returns the first decision; without it, every request is decided."}],
        "requestBody": {"required": true, "content": {JSON: {"schema": {
            "type": "object",
            "required": ["schema_version", "event_type", "environment", "tool", "inputs"],
            "additionalProperties": false,
            "properties": {
                "schema_version": {"const": "v1"}, "event_type": {"const": "dare.tool.request"}, "environment": {"type": "string"},
                "time": name, "run_id": name, "trace_id": name, "span_id": name, "tenant_id": name,
                "tool": {"type": "object", "required": ["name"]}, "inputs": {"type": "object", "required": ["payload"]},
                "agent": object, "bundles": object, "hashes": object, "context": object, "assent": object}}}}},
        "responses": evaluate.get("responses"),
    })
}
