//! `/mcp`: authenticates a request, checks its session or its protocol version, and dispatches its message.

use std::sync::Arc;

use assent_mcp::{ClientMessage, INVALID_PARAMS, Id, Mediator, protocol_error};
use assent_sdk::v1;
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use serde_json::json;

use super::forward::{self, Destination};
use super::handshake::{self, OWNER};
use super::lists::List;
use super::request::Request;
use super::session::{META_CAPABILITIES, META_VERSION, NEWEST_WITH_SESSIONS, STATELESS, Session, VERSIONS, unpacked};
use super::{listen, own, raw};
use crate::answer::json_response;
use crate::callers::Caller;
use crate::gateway::Gateway;
use crate::mcp::exchange::HEADER_MISMATCH;
use crate::mcp::headers::{self, METHOD, NAME, ParamHeaders, SESSION, VERSION};
use crate::mcp::route::{RUN, crashed, open_session, read};
use crate::mcp::streams;
use crate::request::{self, BadRequest};
use crate::traced;

const UNSUPPORTED_VERSION: i32 = -32022;
const LEVELS: [&str; 8] = ["debug", "info", "notice", "warning", "error", "critical", "alert", "emergency"];

/// Answers a request of an MCP client.
pub async fn handle(
    State(gateway): State<Arc<Gateway>>,
    method: Method,
    headers: HeaderMap,
    mut body: Body,
) -> Result<Response, BadRequest> {
    let caller = request::caller(&gateway, &headers, &mut body).await?;
    let mut passed = headers::of_client(&headers);
    open_session(&gateway, &caller, OWNER, &mut passed).await?;
    let unknown = || BadRequest(StatusCode::NOT_FOUND, "no such session".to_owned());
    let session = passed.get(SESSION).map(|id| id.to_str().ok().and_then(unpacked).ok_or_else(unknown)).transpose()?;
    let mut ticket = gateway.endpoint.large_requests.ticket();
    let checked = read(&method, body, &mut ticket).await?.and_then(|message| {
        let session = session_of(&passed, session, message.as_ref())?;
        Ok((message, session))
    });
    let (message, mut session) = match checked {
        Ok(checked) => checked,
        Err(error) => return Ok(json_response(StatusCode::BAD_REQUEST, error)),
    };
    let text = message.as_ref().map_or("{}", |message| &message.text);
    if message.as_ref().is_some_and(|message| message.method == "initialize") && !session.is_stateless() {
        session.name = Some(handshake::session_name()?);
    }
    let mediator = own_mediator(&gateway, &caller, &session, request::single_header(&headers, RUN)?, text)?;
    let caller = caller.for_end_user(mediator.end_user().map(str::to_owned)).map_err(BadRequest::new)?;
    let parent = traced::of_message(&headers, text.as_bytes());
    let watched = streams::is_open_ended(&method, message.as_ref()).then(|| gateway.clone());
    let _ticket = watched.is_none().then_some(ticket);
    let request = Arc::new(Request { gateway, caller, mediator, session, headers: passed, parent, _ticket });
    let response = match message {
        Some(message) => Box::pin(dispatch(request, message)).await?,
        None if request.session.is_stateless() => {
            return Err(BadRequest(
                StatusCode::METHOD_NOT_ALLOWED,
                format!("protocol version {STATELESS} uses only POST"),
            ));
        }
        None if method == Method::GET => listen::open(request, None).await,
        None => {
            handshake::tell_all(&request, None).await;
            StatusCode::OK.into_response()
        }
    };
    Ok(match watched {
        Some(gateway) => streams::while_authenticated(gateway, &headers, response),
        None => response,
    })
}

/// The mediator of the gateway's own tools, with the end user and the run that a request names. Like `/v1/call`, they accept any run.
fn own_mediator(
    gateway: &Gateway,
    caller: &Caller,
    session: &Session,
    run: Option<String>,
    message: &str,
) -> Result<Mediator, BadRequest> {
    let mut scope = gateway.scope(caller.subject.clone(), String::new());
    scope.agent = session.agent.clone().map(|(name, version)| v1::Agent { name, version, ..v1::Agent::default() });
    let warn = |text: &str| tracing::warn!("{}", text.escape_debug());
    let mut mediator = Mediator::new(caller.ledger.guard(), scope, gateway.config.name.clone(), warn).with_named_runs();
    let named = caller.ledger.end_user().map_or(Ok(()), |end_user| mediator.name_end_user(end_user));
    let named = named.and_then(|()| run.map_or(Ok(()), |run| mediator.name_run(&run)));
    named.and_then(|()| mediator.for_message(message)).map_err(|error| BadRequest::new(error.to_string()))
}

