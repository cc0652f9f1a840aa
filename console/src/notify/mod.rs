//! Notifications: one task follows the ledger into a durable outbox, and one task per endpoint delivers from it.
//!
//! Architecture Invariant: requests go only to the addresses in the operator's file, and never contain a payload.

mod claims;
mod config;
mod courier;
mod limits;
mod message;
mod outbox;
mod recovery;
mod sender;
mod smtp;
mod waiting;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use assent_calls::CallTracker;
use assent_sdk::Client;
use serde::Serialize;
use tokio::sync::Notify;

use self::claims::Claims;
use self::config::{Endpoint, Format};
use self::limits::TEST_INTERVAL;
use self::outbox::{Outbox, Totals};
use self::sender::Sender;
use crate::feed::database;
use crate::feed::notice::{Notice, NoticeReader, NoticeType};
use crate::feed::{Feed, FeedError, RECONNECT_DELAY, now};

const FILE_NAME: &str = "notifications.db";

/// The state of an endpoint, without its address.
#[derive(Debug, Serialize)]
pub(crate) struct EndpointStatus {
    pub(crate) name: String,
    kind: Format,
    tenants: Vec<String>,
    events: Vec<NoticeType>,
    roles: Option<Vec<String>>,
    #[serde(flatten)]
    pub(crate) totals: Totals,
    last_failure: Option<LastFailure>,
    pub(crate) failing: bool,
}

#[derive(Debug, Serialize)]
struct LastFailure {
    time: String,
    error: String,
}

/// The reason why a test message was not delivered.
#[derive(Debug)]
pub(crate) enum TestError {
    /// The caller has no endpoint with that name.
    Unknown,
    /// The endpoint serves other tenants too.
    Shared,
    /// The previous test was too recent.
    TooSoon,
    /// The attempt failed.
    Failed(String),
}

struct Route {
    sender: Sender,
    wake: Notify,
    /// The last test by the operator (`None`) and by the endpoint's tenant.
    last_tests: Mutex<BTreeMap<Option<String>, Instant>>,
}

impl Route {
    fn admits_test(&self, tenant: Option<&str>) -> bool {
        let mut last_tests = self.last_tests.lock().unwrap_or_else(PoisonError::into_inner);
        last_tests.retain(|_, last| last.elapsed() < TEST_INTERVAL);
        let sender = tenant.map(str::to_owned);
        !last_tests.contains_key(&sender) && last_tests.insert(sender, Instant::now()).is_none()
    }
}

/// The configured endpoints and their outbox.
pub(crate) struct Notifier {
    routes: Vec<Route>,
    outbox: Outbox,
    claims: Claims,
    /// The console's public address, for links.
    console: String,
    /// Whether the outbox reflects the ledger's newest entries.
    is_live: AtomicBool,
}

impl Notifier {
    /// Reads the operator's file and opens the outbox in `directory`, which the console has locked. Replicas have the same `shared` directory.
    pub(crate) fn open(
        file: &Path,
        directory: &Path,
        shared: Option<&Path>,
        console: &str,
    ) -> Result<Notifier, String> {
        let senders = config::read(file)?.into_iter().map(Sender::new).collect::<Result<Vec<_>, _>>()?;
        let path = directory.join(FILE_NAME);
        let endpoints: Vec<_> = senders.iter().map(|sender| &sender.endpoint).collect();
        let claims = Claims::open(shared)?;
        // Unlike the index, the outbox cannot be rebuilt, so only the operator may discard it.
        let outbox = Outbox::open(&path, &endpoints, claims.clone(), now()).map_err(|error| {
            format!("cannot open {}: {error}; deleting it discards the undelivered notifications", path.display())
        })?;
        let route = |sender| Route { sender, wake: Notify::new(), last_tests: Mutex::default() };
        let routes = senders.into_iter().map(route).collect();
        Ok(Notifier { routes, outbox, claims, console: console.to_owned(), is_live: AtomicBool::new(false) })
    }

    /// Queues and delivers notifications until the future is dropped.
    pub(crate) async fn run(self: &Arc<Self>, monitor: impl Fn() -> Option<Client>) {
        let deliveries = futures::future::join_all(self.routes.iter().map(|route| courier::run(self, route)));
        tokio::join!(self.follow(monitor), deliveries, self.claims.sweep());
    }

    /// Whether new entries are being read.
    pub(crate) fn is_live(&self) -> bool {
        self.is_live.load(Ordering::Relaxed)
    }

