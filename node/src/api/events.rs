//! The service `Events`. Each event is a command of its own, so it counts against quotas like any other.

use std::collections::BTreeMap;
use std::sync::Arc;

use assent_kernel::command::{Caller, Command, CommandBody, NewEvent};
use assent_kernel::decide::{event_payloads, prepare};
use assent_kernel::event::{ATTRIBUTES_ROLE, ApplicationEvent, DATA_ROLE};
use assent_kernel::machine::CommandAnswer;
use assent_kernel::refusal::Refusal;
use assent_ledger::entry::EntryView;
use assent_ledger::ids::Seq;
use assent_proto::v1::events_client::EventsClient;
use assent_proto::v1::events_server::Events;
use assent_proto::v1::{RecordEventsRequest, RecordEventsResponse, RecordedEvent};
use serde::Deserialize;
use serde_json::value::RawValue;
use tokio::task::coop::consume_budget;
use tonic::metadata::MetadataMap;
use tonic::{Request, Response};

use super::commands::ServiceResult;
use super::errors::{self, CallError, ResponseError};
use super::limits::COMPARED_DEPTH_MAX;
use super::quotas::Admission;
use super::route::Route;
use super::server::LEDGER_MESSAGE_BYTES_MAX;
use super::settle::QueuedCommand;
use super::{Api, auth, convert, forward};
use crate::consensus::outcome::{ApiError, WriteOutcome};

/// Serves `Events`.
pub(super) struct EventsService {
    api: Arc<Api>,
}

impl EventsService {
    pub(super) const fn new(api: Arc<Api>) -> Self {
        EventsService { api }
    }
}

#[tonic::async_trait]
impl Events for EventsService {
    async fn record(&self, request: Request<RecordEventsRequest>) -> ServiceResult<RecordEventsResponse> {
        let (metadata, _, request) = request.into_parts();
        self.api.record_events(&metadata, request).await.map(Response::new).map_err(|e| self.api.failed(e))
    }
}

/// A checked event.
struct Submission {
    /// Its position in the caller's list, from 1.
    number: u64,
    command: Command,
    /// The result of an earlier attempt or delivery.
    known: Option<CommandAnswer>,
}

impl Api {
    async fn record_events(
        &self,
        metadata: &MetadataMap,
        request: RecordEventsRequest,
    ) -> Result<RecordEventsResponse, CallError> {
        if let Route::Leader(address) = self.route().await? {
            auth::token_hash_of(metadata)?;
            let channel = self.forwarder.channel(&address)?;
            let mut client = EventsClient::new(channel).max_decoding_message_size(LEDGER_MESSAGE_BYTES_MAX);
            return Ok(self.forwarder.answer(client.record(forward::onward(request, metadata)?)).await?.into_inner());
        }
        let caller = self.caller(metadata).await?;
        self.turns.wait(&caller.tenant).await;
        let submissions = self.check_events(&caller, &request).await?;
        Ok(RecordEventsResponse { results: self.commit_events(&request.request_id, submissions).await? })
    }

    /// Refuses the whole list if the current state would refuse one of its events.
    async fn check_events(&self, caller: &Caller, request: &RecordEventsRequest) -> Result<Vec<Submission>, ApiError> {
        let events = assent_requests::event_commands(request)?;
        let (mut submissions, mut by_id) = (Vec::new(), BTreeMap::new());
        // A ledger that may be stale answers nothing from its state.
        let is_current = self.node.gate().admit().is_ok() && self.node.leadership.has_applied_own_entry();
        for (index, (request_id, event)) in (1..).zip(&events) {
            let number = request.offset.saturating_add(index);
            if event.id.is_some()
                && by_id.insert((&event.source, &event.id), event).is_some_and(|other| !is_same(other, event))
            {
                return Err(id_reused(number, "an earlier event of this request"));
            }
            let body = CommandBody::RecordEvent(Box::new(event.clone()));
            let command = Command { request_id: *request_id, stamp: self.node.stamp(), caller: caller.clone(), body };
            let command = convert::admitted(command).map_err(|error| about(number, error))?;
            let known = match prepare(self.node.store().view().as_ref(), &command) {
                Ok(row) => row.filter(|_| is_current),
                Err(refusal @ Refusal::RequestIdReused) => return Err(about(number, errors::refused(&refusal))),
                Err(refusal) => return Err(errors::refused(&refusal)),
            };
            if let Some(row) = &known {
                self.compare_event(number, event, row.first_seq)?;
            }
            submissions.push(Submission { number, command, known: known.as_ref().map(CommandAnswer::repeated) });
            consume_budget().await;
        }
        Ok(submissions)
    }

