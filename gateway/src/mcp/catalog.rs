//! The tools that an MCP server has listed. New and changed declarations are recorded.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use assent_mcp::{ListChanges, Mediator, ToolDeclaration, declared};
use serde::Deserialize;
use serde_json::value::RawValue;

use super::headers::{ParamHeaders, declared_params};

/// The tools of one server.
#[derive(Default)]
pub struct Catalog {
    /// Absent until a list was seen.
    listed: Mutex<Option<Listed>>,
    /// The declarations that are on the record.
    recorded: tokio::sync::Mutex<BTreeMap<String, ToolDeclaration>>,
}

#[derive(Default)]
struct Listed {
    tools: BTreeMap<String, ToolDeclaration>,
    params: BTreeMap<String, ParamHeaders>,
}

impl Catalog {
    fn listed(&self) -> MutexGuard<'_, Option<Listed>> {
        self.listed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the gateway has seen a list.
    pub fn is_known(&self) -> bool {
        self.listed().is_some()
    }

    /// A tool as the server has listed it, and the headers that repeat its arguments.
    pub fn tool(&self, name: &str) -> (Option<ToolDeclaration>, ParamHeaders) {
        let listed = self.listed();
        let Some(listed) = listed.as_ref() else { return Default::default() };
        (listed.tools.get(name).cloned(), listed.params.get(name).cloned().unwrap_or_default())
    }

    /// Takes in the result of a `tools/list`, and records it if it has anything new.
    pub async fn learn(&self, server: &str, mediator: &Mediator, list: &str) {
        let tools = declared(list);
        self.remember(tools.clone(), param_headers(list));
        let mut recorded = self.recorded.lock().await;
        let mut merged = recorded.clone();
        let changes = ListChanges::merge(&mut merged, tools);
        if !changes.changed.is_empty() {
            tracing::warn!(server, tools = ?changes.changed, "the server's declarations of these tools have changed; review them");
        }
        if changes.is_any() {
            match mediator.record_list(list).await {
                Ok(()) => *recorded = merged,
                Err(error) => {
                    tracing::warn!(server, %error, "could not record a tool list; the next one will be recorded")
                }
            }
        }
    }

    fn remember(&self, tools: BTreeMap<String, ToolDeclaration>, params: BTreeMap<String, ParamHeaders>) {
        let mut listed = self.listed();
        let listed = listed.get_or_insert_default();
        listed.params.retain(|tool, _| !tools.contains_key(tool));
        listed.params.extend(params);
        ListChanges::merge(&mut listed.tools, tools);
        listed.params.retain(|tool, _| listed.tools.contains_key(tool));
    }
}

fn param_headers(list: &str) -> BTreeMap<String, ParamHeaders> {
    #[derive(Deserialize)]
    struct List<'a> {
        #[serde(borrow)]
        tools: Vec<&'a RawValue>,
    }
    #[derive(Deserialize)]
    struct Tool {
        name: String,
    }
    let tools = serde_json::from_str(list).map(|list: List<'_>| list.tools).unwrap_or_default();
    let annotated = tools.into_iter().map(RawValue::get).filter(|tool| tool.contains("x-mcp-header"));
    annotated.filter_map(|tool| Some((serde_json::from_str::<Tool>(tool).ok()?.name, declared_params(tool)))).collect()
}
