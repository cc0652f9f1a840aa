//! Turns one operation into a tool: its URL, and the place and schema of each argument.

use std::collections::{BTreeMap, BTreeSet};

use assent_sdk::json::fold;
use serde_json::{Map, Value, json};

use super::description::{Description, entries, excerpt, list, member};
use super::limits::{
    DESCRIPTION_CHARS_MAX, HINT_CHARS_MAX, MEMBERS_MAX, NAME_BYTES_MAX, PARAMETERS_MAX, PATH_BYTES_MAX,
    SCHEMA_BYTES_MAX, SCHEMA_DEPTH_MAX,
};
use super::overlap::{Overlap, overlap};
use super::schema::{Parts, Reducer};
use super::target::Target;
use crate::config::placement::{ArgumentSettings, Place, Style};
use crate::run::placement::BodyFormat;
use crate::run::placement::names::{argument_header, check_parameter, header_key};
use crate::url_syntax::{encode, has_dot_segment};

/// An operation as the description has it.
pub struct Operation<'a> {
    /// In upper case.
    pub method: String,
    pub path: &'a str,
    /// The path item, whose parameters and servers the operation inherits.
    pub item: &'a Value,
    pub value: &'a Value,
}

/// An argument of a tool.
pub struct Input<'a> {
    pub settings: ArgumentSettings,
    schema: &'a Value,
    hint: &'a Value,
    is_required: bool,
    /// For a path argument, the values that would select another operation.
    excluded: BTreeSet<String>,
}

/// An operation as a tool.
#[derive(Default)]
pub struct Draft<'a> {
    /// The path with the arguments' placeholders.
    pub path: String,
    pub inputs: BTreeMap<String, Input<'a>>,
    /// The body's content type, unless it is `application/json`.
    pub content_type: Option<String>,
    /// The optional parts that were left out, with the reasons.
    pub omissions: Vec<String>,
}

/// A parameter's location and name.
type Key<'a> = (&'a str, &'a str);

impl<'a> Operation<'a> {
    /// Whether the method is safe.
    pub fn only_reads(&self) -> bool {
        matches!(self.method.as_str(), "GET" | "HEAD")
    }

    /// Whether it has a security requirement or the header `authorization`.
    pub fn needs_credentials(&self, description: &'a Description) -> bool {
        let owner = if self.value.get("security").is_some() { self.value } else { &description.root };
        let is_header = |(location, name): &Key<'_>| *location == "header" && header_key(name) == "authorization";
        !list(owner, "security").is_empty() || self.parameters(description).is_ok_and(|all| all.keys().any(is_header))
    }

    /// The tool's description.
    pub fn summary(&self) -> String {
        let [summary, more] = ["summary", "description"]
            .map(|name| excerpt(member(self.value, name).as_str().unwrap_or_default(), DESCRIPTION_CHARS_MAX));
        let text = match (summary.trim_end_matches('.'), more.as_str()) {
            ("", "") => format!("{} {}", self.method, self.path),
            (_, "") => summary,
            (start, _) if more.starts_with(start) => more,
            (start, _) => format!("{start}. {more}"),
        };
        excerpt(&text, DESCRIPTION_CHARS_MAX)
    }

