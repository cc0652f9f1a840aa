//! `schema` of a tool: JSON Schema (2020-12) as tools write it. What annotates is passed over; what could take any amount of work is counted.

mod bounds;
mod meter;
mod nulls;
mod place;
mod read;
mod spellings;
mod types;
mod way;

use std::collections::{BTreeMap, BTreeSet};

use super::allowed::Allowed;
use super::encoder::Encoder;
use super::inputs::ArgumentError;
use super::pattern::Pattern;
use super::work::Work;
use crate::value::{Number, Object, Value};
use meter::Meter;
use way::Way;

/// Most elements of an array whose elements must differ: each is written out to be compared with the others.
const UNIQUE_ITEMS_MAX: u64 = 1_024;
/// Longest string that can select an alternative of a union.
const TAG_BYTES_MAX: usize = 64;
/// How deep subschemas may lead into each other while arguments are checked. Those of ordinary tools stay far below.
const DEPTH_MAX: u32 = 256;

/// A tool's compiled schema.
#[derive(Debug, Clone, Default)]
pub(super) struct Schema {
    root: Subschema,
    /// What `$ref` leads to.
    definitions: Vec<Subschema>,
}

#[derive(Debug, Clone, Default)]
struct Subschema {
    /// Empty: every type.
    types: Vec<&'static str>,
    properties: BTreeMap<Box<str>, Subschema>,
    required: BTreeSet<Box<str>>,
    /// Whether members that are not declared are accepted.
    is_open: bool,
    /// Whether the schema says so itself.
    is_said_open: bool,
    allowed: Option<Allowed>,
    bounds: Vec<(Bound, Number)>,
    lengths: Lengths,
    pattern: Option<Pattern>,
    items: Option<Box<Subschema>>,
    counts: Lengths,
    unique: bool,
    /// What only the second meaning knows.
    more: Option<Box<More>>,
}

/// Least and most.
type Lengths = (u64, Option<u64>);

#[derive(Debug, Clone, Default)]
struct More {
    /// The schema `false`.
    is_never: bool,
    /// Position of the definition that must hold as well.
    reference: Option<usize>,
    all: Vec<Subschema>,
    any: Vec<Subschema>,
    one: Vec<Subschema>,
    not: Option<Subschema>,
    /// `if`, `then` and `else`.
    condition: Option<[Subschema; 3]>,
    multiples: Vec<Number>,
    /// Members whose names match.
    patterned: Vec<(Pattern, Subschema)>,
    /// Members that nothing else declares.
    others: Option<Subschema>,
    names: Option<Subschema>,
    members: Lengths,
    /// Members that need others.
    dependent: BTreeMap<Box<str>, BTreeSet<Box<str>>>,
    /// Members in whose presence the whole object fits one more schema.
    with: BTreeMap<Box<str>, Subschema>,
    /// The first elements, each with a schema of its own.
    first: Vec<Subschema>,
    contains: Option<(Subschema, Lengths)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Bound {
    Minimum,
    Maximum,
    ExclusiveMinimum,
    ExclusiveMaximum,
}

/// One check of a call's arguments.
struct Checking<'a> {
    definitions: &'a [Subschema],
    meter: Meter<'a>,
}

impl Checking<'_> {
    /// The member whose `const` or `enum` rules an alternative out, from kernel version 13 on. Checking the other members first makes a
    /// recursive union exponential.
    fn wrong_tag<'v>(&self, alternative: &Subschema, value: &'v Value) -> Option<&'v str> {
        let Value::Object(members) = value else { return None };
        let referred = alternative.more.as_ref().and_then(|more| self.definitions.get(more.reference?));
        let properties = &referred.unwrap_or(alternative).properties;
        if properties.is_empty() || !self.meter.may_scan(members) {
            return None;
        }
        let mut tags = members.iter().filter(|(_, tag)| tag.as_str().is_some_and(|text| text.len() <= TAG_BYTES_MAX));
        tags.find_map(|(name, tag)| (!properties.get(name)?.allowed.as_ref()?.contains(tag)).then_some(name))
    }

    /// Checks a value by a schema that another one refers to. Schemas that refer to several others multiply the work, so that each check is
    /// paid for.
    fn fits(&self, schema: &Subschema, value: &Value, at: Way<'_>) -> Result<(), ArgumentError> {
        self.meter.shared(|| schema.check_value(value, at, self))
    }
}

