//! The headers that repeat parts of an MCP message. A proxy or a server may act on them, so they must say what the body says.

use std::collections::BTreeMap;

use assent_mcp::ClientMessage;
use assent_sdk::json::{self, TokenKind};
use axum::http::{HeaderMap, HeaderName, HeaderValue, header};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;

/// The id of a session.
pub const SESSION: HeaderName = HeaderName::from_static("mcp-session-id");
/// The last event that a resuming client has received.
pub const LAST_EVENT: HeaderName = HeaderName::from_static("last-event-id");
/// The protocol version that the handshake has settled.
pub const VERSION: HeaderName = HeaderName::from_static("mcp-protocol-version");
/// The message's method.
pub const METHOD: HeaderName = HeaderName::from_static("mcp-method");
/// The name or URI in the message.
pub const NAME: HeaderName = HeaderName::from_static("mcp-name");
const PARAM: &str = "mcp-param-";
/// The first protocol version in which a client cancels a request by closing its stream.
const STATELESS_VERSION: &str = "2026-07-28";

/// For each `Mcp-Param-*` header of a tool, in lower case, the names that lead to its argument.
pub type ParamHeaders = BTreeMap<String, Vec<String>>;

/// The client's headers that the server gets. Credentials are for the gateway alone.
pub fn of_client(headers: &HeaderMap) -> HeaderMap {
    let is_passed = |name: &HeaderName| {
        name.as_str().starts_with("mcp-") || [header::ACCEPT, header::USER_AGENT, LAST_EVENT].contains(name)
    };
    headers.iter().filter(|(name, _)| is_passed(name)).map(|(name, value)| (name.clone(), value.clone())).collect()
}

/// Whether the client cancels a request by closing its stream.
pub fn cancels_by_closing(headers: &HeaderMap) -> bool {
    headers
        .get(VERSION)
        .and_then(|version| version.to_str().ok())
        .is_some_and(|version| version.starts_with('2') && version >= STATELESS_VERSION)
}

/// The value of a header; one that is not plain ASCII is sent as `=?base64?…?=`.
pub fn decoded(value: &HeaderValue) -> Option<String> {
    let text = core::str::from_utf8(value.as_bytes()).ok()?;
    match text.strip_prefix("=?base64?").and_then(|rest| rest.strip_suffix("?=")) {
        Some(encoded) => String::from_utf8(BASE64.decode(encoded).ok()?).ok(),
        None => Some(text.to_owned()),
    }
}

/// The inverse of [`decoded`].
pub fn encoded(text: &str) -> Option<HeaderValue> {
    let is_plain =
        text.bytes().all(|byte| (b' '..=b'~').contains(&byte)) && text.trim() == text && !text.starts_with("=?");
    if is_plain { text.parse().ok() } else { format!("=?base64?{}?=", BASE64.encode(text)).parse().ok() }
}

fn member<'a>(object: &'a str, name: &str) -> Option<&'a str> {
    json::members(object).ok()?.into_iter().find(|(member, _)| member == name).map(|(_, value)| value.get())
}

/// A JSON scalar as a header spells it.
fn spelled(value: &str) -> Option<String> {
    let token = json::tokens(value).next()?;
    match token.kind {
        TokenKind::String => Some(token.string()),
        TokenKind::Number => Some(json::as_integer(value).unwrap_or_else(|| value.to_owned())),
        TokenKind::Literal if value != "null" => Some(value.to_owned()),
        _ => None,
    }
}

fn argument<'a>(arguments: &'a str, path: &[String]) -> Option<&'a str> {
    path.iter().try_fold(arguments, |object, name| member(object, name))
}

/// Checks that every header which repeats a part of the message agrees with it.
pub fn check(headers: &HeaderMap, message: &ClientMessage, params: &ParamHeaders) -> Result<(), String> {
    let arguments = message.call.as_ref().filter(|_| message.is_tool_call()).map_or("{}", |call| &call.arguments);
    let names: &[&str] = if message.is_tool_call() { &["name"] } else { &["name", "uri", "taskId"] };
    for (name, value) in
        headers.iter().filter(|(name, _)| [METHOD, NAME].contains(name) || name.as_str().starts_with(PARAM))
    {
        let value = decoded(value).ok_or_else(|| format!("the header {name} cannot be decoded"))?;
        let is_same = |json: &str| json == value || spelled(json).is_some_and(|text| text == value);
        let agrees = match params.get(name.as_str()) {
            _ if name == METHOD => value == message.method,
            _ if name == NAME => member(&message.text, "params")
                .is_some_and(|params| names.iter().filter_map(|name| member(params, name)).any(is_same)),
            Some(path) => argument(arguments, path).is_some_and(is_same),
            // Without the tool's declaration, the value must at least be one that the policy sees.
            None => json::tokens(arguments).any(|token| token.kind != TokenKind::Name && is_same(token.text)),
        };
        if !agrees {
            return Err(format!("the header {name} does not match the message"));
        }
    }
    Ok(())
}

