//! Forwards a message to the one server that it concerns, and translates the names and ids in what comes back.

use std::sync::Arc;

use assent_mcp::{
    ClientMessage, INTERNAL_ERROR, INVALID_PARAMS, Id, Kind, METHOD_NOT_FOUND, Message, protocol_error, tool_error,
    with_text,
};
use assent_sdk::json;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::json;
use tokio::sync::oneshot;

use super::connection::{Connection, Messages, Purpose, SESSION_LOST};
use super::lists::{List, PROMPTS, TOOLS};
use super::raw;
use super::request::Request;
use super::session::{packed, unpacked};
use crate::answer::{json_response, refused};
use crate::mcp::downstream::Downstream;
use crate::mcp::server::Server;
use crate::request::BadRequest;

/// The error for an unknown resource, before 2026-07-28.
const RESOURCE_NOT_FOUND: i32 = -32002;
/// Longest part of a server's error page that an error repeats, in characters.
const PAGE_CHARS: usize = 2_000;
/// The URIs of resources in a server's messages.
const URIS: [&[&str]; 5] = [
    &["result", "contents", "*", "uri"],
    &["result", "content", "*", "resource", "uri"],
    &["result", "messages", "*", "content", "resource", "uri"],
    &["error", "data", "uri"],
    &["params", "uri"],
];
/// Links to resources. A client fetches a web address itself.
const LINKS: [&[&str]; 2] = [&["result", "content", "*", "uri"], &["result", "messages", "*", "content", "uri"]];

/// The server of a request.
pub struct Destination {
    server: Arc<Server>,
    /// The place of the name or URI in the request.
    path: &'static [&'static str],
    /// The server's name or URI, or the list that has it.
    original: Result<String, List>,
}

/// The place of the name or URI in a request for one server, and the list that has such names.
fn address(message: &ClientMessage) -> Option<(&'static [&'static str], Option<List>)> {
    let is_prompt = || raw::string(&message.text, &["params", "ref", "type"]).as_deref() == Some("ref/prompt");
    Some(match message.method.as_str() {
        "tools/call" => (&["params", "name"], Some(TOOLS)),
        "prompts/get" => (&["params", "name"], Some(PROMPTS)),
        "resources/read" | "resources/subscribe" | "resources/unsubscribe" => (&["params", "uri"], None),
        "completion/complete" if is_prompt() => (&["params", "ref", "name"], Some(PROMPTS)),
        "completion/complete" => (&["params", "ref", "uri"], None),
        _ => return None,
    })
}

impl Destination {
    /// The destination of a request. The error is the response if no server has the method, name or URI.
    pub fn of(request: &Request, id: &Id, message: &ClientMessage) -> Result<Destination, Box<Response>> {
        let (gateway, is_stateless) = (&request.gateway, request.session.is_stateless());
        let Some((path, list)) = address(message).filter(|_| !(is_stateless && message.method.ends_with("subscribe")))
        else {
            let error = protocol_error(Some(id), METHOD_NOT_FOUND, "/mcp does not have this method; use /mcp/SERVER");
            return Err(json_response(if is_stateless { StatusCode::NOT_FOUND } else { StatusCode::OK }, error).into());
        };
        let (names, offered) = (&gateway.endpoint.names, raw::string(&message.text, path).unwrap_or_default());
        let found = match list {
            Some(list) => names.target(&offered).map(|target| (target.server, target.name.ok_or(list))),
            None => names.resource(&offered).map(|(server, uri)| (server, Ok(uri.to_owned()))),
        };
        let found = found.and_then(|(server, original)| Some((gateway.servers.get(server)?.clone(), original)));
        found.map(|(server, original)| Destination { server, path, original }).ok_or_else(|| {
            let code = if list.is_some() || is_stateless { INVALID_PARAMS } else { RESOURCE_NOT_FOUND };
            let error = protocol_error(Some(id), code, "no server has this name or URI; use one of the lists");
            let data = list.is_none().then(|| json!({"uri": offered}).to_string());
            json_response(StatusCode::OK, raw::with(&error, &["error", "data"], data.as_deref())).into()
        })
    }

