//! An MCP server behind the gateway, reached over streamable HTTP.

use std::time::Duration;

use assent_ledger::hash::sha256;
use assent_mcp::{Id, Mediator, MessageError, ReplicaCache};
use assent_sdk::guard::Scope;
use bytes::Bytes;
use hyper::header::{self, HeaderMap, HeaderValue};
use reqwest::Method;
use serde_json::json;
use tokio::sync::broadcast;

use super::catalog::Catalog;
use super::reply::Reply;
use crate::arguments::Arguments;
use crate::callers::Caller;
use crate::config::Config;
use crate::config::mcp::{McpSettings, Runs};
use crate::error::{Failure, GatewayError};
use crate::large::LargeQueue;
use crate::secrets::Secrets;
use crate::setup::Setup;
use crate::web::client::authority;
use crate::web::service::{REDIRECTS_MAX, Service, ServiceSettings, redirect_target};

/// Cancellations that a request may lag behind before it misses one.
const CANCELLATIONS_AHEAD: usize = 1_024;

/// A session id as the server knows it; absent without a session.
pub type SessionId = Option<HeaderValue>;

/// One server.
pub struct Server {
    /// Its name in the configuration.
    pub name: String,
    /// The environment whose policy decides its calls.
    pub environment: String,
    /// Longest silence while a request is open.
    pub silence: Duration,
    /// Its tools.
    pub catalog: Catalog,
    /// The requests that clients cancel. Without a session, one client's ids could be another's.
    pub cancellations: broadcast::Sender<(HeaderValue, Id)>,
    /// The queue of its clients' large messages.
    pub large_requests: LargeQueue,
    large_replies: LargeQueue,
    runs: Runs,
    service: Service,
    secrets: Secrets,
    cache: ReplicaCache,
}

impl Server {
    /// Validates the settings and opens their secrets.
    pub fn new(config: &Config, secrets: &Secrets, name: &str, settings: &McpSettings) -> Result<Server, GatewayError> {
        let silence = Duration::from_secs(settings.seconds);
        let service = ServiceSettings {
            url: &settings.url,
            headers: &settings.headers,
            secret_headers: &settings.secret_headers,
            secrets: &settings.secrets,
            secret_origins: &[],
            ca: settings.ca.as_deref(),
            networks: settings.private_networks.as_ref().unwrap_or(&config.private_networks),
        };
        let service =
            Service::new(&Setup { directory: &config.directory, secrets, time: silence, only_reads: None }, &service)?;
        if service.template.arguments().next().is_some() {
            return Err(GatewayError(
                "url: an MCP server's URL has placeholders only for secrets, {secret:NAME}".to_owned(),
            ));
        }
        Ok(Server {
            name: name.to_owned(),
            environment: settings.environment.clone().unwrap_or_else(|| name.to_owned()),
            silence,
            catalog: Catalog::default(),
            cancellations: broadcast::Sender::new(CANCELLATIONS_AHEAD),
            large_requests: LargeQueue::new(),
            large_replies: LargeQueue::new(),
            runs: settings.runs,
            service,
            secrets: secrets.clone(),
            cache: ReplicaCache::default(),
        })
    }

    /// Checks the address, without sending a request.
    pub fn check(&self) -> Result<(), GatewayError> {
        self.service.check()
    }

    /// The mediator of one request in a caller's session. `run` is the run that its header names.
    pub fn mediator(&self, caller: &Caller, session: SessionId, run: Option<&str>) -> Result<Mediator, MessageError> {
        let subject = caller.subject.as_str();
        let scope = Scope { environment: self.environment.clone(), subject: subject.to_owned(), ..Scope::default() };
        let warn = |text: &str| tracing::warn!("{}", text.escape_debug());
        let mediator = Mediator::new(caller.ledger.guard(), scope, self.name.clone(), warn).in_replica(&self.cache);
        let mut mediator = if self.runs == Runs::Shared { mediator } else { mediator.with_named_runs() };
        if let Some(session) = session.as_ref().filter(|_| self.runs == Runs::Session) {
            mediator.scope.run = self.run_of(subject, session);
        }
        caller.ledger.end_user().map_or(Ok(()), |end_user| mediator.name_end_user(end_user))?;
        run.map_or(Ok(()), |run| mediator.name_run(run))?;
        Ok(mediator)
    }

    /// The run of a session: the same on every replica, and a digest, because a session id may be a secret.
    fn run_of(&self, subject: &str, session: &HeaderValue) -> String {
        let owner = json!(["assent mcp run", self.name, subject]).to_string();
        format!("mcp-{:.32}", sha256(&[owner.as_bytes(), session.as_bytes()]).to_string())
    }

    /// Sends a request. A redirect that asks for the same request within the origin is followed, as when a final slash is missing.
    pub async fn send(&self, method: Method, mut headers: HeaderMap, body: Option<Bytes>) -> Result<Reply, Failure> {
        headers.entry(header::ACCEPT).or_insert(HeaderValue::from_static("application/json, text/event-stream"));
        headers.insert(header::ACCEPT_ENCODING, HeaderValue::from_static("identity"));
        if body.is_some() {
            headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
        }
        let mut url = self.service.url(&Arguments::default(), false)?;
        for _ in 0..=REDIRECTS_MAX {
            let response = self.service.send(method.clone(), &url, headers.clone(), body.clone()).await?;
            let status = response.status();
            match redirect_target(&url, &response) {
                Some(next) if next.origin() == url.origin() && matches!(status.as_u16(), 307 | 308) => url = next,
                next if status.is_redirection() => {
                    let target =
                        next.map(|next| format!(" to {}://{}", next.scheme(), authority(&next))).unwrap_or_default();
                    let message =
                        format!("{} redirects ({status}){target}, which is not followed; correct its url", self.name);
                    return Err(Failure {
                        // Servers send these after they have processed a request.
                        may_have_run: matches!(status.as_u16(), 302 | 303),
                        message: self.secrets.scrub(&message),
                        output: None,
                    });
                }
                _ => return Reply::new(response, self.secrets.clone(), self.large_replies.ticket()),
            }
        }
        Err(format!("{} redirects more than {REDIRECTS_MAX} times", self.name).into())
    }

    /// The text without the gateway's secrets.
    pub fn scrubbed(&self, text: &str) -> String {
        self.secrets.scrub(text)
    }
}