/// The session of a request, whose headers must agree with its message. The error is a JSON-RPC response.
fn session_of(
    headers: &HeaderMap,
    opened: Option<Session>,
    message: Option<&ClientMessage>,
) -> Result<Session, String> {
    let error = |code, cause: &str| protocol_error(message.and_then(|message| message.id.as_ref()), code, cause);
    let (text, method) = message.map_or(("{}", ""), |message| (message.text.as_str(), message.method.as_str()));
    let named = raw::string(text, &["params", "_meta", META_VERSION]);
    let version = headers.get(VERSION).map(|version| version.to_str().unwrap_or_default());
    let is_legacy = |version: &&str| *version != STATELESS && VERSIONS.contains(version);
    if let Some(message) = message {
        headers::check(headers, message, &ParamHeaders::new()).map_err(|cause| error(HEADER_MISMATCH, &cause))?;
    }
    if method == "initialize" && named.is_none() {
        let requested = raw::string(text, &["params", "protocolVersion"]);
        return Ok(Session::of(requested.as_deref().filter(is_legacy).unwrap_or(NEWEST_WITH_SESSIONS), message));
    }
    if version.is_none_or(|version| is_legacy(&version)) && (opened.is_some() || named.is_none()) {
        // Without a session, each server gets a temporary one.
        return Ok(opened.unwrap_or_else(|| Session::of(version.unwrap_or(NEWEST_WITH_SESSIONS), None)));
    }
    let is_request = message.is_some_and(|message| message.id.is_some());
    let has_capabilities =
        raw::at(text, &["params", "_meta", META_CAPABILITIES]).is_some_and(|all| all.starts_with('{'));
    let has_name = ["tools/call", "prompts/get", "resources/read"].contains(&method);
    let missing =
        [(METHOD, is_request), (NAME, has_name)].into_iter().find(|(name, is)| *is && !headers.contains_key(name));
    if named.is_some() && named.as_deref() != version {
        Err(error(HEADER_MISMATCH, &format!("the header {VERSION} does not match the message")))
    } else if version != Some(STATELESS) {
        let data = json!({"supported": VERSIONS, "requested": version}).to_string();
        Err(raw::with(&error(UNSUPPORTED_VERSION, "unsupported protocol version"), &["error", "data"], Some(&data)))
    } else if is_request && (named.is_none() || !has_capabilities) {
        Err(error(INVALID_PARAMS, &format!("_meta needs {META_VERSION} and {META_CAPABILITIES}")))
    } else if let Some((name, _)) = missing {
        Err(error(HEADER_MISMATCH, &format!("the header {name} is missing")))
    } else {
        Ok(Session::of(STATELESS, message))
    }
}

async fn dispatch(request: Arc<Request>, message: ClientMessage) -> Result<Response, BadRequest> {
    let Some(id) = message.id.clone() else { return notified(&request, &message).await };
    if let Some(list) = List::of(&message.method) {
        return Ok(list.respond(&request, &id, &message.text).await);
    }
    Ok(match (message.method.as_str(), request.session.is_stateless()) {
        ("initialize", false) => handshake::initialize(&request, &id, &message).await?,
        ("ping", false) => request.respond(&id, "ping", "{}"),
        ("logging/setLevel", false) => {
            if !raw::string(&message.text, &["params", "level"]).is_some_and(|level| LEVELS.contains(&level.as_str())) {
                return Ok(invalid(&id, &format!("the level must be one of {}", LEVELS.join(", "))));
            }
            handshake::tell_all(&request, Some(&message.text)).await;
            request.respond(&id, "logging/setLevel", "{}")
        }
        ("server/discover", true) => handshake::discover(&request, &id).await,
        ("subscriptions/listen", true) => match listen::Filter::of(&message.text) {
            Ok(filter) => listen::open(request, Some((id, filter))).await,
            Err(cause) => invalid(&id, &cause),
        },
        _ => {
            match (Destination::of(&request, &id, &message), message.call.clone().filter(|_| message.is_tool_call())) {
                (Ok(destination), _) => destination.forward(request, id, message).await.unwrap_or_else(crashed),
                (Err(_), Some(call)) => own::call(&request, &id, call).await,
                (Err(response), None) => *response,
            }
        }
    })
}

fn invalid(id: &Id, cause: &str) -> Response {
    json_response(StatusCode::OK, protocol_error(Some(id), INVALID_PARAMS, cause))
}

/// Passes on a notification or a response. An unknown notification names no server, and is dropped.
async fn notified(request: &Arc<Request>, message: &ClientMessage) -> Result<Response, BadRequest> {
    let bare = |params| json!({"jsonrpc": "2.0", "method": message.method, "params": params}).to_string();
    match (message.method.as_str(), &message.cancels) {
        ("", _) => return forward::reply(request, &message.text, &["id"]).await,
        ("notifications/progress", _) => {
            return forward::reply(request, &message.text, &["params", "progressToken"]).await;
        }
        // No replica knows which server has the request. Only that one is notified.
        (_, Some(id)) => handshake::tell_all(request, Some(&bare(json!({"requestId": id.json()})))).await,
        ("notifications/initialized" | "notifications/roots/list_changed", _) => {
            handshake::tell_all(request, Some(&bare(json!({})))).await;
        }
        _ => {}
    }
    Ok(StatusCode::ACCEPTED.into_response())
}
