//! The gateway's own tools as MCP tools.

use std::collections::BTreeMap;

use assent_mcp::{Call, Id, ToolDeclaration, take_answer};
use assent_sdk::ClientError;
use assent_sdk::guard::{CallRequest, Rejection};
use axum::response::Response;
use serde_json::json;

use super::request::Request;
use crate::answer::CallResult;
use crate::call::detached;
use crate::enforce::Basis;
use crate::traced;

/// Tools whose checks share one deadline of the ledger's client. An imported API can have 2,000.
const TOOLS_PER_DEADLINE: usize = 200;

/// The declarations of the tools that the caller may use.
pub async fn listed(request: &Request) -> Result<Vec<String>, ClientError> {
    let (config, endpoint) = (&request.gateway.config, &request.gateway.endpoint);
    // Their calls carry no digest of a declaration, so the check has none either.
    let tools: Vec<_> = config.tools.keys().map(|name| (name.clone(), ToolDeclaration::by_name(name))).collect();
    let (mut hidden, declarations) = (BTreeMap::new(), endpoint.policy_file.declarations());
    for tools in tools.chunks(TOOLS_PER_DEADLINE) {
        hidden.extend(request.mediator.hidden(&tools.iter().cloned().collect()).await?);
    }
    let shown = endpoint.names.own().iter().filter(|(_, name)| !hidden.contains_key(*name));
    let listed = shown.filter_map(|(offered, name)| Some(declarations.listed(offered, name, config.tools.get(name)?)));
    Ok(listed.map(|tool| tool.to_string()).collect())
}

/// Runs a call as `/v1/call` does, which also records the call of an unknown tool as a denial.
pub async fn call(request: &Request, id: &Id, Call { tool, mut arguments }: Call) -> Response {
    let (gateway, answer) = (&request.gateway, take_answer(&mut arguments));
    let tool = gateway.endpoint.names.own().get(&tool).cloned().unwrap_or(tool);
    let (ledger, scope) = (request.caller.ledger.clone(), request.mediator.scope.clone());
    let call = CallRequest { tool, arguments, ..CallRequest::default() };
    let running = Box::pin(detached(gateway.clone(), ledger, scope, call, Basis::Claims(Box::default())));
    let (result, remarks) = match traced::serve(&gateway.tracer, request.parent, running).await {
        Ok((result, trail)) => (result, trail.remarks),
        Err(overloaded) => return *overloaded,
    };
    let text = match &result {
        CallResult::Done(output) => serde_json::from_str(output.get()).unwrap_or_else(|_| output.get().to_owned()),
        CallResult::Rejected(Rejection::Waits { approval_id, message }) if remarks.question.is_some() => {
            request.mediator.answer_question(approval_id, message, answer.as_deref()).await
        }
        CallResult::Rejected(rejection) => rejection.to_string(),
        CallResult::Failed(failure) if failure.may_have_run => format!(
            "The outcome of the call is unknown. It may have had its effect: do not repeat it, and tell the user. {}",
            result.to_json()
        ),
        CallResult::Failed(_) | CallResult::Unrecorded(_) => result.to_json(),
    };
    let content: Vec<_> =
        [text].into_iter().chain(remarks.notice).map(|text| json!({"type": "text", "text": text})).collect();
    let result = json!({"content": content, "isError": !matches!(result, CallResult::Done(_))});
    request.respond(id, "tools/call", &result.to_string())
}
