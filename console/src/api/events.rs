//! `GET /api/events`: server-sent events that tell a page what to fetch again. A stream's rate and memory do not depend on the ledger's load.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Instant;

use axum::Router;
use axum::http::StatusCode;
use axum::response::IntoResponse;
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::routing::get;
use futures::StreamExt;
use futures::future::BoxFuture;
use serde_json::{Value, json};
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::TryRecvError;

use super::activity::status;
use super::error::ApiError;
use super::search::Search;
use super::streams::Owner;
use crate::app::App;
use crate::feed::notice::Notice;
use crate::index::changes::{Changes, Update};
use crate::index::limits::{EVENT_INTERVAL, REFETCH_INTERVAL};
use crate::index::{Index, Phase, Status};

pub(super) fn routes() -> Router<App> {
    Router::new().route("/api/events", get(events))
}

/// One open stream.
struct Subscription {
    search: Search,
    updates: Option<Receiver<Arc<Update>>>,
    session_end: BoxFuture<'static, ()>,
    /// The status that the page has, and when it was sent.
    sent: (Status, Instant),
    _place: Arc<Owner>,
}

async fn events(search: Search) -> Result<impl IntoResponse, ApiError> {
    let (followers, person) = (search.app.followers(), search.person.clone());
    let full =
        || ApiError::new(StatusCode::TOO_MANY_REQUESTS, "too_many_streams", "too many pages are open; close some tabs");
    let place = followers.streams.admit(Owner { tenant: person.tenant.clone(), credential: person.name.clone() });
    let subscription = Subscription {
        _place: place.ok_or_else(full)?,
        updates: followers.index.as_ref().map(Index::subscribe),
        session_end: Box::pin(async move { person.ended().await }),
        sent: (status(&search), Instant::now()),
        search,
    };
    let hello = event("hello", &json!({"index": subscription.sent.0}));
    let later = futures::stream::unfold(Some(subscription), |subscription| async { Some(subscription?.next().await) });
    let all = futures::stream::iter([hello]).chain(later.flat_map(futures::stream::iter)).map(Ok::<_, Infallible>);
    // The header stops nginx from buffering the stream.
    Ok(([("x-accel-buffering", "no")], Sse::new(all).keep_alive(KeepAlive::default())))
}

impl Subscription {
    /// The next events, and the subscription unless they are the last.
    async fn next(mut self) -> (Vec<Event>, Option<Subscription>) {
        loop {
            tokio::select! {
                biased;
                () = &mut self.session_end => {
                    let is_signed_out = !self.search.app.stopping().is_cancelled();
                    return (is_signed_out.then(|| event("signed_out", &json!({}))).into_iter().collect(), None);
                }
                () = tokio::time::sleep(EVENT_INTERVAL) => {}
            }
            let events = self.collect();
            if !events.is_empty() {
                return (events, Some(self));
            }
        }
    }

    /// Coalesces the updates since the last call.
    fn collect(&mut self) -> Vec<Event> {
        let (mut changes, mut is_reset, mut events) = (Changes::default(), false, Vec::new());
        while let Some(updates) = &mut self.updates {
            match updates.try_recv().as_deref() {
                Ok(Update::Batch(tenants)) => {
                    let visible = tenants.iter().filter(|(tenant, _)| self.search.scope.includes(tenant));
                    visible.for_each(|(_, tenant)| changes.merge(tenant));
                }
                Ok(Update::Reset) | Err(TryRecvError::Lagged(_)) => is_reset = true,
                Err(TryRecvError::Empty | TryRecvError::Closed) => break,
            }
        }
        let (now, (sent, sent_at)) = (status(&self.search), &self.sent);
        let is_blind = now.state != Phase::Live || now.problem.is_some();
        let is_due = (is_blind || now.lag_seconds != sent.lag_seconds) && sent_at.elapsed() >= REFETCH_INTERVAL;
        if is_due || now.state != sent.state || now.problem != sent.problem {
            events.push(event("index", &json!(now)));
            changes.position = changes.position.or((now.state == Phase::Building).then_some(now.position));
            self.sent = (now, Instant::now());
        }
        // Votes and erasures that the index has not seen must still reach the page.
        if is_reset || (is_blind && is_due) {
            (changes.approvals.more, changes.erased.more) = (true, true);
        }
        events.extend(is_reset.then(|| event("reset", &json!({}))));
        events.extend(describe(&changes));
        events
    }
}

fn describe(changes: &Changes) -> impl Iterator<Item = Event> {
    let Changes { position, runs, approvals, erased, policy, switches, notices } = changes;
    let (entries, commitments): (Vec<u64>, Vec<String>) = erased.items.iter().cloned().unzip();
    let events = [
        position.map(|position| event("calls", &json!({"position": position, "runs": runs.items, "more": runs.more}))),
        (!approvals.is_empty()).then(|| event("approvals", &json!({"ids": approvals.items, "more": approvals.more}))),
        (!erased.is_empty())
            .then(|| event("erased", &json!({"commitments": commitments, "entries": entries, "more": erased.more}))),
        policy.then(|| event("policy", &json!({}))),
        switches.then(|| event("switches", &json!({}))),
    ];
    events.into_iter().flatten().chain(notices.iter().map(notice))
}

fn notice(notice: &Notice) -> Event {
    let text = notice.facts().iter().map(|(label, value)| format!("{label}: {value}")).collect::<Vec<_>>().join("\n");
    let Notice { id, kind, tenant, .. } = notice;
    event(
        "notice",
        &json!({"id": id, "type": kind, "tenant": tenant, "title": notice.title(), "text": text, "path": notice.path()}),
    )
}

fn event(name: &str, data: &Value) -> Event {
    Event::default().event(name).data(data.to_string())
}
