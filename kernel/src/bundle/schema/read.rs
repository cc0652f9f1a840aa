//! Reading a tool's `schema`.

use std::collections::BTreeMap;

use super::place::{Places, size};
use super::{Allowed, Bound, Lengths, More, Schema, Subschema};
use crate::bundle::error::{BundleErrorKind, Diagnostics, LintKind, nearest_hint};
use crate::bundle::fields::{boolean, count, list, literal, number, one_of, one_or_many, text, wrong_type};
use crate::bundle::inputs::INPUTS_MAX;
use crate::bundle::meaning::Meaning;
use crate::bundle::pattern::Patterns;
use crate::bundle::source::{Key, Node, NodeKind};
use crate::value::Value;

/// The types of JSON Schema.
const TYPES: [&str; 7] = ["null", "boolean", "integer", "number", "string", "array", "object"];
/// The keywords of the first meaning: those that are checked, and those that say something to people only.
const FIRST_KEYWORDS: [&str; 21] = [
    "type",
    "properties",
    "required",
    "additionalProperties",
    "enum",
    "const",
    "minimum",
    "maximum",
    "exclusiveMinimum",
    "exclusiveMaximum",
    "minLength",
    "maxLength",
    "pattern",
    "items",
    "minItems",
    "maxItems",
    "uniqueItems",
    "title",
    "description",
    "$comment",
    "$schema",
];
/// The other keywords that are checked.
const KEYWORDS: [&str; 24] = [
    "allOf",
    "anyOf",
    "oneOf",
    "not",
    "if",
    "then",
    "else",
    "$ref",
    "$defs",
    "$anchor",
    "definitions",
    "nullable",
    "multipleOf",
    "patternProperties",
    "propertyNames",
    "minProperties",
    "maxProperties",
    "dependentRequired",
    "dependentSchemas",
    "prefixItems",
    "additionalItems",
    "contains",
    "minContains",
    "maxContains",
];
/// What says something to people and programs, and nothing about a value.
const ANNOTATIONS: [&str; 15] = [
    "default",
    "format",
    "examples",
    "example",
    "deprecated",
    "readOnly",
    "writeOnly",
    "contentEncoding",
    "contentMediaType",
    "contentSchema",
    "$id",
    "id",
    "$vocabulary",
    "externalDocs",
    "discriminator",
];
/// What would have to know how other parts of the schema went.
const UNBOUNDED: [(&str, &str); 5] = [
    ("unevaluatedProperties", "use additionalProperties in the same schema as the properties"),
    ("unevaluatedItems", "use items in the same schema as prefixItems"),
    ("dependencies", "use dependentRequired or dependentSchemas"),
    ("$dynamicRef", "use $ref with a location in this schema"),
    ("$recursiveRef", "use $ref with a location in this schema"),
];

/// How often each part of a schema may be read, on average: as itself, and for references to it and to what it lies in.
const READ_TIMES_MAX: usize = 3;
/// Most definitions that one schema refers to.
const DEFINITIONS_MAX: usize = 1_024;

struct Reader<'r, 'n> {
    places: Places<'n>,
    patterns: &'r mut Patterns,
    /// The places that `$ref` has named, in the order of the definitions.
    references: Vec<(&'n str, &'n Node)>,
    /// Their positions by every spelling that led to them.
    spelled: BTreeMap<&'n str, usize>,
    /// How many more schemas are read.
    left: usize,
}

