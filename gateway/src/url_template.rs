//! A configured URL with placeholders for arguments and secrets. An argument can neither add parts to the URL nor leave its own.

use url::Url;

use crate::arguments::Arguments;
use crate::template::{Piece, Template};
use crate::url_syntax::{self, encode, has_dot_segment};

/// The prefix of a placeholder for a secret.
const SECRET: &str = "secret:";

/// The part of a URL in which a placeholder stands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Section {
    Origin,
    Path,
    Query,
}

impl Section {
    /// The section that follows this start of a URL.
    fn after(start: &str) -> Section {
        match start.split_once("://") {
            Some((_, rest)) if rest.contains('?') => Section::Query,
            Some((_, rest)) if rest.contains('/') => Section::Path,
            _ => Section::Origin,
        }
    }
}

/// A URL with placeholders.
#[derive(Debug, Clone)]
pub struct UrlTemplate {
    template: Template,
    /// The URL with a sample in each placeholder; absent when one argument is the whole URL.
    sample: Option<Url>,
    has_fixed_origin: bool,
}

impl UrlTemplate {
    /// Parses a template. `{name}` alone stands for a whole URL.
    pub fn parse(text: &str) -> Result<UrlTemplate, String> {
        let template = Template::parse(text, |name| !name.is_empty());
        if !text.contains("{{") && text.matches('{').count() != template.names().count() {
            return Err("it has a { without a name or a closing }; write {{ and }} for literal braces".to_owned());
        }
        let mut parsed = UrlTemplate { template, sample: None, has_fixed_origin: false };
        if parsed.whole().is_some() {
            return Ok(parsed);
        }
        // The URL parser forgives these, and would then find the host elsewhere than `Section` does.
        let has_two_slashes =
            |(_, rest): (&str, &str)| rest.strip_prefix("//").is_some_and(|host| !host.starts_with('/'));
        let is_forgiven = text.contains(|c: char| c.is_control() || c == '\\') || text.ends_with(' ');
        if is_forgiven || !text.split_once(':').is_some_and(has_two_slashes) {
            return Err("it must begin with http:// or https:// and a host, and have no backslash, control character or final space".to_owned());
        }
        let mut has_fixed_origin = true;
        let mut sample = |value: &str| {
            let text = parsed.write(|name, section| match section {
                Section::Origin if name.starts_with(SECRET) => Err("a secret must come after the host".to_owned()),
                _ => {
                    has_fixed_origin &= section != Section::Origin;
                    Ok(value.to_owned())
                }
            });
            url_syntax::parse(&text?)
        };
        // The first fits a scheme or a host, the second a port.
        parsed.sample = Some(sample("https").or_else(|_| sample("1"))?);
        Ok(UrlTemplate { has_fixed_origin, ..parsed })
    }

    /// The argument that is the whole URL.
    pub fn whole(&self) -> Option<&str> {
        match self.template.0.as_slice() {
            [Piece::Place(name)] if !name.starts_with(SECRET) => Some(name),
            _ => None,
        }
    }

    /// The URL with a sample in each placeholder.
    pub const fn sample(&self) -> Option<&Url> {
        self.sample.as_ref()
    }

    /// Whether no argument can change scheme, host or port.
    pub const fn has_fixed_origin(&self) -> bool {
        self.has_fixed_origin
    }

    /// The arguments that it has placeholders for.
    pub fn arguments(&self) -> impl Iterator<Item = &str> {
        self.template.names().filter(|name| !name.starts_with(SECRET))
    }

    /// The secrets that it has placeholders for.
    pub fn secrets(&self) -> impl Iterator<Item = &str> {
        self.template.names().filter_map(|name| name.strip_prefix(SECRET))
    }

    fn write(&self, mut value: impl FnMut(&str, Section) -> Result<String, String>) -> Result<String, String> {
        let mut text = String::new();
        for piece in &self.template.0 {
            match piece {
                Piece::Text(literal) => text.push_str(literal),
                Piece::Place(name) => text.push_str(&value(name, Section::after(&text))?),
            }
        }
        Ok(text)
    }

