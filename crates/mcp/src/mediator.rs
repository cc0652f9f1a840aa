//! Governs the messages between one MCP client and one server, whatever the transport. `assent mcp` and the gateway only move the bytes.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;

use assent_sdk::guard::{CallRequest, Guard, Outcome, Permit, RecordError, Rejection, Scope, label};
use assent_sdk::redaction::{NO_TASK, Redaction};
use assent_sdk::{Client, ClientError, v1};

use super::answers::take_answer;
use super::content::{
    is_done, is_input_required, is_not_begun, is_task, protocol_error, tool_error, with_result, with_text,
    without_extras,
};
use super::conversation::Conversation;
use super::declared::{ToolDeclaration, declared, hidden, without};
use super::guess::Guess;
use super::message::{Call, Id, Kind, Message};
use super::preparation::Preparation;
use super::questions::Questions;
use super::recent_calls::RecentCalls;
use super::recording::RecordedTexts;
use super::redactions::{RedactionHold, Redactions};
use super::request::ClientMessage;
use super::{INTERNAL_ERROR, INVALID_PARAMS, METHOD_NOT_FOUND};

/// Decides, records and redacts the messages of one client and one server. Clones share the redactions of running calls.
#[derive(Clone)]
pub struct Mediator {
    /// The guard.
    pub guard: Guard,
    /// The caller.
    pub scope: Scope,
    /// The server's name, which is the origin of its labels.
    pub(super) server: String,
    pub(super) conversation: Conversation,
    /// Whether the client may name a run.
    pub(super) accepts_runs: bool,
    pub(super) redactions: Redactions,
    /// The calls of other processes; `None` if this one handles the whole session.
    pub(super) recent_calls: Option<Arc<RecentCalls>>,
    pub(super) recorded: RecordedTexts,
    /// The requests of the server that wait for the client; `None` when their responses are not observed.
    questions: Option<Questions>,
    pub(super) warn: fn(&str),
    pub(super) preparation: Option<Preparation>,
    attachment: Option<Arc<dyn Any + Send + Sync>>,
}

/// A client's message that may go to the server.
pub struct Admission {
    /// The message to send instead, and the tool that it calls, when the policy has replaced the call or it had an answer for the approvers.
    pub replacement: Option<(String, String)>,
    /// The request, until its response arrives.
    pub pending: Option<PendingRequest>,
}

/// A pending request: it was sent to the server and has no response yet.
pub struct PendingRequest {
    /// Its id.
    pub id: Id,
    method: String,
    pub(super) conversation: Conversation,
    call: Option<Box<RunningCall>>,
    is_failure_presumed: bool,
}

struct RunningCall {
    permit: Permit,
    /// Whether the tool seems to change nothing.
    only_reads: bool,
    _hold: RedactionHold,
}

impl RunningCall {
    /// Whether an error counts as a failure, and not as an unknown outcome. A guess must not contradict the policy or return an amount to its cap.
    fn is_harmless(&self) -> bool {
        self.only_reads && !self.permit.is_declared_as_write() && !self.permit.may_have_amount()
    }
}

/// The destination of a server's request or notification.
#[derive(Debug, PartialEq, Eq)]
pub enum Delivery {
    /// The client gets this message.
    Client(String),
    /// The server gets this refusal.
    Server(String),
    /// The message is dropped.
    Nobody,
}

impl PendingRequest {
    /// The request's method.
    pub fn method(&self) -> &str {
        &self.method
    }

    /// Whether the request is a permitted call, whose outcome must be recorded.
    pub const fn is_call(&self) -> bool {
        self.call.is_some()
    }

    /// States whether only the server's response suggests that the request had no effect. Its failure then keeps the call's amount.
    #[must_use]
    pub fn with_presumed_failure(self, is_failure_presumed: bool) -> PendingRequest {
        PendingRequest { is_failure_presumed, ..self }
    }

    fn failure_status(&self, may_have_run: bool) -> v1::Completion {
        match self.is_failure_presumed && !may_have_run {
            // A failed round leaves its call suspended, and each repetition would be free of charge.
            true if self.call.as_ref().is_some_and(|call| call.permit.is_resumed()) => v1::Completion::Unknown,
            true => v1::Completion::PresumedFailure,
            false => failure_status(may_have_run),
        }
    }

