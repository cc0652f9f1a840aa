//! The way from one request to one server, in the protocol version and the session that the server needs.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use assent_mcp::{ClientMessage, Kind, Mediator, Message, protocol_error};
use axum::body::Body;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::response::Response;
use http_body_util::BodyExt;
use serde_json::{Value, json};
use tokio::runtime::Handle;
use tokio::sync::OnceCell;
use tokio::time::timeout;

use super::request::{Request, SERVER_TIMEOUT, own_request};
use super::session::{Link, META_CAPABILITIES, META_CLIENT, META_VERSION, NEWEST_WITH_SESSIONS, STATELESS};
use super::{links, raw};
use crate::answer::json_response;
use crate::error::Failure;
use crate::mcp::events::Events;
use crate::mcp::exchange::RetryWarning;
use crate::mcp::headers::{self, METHOD, NAME, SESSION, VERSION, for_method};
use crate::mcp::lookup::{Lookup, result_of};
use crate::mcp::reply::Reply;
use crate::mcp::route::{Forwarded, exchange};
use crate::mcp::server::Server;
use crate::mcp::upstream::TEMPORARY;
use crate::request::BadRequest;

/// How long a server may take for `ping` or `server/discover`. Some ignore a method that they do not know.
const PROBE_TIMEOUT: Duration = Duration::from_secs(4);
/// The error when a stdio or HTTP+SSE server's session is gone.
pub const SESSION_LOST: &str = "a server's session has ended, never started or is on another replica; start a new session. Several replicas need session affinity";

/// The use of a connection.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// A request that concerns all servers.
    All,
    /// The call of a tool.
    Call,
    /// Another request for this server.
    Other,
}

/// A server, ready for messages.
pub struct Connection {
    /// The request that uses it.
    pub request: Arc<Request>,
    /// The server.
    pub server: Arc<Server>,
    /// The version and the server's session.
    pub link: Link,
    /// Whether the server's session was opened for this request, and ends with it.
    pub is_temporary: bool,
    /// What the model must know about the server's state.
    pub notice: Option<String>,
    mediator: Mediator,
    /// A link that is not in the session id, bound to the caller.
    signed_link: OnceCell<String>,
}

/// The messages in the response of an exchange.
pub struct Messages {
    /// The HTTP status.
    pub status: StatusCode,
    /// The HTTP headers.
    pub headers: HeaderMap,
    /// Present if the body is an error page, and the call may have had an effect.
    pub(super) warning: Option<RetryWarning>,
    body: Body,
    events: Option<Events>,
    ready: VecDeque<String>,
}

impl Messages {
    fn of(response: Response) -> Messages {
        let (head, body) = response.into_parts();
        let is_stream = head.status.is_success()
            && head.headers.get(header::CONTENT_TYPE).is_some_and(|kind| kind == "text/event-stream");
        let events = is_stream.then(Events::default);
        let warning = head.extensions.get().copied();
        Messages { status: head.status, headers: head.headers, warning, body, events, ready: VecDeque::new() }
    }

    /// Whether they arrive as events.
    pub const fn is_stream(&self) -> bool {
        self.events.is_some()
    }

    /// The next message, which is empty for a keep-alive. It is cancel safe.
    pub async fn next(&mut self) -> Option<String> {
        while self.ready.is_empty() {
            let data = self.body.frame().await?.ok()?.into_data().unwrap_or_default();
            match &mut self.events {
                Some(events) => self.ready.extend(events.push(&data).into_iter().map(|event| event.data)),
                // An exchange returns any other body in one frame.
                None => return Some(String::from_utf8_lossy(&data).into_owned()),
            }
        }
        self.ready.pop_front()
    }

    /// The result of the request; `None` if the response is an error.
    pub async fn result(&mut self) -> Option<String> {
        loop {
            if let Ok(Message { kind: Kind::Answer { result, .. }, .. }) = Message::read(&self.next().await?) {
                return result.filter(|_| self.status.is_success()).map(str::to_owned);
            }
        }
    }
}

impl Connection {
    /// A connection over a link that is assumed to work. With `is_for_all`, a named run applies only to the servers that accept one.
    pub fn over(
        request: &Arc<Request>,
        server: Arc<Server>,
        link: Link,
        is_for_all: bool,
    ) -> Result<Connection, String> {
        // Runs follow the client's session: a temporary session of the server must not start a run without taint.
        let session = request.session.name.as_ref().and_then(|name| name.parse().ok());
        let mediator = |run| server.mediator(&request.caller, session.clone(), run);
        let run = Some(request.mediator.scope.run.as_str()).filter(|run| !run.is_empty());
        let named = mediator(run).or_else(|error| if is_for_all { mediator(None) } else { Err(error) });
        let mut mediator = named.map_err(|error| error.to_string())?;
        mediator.scope.agent.clone_from(&request.mediator.scope.agent);
        Ok(Connection {
            request: request.clone(),
            server,
            link,
            is_temporary: false,
            notice: None,
            mediator,
            signed_link: OnceCell::new(),
        })
    }

