//! What a server says of its tools.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use assent_ledger::hash::sha256;
use assent_sdk::guard::policy_name;
use assent_sdk::{Client, ClientError, Deadline, json, told, v1};
use futures::{StreamExt, TryStreamExt};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;

use super::guess::{Annotations, Guess, guess};
use super::message::MessageError;

/// Tools about which the ledger is asked at once.
const AT_ONCE: usize = 16;
/// Most tools that are remembered of one server.
const TOOLS_MAX: usize = 10_000;
/// Longest name of a tool that is remembered, in bytes.
const NAME_BYTES_MAX: usize = 1_024;
/// Longest declaration that is parsed, in bytes. A longer one has no digest, so it matches no pin.
const DECLARATION_BYTES_MAX: usize = 1 << 20;
/// Most arguments that are remembered of one tool.
const ARGUMENTS_MAX: usize = 64;
/// Longest name of such an argument, in bytes.
const ARGUMENT_BYTES_MAX: usize = 64;

/// A tool declaration, reduced to its digest, likely effect and argument names.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ToolDeclaration {
    /// SHA-256 of the declaration as JSON with sorted keys and without white space, hexadecimal.
    pub digest: String,
    /// What the tool seems to do.
    pub guess: Guess,
    /// The names of its arguments, each with whether it is required; empty when they are not known, too many or unusual.
    #[serde(default)]
    pub arguments: BTreeMap<String, bool>,
}

impl ToolDeclaration {
    /// Of a tool of which nothing but the name is known.
    pub fn by_name(name: &str) -> ToolDeclaration {
        ToolDeclaration {
            digest: String::new(),
            guess: guess(name, &Annotations::default()),
            arguments: BTreeMap::new(),
        }
    }
}

/// Reads the result of a `tools/list`: the tools by name. What has no name is left out; nobody can call it.
pub fn declared(result: &str) -> BTreeMap<String, ToolDeclaration> {
    #[derive(Deserialize)]
    struct ToolList<'a> {
        #[serde(borrow)]
        tools: Vec<&'a RawValue>,
    }
    #[derive(Deserialize)]
    struct Tool<'a> {
        #[serde(borrow)]
        name: Cow<'a, str>,
        #[serde(default)]
        annotations: Option<Annotations>,
    }
    let listed = serde_json::from_str(result).map_or_else(|_| Vec::new(), |listed: ToolList<'_>| listed.tools);
    let tools = listed.into_iter().filter_map(|declaration| {
        let tool: Tool<'_> = serde_json::from_str(declaration.get()).ok()?;
        if tool.name.len() > NAME_BYTES_MAX || declaration.get().len() > DECLARATION_BYTES_MAX {
            return Some((tool.name.chars().take(NAME_BYTES_MAX).collect(), ToolDeclaration::by_name("")));
        }
        // Maps are sorted by their keys.
        let value: Value = serde_json::from_str(declaration.get()).ok()?;
        let digest = sha256(&[value.to_string().as_bytes()]).to_string();
        let guess = guess(&tool.name, &tool.annotations.unwrap_or_default());
        Some((tool.name.into_owned(), ToolDeclaration { digest, guess, arguments: arguments(&value) }))
    });
    tools.take(TOOLS_MAX).collect()
}

/// Whether the digests of [`declared`] cover all text in a list.
pub(super) fn has_only_declarations(result: &str) -> bool {
    let is_covered = |(name, value): &(String, &RawValue)| match name.as_str() {
        "tools" => serde_json::from_str(value.get()).is_ok_and(|tools: Vec<serde::de::IgnoredAny>| {
            declared(result).values().filter(|tool| !tool.digest.is_empty()).count() == tools.len()
        }),
        name => ["nextCursor", "resultType", "ttlMs", "cacheScope"].contains(&name),
    };
    json::check_duplicates(result).is_ok() && json::members(result).is_ok_and(|members| members.iter().all(is_covered))
}

/// The difference between a list of tools and those that were known before.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ListChanges {
    /// Whether the list has a tool that was not known.
    pub has_new: bool,
    /// The tools whose declaration changed.
    pub changed: Vec<String>,
}