    /// The tool, or the reason why there can be none.
    pub fn draft(
        &self,
        description: &'a Description,
        all: &[Operation<'a>],
        target: &Target,
        credentials: &[Key<'_>],
    ) -> Result<Draft<'a>, String> {
        if self.method == "TRACE" {
            return Err("TRACE would echo the credentials".to_owned());
        }
        if !self.value.is_object() {
            return Err("the operation is not an object".to_owned());
        }
        let (mut draft, parameters) = (Draft::default(), self.parameters(description)?);
        if let Some(body) = self.value.get("requestBody") {
            let body = description.resolve(body)?;
            if self.only_reads() {
                draft.require(Err("GET and HEAD have no body".to_owned()), body, "the body")?;
            } else if entries(body, "content").next().is_some() {
                // Descriptions often omit `required` here, and a write without its body is useless.
                draft.add_body(description, body)?;
            }
        }
        draft.add_path(description, self.path, &parameters)?;
        self.exclude_others(description, all, &mut draft)?;
        for (&(location, name), &parameter) in parameters.iter().filter(|((location, _), _)| *location != "path") {
            // OpenAPI ignores these three.
            let is_ignored = ["accept", "content-type", "authorization"].contains(&header_key(name).as_str());
            if target.supplies(location, name) || (location == "header" && is_ignored) {
                continue;
            }
            let place = match location {
                _ if credentials.iter().any(|key| key.0 == location && key.1.eq_ignore_ascii_case(name)) => {
                    Err("it is a credential, which only --secret-header or --secret-query sets".to_owned())
                }
                "query" => check_parameter(name).and_then(|()| target.check_query(name)).map(|()| Place::Query),
                "header" => argument_header(name).map(|_| Place::Header),
                _ => Err(format!("no argument may set a {location} parameter")),
            };
            let added = place.and_then(|place| draft.add_parameter(description, place, name, parameter));
            draft.require(added.map(drop), parameter, &format!("the parameter {name}"))?;
        }
        Ok(draft)
    }

    /// Excludes the values of path arguments that would select another operation, and reports those that no schema can exclude.
    fn exclude_others(
        &self,
        description: &'a Description,
        all: &[Operation<'a>],
        draft: &mut Draft<'a>,
    ) -> Result<(), String> {
        let mut unchecked = Vec::new();
        for other in all.iter().filter(|other| other.method == self.method && other.path.len() <= PATH_BYTES_MAX) {
            let (argument, value) = match overlap(&draft.path, other.path) {
                None => continue,
                Some(Overlap::Value { argument, value }) => (argument, value),
                Some(Overlap::Other) => {
                    unchecked.push(other.path);
                    continue;
                }
            };
            let Some(input) = draft.inputs.get_mut(argument) else { continue };
            // The schema excludes text, booleans and small integers, but other values can be written as the same text.
            let types = Parts::of(description, &[input.schema])?.types();
            let is_other_number =
                matches!(serde_json::from_str(&value), Ok(Value::Number(_))) && scalar(&value).is_none();
            let may_be_number = types.is_empty() || types.contains(&"number") || types.contains(&"integer");
            let has_room = input.excluded.len() < MEMBERS_MAX / 2;
            if !has_room || (is_other_number && may_be_number) || types.contains(&"array") || types.contains(&"object")
            {
                unchecked.push(other.path);
            }
            input.excluded.extend(has_room.then_some(value));
        }
        if let [first, rest @ ..] = unchecked.as_slice() {
            let more = if rest.is_empty() { String::new() } else { format!(" or {} more", rest.len()) };
            draft.omissions.push(format!("a check that its arguments do not select {first}{more}"));
        }
        Ok(())
    }

    /// The parameters of the path item, replaced by those of the operation.
    fn parameters(&self, description: &'a Description) -> Result<BTreeMap<Key<'a>, &'a Value>, String> {
        let (inherited, own) = (list(self.item, "parameters"), list(self.value, "parameters"));
        if inherited.len() + own.len() > PARAMETERS_MAX {
            return Err(format!("it has more than {PARAMETERS_MAX} parameters"));
        }
        let mut parameters: BTreeMap<Key<'a>, &Value> = BTreeMap::new();
        for parameter in inherited.iter().chain(own) {
            let parameter = description.resolve(parameter)?;
            let text =
                |name| member(parameter, name).as_str().filter(|text| (1..=NAME_BYTES_MAX).contains(&text.len()));
            let (location, name) = text("in").zip(text("name")).ok_or("a parameter has no valid `in` or `name`")?;
            if location == "header" {
                parameters.retain(|other, _| other.0 != "header" || !other.1.eq_ignore_ascii_case(name));
            }
            parameters.insert((location, name), parameter);
        }
        Ok(parameters)
    }
}

/// The boolean or small integer that is written as this text.
fn scalar(text: &str) -> Option<Value> {
    let value = text.parse::<i32>().map(Value::from).or(text.parse::<bool>().map(Value::from)).ok()?;
    (serde_json::to_string(&value).ok()? == text).then_some(value)
}

/// The parameters that security schemes use.
pub fn credentials(description: &Description) -> Vec<Key<'_>> {
    let schemes = entries(member(&description.root, "components"), "securitySchemes").take(PARAMETERS_MAX);
    let schemes = schemes.filter_map(|(_, scheme)| description.resolve(scheme).ok());
    schemes.filter_map(|scheme| member(scheme, "in").as_str().zip(member(scheme, "name").as_str())).collect()
}

/// The style of a parameter or form field.
fn style(settings: &Value, place: Place) -> Result<Style, String> {
    let default = if place == Place::Query { "form" } else { "simple" };
    let name = member(settings, "style").as_str().unwrap_or(default);
    let explodes = member(settings, "explode").as_bool().unwrap_or(name == "form");
    Ok(match (place, name, explodes) {
        (Place::Query, "deepObject", _) => Style::Deep,
        (Place::Query, "form" | "spaceDelimited" | "pipeDelimited", true) => Style::Repeat,
        (Place::Query, "spaceDelimited", false) => Style::Space,
        (Place::Query, "pipeDelimited", false) => Style::Pipe,
        (Place::Path | Place::Header, "simple", true) => Style::Pairs,
        (_, "form" | "simple", false) | (Place::Path, "label" | "matrix", false) => Style::Comma,
        _ => return Err(format!("the style {} is not supported here", excerpt(name, 40))),
    })
}

impl<'a> Draft<'a> {
    /// Fails if a required part could not be added, and notes an optional one.
    fn require(&mut self, added: Result<(), String>, part: &Value, what: &str) -> Result<(), String> {
        match added {
            Err(reason) if member(part, "required") == true => return Err(format!("it requires {what}: {reason}")),
            Err(reason) => self.omissions.push(format!("{what}: {reason}")),
            Ok(()) => {}
        }
        Ok(())
    }