    /// The connection, and the request as the server gets it.
    async fn open(self, request: &Arc<Request>, message: &ClientMessage) -> Result<(Connection, String), String> {
        let purpose = if message.is_tool_call() { Purpose::Call } else { Purpose::Other };
        let connection = Connection::open(request, self.server, purpose).await?;
        let server = &connection.server.name;
        if message.method == "resources/subscribe" && !connection.is_in_session_id() {
            return Err(format!("{server} is not part of this session; start a new one"));
        }
        let original = match self.original {
            Ok(original) => original,
            Err(list) => {
                let (names, offered) = (&request.gateway.endpoint.names, raw::string(&message.text, self.path));
                let mut listed = list.items(&connection).await?.into_keys();
                let original = listed.rfind(|name| offered.as_ref() == Some(&names.offered(server, name)));
                original.ok_or_else(|| format!("{server} offers nothing under this name"))?
            }
        };
        let text = raw::with(&message.text, self.path, Some(&json::quoted(&original)));
        // A receiver that does not offer tasks ignores the request for one.
        Ok((connection, raw::with(&text, &["params", "task"], None)))
    }

    /// Forwards the request.
    pub async fn forward(self, request: Arc<Request>, id: Id, message: ClientMessage) -> Option<Response> {
        let (sender, response) = oneshot::channel();
        // A separate task, so that a temporary session lasts as long as its call.
        tokio::spawn(async move {
            let mut client = Downstream::Waiting(sender);
            let opened = tokio::select! {
                opened = self.open(&request, &message) => opened,
                () = client.left() => return,
            };
            match opened {
                Ok((connection, text)) => relay(&connection, &text, (&id, &message), client).await,
                Err(cause) if cause == SESSION_LOST => client.respond(refused(StatusCode::NOT_FOUND, &cause)),
                Err(cause) => {
                    client.send(error_for(&id, &message, &format!("The request was not sent: {cause}."))).await
                }
            }
        });
        response.await.ok()
    }
}

/// An error in the form that the client expects: a model reads the errors of tools.
fn error_for(id: &Id, message: &ClientMessage, text: &str) -> String {
    if message.is_tool_call() { tool_error(id, text) } else { protocol_error(Some(id), INTERNAL_ERROR, text) }
}

/// Sends a request, and passes on what comes back.
async fn relay(connection: &Connection, text: &str, (id, message): (&Id, &ClientMessage), mut client: Downstream) {
    let is_stateless = connection.request.session.is_stateless();
    // Before 2026-07-28 a call goes on without its client, so its session must too.
    let stops_with_client = is_stateless || !message.is_tool_call();
    let mut messages = tokio::select! {
        messages = connection.send(Some(text)) => messages,
        () = client.left(), if stops_with_client => return,
    };
    if !messages.status.is_success() {
        return client.respond(failed(connection, messages, id, message).await);
    }
    if messages.is_stream() {
        let kind = (header::CONTENT_TYPE, HeaderValue::from_static("text/event-stream"));
        client.stream(StatusCode::OK, HeaderMap::from_iter([kind]));
    }
    let is_quiet =
        is_stateless && raw::at(&message.text, &["params", "_meta", "io.modelcontextprotocol/logLevel"]).is_none();
    loop {
        let next = tokio::select! {
            next = messages.next() => next,
            () = client.left(), if stops_with_client || !connection.is_temporary => return,
        };
        let Some(text) = next else { return };
        let is_unwanted = is_quiet && raw::string(&text, &["method"]).as_deref() == Some("notifications/message");
        match translated(connection, &message.method, &text).await.filter(|_| !is_unwanted) {
            Some(text) => client.send(with_notice(connection, text)).await,
            None => client.keep_alive(),
        }
    }
}

/// A message with the connection's notice, if it is the result of a call.
fn with_notice(connection: &Connection, text: String) -> String {
    let result = connection.notice.as_ref().and_then(|notice| with_text(raw::at(&text, &["result"])?, notice));
    result.map(|result| raw::with(&text, &["result"], Some(&result))).unwrap_or(text)
}