    /// A connection in the server's part of the client's session, or else a new one. It is checked before any call is decided, because a call
    /// that fails on a lost session would consume its approval.
    pub async fn open(request: &Arc<Request>, server: Arc<Server>, purpose: Purpose) -> Result<Connection, String> {
        let (is_for_all, name) = (purpose == Purpose::All, &server.name);
        let (is_bridged, has_session) = (server.upstream.is_bridged(), request.session.name.is_some());
        // A call must not continue in a new process, which only this replica would know.
        let needs_session = is_bridged && has_session && !is_for_all;
        let over = |link: &Link| Connection::over(request, server.clone(), link.clone(), is_for_all);
        let first = request.session.links.get(name);
        if let Some(connection) = first.map(over).transpose()? {
            match connection.refusal().await? {
                None => return Ok(connection),
                Some(StatusCode::NOT_FOUND) if needs_session => return Err(SESSION_LOST.to_owned()),
                Some(_) if needs_session => return Err(format!("a session of {name} serves one end user")),
                Some(_) => {}
            }
        }
        let latest = async || {
            let latest = if is_bridged { Ok(Default::default()) } else { links::latest(request, name).await };
            latest.map_err(|error| format!("the session of {name} could not be read from the ledger: {error}"))
        };
        let replacement = latest().await?;
        if let Some(connection) = replacement.link.as_ref().map(over).transpose()?
            && connection.refusal().await?.is_none()
        {
            return Ok(connection);
        }
        let (mut connection, _) = Connection::greet(request, server.clone(), is_for_all, false).await?;
        if needs_session {
            // It was down at `initialize`, so only a new session includes it.
            return Err(SESSION_LOST.to_owned());
        }
        if !connection.link.is_stateless() {
            let initialized = json!({"jsonrpc": "2.0", "method": "notifications/initialized"});
            connection.send(Some(&initialized.to_string())).await;
        }
        // Only a call's result can tell the model of a loss, so only a call replaces a session.
        let is_kept = purpose == Purpose::Call && has_session && (first.is_some() || connection.link.1.is_some());
        if is_kept && !replacement.is_unreadable() && connection.refusal().await?.is_none() {
            match links::record(request, name, &replacement, &connection.link).await? {
                true => connection.is_temporary = false,
                false => connection = over(&latest().await?.link.ok_or("its session is being replaced; try again")?)?,
            }
            if first.is_some() || replacement.is_recorded {
                tracing::info!(server = name, "the server has lost a session; /mcp has opened another");
                let lost = "has lost its session, and with it the state that earlier calls have left there";
                connection.notice = Some(format!("Note: {name} {lost}. This and later calls use a new session."));
            }
        } else if purpose == Purpose::Call && connection.link.1.is_some() {
            let cause = "keeps its state in a session, and this connection has none with it";
            let remedy = if replacement.is_unreadable() { " Reconnect the client to get one." } else { "" };
            connection.notice = Some(format!("Note: {name} {cause}, so each call starts without that state.{remedy}"));
        }
        Ok(connection)
    }

    /// Whether the client's session id contains this session, so that its stream of changes is that of this session.
    pub fn is_in_session_id(&self) -> bool {
        self.request.session.links.get(&self.server.name) == Some(&self.link)
    }

    /// A new connection, in the client's kind of version if the server has it, and the server's description of itself. If that `is_shown` to the
    /// client, it passes an exchange.
    pub async fn greet(
        request: &Arc<Request>,
        server: Arc<Server>,
        is_for_all: bool,
        is_shown: bool,
    ) -> Result<(Connection, String), String> {
        let session = &request.session;
        let versions: [&str; 2] =
            if session.is_stateless() { [STATELESS, NEWEST_WITH_SESSIONS] } else { [&session.version, STATELESS] };
        let mut causes = Vec::new();
        for version in versions {
            let mut connection = Connection::over(request, server.clone(), Link(version.to_owned(), None), is_for_all)?;
            connection.is_temporary = true;
            let greeted = match version {
                STATELESS => connection.discover(is_shown).await,
                _ => connection.initialize(is_shown).await,
            };
            match greeted {
                Ok(description) => return Ok((connection, description)),
                Err(cause) => causes.push(cause),
            }
        }
        causes.dedup();
        Err(causes.join("; "))
    }