impl Schema {
    /// Reads a tool's `schema`, whose root must describe an object.
    pub(in crate::bundle) fn read_root(node: &Node, patterns: &mut Patterns, d: &mut Diagnostics) -> Option<Schema> {
        let mut reader =
            Reader { places: Places::of(node), patterns, references: Vec::new(), spelled: BTreeMap::new(), left: 0 };
        reader.left = size(node).saturating_mul(READ_TIMES_MAX).saturating_add(1);
        let root = reader.subschema(node, d)?;
        // A reference may be all that the root says; arguments are an object in any case.
        let may_be_silent = d.meaning > Meaning::First && root.types.is_empty();
        if root.types != ["object"] && !may_be_silent {
            let message = "a tool's schema must describe an object";
            d.error_hint(node.at, BundleErrorKind::InvalidValue, message, "write type: object");
            return None;
        }
        let mut definitions = Vec::new();
        while let Some((_, node)) = reader.references.get(definitions.len()).copied() {
            definitions.push(reader.subschema(node, d)?);
        }
        let schema = Schema { root, definitions };
        if let Some((place, node)) = schema.endless().and_then(|position| reader.references.get(position)) {
            let message = format!("`$ref` to `{place}` refers to itself without descending into the value");
            d.error_hint(node.at, BundleErrorKind::InvalidValue, message, "validation would never terminate");
            return None;
        }
        Some(schema)
    }

    /// A definition by which checking a value comes back to checking the same value by it.
    fn endless(&self) -> Option<usize> {
        let next: Vec<Vec<usize>> = self.definitions.iter().map(Subschema::references).collect();
        let mut marks = vec![Mark::New; next.len()];
        let mut open = Vec::new();
        for start in 0..next.len() {
            let mut to = Some(start);
            loop {
                if let Some((to, mark)) = to.and_then(|to| Some((to, marks.get_mut(to)?))) {
                    match mark {
                        Mark::New => {
                            *mark = Mark::Open;
                            open.push((to, next.get(to)?.iter()));
                        }
                        Mark::Open => return Some(to),
                        Mark::Done => {}
                    }
                }
                let Some((from, rest)) = open.last_mut() else { break };
                to = rest.next().copied();
                if to.is_none() {
                    marks.get_mut(*from).into_iter().for_each(|mark| *mark = Mark::Done);
                    open.pop();
                }
            }
        }
        None
    }
}

/// How far the search for endless references is with a definition.
#[derive(Clone, Copy)]
enum Mark {
    New,
    Open,
    Done,
}

impl Subschema {
    /// The definitions by which the value itself is checked, too.
    fn references(&self) -> Vec<usize> {
        let (mut found, mut open) = (Vec::new(), vec![self]);
        while let Some(schema) = open.pop() {
            let Some(more) = &schema.more else { continue };
            found.extend(more.reference);
            open.extend(more.of_same_value());
        }
        found
    }
}

impl More {
    /// The subschemas by which the value itself is checked, and not a part of it.
    fn of_same_value(&self) -> impl Iterator<Item = &Subschema> {
        let several = self.all.iter().chain(&self.any).chain(&self.one);
        several.chain(&self.not).chain(self.condition.iter().flatten()).chain(self.with.values())
    }
}