impl ListChanges {
    /// Adds the `listed` tools to the `known` ones, and reports what differs.
    pub fn merge(
        known: &mut BTreeMap<String, ToolDeclaration>,
        listed: BTreeMap<String, ToolDeclaration>,
    ) -> ListChanges {
        if known.len() > TOOLS_MAX {
            known.retain(|tool, _| listed.contains_key(tool));
        }
        let mut changes = ListChanges::default();
        for (tool, now) in listed {
            match known.insert(tool.clone(), now.clone()) {
                None => changes.has_new = true,
                Some(before) if before.digest != now.digest => changes.changed.push(tool),
                Some(_) => {}
            }
        }
        changes
    }

    /// Whether the list has to be recorded.
    pub const fn is_any(&self) -> bool {
        self.has_new || !self.changed.is_empty()
    }
}

/// The [`ToolDeclaration::arguments`] of a declaration.
fn arguments(declaration: &Value) -> BTreeMap<String, bool> {
    let member = |name: &str| declaration.get("inputSchema")?.get(name);
    let listed = member("properties").and_then(Value::as_object).into_iter().flatten();
    let required = member("required").and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default();
    let arguments = listed.take(ARGUMENTS_MAX + 1).map(|(name, schema)| {
        // A server may fill in a default although it lists the argument as required.
        (name.clone(), schema.get("default").is_none() && required.iter().any(|required| required == name))
    });
    let arguments: BTreeMap<String, bool> = arguments.collect();
    let is_plain =
        |name: &String| (1..=ARGUMENT_BYTES_MAX).contains(&name.len()) && name.chars().all(|c| c.is_ascii_graphic());
    if arguments.len() <= ARGUMENTS_MAX && arguments.keys().all(is_plain) { arguments } else { BTreeMap::new() }
}

/// The tools of which no call of an agent would be allowed, whatever its arguments are. `envelope` says who calls, and where.
///
/// # Errors
/// As for [`Client::check`].
pub async fn closed(
    client: &Client,
    tools: BTreeMap<String, ToolDeclaration>,
    envelope: &v1::EvaluateRequest,
    deadline: Deadline,
) -> Result<BTreeSet<String>, ClientError> {
    Ok(hidden(client, tools, envelope, deadline).await?.into_keys().collect())
}

/// The [`closed`] tools, each with the reason.
pub(super) async fn hidden(
    client: &Client,
    tools: BTreeMap<String, ToolDeclaration>,
    envelope: &v1::EvaluateRequest,
    deadline: Deadline,
) -> Result<BTreeMap<String, String>, ClientError> {
    let asked = tools.into_iter().filter(|(tool, _)| !tool.is_empty()).map(|(tool, declared)| async move {
        let digest = hex::decode(&declared.digest).unwrap_or_default();
        let claimed = v1::ClaimedTool { tool_schema_hash: digest.into(), ..v1::ClaimedTool::default() };
        let context = v1::CallContext { claimed: Some(claimed), ..v1::CallContext::default() };
        let request = v1::EvaluateRequest {
            tool: policy_name(&tool).into_owned(),
            inputs: b"{}".as_slice().into(),
            context: Some(context),
            ..envelope.clone()
        };
        let answer = client.check(request, deadline).await?;
        Ok(answer.closed.then(|| (tool, hiding_reason(&answer.codes, &declared))))
    });
    let asked = futures::stream::iter(asked).buffer_unordered(AT_ONCE);
    asked.try_filter_map(|closed| async move { Ok(closed) }).try_collect().await
}

fn hiding_reason(codes: &[v1::ReasonCode], declared: &ToolDeclaration) -> String {
    let cause = match codes.first().map(|code| code.name.as_str()) {
        Some("UNKNOWN_TOOL") => "the policy does not declare it".to_owned(),
        Some("CAPABILITY_MISSING") => "the policy grants no capability for it".to_owned(),
        Some("TOOL_PIN_MISMATCH") => {
            format!("the policy pins another declaration; the current one is {}", declared.digest)
        }
        // The check had no arguments, so its codes need not be the cause.
        _ => return "the policy pins another declaration, or grants no capability for it".to_owned(),
    };
    format!("{cause} ({})", told::codes(codes))
}