    /// Queues the events in order, and stops at the first that is not admitted. A crash leaves a part of them recorded; a retry adds the rest.
    async fn commit_events(
        &self,
        request_id: &str,
        submissions: Vec<Submission>,
    ) -> Result<Vec<RecordedEvent>, ApiError> {
        let (mut queued, mut failure) = (Vec::new(), None);
        for submission in &submissions {
            // Known events bypass the quotas. Otherwise the retries of a long list could use them up without any progress.
            let admission = match &submission.known {
                Some(answer) => Ok(Admission::Answered([Box::new(answer.clone())])),
                None => self.admit([&submission.command]),
            };
            match admission.and_then(|admission| self.queue_admitted(&submission.command, admission)) {
                Ok(command) => queued.push((submission, command)),
                Err(error) => {
                    failure = Some(error);
                    break;
                }
            }
            consume_budget().await;
        }
        let (mut results, mut is_in_doubt) = (Vec::new(), false);
        for (submission, command) in queued {
            match self.recorded_event(submission, command).await {
                Ok(result) => results.push(result),
                Err(error) => {
                    is_in_doubt |= error.write == WriteOutcome::Unknown;
                    failure.get_or_insert(error);
                }
            }
            consume_budget().await;
        }
        match failure {
            None => Ok(results),
            Some(error) if results.is_empty() && !is_in_doubt => Err(error),
            Some(error) => {
                let (done, count) = (results.len(), submissions.len());
                let message = format!(
                    "at least {done} of the {count} events of request {request_id} are recorded, but {}",
                    error.message
                );
                Err(errors::after_commit(errors::with_message(error, message)))
            }
        }
    }

    async fn recorded_event(&self, submission: &Submission, command: QueuedCommand) -> Result<RecordedEvent, ApiError> {
        let settled = self.settled(command).await?.1;
        let answer = self.recorded(&settled)?;
        let seq = Seq(answer.first_seq);
        if let (CommandBody::RecordEvent(event), None, true) =
            (&submission.command.body, &submission.known, answer.replayed)
        {
            self.compare_event(submission.number, event, seq)?;
        }
        let receipt = self.receipt(seq, &settled, answer.replayed).map_err(errors::after_commit)?;
        Ok(RecordedEvent { seq: seq.0, replayed: answer.replayed, receipt: receipt.into() })
    }

    /// Fails if the entry at `seq` is another event. Taking it for a redelivery would lose it. An erased payload matches any.
    fn compare_event(&self, number: u64, event: &NewEvent, seq: Seq) -> Result<(), ApiError> {
        let store = self.node.store();
        let leaf = store.entry(seq).map_err(errors::storage)?.ok_or(ResponseError::MissingEntry(seq))?;
        let entry = EntryView::parse(&leaf).map_err(|error| ResponseError::MalformedEntry(seq, error))?;
        let tenant = assent_ledger::ids::TenantId::new(entry.tenant).map_err(ResponseError::MalformedTenant)?;
        let mut payloads = event_payloads(event);
        payloads.retain(|payload| payload.role != ATTRIBUTES_ROLE);
        let stored: Vec<_> = entry.payloads().filter(|payload| payload.role != ATTRIBUTES_ROLE).collect();
        let mut is_same = entry.body_value().is_ok_and(|body| body == ApplicationEvent::from(event).to_value())
            && stored.len() == payloads.len();
        for stored in stored {
            let sent = payloads.iter().find(|payload| payload.role == stored.role);
            let opened = store.payload(&tenant, &stored.commitment).map_err(errors::storage)?;
            is_same &= sent.is_some_and(|sent| {
                opened.is_none_or(|opened| {
                    opened.bytes[..] == sent.bytes[..]
                        || (sent.role == DATA_ROLE && is_same_json(&opened.bytes, &sent.bytes))
                })
            });
        }
        if is_same { Ok(()) } else { Err(id_reused(number, &format!("entry {seq}"))) }
    }
}

/// Whether two deliveries are one event. Brokers and tracers change the other attributes and the layout of JSON on the way.
fn is_same(one: &NewEvent, other: &NewEvent) -> bool {
    let has_same_data = one.data == other.data
        || one.data.as_ref().zip(other.data.as_ref()).is_some_and(|(one, other)| is_same_json(one, other));
    ApplicationEvent::from(one) == ApplicationEvent::from(other) && one.end_user == other.end_user && has_same_data
}

fn is_same_json(one: &[u8], other: &[u8]) -> bool {
    let values = serde_json::from_slice(one).ok().zip(serde_json::from_slice(other).ok());
    values.is_some_and(|(one, other)| is_same_value(one, other, COMPARED_DEPTH_MAX))
}

/// Numbers are compared as text, because a float would round them.
fn is_same_value(one: &RawValue, other: &RawValue, depth: usize) -> bool {
    fn both<'a, T: Deserialize<'a>>(one: &'a RawValue, other: &'a RawValue) -> Option<(T, T)> {
        serde_json::from_str(one.get()).ok().zip(serde_json::from_str(other.get()).ok())
    }
    let Some(depth) = depth.checked_sub(1) else { return one.get() == other.get() };
    if let Some((ones, others)) = both::<BTreeMap<String, &RawValue>>(one, other) {
        ones.keys().eq(others.keys())
            && ones.values().zip(others.values()).all(|(one, other)| is_same_value(one, other, depth))
    } else if let Some((ones, others)) = both::<Vec<&RawValue>>(one, other) {
        ones.len() == others.len() && ones.iter().zip(others).all(|(one, other)| is_same_value(one, other, depth))
    } else {
        one.get() == other.get() || both::<String>(one, other).is_some_and(|(one, other)| one == other)
    }
}

fn id_reused(number: u64, other: &str) -> ApiError {
    let message = format!("event {number} has the source and id of {other}, but other content; give it its own id");
    errors::with_message(errors::refused(&Refusal::RequestIdReused), message)
}

fn about(number: u64, error: ApiError) -> ApiError {
    let message = format!("event {number}: {}", error.message);
    errors::with_message(error, message)
}