impl<'n> Reader<'_, 'n> {
    fn subschema(&mut self, node: &'n Node, d: &mut Diagnostics) -> Option<Subschema> {
        let is_first = d.meaning == Meaning::First;
        self.left = self.left.checked_sub(1)?;
        if self.left == 0 {
            let message = "the references of this schema expand the same parts too often";
            d.error_hint(node.at, BundleErrorKind::TooLarge, message, "move shared parts under $defs");
            return None;
        }
        let NodeKind::Map(members) = &node.kind else {
            if let (Some(Value::Bool(all)), false) = (node.scalar_value(), is_first) {
                let more = (!all).then(|| Box::new(More { is_never: true, ..More::default() }));
                return Some(Subschema { is_open: true, more, ..Subschema::default() });
            }
            wrong_type(node, "a schema", "a mapping of keywords", d);
            return None;
        };
        let mut schema = Subschema { is_open: true, ..Subschema::default() };
        let mut additional = None;
        for (key, node) in members {
            if key.text == "additionalProperties" && (is_first || node.scalar_value().is_some()) {
                additional = boolean(node, "additionalProperties", d);
            } else if FIRST_KEYWORDS.contains(&key.text.as_str()) && !self.differs(key, node, d) {
                self.keyword(&mut schema, key, node, d);
            } else if is_first {
                unknown(key, &FIRST_KEYWORDS, d);
            } else {
                self.more(&mut schema, key, node, members, d);
            }
        }
        // The first meaning refuses members that are not declared, unless it says otherwise or says nothing about objects at all.
        let by_itself = !is_first || (schema.types.is_empty() && schema.properties.is_empty());
        schema.is_open = additional.unwrap_or(by_itself);
        schema.is_said_open = additional == Some(true);
        schema.types.sort_unstable();
        schema.types.dedup();
        if let Some(name) = schema.required.iter().find(|name| !schema.properties.contains_key(*name))
            && !schema.is_open
        {
            let message = format!("`{name}` is required but is not among the properties");
            d.error_hint(node.at, BundleErrorKind::UnknownName, message, "declare it under properties");
        }
        Some(schema)
    }

    /// Whether the second meaning reads one of the first one's keywords in another form.
    fn differs(&self, key: &Key, node: &Node, d: &Diagnostics) -> bool {
        let is_list = matches!(node.kind, NodeKind::List(_));
        d.meaning > Meaning::First && (key.text == "additionalProperties" || (key.text == "items" && is_list))
    }

    fn keyword(&mut self, schema: &mut Subschema, key: &Key, node: &'n Node, d: &mut Diagnostics) {
        match key.text.as_str() {
            "type" => {
                let items = one_or_many(node, "type", TYPES.len(), d);
                schema.types.extend(items.iter().filter_map(|item| one_of(item, "type", &TYPES, d)));
            }
            "properties" => schema.properties = self.named(node, "properties", d),
            "required" => schema.required = names(node, "required", d),
            "enum" => {
                let items = list(node, "enum", INPUTS_MAX, d).iter();
                schema.allow(items.filter_map(|item| literal(item, "a value of enum", d)).collect());
            }
            "const" => schema.allow(literal(node, "const", d).into_iter().collect()),
            "minimum" => schema.bound(Bound::Minimum, "minimum", node, d),
            "maximum" => schema.bound(Bound::Maximum, "maximum", node, d),
            "exclusiveMinimum" => schema.bound(Bound::ExclusiveMinimum, "exclusiveMinimum", node, d),
            "exclusiveMaximum" => schema.bound(Bound::ExclusiveMaximum, "exclusiveMaximum", node, d),
            "minLength" => least(&mut schema.lengths, "minLength", node, d),
            "maxLength" => most(&mut schema.lengths, "maxLength", node, d),
            "minItems" => least(&mut schema.counts, "minItems", node, d),
            "maxItems" => most(&mut schema.counts, "maxItems", node, d),
            "pattern" => schema.pattern = self.patterns.compile(node, d),
            "items" => schema.items = self.subschema(node, d).map(Box::new),
            "uniqueItems" => schema.unique = boolean(node, "uniqueItems", d).unwrap_or(false),
            _ => {
                text(node, "this string", d);
            }
        }
    }

    fn more(
        &mut self,
        schema: &mut Subschema,
        key: &Key,
        node: &'n Node,
        members: &'n [(Key, Node)],
        d: &mut Diagnostics,
    ) {
        let name = key.text.as_str();
        if ANNOTATIONS.contains(&name) || name.starts_with("x-") || matches!(name, "$defs" | "definitions" | "$anchor")
        {
            return;
        }
        if name == "nullable" {
            // Whoever writes it means it beside a type; without one, null is accepted already.
            if boolean(node, "nullable", d) == Some(true) && members.iter().any(|(key, _)| key.text == "type") {
                schema.types.push("null");
            }
            return;
        }
        let more = schema.more.get_or_insert_default();
        match name {
            "$ref" => more.reference = self.reference(node, d),
            "allOf" => more.all = self.several(node, "allOf", d),
            "anyOf" => more.any = self.several(node, "anyOf", d),
            "oneOf" => more.one = self.several(node, "oneOf", d),
            "not" => more.not = self.subschema(node, d),
            "if" => {
                let part = |name| members.iter().find(|(key, _)| key.text == name).map(|(_, node)| node);
                let mut read = |node: Option<&'n Node>| match node {
                    Some(node) => self.subschema(node, d),
                    None => Some(Subschema { is_open: true, ..Subschema::default() }),
                };
                let parts = (read(Some(node)), read(part("then")), read(part("else")));
                more.condition = parts.0.zip(parts.1).zip(parts.2).map(|((a, b), c)| [a, b, c]);
            }
            // Read with their `if`, without which they say nothing.
            "then" | "else" => {}
            "multipleOf" => more.multiples.extend(multiple(node, d)),
            "additionalProperties" => more.others = self.subschema(node, d),
            "propertyNames" => more.names = self.subschema(node, d),
            "minProperties" => least(&mut more.members, "minProperties", node, d),
            "maxProperties" => most(&mut more.members, "maxProperties", node, d),
            "prefixItems" | "items" => more.first = self.several(node, name, d),
            "additionalItems" => schema.items = self.subschema(node, d).map(Box::new),
            "patternProperties" => self.patterned(more, node, d),
            "dependentRequired" => {
                let members = mapping(node, name, d);
                more.dependent =
                    members.iter().map(|(key, node)| (key.text.as_str().into(), names(node, name, d))).collect();
            }
            "dependentSchemas" => more.with = self.named(node, name, d),
            "contains" => {
                let mut lengths: Lengths = (1, None);
                for (key, node) in members {
                    match key.text.as_str() {
                        "minContains" => least(&mut lengths, "minContains", node, d),
                        "maxContains" => most(&mut lengths, "maxContains", node, d),
                        _ => {}
                    }
                }
                more.contains = self.subschema(node, d).map(|schema| (schema, lengths));
            }
            "minContains" | "maxContains" => {}
            _ => other(key, d),
        }
    }

    /// Schemas by the names of members.
    fn named(&mut self, node: &'n Node, what: &str, d: &mut Diagnostics) -> BTreeMap<Box<str>, Subschema> {
        let mut schemas = BTreeMap::new();
        for (key, node) in mapping(node, what, d) {
            schemas.extend(self.subschema(node, d).map(|schema| (key.text.as_str().into(), schema)));
        }
        schemas
    }

    fn patterned(&mut self, more: &mut More, node: &'n Node, d: &mut Diagnostics) {
        for (key, node) in mapping(node, "patternProperties", d) {
            let named = Node { at: key.at, kind: NodeKind::Scalar { text: key.text.clone(), plain: false } };
            let pattern = self.patterns.compile(&named, d);
            more.patterned.extend(pattern.zip(self.subschema(node, d)));
        }
    }

    fn several(&mut self, node: &'n Node, what: &str, d: &mut Diagnostics) -> Vec<Subschema> {
        let items = list(node, what, INPUTS_MAX, d);
        if items.is_empty() {
            d.error(node.at, BundleErrorKind::InvalidValue, format!("`{what}` lists no schema"));
        }
        items.iter().filter_map(|item| self.subschema(item, d)).collect()
    }

    /// The position of the definition that a reference leads to.
    fn reference(&mut self, node: &'n Node, d: &mut Diagnostics) -> Option<usize> {
        let place = text(node, "$ref", d)?;
        if let Some(known) = self.spelled.get(place) {
            return Some(*known);
        }
        let found = self.places.find(place);
        let known = |node| self.references.iter().position(|(_, known)| core::ptr::eq(*known, node));
        match found {
            Some(found) if known(found).is_some() || self.references.len() < DEFINITIONS_MAX => {
                let position = known(found).unwrap_or(self.references.len());
                if position == self.references.len() {
                    self.references.push((place, found));
                }
                self.spelled.insert(place, position);
                Some(position)
            }
            Some(_) => {
                let message = format!("a schema may have at most {DEFINITIONS_MAX} `$ref` targets");
                d.error(node.at, BundleErrorKind::TooLarge, message);
                None
            }
            None => {
                let message = format!("`$ref` points to `{place}`, which is not in this schema");
                let hint = "use a location in this schema, such as #/$defs/address; remote references are not fetched";
                d.error_hint(node.at, BundleErrorKind::UnknownName, message, hint);
                None
            }
        }
    }
}

