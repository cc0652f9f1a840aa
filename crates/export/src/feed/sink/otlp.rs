//! OTLP/HTTP logs with JSON encoding: requests, and the meaning of responses. Pure.

use assent_platform::delivery::Outage;
use reqwest::Url;
use serde_json::{Value, json};

use super::response::{Reply, Response};
use crate::feed::ocsf::{Event, Severity};

/// The URL of the logs endpoint, from a base URL or the full one.
pub fn logs_url(mut url: Url) -> Url {
    let path = format!("{}/v1/logs", url.path().trim_end_matches('/').trim_end_matches("/v1/logs"));
    url.set_path(&path);
    url
}

/// An `ExportLogsServiceRequest` with one record for each event.
pub fn request(events: &[Event]) -> String {
    let scope = json!({"name": "assent.feed", "version": env!("CARGO_PKG_VERSION")});
    let records: Vec<Value> = events.iter().map(record).collect();
    let resource = json!({"attributes": [attribute("service.name", "assent")]});
    json!({"resourceLogs": [{"resource": resource, "scopeLogs": [{"scope": scope, "logRecords": records}]}]})
        .to_string()
}

fn record(event: &Event) -> Value {
    let text = |pointer| event.text(pointer).unwrap_or_default();
    // A malformed id would make the receiver refuse the whole request; an empty one means none.
    let id = |pointer, digits| {
        let id = event.text(pointer).filter(|id| id.len() == digits && id.bytes().all(|c| c.is_ascii_hexdigit()));
        id.unwrap_or_default()
    };
    let severity = match event.severity {
        Severity::Informational => 9,
        Severity::Low => 10,
        Severity::Medium => 13,
        Severity::High => 17,
    };
    json!({
        "timeUnixNano": event.mark.time.0.saturating_mul(1000).to_string(),
        "severityNumber": severity, "severityText": text("/severity"), "eventName": text("/metadata/event_code"),
        "traceId": id("/unmapped/trace_id", 32), "spanId": id("/unmapped/body/effects/span_id", 16),
        "body": {"stringValue": event.line()},
        "attributes": [
            attribute("log.record.uid", &event.mark.leaf_hash),
            attribute("assent.origin", text("/metadata/log_name")),
            attribute("assent.tenant", text("/metadata/tenant_uid")),
            {"key": "assent.seq", "value": {"intValue": event.mark.seq.to_string()}},
        ],
    })
}

fn attribute(key: &str, value: &str) -> Value {
    json!({"key": key, "value": {"stringValue": value}})
}

/// The meaning of a response. The specification lets a client drop data after any other status; a feed keeps it.
pub fn reply(response: &Response) -> Result<Reply, Outage> {
    match response.status {
        200..=299 if response.json.is_object() => {
            // A 64-bit number may be a string. Without rejected records, a partial success is only a warning.
            let rejected = response.json.pointer("/partialSuccess/rejectedLogRecords");
            match rejected.and_then(|count| count.as_u64().or_else(|| count.as_str()?.parse().ok())) {
                None | Some(0) => Ok(Reply::Accepted),
                Some(rejected) => Ok(Reply::Partial { rejected, reason: response.reason.clone() }),
            }
        }
        400 | 413 => Ok(Reply::Refused(response.reason.clone())),
        status => Err(response.outage(status)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::feed::ocsf::tests::event;

    #[test]
    fn a_record_has_the_event_and_only_well_formed_ids() {
        let event = event("dare.policy.decision", json!({"effects": {"span_id": "not-hexadecimal!"}}), &[]);
        let record = record(&event);
        assert_eq!((&record["traceId"], &record["spanId"]), (&json!("4bf92f3577b34da6a3ce929d0e0e4736"), &json!("")));
        assert_eq!(record["timeUnixNano"], "1795197600012456000");
        assert_eq!(record["body"]["stringValue"], event.line());
        for url in ["http://siem/otlp", "http://siem/otlp/", "http://siem/otlp/v1/logs"] {
            assert_eq!(logs_url(url.parse().unwrap()).as_str(), "http://siem/otlp/v1/logs");
        }
    }

    #[test]
    fn only_a_receivers_confirmation_counts_as_delivered() {
        let of = |status, body: &str| reply(&Response::new(status, body.as_bytes(), &[]));
        for body in
            ["", r#"{"partialSuccess":{}}"#, r#"{"partialSuccess":{"rejectedLogRecords":"0","errorMessage":"x"}}"#]
        {
            assert_eq!(of(200, body), Ok(Reply::Accepted));
        }
        for count in ["2", "\"2\""] {
            let body = format!(r#"{{"partialSuccess":{{"rejectedLogRecords":{count},"errorMessage":"too old"}}}}"#);
            assert_eq!(of(200, &body), Ok(Reply::Partial { rejected: 2, reason: "HTTP 200: too old".to_owned() }));
        }
        assert!([400, 413].iter().all(|status| matches!(of(*status, ""), Ok(Reply::Refused(_)))));
        assert!([429, 502, 503, 504].iter().all(|status| !of(*status, "").unwrap_err().is_misconfiguration));
        assert!([200, 302, 401, 404, 500].iter().all(|status| of(*status, "<html>").unwrap_err().is_misconfiguration));
    }
}
