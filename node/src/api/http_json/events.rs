//! The bodies that `POST /v1/events` accepts beside its message: a `CloudEvent`, a list of them, or JSON lines.

use assent_proto::{describe, v1};
use axum::http::HeaderMap;
use bytes::Bytes;
use prost::Message as _;

use super::routes::Route;
use super::{LINES, must_be, parse};
use crate::consensus::outcome::ApiError;

/// How a body holds its events.
#[derive(Clone, Copy)]
pub enum Format {
    One,
    List,
    Lines,
}

/// Each format's media type.
pub const FORMATS: [(&str, Format); 3] = [
    ("application/cloudevents+json", Format::One),
    ("application/cloudevents-batch+json", Format::List),
    (LINES, Format::Lines),
];

/// Whether a route accepts these formats.
pub fn accepts_formats(route: &Route) -> bool {
    route.method.path == describe::EVENTS_RECORD.path
}

impl Format {
    pub fn of(route: &Route, headers: &HeaderMap) -> Option<Format> {
        let mut formats = FORMATS.into_iter().filter(|_| accepts_formats(route));
        formats.find(|(media, _)| must_be(media, headers).is_ok()).map(|(_, format)| format)
    }

    /// The encoded request.
    pub fn message(self, request_id: String, body: &Bytes) -> Result<Vec<u8>, ApiError> {
        let text = body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body);
        let events: Vec<&[u8]> = match self {
            Format::One => vec![text],
            Format::List => {
                parse::items("the body", parse::document(text)?)?.iter().map(|item| item.get().as_bytes()).collect()
            }
            Format::Lines => text.split(|byte| *byte == b'\n').filter(|line| !line.trim_ascii().is_empty()).collect(),
        };
        let events = events.into_iter().map(|event| body.slice_ref(event)).collect();
        Ok(v1::RecordEventsRequest { request_id, events, offset: 0 }.encode_to_vec())
    }
}
