//! Application events, from their JSON form or from `CloudEvents` 1.0.

use assent_kernel::command::{NewEvent, RequestId};
use assent_kernel::terms::audit::EventOutcome;
use assent_kernel::terms::rfc_3339;
use assent_ledger::hash::sha256;
use assent_proto::v1;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use crate::Malformed;
use crate::field::{request_id, shown, text_opt, wrong};
use crate::object::Object;

/// Most events in one request.
const EVENTS_MAX: usize = 1_000;

/// Each event with its own request id, which depends only on the request's id and the event's position.
pub fn event_commands(request: &v1::RecordEventsRequest) -> Result<Vec<(RequestId, NewEvent)>, Malformed> {
    let (base, count) = (request_id(&request.request_id)?, request.events.len());
    if count > EVENTS_MAX {
        return Err(wrong("events", format_args!("has {count} items"), format_args!("a list of at most {EVENTS_MAX}")));
    }
    let command = |(index, json): (u64, &[u8])| {
        let number = request.offset.checked_add(index).ok_or_else(|| wrong("offset", "is too large", "below 2^63"))?;
        let [a, b, c, d, e, f, g, h, i, j, ..] = sha256(&[base.as_bytes(), &number.to_be_bytes()]).0;
        Ok((RequestId::new(base.time().0 / 1_000, [a, b, c, d, e, f, g, h, i, j]), event(number, json)?))
    };
    (1..).zip(request.events.iter().map(AsRef::as_ref)).map(command).collect()
}

fn event(number: u64, json: &[u8]) -> Result<NewEvent, Malformed> {
    let text = str::from_utf8(json).map_err(|_| Malformed(format!("event {number} is not UTF-8")))?;
    let mut object = Object::parse(format!("event {number}: "), text)?;
    let is_cloud_event = object.members.contains_key("specversion");
    let mut event = NewEvent::default();
    event.kind = object.required_name("type")?;
    event.actor = object.name("actor")?;
    event.target = object.name("target")?;
    event.outcome = object.parsed("outcome", "success, failure, denied or unknown", |text| {
        EventOutcome::from_name(&text.to_ascii_lowercase())
    })?;
    event.time = object.parsed("time", "an RFC 3339 time from 1970 on, such as 2026-01-02T03:04:05Z", rfc_3339)?;
    event.end_user = object.name("end_user")?;
    if is_cloud_event {
        read_cloud_event(object, &mut event)?;
        return Ok(event);
    }
    (event.source, event.id) = (object.name("source")?, object.name("id")?);
    event.data = object.raw("data").map(Into::into);
    match object.members.keys().next() {
        None => Ok(event),
        Some(name) => Err(Malformed(format!(
            "event {number}: {} is not a field of an event; use type, actor, target, outcome, end_user, source, id and time, and put the rest in data",
            shown(name)
        ))),
    }
}

/// Reads what is particular to a `CloudEvent`. Its remaining attributes are kept in a payload.
fn read_cloud_event(mut object: Object<'_>, event: &mut NewEvent) -> Result<(), Malformed> {
    object.constant("specversion", "1.0", true)?;
    (event.source, event.id) = (Some(object.required_name("source")?), Some(object.required_name("id")?));
    if event.target.is_none() {
        event.target = object.name("subject")?;
    }
    // Attribute names have no underscore.
    if event.end_user.is_none() {
        event.end_user = object.name("enduser")?;
    }
    event.content_type = object.name("datacontenttype")?.map(|text| text.replace('"', ""));
    let is_json = event.content_type.as_deref().is_none_or(|text| {
        let essence = text.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
        essence.ends_with("/json") || essence.ends_with("+json")
    });
    let encoded = object.value::<String>("data_base64", "base64")?;
    event.data = match (object.raw("data"), encoded) {
        (Some(_), Some(_)) => return Err(Malformed(format!("{}data and data_base64 exclude each other", object.path))),
        (Some(json), None) if is_json => Some(json.into()),
        (Some(json), None) => {
            Some(serde_json::from_str::<String>(json).map_or_else(|_| json.into(), String::into_bytes))
        }
        (None, Some(text)) => {
            event.content_type.get_or_insert_with(|| "application/octet-stream".to_owned());
            Some(STANDARD.decode(&text).map_err(|_| object.wrong("data_base64", &text, "base64"))?)
        }
        (None, None) => None,
    };
    if !object.members.is_empty() {
        event.attributes = Some(serde_json::to_vec(&object.members).map_err(|error| Malformed(error.to_string()))?);
    }
    Ok(())
}

