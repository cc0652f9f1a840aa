//! The stream of changes: `GET` in a session, and `subscriptions/listen` without one. It merges the servers' streams and watches the policies.

use std::sync::Arc;
use std::time::Duration;

use assent_mcp::{Id, SUBSCRIPTION};
use assent_platform::backoff::Backoff;
use assent_sdk::ClientError;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::connection::{Connection, Messages, Purpose};
use super::forward::translated;
use super::raw;
use super::request::{Request, own_request};
use crate::mcp::downstream::{Downstream, keep_alive_interval};
use crate::mcp::server::Server;

/// How often the ledger is asked for the active policies.
const POLL_INTERVAL: Duration = Duration::from_secs(3);
/// The first and the longest pause before a server's stream is opened again.
const PAUSES: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(30));
/// How long the client's stream waits for those of the servers. A server that takes longer is announced as changed.
const START_TIMEOUT: Duration = Duration::from_millis(400);
/// Most resources of one subscription. Each may need a request to its server.
const RESOURCES_MAX: usize = 1_000;
const CHANGES: [&str; 3] =
    ["notifications/tools/list_changed", "notifications/prompts/list_changed", "notifications/resources/list_changed"];

/// The notifications that a stateless client requests.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Filter {
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    tools_list_changed: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    prompts_list_changed: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    resources_list_changed: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    resource_subscriptions: Vec<String>,
}

impl Filter {
    /// The filter of a `subscriptions/listen`.
    pub fn of(request: &str) -> Result<Filter, String> {
        let filter = serde_json::from_str(raw::at(request, &["params", "notifications"]).unwrap_or("{}"));
        let filter: Filter = filter.map_err(|error| format!("`notifications` cannot be read: {error}"))?;
        match filter.resource_subscriptions.len() {
            ..=RESOURCES_MAX => Ok(filter),
            _ => Err(format!("a subscription may name at most {RESOURCES_MAX} resources")),
        }
    }

    fn passes(&self, message: &str) -> bool {
        let method = raw::string(message, &["method"]).unwrap_or_default();
        let lists = [self.tools_list_changed, self.prompts_list_changed, self.resources_list_changed];
        CHANGES.iter().zip(lists).any(|(change, is_wanted)| is_wanted && *change == method)
            || (method == "notifications/resources/updated" && !self.resource_subscriptions.is_empty())
    }
}

/// The part of a client's stream that one task feeds.
#[derive(Clone)]
struct Source {
    request: Arc<Request>,
    filter: Arc<Filter>,
    client: mpsc::Sender<String>,
    /// Whether the client's stream has begun, so that it may have missed a change.
    has_begun: watch::Receiver<bool>,
}

impl Source {
    async fn announce(&self, changes: &[&str]) {
        for method in changes {
            // It fails when the client has left, which ends this task.
            let _ = self.client.send(json!({"jsonrpc": "2.0", "method": method}).to_string()).await;
        }
    }

    /// A server's stream; `None` if the server has none.
    async fn open(&self, server: &Arc<Server>) -> Result<Option<(Connection, Messages)>, String> {
        let connection = match (server.upstream.is_bridged(), self.request.session.links.get(&server.name)) {
            (false, _) => Connection::open(&self.request, server.clone(), Purpose::All).await?,
            (true, Some(link)) => Connection::over(&self.request, server.clone(), link.clone(), true)?,
            // A process that is started only for this stream would serve no call, and keep others from starting.
            (true, None) => return Ok(None),
        };
        let names = &self.request.gateway.endpoint.names;
        let resources = self.filter.resource_subscriptions.iter().filter_map(|uri| names.resource(uri));
        let uris: Vec<_> = resources.filter(|(of, _)| *of == server.name).map(|(_, uri)| uri.to_owned()).collect();
        let messages = if connection.link.is_stateless() {
            let filter = Filter { resource_subscriptions: uris, ..(*self.filter).clone() };
            connection.send(Some(&own_request("subscriptions/listen", &json!({"notifications": filter}))?)).await
        } else {
            for uri in uris {
                connection.send(Some(&own_request("resources/subscribe", &json!({"uri": uri}))?)).await.result().await;
            }
            connection.send(None).await
        };
        match messages.status.as_u16() {
            _ if messages.is_stream() => Ok(Some((connection, messages))),
            409 | 429 | 500 | 502.. => Err(format!("its stream was refused ({})", messages.status)),
            _ => Ok(None),
        }
    }