impl Schema {
    /// Whether the schema of a tool names this argument, and if so whether it is required. One that lists no arguments may have any.
    pub(super) fn requires(&self, argument: &str) -> Option<bool> {
        let mut found = ArgumentDeclaration::default();
        self.find(&self.root, argument, &mut found, DEPTH_MAX);
        (found.declared || found.required || !found.lists).then_some(found.required)
    }

    /// Whether its root accepts arguments that it does not name.
    pub(super) const fn is_open(&self) -> bool {
        self.root.is_open
    }

    /// The types of an argument as far as it is declared at the root; nothing when it may be of any.
    pub(super) fn types(&self, argument: &str) -> Vec<&'static str> {
        self.root.properties.get(argument).map(|schema| schema.types.clone()).unwrap_or_default()
    }

    fn find(&self, schema: &Subschema, argument: &str, found: &mut ArgumentDeclaration, depth: u32) {
        let Some(depth) = depth.checked_sub(1) else { return };
        found.lists |= !schema.properties.is_empty() || !schema.is_open;
        found.declared |= schema.is_said_open || schema.properties.contains_key(argument);
        found.required |= schema.required.contains(argument);
        let Some(more) = &schema.more else { return };
        found.declared |= more.others.is_some() || !more.patterned.is_empty();
        // Each definition is looked at once, however many ways lead to it.
        let reference = more.reference.filter(|position| found.seen.insert(*position));
        let reference = reference.and_then(|position| self.definitions.get(position));
        reference.into_iter().chain(&more.all).for_each(|schema| self.find(schema, argument, found, depth));
        for schema in more.any.iter().chain(&more.one) {
            let required = found.required;
            self.find(schema, argument, found, depth);
            found.required = required;
        }
    }

    /// Checks the arguments of a call; the first misfit in order of names is the error.
    pub(super) fn check(&self, args: &Object, work: &Work) -> Result<(), ArgumentError> {
        let checking = Checking { definitions: &self.definitions, meter: Meter::new(work) };
        // Before version 13, `enum` and `const` alone at the root were ignored.
        if self.root.more.is_some() || (work.is_strict && self.root.allowed.is_some()) {
            self.root.check_value(&Value::Object(args.clone()), Way::Root, &checking)?;
        } else {
            self.root.check_members(args, Way::Root, &checking)?;
        }
        // What could not be looked through did not fit, which `not` took for a yes.
        if work.is_exhausted() && (work.is_strict || self.root.more.is_some()) {
            return Err(ArgumentError::Form { argument: String::new() });
        }
        Ok(())
    }

    /// The schema's declaration, for the tool's hash.
    pub(super) fn encode(&self, out: &mut Encoder) {
        self.root.encode(out);
        self.definitions.iter().for_each(|schema| schema.encode(out));
    }
}

/// What a schema says about one argument.
#[derive(Default)]
struct ArgumentDeclaration {
    declared: bool,
    required: bool,
    /// Whether it lists arguments at all.
    lists: bool,
    /// The definitions that were looked at.
    seen: BTreeSet<usize>,
}

impl Subschema {
    fn check_value(&self, value: &Value, at: Way<'_>, checking: &Checking<'_>) -> Result<(), ArgumentError> {
        if checking.meter.is_stopped() {
            return Err(ArgumentError::Form { argument: String::new() });
        }
        let outcome = if checking.meter.begin(self, value) {
            self.check_own(value, at, checking)
                .and_then(|()| self.more.as_ref().map_or(Ok(()), |more| more.check(value, at, checking)))
        } else {
            Err(ArgumentError::Form { argument: at.text() })
        };
        checking.meter.end(outcome.is_err().then_some(at));
        outcome
    }

