//! A call's trace, from the agent through the gateway to the ledger's nodes and to what the gateway runs.

use std::future::Future;

use assent_mcp as mcp;
use assent_sdk::v1;
use assent_telemetry::{TraceContext, Tracer, call, names};
use axum::extract::{Request, State};
use axum::http::HeaderMap;
use axum::middleware::Next;
use axum::response::Response;

/// Serves a request at one of the doors.
pub async fn door(State(tracer): State<Tracer>, request: Request, next: Next) -> Response {
    let parent = TraceContext::of(request.headers());
    serve(&tracer, parent, next.run(request)).await
}

/// Serves what somebody asks of the gateway.
pub async fn serve<T>(tracer: &Tracer, parent: Option<TraceContext>, work: impl Future<Output = T>) -> T {
    tracer.serve("call", parent, onward(work)).await
}

/// The rest of a call, in another task.
pub fn carried<T>(work: impl Future<Output = T>) -> impl Future<Output = T> {
    call::carried(onward(work))
}

/// Has the nodes go on with the call's trace.
async fn onward<T>(work: impl Future<Output = T>) -> T {
    let parent = call::context().map(|context| context.to_string());
    assent_sdk::traced(parent.as_deref(), work).await
}

/// The place in a trace that a message of the Model Context Protocol names, or else its request.
pub fn of_message(headers: &HeaderMap, body: &[u8]) -> Option<TraceContext> {
    let text = core::str::from_utf8(body).ok().filter(|text| text.contains(assent_telemetry::TRACEPARENT));
    let named = text.and_then(mcp::traceparent).and_then(|parent| TraceContext::parse(&parent));
    named.or_else(|| TraceContext::of(headers))
}

/// Says what the ledger has decided, as far as everybody may know it.
pub fn decided(tool: &str, response: &v1::EvaluateResponse) {
    call::describe(|span| {
        span.rename(&format!("{} {tool}", names::EXECUTE_TOOL));
        span.set(names::GEN_AI_OPERATION_NAME, names::EXECUTE_TOOL);
        span.set(names::GEN_AI_TOOL_NAME, tool.to_owned());
        span.set(names::DECISION_ID, response.decision_id.clone());
        span.set(names::SEQ, response.seq.cast_signed());
    });
}

/// Says that a call was one of the Model Context Protocol.
pub fn was_mcp(method: &'static str, tool: &str) {
    call::describe(|span| {
        span.rename(&format!("{method} {tool}"));
        span.set(names::MCP_METHOD_NAME, method);
    });
}