    /// Passes on a server's messages. When the server leaves or returns, so do its tools.
    async fn follow(self, server: Arc<Server>, started: mpsc::Sender<()>) {
        let (mut backoff, mut started) = (Backoff::new(PAUSES.0, PAUSES.1), Some(started));
        let session = &self.request.session;
        let mut was_up = session.name.as_ref().map(|_| session.links.contains_key(&server.name));
        loop {
            let opened = self.open(&server).await;
            let may_have_missed = *self.has_begun.borrow() && matches!(opened, Ok(Some(_)));
            drop(started.take());
            if was_up.replace(opened.is_ok()).is_some_and(|was_up| was_up != opened.is_ok()) || may_have_missed {
                self.announce(&CHANGES).await;
            }
            match opened {
                Ok(Some((connection, mut messages))) => {
                    let since = Instant::now();
                    while let Some(text) = messages.next().await {
                        self.pass(&connection, &text).await;
                    }
                    // Its session has ended, or a newer stream of the client has replaced this one.
                    if server.upstream.is_bridged() {
                        return self.announce(&CHANGES).await;
                    }
                    if since.elapsed() > PAUSES.1 {
                        backoff.reset();
                    }
                }
                Ok(None) => return,
                Err(cause) => tracing::debug!(server = server.name, cause, "no stream of changes"),
            }
            sleep(backoff.jittered_pause(Duration::ZERO)).await;
        }
    }

    async fn pass(&self, connection: &Connection, text: &str) {
        // The gateway's own subscription is not the client's concern.
        let method = raw::string(text, &["method"]);
        if method.is_some_and(|method| method != "notifications/subscriptions/acknowledged")
            && let Some(text) = translated(connection, "", text).await
        {
            let _ = self.client.send(raw::with(&text, &["params", "_meta", SUBSCRIPTION], None)).await;
        }
    }

    /// Announces each change of the policies. Completes when the caller's credential has expired, so that the client reconnects with a new one.
    async fn watch_policies(self, started: mpsc::Sender<()>) {
        let (mut known, mut started, mut has_worked) = (self.request.session.policies.clone(), Some(started), false);
        loop {
            let policies = self.request.policies().await;
            let may_have_missed = *self.has_begun.borrow();
            drop(started.take());
            match policies {
                Ok(now) => {
                    has_worked = true;
                    if known.replace(now.clone()).map_or(may_have_missed, |before| before != now) {
                        self.announce(&CHANGES[..1]).await;
                    }
                }
                Err(ClientError::Refused { .. }) if has_worked => return,
                Err(_) => {}
            }
            sleep(POLL_INTERVAL).await;
        }
    }
}

/// Opens the stream. `subscription` is the id and the filter of a stateless client's request.
pub async fn open(request: Arc<Request>, subscription: Option<(Id, Filter)>) -> Response {
    let slot = match request.gateway.capacity.stream() {
        Ok(slot) => slot,
        Err(overloaded) => return overloaded.response(),
    };
    let (sender, response) = oneshot::channel();
    tokio::spawn(async move {
        let _slot = slot;
        serve(request, subscription, Downstream::Waiting(sender)).await;
    });
    response.await.unwrap_or_else(|_| StatusCode::INTERNAL_SERVER_ERROR.into_response())
}

async fn serve(request: Arc<Request>, subscription: Option<(Id, Filter)>, mut client: Downstream) {
    let all = Filter {
        tools_list_changed: true,
        prompts_list_changed: true,
        resources_list_changed: true,
        ..Filter::default()
    };
    let (id, mut filter) = subscription.map_or((None, all), |(id, filter)| (Some(id), filter));
    let gateway = request.gateway.clone();
    filter.resource_subscriptions.retain(|uri| gateway.endpoint.names.resource(uri).is_some());
    let ((sender, mut messages), (begin, has_begun)) = (mpsc::channel(1), watch::channel(false));
    let source = Source { request, filter: Arc::new(filter), client: sender, has_begun };
    // Each task drops its sender after its first attempt. Dropping the sets ends the tasks.
    let ((started, mut starting), mut servers, mut policies) = (mpsc::channel(1), JoinSet::new(), JoinSet::new());
    for server in gateway.servers.values() {
        servers.spawn(source.clone().follow(server.clone(), started.clone()));
    }
    policies.spawn(source.clone().watch_policies(started));
    let _ = timeout(START_TIMEOUT, starting.recv()).await;
    begin.send_replace(true);
    let kind = (header::CONTENT_TYPE, HeaderValue::from_static("text/event-stream"));
    client.stream(StatusCode::OK, HeaderMap::from_iter([kind]));
    let tagged = |text: &str, member: &str| {
        raw::with(text, &[member, "_meta", SUBSCRIPTION], id.as_ref().map(|id| id.json().to_string()).as_deref())
    };
    if id.is_some() {
        let (method, params) = ("notifications/subscriptions/acknowledged", json!({"notifications": *source.filter}));
        client.send(tagged(&json!({"jsonrpc": "2.0", "method": method, "params": params}).to_string(), "params")).await;
    } else {
        // Some clients and proxies pass the headers on only with the first bytes.
        client.keep_alive();
    }
    loop {
        tokio::select! {
            Some(text) = messages.recv() => {
                if id.is_none() || source.filter.passes(&text) {
                    client.send(tagged(&text, "params")).await;
                }
            }
            () = sleep(keep_alive_interval(&gateway.config)) => client.keep_alive(),
            () = client.left() => return,
            () = gateway.capacity.stopping.cancelled() => break,
            _ = policies.join_next() => break,
        }
    }
    if let Some(id) = &id {
        client.send(tagged(&raw::response(id, r#"{"resultType":"complete"}"#), "result")).await;
    }
}
