//! `/mcp/SERVER`: authenticates a request, checks its session, and reads its message.

use std::sync::Arc;

use assent_mcp::{
    ClientMessage, Message, MessageError, PARSE_ERROR, protocol_error, salvaged_id, text_of, without_halves,
};
use axum::body::Body;
use axum::extract::rejection::PathRejection;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode};
use axum::response::Response;

use super::downstream::Downstream;
use super::exchange::Exchange;
use super::headers::{self, SESSION};
use super::reply::MESSAGE_BYTES_MAX;
use crate::answer::{json_response, refused};
use crate::gateway::Gateway;
use crate::request::{self, BadRequest};
use crate::traced;

/// The header that names a request's run.
const RUN: &str = "assent-run";

/// Answers a request of an MCP client.
pub async fn handle(
    State(gateway): State<Arc<Gateway>>,
    name: Result<Path<String>, PathRejection>,
    method: Method,
    headers: HeaderMap,
    mut body: Body,
) -> Result<Response, BadRequest> {
    let caller = request::caller(&gateway, &headers, &mut body).await?;
    let subject = caller.subject.clone();
    let server = name.ok().and_then(|name| gateway.servers.get(&name.0)).cloned();
    let server = server
        .ok_or_else(|| BadRequest(StatusCode::NOT_FOUND, "this gateway has no MCP server with this name".to_owned()))?;
    let mut passed = headers::of_client(&headers);
    open_session(&gateway, (&server.name, &subject), &mut passed)?;
    let run = request::single_header(&headers, RUN)?;
    let mediator = server.mediator(&caller, passed.get(SESSION).cloned(), run.as_deref());
    let mediator = mediator.map_err(|error| BadRequest::new(error.to_string()))?;
    let mut ticket = server.large_requests.ticket();
    let message = match method {
        Method::POST => match read_message(request::bytes(body, MESSAGE_BYTES_MAX, Some(&mut ticket)).await?) {
            Ok(message) => Some(message),
            Err(error) => return Ok(json_response(StatusCode::BAD_REQUEST, error)),
        },
        Method::GET | Method::DELETE => None,
        _ => {
            return Err(BadRequest(
                StatusCode::METHOD_NOT_ALLOWED,
                "an MCP server supports only POST, GET and DELETE".to_owned(),
            ));
        }
    };
    let is_open_ended =
        method == Method::GET || message.as_ref().is_some_and(|message| message.method == "subscriptions/listen");
    let slot = match if is_open_ended { gateway.capacity.stream() } else { gateway.capacity.call().await } {
        Ok(slot) => slot,
        Err(overloaded) => return Ok(overloaded.response()),
    };
    let parent = message.as_ref().map(|message| traced::of_message(&headers, message.text.as_bytes()));
    let agent =
        message.as_ref().filter(|message| message.method == "initialize").and_then(|message| message.agent.clone());
    let (sender, response) = tokio::sync::oneshot::channel();
    let exchange =
        Exchange::new(&gateway, server.clone(), mediator, passed, Downstream::Waiting(sender), is_open_ended);
    let tracer = gateway.tracer.clone();
    // A separate task, so that a client that leaves does not leave its call unrecorded.
    tokio::spawn(async move {
        let (_slot, _ticket, running) = (slot, ticket, exchange.run(method, message));
        match parent {
            Some(parent) => traced::serve(&tracer, parent, running).await,
            None => running.await,
        }
    });
    let crashed = || {
        refused(
            StatusCode::INTERNAL_SERVER_ERROR,
            "the gateway had an internal error; the ledger lists the open intents",
        )
    };
    let mut response = response.await.unwrap_or_else(|_| crashed());
    let session = response.headers_mut().remove(SESSION);
    agent.into_iter().for_each(|agent| server.introduce(&subject, session.clone(), agent));
    let signed = match &gateway.sessions {
        Some(signer) => {
            session.and_then(|session| signer.sign((&server.name, &subject), session.to_str().ok()?)?.parse().ok())
        }
        None => session,
    };
    response.headers_mut().extend(signed.map(|signed: HeaderValue| (SESSION, signed)));
    Ok(response)
}

/// Replaces the client's session id with the server's. A session of another caller does not exist, which makes a client start a new one.
fn open_session(gateway: &Gateway, owner: (&str, &str), headers: &mut HeaderMap) -> Result<(), BadRequest> {
    if headers.get_all(SESSION).iter().count() > 1 {
        return Err(BadRequest::new(format!("the header {SESSION} appears twice")));
    }
    let (Some(signer), Some(signed)) = (&gateway.sessions, headers.get_mut(SESSION)) else { return Ok(()) };
    let session = signed.to_str().ok().and_then(|signed| signer.verify(owner, signed)?.parse().ok());
    *signed = session.ok_or_else(|| BadRequest(StatusCode::NOT_FOUND, "no such session".to_owned()))?;
    Ok(())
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
