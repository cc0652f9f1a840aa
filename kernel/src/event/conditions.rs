//! The payload `conditions` of votes and decisions. A condition may repeat an argument, so it must be erasable.

use super::payload::{CONDITIONS_ROLE, PayloadIntent};
use crate::command::split_condition;

/// The payload for these conditions; `None` if there are none.
pub(crate) fn payload(conditions: &[String]) -> Option<PayloadIntent> {
    (!conditions.is_empty()).then(|| PayloadIntent::text(CONDITIONS_ROLE, conditions.join("\n")))
}

/// The conditions in a payload's bytes.
pub(crate) fn read(bytes: &[u8]) -> Vec<String> {
    String::from_utf8_lossy(bytes).lines().map(str::to_owned).collect()
}

/// The conditions among an event's payloads; `None` if it has no such payload, or the payload is unavailable.
pub(crate) fn among(payloads: &[PayloadIntent]) -> Option<Vec<String>> {
    payloads.iter().find(|payload| payload.role == CONDITIONS_ROLE).map(|payload| read(&payload.bytes))
}

/// Conditions as the names and values that a decision's terms contain.
pub(crate) fn pairs(conditions: &[String]) -> Vec<(String, String)> {
    let split = conditions.iter().filter_map(|text| split_condition(text));
    split.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}
