//! The payloads of an entry, for the command that it came from.

use crate::event::END_USER_ROLE;
use crate::limits::PAYLOAD_BYTES_MAX;
use crate::replay::finding::Why;
use crate::replay::recorded::{Held, Payloads, Recorded};

/// The bytes of a payload that the command cannot do without.
pub(super) fn bytes(recorded: &Recorded, role: &'static str, payloads: &impl Payloads) -> Result<Vec<u8>, Why> {
    match recorded.payload(role, payloads) {
        Some(Held::Bytes(bytes)) => Ok(bytes),
        Some(Held::Erased) => Err(Why::PayloadErased { role }),
        Some(Held::Missing) | None => Err(Why::PayloadMissing { role }),
    }
}

/// A payload's bytes, or as many zeros when they are gone.
pub(super) fn stand_in(recorded: &Recorded, role: &str, payloads: &impl Payloads) -> Option<Vec<u8>> {
    let committed = recorded.entry.payloads.iter().find(|payload| payload.role == role)?;
    Some(match recorded.payload(role, payloads) {
        Some(Held::Bytes(bytes)) => bytes,
        _ => vec![0; usize::try_from(committed.length).unwrap_or(0).min(PAYLOAD_BYTES_MAX)],
    })
}

/// An entry's end user. The stand-in for an erased name cannot be zeros, which no name contains.
pub(super) fn end_user(recorded: &Recorded, payloads: &impl Payloads) -> Option<String> {
    stand_in(recorded, END_USER_ROLE, payloads).map(|name| String::from_utf8_lossy(&name).replace('\0', "x"))
}