    /// Adds a parameter, and returns the argument's name: its own, unless that is taken.
    fn add_parameter(
        &mut self,
        description: &'a Description,
        place: Place,
        name: &str,
        parameter: &'a Value,
    ) -> Result<String, String> {
        let content = entries(parameter, "content").next();
        let schema = member(content.map_or(parameter, |(_, media)| media), "schema");
        let parts = Parts::of(description, &[schema])?;
        let (types, properties) = (parts.types(), parts.properties());
        let is_scalar = !types.is_empty() && !types.contains(&"array") && !types.contains(&"object");
        let default = if place == Place::Query { Style::Repeat } else { Style::Comma };
        let style = match content {
            Some((media, _)) if BodyFormat::of(media) == BodyFormat::Json => Style::Json,
            _ if is_scalar => default,
            Some((media, _)) => return Err(format!("{} is not supported in a parameter", excerpt(media, 80))),
            None => style(parameter, place)?,
        };
        // `{secret:NAME}` in a URL would insert a credential.
        let own = if place == Place::Path { name.replace(':', "_") } else { name.to_owned() };
        let location = member(parameter, "in").as_str().unwrap_or("path");
        let taken: BTreeSet<String> = self.inputs.keys().map(|name| fold(name)).collect();
        let argument = [own.clone(), format!("{location}_{own}")].into_iter().find(|name| !taken.contains(&fold(name)));
        let argument = argument.ok_or("other parameters have the same name")?;
        let is_spread = style == Style::Repeat && (types.contains(&"object") || !properties.is_empty());
        let has = |keyword| !matches!(parts.get(keyword), Value::Null | Value::Bool(false));
        let is_open = ["additionalProperties", "patternProperties", "oneOf", "anyOf"].into_iter().any(has);
        let members = properties.into_keys().filter(|name| is_spread && !is_open && name.len() <= NAME_BYTES_MAX);
        let settings = ArgumentSettings {
            name: Some(name.to_owned()).filter(|name| *name != argument && place != Place::Path),
            style: Some(style).filter(|style| *style != default || is_spread),
            members: members.map(str::to_owned).collect(),
            ..ArgumentSettings::new(place)
        };
        let is_required = place == Place::Path || member(parameter, "required") == true;
        self.inputs.insert(
            argument.clone(),
            Input { settings, schema, hint: member(parameter, "description"), is_required, excluded: BTreeSet::new() },
        );
        Ok(argument)
    }

