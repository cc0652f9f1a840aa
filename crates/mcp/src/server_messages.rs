//! Decides, records and redacts a server's own requests and notifications.

use std::sync::Arc;

use assent_sdk::redaction::Redaction;

use super::content::{refusal, with_member, without_extras};
use super::mediator::{Delivery, Mediator};
use super::message::{Id, Kind, Message};
use super::reaches_in;
use super::recent_calls::RecentCalls;
use super::recording::{RecordedTexts, is_signal};
use super::request::method_call;

/// The caches that the mediators of one server share in a gateway replica. They save requests to the ledger, and change no response.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct ReplicaCache {
    recorded: RecordedTexts,
    recent_calls: Arc<RecentCalls>,
}

impl Mediator {
    /// For a session whose calls may pass other processes: the redactions of a server's messages are read from the ledger.
    #[must_use]
    pub fn in_replica(mut self, cache: &ReplicaCache) -> Mediator {
        (self.recorded, self.recent_calls) = (cache.recorded.clone(), Some(cache.recent_calls.clone()));
        self
    }

    /// Decides or records a server's request or notification, or an error that belongs to no request, and redacts it.
    pub async fn on_server_message(&self, message: &Message<'_>) -> Delivery {
        let (id, method, (member, content)) = match &message.kind {
            Kind::Request { id, method, params } => (Some(id), method.as_ref(), ("params", *params)),
            Kind::Notification { method, params } => (None, method.as_ref(), ("params", *params)),
            Kind::Answer { id: None, error: Some(error), .. } => (None, "error", ("error", Some(*error))),
            Kind::Answer { .. } => {
                (self.warn)(
                    "a response of the server is not forwarded: no open request has its id; it may be cancelled",
                );
                return Delivery::Nobody;
            }
        };
        if is_signal(method, content) {
            return Delivery::Client(without_extras(message.text));
        }
        // Boxed, because a debug build has a copy of this future on the stack at each level.
        let admitted = Box::pin(self.admit_own(message, method, id, content)).await;
        let shown = admitted.and_then(|redaction| match content.and_then(|content| redaction.shown(content)) {
            Some(shown) => with_member(message.text, member, shown.text).map_err(|error| error.to_string()),
            None => Ok(without_extras(message.text)),
        });
        shown.map(Delivery::Client).unwrap_or_else(|cause| {
            (self.warn)(&format!("`{method}` of the server is not forwarded: {cause}"));
            id.map_or(Delivery::Nobody, |id| Delivery::Server(refusal(id, method, &cause)))
        })
    }

    /// Decides or records the message, and returns the redaction that applies to it.
    async fn admit_own(
        &self,
        message: &Message<'_>,
        method: &str,
        id: Option<&Id>,
        content: Option<&str>,
    ) -> Result<Redaction, String> {
        let mut redaction = self.redactions.in_force();
        let seq = if reaches_in(method) {
            let (more, seq) = self.pass(&method_call(method, content), id).await.map_err(|error| error.to_string())?;
            redaction.extend(&more);
            seq.ok_or("the ledger did not record its outcome")
        } else {
            let recorded = self.guard.record_content_with_position(&self.scope, &self.server, message.text).await;
            Ok(recorded.map_err(|error| error.to_string())?)
        };
        if let Some(recent) = &self.recent_calls {
            let read = recent.redaction(&self.guard, &self.scope, seq?).await;
            redaction.extend(&read.map_err(|error| error.to_string())?);
        }
        Ok(redaction)
    }
}
