//! The starter policy of imported tools, within the kernel's limits.

use assent_sdk::json::{self, TokenKind, quoted};

use super::Tool;
use super::description::excerpt;
use super::limits::{POLICY_BYTES_MAX, POLICY_VALUES_MAX, SCHEMA_BYTES_MAX};

/// The error of tools that do not fit.
pub const TOO_LARGE: &str = "the operations are too large for one policy; select some with --only";

/// A policy that allows reads and escalates writes. The largest schemas lose descriptions, and then depth, until it fits.
pub fn write(name: &str, tools: &[Tool]) -> Result<String, String> {
    let name = quoted(name);
    let mut schema_bytes = SCHEMA_BYTES_MAX;
    let declarations = loop {
        let sized = tools.iter().map(|tool| declaration(&name, tool, schema_bytes));
        let (text, values) = sized.fold((String::new(), 0), |(text, sum), (more, values)| (text + &more, sum + values));
        if text.len() <= POLICY_BYTES_MAX && values <= POLICY_VALUES_MAX {
            break text;
        }
        if schema_bytes == 0 {
            return Err(TOO_LARGE.to_owned());
        }
        schema_bytes = schema_bytes * 3 / 4;
    };
    Ok(format!(
        r#"# An edit takes effect when you activate this file: assent policy activate FILE
name: {name}
version: "1"
mode: enforce
unknown_tools: deny
limits:
  strike_burst: 16 # this many denials within two seconds count as one strike
approvals:
  bind_to_run: true # an approval applies only to the end user or the named run that requested it

# The first rule that matches decides: allow, deny, or escalate (a person has to approve).
rules:
  - {{id: reads, match: {{toolClass: {name}, action: read}}, decision: allow}}
  - {{id: writes, match: {{toolClass: {name}}}, decision: escalate}}

principals:
  - {{subject: "*", capabilities: [{{class: {name}, actions: ["*"]}}]}}

# GET and HEAD count as reads. Check for reads that have an effect or return a secret.
tools:
{declarations}"#
    ))
}

/// A tool's declaration with its fullest schema of at most `schema_bytes`, or else its smallest, and the number of its values.
fn declaration(class: &str, tool: &Tool, schema_bytes: usize) -> (String, usize) {
    let schema = tool.schemas.iter().rev().find(|schema| schema.len() <= schema_bytes).or(tool.schemas.first());
    let schema = schema.map_or("{}", String::as_str);
    let (action, category) = if tool.only_reads { ("read", "read") } else { ("write", "external_effect") };
    let (name, summary) = (quoted(&tool.name), quoted(&excerpt(&tool.summary, 60 + schema_bytes / 16)));
    let mut text = format!("  - {{name: {name}, class: {class}, action: {action}, category: {category},\n");
    for c in format!("     description: {summary},\n     schema: {schema}").chars() {
        // JSON allows these in a string, and YAML does not.
        match c {
            '\u{7f}'..='\u{9f}' | '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}' => {
                text.push_str(&format!("\\u{:04x}", u32::from(c)));
            }
            _ => text.push(c),
        }
    }
    (text + "}\n", 12 + json::tokens(schema).filter(|token| token.kind != TokenKind::Close).count())
}