    async fn discover(&self, is_shown: bool) -> Result<String, String> {
        let asked = timeout(PROBE_TIMEOUT, self.ask("server/discover", &json!({}), is_shown)).await;
        let (_, result) = asked.map_err(|_| format!("{} did not respond to `server/discover`", self.server.name))??;
        let versions = raw::elements(raw::at(&result, &["supportedVersions"]).unwrap_or_default());
        match versions.iter().any(|version| raw::string(version, &[]).as_deref() == Some(STATELESS)) {
            true => Ok(result),
            false => Err(format!("{} does not support {STATELESS}", self.server.name)),
        }
    }

    async fn initialize(&mut self, is_shown: bool) -> Result<String, String> {
        let session = &self.request.session;
        let (capabilities, client) = (session.capabilities_for(false), session.client_info());
        let params = json!({"protocolVersion": self.link.0, "capabilities": capabilities, "clientInfo": client});
        let (headers, result) = self.ask("initialize", &params, is_shown).await?;
        let is_date = |version: &String| version.len() == STATELESS.len() && version.as_str() < STATELESS;
        let version = raw::string(&result, &["protocolVersion"]).filter(is_date);
        let id = headers.get(SESSION).and_then(|id| id.to_str().ok()).map(str::to_owned);
        self.link = Link(version.unwrap_or_else(|| self.link.0.clone()), id);
        Ok(result)
    }

    /// The status, if the server no longer knows the session. The specification asks for 404, and many servers return 400.
    async fn refusal(&self) -> Result<Option<StatusCode>, String> {
        if self.link.1.is_none() {
            return Ok(None);
        }
        let ping = own_request("ping", &json!({}))?;
        let status = async {
            let reply = self.send_unseen(Method::POST, "ping", Some(ping)).await?;
            let status = reply.status;
            result_of(reply).await;
            Ok::<_, Failure>(status)
        };
        match timeout(PROBE_TIMEOUT, status).await {
            Ok(Ok(status)) => Ok([StatusCode::NOT_FOUND, StatusCode::BAD_REQUEST].contains(&status).then_some(status)),
            Ok(Err(failure)) if !failure.may_have_run => Err(failure.message),
            // A server that is busy with another call, or mishandles `ping`, still has the session.
            _ => Ok(None),
        }
    }

    /// The headers and the result of a request of the gateway's own. An error quotes nothing of the server's.
    async fn ask(&self, method: &'static str, params: &Value, is_shown: bool) -> Result<(HeaderMap, String), String> {
        let text = own_request(method, params)?;
        let (status, headers, result) = if is_shown {
            let mut messages = self.send(Some(&text)).await;
            (messages.status, messages.headers.clone(), messages.result().await)
        } else {
            let reply = self
                .send_unseen(Method::POST, method, Some(self.adapted(&text)))
                .await
                .map_err(|failure| failure.message)?;
            (reply.status, reply.headers.clone(), result_of(reply).await)
        };
        let failed = || format!("`{method}` of {} failed (HTTP {})", self.server.name, status.as_u16());
        Ok((headers, result.filter(|_| status.is_success()).ok_or_else(failed)?))
    }

    /// Sends a request of which the client sees nothing, so that it needs neither a decision nor a record.
    fn send_unseen(
        &self,
        verb: Method,
        method: &'static str,
        body: Option<String>,
    ) -> impl Future<Output = Result<Reply, Failure>> + use<> {
        let (server, mediator, mut headers) = (self.server.clone(), self.mediator.clone(), self.headers(method));
        // A session that the client has asked for begins with a handshake that the client sees.
        headers.extend((method == "initialize" && server.upstream.is_bridged()).then_some(TEMPORARY));
        async move {
            let sent =
                timeout(server.silence, server.upstream.send(&mediator, verb, headers, body.map(Into::into))).await;
            let sent = sent.map_err(|_| Failure::unknown(format!("{} did not respond in time", server.name)))?;
            sent.map_err(|failure| Failure { message: server.scrubbed(&failure.message), ..failure })
        }
    }