    fn check_own(&self, value: &Value, at: Way<'_>, checking: &Checking<'_>) -> Result<(), ArgumentError> {
        let argument = || at.text();
        if !self.types.is_empty() && !self.types.iter().any(|name| is_of(value, name)) {
            let expected = self.types.iter().find(|name| **name != "null").or(self.types.first());
            return Err(ArgumentError::Type { argument: argument(), expected: expected.copied().unwrap_or_default() });
        }
        if self.allowed.as_ref().is_some_and(|allowed| !allowed.contains(value)) {
            return Err(ArgumentError::Enum { argument: argument() });
        }
        match value {
            Value::Number(number) if !self.bounds.iter().all(|(bound, limit)| bound.holds(number, limit)) => {
                Err(ArgumentError::Range { argument: argument() })
            }
            Value::String(text) => self.check_text(text, at, &checking.meter),
            Value::Array(elements) => self.check_elements(elements, at, checking),
            Value::Object(members) => self.check_members(members, at, checking),
            _ => Ok(()),
        }
    }

    fn check_text(&self, text: &str, at: Way<'_>, meter: &Meter<'_>) -> Result<(), ArgumentError> {
        check_length(text.chars().count(), self.lengths, at)?;
        if self.pattern.as_ref().is_some_and(|pattern| !meter.holds(pattern.finds(text, meter.work))) {
            return Err(ArgumentError::Pattern { argument: at.text() });
        }
        Ok(())
    }

    fn check_elements(&self, elements: &[Value], at: Way<'_>, checking: &Checking<'_>) -> Result<(), ArgumentError> {
        check_length(elements.len(), self.counts, at)?;
        if self.unique {
            check_length(elements.len(), (0, Some(UNIQUE_ITEMS_MAX)), at).inspect_err(|_| checking.meter.give_up())?;
            // Each is written out: elements within elements that must differ again as often as they are deep.
            let weight = elements.iter().map(Value::weight).fold(0, usize::saturating_add);
            if !checking.meter.work.spend_pattern(weight) {
                return Err(ArgumentError::Repeated { argument: at.text() });
            }
            let mut seen = BTreeSet::new();
            if !elements.iter().all(|element| seen.insert(element.canonical_bytes())) {
                return Err(ArgumentError::Repeated { argument: at.text() });
            }
        }
        let first = self.more.as_ref().map_or(&[][..], |more| &more.first);
        let schemas = first.iter().map(Some).chain(core::iter::repeat(self.items.as_deref()));
        elements.iter().zip(schemas).enumerate().try_for_each(|(index, (element, schema))| match schema {
            Some(schema) => schema.check_value(element, Way::Element(&at, index), checking),
            None => Ok(()),
        })
    }

    fn check_members(&self, members: &Object, at: Way<'_>, checking: &Checking<'_>) -> Result<(), ArgumentError> {
        if let Some(name) = self.required.iter().find(|name| members.get(name).is_none()) {
            return Err(ArgumentError::Missing { argument: Way::Member(&at, name).text() });
        }
        members.iter().try_for_each(|(name, value)| {
            let at = Way::Member(&at, name);
            let patterned = match &self.more {
                Some(more) => more.check_patterned((name, value), at, checking)?,
                None => false,
            };
            let others = self.more.as_ref().and_then(|more| more.others.as_ref());
            match (self.properties.get(name), others) {
                (Some(schema), _) => schema.check_value(value, at, checking),
                (None, _) if patterned => Ok(()),
                (None, Some(schema)) => schema.check_value(value, at, checking),
                (None, None) if self.is_open => Ok(()),
                (None, None) => Err(ArgumentError::Unknown { argument: at.text() }),
            }
        })
    }

    fn encode(&self, out: &mut Encoder) {
        out.texts(self.types.iter().copied());
        out.count(self.properties.len());
        for (name, schema) in &self.properties {
            out.text(name);
            schema.encode(out);
        }
        out.texts(self.required.iter().map(|name| &**name));
        out.count(usize::from(self.is_open));
        let allowed: Option<BTreeSet<Vec<u8>>> =
            self.allowed.as_ref().map(|allowed| allowed.values().iter().map(Value::canonical_bytes).collect());
        out.count(allowed.as_ref().map_or(usize::MAX, BTreeSet::len));
        allowed.iter().flatten().for_each(|value| out.bytes(value));
        out.count(self.bounds.len());
        for (bound, limit) in &self.bounds {
            out.count(*bound as usize);
            out.number(Some(limit));
        }
        [self.lengths, self.counts].into_iter().for_each(|lengths| encode_lengths(lengths, out));
        out.text(self.pattern.as_ref().map_or("", Pattern::as_str));
        out.count(usize::from(self.unique));
        out.count(usize::from(self.items.is_some()));
        if let Some(items) = &self.items {
            items.encode(out);
        }
        if let Some(more) = &self.more {
            more.encode(out);
        }
    }
}