impl Subschema {
    /// `enum` and `const` together allow what both allow.
    fn allow(&mut self, values: Vec<Value>) {
        let both = match self.allowed.take() {
            Some(earlier) => earlier.values().iter().filter(|value| values.contains(value)).cloned().collect(),
            None => values,
        };
        self.allowed = Some(Allowed::of(both));
    }

    fn bound(&mut self, bound: Bound, what: &str, node: &Node, d: &mut Diagnostics) {
        if let Some(limit) = number(node, what, d) {
            self.bounds.push((bound, limit));
            self.bounds.sort_by_key(|(bound, _)| *bound as u8);
        }
    }
}

fn least(lengths: &mut Lengths, what: &str, node: &Node, d: &mut Diagnostics) {
    lengths.0 = count(node, what, u64::from(u32::MAX), d).unwrap_or(0);
}

fn most(lengths: &mut Lengths, what: &str, node: &Node, d: &mut Diagnostics) {
    lengths.1 = count(node, what, u64::from(u32::MAX), d);
}

fn multiple(node: &Node, d: &mut Diagnostics) -> Option<crate::value::Number> {
    let of = number(node, "multipleOf", d)?;
    if of <= crate::value::Number::default() {
        d.error(node.at, BundleErrorKind::InvalidValue, "multipleOf must be above 0");
        return None;
    }
    Some(of)
}

