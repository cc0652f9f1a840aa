//! Reads single fields of MCP messages, and writes the responses of an enforcement point.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use assent_sdk::json;
use regex::Regex;
use serde::Deserialize;
use serde_json::json;
use serde_json::value::RawValue;

use super::message::{Id, MessageError};

/// Bytes at each end of an unreadable message in which [`salvaged_id`] looks.
pub const SALVAGED_BYTES: usize = 256;

/// An answer with another result, or with another error if it has one.
///
/// # Errors
/// When one of the two is no JSON.
pub fn with_result(answer: &str, result: String) -> Result<String, MessageError> {
    let members = json::members(answer).map_err(MessageError::new)?;
    let is_error = members.iter().any(|(name, value)| name == "error" && value.get() != "null");
    with_member(answer, if is_error { "error" } else { "result" }, result)
}

/// A message with another value for one member. Members outside of JSON-RPC are dropped: they were neither recorded nor redacted.
pub(super) fn with_member(message: &str, name: &str, value: String) -> Result<String, MessageError> {
    let mut fields: BTreeMap<String, Box<RawValue>> = serde_json::from_str(message).map_err(MessageError::new)?;
    fields.retain(|name, _| ["jsonrpc", "id", "method"].contains(&name.as_str()));
    fields.insert(name.to_owned(), RawValue::from_string(value).map_err(MessageError::new)?);
    serde_json::to_string(&fields).map_err(MessageError::new)
}

/// A message without the members that JSON-RPC does not define for it, which are not recorded.
pub(super) fn without_extras(message: &str) -> String {
    let members = json::members(message).unwrap_or_default();
    let has_method = members.iter().any(|(name, value)| name == "method" && value.get() != "null");
    let known = if has_method { ["jsonrpc", "id", "method", "params"] } else { ["jsonrpc", "id", "result", "error"] };
    let kept =
        members.iter().map(|(name, value)| (name.as_str(), value.get())).filter(|(name, _)| known.contains(name));
    if kept.clone().count() == members.len() { message.to_owned() } else { object(kept) }
}

/// The value of an object's member.
pub(super) fn member<'a>(object: &'a str, name: &str) -> Option<&'a str> {
    json::members(object).ok()?.into_iter().find(|(member, _)| member == name).map(|(_, value)| value.get())
}

/// The JSON text at a path of member names. Of equal names, the last one counts.
pub fn at<'a>(text: &'a str, path: &[&str]) -> Option<&'a str> {
    path.iter().try_fold(text, |object, name| {
        json::members(object).ok()?.into_iter().rfind(|(member, _)| member == name).map(|(_, value)| value.get())
    })
}

/// A JSON object of these names and JSON values.
pub(super) fn object<'a>(members: impl Iterator<Item = (&'a str, &'a str)>) -> String {
    let members: Vec<String> = members.map(|(name, value)| format!("{}:{value}", json::quoted(name))).collect();
    format!("{{{}}}", members.join(","))
}

/// A tool's result with a text after its content; `None` if it has no list of content.
pub fn with_text(result: &str, text: &str) -> Option<String> {
    let members = json::members(result).ok()?;
    let (_, content) = members.iter().find(|(name, _)| name == "content")?;
    let blocks = content.get().strip_prefix('[')?.strip_suffix(']')?.trim();
    let comma = if blocks.is_empty() { "" } else { "," };
    let content = format!("[{blocks}{comma}{}]", json!({"type": "text", "text": text}));
    let members = members.iter().map(|(name, value)| (name.as_str(), value.get()));
    Some(object(members.map(|(name, value)| (name, if name == "content" { content.as_str() } else { value }))))
}

/// Whether a result ends only one round of a call, which the client continues with the requested input.
pub(super) fn is_input_required(result: &str) -> bool {
    #[derive(Deserialize)]
    struct Round {
        #[serde(rename = "resultType")]
        result_type: String,
    }
    serde_json::from_str(result).is_ok_and(|round: Round| round.result_type == "input_required")
}

/// What a server asks its client for before a call can go on, as the protocol does it from 2026-07-28 on: methods and their parameters.
pub fn inner_requests(result: &str) -> Vec<(String, Option<String>)> {
    #[derive(Deserialize)]
    struct InputRequests<'a> {
        #[serde(borrow, rename = "inputRequests")]
        requests: BTreeMap<String, InputRequest<'a>>,
    }
    #[derive(Deserialize)]
    struct InputRequest<'a> {
        method: String,
        #[serde(borrow)]
        params: Option<&'a RawValue>,
    }
    let parsed: Result<InputRequests<'_>, _> = serde_json::from_str(result);
    let requests = parsed.map(|parsed| parsed.requests).unwrap_or_default().into_values();
    requests.map(|request| (request.method, request.params.map(|params| params.get().to_owned()))).collect()
}

/// The request that a `notifications/cancelled` is about.
pub fn cancelled(params: Option<&str>) -> Option<Id> {
    #[derive(Deserialize)]
    struct Params<'a> {
        #[serde(borrow, rename = "requestId")]
        request_id: &'a RawValue,
    }
    let params: Params<'_> = serde_json::from_str(params?).ok()?;
    Id::read(params.request_id).ok()
}

