//! A call's arguments and result, as far as the credential may read them.

use serde_json::Value;

use super::call::Call;
use super::history::History;
use crate::output::CliError;
use crate::payload::fetch_of_entry;

/// The role of the arguments that the agent sent.
pub const INPUT: &str = "input";
/// The role of the arguments that a rule or an approver substituted.
pub const REPLACEMENT: &str = "replacement";

/// The content of a payload.
pub enum Content {
    /// The call has no payload of the role.
    Absent,
    /// It was erased, or the credential may not read it.
    Unreadable,
    /// Its bytes, with U+FFFD for those that are not UTF-8.
    Text(String),
}

impl Content {
    /// The content for machines: a JSON value, a string if it is not JSON, or null.
    pub fn to_json(&self) -> Value {
        match self {
            Content::Absent | Content::Unreadable => Value::Null,
            Content::Text(text) => serde_json::from_str(text).unwrap_or_else(|_| Value::from(text.as_str())),
        }
    }

    /// The content for people, exactly as it was recorded.
    pub fn text(&self) -> &str {
        match self {
            Content::Absent => "",
            Content::Unreadable => "(erased, or not readable with this credential)",
            Content::Text(text) => text,
        }
    }
}

impl History<'_> {
    /// The call's newest payload of a role.
    pub(super) async fn content(&self, call: &Call, role: &str) -> Result<Content, CliError> {
        let Some(found) = call.payloads.iter().rfind(|found| found.payload.role == role) else {
            return Ok(Content::Absent);
        };
        let bytes = fetch_of_entry(self.context, &self.client, (&call.tenant, found.seq), &found.payload.commitment);
        let text = bytes.await?.map(|answer| String::from_utf8_lossy(&answer.content).into_owned());
        Ok(text.map_or(Content::Unreadable, Content::Text))
    }
}
