//! What an event will commit to, and what each payload is to it.

/// A payload that an event will commit to.
#[derive(Clone, PartialEq, Eq)]
pub struct PayloadIntent {
    /// What it is to the event, such as `input`.
    pub role: &'static str,
    /// Media type.
    pub content_type: String,
    /// The exact bytes.
    pub bytes: Vec<u8>,
}

impl PayloadIntent {
    /// A plain text payload.
    pub(crate) fn text(role: &'static str, text: impl Into<Vec<u8>>) -> PayloadIntent {
        PayloadIntent { role, content_type: "text/plain; charset=utf-8".to_owned(), bytes: text.into() }
    }
}

impl core::fmt::Debug for PayloadIntent {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "PayloadIntent({}, {} bytes)", self.role, self.bytes.len())
    }
}

/// Role of the payload that holds a call's arguments.
pub const INPUT_ROLE: &str = "input";
/// Role of the payload that holds what a call said besides tool and arguments (`CallContext::encode`).
pub const CONTEXT_ROLE: &str = "context";
/// Role of the payload that holds the arguments that are to be used in place of the caller's.
pub const REPLACEMENT_ROLE: &str = "replacement";
/// Role of the payload that says what the call adds to contracts across steps; it derives from arguments.
pub const ACCUMULATE_ROLE: &str = "accumulate";
/// Role of the payload that holds what a tool returned.
pub const OUTPUT_ROLE: &str = "output";
/// Role of the payload that holds what a tool returned, as it may be shown.
pub const OUTPUT_REDACTED_ROLE: &str = "output_redacted";
/// Role of the payload that holds a person's reason.
pub const JUSTIFICATION_ROLE: &str = "justification";
/// Role of the payload that holds what a person who refuses a call tells the agent.
pub const REFUSAL_ROLE: &str = "refusal";
/// Role of the payload that holds the bytes of a message.
pub const MESSAGE_ROLE: &str = "message";
/// Role of the payload that holds what the sender of a message signed besides its bytes (`AgentMessage::envelope`).
pub const ENVELOPE_ROLE: &str = "envelope";
/// Role of the payload that says what arguments a lease admits.
pub const CONSTRAINTS_ROLE: &str = "constraints";
/// Role of the payload that holds the arguments that a person agreed to in place of the caller's.
pub const MODIFIED_ROLE: &str = "modified";
/// Role of the payload that holds the salt of a request's commitment, when the one who is to redeem it was not there to be answered.
pub const SALT_ROLE: &str = "salt";
/// Role of the payload that holds a value of memory, or a reference to one.
pub const VALUE_ROLE: &str = "value";
/// Role of the payload that holds a query to an external store.
pub const QUERY_ROLE: &str = "query";
/// Role of the payload that holds what a query has found.
pub const ITEMS_ROLE: &str = "items";
/// Role of the payload that holds a bundle's source.
pub const BUNDLE_ROLE: &str = "bundle";

/// Role of the payload that holds what a step of a run came to.
pub const STEP_ROLE: &str = "step";

/// Role of the payload that says what a policy in Rego made for a call.
pub const DETAIL_ROLE: &str = "policy_detail";

/// Role of the payload that holds approvers' conditions, one `name:value` on each line.
pub const CONDITIONS_ROLE: &str = "conditions";
/// Role of the payload that holds a salted memory key.
pub const KEY_ROLE: &str = "key";

/// Role of the payload that holds the name of a call's end user.
pub const END_USER_ROLE: &str = "end_user";
/// Role of the payload that holds an approver's question.
pub const QUESTION_ROLE: &str = "question";
/// Role of the payload that holds an agent's answer to a question.
pub const ANSWER_ROLE: &str = "answer";
/// Role of the payload that lists the facts that a decision relied on, as JSON.
pub const FACTS_ROLE: &str = "facts";
/// Role of the payload that holds a person's display name.
pub const NAME_ROLE: &str = "name";
/// Role of the payload that holds an application event's details.
pub const DATA_ROLE: &str = "data";
/// Role of the payload that holds the other attributes of a `CloudEvent`.
pub const ATTRIBUTES_ROLE: &str = "attributes";

/// Every role. A replay hands `evolve` the payloads of these roles, so that one that is missing here would not be replayed.
pub const PAYLOAD_ROLES: &[&str] = &[
    INPUT_ROLE,
    CONTEXT_ROLE,
    REPLACEMENT_ROLE,
    ACCUMULATE_ROLE,
    DETAIL_ROLE,
    OUTPUT_ROLE,
    OUTPUT_REDACTED_ROLE,
    JUSTIFICATION_ROLE,
    MESSAGE_ROLE,
    ENVELOPE_ROLE,
    BUNDLE_ROLE,
    CONSTRAINTS_ROLE,
    MODIFIED_ROLE,
    SALT_ROLE,
    VALUE_ROLE,
    QUERY_ROLE,
    ITEMS_ROLE,
    STEP_ROLE,
    REFUSAL_ROLE,
    CONDITIONS_ROLE,
    KEY_ROLE,
    assent_ledger::signing::VOTE_SALT_ROLE,
    END_USER_ROLE,
    QUESTION_ROLE,
    ANSWER_ROLE,
    FACTS_ROLE,
    NAME_ROLE,
    DATA_ROLE,
    ATTRIBUTES_ROLE,
];