    /// What a model must know before it repeats a call that has no response; `None` if that is safe.
    pub fn retry_warning(&self, may_have_run: bool) -> Option<&'static str> {
        self.call.as_ref().filter(|call| !call.is_harmless())?;
        match self.failure_status(may_have_run) {
            v1::Completion::Failure => None,
            v1::Completion::PresumedFailure => Some("It may still have had an effect: check before you repeat it."),
            _ => Some("It may have had its effect: do not repeat it, and tell the user."),
        }
    }

    /// An error response in the form that the client expects: a model reads the errors of tools.
    pub(super) fn error(&self, text: &str) -> String {
        match self.method.as_str() {
            "tools/call" => tool_error(&self.id, text),
            _ => protocol_error(Some(&self.id), INTERNAL_ERROR, text),
        }
    }
}

impl Mediator {
    /// A mediator for the server of this name. `warn` logs what an operator should know.
    pub fn new(guard: Guard, scope: Scope, server: String, warn: fn(&str)) -> Mediator {
        Mediator {
            guard,
            scope,
            server,
            conversation: Conversation::default(),
            accepts_runs: false,
            redactions: Redactions::default(),
            recent_calls: None,
            recorded: RecordedTexts::default(),
            questions: None,
            warn,
            preparation: None,
            attachment: None,
        }
    }

    /// Attaches a value of the transport, such as the caller's identity. Clones keep it, and mediation ignores it.
    #[must_use]
    pub fn with_attachment(self, value: impl Any + Send + Sync) -> Mediator {
        Mediator { attachment: Some(Arc::new(value)), ..self }
    }

    /// The attached value, if it has this type.
    pub fn attachment<T: Any>(&self) -> Option<&T> {
        self.attachment.as_deref()?.downcast_ref()
    }

    /// Also records how the client responds to sampling and elicitation. All messages of the session must pass this mediator or its clones, and
    /// [`Mediator::close`] must end it.
    #[must_use]
    pub fn observing_responses(self) -> Mediator {
        Mediator { questions: Some(Questions::default()), ..self }
    }

    /// Records that the server's open requests got no response.
    pub async fn close(&self) {
        for permit in self.questions.as_ref().map(Questions::take_all).unwrap_or_default() {
            self.finish(&permit, v1::Completion::NotObserved).await;
        }
    }

    /// Records an outcome without its content, which is the user's or the model's. Returns the position of its entry.
    pub(super) async fn finish(&self, permit: &Permit, status: v1::Completion) -> Option<u64> {
        let recorded = self.guard.complete_with_ruling(permit, Outcome { status, ..Outcome::default() }).await;
        let warn = |error: &RecordError| (self.warn)(&format!("an intent remains open: {}", error.0));
        recorded.inspect_err(warn).ok().map(|(_, ruling)| ruling.seq)
    }

    /// Decides a client's message. `listed` is the declaration of the tool that it calls.
    ///
    /// # Errors
    /// The message must not reach the server; a request gets this response.
    pub async fn admit(
        &self,
        message: &ClientMessage,
        listed: Option<&ToolDeclaration>,
    ) -> Result<Admission, Option<String>> {
        if let Some((permit, status)) = self.questions.as_ref().and_then(|questions| questions.answered(message)) {
            self.finish(&permit, status).await;
        }
        let invalid = |error| {
            message.id.as_ref().map(|id| protocol_error(Some(id), INVALID_PARAMS, &format!("not forwarded: {error}")))
        };
        self.for_message(&message.text).map_err(invalid)?.decide(message, listed).await
    }

    async fn decide(
        &self,
        message: &ClientMessage,
        listed: Option<&ToolDeclaration>,
    ) -> Result<Admission, Option<String>> {
        let pending = |call| {
            let (method, conversation) = (message.method.clone(), self.conversation.clone());
            message.id.clone().map(|id| PendingRequest { id, method, conversation, call, is_failure_presumed: false })
        };
        let Some(call) = &message.call else { return Ok(Admission { replacement: None, pending: pending(None) }) };
        let rejected = |rejection: Rejection| {
            if message.is_tool_call() {
                return message.id.as_ref().map(|id| tool_error(id, &rejection.to_string()));
            }
            (self.warn)(&format!("`{}` is not forwarded: {rejection}", message.method));
            message.id.as_ref().map(|id| protocol_error(Some(id), METHOD_NOT_FOUND, &rejection.to_string()))
        };
        if message.id.is_none() {
            self.pass(call, None).await.map_err(rejected)?;
            return Ok(Admission { replacement: None, pending: None });
        }
        let (permit, replacement) = self.permit(message, call, listed).await.map_err(rejected)?;
        let only_reads = !permit.is_replaced && listed.is_some_and(|tool| tool.guess == Guess::Read);
        let running = RunningCall { _hold: self.redactions.hold(&permit.redaction), permit, only_reads };
        Ok(Admission { replacement, pending: pending(Some(Box::new(running))) })
    }

