//! HTTP requests to an MCP server.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use assent_mcp::{Kind, Message};
use assent_sdk::Client;
use bytes::Bytes;
use hyper::header::{self, HeaderMap, HeaderValue};
use reqwest::{Method, Response, StatusCode};
use serde_json::json;
use tokio::time::timeout;
use url::Url;

use crate::arguments::Arguments;
use crate::config::Config;
use crate::config::mcp::McpSettings;
use crate::error::{Failure, GatewayError};
use crate::large::LargeQueue;
use crate::mcp::headers::{SESSION, VERSION, for_method};
use crate::mcp::reply::{LEGACY_SERVER, Reply};
use crate::oauth::requester::Requester;
use crate::secrets::Secrets;
use crate::setup::Setup;
use crate::web::client::authority;
use crate::web::service::{REDIRECTS_MAX, Service, ServiceSettings, redirect_target};

/// How long a server that has refused a POST may take to show that it speaks HTTP+SSE.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// A server with a URL.
pub struct Remote {
    /// Its name in the configuration.
    pub name: String,
    service: Service,
    secrets: Secrets,
    large_replies: LargeQueue,
    /// Whether a message of this replica has reached the server.
    is_contacted: AtomicBool,
    /// Whether the server has redirected one.
    has_redirected: AtomicBool,
}

impl Remote {
    /// Validates the settings and opens their secrets.
    pub fn new(config: &Config, setup: &Setup<'_>, name: &str, settings: &McpSettings) -> Result<Remote, GatewayError> {
        let service = ServiceSettings {
            url: &settings.url,
            headers: &settings.headers,
            secret_headers: &settings.secret_headers,
            secrets: &settings.secrets,
            secret_origins: &[],
            no_effect_statuses: &settings.no_effect_statuses,
            ca: settings.ca.as_deref(),
            networks: settings.private_networks.as_ref().unwrap_or(&config.private_networks),
        };
        let service = Service::new(setup, &service)?;
        if service.template.arguments().next().is_some() {
            return Err(GatewayError(
                "url: an MCP server's URL has placeholders only for secrets, {secret:NAME}".to_owned(),
            ));
        }
        Ok(Remote {
            name: name.to_owned(),
            service,
            secrets: setup.secrets.clone(),
            large_replies: LargeQueue::new(),
            is_contacted: AtomicBool::new(false),
            has_redirected: AtomicBool::new(false),
        })
    }

    /// Checks the address, without sending a request.
    pub fn check(&self) -> Result<(), GatewayError> {
        self.service.check()
    }

    /// See [`Service::is_ready`].
    pub fn is_ready(&self, caller: &Requester) -> bool {
        self.url().is_ok_and(|url| self.service.is_ready(&url, caller))
    }

    /// See [`Service::prepare`].
    pub async fn prepare(&self, caller: &Requester) -> Result<(), String> {
        self.service.prepare(&self.url()?, caller).await
    }

    /// Sends a request of streamable HTTP. A server that speaks HTTP+SSE instead is an error.
    pub async fn send(
        &self,
        method: Method,
        headers: HeaderMap,
        body: Option<Bytes>,
        caller: &Requester,
    ) -> Result<Reply, Failure> {
        let is_post = method == Method::POST;
        // A server that speaks both transports may also name its endpoint to a client that has completed the handshake.
        let is_first = !headers.contains_key(SESSION) && (is_post || !headers.contains_key(VERSION));
        let (mut reply, _) = self.request(method, self.url()?, headers, body, caller).await?;
        reply.rejects_endpoint = is_first;
        let has_no_route = reply.status == StatusCode::METHOD_NOT_ALLOWED
            || (reply.status == StatusCode::NOT_FOUND && !reply.is_json());
        if is_first && is_post && has_no_route && matches!(timeout(PROBE_TIMEOUT, self.listen(caller)).await, Ok(Ok(_)))
        {
            tracing::warn!(server = self.name, "{LEGACY_SERVER}");
            return Err(reply.failure(LEGACY_SERVER.to_owned()));
        }
        Ok(reply)
    }

    /// Opens a stream of HTTP+SSE, and returns it with the URL for its messages.
    pub async fn listen(&self, caller: &Requester) -> Result<(Reply, Url), Failure> {
        let headers = HeaderMap::from_iter([(header::ACCEPT, HeaderValue::from_static("text/event-stream"))]);
        let (mut reply, url) = self.request(Method::GET, self.url()?, headers, None, caller).await?;
        let (name, status) = (&self.name, reply.status);
        reply.check_credentials(name)?;
        let endpoint = if reply.is_stream() { reply.endpoint().await } else { None };
        let endpoint = endpoint.ok_or_else(|| {
            let advice = "correct its url, or remove `transport` if it speaks streamable HTTP";
            format!("{name} opened no stream of HTTP+SSE ({status}); {advice}")
        })?;
        // The messages carry the credentials.
        let endpoint = url.join(endpoint.trim()).ok().and_then(|url| crate::url_syntax::parse(url.as_str()).ok());
        let endpoint = endpoint.filter(|endpoint| endpoint.origin() == url.origin());
        Ok((reply, endpoint.ok_or_else(|| format!("{name} names an endpoint outside the origin of its url"))?))
    }

