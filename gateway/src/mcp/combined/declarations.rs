//! The descriptions and schemas of the gateway's own tools. An agent's credential cannot read the active policy, so they come from a copy of its file.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;

use assent_ledger::hash::sha256;
use assent_sdk::guard::policy_name;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::config::Config;
use crate::config::sql::SqlSettings;
use crate::config::tools::{FileAction, ToolSettings};
use crate::error::GatewayError;
use crate::template::{Template, is_identifier};

/// The file that `policy_file` names. It is read again when it changes.
pub struct PolicyFile {
    path: Option<PathBuf>,
    read: Mutex<(Option<SystemTime>, Arc<Declarations>)>,
}

/// The tools of a policy.
#[derive(Default)]
pub struct Declarations {
    /// The digest of the file.
    pub digest: String,
    tools: BTreeMap<String, Declaration>,
}

#[derive(Deserialize)]
struct Declaration {
    name: String,
    description: Option<String>,
    category: Option<String>,
    inputs: Option<Map<String, Value>>,
    schema: Option<Map<String, Value>>,
}

fn modified(path: &Path) -> Option<SystemTime> {
    path.metadata().and_then(|metadata| metadata.modified()).ok()
}

fn read(path: &Path) -> Result<Declarations, GatewayError> {
    #[derive(Deserialize)]
    struct Policy {
        #[serde(default)]
        tools: Vec<Value>,
    }
    let unreadable = |cause: String| GatewayError(format!("cannot read {}: {cause}", path.display()));
    let text = std::fs::read_to_string(path).map_err(|error| unreadable(error.to_string()))?;
    // As in the kernel, `no` and `on` are strings.
    let options = serde_saphyr::options! { strict_booleans: true };
    let policy: Policy =
        serde_saphyr::from_str_with_options(&text, options).map_err(|error| unreadable(error.to_string()))?;
    // In the short form a tool can be just its name.
    let tools = policy.tools.into_iter().filter(Value::is_object).map(serde_json::from_value);
    let tools = tools.map(|tool| tool.map(|tool: Declaration| (tool.name.clone(), tool))).collect::<Result<_, _>>();
    let tools = tools.map_err(|error| unreadable(format!("a tool is malformed: {error}")))?;
    Ok(Declarations { digest: sha256(&[text.as_bytes()]).to_string(), tools })
}

impl PolicyFile {
    /// Reads the configuration's file, if it names one.
    pub fn open(config: &Config) -> Result<PolicyFile, GatewayError> {
        let path = config.policy_file.as_ref().map(|path| config.path(path));
        let at = path.as_deref().and_then(modified);
        let declarations = path.as_deref().map(read).transpose()?.unwrap_or_default();
        Ok(PolicyFile { path, read: Mutex::new((at, Arc::new(declarations))) })
    }

    /// The declarations of the last version of the file that could be read.
    pub fn declarations(&self) -> Arc<Declarations> {
        let mut known = self.read.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((path, at)) = self.path.as_deref().map(|path| (path, modified(path)))
            && std::mem::replace(&mut known.0, at) != at
        {
            match read(path) {
                Ok(declarations) => known.1 = Arc::new(declarations),
                Err(error) => tracing::warn!("policy_file: {error}; its earlier version still describes the tools"),
            }
        }
        known.1.clone()
    }
}

impl Declarations {
    /// A tool as `tools/list` shows it. What the policy leaves open comes from the executor, whose addresses and commands stay private.
    pub fn listed(&self, offered: &str, name: &str, settings: &ToolSettings) -> Value {
        let declared = self.tools.get(policy_name(name).as_ref());
        let (kind, mut schema) = of_executor(settings);
        if let Some(inputs) = declared.and_then(|tool| tool.inputs.as_ref()) {
            schema = of_inputs(inputs);
        }
        if let Some(declared) = declared.and_then(|tool| tool.schema.as_ref()) {
            // A schema with nothing but its type says less than the executor.
            if declared.keys().any(|key| key != "type") {
                schema.clone_from(declared);
            }
        }
        schema.insert("type".to_owned(), "object".into());
        schema.entry("properties").or_insert_with(|| json!({}));
        let description = declared.and_then(|tool| tool.description.clone());
        let only_reads = declared.is_some_and(|tool| tool.category.as_deref() == Some("read"));
        json!({
            "name": offered,
            "title": name,
            "description": description.unwrap_or_else(|| format!("{name}: {kind}")),
            "inputSchema": schema,
            "annotations": {"readOnlyHint": only_reads},
        })
    }
}