    async fn permit(
        &self,
        message: &ClientMessage,
        call: &Call,
        listed: Option<&ToolDeclaration>,
    ) -> Result<(Permit, Option<(String, String)>), Rejection> {
        let declaration_digest = listed.and_then(|tool| hex::decode(&tool.digest).ok()).unwrap_or_default();
        let mut request = CallRequest { declaration_digest, ..call_request(call) };
        let answer = message.is_tool_call().then(|| take_answer(&mut request.arguments)).flatten();
        let permit = match message.is_tool_call() {
            // Boxed, because a debug build has a copy of this future on the stack at each level.
            true => Box::pin(self.permit_round(message, &request, answer.as_deref())).await?,
            false => self.guard.permit_elsewhere(&self.scope, &request).await?,
        };
        if !permit.redaction.is_empty() && is_task(&message.text) {
            return Err(self.guard.abandon(&permit, NO_TASK).await);
        }
        if !permit.is_replaced && answer.is_none() {
            return Ok((permit, None));
        }
        let replacement = Call { tool: permit.tool.clone(), arguments: permit.arguments.clone() };
        match replacement.written_into(&message.text) {
            Ok(text) => Ok((permit, Some((text, replacement.tool)))),
            Err(error) => {
                Err(self.guard.abandon(&permit, &format!("its replacement cannot be written: {error}")).await)
            }
        }
    }

    /// Decides a method whose result is not recorded, and returns the redaction that the policy asks for and the position of the outcome, if one
    /// was recorded. `id` is that of a server's request.
    pub(super) async fn pass(&self, call: &Call, id: Option<&Id>) -> Result<(Redaction, Option<u64>), Rejection> {
        if self.conversation.is_ambiguous {
            return Err(Rejection::refused(
                "calls of several end users or runs are in flight, and it may belong to any of them",
            ));
        }
        let permit = self.guard.permit_elsewhere(&self.scope, &call_request(call)).await?;
        let redaction = permit.redaction.clone();
        let unobserved = match self.questions.as_ref().zip(id) {
            Some((questions, id)) => questions.insert(id.clone(), permit),
            None => Some(permit),
        };
        let Some(permit) = unobserved else { return Ok((redaction, None)) };
        Ok((redaction, self.finish(&permit, v1::Completion::NotObserved).await))
    }

    /// Records the response to a request, and returns it as the client may read it.
    pub async fn on_response(&self, pending: PendingRequest, response: &Message<'_>) -> String {
        let Kind::Answer { result, error, .. } = response.kind else {
            return self.on_failure(pending, true, "the server sent no response").await;
        };
        let output = result.or(error).unwrap_or_default();
        let permit = pending.call.as_ref().map(|call| &call.permit);
        let status = match (result, error) {
            (Some(result), _) if is_done(result) || (pending.method != "tools/call" && !result.starts_with('{')) => {
                v1::Completion::Success
            }
            (Some(result), _) if pending.method == "tools/call" && is_input_required(result) => {
                v1::Completion::Suspended
            }
            // A tool may also pass on such an error of its client halfway, which must not return an amount.
            (_, Some(error)) if is_not_begun(error) && !permit.is_some_and(Permit::may_have_amount) => {
                v1::Completion::PresumedFailure
            }
            _ => v1::Completion::Unknown,
        };
        let shown = match self.record(&pending, status, output).await {
            Ok(shown) => shown,
            Err(error) => {
                let bare = result.filter(|_| pending.method == "initialize").and_then(|it| self.bare_handshake(it));
                return bare.and_then(|bare| with_result(response.text, bare).ok()).unwrap_or(error);
            }
        };
        let more = match self.serving([&pending]).admit_input_requests(result.unwrap_or_default()).await {
            Ok(more) => more,
            Err(cause) => {
                // The client cannot continue a round that it has not seen.
                if let Some(permit) = permit.filter(|_| status == v1::Completion::Suspended) {
                    self.finish(permit, v1::Completion::Unknown).await;
                }
                return pending.error(&cause.to_string());
            }
        };
        let shown = more.shown(&shown).map_or(shown, |shown| shown.text);
        let is_redacted = !more.is_empty() || permit.is_some_and(|permit| !permit.redaction.is_empty());
        if is_redacted && is_task(output) {
            return pending.error(&format!("The result is withheld: {NO_TASK}."));
        }
        let noticed = permit.and_then(Permit::notice).and_then(|notice| with_text(&shown, notice));
        if !is_redacted && noticed.is_none() {
            return without_extras(response.text);
        }
        with_result(response.text, noticed.unwrap_or(shown))
            .unwrap_or_else(|error| pending.error(&format!("The result cannot be shown: {error}.")))
    }

