//! OPA's Data API, for programs that ask it for authorization. A result is never undefined, since some clients take that for a yes.

use std::sync::Arc;

use assent_sdk::guard::Rejection;
use assent_sdk::json::{self, Ambiguity};
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::Response;
use serde_json::json;

use crate::answer::json_response;
use crate::config::Config;
use crate::gateway::Gateway;
use crate::request::{self, BadRequest};

/// The form of the result at a path.
#[derive(Debug, PartialEq, Eq)]
enum Document {
    Boolean,
    Decision,
}

/// Answers `POST /v1/data/PATH`.
pub async fn handle(State(gateway): State<Arc<Gateway>>, uri: Uri, headers: HeaderMap, body: Body) -> Response {
    let answered = async {
        let (caller, text) = request::json(&gateway, &headers, body).await?;
        // An object is truthy, and `false` under a name such as `deny` means yes, so an unknown path is an error.
        let advice = "no such document: use a path that ends in `allow` or `decision`, or list it in opa_allow_paths or opa_decision_paths";
        let document = document(&gateway.config, uri.path())
            .ok_or_else(|| BadRequest(StatusCode::NOT_FOUND, advice.to_owned()))?;
        let decided = match call_of(&text) {
            Ok(Some((tool, arguments))) => match end_user_of(&text).and_then(|name| caller.for_end_user(name)) {
                Ok(caller) => gateway.authorize(caller, tool, arguments).await,
                Err(cause) => Err(Rejection::refused(&cause)),
            },
            Ok(None) => Err(Rejection::Refused("input.tool is missing: nothing was decided".to_owned())),
            Err(Ambiguity::Syntax(error)) => {
                return Err(BadRequest::new(format!("the request cannot be read: {error}")));
            }
            Err(ambiguity) => Err(Rejection::refused(&format!("the request is ambiguous: {ambiguity}"))),
        };
        let (decision, reason) = match &decided {
            Ok(()) => ("allow", String::new()),
            Err(waits @ Rejection::Waits { .. }) => ("requires-approval", waits.to_string()),
            Err(rejection) => ("deny", rejection.to_string()),
        };
        Ok(match document {
            Document::Boolean => json!({"result": decided.is_ok()}),
            Document::Decision => json!({"result": {"allow": decided.is_ok(), "decision": decision, "reason": reason}}),
        })
    };
    match answered.await {
        Ok(body) => json_response(StatusCode::OK, body.to_string()),
        // `code` and `message` are OPA's form of an error; `result` is for clients that do not look at the status.
        Err(BadRequest(status, message)) => {
            let code = if status == StatusCode::NOT_FOUND { "resource_not_found" } else { "invalid_parameter" };
            json_response(
                status,
                json!({"status": "refused", "code": code, "message": message, "result": false}).to_string(),
            )
        }
    }
}

fn document(config: &Config, route: &str) -> Option<Document> {
    // OPA's JavaScript client encodes the slashes of a path.
    let path = route.strip_prefix("/v1/data/")?.replace("%2F", "/").replace("%2f", "/");
    let path = path.trim_matches('/');
    let is_listed = |paths: &[String]| paths.iter().any(|listed| listed.trim_matches('/') == path);
    match path.rsplit('/').next()? {
        _ if is_listed(&config.opa_decision_paths) => Some(Document::Decision),
        _ if is_listed(&config.opa_allow_paths) => Some(Document::Boolean),
        "allow" => Some(Document::Boolean),
        "decision" => Some(Document::Decision),
        _ => None,
    }
}

/// A member of an object whose `known` names are unambiguous. Any other value has no members.
fn member<'a>(object: &'a str, name: &str, known: &[&str]) -> Result<Option<&'a str>, Ambiguity> {
    if !object.trim_start().starts_with('{') {
        return Ok(None);
    }
    json::check_names(object, known)?;
    let members = json::members(object).unwrap_or_default();
    Ok(members.into_iter().find(|(member, _)| member == name).map(|(_, value)| value.get()))
}

/// The tool and the exact text of the arguments, as the policy packages of several frameworks write them.
fn call_of(body: &str) -> Result<Option<(String, String)>, Ambiguity> {
    const INPUT: [&str; 3] = ["tool", "args", "arguments"];
    serde_json::from_str::<serde::de::IgnoredAny>(body).map_err(|error| Ambiguity::Syntax(error.to_string()))?;
    let Some(input) = member(body, "input", &["input"])? else { return Ok(None) };
    let Some(tool) = member(input, "tool", &INPUT)? else { return Ok(None) };
    let name = serde_json::from_str::<String>(member(tool, "name", &["name"])?.unwrap_or(tool));
    let arguments = match (member(input, "args", &INPUT)?, member(input, "arguments", &INPUT)?) {
        (Some(_), Some(_)) => return Err(Ambiguity::Duplicate("args, also as arguments,".to_owned())),
        (args, arguments) => args.or(arguments).unwrap_or("{}"),
    };
    Ok(name.ok().map(|name| (name, arguments.to_owned())))
}

/// The end user in `input.end_user`.
fn end_user_of(body: &str) -> Result<Option<String>, String> {
    let input = member(body, "input", &["input"]).map_err(|ambiguity| ambiguity.to_string())?;
    let name =
        member(input.unwrap_or_default(), "end_user", &["end_user"]).map_err(|ambiguity| ambiguity.to_string())?;
    serde_json::from_str(name.unwrap_or("null")).map_err(|_| "input.end_user must be a string".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_is_found_in_the_input_with_its_exact_text() {
        let found = call_of(r#"{"input": {"tool": {"name": "pay"}, "args": {"n": 1.50, "n": 2}, "messages": []}}"#);
        assert_eq!(found, Ok(Some(("pay".to_owned(), r#"{"n": 1.50, "n": 2}"#.to_owned()))));
        assert_eq!(call_of(r#"{"input": {"tool": "x"}}"#), Ok(Some(("x".to_owned(), "{}".to_owned()))));
        for missing in [r#"{"input": {"tool": 7}}"#, r#"{"input": null}"#, "[]"] {
            assert_eq!(call_of(missing), Ok(None));
        }
        for ambiguous in [
            r#""tool": "a", "tool": "b""#,
            r#""tool": "a", "Args": {}"#,
            r#""tool": "a", "args": {}, "arguments": {}"#,
            r#""tool": {"name": "a", "NAME": "b"}"#,
        ] {
            assert!(call_of(&format!(r#"{{"input": {{{ambiguous}}}}}"#)).is_err(), "{ambiguous}");
        }
    }
}