fn object_schema<'a>(properties: Map<String, Value>, required: impl Iterator<Item = &'a str>) -> Map<String, Value> {
    let required = required.collect::<std::collections::BTreeSet<_>>().into_iter().collect();
    Map::from_iter([("properties".to_owned(), properties.into()), ("required".to_owned(), required)])
}

/// A policy's `inputs` as JSON Schema.
fn of_inputs(inputs: &Map<String, Value>) -> Map<String, Value> {
    let required = inputs.iter().filter(|(_, input)| input.get("required") == Some(&Value::Bool(true)));
    let properties = inputs.iter().map(|(name, input)| (name.clone(), of_input(input))).collect();
    let mut schema = object_schema(properties, required.map(|(name, _)| name.as_str()));
    schema.insert("additionalProperties".to_owned(), false.into());
    schema
}

fn of_input(input: &Value) -> Value {
    let is_array = input.get("type").is_some_and(|kind| kind == "array");
    let keywords = input.as_object().into_iter().flatten().filter_map(|(key, value)| {
        let keyword = match key.as_str() {
            "items" => return Some((key.clone(), of_input(value))),
            "type" | "description" | "enum" => key,
            "min" => "minimum",
            "max" => "maximum",
            "max_length" if is_array => "maxItems",
            "max_length" => "maxLength",
            _ => return None,
        };
        Some((keyword.to_owned(), value.clone()))
    });
    // Some model APIs reject an array without `items`.
    is_array.then(|| ("items".to_owned(), json!({}))).into_iter().chain(keywords).collect::<Map<_, _>>().into()
}

/// What an executor does, and the schema of the arguments that it reads.
fn of_executor(settings: &ToolSettings) -> (String, Map<String, Value>) {
    let places = |text: &String| Template::parse(text, is_identifier).names().map(str::to_owned).collect::<Vec<_>>();
    let texts = |names: Vec<String>| names.into_iter().map(|name| (name, json!({"type": "string"}))).collect();
    let named = |names: &[&str]| texts(names.iter().map(|name| (*name).to_owned()).collect());
    let bound = |sql: &SqlSettings| match sql.statement {
        Some(_) => sql.parameters.iter().map(|name| (name.clone(), json!({}))).collect(),
        None => named(&["sql"]),
    };
    let (kind, properties): (String, Map<String, Value>) = match settings {
        ToolSettings { http: Some(http), .. } => {
            (format!("sends an HTTP {} request", http.method.to_ascii_uppercase()), texts(places(&http.url)))
        }
        ToolSettings { file: Some(file), .. } => match file.action {
            FileAction::Read => ("reads a file".to_owned(), named(&["path"])),
            FileAction::List => ("lists a directory".to_owned(), named(&["path"])),
            FileAction::Write => ("replaces a file".to_owned(), named(&["path", "content"])),
            FileAction::Remove => ("removes a file".to_owned(), named(&["path"])),
        },
        ToolSettings { shell: Some(shell), .. } => (
            "runs a program".to_owned(),
            texts(shell.command.iter().flat_map(places).chain(shell.input.clone()).collect()),
        ),
        ToolSettings { sql: Some(sql), .. } => ("runs a SQL statement".to_owned(), bound(sql)),
        ToolSettings { search, .. } => {
            ("searches documents".to_owned(), search.iter().flat_map(|search| bound(&search.find)).collect())
        }
    };
    let required: Vec<String> = properties.keys().cloned().collect();
    let placed = settings.http.iter().flat_map(|http| http.arguments.iter().flatten());
    let properties = placed.map(|(name, _)| (name.clone(), json!({}))).chain(properties).collect();
    (kind, object_schema(properties, required.iter().map(String::as_str)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_executor_fills_in_what_the_policy_file_leaves_open() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let policy =
            "form: short\ntools: [bare, {name: typed, inputs: {on: {type: array, items: {type: string, enum: [no]}}}}]";
        std::fs::write(&file, policy).unwrap();
        let http =
            "http = {url = 'https://a.test/{id}?k={secret:k}', arguments = {id = {in = 'path'}, q = {in = 'query'}}}";
        let (declarations, settings) = (read(file.path()).unwrap(), toml::from_str(http).unwrap());
        let schema = |name| declarations.listed(name, name, &settings)["inputSchema"].take();
        let properties = json!({"id": {"type": "string"}, "q": {}});
        assert_eq!(schema("bare"), json!({"type": "object", "properties": properties, "required": ["id"]}));
        let items = json!({"type": "string", "enum": ["no"]});
        assert_eq!(schema("typed")["properties"], json!({"on": {"type": "array", "items": items}}));
        std::fs::write(&file, "tools: [{description: nameless}]").unwrap();
        assert!(read(file.path()).is_err_and(|error| error.0.contains("missing field `name`")));
    }
}