impl More {
    fn check(&self, value: &Value, at: Way<'_>, checking: &Checking<'_>) -> Result<(), ArgumentError> {
        let misfit = || Err(ArgumentError::Form { argument: at.text() });
        if self.is_never {
            return misfit();
        }
        let reference = self.reference.and_then(|position| checking.definitions.get(position));
        reference.into_iter().chain(&self.all).try_for_each(|schema| checking.fits(schema, value, at))?;
        if !self.any.is_empty() {
            first_fit(&self.any, value, at, checking)?;
        }
        let matches = |schema| {
            checking.wrong_tag(schema, value).is_none()
                && checking.meter.negated(|| checking.fits(schema, value, at).is_ok())
        };
        if !self.one.is_empty() {
            let (fitting, rest) = checking.meter.negated(|| first_fit(&self.one, value, at, checking))?;
            if self.one.iter().skip(fitting).take(rest).any(matches) {
                return misfit();
            }
        }
        if self.not.as_ref().is_some_and(matches) {
            return misfit();
        }
        if let Some([condition, then, otherwise]) = &self.condition {
            let next = if matches(condition) { then } else { otherwise };
            checking.fits(next, value, at)?;
        }
        match value {
            Value::Number(number)
                if !self.multiples.iter().all(|of| checking.meter.holds(number.checked_is_multiple_of(of))) =>
            {
                Err(ArgumentError::Range { argument: at.text() })
            }
            Value::Array(elements) => self.check_contained(elements, at, checking),
            Value::Object(members) => {
                let with = self.with.iter().filter(|(name, _)| members.get(name).is_some());
                with.map(|(_, schema)| schema).try_for_each(|schema| checking.fits(schema, value, at))?;
                self.check_names(members, at, checking)
            }
            _ => Ok(()),
        }
    }

    fn check_contained(&self, elements: &[Value], at: Way<'_>, checking: &Checking<'_>) -> Result<(), ArgumentError> {
        let Some((schema, lengths)) = &self.contains else { return Ok(()) };
        let fits = |element: &&Value| checking.fits(schema, element, at).is_ok();
        let count = || elements.iter().filter(fits).count();
        check_length(if lengths.1.is_some() { checking.meter.negated(count) } else { count() }, *lengths, at)
    }

    fn check_names(&self, members: &Object, at: Way<'_>, checking: &Checking<'_>) -> Result<(), ArgumentError> {
        check_length(members.len(), self.members, at)?;
        for (_, needed) in self.dependent.iter().filter(|(name, _)| members.get(name).is_some()) {
            if let Some(name) = needed.iter().find(|name| members.get(name).is_none()) {
                return Err(ArgumentError::Missing { argument: Way::Member(&at, name).text() });
            }
        }
        let Some(names) = &self.names else { return Ok(()) };
        members.iter().try_for_each(|(name, _)| {
            let at = Way::Member(&at, name);
            names.check_value(&Value::String(name.to_owned()), at, checking)
        })
    }

    /// Whether the member's name matches a pattern, whose schema it then fits.
    fn check_patterned(
        &self,
        (name, value): (&str, &Value),
        at: Way<'_>,
        checking: &Checking<'_>,
    ) -> Result<bool, ArgumentError> {
        let mut matches = false;
        for (pattern, schema) in &self.patterned {
            let found = pattern.finds(name, checking.meter.work);
            if checking.meter.holds(found) {
                matches = true;
                schema.check_value(value, at, checking)?;
            } else if found.is_none() && checking.meter.work.is_strict {
                // A name that is too long to be matched must not escape its schema.
                return Err(ArgumentError::Form { argument: at.text() });
            }
        }
        Ok(matches)
    }