impl Object<'_> {
    /// A string, or a whole number as it is written. An empty string counts as absent.
    fn name(&mut self, field: &str) -> Result<Option<String>, Malformed> {
        if self.members.get(field).is_some_and(|value| value.get().bytes().all(|byte| byte.is_ascii_digit())) {
            return Ok(self.raw(field).map(str::to_owned));
        }
        self.text(field).map(text_opt)
    }

    fn required_name(&mut self, field: &str) -> Result<String, Malformed> {
        self.name(field)?.ok_or_else(|| wrong(&format!("{}{field}", self.path), "is missing", "a string"))
    }

    fn parsed<T>(
        &mut self,
        field: &str,
        right: &str,
        parse: impl Fn(&str) -> Option<T>,
    ) -> Result<Option<T>, Malformed> {
        self.name(field)?.map(|text| parse(&text).ok_or_else(|| self.wrong(field, &text, right))).transpose()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::ID;

    fn commands(offset: u64, events: &[&str]) -> Result<Vec<(RequestId, NewEvent)>, Malformed> {
        let events = events.iter().map(|text| text.as_bytes().to_vec().into()).collect();
        event_commands(&v1::RecordEventsRequest { request_id: ID.to_owned(), events, offset })
    }

    fn one(json: &str) -> NewEvent {
        commands(0, &[json]).unwrap().remove(0).1
    }

    #[test]
    fn an_event_keeps_its_data_exactly() {
        let event = one(r#"{"type":"a.b","id":7,"actor":"Zoë","target":"","outcome":"Success","end_user":null,
            "time":"2026-01-02T04:04:05+01:00","data":{"n": 1.10}}"#);
        assert_eq!((event.id.as_deref(), event.actor.as_deref(), event.target), (Some("7"), Some("Zoë"), None));
        assert_eq!((event.outcome, event.end_user), (Some(EventOutcome::Success), None));
        assert_eq!(event.time.unwrap().to_string(), "2026-01-02T03:04:05.000000Z");
        assert_eq!(event.data.unwrap(), br#"{"n": 1.10}"#);
    }

    #[test]
    fn a_cloud_event_loses_nothing() {
        let cloud = |more: &str| one(&format!(r#"{{"specversion":"1.0","type":"t","source":"/s","id":"1",{more}}}"#));
        let event = cloud(r#""subject":"a b.jpg","enduser":"u","x":5,"datacontenttype":"text/xml","data":"<a/>""#);
        assert_eq!((event.target.as_deref(), event.end_user.as_deref()), (Some("a b.jpg"), Some("u")));
        assert_eq!((event.data.unwrap(), event.attributes.unwrap()), (b"<a/>".to_vec(), br#"{"x":5}"#.to_vec()));
        assert_eq!(cloud(r#""data":"text""#).data.unwrap(), br#""text""#);
        assert_eq!(cloud(r#""target":"t","subject":"s""#).attributes.unwrap(), br#"{"subject":"s"}"#);
        let binary = cloud(r#""data_base64":"AP8=""#);
        assert_eq!(
            (binary.data.unwrap(), binary.content_type.unwrap().as_str()),
            (vec![0, 255], "application/octet-stream")
        );
    }

    #[test]
    fn an_error_names_the_event_and_the_cause() {
        for (json, cause) in [
            ("[]", " cannot be read as a JSON object"),
            ("{}", ": type is missing"),
            (r#"{"type":"a","type":"b"}"#, "appears twice"),
            (r#"{"type":"a","user":"b"}"#, r#": "user" is not a field"#),
            (r#"{"type":"a","outcome":"ok"}"#, r#": outcome is "ok""#),
            (r#"{"type":"a","time":"2026-01-02T03:04:05"}"#, ": time is"),
            (r#"{"type":"a","actor":{}}"#, ": actor is"),
            (r#"{"type":"a","specversion":"0.3"}"#, ": specversion is"),
            (r#"{"type":"a","specversion":"1.0","source":"s"}"#, ": id is missing"),
        ] {
            let Malformed(message) = commands(10, &[r#"{"type":"a"}"#, json]).unwrap_err();
            assert!(message.starts_with("event 12") && message.contains(cause), "{message}");
        }
        assert!(commands(0, &[]).unwrap().is_empty() && commands(0, &[r#"{"type":"a"}"#; EVENTS_MAX + 1]).is_err());
    }

    #[test]
    fn request_ids_do_not_depend_on_how_a_list_is_split() {
        let event = r#"{"type":"a"}"#;
        let whole = commands(0, &[event; 3]).unwrap();
        assert_eq!(whole[1..], commands(1, &[event; 2]).unwrap());
        assert!(whole[0].0 != whole[1].0 && whole[0].0.time() == ID.parse::<RequestId>().unwrap().time());
    }
}
