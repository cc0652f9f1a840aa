//! `/mcp/SERVER`: authenticates a request, checks its session, and reads its message.

use std::sync::Arc;

use assent_mcp::{
    ClientMessage, Mediator, Message, MessageError, PARSE_ERROR, protocol_error, salvaged_id, text_of, without_halves,
};
use assent_sdk::v1;
use assent_telemetry::TraceContext;
use axum::body::Body;
use axum::extract::rejection::PathRejection;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode};
use axum::response::Response;

use super::downstream::Downstream;
use super::exchange::Exchange;
use super::headers::{self, SESSION};
use super::reply::MESSAGE_BYTES_MAX;
use super::server::Server;
use super::{sessions, streams};
use crate::answer::{json_response, refused};
use crate::callers::Caller;
use crate::gateway::Gateway;
use crate::large::Ticket;
use crate::request::{self, BadRequest};
use crate::traced;

/// The header that names a request's run.
pub const RUN: &str = "assent-run";

/// A client's request as one server gets it.
pub struct Forwarded {
    /// The HTTP method.
    pub method: Method,
    /// The headers for the server.
    pub headers: HeaderMap,
    /// The message of a POST.
    pub message: Option<ClientMessage>,
    /// The request's place in a trace.
    pub parent: Option<TraceContext>,
    /// The message's place in the queue of large ones.
    pub ticket: Option<Ticket>,
}

/// Answers a request of an MCP client.
pub async fn handle(
    State(gateway): State<Arc<Gateway>>,
    name: Result<Path<String>, PathRejection>,
    method: Method,
    headers: HeaderMap,
    mut body: Body,
) -> Result<Response, BadRequest> {
    let caller = request::caller(&gateway, &headers, &mut body).await?;
    let server = name.ok().and_then(|name| gateway.servers.get(&name.0)).cloned();
    let server = server
        .ok_or_else(|| BadRequest(StatusCode::NOT_FOUND, "this gateway has no MCP server with this name".to_owned()))?;
    let mut passed = headers::of_client(&headers);
    let client = open_session(&gateway, &caller, &server.name, &mut passed).await?;
    let resumed = passed.get(SESSION).cloned().zip(headers.get(SESSION).cloned());
    let run = request::single_header(&headers, RUN)?;
    let mediator = server.mediator(&caller, passed.get(SESSION).cloned(), run.as_deref());
    let mut mediator = mediator.map_err(|error| BadRequest::new(error.to_string()))?;
    mediator.scope.agent = client;
    let mut ticket = server.large_requests.ticket();
    let message = match read(&method, body, &mut ticket).await? {
        Ok(message) => message,
        Err(error) => return Ok(json_response(StatusCode::BAD_REQUEST, error)),
    };
    let parent = message.as_ref().and_then(|message| traced::of_message(&headers, message.text.as_bytes()));
    let is_handshake = message.as_ref().is_some_and(|message| message.method == "initialize");
    let agent = message.as_ref().and_then(|message| message.agent.clone());
    let is_open_ended = streams::is_open_ended(&method, message.as_ref());
    let forwarded = Forwarded { method, headers: passed, message, parent, ticket: Some(ticket) };
    let mut response = exchange(&gateway, &server, mediator, forwarded).await;
    let agent = agent.filter(|_| response.status().is_success());
    let id = match (response.headers_mut().remove(SESSION), resumed) {
        (Some(session), Some((known, id))) if session == known => Some(id),
        (session, _) if is_handshake => session_id(&gateway, &caller, &server.name, session, agent).await?,
        // A call has run by now, so its response passes in any case.
        (session, _) => session_id(&gateway, &caller, &server.name, session, None).await.unwrap_or_default(),
    };
    response.headers_mut().extend(id.map(|id| (SESSION, id)));
    Ok(if is_open_ended { streams::while_authenticated(gateway, &headers, response) } else { response })
}

