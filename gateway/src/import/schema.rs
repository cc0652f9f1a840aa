//! Reduces OpenAPI schemas to self-contained JSON Schema that the kernel accepts. Whatever is left out makes the result more permissive.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};

use super::description::{Description, excerpt, list, member};
use super::limits::{MEMBERS_MAX, NAME_BYTES_MAX, REFERENCES_MAX, SCHEMA_STEPS_MAX};

const TYPES: [&str; 7] = ["null", "boolean", "integer", "number", "string", "array", "object"];
const COUNTS: [&str; 4] = ["minLength", "maxLength", "minItems", "maxItems"];

/// The schemas that apply to one value: its own, and those behind `$ref` and `allOf`.
pub struct Parts<'a> {
    schemas: Vec<&'a Value>,
    /// Their `properties`. Some descriptions put a reference there, although OpenAPI does not allow it.
    properties: Vec<&'a Map<String, Value>>,
}

impl<'a> Parts<'a> {
    /// Collects them. A cycle adds nothing.
    pub fn of(description: &'a Description, schemas: &[&'a Value]) -> Result<Parts<'a>, String> {
        let (mut parts, mut open): (Vec<&Value>, Vec<&Value>) = (Vec::new(), schemas.iter().rev().copied().collect());
        let mut properties = Vec::new();
        for _ in 0..REFERENCES_MAX {
            let Some(schema) = open.pop() else { return Ok(Parts { schemas: parts, properties }) };
            if !parts.iter().any(|known| std::ptr::eq(*known, schema)) {
                parts.push(schema);
                properties.extend(description.resolve(member(schema, "properties"))?.as_object());
                open.extend(list(schema, "allOf").iter().take(REFERENCES_MAX).rev());
                open.extend(description.target(schema)?);
            }
        }
        Err(format!("a schema combines more than {REFERENCES_MAX} others"))
    }

    /// The first value of a keyword, or null.
    pub fn get(&self, keyword: &str) -> &'a Value {
        self.schemas.iter().find_map(|part| part.get(keyword)).unwrap_or(&Value::Null)
    }

    /// The types that the value may have; empty for any.
    pub fn types(&self) -> Vec<&'static str> {
        let given = self.get("type");
        let given = given.as_array().map_or(std::slice::from_ref(given), Vec::as_slice);
        let given = given.get(..TYPES.len()).unwrap_or(given);
        let mut types: Vec<&str> = TYPES.into_iter().filter(|known| given.iter().any(|kind| kind == known)).collect();
        if !types.is_empty() && !types.contains(&"null") && self.get("nullable") == true {
            types.insert(0, "null");
        }
        types
    }

    /// The schemas of each property, of at most one more than [`MEMBERS_MAX`].
    pub fn properties(&self) -> BTreeMap<&'a str, Vec<&'a Value>> {
        let mut properties: BTreeMap<&str, Vec<&Value>> = BTreeMap::new();
        for (name, schema) in self.properties.iter().copied().flatten().take(MEMBERS_MAX + 1) {
            properties.entry(name).or_default().push(schema);
        }
        properties
    }

    fn alternatives(&self) -> &'a [Value] {
        ["oneOf", "anyOf"].iter().find_map(|keyword| self.get(keyword).as_array()).map_or(&[], Vec::as_slice)
    }
}

/// Writes one version of a tool's schema.
pub struct Reducer<'a> {
    description: &'a Description,
    /// The length of descriptions; 0 leaves them out.
    hint_chars: usize,
    steps: usize,
    /// The `properties` that are being written, so that a recursive schema is written once.
    open: Vec<&'a Value>,
    /// Whether more depth would add something.
    pub is_cut: bool,
    /// Whether a type or bound was ignored because it is invalid.
    pub is_malformed: bool,
}

