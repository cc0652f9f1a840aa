//! Classifies a client's message by the way it is governed.

use assent_sdk::guard::descriptive_name;
use assent_sdk::v1;

use super::content::{cancelled, client_info, protocol_error};
use super::message::{Call, Id, Kind, Message};
use super::{INVALID_PARAMS, passes};

/// A message of the client that may go to the server.
#[derive(Debug, Clone)]
pub struct ClientMessage {
    /// The message as it was written.
    pub text: String,
    /// The id of a request; notifications and responses have none.
    pub id: Option<Id>,
    /// The method; empty for a response.
    pub method: String,
    /// The call that the policy decides: a tool, or `mcp/METHOD` for a method that is not known.
    pub call: Option<Call>,
    /// The request that this message cancels.
    pub cancels: Option<Id>,
    /// The client's name and version, if the message has them.
    pub agent: Option<v1::Agent>,
}

impl ClientMessage {
    /// Classifies a message.
    ///
    /// # Errors
    /// The response for the client, when the message must not reach the server.
    pub fn of(message: &Message<'_>) -> Result<ClientMessage, String> {
        let (id, method, params) = match &message.kind {
            Kind::Request { id, method, params } => (Some(id.clone()), method.as_ref(), *params),
            Kind::Notification { method, params } => (None, method.as_ref(), *params),
            Kind::Answer { .. } => (None, "", None),
        };
        let invalid = |cause: &str| protocol_error(id.as_ref(), INVALID_PARAMS, cause);
        let call = match method {
            "tools/call" if id.is_none() => {
                return Err(invalid("a call needs an id, or its outcome cannot be recorded"));
            }
            "tools/call" => Some(Call::read(params).map_err(|error| invalid(&error.to_string()))?),
            _ if passes(method) || matches!(message.kind, Kind::Answer { .. }) => None,
            _ => Some(method_call(method, params)),
        };
        let agent = client_info(params).map(|(name, version)| v1::Agent {
            instance_id: String::new(),
            name: descriptive_name(&name),
            version: descriptive_name(&version),
        });
        let malformed = || invalid("a cancellation is a notification whose `requestId` is a string or an integer");
        let cancels = method == "notifications/cancelled";
        let cancels = cancels.then(|| cancelled(params).filter(|_| id.is_none()).ok_or_else(malformed)).transpose()?;
        Ok(ClientMessage { text: message.text.to_owned(), id, method: method.to_owned(), call, cancels, agent })
    }

    /// Whether this is a `tools/call`.
    pub fn is_tool_call(&self) -> bool {
        self.method == "tools/call"
    }
}

/// A method as a call of the tool `mcp/METHOD`.
pub(super) fn method_call(method: &str, params: Option<&str>) -> Call {
    Call { tool: format!("mcp/{method}"), arguments: params.unwrap_or("{}").to_owned() }
}