    fn add_path(
        &mut self,
        description: &'a Description,
        path: &str,
        parameters: &BTreeMap<Key<'a>, &'a Value>,
    ) -> Result<(), String> {
        let is_odd = path.len() > PATH_BYTES_MAX || path.contains(|c: char| c.is_control() || "?#\\".contains(c));
        if !path.starts_with('/') || is_odd || has_dot_segment(path) {
            return Err("the path must start with a slash, and have no query, fragment or dot segment".to_owned());
        }
        let literal = |text: &str| match text.contains('}') {
            true => Err("the path has unbalanced braces"),
            false => Ok(encode(text, b"/%:@!$&'()*+,;=")),
        };
        let (mut pieces, mut placed) = (path.split('{'), BTreeMap::new());
        self.path = literal(pieces.next().unwrap_or_default())?;
        for piece in pieces {
            let split = piece.split_once('}').filter(|(name, _)| (1..=NAME_BYTES_MAX).contains(&name.len()));
            let (name, rest) = split.ok_or("the path has unbalanced braces")?;
            let parameter = parameters.get(&("path", name)).copied().unwrap_or(&Value::Null);
            if !placed.contains_key(name) {
                placed.insert(name, self.add_parameter(description, Place::Path, name, parameter)?);
            }
            let start = match member(parameter, "style").as_str() {
                Some("label") => ".".to_owned(),
                Some("matrix") => format!(";{}=", encode(name, b"")),
                _ => String::new(),
            };
            let argument = placed.get(name).map_or(name, String::as_str);
            self.path.push_str(&format!("{start}{{{argument}}}{}", literal(rest)?));
        }
        Ok(())
    }

    /// Adds the argument `body`, as JSON if the operation accepts that, else as a form, else as text.
    fn add_body(&mut self, description: &'a Description, body: &'a Value) -> Result<(), String> {
        let mut choices = Vec::new();
        for (media, content) in entries(body, "content").take(PARAMETERS_MAX) {
            let media = media.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
            let is_any = ["*/*", "application/*", "application/*+json"].contains(&media.as_str());
            let parts = Parts::of(description, &[member(content, "schema")])?;
            let is_binary = parts.get("format") == "binary" || media == "application/octet-stream";
            let is_text = parts.types().contains(&"string") || (parts.types().is_empty() && media.starts_with("text/"));
            let rank = match BodyFormat::of(&media) {
                _ if is_binary || media.starts_with("multipart/") || media.len() > NAME_BYTES_MAX => continue,
                _ if media == "application/json" || is_any => 0,
                _ if media.contains('*') => continue,
                BodyFormat::Json => 1,
                BodyFormat::Form => 2,
                BodyFormat::Text if is_text => 3,
                BodyFormat::Text => continue,
            };
            choices.push((rank, is_any, media, content, parts));
        }
        let Some((rank, _, media, content, parts)) = choices.into_iter().min_by_key(|choice| (choice.0, choice.1))
        else {
            let offered: Vec<String> = entries(body, "content").take(8).map(|(media, _)| excerpt(media, 80)).collect();
            return Err(format!("its body is {}, and only JSON, forms and text are supported", offered.join(" or ")));
        };
        let mut settings = ArgumentSettings::new(Place::Body);
        if BodyFormat::of(&media) == BodyFormat::Form {
            let bracketed = parts.properties().into_keys().filter(|name| name.contains('['));
            settings.fields.extend(bracketed.map(|name| (name.to_owned(), Style::Repeat)));
            for (name, encoding) in entries(content, "encoding").take(MEMBERS_MAX) {
                if encoding.get("style").or(encoding.get("explode")).is_some() {
                    settings.fields.insert(name.clone(), style(encoding, Place::Query)?);
                } else if member(encoding, "contentType").as_str().map(BodyFormat::of) == Some(BodyFormat::Json) {
                    settings.fields.insert(name.clone(), Style::Json);
                }
            }
            settings.fields.retain(|name, _| name.len() <= NAME_BYTES_MAX);
        }
        self.content_type = (rank > 0).then_some(media);
        let (schema, hint) = (member(content, "schema"), member(body, "description"));
        self.inputs.insert(
            "body".to_owned(),
            Input { settings, schema, hint, is_required: member(body, "required") == true, excluded: BTreeSet::new() },
        );
        Ok(())
    }