/// The response after an HTTP error. A client takes some statuses as the end of its session, so only those about this request pass.
async fn failed(connection: &Connection, mut messages: Messages, id: &Id, message: &ClientMessage) -> Response {
    let (status, body) = (messages.status, messages.next().await.unwrap_or_default());
    let is_response =
        matches!(Message::read(&body).map(|read| read.kind), Ok(Kind::Answer { id: Some(of), .. }) if of == *id);
    let translated = if is_response { translated(connection, &message.method, &body).await } else { None };
    let is_passed = status == StatusCode::TOO_MANY_REQUESTS
        || (is_response && connection.link.is_stateless() && connection.request.session.is_stateless());
    let body = translated.unwrap_or_else(|| {
        let page: String = body.chars().take(PAGE_CHARS).collect();
        let warning = messages.warning.map(|it| format!("\nThe call was sent. {}", it.0)).unwrap_or_default();
        error_for(id, message, &format!("{} returned {status}: {page}{warning}", connection.server.name))
    });
    let mut response = json_response(if is_passed { status } else { StatusCode::OK }, with_notice(connection, body));
    response.headers_mut().extend(messages.headers.remove(header::RETRY_AFTER).map(|wait| (header::RETRY_AFTER, wait)));
    response
}

/// A message in which the server's ids or progress tokens at these paths also name the server, so that any replica can route the client's response.
async fn wrapped(connection: &Connection, text: &str, paths: &[&[&str]]) -> Option<String> {
    let address = connection.return_address().await.ok()?;
    let wrap = |text: String, path: &&[&str]| {
        let Some(id) = raw::at(&text, path) else { return text };
        raw::with(&text, path, Some(&json::quoted(&packed(&(&connection.server.name, address, id)))))
    };
    Some(paths.iter().fold(text.to_owned(), wrap))
}

/// A server's message for the client, during a request of this method; `None` if the client gets nothing.
pub async fn translated(connection: &Connection, method: &str, text: &str) -> Option<String> {
    let (request, server) = (&connection.request, &connection.server.name);
    let text = match Message::read(text).ok()?.kind {
        Kind::Request { id, .. } if request.session.is_stateless() => {
            let refusal =
                protocol_error(Some(&id), METHOD_NOT_FOUND, "the client's protocol version takes no requests");
            connection.send(Some(&refusal)).await;
            return None;
        }
        Kind::Request { .. } => {
            return wrapped(connection, text, &[&["id"], &["params", "_meta", "progressToken"]]).await;
        }
        Kind::Notification { method, .. } if method == "notifications/cancelled" => {
            return wrapped(connection, text, &[&["params", "requestId"]]).await;
        }
        Kind::Answer { result: Some(result), .. } if request.session.is_stateless() => {
            raw::with(text, &["result"], Some(&request.completed(method, result)))
        }
        Kind::Answer { id, result: Some(result), .. }
            if connection.link.is_stateless()
                && raw::string(result, &["resultType"]).as_deref() == Some("input_required") =>
        {
            let cause = format!("{server} requests input, which needs a client of its own protocol version");
            return Some(protocol_error(id.as_ref(), INTERNAL_ERROR, &cause));
        }
        _ => text.to_owned(),
    };
    if !text.contains(r#""uri""#) {
        return Some(text);
    }
    let offered = |uri: &str| Some(request.gateway.endpoint.names.offered_uri(server, uri)).filter(|new| new != uri);
    // A URI without a prefix would be read from the unprefixed server.
    let is_fetched = |uri: &str| {
        request.gateway.config.unprefixed_server.is_none()
            && (uri.starts_with("https://") || uri.starts_with("http://"))
    };
    let link = |uri: &str| offered(uri).filter(|_| !is_fetched(uri));
    let text = URIS.iter().fold(text, |text, path| raw::replaced(&text, path, &offered).unwrap_or(text));
    Some(LINKS.iter().fold(text, |text, path| raw::replaced(&text, path, &link).unwrap_or(text)))
}

/// Forwards the client's response to a server's request, or its progress on one. `path` leads to the id or the token.
pub async fn reply(request: &Arc<Request>, text: &str, path: &[&str]) -> Result<Response, BadRequest> {
    let unknown = || BadRequest::new("no server has sent a request with this id");
    let found = raw::string(text, path).and_then(|id| unpacked::<(String, Option<String>, String)>(&id));
    let (server, address, id) = found.filter(|(.., id)| json::is_valid(id)).ok_or_else(unknown)?;
    let connection = Connection::returning(request, &server, address).await.ok_or_else(unknown)?;
    match connection.send(Some(&raw::with(text, path, Some(&id)))).await.status {
        status if status.is_success() => Ok(StatusCode::ACCEPTED.into_response()),
        status => Err(BadRequest(StatusCode::BAD_GATEWAY, format!("{} returned {status}", connection.server.name))),
    }
}
