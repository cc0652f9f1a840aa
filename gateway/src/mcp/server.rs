//! An MCP server behind the gateway.

use std::time::Duration;

use assent_ledger::hash::sha256;
use assent_mcp::{Mediator, MessageError, ReplicaCache};
use assent_sdk::guard::Scope;
use hyper::header::HeaderValue;
use serde_json::json;

use super::cancellations::Cancellations;
use super::catalog::Catalog;
use super::upstream::Upstream;
use crate::callers::Caller;
use crate::config::Config;
use crate::config::mcp::{McpSettings, Runs};
use crate::error::GatewayError;
use crate::large::LargeQueue;
use crate::oauth::requester::Requester;
use crate::secrets::Secrets;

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
    pub cancellations: Cancellations,
    /// The queue of its clients' large messages.
    pub large_requests: LargeQueue,
    /// The transport.
    pub upstream: Upstream,
    runs: Runs,
    secrets: Secrets,
    cache: ReplicaCache,
}

impl Server {
    /// Validates the settings and opens their secrets.
    pub fn new(config: &Config, secrets: &Secrets, name: &str, settings: &McpSettings) -> Result<Server, GatewayError> {
        let upstream = Upstream::new(config, secrets, name, settings)?;
        Ok(Server {
            name: name.to_owned(),
            environment: settings.environment.clone().unwrap_or_else(|| name.to_owned()),
            silence: Duration::from_secs(settings.seconds),
            catalog: Catalog::default(),
            cancellations: Cancellations::new(!upstream.is_bridged()),
            large_requests: LargeQueue::new(),
            upstream,
            runs: settings.runs,
            secrets: secrets.clone(),
            cache: ReplicaCache::default(),
        })
    }

    /// Checks the address or the program, without sending a request.
    pub fn check(&self) -> Result<(), GatewayError> {
        self.upstream.check()
    }

    /// The mediator of one request in a caller's session. `run` is the run that its header names.
    pub fn mediator(&self, caller: &Caller, session: SessionId, run: Option<&str>) -> Result<Mediator, MessageError> {
        let subject = caller.subject.as_str();
        let scope = Scope { environment: self.environment.clone(), subject: subject.to_owned(), ..Scope::default() };
        let warn = |text: &str| tracing::warn!("{}", text.escape_debug());
        let mediator = Mediator::new(caller.ledger.guard(), scope, self.name.clone(), warn)
            .in_replica(&self.cache)
            .with_attachment(Requester::new(subject, &caller.ledger));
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

    /// The text without the gateway's secrets.
    pub fn scrubbed(&self, text: &str) -> String {
        self.secrets.scrub(text)
    }
}
