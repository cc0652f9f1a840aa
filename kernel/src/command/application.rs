//! An event that an application records beside its agents' calls.

use assent_ledger::ids::Time;

use super::field::{EndUser, EventField, MediaType, Payload, Subject, part};
use crate::refusal::Refusal;
use crate::terms::audit::EventOutcome;

/// The prefixes of the ledger's own entry types.
const RESERVED_PREFIXES: [&str; 2] = ["assent.", "dare."];

part! {
    /// An application event. The ledger proves who recorded it and when; every field is the application's claim.
    #[derive(Clone, PartialEq, Eq, Default)]
    #[non_exhaustive]
    pub struct NewEvent {
        /// What happened, such as `deploy.finished`.
        pub kind: String as Subject = "type",
        /// Who acted.
        pub actor: Option<String> as EventField,
        /// What was acted on.
        pub target: Option<String> as EventField,
        /// How it ended.
        pub outcome: Option<EventOutcome>,
        /// The system in which it happened.
        pub source: Option<String> as EventField,
        /// Identifies the event within its source. A known id is not recorded again.
        pub id: Option<String> as EventField,
        /// When it happened.
        pub time: Option<Time>,
        /// The person whom it concerns; erasable.
        pub end_user: Option<String> as EndUser,
        /// The media type of `data`; JSON if absent.
        pub content_type: Option<String> as MediaType = "datacontenttype",
        /// Details; erasable.
        pub data: Option<Vec<u8>> as Payload,
        /// The other attributes of a `CloudEvent`, as a JSON object; erasable.
        pub attributes: Option<Vec<u8>> as Payload,
    }
    where is_valid;
}

fn is_valid(event: &NewEvent) -> Result<(), Refusal> {
    let kind = event.kind.to_ascii_lowercase();
    if RESERVED_PREFIXES.iter().any(|prefix| kind.starts_with(prefix)) {
        return Err(Refusal::Malformed { field: "type", expected: "a name that does not start with assent. or dare." });
    }
    if event.time.is_some_and(|time| time > Time::MAX) {
        return Err(Refusal::Malformed { field: "time", expected: "before the year 10000" });
    }
    Ok(())
}

impl core::fmt::Debug for NewEvent {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        // The payloads are personal data, which must not reach a log.
        f.debug_struct("NewEvent").field("kind", &self.kind).field("id", &self.id).finish_non_exhaustive()
    }
}
