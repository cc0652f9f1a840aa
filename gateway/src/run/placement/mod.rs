//! Puts the arguments of an `http` tool into its request, so that the server reads the values that the policy saw.

pub mod aliases;
pub mod names;
mod spread;
mod styles;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use hyper::header::{HeaderMap, HeaderValue};
use url::Url;

use super::content::charset;
use crate::arguments::{Argument, Arguments};
use crate::config::placement::{ArgumentSettings, Place, Style};
use crate::config::tools::HttpSettings;
use crate::url_template::UrlTemplate;
use aliases::{Aliases, objects};
use names::{Variables, argument_header, check_chosen_name, check_parameter, header_key};
use styles::{Pairs, check_member, joined, present};

/// The format of a body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BodyFormat {
    /// Any JSON value.
    Json,
    /// `application/x-www-form-urlencoded`.
    Form,
    /// A string as it is.
    Text,
}

impl BodyFormat {
    /// The format of a content type.
    pub fn of(content_type: &str) -> BodyFormat {
        match content_type.split(';').next().unwrap_or_default().trim().to_ascii_lowercase().as_str() {
            "application/x-www-form-urlencoded" => BodyFormat::Form,
            media if media.ends_with("/json") || media.ends_with("+json") => BodyFormat::Json,
            _ => BodyFormat::Text,
        }
    }
}

/// The parts of a request that depend on the arguments.
#[derive(Debug)]
pub struct Request {
    /// The URL with its whole query.
    pub url: Url,
    /// The headers that arguments set.
    pub headers: HeaderMap,
    /// The body.
    pub body: Option<Bytes>,
}

/// The places of one tool's arguments.
pub struct Placement {
    /// Absent if the method decides.
    listed: Option<BTreeMap<String, ArgumentSettings>>,
    placeholders: BTreeSet<String>,
    /// Whether the URL is one argument, whose name is then no parameter.
    is_whole_url: bool,
    may_have_body: bool,
    format: BodyFormat,
}

impl Placement {
    /// Validates the tool's `arguments`.
    pub fn new(settings: &HttpSettings) -> Result<Placement, String> {
        let template = UrlTemplate::parse(&settings.url).map_err(|error| format!("url: {error}"))?;
        let content_type = settings.headers.iter().find(|(name, _)| name.eq_ignore_ascii_case("content-type"));
        let placement = Placement {
            listed: settings.arguments.clone(),
            placeholders: template.arguments().map(str::to_owned).collect(),
            is_whole_url: template.whole().is_some(),
            may_have_body: !["GET", "HEAD"].iter().any(|method| method.eq_ignore_ascii_case(&settings.method)),
            format: content_type.map_or(BodyFormat::Json, |(_, value)| BodyFormat::of(value)),
        };
        let charset = content_type.and_then(|(_, value)| charset(value));
        let is_utf8 = charset.is_none_or(|name| ["utf-8", "utf8"].contains(&name.to_ascii_lowercase().as_str()));
        let mut headers: BTreeSet<String> =
            settings.headers.keys().chain(settings.secret_headers.keys()).map(|name| header_key(name)).collect();
        let fixed = template.sample().map(fixed_variables).unwrap_or_default();
        for (argument, listed) in placement.listed.iter().flatten() {
            let name = listed.name.as_ref().unwrap_or(argument);
            let checked = placement.check(argument, listed).and_then(|()| match listed.place {
                Place::Header if !headers.insert(header_key(name)) => {
                    Err(format!("the header {name} is already configured"))
                }
                Place::Header => argument_header(name).map(drop),
                Place::Query => check_parameter(name).and_then(|()| fixed.check(name)),
                Place::Body | Place::Field if !is_utf8 => Err("the body is UTF-8: remove the charset".to_owned()),
                _ => Ok(()),
            });
            checked.map_err(|error| format!("arguments.{argument}: {error}"))?;
        }
        Ok(placement)
    }

    /// Checks that an argument's settings fit its place.
    fn check(&self, argument: &str, settings: &ArgumentSettings) -> Result<(), String> {
        let (place, is_form) = (settings.place, self.format == BodyFormat::Form);
        let is_pair = place == Place::Query || (place == Place::Field && is_form);
        let has_style = |style| match style {
            Style::Comma | Style::Json => is_pair || matches!(place, Place::Path | Place::Header),
            Style::Pairs => matches!(place, Place::Path | Place::Header),
            Style::Repeat | Style::Space | Style::Pipe | Style::Deep => is_pair,
        };
        let in_body =
            || self.listed.iter().flatten().filter(|(_, other)| matches!(other.place, Place::Body | Place::Field));
        let problem = if (place == Place::Path) != self.placeholders.contains(argument) {
            "an argument is in `path` exactly if `url` has a placeholder for it"
        } else if matches!(place, Place::Body | Place::Field) && !self.may_have_body {
            "GET and HEAD have no body"
        } else if place == Place::Body && in_body().count() > 1 {
            "it is the whole body, so no other argument can be in `body` or `field`"
        } else if place == Place::Field && self.format == BodyFormat::Text {
            "only JSON and forms have fields: use `body`"
        } else if settings.name.is_some() && matches!(place, Place::Path | Place::Body | Place::None) {
            "name has no effect in this place"
        } else if !settings.style.is_none_or(has_style) || settings.fields.values().any(|style| *style == Style::Pairs)
        {
            "this style does not exist in this place"
        } else if !settings.fields.is_empty() && (place != Place::Body || !is_form) {
            "fields has no effect: it is for a whole body that is a form"
        } else if !settings.members.is_empty() && settings.style != Some(Style::Repeat) {
            "members has no effect: it is for the style `repeat`"
        } else {
            return Ok(());
        };
        Err(problem.to_owned())
    }