/// The headers for a message of the gateway's own, in the client's session and protocol version.
pub fn for_method(headers: &HeaderMap, method: &'static str) -> HeaderMap {
    let is_kept = |name: &HeaderName| ![NAME, LAST_EVENT, METHOD].contains(name) && !name.as_str().starts_with(PARAM);
    let mut own: HeaderMap =
        headers.iter().filter(|(name, _)| is_kept(name)).map(|(name, value)| (name.clone(), value.clone())).collect();
    if headers.contains_key(METHOD) && !method.is_empty() {
        own.insert(METHOD, HeaderValue::from_static(method));
    }
    own
}

/// The headers for the call that a policy has put in place of the client's.
pub fn for_replacement(headers: &HeaderMap, tool: &str, message: &str, params: &ParamHeaders) -> HeaderMap {
    let mut own = for_method(headers, "tools/call");
    if headers.contains_key(NAME) {
        own.extend(encoded(tool).map(|value| (NAME, value)));
        let arguments = member(message, "params").and_then(|params| member(params, "arguments")).unwrap_or("{}");
        let header = |(name, path): (&String, &Vec<String>)| {
            Some((name.parse::<HeaderName>().ok()?, encoded(&spelled(argument(arguments, path)?)?)?))
        };
        own.extend(params.iter().filter_map(header));
    }
    own
}

/// The `x-mcp-header` annotations of a tool's declaration.
pub fn declared_params(declaration: &str) -> ParamHeaders {
    const DEPTH_MAX: usize = 8;
    let mut params = ParamHeaders::new();
    let mut open: Vec<(Vec<String>, &str)> =
        member(declaration, "inputSchema").map(|schema| (Vec::new(), schema)).into_iter().collect();
    while let Some((path, schema)) = open.pop() {
        if let Some(name) = member(schema, "x-mcp-header").and_then(spelled) {
            params.insert(format!("{PARAM}{}", name.to_ascii_lowercase()), path.clone());
        }
        let properties = member(schema, "properties")
            .filter(|_| path.len() < DEPTH_MAX)
            .and_then(|properties| json::members(properties).ok());
        let nested = properties.into_iter().flatten().filter(|(_, schema)| schema.get().contains("x-mcp-header"));
        open.extend(nested.map(|(name, schema)| ([path.clone(), vec![name]].concat(), schema.get())));
    }
    params
}

#[cfg(test)]
mod tests {
    use assent_mcp::Message;

    use super::*;

    #[test]
    fn headers_must_say_what_the_message_says() {
        let text = r#"{"id":1,"method":"tools/call","params":{"name":"größe","arguments":{"at":{"region":"eu"},"note":"us","n":2.0}}}"#;
        let message = ClientMessage::of(&Message::read(text).unwrap()).unwrap();
        let params = declared_params(
            r#"{"inputSchema":{"properties":{"at":{"properties":{"region":{"x-mcp-header":"Region"}}}}}}"#,
        );
        let agrees = |(name, value): &(&str, &str)| {
            check(&HeaderMap::from_iter([(name.parse().unwrap(), value.parse().unwrap())]), &message, &params).is_ok()
        };
        let same = [
            ("mcp-method", "tools/call"),
            ("mcp-name", "=?base64?Z3LDtsOfZQ==?="),
            ("mcp-param-region", "eu"),
            ("mcp-param-n", "2"),
        ];
        assert!(same.iter().all(agrees));
        assert!(
            ![("mcp-method", "ping"), ("mcp-name", "other"), ("mcp-param-region", "us"), ("mcp-param-x", "note")]
                .iter()
                .any(agrees)
        );
        let sent = HeaderMap::from_iter([
            (NAME, HeaderValue::from_static("old")),
            ("mcp-param-x".parse().unwrap(), HeaderValue::from_static("1")),
        ]);
        let replaced = for_replacement(&sent, "größe", text, &params);
        assert_eq!((check(&replaced, &message, &params), replaced.len()), (Ok(()), 2));
    }
}