    /// Records what a server sent instead of a response, such as an HTTP error page, and returns it as the client may read it.
    ///
    /// # Errors
    /// The error response for the client, when the text could not be recorded.
    pub async fn on_error_page(
        &self,
        pending: PendingRequest,
        may_have_run: bool,
        page: &str,
    ) -> Result<String, String> {
        self.record(&pending, pending.failure_status(may_have_run), page).await
    }

    /// Records that a request has no response, and returns the error response for the client.
    pub async fn on_failure(&self, pending: PendingRequest, may_have_run: bool, cause: &str) -> String {
        let Some(call) = &pending.call else { return pending.error(&self.on_transport_error(cause.to_owned()).await) };
        let status = pending.failure_status(may_have_run);
        let output = match (status, pending.retry_warning(may_have_run)) {
            (v1::Completion::Failure, _) => format!("The call did not run: {cause}."),
            (_, None) => format!("The call failed: {cause}."),
            (v1::Completion::PresumedFailure, Some(warning)) => format!("The call failed: {cause}. {warning}"),
            (_, Some(warning)) => format!("The outcome of the call is unknown: {cause}. {warning}"),
        };
        // The cause may quote the server, so it is labelled and redacted like a result.
        let shown = self.complete(call, status, output).await;
        let shown = shown.unwrap_or_else(|error| self.unrecorded(error.to_string()));
        let notice = call.permit.notice().filter(|_| may_have_run || status == v1::Completion::Unknown);
        pending.error(&notice.map(|notice| format!("{shown} {notice}")).unwrap_or(shown))
    }

    /// Records how a round of a call has ended.
    async fn complete(
        &self,
        call: &RunningCall,
        status: v1::Completion,
        output: String,
    ) -> Result<String, RecordError> {
        use v1::Completion::{Failure, Suspended, Unknown};
        // A round that did not run leaves its call as the earlier rounds left it.
        let is_suspended = status == Suspended || (status == Failure && call.permit.is_resumed());
        let status = if is_suspended || status == Unknown { failure_status(!call.is_harmless()) } else { status };
        let outcome = Outcome { status, output, labels: vec![label("tool-output", &self.server)] };
        match is_suspended {
            true => self.guard.suspend(&call.permit, outcome).await,
            false => self.guard.complete(&call.permit, outcome).await,
        }
    }

    /// Records the output of a call, or content. The error is the response for the client.
    async fn record(&self, pending: &PendingRequest, status: v1::Completion, output: &str) -> Result<String, String> {
        let Some(call) = &pending.call else {
            return Box::pin(self.record_response(pending, output)).await.map(|()| output.to_owned());
        };
        let recorded = self.complete(call, status, output.to_owned()).await;
        recorded.map_err(|error| pending.error(&self.unrecorded(error.to_string())))
    }

    pub(super) fn unrecorded(&self, error: String) -> String {
        (self.warn)(&error);
        error
    }

    /// The tools that the agent may not call with any arguments, each with the reason.
    pub async fn hidden(
        &self,
        tools: &BTreeMap<String, ToolDeclaration>,
    ) -> Result<BTreeMap<String, String>, ClientError> {
        let (environment, subject) = (self.scope.environment.clone(), self.scope.subject.clone());
        let envelope = v1::EvaluateRequest { environment, subject, ..v1::EvaluateRequest::default() };
        let send = |client: Client, (tools, envelope): (BTreeMap<_, _>, _), deadline| async move {
            hidden(&client, tools, &envelope, deadline).await
        };
        self.guard.request(&(tools.clone(), envelope), send).await
    }

    /// A response to `tools/list` without the [hidden](Mediator::hidden) tools.
    pub async fn filter_list(&self, response: &str, list: &str) -> String {
        self.split_list(response, list).await.0
    }

    /// The same, and the tools that were left out.
    pub async fn split_list(&self, response: &str, list: &str) -> (String, BTreeMap<String, String>) {
        let hidden = self.hidden(&declared(list)).await.unwrap_or_else(|error| {
            (self.warn)(&format!("the list of tools is not filtered; their calls are still decided: {error}"));
            BTreeMap::new()
        });
        let filter =
            || without(list, &hidden.keys().cloned().collect()).and_then(|list| with_result(response, list)).ok();
        let filtered = (!hidden.is_empty()).then(filter).flatten();
        (filtered.unwrap_or_else(|| without_extras(response)), hidden)
    }
}

fn call_request(call: &Call) -> CallRequest {
    CallRequest {
        tool: call.tool.clone(),
        arguments: call.arguments.clone(),
        can_redact: true,
        ..CallRequest::default()
    }
}

const fn failure_status(may_have_run: bool) -> v1::Completion {
    if may_have_run { v1::Completion::Unknown } else { v1::Completion::Failure }
}