    /// The headers of a message. Only a call keeps the client's `Mcp-Param-*`, which the exchange checks.
    fn headers(&self, method: &str) -> HeaderMap {
        let client = &self.request.headers;
        let mut headers = if method == "tools/call" { client.clone() } else { for_method(client, "") };
        for name in [METHOD, NAME, SESSION, VERSION, header::ACCEPT] {
            headers.remove(name);
        }
        let repeated = [
            (SESSION, self.link.1.as_deref()),
            (VERSION, (method != "initialize").then_some(self.link.0.as_str())),
            (METHOD, self.link.is_stateless().then_some(method)),
        ];
        headers
            .extend(repeated.into_iter().filter_map(|(name, value)| Some((name, value?.parse::<HeaderValue>().ok()?))));
        headers
    }

    /// A request with the `_meta` of the server's version.
    fn adapted(&self, text: &str) -> String {
        let (session, is_stateless) = (&self.request.session, self.link.is_stateless());
        let meta = [
            (META_VERSION, STATELESS.into()),
            (META_CAPABILITIES, session.capabilities_for(true)),
            (META_CLIENT, session.client_info()),
        ];
        let own = raw::at(text, &["params", "_meta"]).unwrap_or("{}").to_owned();
        let adapted = meta.iter().fold(own.clone(), |adapted, (key, value): &(_, Value)| {
            raw::with(&adapted, &[key], is_stateless.then(|| value.to_string()).as_deref())
        });
        if adapted == own { text.to_owned() } else { raw::with(text, &["params", "_meta"], Some(&adapted)) }
    }

    /// Passes a message through an exchange, or without one opens the server's stream.
    pub async fn send(&self, text: Option<&str>) -> Messages {
        let read = |text: &str| {
            let text = if raw::at(text, &["method"]).is_some() { self.adapted(text) } else { text.to_owned() };
            let unreadable = |error| protocol_error(None, assent_mcp::PARSE_ERROR, &format!("not forwarded: {error}"));
            // The mediator has the client's name.
            Ok(ClientMessage { agent: None, ..ClientMessage::of(&Message::read(&text).map_err(unreadable)?)? })
        };
        let message = match text.map(read).transpose() {
            Ok(message) => message,
            Err(error) => return Messages::of(json_response(StatusCode::BAD_REQUEST, error)),
        };
        let mut headers = self.headers(message.as_ref().map_or("", |message| &message.method));
        if let Some(message) = message.as_ref().filter(|_| self.link.is_stateless()) {
            let name = ["name", "uri"].iter().find_map(|name| raw::string(&message.text, &["params", name]));
            headers.extend(name.and_then(|name| headers::encoded(&name)).map(|name| (NAME, name)));
            if let Some(call) = message.call.as_ref().filter(|_| !self.request.session.is_stateless()) {
                // The client's version has no `Mcp-Param-*`, so they come from the tool's declaration.
                let (server, mediator) = (&*self.server, &self.mediator);
                let lookup = Lookup { server, mediator, headers: &headers, message: &message.text };
                let (_, params) = Box::pin(lookup.tool(&call.tool)).await.ok().flatten().unzip();
                let params = params.unwrap_or_default();
                headers = headers::for_replacement(&headers, &call.tool, &message.text, &params);
            }
        }
        let method = if message.is_some() { Method::POST } else { Method::GET };
        let forwarded = Forwarded { method, headers, message, parent: self.request.parent, ticket: None };
        Messages::of(exchange(&self.request.gateway, &self.server, self.mediator.clone(), forwarded).await)
    }

    /// What the client's response to a request of the server needs in addition to its session: the link, unless the session id has it.
    pub async fn return_address(&self) -> Result<Option<&String>, BadRequest> {
        let sign = || self.request.signed_link(&self.server.name, &self.link);
        if self.is_in_session_id() { Ok(None) } else { self.signed_link.get_or_try_init(sign).await.map(Some) }
    }

    /// The connection for the client's response to a request of a server.
    pub async fn returning(request: &Arc<Request>, server: &str, address: Option<String>) -> Option<Connection> {
        let link = match address {
            None => request.session.links.get(server)?.clone(),
            Some(signed) => request.verified_link(server, &signed).await?,
        };
        Connection::over(request, request.gateway.servers.get(server)?.clone(), link, true).ok()
    }

    /// Ends the server's session.
    pub fn end(&self) -> impl Future<Output = ()> + use<> {
        let ending = self.link.1.is_some().then(|| self.send_unseen(Method::DELETE, "", None));
        async move {
            if let Some(ending) = ending {
                // The server ends it when it is idle.
                let _ = timeout(SERVER_TIMEOUT, ending).await;
            }
        }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        if let Some(runtime) = Handle::try_current().ok().filter(|_| self.is_temporary) {
            runtime.spawn(self.end());
        }
    }
}
