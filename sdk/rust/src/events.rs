//! Recording application events.

use assent_proto::v1;
use assent_proto::v1::events_client::EventsClient;
use serde::Serialize;
use serde_json::value::RawValue;

use crate::call::{ANSWER_BYTES_MAX, call};
use crate::client::{Client, fill_id};
use crate::deadline::Deadline;
use crate::error::{ClientError, Kind};
use crate::trust::check_event;

/// An application event. Only `data` and `end_user` can be erased later.
#[derive(Clone, Default, Serialize)]
#[non_exhaustive]
pub struct Event {
    /// What happened, such as `deploy.finished`.
    #[serde(rename = "type")]
    pub kind: String,
    /// Who acted.
    pub actor: Option<String>,
    /// What was acted on.
    pub target: Option<String>,
    /// `success`, `failure`, `denied` or `unknown`.
    pub outcome: Option<String>,
    /// The system in which it happened.
    pub source: Option<String>,
    /// Identifies the event within its source. For 24 hours, an event with a known id is not recorded again.
    pub id: Option<String>,
    /// When it happened, in RFC 3339.
    pub time: Option<String>,
    /// The person whom it concerns.
    pub end_user: Option<String>,
    /// Details, as JSON.
    pub data: Option<Box<RawValue>>,
}

impl Event {
    /// An event with only a type.
    pub fn new(kind: impl Into<String>) -> Event {
        Event { kind: kind.into(), ..Event::default() }
    }

    /// The event as an item of [`v1::RecordEventsRequest::events`].
    pub fn to_json(&self) -> Vec<u8> {
        // Strings and raw JSON always serialize.
        serde_json::to_vec(self).unwrap_or_default()
    }
}

impl Client {
    /// Records one event. Needs the role `recorder` or `tenant-admin`.
    pub async fn record_event(&self, event: &Event, deadline: Deadline) -> Result<v1::RecordedEvent, ClientError> {
        let request = v1::RecordEventsRequest { events: vec![event.to_json().into()], ..Default::default() };
        Ok(self.record_events(request, deadline).await?.pop().unwrap_or_default())
    }

    /// Records up to 1,000 events or `CloudEvents` in order, and verifies their receipts with the client's [`Trust`](crate::Trust).
    ///
    /// An empty `request_id` is filled in. After an unknown outcome some may be recorded; a retry with the same id records the rest.
    pub async fn record_events(
        &self,
        mut request: v1::RecordEventsRequest,
        deadline: Deadline,
    ) -> Result<Vec<v1::RecordedEvent>, ClientError> {
        fill_id(&mut request.request_id)?;
        let (kind, events) = (Kind::Write(request.request_id.clone()), request.events.clone());
        let send = |channel, message| async move {
            EventsClient::new(channel).max_decoding_message_size(ANSWER_BYTES_MAX).record(message).await
        };
        let results = call(&self.endpoints, kind, deadline, request, send).await?.results;
        if results.len() != events.len() {
            return Err(ClientError::Protocol(format!("{} results for {} events", results.len(), events.len())));
        }
        for (event, result) in events.iter().zip(&results) {
            self.verify_event(event, result).await?;
        }
        Ok(results)
    }

    /// Checks that a receipt is valid, and is for an event of this type and id at the stated position.
    async fn verify_event(&self, event: &[u8], result: &v1::RecordedEvent) -> Result<(), ClientError> {
        let Some(trust) = &self.trust else { return Ok(()) };
        let receipt = trust.receipt(self, &result.receipt).await?;
        Ok(check_event(&receipt, event, result.seq, self.tenant.as_deref())?)
    }
}