    /// Versions of the tool's schema as JSON text, at least one. They first gain depth and then descriptions, until they are too large.
    pub fn schemas(&mut self, description: &'a Description) -> Result<Vec<String>, String> {
        let (mut versions, mut deepest, mut is_malformed) = (Vec::new(), 0, false);
        for depth in [0, 2, 3, 4, 6, 8, 12, SCHEMA_DEPTH_MAX] {
            let mut reducer = Reducer::new(description, 0);
            let text = self.schema(&mut reducer, depth)?;
            if depth > 0 && (reducer.is_exhausted() || text.len() > SCHEMA_BYTES_MAX) {
                break;
            }
            versions.push(text);
            (deepest, is_malformed) = (depth, reducer.is_malformed);
            if !reducer.is_cut {
                break;
            }
        }
        self.omissions.extend(is_malformed.then(|| "a check: a schema has an invalid type or bound".to_owned()));
        for hint_chars in [HINT_CHARS_MAX / 3, HINT_CHARS_MAX] {
            let text = self.schema(&mut Reducer::new(description, hint_chars), deepest)?;
            versions.extend(Some(text).filter(|text| text.len() <= SCHEMA_BYTES_MAX));
        }
        Ok(versions)
    }

    fn schema(&self, reducer: &mut Reducer<'a>, depth: usize) -> Result<String, String> {
        let is_form = self.content_type.as_deref().map(BodyFormat::of) == Some(BodyFormat::Form);
        let mut properties = Map::new();
        for (name, input) in &self.inputs {
            let mut schema =
                reducer.argument(input.schema, input.hint, depth, is_form && input.settings.place == Place::Body)?;
            if !input.excluded.is_empty() {
                // A number, a boolean or a list of one item is written as the same text.
                let forms = input.excluded.iter().flat_map(|text| scalar(text).into_iter().chain([json!(text)]));
                let excluded: Vec<_> = forms.collect();
                schema.entry("type").or_insert_with(|| json!(["string", "number", "boolean"]));
                schema.insert("not".into(), json!({"enum": excluded}));
            }
            properties.insert(name.clone(), schema.into());
        }
        let required: Vec<&String> =
            self.inputs.iter().filter(|(_, input)| input.is_required).map(|(name, _)| name).collect();
        let mut schema = Map::from_iter([
            ("type".to_owned(), json!("object")),
            ("properties".to_owned(), properties.into()),
            ("additionalProperties".to_owned(), json!(false)),
        ]);
        schema.extend((!required.is_empty()).then(|| ("required".to_owned(), json!(required))));
        Ok(Value::Object(schema).to_string())
    }
}
