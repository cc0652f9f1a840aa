//! The tools that an MCP server has listed. New and changed declarations are recorded.
//!
//! A pin is checked against a list that was requested for that call, so it does not matter which lists have passed this replica.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use assent_mcp::{ListChanges, Mediator, ToolDeclaration, declared};
use assent_sdk::guard::policy_name;
use assent_sdk::{Client, v1};
use serde::Deserialize;
use serde_json::value::RawValue;

use super::headers::{ParamHeaders, declared_params};

/// How long a list describes the calls of tools that have no pin.
const LIST_LIFETIME: Duration = Duration::from_secs(10);
/// How long the ledger may take to report whether a tool is pinned.
const CHECK_TIMEOUT: Duration = Duration::from_secs(2);

/// A tool's declaration, and the headers that repeat its arguments.
pub type Listed = (ToolDeclaration, ParamHeaders);

/// The tools of one server.
#[derive(Default)]
pub struct Catalog {
    /// The recently listed tools.
    listed: Mutex<BTreeMap<String, (Instant, Listed)>>,
    /// The declarations that are on the record.
    recorded: tokio::sync::Mutex<BTreeMap<String, ToolDeclaration>>,
}

impl Catalog {
    fn listed(&self) -> MutexGuard<'_, BTreeMap<String, (Instant, Listed)>> {
        self.listed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A tool as the server has recently listed it.
    pub fn recent(&self, name: &str) -> Option<Listed> {
        self.listed().get(name).filter(|(at, _)| at.elapsed() < LIST_LIFETIME).map(|(_, listed)| listed.clone())
    }

    /// Applies the result of a `tools/list`, records it if it has anything new, and returns its tools.
    pub async fn learn(&self, server: &str, mediator: &Mediator, list: &str) -> BTreeMap<String, Listed> {
        let (tools, mut params) = (declared(list), param_headers(list));
        let with_params = |(name, tool): (&String, &ToolDeclaration)| {
            (name.clone(), (tool.clone(), params.remove(name).unwrap_or_default()))
        };
        let page: BTreeMap<String, Listed> = tools.iter().map(with_params).collect();
        self.remember(page.clone());
        let mut recorded = self.recorded.lock().await;
        let mut merged = recorded.clone();
        let changes = ListChanges::merge(&mut merged, tools);
        if !changes.changed.is_empty() {
            tracing::warn!(server, tools = ?changes.changed, "the server's declarations of these tools have changed; review them");
        }
        match mediator.record_changes(list, &changes).await {
            Ok(()) => *recorded = merged,
            Err(error) => tracing::warn!(server, %error, "could not record a tool list; the next one will be recorded"),
        }
        page
    }

    fn remember(&self, page: BTreeMap<String, Listed>) {
        let (mut listed, now) = (self.listed(), Instant::now());
        listed.retain(|_, (at, _)| now < *at + LIST_LIFETIME);
        listed.extend(page.into_iter().map(|(name, tool)| (name, (now, tool))));
    }
}

/// Whether the policy denies the tool's calls for lack of a declaration; `None` if the ledger does not respond, or denies the dry run
/// before it reads the policy.
pub async fn is_pinned(mediator: &Mediator, tool: &str) -> Option<bool> {
    let request = v1::EvaluateRequest {
        environment: mediator.scope.environment.clone(),
        subject: mediator.scope.subject.clone(),
        tool: policy_name(tool).into_owned(),
        inputs: b"{}".as_slice().into(),
        ..v1::EvaluateRequest::default()
    };
    let send = |client: Client, request, deadline| async move { client.check(request, deadline).await };
    let checked = tokio::time::timeout(CHECK_TIMEOUT, mediator.guard.request(&request, send)).await.ok()?.ok()?;
    let has_code = |names: &[&str]| checked.codes.iter().any(|code| names.contains(&code.name.as_str()));
    (!checked.bundle_hash.is_empty()).then(|| checked.closed && !has_code(&["UNKNOWN_TOOL", "CAPABILITY_MISSING"]))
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
