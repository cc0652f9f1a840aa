//! The Model Context Protocol, as far as somebody who stands between a client and a server has to understand it.

mod alias;
mod answers;
mod content;
mod conversation;
mod declared;
mod entries;
mod guess;
mod input_requests;
mod mediator;
mod message;
mod preparation;
mod questions;
mod recent_calls;
mod recording;
mod redactions;
mod repair;
mod request;
mod server_messages;
pub mod stdio;

pub use alias::{Alias, SUBSCRIPTION};
pub use answers::take_answer;
pub use content::{
    SALVAGED_BYTES, at, cancelled, client_info, inner_requests, is_done, is_not_begun, is_task, protocol_error,
    refusal, salvaged_id, tool_error, traceparent, with_result, with_text,
};
pub use declared::{ListChanges, ToolDeclaration, closed, declared, without};
pub use entries::entry_at;
pub use guess::Guess;
pub use mediator::{Admission, Delivery, Mediator, PendingRequest};
pub use message::{Call, Id, Kind, Line, Message, MessageError, text_of};
pub use repair::{without_halves, without_nan};
pub use request::ClientMessage;
pub use server_messages::ReplicaCache;

// Former names.
pub use declared::ToolDeclaration as Declared;
pub use mediator::PendingRequest as Pending;
pub use message::MessageError as Unreadable;

/// What clients may send besides calls, of all versions of the protocol.
const OF_CLIENTS: &[&str] = &[
    "initialize",
    "ping",
    "server/discover",
    "tools/list",
    "resources/list",
    "resources/templates/list",
    "resources/read",
    "resources/subscribe",
    "resources/unsubscribe",
    "prompts/list",
    "prompts/get",
    "completion/complete",
    "logging/setLevel",
    "subscriptions/listen",
    "tasks/get",
    "tasks/list",
    "tasks/result",
    "tasks/update",
    "tasks/cancel",
    "notifications/initialized",
    "notifications/cancelled",
    "notifications/progress",
    "notifications/roots/list_changed",
    "notifications/tasks/status",
];

/// The line could not be read.
pub const PARSE_ERROR: i32 = -32700;
/// Nobody answers to the method.
pub const METHOD_NOT_FOUND: i32 = -32601;
/// The parameters are not those of the method.
pub const INVALID_PARAMS: i32 = -32602;
/// The request got no usable response.
pub const INTERNAL_ERROR: i32 = -32603;

/// Whether a client's method passes without a question. Policy decides about all others, and about calls of tools.
pub fn passes(method: &str) -> bool {
    OF_CLIENTS.contains(&method)
}

/// Whether a server's method is a way to the model or to the person at the client: policy decides about it.
pub fn reaches_in(method: &str) -> bool {
    ["sampling/createMessage", "elicitation/create"].contains(&method)
}