/// Runs a request's exchange with a server. The response has the server's own session id.
pub async fn exchange(gateway: &Gateway, server: &Arc<Server>, mediator: Mediator, forwarded: Forwarded) -> Response {
    let Forwarded { method, headers, message, parent, ticket } = forwarded;
    let is_open_ended = streams::is_open_ended(&method, message.as_ref());
    let slot = match if is_open_ended { gateway.capacity.stream() } else { gateway.capacity.call().await } {
        Ok(slot) => slot,
        Err(overloaded) => return overloaded.response(),
    };
    let ticket = ticket.filter(|_| !is_open_ended);
    let (sender, response) = tokio::sync::oneshot::channel();
    let exchange =
        Exchange::new(gateway, server.clone(), mediator, headers, Downstream::Waiting(sender), is_open_ended);
    let tracer = gateway.tracer.clone();
    // A separate task, so that a client that leaves does not leave its call unrecorded.
    tokio::spawn(async move {
        let (_slot, _ticket, is_traced, running) = (slot, ticket, message.is_some(), exchange.run(method, message));
        if is_traced { traced::serve(&tracer, parent, running).await } else { running.await }
    });
    response.await.unwrap_or_else(|_| crashed())
}

/// The response when a request's task has panicked.
pub fn crashed() -> Response {
    refused(StatusCode::INTERNAL_SERVER_ERROR, "the gateway had an internal error; the ledger lists the open intents")
}

/// The message of a POST. The inner error is a JSON-RPC response.
pub async fn read(
    method: &Method,
    body: Body,
    ticket: &mut Ticket,
) -> Result<Result<Option<ClientMessage>, String>, BadRequest> {
    match *method {
        Method::POST => Ok(read_message(request::bytes(body, MESSAGE_BYTES_MAX, Some(ticket)).await?).map(Some)),
        Method::GET | Method::DELETE => Ok(Ok(None)),
        _ => Err(BadRequest(
            StatusCode::METHOD_NOT_ALLOWED,
            "an MCP server supports only POST, GET and DELETE".to_owned(),
        )),
    }
}

/// Replaces the client's session id with the server's, and returns the client's name.
pub async fn open_session(
    gateway: &Gateway,
    caller: &Caller,
    server: &str,
    headers: &mut HeaderMap,
) -> Result<Option<v1::Agent>, BadRequest> {
    if headers.get_all(SESSION).iter().count() > 1 {
        return Err(BadRequest::new(format!("the header {SESSION} appears twice")));
    }
    let Some(id) = headers.remove(SESSION) else { return Ok(None) };
    let unknown = || BadRequest(StatusCode::NOT_FOUND, "no such session".to_owned());
    let (session, agent) = sessions::without_client(id.to_str().map_err(|_| unknown())?);
    if !session.is_empty() {
        let session = match &gateway.sessions {
            Some(signer) => signer.verify(caller, server, session).await?,
            None => session.to_owned(),
        };
        headers.insert(SESSION, session.parse().map_err(|_| unknown())?);
    }
    Ok(agent)
}

/// The id that a client gets for the server's new session, or only for its own name.
async fn session_id(
    gateway: &Gateway,
    caller: &Caller,
    server: &str,
    session: Option<HeaderValue>,
    agent: Option<v1::Agent>,
) -> Result<Option<HeaderValue>, BadRequest> {
    let id = match (session.as_ref().and_then(|session| session.to_str().ok()), &gateway.sessions) {
        (Some(session), Some(signer)) => signer.sign(caller, server, session).await?,
        (session, _) => session.unwrap_or_default().to_owned(),
    };
    let id = agent.map(|agent| sessions::with_client(&id, &agent)).unwrap_or(id);
    Ok(id.parse().ok().filter(|_| !id.is_empty()))
}

/// The one message of a request. The error is a JSON-RPC response.
fn read_message(body: Vec<u8>) -> Result<ClientMessage, String> {
    let body = without_halves(body);
    let read = text_of(&body).and_then(|text| match text.trim_start().starts_with('[') {
        true => Err(MessageError::new("batches are not supported; send one message per request")),
        false => Message::read(text),
    });
    let id = || salvaged_id(&body, &body).filter(|(_, is_request)| *is_request).map(|(id, _)| id);
    let message =
        read.map_err(|error| protocol_error(id().as_ref(), PARSE_ERROR, &format!("not forwarded: {error}")))?;
    // Line breaks are white space here, but a bridge to a stdio server would start a new message at each.
    ClientMessage::of(&message)
        .map(|message| ClientMessage { text: message.text.replace(['\r', '\n'], " "), ..message })
}
