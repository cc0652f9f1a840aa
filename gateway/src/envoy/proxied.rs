//! A proxied request as the arguments of a call. The proxy forwards the original, so a request that its server could read differently is refused.

use assent_sdk::json;
use serde::Serialize;
use serde_json::value::RawValue;

use crate::address::split_port;
use crate::run::content;
use crate::run::invocation::raw;
use crate::url_syntax::{OVERRIDES, check_path, check_query, with_uniform_escapes};

/// The header by which Envoy reports whether it has cut the body.
const PARTIAL: &str = "x-envoy-auth-partial-body";
const FORM: &str = "application/x-www-form-urlencoded";

/// A request as the proxy describes it.
#[derive(Debug, Clone, Default)]
pub struct ProxiedRequest {
    /// The method.
    pub method: String,
    /// The authority.
    pub host: String,
    /// The path with its query.
    pub target: String,
    /// The headers.
    pub headers: Vec<(String, String)>,
    /// The length of the whole body; -1 if it is not known.
    pub size: i64,
    /// The part of the body that the proxy sent.
    pub body: Vec<u8>,
}

/// Checks that the operator has switched off.
#[derive(Debug, Clone, Copy, Default)]
pub struct Leniency {
    /// `lenient_paths`.
    pub paths: bool,
    /// `envoy_without_body`.
    pub missing_body: bool,
}

#[derive(Serialize)]
struct HttpArguments<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    body: Option<Box<RawValue>>,
    host: &'a str,
    method: &'a str,
    path: &'a str,
    query: &'a str,
}

impl ProxiedRequest {
    /// All values of a header, joined by commas as Envoy joins them.
    pub fn header(&self, name: &str) -> Option<String> {
        let values = self.headers.iter().filter(|(key, _)| key.eq_ignore_ascii_case(name));
        Some(values.map(|(_, value)| value.as_str()).collect::<Vec<_>>())
            .filter(|values| !values.is_empty())
            .map(|values| values.join(","))
    }

    /// The arguments of `http.request`.
    pub fn arguments(&self, leniency: Leniency) -> Result<String, String> {
        let (path, query) = self.target.split_once('?').unwrap_or((&self.target, ""));
        // A tunnel has no path, and `OPTIONS *` asks about the server.
        if !matches!((self.method.as_str(), path), ("CONNECT", "") | ("OPTIONS", "*")) {
            check_path(path, leniency.paths)?;
        }
        let (path, query) = (&with_uniform_escapes(path), &parameters(query)?);
        let (host, port) = split_port(&self.host);
        let is_plain = |c: char| matches!(c, 'a'..='z' | '0'..='9' | '.' | '-' | '_' | ':');
        if !host.chars().all(is_plain)
            || host.ends_with('.')
            || port.is_some_and(|port| port.starts_with('0') || port.parse::<u16>().is_err())
        {
            return Err("the host is ambiguous: write it in lower case, without a final dot".to_owned());
        }
        if self.method.chars().any(char::is_lowercase) {
            return Err("the method is ambiguous: write it in upper case".to_owned());
        }
        if let Some(name) = OVERRIDES.iter().find(|name| self.header(name).is_some()) {
            return Err(format!("the header {name} would change what the request means"));
        }
        self.check_complete(leniency)?;
        let body = if self.body.is_empty() { None } else { Some(self.body_argument()?) };
        Ok(raw(&HttpArguments { body, host: &self.host, method: &self.method, path, query }).get().to_owned())
    }

    fn check_complete(&self, leniency: Leniency) -> Result<(), String> {
        let (partial, length) =
            (self.header(PARTIAL), self.header("content-length").and_then(|length| length.parse::<i64>().ok()));
        let is_shorter = i64::try_from(self.body.len()).is_ok_and(|sent| sent < self.size.max(length.unwrap_or(0)));
        if partial.as_deref().is_some_and(|partial| partial != "false") || (is_shorter && !self.body.is_empty()) {
            return Err(
                "the proxy sent only a part of the body; raise max_request_bytes of with_request_body".to_owned()
            );
        }
        let is_chunked = partial.is_none() && self.header("transfer-encoding").is_some();
        if self.body.is_empty() && (is_shorter || is_chunked) && !leniency.missing_body {
            return Err(
                "the proxy did not send the body; set with_request_body in Envoy, or envoy_without_body in the gateway"
                    .to_owned(),
            );
        }
        Ok(())
    }

