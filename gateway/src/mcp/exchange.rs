//! One HTTP request of an MCP client, and everything that the server sends for it.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use assent_mcp::{
    Alias, ClientMessage, Delivery, Id, Kind, Mediator, Message, PendingRequest, protocol_error, tool_error,
};
use assent_telemetry::call;
use axum::http::{Extensions, HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures::FutureExt;
use futures::future::OptionFuture;
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_util::sync::CancellationToken;

use super::catalog::Listed;
use super::downstream::{Downstream, keep_alive_interval};
use super::headers::{self, LAST_EVENT, SESSION, for_method};
use super::lookup::{Lookup, LookupError};
use super::reply::Reply;
use super::server::Server;
use crate::answer::{json_response, refused};
use crate::error::Failure;
use crate::gateway::Gateway;
use crate::oauth::requester::Requester;
use crate::traced;

/// The JSON-RPC error for headers that disagree with the message.
pub const HEADER_MISMATCH: i32 = -32020;
/// How often a stream that breaks off is resumed.
const RESUMES_MAX: usize = 10;
/// The pause before a stream is resumed, unless the server names one.
const RESUME_AFTER: Duration = Duration::from_secs(1);
/// How long a message of the gateway's own may take: a cancellation or a refusal.
const NOTICE_TIMEOUT: Duration = Duration::from_secs(5);

/// A request in progress.
pub struct Exchange {
    server: Arc<Server>,
    mediator: Mediator,
    /// The headers for the server.
    headers: HeaderMap,
    client: Downstream,
    /// The request that waits for its response.
    pending: Option<PendingRequest>,
    /// The id of the request for the server.
    alias: Option<Alias>,
    /// A stream that may be silent for any time, and that ends with its client.
    is_open_ended: bool,
    keep_alive: Duration,
    shutdown: CancellationToken,
    /// Cancelled by the client.
    cancelled: CancellationToken,
    left_at: Option<Instant>,
}

impl Exchange {
    /// A request that was not sent yet.
    pub fn new(
        gateway: &Gateway,
        server: Arc<Server>,
        mediator: Mediator,
        headers: HeaderMap,
        client: Downstream,
        is_open_ended: bool,
    ) -> Exchange {
        let capacity = &gateway.capacity;
        Exchange {
            mediator,
            cancelled: CancellationToken::new(),
            keep_alive: keep_alive_interval(&gateway.config),
            shutdown: if is_open_ended { capacity.stopping.clone() } else { capacity.aborted.clone() },
            server,
            headers,
            client,
            pending: None,
            alias: None,
            is_open_ended,
            left_at: None,
        }
    }

    /// Decides the message, sends it, and passes back what the server sends.
    pub async fn run(mut self, method: Method, message: Option<ClientMessage>) {
        self.alias = message.as_ref().and_then(|message| Some(Alias::new(message.id.clone()?, &message.method)));
        let register =
            |(session, alias)| self.server.cancellations.register(&self.mediator, session, alias, &self.cancelled);
        let _registration = self.headers.get(SESSION).zip(self.alias.as_ref()).map(register);
        let body = match message {
            Some(message) => match self.admit(message).await {
                Some(text) => Some(Bytes::from(self.alias.iter().fold(text, |text, alias| alias.request(text)))),
                None => return,
            },
            None => None,
        };
        // What has happened during the decision stops a call before the server sees it.
        if let Some(Err(failure)) = self.wait(pending::<Result<(), Failure>>()).now_or_never() {
            return self.fail(Failure::not_done(failure.message)).await;
        }
        if let Err(failure) = self.forward(method, body).await {
            self.fail(failure).await;
        }
    }

    /// The text for the server; `None` when the client has its response already.
    async fn admit(&mut self, message: ClientMessage) -> Option<String> {
        let server = self.server.clone();
        self.mediator.scope.agent = message.agent.clone().or(self.mediator.scope.agent.take());
        if let Err(refusal) = server.upstream.admit(&self.mediator, &self.headers, &message) {
            self.client.respond(json_response(refusal.0, refusal.body(message.id.as_ref())));
            return None;
        }
        let (listed, params) = match self.look_up(&message).await {
            Ok(listed) => listed.map(|(tool, params)| (Some(tool), params)).unwrap_or_default(),
            Err(response) => {
                self.client.respond(response);
                return None;
            }
        };
        if let Err(cause) = headers::check(&self.headers, &message, &params) {
            self.client.respond(json_response(
                StatusCode::BAD_REQUEST,
                protocol_error(message.id.as_ref(), HEADER_MISMATCH, &cause),
            ));
            return None;
        }
        call::stage("decide");
        let admission = match self.mediator.admit(&message, listed.as_ref()).await {
            Ok(admission) => admission,
            Err(response) => {
                // From 2026-07-28 on, an unknown method has its own status.
                let is_unknown = message.call.is_some() && !message.is_tool_call();
                let is_stateless = headers::cancels_by_closing(&self.headers);
                let status = if is_unknown && is_stateless { StatusCode::NOT_FOUND } else { StatusCode::OK };
                self.client
                    .respond(response.map_or(StatusCode::ACCEPTED.into_response(), |text| json_response(status, text)));
                return None;
            }
        };
        self.pending = admission.pending;
        self.mediator = self.mediator.serving(&self.pending);
        // Only the request's own exchange knows its alias, so that one notifies the server.
        if let Some(id) = &message.cancels {
            if let Some(session) = self.headers.get(SESSION) {
                Box::pin(server.cancellations.cancel(&self.mediator, session, id)).await;
            }
            self.client.respond(StatusCode::ACCEPTED.into_response());
            return None;
        }
        if let Some(call) = message.call.as_ref().filter(|_| message.is_tool_call()) {
            traced::was_mcp("tools/call", admission.replacement.as_ref().map_or(&call.tool, |(_, tool)| tool));
        }
        call::stage("run");
        let Some((text, tool)) = admission.replacement else { return Some(message.text) };
        let lookup = Lookup { server: &server, mediator: &self.mediator, headers: &self.headers, message: &text };
        let params = match message.call.is_some_and(|call| call.tool == tool) {
            true => params,
            false => Box::pin(lookup.tool(&tool)).await.ok().flatten().map(|(_, params)| params).unwrap_or_default(),
        };
        self.headers = headers::for_replacement(&self.headers, &tool, &text, &params);
        Some(text)
    }

    /// The declaration of the tool that a message calls. The error is the response for the client.
    async fn look_up(&mut self, message: &ClientMessage) -> Result<Option<Listed>, Response> {
        let call = message.call.as_ref().zip(message.id.as_ref()).filter(|_| message.is_tool_call());
        let Some((call, id)) = call else { return Ok(None) };
        let (server, mediator, headers) = (&self.server, &self.mediator, &self.headers);
        let caught_up = Box::pin(Requester::of(mediator).catch_up()).await;
        caught_up.map_err(|rejection| json_response(StatusCode::OK, tool_error(id, &rejection.to_string())))?;
        let lookup = Lookup { server, mediator, headers, message: &message.text };
        match Box::pin(lookup.tool(&call.tool)).await {
            Ok(listed) => {
                self.keep_approval(None);
                Ok(listed)
            }
            Err(LookupError::Unsent(cause)) => {
                self.keep_approval(Some(cause));
                Ok(None)
            }
            Err(error @ LookupError::NoSession) => Err(refused(StatusCode::NOT_FOUND, &error.to_string())),
            Err(error) => {
                let cause = mediator.on_transport_error(server.scrubbed(&error.to_string())).await;
                Err(json_response(StatusCode::OK, tool_error(id, &cause)))
            }
        }
    }

    /// Keeps the call's approval if the server is known to be `unreachable`, or if its credentials cannot be obtained after the decision.
    fn keep_approval(&mut self, unreachable: Option<String>) {
        let (server, caller) = (self.server.clone(), Requester::of(&self.mediator));
        let is_ready = unreachable.is_none() && server.upstream.remote().is_none_or(|remote| remote.is_ready(&caller));
        let Some(ledger) = caller.ledger().filter(|_| !is_ready) else { return };
        self.mediator.guard = ledger.in_two_steps(self.mediator.guard.clone());
        self.mediator = self.mediator.clone().with_preparation(move || {
            let (server, caller, unreachable) = (server.clone(), caller.clone(), unreachable.clone());
            async move {
                let prepared = match (unreachable, server.upstream.remote()) {
                    (None, Some(remote)) => remote.prepare(&caller).await,
                    (unreachable, _) => unreachable.map_or(Ok(()), Err),
                };
                prepared.map_err(|cause| server.scrubbed(&cause))
            }
        });
    }

    /// Waits for the server, unless it is silent for too long, the client cancels or leaves, or the gateway stops.
    async fn wait<T>(&mut self, work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
        let (mut work, since, silence) = (std::pin::pin!(work), Instant::now(), self.server.silence);
        // Before 2026-07-28 a closed stream is no cancellation, so a call goes on and is recorded. A notification is always delivered.
        let stops_with_client = self.is_open_ended
            || self
                .pending
                .as_ref()
                .is_some_and(|pending| !pending.is_call() || headers::cancels_by_closing(&self.headers));
        loop {
            // Without a client, the server's keep-alives must not hold a call open forever.
            let deadline = self.left_at.map_or(since, |left_at| left_at.min(since)) + silence;
            tokio::select! {
                biased;
                () = self.shutdown.cancelled() => return Err(Failure::unknown("the gateway was stopped")),
                () = self.cancelled.cancelled() => return Err(Failure::unknown("the client cancelled it")),
                () = self.client.left(), if self.left_at.is_none() => {
                    if stops_with_client {
                        return Err(Failure::unknown("the client closed its stream"));
                    }
                    self.left_at = Some(Instant::now());
                }
                () = sleep_until(deadline), if !self.is_open_ended => {
                    return Err(Failure::unknown(format!("{} did not respond within {} s", self.server.name, silence.as_secs())));
                }
                result = &mut work => return result,
                () = sleep(self.keep_alive) => self.client.keep_alive(),
            }
        }
    }

    async fn forward(&mut self, method: Method, body: Option<Bytes>) -> Result<(), Failure> {
        let (server, mediator) = (self.server.clone(), self.mediator.clone());
        let mut reply = self.wait(server.upstream.send(&mediator, method, self.headers.clone(), body)).await?;
        let status = reply.status;
        reply.check_credentials(&server.name)?;
        if reply.is_stream() {
            self.client.stream(status, reply.headers.clone());
            return self.pump(reply).await;
        }
        let mut text = self.wait(reply.whole()).await.map_err(|failure| Failure { may_have_run: true, ..failure })?;
        let may_have_run = status.is_success() || !reply.is_refusal(&text);
        // Unlike an event, a body cannot belong to another request, so a canned one with the client's id also counts.
        let is_response =
            self.restore(&mut text) || self.pending.as_ref().is_some_and(|pending| has_id(&text, &pending.id));
        let mut extensions = Extensions::new();
        let body = match self.pending.take_if(|_| !status.is_success()) {
            // The status passes, since a client starts a new session after a 404.
            Some(pending) => match Message::read(&text) {
                Ok(message) if may_have_run && is_response => self.mediator.on_response(pending, &message).await,
                _ => {
                    let pending = pending.with_presumed_failure(!reply.has_no_effect);
                    if let Some(warning) = pending.retry_warning(may_have_run) {
                        extensions.insert(RetryWarning(warning));
                    }
                    self.mediator.on_error_page(pending, may_have_run, &text).await.unwrap_or_else(|error| error)
                }
            },
            None if !status.is_success() => self.mediator.on_transport_error(text).await,
            None => match self.landed(&text, is_response).await {
                _ if self.pending.is_some() => {
                    return Err(Failure::unknown(format!(
                        "{} returned {status} without a response message",
                        server.name
                    )));
                }
                landed => landed.unwrap_or_default(),
            },
        };
        self.client.respond((status, reply.headers, extensions, body).into_response());
        Ok(())
    }

    /// Passes a stream on until the response has arrived or the stream ends.
    async fn pump(&mut self, mut reply: Reply) -> Result<(), Failure> {
        let (server, is_request) = (self.server.clone(), self.pending.is_some());
        let (mut last_event, mut pause, mut resumes) = (None, RESUME_AFTER, 0);
        loop {
            // The inner result is the stream's own: only its failure is worth a resumption.
            let failure = match self.wait(reply.next().map(Ok)).await? {
                Ok(Some(mut event)) => {
                    (last_event, pause) = (event.id.or(last_event), event.retry.unwrap_or(pause));
                    let is_response = self.restore(&mut event.data);
                    match self.landed(&event.data, is_response).await {
                        // A client that cancels may have stopped reading.
                        Some(message) if self.pending.is_some() => {
                            self.cancelled.run_until_cancelled(self.client.send(message)).await;
                        }
                        Some(message) => self.client.send(message).await,
                        None => self.client.keep_alive(),
                    }
                    if is_request && self.pending.is_none() {
                        return Ok(());
                    }
                    continue;
                }
                Ok(None) => Failure::unknown(format!("{} closed the stream before its response", server.name)),
                Err(failure) => failure,
            };
            // A server may close a stream and expect to be asked for the rest. A client that did so could get a result past the record.
            let last =
                last_event.as_deref().filter(|_| is_request && resumes < RESUMES_MAX).and_then(|id| id.parse().ok());
            let Some(last) = last else { return Err(failure) };
            let mut headers = for_method(&self.headers, "");
            headers.insert(LAST_EVENT, last);
            drop(reply);
            let mediator = self.mediator.clone();
            let resumed = self
                .wait(
                    sleep(pause.min(server.silence))
                        .then(|()| server.upstream.send(&mediator, Method::GET, headers, None))
                        .map(Ok),
                )
                .await?;
            (reply, resumes) = (resumed.ok().filter(Reply::is_stream).ok_or(failure)?, resumes + 1);
        }
    }

    /// Writes the client's id into a message of the server, and returns whether it is the response.
    fn restore(&self, text: &mut String) -> bool {
        self.alias.as_ref().is_some_and(|alias| alias.restore(text))
    }

    /// A message of the server as the client may have it.
    async fn landed(&mut self, text: &str, is_response: bool) -> Option<String> {
        let unreadable = |error: &_| tracing::warn!(server = self.server.name, "a message was not forwarded: {error}");
        let message = Message::read(Some(text).filter(|text| !text.is_empty())?).inspect_err(unreadable).ok()?;
        if let Some(pending) = self.pending.take_if(|_| is_response) {
            if let ("tools/list", Kind::Answer { result: Some(list), .. }) = (pending.method(), &message.kind) {
                self.server.catalog.learn(&self.server.name, &self.mediator, list).await;
                if let Err(withheld) = self.mediator.record_response(&pending, list).await {
                    return Some(withheld);
                }
                return Some(self.mediator.filter_list(text, list).await);
            }
            return Some(self.mediator.on_response(pending, &message).await);
        }
        match self.mediator.on_server_message(&message).await {
            Delivery::Client(text) => return Some(text),
            Delivery::Server(refusal) => {
                notify(&self.server, &self.mediator, for_method(&self.headers, ""), refusal).await
            }
            Delivery::Nobody => {}
        }
        None
    }

    /// Records that a request has no response, tells the client, and stops the server's work on it. The server's stream is closed by now.
    async fn fail(&mut self, failure: Failure) {
        let cause = self.server.scrubbed(&failure.message);
        let Some(pending) = self.pending.take() else {
            return self.client.respond(refused(StatusCode::BAD_GATEWAY, &cause));
        };
        // Without a session, a server has no request to which it could apply a cancellation.
        let needs_notice =
            failure.may_have_run && pending.method() != "initialize" && self.headers.contains_key(SESSION);
        let notice = self.alias.as_ref().filter(|_| needs_notice).map(|alias| alias.cancellation(&cause));
        let headers = for_method(&self.headers, "notifications/cancelled");
        let notified = notice.map(|notice| Box::pin(notify(&self.server, &self.mediator, headers, notice)));
        let pending = pending.with_presumed_failure(failure.is_presumed);
        let answered = async {
            self.client.send(self.mediator.on_failure(pending, failure.may_have_run, &cause).await).await;
            self.client = Downstream::Closed;
        };
        // Concurrently, so that a slow ledger does not keep the server working.
        tokio::join!(OptionFuture::from(notified), answered);
    }
}

/// Accompanies a server's error page in a response, for `/mcp`, which turns the page into a message for the model.
#[derive(Clone, Copy)]
pub(super) struct RetryWarning(pub(super) &'static str);

fn has_id(response: &str, request: &Id) -> bool {
    Message::read(response)
        .is_ok_and(|message| matches!(message.kind, Kind::Answer { id: Some(id), .. } if id == *request))
}

/// Sends a message of the gateway's own, which has no response.
async fn notify(server: &Server, mediator: &Mediator, headers: HeaderMap, message: String) {
    let sent =
        timeout(NOTICE_TIMEOUT, server.upstream.send(mediator, Method::POST, headers, Some(message.into()))).await;
    if !sent.is_ok_and(|reply| reply.is_ok_and(|reply| reply.status.is_success())) {
        tracing::warn!(server = server.name, "the server did not accept a cancellation or a refusal");
    }
}