    /// The URL of one call. `secret` reads a secret by its name.
    pub fn fill(
        &self,
        arguments: &Arguments,
        is_lenient: bool,
        secret: impl Fn(&str) -> Result<String, String>,
    ) -> Result<Url, String> {
        if let Some(name) = self.whole() {
            let text = arguments.scalar(name)?;
            let normal = url_syntax::normalize(&text, is_lenient)?;
            return if normal == text {
                url_syntax::parse(&text)
            } else {
                Err(format!("the URL must be written as {normal}"))
            };
        }
        let mut in_origin = Vec::new();
        let text = self.write(|name, section| {
            if let Some(name) = name.strip_prefix(SECRET) {
                return Ok(encode(&secret(name)?, if section == Section::Path { b"/:@" } else { b"" }));
            }
            let value = arguments.scalar(name)?;
            let is_label = |label: &str| {
                !label.is_empty() && label.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_'))
            };
            match section {
                Section::Origin if !value.split('.').all(is_label) => {
                    return Err(format!(
                        "the argument {name} is part of a host: use lower-case letters, digits, - and ."
                    ));
                }
                Section::Origin => in_origin.push(value.clone()),
                Section::Path if value.is_empty() || has_dot_segment(&value) => {
                    return Err(format!(
                        "the argument {name} is part of a path: it cannot be empty or have a . or .. segment"
                    ));
                }
                Section::Path | Section::Query => {}
            }
            Ok(encode(&value, b""))
        })?;
        // An argument can also complete an escape or a segment that the template has begun.
        if self.arguments().next().is_some() && text.split(['?', '#']).next().is_some_and(has_dot_segment) {
            return Err("the URL's path would have a . or .. segment".to_owned());
        }
        let url = url_syntax::parse(&text)?;
        // The parser rewrites numeric hosts such as `0x7f.1`, and ports such as `080`.
        let (origin, port) = (&url[..url::Position::AfterHost], url.port_or_known_default().unwrap_or_default());
        let rest =
            text.get(..origin.len()).filter(|start| start.eq_ignore_ascii_case(origin)).and(text.get(origin.len()..));
        let port_is_same = |rest: &str| {
            rest.strip_prefix(':').is_none_or(|rest| rest.split(['/', '?', '#']).next() == Some(&port.to_string()))
        };
        if !in_origin.is_empty()
            && !rest.is_some_and(|rest| !rest.starts_with(|c: char| !"/?#:".contains(c)) && port_is_same(rest))
        {
            return Err(format!("the arguments spell the host in an unusual way; it is read as {origin}:{port}"));
        }
        Ok(url)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fill(template: &str, arguments: &str) -> Result<String, String> {
        let secret = |_: &str| Ok("T0/k:y&".to_owned());
        UrlTemplate::parse(template)?.fill(&Arguments::parse(arguments).unwrap(), false, secret).map(String::from)
    }

    #[test]
    fn arguments_stay_in_their_places() {
        for (template, arguments, url) in [
            ("http://a.test/o/{id}?q={q}", r#"{"id":"a/b?c#","q":""}"#, "http://a.test/o/a%2Fb%3Fc%23?q="),
            ("http://a.test/o/{order id}", r#"{"order id":10.0}"#, "http://a.test/o/10"),
            ("https://{t}.a.test:{p}/", r#"{"t":"acme","p":443}"#, "https://acme.a.test/"),
            ("http://a.test/{secret:k}?k={secret:k}", "{}", "http://a.test/T0/k:y%26?k=T0%2Fk%3Ay%26"),
            ("http://a.test/?f={{x}}", "{}", "http://a.test/?f={x}"),
        ] {
            assert_eq!(fill(template, arguments).unwrap(), url);
        }
        for id in ["", ".", "..", "a/../b", "%2e%2e", "..;"] {
            assert!(fill("http://a.test/o/{id}", &format!(r#"{{"id":"{id}"}}"#)).is_err(), "{id}");
        }
        assert!(fill("http://a.test/o/.%2{id}/x", r#"{"id":"e"}"#).is_err());
        for host in ["b.test/", "b.test#", "B.test", "b.test.", "0x7f.1", "127.1", "u@b.test", "b.test:1"] {
            assert!(fill("http://{host}/", &format!(r#"{{"host":"{host}"}}"#)).is_err(), "{host}");
        }
        assert!(fill("{url}", r#"{"url":"http://a.test/x/../y"}"#).unwrap_err().contains("http://a.test/y"));
    }

    #[test]
    fn a_template_knows_whether_an_argument_chooses_its_origin() {
        let is_fixed = |text| UrlTemplate::parse(text).unwrap().has_fixed_origin();
        assert!(is_fixed("https://a.test") && is_fixed("https://a.test/{x}") && is_fixed("https://a.test?q={x}"));
        assert!(
            ["{url}", "https://a.test{x}", "https://{x}.a.test/", "https://a.test:{x}/", "{x}://a.test/"]
                .iter()
                .all(|text| !is_fixed(text))
        );
        for text in [
            "a.test/v1",
            "http:////a.test{x}",
            "http://a.test/{",
            "http://a.test/{}",
            "http://{secret:k}/",
            "{secret:k}",
            "http://u:p@a.test/",
        ] {
            assert!(UrlTemplate::parse(text).is_err(), "{text}");
        }
    }
}