/// The caller's place in a trace, as a request's `_meta` says it.
pub fn traceparent(request: &str) -> Option<String> {
    #[derive(Deserialize)]
    struct Request {
        params: Params,
    }
    #[derive(Deserialize)]
    struct Params {
        #[serde(rename = "_meta")]
        meta: Meta,
    }
    #[derive(Deserialize)]
    struct Meta {
        traceparent: String,
    }
    serde_json::from_str(request).ok().map(|request: Request| request.params.meta.traceparent)
}

/// Name and version of the client, from the parameters of `initialize` or, from 2026-07-28 on, from the `_meta` of any request.
pub fn client_info(params: Option<&str>) -> Option<(String, String)> {
    #[derive(Deserialize)]
    struct Params {
        #[serde(rename = "clientInfo", alias = "io.modelcontextprotocol/clientInfo")]
        client_info: Option<Info>,
        #[serde(rename = "_meta")]
        meta: Option<Box<Params>>,
    }
    #[derive(Deserialize)]
    struct Info {
        name: String,
        #[serde(default)]
        version: String,
    }
    let params: Params = serde_json::from_str(params?).ok()?;
    params.client_info.or_else(|| params.meta?.client_info).map(|info| (info.name, info.version))
}

/// The id of a message that cannot be read, from its first and last bytes, and whether it is a request. Serializers put the id at one end.
pub fn salvaged_id(head: &[u8], tail: &[u8]) -> Option<(Id, bool)> {
    static ID: LazyLock<Option<Regex>> = LazyLock::new(|| {
        let (id, version) = (r#""id"\s*:\s*(-?\d+|"[^"\\]*")\s*"#, r#""jsonrpc"\s*:\s*"2\.0"\s*"#);
        let method = r#"(?:"method"\s*:\s*"[^"]*"\s*,\s*)?"#;
        Regex::new(&format!(r"^\s*\{{\s*(?:{version},\s*)?{method}{id}[,}}]|,\s*{id}(?:,\s*{version})?\}}\s*$")).ok()
    });
    let head = head.get(..SALVAGED_BYTES).unwrap_or(head);
    let tail = tail.get(tail.len().saturating_sub(SALVAGED_BYTES)..)?;
    let ends = format!("{}\0{}", String::from_utf8_lossy(head), String::from_utf8_lossy(tail));
    let found = ID.as_ref()?.captures(&ends).filter(|_| ends.contains("\"jsonrpc\""))?;
    let id = Id::read(serde_json::from_str(found.get(1).or(found.get(2))?.as_str()).ok()?).ok()?;
    let position = |names: &[&str]| names.iter().filter_map(|name| json::fold(&ends).find(name)).min();
    let (request, answer) = (position(&["\"method\"", "\"params\""]), position(&["\"result\"", "\"error\""]));
    (request.is_some() || answer.is_some()).then(|| (id, request.unwrap_or(usize::MAX) < answer.unwrap_or(usize::MAX)))
}

/// Whether a result says that the tool has done what it was called for. One that failed, still works or asks something first may have done
/// anything.
pub fn is_done(result: &str) -> bool {
    #[derive(Deserialize)]
    struct Outcome<'a> {
        #[serde(rename = "isError")]
        is_error: Option<bool>,
        #[serde(borrow, rename = "resultType")]
        result_type: Option<Cow<'a, str>>,
        #[serde(borrow)]
        task: Option<&'a RawValue>,
    }
    let outcome: Result<Outcome<'_>, _> = serde_json::from_str(result);
    outcome.is_ok_and(|outcome| {
        let complete = outcome.result_type.is_none_or(|kind| kind == "complete");
        complete && outcome.task.is_none() && outcome.is_error != Some(true)
    })
}

/// Whether a call, by its request or its result, runs as a task: what comes of it is then fetched by another request.
pub fn is_task(message: &str) -> bool {
    #[derive(Deserialize)]
    struct Fields<'a> {
        #[serde(borrow)]
        task: Option<&'a RawValue>,
        #[serde(borrow, rename = "resultType")]
        result_type: Option<Cow<'a, str>>,
        #[serde(borrow)]
        params: Option<&'a RawValue>,
    }
    let fields: Result<Fields<'_>, _> = serde_json::from_str(message);
    fields.is_ok_and(|fields| {
        let params = fields.params.and_then(|params| serde_json::from_str::<Fields<'_>>(params.get()).ok());
        params.is_some_and(|params| params.task.is_some())
            || fields.task.is_some()
            || fields.result_type.is_some_and(|kind| kind == "task")
    })
}

/// Whether an error says that the request was not taken up at all. Of invalid parameters a tool may also complain halfway.
pub fn is_not_begun(error: &str) -> bool {
    #[derive(Deserialize)]
    struct Error {
        code: i64,
    }
    serde_json::from_str(error).is_ok_and(|error: Error| matches!(error.code, -32700 | -32600 | -32601))
}

