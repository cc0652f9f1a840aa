//! Splunk's HTTP Event Collector (HEC): requests, and the meaning of responses. Pure.

use assent_platform::delivery::Outage;
use reqwest::Url;
use serde_json::{Value, json};

use super::response::{Reply, Response};
use crate::feed::ocsf::Event;

/// The header that identifies a sender for indexer acknowledgement.
pub const CHANNEL_HEADER: &str = "x-splunk-request-channel";
const PATH: &str = "/services/collector";
/// The codes of a 400 response that blame an event: no data, invalid format, event missing, event blank, indexed fields.
/// The others blame the token, the index or the channel.
const EVENT_CODES: [u64; 5] = [5, 6, 12, 13, 15];

/// The URLs for events and for acknowledgements, from a base URL or a full one.
pub fn urls(url: &Url) -> (Url, Url) {
    let prefix = url.path().split(PATH).next().unwrap_or_default().trim_end_matches('/');
    let endpoint = |name: &str| {
        let mut url = url.clone();
        url.set_path(&format!("{prefix}{PATH}/{name}"));
        url
    };
    (endpoint("event"), endpoint("ack"))
}

/// A request's body: one object after another.
pub fn request(events: &[Event]) -> String {
    let envelope = |event: &Event| {
        let (ms, source) = (event.mark.time.0 / 1000, json!(event.text("/metadata/log_name")));
        let time = format!("{}.{:03}", ms / 1000, ms % 1000);
        format!(r#"{{"time":{time},"source":{source},"sourcetype":"assent:ocsf","event":{}}}"#, event.line())
    };
    events.iter().map(envelope).collect::<Vec<_>>().join("\n")
}

/// The meaning of a response to events. Splunk may have indexed the start of a refused batch, which is then delivered twice.
pub fn reply(response: &Response) -> Result<Reply, Outage> {
    match (response.status, response.json.get("code").and_then(Value::as_u64)) {
        (200, Some(_)) => Ok(Reply::Accepted),
        (400, Some(code)) if EVENT_CODES.contains(&code) => Ok(Reply::Refused(response.reason.clone())),
        (413, _) => Ok(Reply::Refused(response.reason.clone())),
        _ => Err(outage(response)),
    }
}

/// The id to poll for, if the token has indexer acknowledgement.
pub fn ack_id(response: &Response) -> Option<u64> {
    let id = response.json.get("ackId").or(response.json.get("ackID"))?;
    id.as_u64().or_else(|| id.as_str()?.parse().ok())
}

/// The body of a request for the status of an acknowledgement.
pub fn ack_request(id: u64) -> String {
    json!({"acks": [id]}).to_string()
}

/// Whether the response to [`ack_request`] confirms the events.
pub fn is_acknowledged(response: &Response, id: u64) -> Result<bool, Outage> {
    let status = response.json.pointer(&format!("/acks/{id}")).and_then(Value::as_bool);
    status.filter(|_| response.status == 200).ok_or_else(|| outage(response))
}

/// Splunk also reports temporary failures with 500.
fn outage(response: &Response) -> Outage {
    response.outage(if matches!(response.status, 500..=599) { 503 } else { response.status })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::feed::ocsf::tests::event;

    fn response(status: u16, body: &str) -> Response {
        Response::new(status, body.as_bytes(), &[])
    }

    #[test]
    fn a_request_has_an_envelope_for_each_event() {
        let events = [event("assent.run.opened", json!({}), &[]), event("assent.run.closed", json!({}), &[])];
        let body = request(&events);
        assert!(body.starts_with(r#"{"time":1795197600.012,"source":"ledger.example/test","#), "{body}");
        let envelopes: Vec<Value> = body.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        assert_eq!(envelopes[1]["event"]["metadata"]["event_code"], "assent.run.closed");
        for url in
            ["https://siem/a/", "https://siem/a/services/collector", "https://siem/a/services/collector/event/1.0"]
        {
            let (events, acks) = urls(&url.parse().unwrap());
            assert_eq!([events.path(), acks.path()], ["/a/services/collector/event", "/a/services/collector/ack"]);
        }
    }

    #[test]
    fn a_wrong_token_or_index_is_not_blamed_on_an_event() {
        let of = |status, code: u8| reply(&response(status, &format!(r#"{{"text":"x","code":{code}}}"#)));
        assert_eq!(of(200, 0), Ok(Reply::Accepted));
        assert_eq!(of(400, 6), Ok(Reply::Refused("HTTP 400: x".to_owned())));
        for (status, code) in [(400, 7), (400, 10), (401, 2), (403, 4)] {
            assert!(of(status, code).unwrap_err().is_misconfiguration);
        }
        for (status, code) in [(429, 26), (500, 8), (503, 9)] {
            assert!(!of(status, code).unwrap_err().is_misconfiguration);
        }
        assert!(reply(&response(200, "<html>")).is_err());
    }

    #[test]
    fn only_the_requested_acknowledgement_counts() {
        assert_eq!(ack_id(&response(200, r#"{"code":0,"ackId":0}"#)), Some(0));
        assert_eq!(ack_id(&response(200, r#"{"code":0}"#)), None);
        let acks = response(200, r#"{"acks":{"3":true,"4":false}}"#);
        assert_eq!([3, 4, 5].map(|id| is_acknowledged(&acks, id).ok()), [Some(true), Some(false), None]);
    }
}
