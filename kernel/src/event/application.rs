//! The body of an application event.

use assent_ledger::ids::Time;

use crate::codec::json::{Clock, One, body};
use crate::command::NewEvent;
use crate::terms::audit::EventOutcome;

body! {
    /// An application recorded an event. The entry's actor is the recorder; the fields here are its claims.
    #[non_exhaustive]
    "assent.application.event" => struct ApplicationEvent {
        /// Who acted.
        actor: Option<String>,
        /// The event's id within its source.
        id: Option<String>,
        /// How it ended.
        outcome: Option<EventOutcome>,
        /// The system in which it happened.
        source: Option<String>,
        /// What was acted on.
        target: Option<String>,
        /// When it happened.
        time: Option<Time> as One<Clock>,
        /// The application's type of event.
        kind: String = "type",
    }
}

impl From<&NewEvent> for ApplicationEvent {
    fn from(event: &NewEvent) -> Self {
        ApplicationEvent {
            actor: event.actor.clone(),
            id: event.id.clone(),
            outcome: event.outcome,
            source: event.source.clone(),
            target: event.target.clone(),
            time: event.time,
            kind: event.kind.clone(),
        }
    }
}

impl ApplicationEvent {
    /// The command's event, without its payloads.
    pub(crate) fn without_payloads(&self) -> NewEvent {
        let ApplicationEvent { actor, id, outcome, source, target, time, kind } = self.clone();
        NewEvent { kind, actor, target, outcome, source, id, time, ..NewEvent::default() }
    }
}