/// A tool's answer that says why it did not run, for the model to read.
pub fn tool_error(id: &Id, text: &str) -> String {
    // Clients require `resultType` from 2026-07-28 on; older ones ignore it.
    let result = json!({"resultType": "complete", "content": [{"type": "text", "text": text}], "isError": true});
    json!({"jsonrpc": "2.0", "id": id.json(), "result": result}).to_string()
}

/// What a server hears that may not ask the model or the person at the client.
pub fn refusal(id: &Id, method: &str, text: &str) -> String {
    const REJECTED: i32 = -1;
    // Not the result `decline`, from which the model would learn that the user has declined.
    protocol_error(Some(id), REJECTED, &format!("`{method}` did not reach the client. {text}"))
}

/// An error of the protocol; without an id it is about a line whose id could not be read.
pub fn protocol_error(id: Option<&Id>, code: i32, text: &str) -> String {
    json!({"jsonrpc": "2.0", "id": id.map(Id::json), "error": {"code": code, "message": text}}).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Kind, Line};

    #[test]
    fn a_denied_elicitation_is_not_the_users_answer() {
        let response: serde_json::Value =
            serde_json::from_str(&refusal(&Id::Number(1), "elicitation/create", "denied")).unwrap();
        assert!(response.get("result").is_none() && response["error"]["message"].as_str().unwrap().ends_with("denied"));
    }

    #[test]
    fn only_a_finished_call_is_done() {
        assert!(is_done(r#"{"content":[]}"#) && is_done(r#"{"resultType":"complete","isError":false}"#));
        for open in
            [r#"{"isError":true}"#, r#"{"isError":"no"}"#, r#"{"task":{}}"#, r#"{"resultType":"input_required"}"#, "7"]
        {
            assert!(!is_done(open), "{open}");
        }
        for task in [r#"{"method":"tools/call","params":{"task":{}}}"#, r#"{"task":{}}"#, r#"{"resultType":"task"}"#] {
            assert!(is_task(task) && !is_task(r#"{"params":{"name":"task"}}"#), "{task}");
        }
        assert!(is_not_begun(r#"{"code":-32601,"message":""}"#));
        assert!(!is_not_begun(r#"{"code":-32602}"#) && !is_not_begun("{}"));
    }

    #[test]
    fn what_a_server_wants_first_is_found_in_its_result() {
        let result = r#"{"resultType":"input_required","requestState":"x","inputRequests":{
            "a":{"method":"elicitation/create","params":{"message":"who?"}},"b":{"method":"roots/list"}}}"#;
        let params = Some(r#"{"message":"who?"}"#.to_owned());
        assert_eq!(
            inner_requests(result),
            [("elicitation/create".to_owned(), params), ("roots/list".to_owned(), None)]
        );
        assert!(inner_requests(r#"{"content":[]}"#).is_empty());
        let answer = with_result(r#"{"id":1.0,"result":{"a":1}}"#, "{\"b\": 2.0}".to_owned());
        assert_eq!(answer.unwrap(), r#"{"id":1.0,"result":{"b": 2.0}}"#);
    }

    #[test]
    fn the_id_of_an_unreadable_message_is_found_at_either_end() {
        let salvaged = |text: &str| salvaged_id(text.as_bytes(), text.as_bytes());
        let long = "x".repeat(1000);
        assert_eq!(
            salvaged(&format!(r#"{{"jsonrpc": "2.0", "id": 7, "result": "{long}"}}"#)),
            Some((Id::Number(7), false))
        );
        let last = format!(r#"{{"method":"a","params":{{"id":1,"x":"{long}"}},"jsonrpc":"2.0","id":"b"}}"#);
        assert_eq!(salvaged(&last), Some((Id::Text("b".to_owned()), true)));
        assert_eq!(salvaged(r#"{"id":3,"level":"info","result":1}"#), None);
        assert_eq!(salvaged(r#"{"jsonrpc":"2.0","id":3,"level":"info"}"#), None);
        assert_eq!(salvaged(r#"{"jsonrpc":"2.0","method":"a","params":{"a":1,"id":3}}"#), None);
    }

    #[test]
    fn a_request_may_name_its_place_in_a_trace() {
        let request = r#"{"method":"x","params":{"name":"a","_meta":{"progressToken":1,"traceparent":"00-a"}}}"#;
        assert_eq!(traceparent(request).as_deref(), Some("00-a"));
        assert_eq!(traceparent(r#"{"method":"x","params":{"traceparent":"00-a"}}"#), None);
    }

    #[test]
    fn others_words_stay_text_in_our_answers() {
        let id = Id::Text("\"},{".to_owned());
        for answer in [tool_error(&id, "a\"b\n"), protocol_error(Some(&id), -32601, "\n")] {
            assert!(!answer.contains('\n'));
            assert!(
                matches!(&Line::read(&answer).unwrap().messages[0].kind, Kind::Answer { id: Some(of), .. } if *of == id)
            );
        }
        assert!(tool_error(&id, "no").contains(r#""resultType":"complete""#));
        assert_eq!(cancelled(Some(r#"{"requestId":"x","reason":"y"}"#)), Some(Id::Text("x".to_owned())));
    }
}
