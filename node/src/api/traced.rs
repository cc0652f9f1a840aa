//! A call's trace: where it comes in, what its span says, and how its id gets into the entry.

use assent_kernel::command::Caller;
use assent_kernel::machine::CommandAnswer;
use assent_ledger::entry::EntryView;
use assent_proto::describe::SERVICES;
use assent_proto::v1::EvaluateRequest;
use assent_telemetry::{Span, TraceContext, Tracer, call, names};
use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;

use super::errors::CODE_KEY;
use super::in_flight::RequestKey;
use super::{Api, convert};
use crate::consensus::batcher::CommandResult;

/// Serves a request of HTTP/JSON. Which service it asks is known further in, where [`service`] serves it again.
pub async fn http_json(State(tracer): State<Tracer>, request: Request, next: Next) -> Response {
    let parent = TraceContext::of(request.headers());
    tracer.serve("HTTP/JSON", parent, begun(next.run(request))).await
}

/// Serves a call of a service.
pub async fn service(State(tracer): State<Tracer>, request: Request, next: Next) -> Response {
    let (path, parent) = (request.uri().clone(), TraceContext::of(request.headers()));
    let serving = async {
        let response = next.run(request).await;
        call::describe(|span| answered(span, path.path(), &response));
        response
    };
    if call::is_served() { serving.await } else { tracer.serve("gRPC", parent, begun(serving)).await }
}

async fn begun(work: impl Future<Output = Response>) -> Response {
    call::stage("receive");
    work.await
}

/// Names a call's span after its method, and says why the call failed, if it did.
fn answered(span: &mut Span, path: &str, response: &Response) {
    // Only names that there are: others are a caller's text.
    let mut methods = SERVICES.iter().flat_map(|service| service.methods);
    if let Some(method) = methods.find(|method| method.path == path) {
        span.rename(method.path.trim_start_matches('/'));
    }
    if let Some(code) = response.headers().get(CODE_KEY).and_then(|code| code.to_str().ok()) {
        span.fail(code);
    }
}

/// Says in the call's span what was decided, as far as everybody may know it.
pub fn decided(settled: &CommandResult) {
    let CommandAnswer::Decided { seq, decision_id, run_id, verdict, codes, .. } = &settled.answer else { return };
    call::describe(|span| {
        span.set(names::DECISION_ID, decision_id.clone());
        span.set(names::DECISION, verdict.name());
        span.set(names::REASONS, codes.iter().map(|code| code.name()).collect::<Vec<_>>().join(" "));
        span.set(names::SEQ, seq.0.cast_signed());
        if let Some(run) = run_id {
            span.set(names::RUN, run.clone());
        }
        // What was decided earlier is not in this batch.
        let Some((entry, _)) = settled.batch.entry(*seq) else { return };
        span.set(names::TENANT, entry.tenant.to_string());
        span.set(names::LEAF_HASH, entry.hash.to_string());
        if let Some(tool) = &entry.tool {
            span.set(names::GEN_AI_TOOL_NAME, tool.clone());
        }
    });
}

/// An evaluation as its caller sent it, before this node added a trace id.
pub type UntracedRequest = Box<(EvaluateRequest, Caller)>;

/// Puts the id of the call's trace into a request that names none, and gives the request as it was.
pub fn name(request: &mut EvaluateRequest, caller: &Caller) -> Option<UntracedRequest> {
    let context = call::context().filter(|_| request.trace_id.is_empty())?;
    let untraced = Box::new((request.clone(), caller.clone()));
    request.trace_id = context.trace_id();
    Some(untraced)
}

impl Api {
    /// The same evaluation in the trace in which its request id was first used. Who repeats a request may do so in another trace, and to the kernel
    /// that would be another request.
    pub(super) fn in_first_trace(&self, untraced: UntracedRequest) -> Option<(EvaluateRequest, Caller)> {
        let (request, caller) = *untraced;
        let plain = EvaluateRequest { redeem: None, token_audience: String::new(), ..request.clone() };
        let command = convert::command(plain, caller.clone(), self.node.stamp()).ok()?;
        let first = self.remembered(RequestKey::of(&command))?;
        let leaf = self.node.store().entry(first.last_seq()).ok()??;
        let trace_id = EntryView::parse(&leaf).ok()?.trace_id.unwrap_or_default().into_owned();
        Some((EvaluateRequest { trace_id, ..request }, caller))
    }
}