fn names<T: FromIterator<Box<str>>>(node: &Node, what: &str, d: &mut Diagnostics) -> T {
    let items = list(node, what, INPUTS_MAX, d).iter();
    items.filter_map(|item| text(item, "a required name", d).map(Into::into)).collect()
}

/// A mapping from name to schema or the like.
fn mapping<'n>(node: &'n Node, what: &str, d: &mut Diagnostics) -> &'n [(Key, Node)] {
    match &node.kind {
        NodeKind::Map(members) if members.len() > INPUTS_MAX => {
            d.error(node.at, BundleErrorKind::TooLarge, format!("an object may have at most {INPUTS_MAX} properties"));
            &[]
        }
        NodeKind::Map(members) => members,
        _ => {
            wrong_type(node, what, "a mapping from name to schema", d);
            &[]
        }
    }
}

fn unknown(key: &Key, known: &[&str], d: &mut Diagnostics) {
    let all = || "only keywords that can be checked in linear time without references are accepted".to_owned();
    let hint = nearest_hint(&key.text, known.iter().copied()).unwrap_or_else(all);
    let message = format!("`{}` is not a supported keyword in a tool's schema", key.text);
    d.error_hint(key.at, BundleErrorKind::UnknownKey, message, &hint);
}

/// A keyword that JSON Schema does not have says nothing, unless it is a slip of the pen.
fn other(key: &Key, d: &mut Diagnostics) {
    let name = key.text.as_str();
    if let Some((_, hint)) = UNBOUNDED.iter().find(|(known, _)| *known == name) {
        let message = format!("`{name}` depends on the results of the rest of the schema, so its cost is unbounded");
        d.error_hint(key.at, BundleErrorKind::Unavailable, message, hint);
        return;
    }
    let known = FIRST_KEYWORDS.into_iter().chain(KEYWORDS);
    match nearest_hint(name, known) {
        Some(hint) => {
            let message = format!("`{name}` is not a JSON Schema keyword");
            d.error_hint(key.at, BundleErrorKind::UnknownKey, message, &hint);
        }
        None => {
            let message = format!("`{name}` is not a JSON Schema keyword, so it restricts nothing");
            d.lint(key.at, LintKind::IgnoredKeyword, message);
        }
    }
}