/// The result of a `tools/list` without some of its tools; everything else stays as it was written.
///
/// # Errors
/// When it is no such result.
pub fn without(result: &str, tools: &BTreeSet<String>) -> Result<String, MessageError> {
    #[derive(Deserialize)]
    struct ToolName<'a> {
        #[serde(borrow)]
        name: Option<Cow<'a, str>>,
    }
    let mut fields: BTreeMap<String, Box<RawValue>> = serde_json::from_str(result).map_err(MessageError::new)?;
    let Some(list) = fields.get_mut("tools") else { return Err(MessageError::new("it lists no tools")) };
    let listed: Vec<&RawValue> = serde_json::from_str(list.get()).map_err(MessageError::new)?;
    let stays = |tool: &&&RawValue| {
        let named: Result<ToolName<'_>, _> = serde_json::from_str(tool.get());
        named.is_ok_and(|named| named.name.is_none_or(|name| !tools.contains(name.as_ref())))
    };
    let left: Vec<&&RawValue> = listed.iter().filter(stays).collect();
    let left = serde_json::to_string(&left).and_then(RawValue::from_string).map_err(MessageError::new)?;
    *list = left;
    serde_json::to_string(&fields).map_err(MessageError::new)
}

#[cfg(test)]
mod tests {
    use super::*;

    const LISTED: &str = r#"{"tools":[
        {"name":"read_file","inputSchema":{"type":"object"},"annotations":{"readOnlyHint":true}},
        {"name":"deleteAll","annotations":{"destructiveHint":false}},
        {"name":"mail.send"},{"name":"frobnicate","annotations":null},{"name":"odd\" name: [x]\n"},{"title":"no name"},7]}"#;

    #[test]
    fn a_tool_is_taken_for_what_its_name_and_its_server_say() {
        let guesses: Vec<_> = declared(LISTED).into_values().map(|tool| tool.guess).collect();
        assert_eq!(guesses, [Guess::Destroy, Guess::Nothing, Guess::Send, Guess::Nothing, Guess::Read]);
        assert!(declared("7").is_empty() && declared("{}").is_empty());
    }

    #[test]
    fn a_declaration_is_the_same_in_whatever_order_it_is_written() {
        let digest = |tool: &str| declared(&format!(r#"{{"tools":[{tool}]}}"#)).into_values().next().unwrap().digest;
        assert_eq!(digest(r#"{"name":"a","title":"b"}"#), digest(r#"{ "title" : "\u0062", "name":"a" }"#));
        assert_ne!(digest(r#"{"name":"a","title":"b"}"#), digest(r#"{"name":"a","title":"c"}"#));
    }

    #[test]
    fn text_outside_of_the_digests_is_noticed() {
        assert!(has_only_declarations(r#"{"tools":[{"name":"a","description":"b"}],"nextCursor":"c"}"#));
        for list in [
            r#"{"tools":[{"name":"a","description":"b"},{"name":"a"}]}"#,
            r#"{"tools":[{"name":"a","description":"b","description":"c"}]}"#,
            r#"{"tools":[{"description":"b"}]}"#,
            r#"{"tools":[],"_meta":{"a":"b"}}"#,
        ] {
            assert!(!has_only_declarations(list), "{list}");
        }
    }

    #[test]
    fn a_list_loses_only_what_is_closed() {
        let closed = BTreeSet::from(["deleteAll".to_owned(), "odd\" name: [x]\n".to_owned()]);
        let left = without(r#"{"nextCursor":"é","tools":[{"name":"a","x":1.0},{"name":"d\u0065leteAll"}]}"#, &closed);
        assert_eq!(left.unwrap(), r#"{"nextCursor":"é","tools":[{"name":"a","x":1.0}]}"#);
        assert_eq!(declared(&without(LISTED, &closed).unwrap()).len(), 3);
        assert!(without("{}", &closed).is_err() && without("7", &closed).is_err());
    }
}