    fn body_argument(&self) -> Result<Box<RawValue>, String> {
        let content_type = self.header("content-type").unwrap_or_default().to_ascii_lowercase();
        let is_encoded = self.header("content-encoding").is_some_and(|coding| !coding.eq_ignore_ascii_case("identity"));
        let is_utf8 = content_type.matches("charset").count() <= 1
            && content::charset(&content_type).is_none_or(|name| {
                ["utf-8", "utf8", "us-ascii"].contains(&name) || (name == "iso-8859-1" && self.body.is_ascii())
            });
        if is_encoded || !is_utf8 {
            return Err("the body is compressed or not UTF-8, so the policy cannot read it".to_owned());
        }
        let media_type = content_type.split(';').next().unwrap_or_default().trim();
        let text = core::str::from_utf8(&self.body).ok();
        let Some(text) = text.filter(|text| json::is_valid(text)) else {
            // Lenient parsers read the first value and ignore the rest, or accept comments and NaN.
            let is_padding = |c: &char| c.is_whitespace() || "\0\u{feff}\u{fffd}".contains(*c);
            let resembles_json =
                String::from_utf8_lossy(&self.body).chars().filter(|c| !is_padding(c)).take(2).eq(['{', '"']);
            let is_json_lines = ["ndjson", "jsonl", "json-seq"].iter().any(|kind| media_type.contains(kind));
            if !is_json_lines && (media_type.contains("json") || resembles_json) {
                return Err(
                    "the body is declared as JSON or starts like a JSON object, but is not valid JSON in UTF-8"
                        .to_owned(),
                );
            }
            return match (text, media_type == FORM) {
                // Unlike in a URL, a # in a form ends nothing.
                (Some(form), true) => Ok(raw(&parameters(&form.replace('#', "%23"))?)),
                (None, true) => Err("the form is not UTF-8".to_owned()),
                (Some(text), false) => Ok(raw(&text)),
                (None, false) => Ok(content::base64(&self.body)),
            };
        };
        if media_type.contains("form") && text.contains('=') {
            return Err("the body is JSON, but its content type makes it a form".to_owned());
        }
        json::check_unambiguous(text).map_err(|ambiguity| format!("the body is ambiguous: {ambiguity}"))?;
        serde_json::from_str(text).map_err(|error| error.to_string())
    }
}

/// A query or form as the policy sees it.
fn parameters(text: &str) -> Result<String, String> {
    check_query(text)?;
    if url::form_urlencoded::parse(text.as_bytes()).any(|(name, _)| name.eq_ignore_ascii_case("_method")) {
        return Err("the parameter _method would change what the request means".to_owned());
    }
    Ok(with_uniform_escapes(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(headers: &[(&str, &str)], body: &str) -> ProxiedRequest {
        ProxiedRequest {
            method: "POST".to_owned(),
            host: "pay.example".to_owned(),
            target: "/refunds?all=1".to_owned(),
            headers: headers.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect(),
            size: -1,
            body: body.into(),
        }
    }

    #[test]
    fn a_request_is_a_call_with_its_digits() {
        let expected =
            r#"{"body":{"amount": 7.50},"host":"pay.example","method":"POST","path":"/refunds","query":"all=1"}"#;
        assert_eq!(
            request(&[(PARTIAL, "false")], r#"{"amount": 7.50}"#).arguments(Leniency::default()).unwrap(),
            expected
        );
        for (content_type, body) in [
            ("application/x-www-form-urlencoded", "a=1&b=2"),
            ("application/x-ndjson", "{}\n{}\n"),
            ("application/graphql", "{ user { id } }"),
        ] {
            assert!(request(&[("content-type", content_type)], body).arguments(Leniency::default()).is_ok());
        }
    }

    #[test]
    fn the_policy_sees_one_spelling_of_an_accent() {
        for target in ["/l%C3%B6hne?%C3%B6", "/l%c3%b6hne?%c3%B6", "/löhne?ö"] {
            let arguments =
                ProxiedRequest { target: target.to_owned(), ..request(&[], "") }.arguments(Leniency::default());
            assert!(arguments.unwrap().ends_with(r#""path":"/l%C3%B6hne","query":"%C3%B6"}"#), "{target}");
        }
    }

    #[test]
    fn a_request_that_a_server_could_read_differently_is_no_call() {
        let plain = request(&[], "{}");
        for ambiguous in [
            request(&[(PARTIAL, "true")], "{}"),
            request(&[(PARTIAL, "false"), (PARTIAL, "true")], "{}"),
            request(&[("content-length", "9")], "{}"),
            request(&[("content-length", "9")], ""),
            request(&[("transfer-encoding", "chunked")], ""),
            request(&[("content-encoding", "gzip")], "{}"),
            request(&[("content-type", "application/json; charset=utf-7")], "{}"),
            request(&[("content-type", "application/x-www-form-urlencoded")], r#"{"n":1,"x":"&n=9&"}"#),
            request(&[("X-HTTP-Method-Override", "DELETE")], "{}"),
            request(&[], r#"{"n":9} trailing"#),
            request(&[], "\u{feff}{\"n\":9}"),
            request(&[("content-type", FORM)], "t=%66orbidden"),
            request(&[("content-type", FORM)], "a=1&%5Fmethod=DELETE"),
            request(&[], r#"{"n":1,"N":9}"#),
            ProxiedRequest { size: 9, ..plain.clone() },
            ProxiedRequest { host: "PAY.example".to_owned(), ..plain.clone() },
            ProxiedRequest { host: "pay.example.:443".to_owned(), ..plain.clone() },
            ProxiedRequest { method: "delete".to_owned(), ..plain.clone() },
            ProxiedRequest { target: "/refunds?%61ll=1".to_owned(), ..plain },
        ] {
            assert!(ambiguous.arguments(Leniency::default()).is_err(), "{ambiguous:?}");
        }
        assert!(
            request(&[("content-length", "9")], "").arguments(Leniency { missing_body: true, paths: false }).is_ok()
        );
    }
}