impl<'a> Reducer<'a> {
    /// A reducer with [`SCHEMA_STEPS_MAX`] steps.
    pub const fn new(description: &'a Description, hint_chars: usize) -> Reducer<'a> {
        Reducer { description, hint_chars, steps: 0, open: Vec::new(), is_cut: false, is_malformed: false }
    }

    /// Whether it ran out of steps, and so left out arbitrary parts.
    pub const fn is_exhausted(&self) -> bool {
        self.steps > SCHEMA_STEPS_MAX
    }

    /// Takes steps for parts that need `levels` of the remaining `depth`.
    fn affords(&mut self, steps: usize, levels: usize, depth: usize) -> bool {
        self.is_cut |= levels > depth;
        self.steps += if levels > depth { 0 } else { steps };
        levels <= depth && !self.is_exhausted()
    }

    /// The schema of an argument. `hint` is the description of its parameter.
    pub fn argument(
        &mut self,
        schema: &'a Value,
        hint: &'a Value,
        depth: usize,
        is_form: bool,
    ) -> Result<Map<String, Value>, String> {
        let mut out = self.reduce(&[schema], depth, is_form)?;
        if self.hint_chars > 0 && hint.is_string() {
            annotate(&Parts::of(self.description, &[schema])?, hint, self.hint_chars, &mut out);
        }
        Ok(out)
    }

    /// The schema of a value that satisfies all `schemas`, with at most `depth` levels of subschemas. `is_form` rejects undeclared members.
    fn reduce(&mut self, schemas: &[&'a Value], depth: usize, is_form: bool) -> Result<Map<String, Value>, String> {
        let mut out = Map::new();
        if self.is_exhausted() {
            return Ok(out);
        }
        let parts = Parts::of(self.description, schemas)?;
        self.steps += parts.schemas.len();
        let types = parts.types();
        let mut limits = COUNTS.iter().chain(&["minimum", "maximum"]).map(|keyword| parts.get(keyword));
        self.is_malformed |= limits.any(Value::is_string) || (types.is_empty() && !parts.get("type").is_null());
        match types.as_slice() {
            [] => {}
            [kind] => drop(out.insert("type".into(), json!(kind))),
            _ => drop(out.insert("type".into(), json!(types))),
        }
        bounds(&parts, &mut out);
        self.values(&parts, &types, depth, &mut out);
        if self.hint_chars > 0 {
            annotate(&parts, parts.get("description"), self.hint_chars, &mut out);
        }
        // With `prefixItems`, `items` applies only to the rest.
        if parts.get("items").is_object() && parts.get("prefixItems").is_null() && self.affords(0, 1, depth) {
            out.insert("items".into(), self.reduce(&[parts.get("items")], depth - 1, false)?.into());
        } else if types.contains(&"array") {
            // Some model providers reject an array without it.
            out.insert("items".into(), json!({}));
        }
        let identity = parts.get("properties");
        if !self.open.iter().any(|open| identity.is_object() && std::ptr::eq(*open, identity)) {
            self.open.push(identity);
            self.members(&parts, depth, is_form, &mut out)?;
            self.alternatives(&parts, depth, &mut out)?;
            self.open.pop();
        }
        Ok(out)
    }

    fn values(&mut self, parts: &Parts<'a>, types: &[&str], depth: usize, out: &mut Map<String, Value>) {
        let constant = Some(parts.get("const")).filter(|value| !value.is_null()).map(std::slice::from_ref);
        let Some(values) = constant.or(parts.get("enum").as_array().map(Vec::as_slice)) else { return };
        let allows = |kind| types.is_empty() || types.contains(&kind);
        // A value of another type is a mistake, such as an unquoted number in YAML, and would match nothing.
        let fits = |value: &Value| match value {
            Value::Null => true,
            Value::Bool(_) => allows("boolean"),
            Value::Number(_) => is_exact(value) && (allows("number") || allows("integer")),
            Value::String(text) => text.len() <= NAME_BYTES_MAX && allows("string"),
            Value::Array(_) | Value::Object(_) => false,
        };
        self.is_malformed |= values.iter().any(|value| value.is_number() && !allows("number") && !allows("integer"));
        if (1..MEMBERS_MAX).contains(&values.len()) && self.affords(values.len(), 1, depth) && values.iter().all(fits) {
            let null = Some(Value::Null).filter(|null| parts.get("nullable") == true && !values.contains(null));
            out.insert("enum".into(), values.iter().cloned().chain(null).collect());
        }
    }

    fn members(
        &mut self,
        parts: &Parts<'a>,
        depth: usize,
        is_form: bool,
        out: &mut Map<String, Value>,
    ) -> Result<(), String> {
        let others = parts.get("additionalProperties");
        let counts = parts.schemas.iter().map(|part| list(part, "required").len());
        let count: usize = counts.chain(parts.properties.iter().map(|properties| properties.len())).sum();
        if (count == 0 && !others.is_object()) || count > MEMBERS_MAX || !self.affords(count, 2, depth) {
            return Ok(());
        }
        let required = parts.schemas.iter().flat_map(|part| list(part, "required")).filter_map(Value::as_str);
        let (mut required, mut declared): (BTreeSet<&str>, _) = (required.collect(), parts.properties());
        for name in &required {
            declared.entry(name).or_default();
        }
        if declared.keys().any(|name| name.len() > NAME_BYTES_MAX) {
            return Ok(());
        }
        let mut properties = Map::new();
        for (name, schemas) in declared {
            let inner = Parts::of(self.description, &schemas)?;
            self.steps += inner.schemas.len();
            // Only responses have such a property, even if it is required.
            if inner.get("readOnly") == true {
                required.remove(name);
            } else {
                properties.insert(name.to_owned(), self.reduce(&schemas, depth - 2, false)?.into());
            }
            if self.is_exhausted() {
                return Ok(());
            }
        }
        // Other keywords could declare more members.
        if parts.alternatives().is_empty() && parts.get("patternProperties").is_null() {
            if others == false || (is_form && others.is_null()) {
                out.insert("additionalProperties".into(), false.into());
            } else if others.is_object() {
                out.insert("additionalProperties".into(), self.reduce(&[others], depth - 2, false)?.into());
            }
        }
        out.extend((!properties.is_empty()).then(|| ("properties".into(), properties.into())));
        out.extend((!required.is_empty()).then(|| ("required".into(), json!(required))));
        Ok(())
    }

    /// Writes `oneOf` as `anyOf`, because reduced alternatives may overlap.
    fn alternatives(&mut self, parts: &Parts<'a>, depth: usize, out: &mut Map<String, Value>) -> Result<(), String> {
        let given = parts.alternatives();
        if !(1..MEMBERS_MAX).contains(&given.len()) || !self.affords(given.len(), 2, depth) {
            return Ok(());
        }
        let (mut reduced, mut seen) = (Vec::new(), BTreeSet::new());
        for alternative in given {
            let alternative = Value::Object(self.reduce(&[alternative], depth - 2, false)?);
            reduced.extend(seen.insert(alternative.to_string()).then_some(alternative));
        }
        if parts.get("nullable") == true {
            reduced.push(json!({"type": "null"}));
        }
        // OpenAPI 3.1 documents the values of an enumeration this way.
        let constants: Option<Vec<&Value>> =
            reduced.iter().map(|one| if let [value] = list(one, "enum") { Some(value) } else { None }).collect();
        if let Some(constants) = constants {
            out.insert("enum".into(), json!(constants));
        } else if !seen.contains("{}") {
            out.insert("anyOf".into(), reduced.into());
        }
        Ok(())
    }
}

/// Whether a number was read without rounding, and the kernel can compare it.
fn is_exact(value: &Value) -> bool {
    value.as_f64().is_some_and(|number| number == 0.0 || (1e-9..1e15).contains(&number.abs()))
}

fn bounds(parts: &Parts<'_>, out: &mut Map<String, Value>) {
    for (inclusive, exclusive) in [("minimum", "exclusiveMinimum"), ("maximum", "exclusiveMaximum")] {
        // In OpenAPI 3.0 the second keyword is a flag.
        let first = if parts.get(exclusive) == true { exclusive } else { inclusive };
        for (keyword, bound) in [(first, parts.get(inclusive)), (exclusive, parts.get(exclusive))] {
            out.extend(is_exact(bound).then(|| (keyword.into(), bound.clone())));
        }
    }
    for keyword in COUNTS {
        let count = parts.get(keyword).as_u64().and_then(|count| u32::try_from(count).ok());
        out.extend(count.map(|count| (keyword.into(), count.into())));
    }
}

/// Adds what only a model reads. The kernel's patterns have another syntax and a small budget, so a pattern becomes part of the description, as
/// does a default.
fn annotate(parts: &Parts<'_>, hint: &Value, hint_chars: usize, out: &mut Map<String, Value>) {
    let short = |keyword| parts.get(keyword).as_str().filter(|text| text.len() <= NAME_BYTES_MAX);
    let text = excerpt(hint.as_str().unwrap_or_default(), hint_chars);
    let hint = short("pattern").map(|pattern| format!("{text} Pattern: {pattern}")).unwrap_or(text);
    let default =
        Some(parts.get("default")).filter(|value| value.is_number() || value.is_boolean()).map(Value::to_string);
    let default = default.or_else(|| short("default").map(|text| excerpt(text, NAME_BYTES_MAX)));
    let hint = default.map(|default| format!("{hint} Default: {default}")).unwrap_or(hint);
    out.extend((!hint.is_empty()).then(|| ("description".into(), hint.trim_start().into())));
    out.extend(short("format").map(|format| ("format".into(), format.into())));
}
