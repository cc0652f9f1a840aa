//! The bodies that `POST /v1/events` accepts beside its message: a `CloudEvent` in either mode, a list of them, or JSON lines.

use assent_proto::{describe, v1};
use axum::http::{HeaderMap, header};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use prost::Message as _;
use serde_json::{Map, Value};

use super::routes::Route;
use super::{LINES, must_be, parse, query};
use crate::consensus::outcome::ApiError;

/// How a body holds its events.
pub enum Format {
    One,
    List,
    Lines,
    /// The body is the data, and these attributes came as headers.
    Binary(Map<String, Value>),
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
    pub fn of(route: &Route, headers: &HeaderMap) -> Result<Option<Format>, ApiError> {
        if !accepts_formats(route) {
            return Ok(None);
        }
        if headers.get(header::CONTENT_ENCODING).is_some_and(|encoding| encoding != "identity") {
            return Err(ApiError::malformed("`content-encoding` is not supported; send the body uncompressed"));
        }
        match FORMATS.into_iter().find(|(media, _)| must_be(media, headers).is_ok()).map(|(_, format)| format) {
            None | Some(Format::Lines) if headers.contains_key("ce-specversion") => {
                Ok(Some(Format::Binary(attributes(headers)?)))
            }
            format => Ok(format),
        }
    }

    /// The encoded request.
    pub fn message(self, request_id: String, body: &Bytes) -> Result<Vec<u8>, ApiError> {
        let text = body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body);
        let events = match self {
            Format::One => vec![body.slice_ref(text)],
            Format::List => {
                let items = parse::items("the body", parse::document(text)?)?;
                items.iter().map(|item| body.slice_ref(item.get().as_bytes())).collect()
            }
            Format::Lines => {
                let lines = text.split(|byte| *byte == b'\n').filter(|line| !line.trim_ascii().is_empty());
                lines.map(|line| body.slice_ref(line)).collect()
            }
            Format::Binary(mut event) => {
                event.extend((!body.is_empty()).then(|| ("data_base64".to_owned(), STANDARD.encode(body).into())));
                vec![Value::Object(event).to_string().into()]
            }
        };
        Ok(v1::RecordEventsRequest { request_id, events, offset: 0 }.encode_to_vec())
    }
}

/// The attributes of a `CloudEvent` in binary mode.
fn attributes(headers: &HeaderMap) -> Result<Map<String, Value>, ApiError> {
    let mut attributes = Map::new();
    for (name, value) in headers {
        let Some(attribute) =
            name.as_str().strip_prefix("ce-").or((name == header::CONTENT_TYPE).then_some("datacontenttype"))
        else {
            continue;
        };
        let text =
            str::from_utf8(value.as_bytes()).map_err(|_| ApiError::malformed(format!("`{name}` is not UTF-8")))?;
        // Many senders do not percent-encode.
        let text = query::decoded(attribute, text, false).unwrap_or_else(|_| text.to_owned());
        if attributes.insert(attribute.to_owned(), text.into()).is_some() {
            return Err(ApiError::malformed(format!("`{name}` appears twice")));
        }
    }
    Ok(attributes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::http_json::routes::ROUTES;

    fn events(headers: &[(&'static str, &str)], body: &'static str) -> Result<Vec<Bytes>, ApiError> {
        let headers = headers.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect();
        let format = Format::of(ROUTES.iter().find(|route| accepts_formats(route)).unwrap(), &headers)?.unwrap();
        Ok(v1::RecordEventsRequest::decode(&format.message(String::new(), &body.into())?[..]).unwrap().events)
    }

    #[test]
    fn each_format_gives_its_events() {
        let of = |media, body| events(&[("content-type", media)], body).unwrap();
        assert_eq!(of("application/cloudevents+json; charset=UTF-8", "{\n}"), ["{\n}"]);
        assert_eq!(of("application/cloudevents-batch+json", "[{}, { }]"), ["{}", "{ }"]);
        assert_eq!(of(LINES, "\u{feff}{}\n\r\n{ }"), ["{}", "{ }"]);
        let binary =
            [("ce-specversion", "1.0"), ("ce-subject", "a%20b"), ("ce-id", "100%"), ("content-type", "text/plain")];
        let event: Value = serde_json::from_slice(&events(&binary, "hi").unwrap()[0]).unwrap();
        let expected = serde_json::json!({"specversion": "1.0", "subject": "a b", "id": "100%", "datacontenttype": "text/plain", "data_base64": "aGk="});
        assert_eq!(event, expected);
        assert!(events(&[("content-type", LINES), ("content-encoding", "gzip")], "{}").is_err());
    }
}