    fn url(&self) -> Result<Url, String> {
        self.service.url(&Arguments::default(), false)
    }

    /// Sends a request, and returns the reply with its URL. A redirect within the origin, as for a missing final slash, is followed. A call is sent
    /// only once, because a server may act and then redirect; unless the server is known not to redirect, a `tools/list` finds its URL first.
    pub async fn request(
        &self,
        method: Method,
        mut url: Url,
        mut headers: HeaderMap,
        body: Option<Bytes>,
        caller: &Requester,
    ) -> Result<(Reply, Url), Failure> {
        headers.entry(header::ACCEPT).or_insert(HeaderValue::from_static("application/json, text/event-stream"));
        headers.insert(header::ACCEPT_ENCODING, HeaderValue::from_static("identity"));
        if body.is_some() {
            headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
        }
        let may_repeat = body.as_deref().is_none_or(may_repeat);
        if !may_repeat && (!self.is_contacted.load(Ordering::Acquire) || self.has_redirected.load(Ordering::Acquire)) {
            url = Box::pin(self.locate(url, &headers, caller)).await?;
        }
        let is_message = body.is_some();
        let followed = self.follow((method, may_repeat), url, headers, body, caller).await;
        let has_arrived =
            followed.as_ref().map_or_else(|failure| failure.may_have_run, |(it, _)| !is_unavailable(it.status()));
        self.is_contacted.fetch_or(is_message && has_arrived, Ordering::Release);
        let (response, url) = followed?;
        let mut reply = Reply::new(response, self.secrets.clone(), self.large_replies.ticket())?;
        reply.has_no_effect = self.service.has_no_effect(reply.status);
        Ok((reply, url))
    }

    /// The URL at which a `tools/list` arrives. It is not cached, because it may depend on the caller or the session.
    async fn locate(&self, url: Url, headers: &HeaderMap, caller: &Requester) -> Result<Url, String> {
        let id = Client::request_id().map_err(|error| error.to_string())?;
        let list = json!({"jsonrpc": "2.0", "id": format!("assent-{id}"), "method": "tools/list"}).to_string();
        let headers = for_method(headers, "tools/list");
        let sent = self.follow((Method::POST, true), url, headers, Some(list.into()), caller).await;
        let (response, url) = sent.map_err(|failure| failure.message)?;
        let status = response.status();
        if is_unavailable(status) { Err(format!("{} is unavailable ({status})", self.name)) } else { Ok(url) }
    }

    async fn follow(
        &self,
        (method, may_repeat): (Method, bool),
        mut url: Url,
        headers: HeaderMap,
        body: Option<Bytes>,
        caller: &Requester,
    ) -> Result<(Response, Url), Failure> {
        let mut requested = Vec::new();
        for _ in 0..=REDIRECTS_MAX {
            url.set_fragment(None);
            if requested.contains(&url) {
                return Err(Failure::presumed(format!("{} redirects in a loop", self.name)));
            }
            requested.push(url.clone());
            let response =
                self.service.send((method.clone(), may_repeat), &url, headers.clone(), body.clone(), caller).await?;
            let status = response.status();
            if !status.is_redirection() {
                return Ok((response, url));
            }
            let next = redirect_target(&url, &response);
            let is_move = |next: &Url| next.origin() == url.origin() && matches!(status.as_u16(), 307 | 308);
            let advice = match next.clone().filter(is_move) {
                Some(next) => {
                    self.has_redirected.fetch_or(body.is_some(), Ordering::Release);
                    if may_repeat || self.service.has_no_effect(status) {
                        url = next;
                        continue;
                    }
                    "a call is sent only once"
                }
                None => "correct its url",
            };
            let target = next.map(|next| format!(" to {}://{}", next.scheme(), authority(&next))).unwrap_or_default();
            let message = format!("{} redirects ({status}){target}, which is not followed; {advice}", self.name);
            // Servers send these two after they have processed a request.
            let looks_refused = !matches!(status.as_u16(), 302 | 303);
            let has_no_effect = self.service.has_no_effect(status);
            return Err(Failure::of_status(has_no_effect, looks_refused, self.secrets.scrub(&message)));
        }
        Err(Failure::presumed(format!("{} redirects more than {REDIRECTS_MAX} times", self.name)))
    }
}

/// Whether a message may reach the server twice. One that the policy decides is permitted, and charged, once.
fn may_repeat(message: &[u8]) -> bool {
    match str::from_utf8(message).ok().and_then(|text| Message::read(text).ok()).map(|message| message.kind) {
        Some(Kind::Request { method, .. } | Kind::Notification { method, .. }) => assent_mcp::passes(&method),
        Some(Kind::Answer { .. }) => true,
        None => false,
    }
}

/// Whether a status is one that a proxy sends before the server can redirect.
fn is_unavailable(status: StatusCode) -> bool {
    matches!(status.as_u16(), 429 | 502..=504)
}