    async fn follow(self: &Arc<Self>, monitor: impl Fn() -> Option<Client>) {
        let mut last_error = String::new();
        while let Some(client) = monitor() {
            let Err(error) = self.intake(client).await;
            let was_live = self.is_live.swap(false, Ordering::Relaxed);
            if was_live || last_error != error.to_string() {
                tracing::warn!(%error, "notifications are interrupted; retrying");
            }
            last_error = error.to_string();
            if matches!(error, FeedError::HistoryChanged) {
                // If this fails, the next attempt detects the change again.
                let _ = self.outbox.with(|queue| queue.forget_mark()).await;
            }
            tokio::time::sleep(RECONNECT_DELAY).await;
        }
    }

    async fn intake(self: &Arc<Self>, client: Client) -> Result<Infallible, FeedError> {
        let position = self.outbox.with(|queue| queue.position()).await?;
        let mut feed = Feed::open(client.clone(), position.mark.as_ref(), position.since).await?;
        if !position.has_waiting {
            let requests = recovery::waiting_at(&client, &position).await?;
            self.outbox.with(move |queue| queue.recover(&requests)).await?;
        }
        let calls = self.outbox.with(|queue| queue.waiting_calls()).await?;
        let mut reader = (NoticeReader::default(), CallTracker::resume(0, calls));
        loop {
            let batch = feed.next().await?;
            // Entries that are not read yet may have ended a request.
            let (records, is_current, notifier) = (batch.records, batch.is_live && !batch.is_full, self.clone());
            let apply = self.outbox.with(move |queue| {
                let endpoints: Vec<&Endpoint> = notifier.routes.iter().map(|route| &route.sender.endpoint).collect();
                if !records.is_empty() {
                    queue.apply(&records, &mut reader, &endpoints)?;
                }
                if is_current {
                    queue.remind(&endpoints, now())?;
                }
                Ok(reader)
            });
            reader = apply.await?;
            self.is_live.store(batch.is_live, Ordering::Relaxed);
            self.routes.iter().for_each(|route| route.wake.notify_one());
        }
    }

    /// The endpoints of one tenant, with only that tenant's counts, or all endpoints.
    pub(crate) async fn status(&self, tenant: Option<&str>) -> database::Result<Vec<EndpointStatus>> {
        let mut list = Vec::new();
        for endpoint in self.routes.iter().map(|route| &route.sender.endpoint) {
            if tenant.is_some_and(|tenant| !endpoint.serves(tenant)) {
                continue;
            }
            let (name, scope) = (endpoint.name.clone(), tenant.map(str::to_owned));
            let read =
                self.outbox.with(move |queue| Ok((queue.health(&name)?, queue.totals(&name, scope.as_deref())?)));
            let (health, totals) = read.await?;
            list.push(EndpointStatus {
                name: endpoint.name.clone(),
                kind: endpoint.format,
                tenants: tenant.map_or_else(|| endpoint.tenants.clone(), |tenant| vec![tenant.to_owned()]),
                events: endpoint.events.clone(),
                roles: endpoint.roles.clone(),
                totals,
                last_failure: health.last_failure.map(|(time, error)| LastFailure { time: time.to_string(), error }),
                failing: health.failures > 0,
            });
        }
        Ok(list)
    }

    /// Sends a test message, bypassing the queue. If it is delivered, the endpoint's queued messages are retried immediately.
    pub(crate) async fn test(&self, name: &str, tenant: Option<&str>, actor: &str) -> Result<(), TestError> {
        let route = self.routes.iter().find(|route| route.sender.endpoint.name == name);
        let route = route.filter(|route| tenant.is_none_or(|tenant| route.sender.endpoint.serves(tenant)));
        let route = route.ok_or(TestError::Unknown)?;
        if tenant.is_some_and(|tenant| route.sender.endpoint.tenants != [tenant]) {
            return Err(TestError::Shared);
        }
        if !route.admits_test(tenant) {
            return Err(TestError::TooSoon);
        }
        let (time, actor, tenant) = (now(), Some(actor.to_owned()), tenant.unwrap_or_default().to_owned());
        let notice = Notice { id: format!("msg_test_{}", time.0), time, actor, tenant, ..Notice::default() };
        route.sender.send(&notice, &self.console).await.map_err(|outage| TestError::Failed(outage.message))?;
        let name = name.to_owned();
        if let Err(error) = self.outbox.with(move |queue| queue.retry_now(&name)).await {
            tracing::error!(%error, "cannot use the notification outbox");
        }
        route.wake.notify_one();
        Ok(())
    }
}