    /// The listed arguments of a place that a call has, with their names in the request.
    fn given<'a>(
        &'a self,
        place: Place,
        arguments: &'a Arguments,
    ) -> impl Iterator<Item = (&'a String, &'a Argument, &'a ArgumentSettings)> {
        present(arguments).filter_map(move |(argument, value)| {
            let settings = self.listed.as_ref()?.get(argument).filter(|settings| settings.place == place)?;
            Some((settings.name.as_ref().unwrap_or(argument), value, settings))
        })
    }

    /// The arguments with those in `path` as text.
    pub fn for_url<'a>(&self, arguments: &'a Arguments) -> Result<Cow<'a, Arguments>, String> {
        let mut filled = Cow::Borrowed(arguments);
        for (name, value, settings) in self.given(Place::Path, arguments) {
            let text = joined(name, value, settings.style.unwrap_or(Style::Comma))?;
            filled.to_mut().0.insert(name.clone(), Argument::Text(text));
        }
        Ok(filled)
    }

    /// Whether an argument, or its member, is sent as a parameter whose name the caller chooses.
    fn is_chosen(&self, parent: Option<&str>, name: &str) -> bool {
        let is_form = self.format == BodyFormat::Form;
        let Some(listed) = &self.listed else {
            return parent.is_none() && (is_form || !self.may_have_body) && !self.placeholders.contains(name);
        };
        parent.and_then(|parent| listed.get(parent)).is_some_and(|settings| match settings.place {
            Place::Query | Place::Field => settings.style == Some(Style::Repeat) && settings.members.is_empty(),
            Place::Body => is_form && !settings.fields.contains_key(name),
            _ => false,
        })
    }

    /// The other names under which a server may read the parameters whose names the caller chooses.
    pub fn aliases(&self, arguments: &Arguments) -> Result<Vec<Aliases>, String> {
        // The request fails anyway for an invalid name, with a clearer error.
        Aliases::of(arguments, |parent, name| self.is_chosen(parent, name) && check_chosen_name(name).is_ok())
    }

    /// Checks that no name that the caller chooses extends a parameter of the URL, or clears a listed one.
    fn check_chosen(&self, fixed: &Variables, arguments: &Arguments) -> Result<(), String> {
        let mut listed = Variables::default();
        for (argument, its) in
            self.listed.iter().flatten().filter(|(_, its)| matches!(its.place, Place::Query | Place::Field))
        {
            let is_spread =
                its.style == Some(Style::Repeat) && matches!(arguments.get(argument), Some(Argument::Object(_)));
            let names = its.members.iter().chain((!is_spread).then_some(its.name.as_ref().unwrap_or(argument)));
            names.for_each(|name| listed.reserve(name, String::new()));
        }
        for (parent, object) in objects(arguments) {
            for (name, _) in present(object).filter(|(name, _)| self.is_chosen(parent, name)) {
                check_chosen_name(name)?;
                fixed.check_parents(name).and_then(|()| listed.check_marker(name))?;
            }
        }
        Ok(())
    }

    /// The request of a call. `url` has its placeholders filled.
    pub fn request(&self, url: Url, arguments: &Arguments) -> Result<Request, String> {
        let mut pairs =
            Pairs { variables: fixed_variables(&url), count: url.query_pairs().count(), ..Pairs::default() };
        self.check_chosen(&pairs.variables, arguments)?;
        let Some(listed) = &self.listed else { return self.by_method(url, arguments, pairs) };
        // Dropping it could turn the dry run that the policy allowed into a real one.
        let is_unlisted = |name: &&String| !listed.contains_key(*name) && !self.placeholders.contains(*name);
        if let Some(name) = present(arguments).map(|(name, _)| name).find(is_unlisted) {
            return Err(format!("the tool has no argument {name}"));
        }
        pairs.listed = spread::reserved(listed, arguments)?;
        self.placeholders.iter().for_each(|name| pairs.listed.reserve(name, format!("the argument {name}")));
        for (name, value, settings) in self.given(Place::Query, arguments) {
            pairs.add(name, value, settings.style.unwrap_or(Style::Repeat))?;
        }
        let url = with_query(url, &std::mem::take(&mut pairs.text));
        let mut headers = HeaderMap::new();
        for (name, value, settings) in self.given(Place::Header, arguments) {
            let text = joined(name, value, settings.style.unwrap_or(Style::Comma))?;
            // Servers strip surrounding spaces, and disagree about the charset.
            let is_exact = text.trim() == text && text.bytes().all(|byte| matches!(byte, b' '..=b'~'));
            let value = HeaderValue::from_str(&text).ok().filter(|_| is_exact);
            let invalid = || format!("the header {name} must be printable ASCII without surrounding spaces");
            headers.insert(argument_header(name)?, value.ok_or_else(invalid)?);
        }
        let body = self.body(arguments, Pairs { is_form: true, ..pairs })?;
        Ok(Request { url, headers, body: body.map(Bytes::from) })
    }

    fn body(&self, arguments: &Arguments, mut form: Pairs) -> Result<Option<String>, String> {
        if let Some((name, value, settings)) = self.given(Place::Body, arguments).next() {
            // A rule about a query argument does not see a member of the body, which a framework may read in its place.
            let in_query = self.listed.iter().flatten().filter(|(_, settings)| settings.place == Place::Query);
            for (argument, settings) in in_query {
                if arguments.get(argument).is_none_or(|it| *it == Argument::Null) {
                    let origin = format!("the argument {argument}; use that instead of a member of {name}");
                    form.variables.reserve(settings.name.as_ref().unwrap_or(argument), origin);
                }
                for member in &settings.members {
                    form.variables.reserve(
                        member,
                        format!("{argument}, unless the tool removes it from that argument's `members`"),
                    );
                }
            }
            for (field, _) in settings.fields.iter().filter(|(_, style)| **style == Style::Deep) {
                form.listed.reserve(field, format!("the field {field}"));
            }
            return match (self.format, value) {
                (BodyFormat::Json, Argument::Object(members)) => json_object(members, &form.variables),
                (BodyFormat::Json, _) => Ok(value.to_json()),
                (BodyFormat::Text, Argument::Text(text)) => Ok(text.clone()),
                (BodyFormat::Text, _) => Err(format!("the argument {name} must be a string")),
                (BodyFormat::Form, Argument::Object(members)) => {
                    for (field, value) in present(members) {
                        let style = settings.fields.get(field).copied();
                        if style.is_none() {
                            check_member(name, field).and_then(|()| form.listed.check_parents(field))?;
                        } else if style == Some(Style::Repeat) && matches!(value, Argument::Object(_)) {
                            return Err(format!(
                                "the members of {field} would be fields of the form; put them in {name}"
                            ));
                        }
                        form.field(field, value, style)?;
                    }
                    Ok(form.text)
                }
                (BodyFormat::Form, _) => Err(format!("the argument {name} must be an object")),
            }
            .map(Some);
        }
        let fields = || self.listed.iter().flatten().filter(|(_, settings)| settings.place == Place::Field);
        if fields().next().is_none() {
            return Ok(None);
        }
        if self.format == BodyFormat::Form {
            let mut given = self.given(Place::Field, arguments);
            given.try_for_each(|(name, value, settings)| form.field(name, value, settings.style))?;
            return Ok(Some(form.text));
        }
        let mut members = Arguments::default();
        for (argument, settings) in fields() {
            let name = settings.name.as_ref().unwrap_or(argument);
            if arguments.get(argument).is_some_and(|value| members.0.insert(name.clone(), value.clone()).is_some()) {
                return Err(format!("two arguments set the field {name}"));
            }
        }
        json_object(&members, &form.variables).map(Some)
    }

    /// Arguments without a placeholder go into the query of a safe method, and into the body of any other.
    fn by_method(&self, url: Url, arguments: &Arguments, mut pairs: Pairs) -> Result<Request, String> {
        let mut rest = arguments.clone();
        for name in &self.placeholders {
            rest.0.remove(name);
            if !self.is_whole_url {
                pairs.variables.reserve(name, "the tool's URL".to_owned());
            }
        }
        let headers = HeaderMap::new();
        if self.may_have_body && self.format != BodyFormat::Form {
            return Ok(Request { url, headers, body: Some(json_object(&rest, &pairs.variables)?.into()) });
        }
        pairs.is_form = true;
        present(&rest).try_for_each(|(name, value)| pairs.repeat(name, value))?;
        Ok(match self.may_have_body {
            true => Request { url, headers, body: Some(pairs.text.into()) },
            false => Request { url: with_query(url, &pairs.text), headers, body: None },
        })
    }
}

fn fixed_variables(url: &Url) -> Variables {
    let mut variables = Variables::default();
    url.query_pairs().for_each(|(name, _)| variables.reserve(&name, "the tool's URL".to_owned()));
    variables
}

fn with_query(mut url: Url, more: &str) -> Url {
    if !more.is_empty() {
        let fixed = url.query().filter(|fixed| !fixed.is_empty());
        url.set_query(Some(&fixed.map_or_else(|| more.to_owned(), |fixed| format!("{fixed}&{more}"))));
    }
    url
}

/// A JSON body, none of whose members a framework would merge with the query.
fn json_object(members: &Arguments, query: &Variables) -> Result<String, String> {
    members.0.keys().try_for_each(|name| query.check(name)).map(|()| members.to_json())
}
