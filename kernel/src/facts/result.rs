//! A call's `result` as policies read it: the same value whether an SDK, the gateway or an MCP relay has recorded it.

use crate::limits::RESULT_BYTES_MAX;
use crate::value::{Object, Value, parse};

/// The members of an MCP `CallToolResult`.
const MCP_MEMBERS: [&str; 5] = ["_meta", "content", "isError", "resultType", "structuredContent"];
/// The members of the gateway's record of an HTTP response.
const HTTP_MEMBERS: [&str; 5] = ["body", "content_encoding", "content_type", "headers", "status"];

/// The tool's own value in a recorded output; `None` if the output is empty, too large or unreadable.
pub(crate) fn result_of(output: &[u8]) -> Option<Value> {
    if output.is_empty() || output.len() > RESULT_BYTES_MAX {
        return None;
    }
    match parse(output) {
        Ok(Value::Object(members)) if is_digest(&members) => None,
        Ok(Value::Object(members)) if is_mcp(&members) => of_mcp(members),
        Ok(Value::Object(mut members)) if is_http(&members) => of_json(members.remove("body")?),
        Ok(value) => of_json(value),
        Err(_) => of_text(core::str::from_utf8(output).ok()?),
    }
}

fn has_only(members: &Object, names: &[&str]) -> bool {
    members.iter().all(|(name, _)| names.contains(&name))
}

/// Whether an SDK has marked an output as recorded in place of a result that is too large, or is not JSON.
pub(crate) fn is_stand_in(content_type: &str) -> bool {
    content_type.split(';').any(|parameter| matches!(parameter.trim(), "lost=json" | "lost=size"))
}

/// The Rust guard records the digest of a large result without such a mark.
fn is_digest(members: &Object) -> bool {
    let names = ["bytes", "sha256"];
    has_only(members, &names) && names.iter().all(|name| members.get(name).is_some())
}

fn is_mcp(members: &Object) -> bool {
    let is_block = |block: &Value| block.child("type").is_some();
    matches!(members.get("content"), Some(Value::Array(blocks)) if blocks.iter().all(is_block))
        && has_only(members, &MCP_MEMBERS)
}

fn is_http(members: &Object) -> bool {
    ["body", "content_type", "status"].iter().all(|name| members.get(name).is_some())
        && has_only(members, &HTTP_MEMBERS)
}

/// Tools often return JSON as a string.
fn of_json(value: Value) -> Option<Value> {
    match &value {
        Value::String(text) => of_text(text),
        _ => Some(value),
    }
}

/// Text that starts like an object but is not strict JSON is unreadable: it may be truncated, or have a duplicate key.
fn of_text(text: &str) -> Option<Value> {
    let start = text.trim_start();
    match start.starts_with(['{', '[']).then(|| parse(start.as_bytes())) {
        Some(Ok(value)) => Some(value),
        Some(Err(_)) if start.starts_with("{\"") => None,
        _ => Some(Value::String(text.to_owned())),
    }
}

fn of_mcp(mut members: Object) -> Option<Value> {
    let Some(Value::Array(blocks)) = members.remove("content") else { return None };
    if members.get("isError") == Some(&Value::Bool(true)) {
        return None;
    }
    let texts = blocks.iter().filter_map(|block| block.child("text")?.as_str());
    let from_text = texts.map(of_text).collect::<Option<Vec<Value>>>().and_then(|mut values| match values.len() {
        // No text is not an empty list: servers also send it for a null.
        0 | 1 => values.pop(),
        _ => Some(Value::Array(values)),
    });
    let Some(structured @ Value::Object(_)) = members.remove("structuredContent") else { return from_text };
    // Servers wrap a value that is not an object as `{"result": …}`, and leave it unwrapped in the text.
    let is_wrapped = matches!(&structured, Value::Object(members) if has_only(members, &["result"]))
        && from_text.as_ref() != Some(&structured);
    match structured.child("result").filter(|_| is_wrapped) {
        Some(inner) => of_json(inner.clone()),
        None => Some(structured),
    }
}
