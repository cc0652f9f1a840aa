//! The names that a bundle declares, for lists and forms.

use assent_kernel::bundle::opa;
use serde::Serialize;
use serde_json::{Map, Value, json};

/// The tools, subjects and rules of a bundle, in the order of its source.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Outline {
    /// The tools.
    pub tools: Vec<ToolOutline>,
    /// The principals' subjects, which may end in `*`.
    pub subjects: Vec<String>,
    /// The contract's rules, then the other rules.
    pub rules: Vec<RuleOutline>,
}

/// A declared tool.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ToolOutline {
    /// Its name.
    pub name: String,
    /// A JSON object with a placeholder for each declared argument.
    pub template: String,
}

/// A rule.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct RuleOutline {
    /// Its id.
    pub id: String,
    /// `allow`, `deny`, `escalate`, `compute`, or `contract` for a rule of the contract.
    pub decision: String,
    /// Its reason or description.
    pub about: Option<String>,
    /// Whether its matches are only recorded.
    pub shadow: bool,
}

impl Outline {
    /// The outline of a source that compiles: a YAML file or an archive.
    pub fn of(source: &[u8]) -> Outline {
        let unpacked = opa::unpack(source, None).ok();
        let yaml = unpacked.as_ref().map_or(source, |unpacked| &unpacked.yaml);
        let mut document =
            str::from_utf8(yaml).ok().and_then(|text| serde_saphyr::from_str(text).ok()).unwrap_or_default();
        assent_bundles::short::expand(&mut document);
        let items = |section: &str| document.get(section).and_then(Value::as_array).into_iter().flatten();
        Outline {
            tools: items("tools").filter_map(tool).collect(),
            subjects: items("principals").filter_map(|principal| text(principal, "subject")).collect(),
            rules: items("contract").chain(items("rules")).filter_map(rule).collect(),
        }
    }
}

fn text(item: &Value, key: &str) -> Option<String> {
    match item.get(key)? {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        _ => None,
    }
}

fn rule(item: &Value) -> Option<RuleOutline> {
    Some(RuleOutline {
        id: text(item, "id")?,
        decision: text(item, "decision")
            .map_or("contract".to_owned(), |word| word.replace("require-approval", "escalate")),
        about: text(item, "reason").or_else(|| text(item, "description")),
        shadow: item.get("shadow") == Some(&Value::Bool(true)),
    })
}

fn tool(item: &Value) -> Option<ToolOutline> {
    let declared = item.get("inputs").or_else(|| item.pointer("/schema/properties")).and_then(Value::as_object);
    let template: Map<String, Value> =
        declared.into_iter().flatten().map(|(name, schema)| (name.clone(), placeholder(schema))).collect();
    Some(ToolOutline { name: text(item, "name")?, template: format!("{:#}", Value::Object(template)) })
}

fn placeholder(schema: &Value) -> Value {
    let kind = schema.pointer("/type/0").or_else(|| schema.get("type")).unwrap_or(schema);
    match (schema.pointer("/enum/0"), kind.as_str()) {
        (Some(first), _) => first.clone(),
        (None, Some("integer" | "number")) => json!(1),
        (None, Some("boolean")) => json!(false),
        (None, Some("array")) => json!([]),
        (None, Some("object")) => json!({}),
        (None, _) => json!(""),
    }
}