    fn encode(&self, out: &mut Encoder) {
        let all = |schemas: &[Subschema], out: &mut Encoder| {
            out.count(schemas.len());
            schemas.iter().for_each(|schema| schema.encode(out));
        };
        let one = |schema: Option<&Subschema>, out: &mut Encoder| {
            out.count(usize::from(schema.is_some()));
            schema.into_iter().for_each(|schema| schema.encode(out));
        };
        out.text("more");
        out.count(usize::from(self.is_never));
        out.count(self.reference.map_or(0, |position| position.saturating_add(1)));
        [&self.all, &self.any, &self.one, &self.first].into_iter().for_each(|schemas| all(schemas, out));
        all(self.condition.as_ref().map_or(&[], |parts| parts), out);
        let contained = self.contains.as_ref().map(|(schema, _)| schema);
        [self.not.as_ref(), self.others.as_ref(), self.names.as_ref(), contained]
            .into_iter()
            .for_each(|schema| one(schema, out));
        let lengths = self.contains.as_ref().map_or((0, None), |(_, lengths)| *lengths);
        [self.members, lengths].into_iter().for_each(|lengths| encode_lengths(lengths, out));
        out.count(self.multiples.len());
        self.multiples.iter().for_each(|of| out.number(Some(of)));
        out.count(self.patterned.len());
        for (pattern, schema) in &self.patterned {
            out.text(pattern.as_str());
            schema.encode(out);
        }
        out.count(self.dependent.len());
        for (name, needed) in &self.dependent {
            out.text(name);
            out.texts(needed.iter().map(|name| &**name));
        }
        out.count(self.with.len());
        for (name, schema) in &self.with {
            out.text(name);
            schema.encode(out);
        }
    }
}

/// Where the first schema stands that the value fits, counted from 1, and how many follow. Of those that it does not fit, the error is that of
/// the first with which it shares at least its type: it is likely the one that was meant.
fn first_fit(
    schemas: &[Subschema],
    value: &Value,
    at: Way<'_>,
    checking: &Checking<'_>,
) -> Result<(usize, usize), ArgumentError> {
    let (mut near, mut tag) = (None, None);
    for (position, schema) in (1..).zip(schemas) {
        if let Some(name) = checking.wrong_tag(schema, value) {
            tag = tag.or(Some(name));
            continue;
        }
        match checking.fits(schema, value, at) {
            Ok(()) => return Ok((position, schemas.len().saturating_sub(position))),
            Err(ArgumentError::Type { argument, .. }) if argument == at.text() => {}
            Err(error) => near = near.or(Some(error)),
        }
    }
    let of_tag = || tag.map(|name| ArgumentError::Enum { argument: Way::Member(&at, name).text() });
    Err(near.or_else(of_tag).unwrap_or_else(|| ArgumentError::Form { argument: at.text() }))
}

fn encode_lengths((least, most): Lengths, out: &mut Encoder) {
    out.text(&format!("{least} {}", most.map(|most| most.to_string()).unwrap_or_default()));
}

impl Bound {
    fn holds(self, number: &Number, limit: &Number) -> bool {
        match self {
            Bound::Minimum => number >= limit,
            Bound::Maximum => number <= limit,
            Bound::ExclusiveMinimum => number > limit,
            Bound::ExclusiveMaximum => number < limit,
        }
    }
}

fn is_of(value: &Value, name: &str) -> bool {
    match value {
        Value::Number(number) => name == "number" || (name == "integer" && number.is_whole()),
        other => other.type_name() == name,
    }
}

fn check_length(length: usize, (least, most): Lengths, at: Way<'_>) -> Result<(), ArgumentError> {
    let length = u64::try_from(length).unwrap_or(u64::MAX);
    if let Some(max) = most.filter(|most| length > *most) {
        return Err(ArgumentError::Length { argument: at.text(), max });
    }
    if length < least {
        return Err(ArgumentError::Short { argument: at.text(), min: least });
    }
    Ok(())
}
