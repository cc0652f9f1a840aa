//! The active bundle and the changes that led to it. Every role sees the changes; sources need the right to read payloads.

use std::collections::BTreeSet;

use assent_authoring::outline::Outline;
use assent_bundles::diff;
use assent_bundles::history::{self, Change, ChangeKind, Version};
use assent_kernel::bundle;
use axum::Extension;
use serde::Deserialize;
use serde_json::{Value, json};

use super::history::newest;
use super::state::Shared;
use crate::api::error::ApiError;
use crate::api::extract::{ApiResult, Json, Path, Query, TenantQuery};
use crate::limits::{LEDGER_TIMEOUT, POLICY_CHANGES_MAX};
use crate::session::{Person, Role};

#[derive(Deserialize)]
pub struct EnvironmentQuery {
    tenant: Option<String>,
    /// Defaults to the environment with the newest activation.
    environment: Option<String>,
}

/// A version's source; `None` if it was erased or the person may not read it.
pub async fn source(person: &Person, change: &Change, version: Option<&Version>) -> Result<Option<Vec<u8>>, ApiError> {
    let Some(version) = version else { return Ok(Some(Vec::new())) };
    Ok(history::source(&person.client, &change.tenant, version, LEDGER_TIMEOUT).await?)
}

/// The reason why [`source`] returned nothing.
fn absence(person: &Person, change: &Change) -> &'static str {
    let may_read = match &person.tenant {
        Some(own) => *own == change.tenant && matches!(person.role, Role::TenantAdmin | Role::Auditor),
        None => person.role == Role::Auditor || (person.role == Role::Operator && change.kind == ChangeKind::Baseline),
    };
    if may_read { "erased" } else { "forbidden" }
}

/// The changed lines of two sources, and what they mean if both are bundles.
pub fn comparison(before: &[u8], after: &[u8]) -> Value {
    let summary =
        bundle::diff(before, after).ok().map(|changes| changes.iter().map(ToString::to_string).collect::<Vec<_>>());
    json!({"files": diff::diff(before, after), "summary": summary})
}

pub async fn overview(
    person: Person,
    Extension(state): Shared,
    Query(query): Query<EnvironmentQuery>,
) -> ApiResult<Value> {
    let tenant = person.tenant_for(query.tenant.as_deref())?;
    let changes = state.histories.read(&person.client, &tenant).await?;
    let bundles = changes.iter().filter(|change| change.kind == ChangeKind::Bundle);
    let environments: Vec<&String> = bundles.filter_map(|change| change.environment.as_ref()).collect();
    let environment = query.environment.or_else(|| environments.last().map(|name| (*name).clone()));
    let name = environment.as_deref().unwrap_or_default();
    let active = match newest(&changes, ChangeKind::Bundle, name) {
        Some(change) => {
            let source = source(&person, change, change.after.as_ref()).await?;
            let absence = source.is_none().then(|| absence(&person, change));
            let bundle = state.compute(move || source.map(|source| described(&source))).await?;
            json!({"change": change, "absence": absence, "bundle": bundle})
        }
        None => Value::Null,
    };
    let mode = changes.iter().flat_map(|change| &change.settings).rfind(|setting| setting.name == "mode");
    let is_set = |kind| newest(&changes, kind, name).is_some_and(|change| change.after.is_some());
    let history: Vec<&Change> = changes.iter().rev().filter(|change| change.applies_to(name)).collect();
    Ok(Json(json!({
        "environments": BTreeSet::from_iter(environments), "environment": environment, "active": active,
        "tenant_observes": mode.is_some_and(|mode| mode.after == "observe"),
        "has_baseline": is_set(ChangeKind::Baseline), "has_runtime_rules": is_set(ChangeKind::Runtime),
        "changes": history.len(), "history": history.get(..POLICY_CHANGES_MAX).unwrap_or(&history),
    })))
}

/// A bundle for the page. `text` is absent for an archive, which the editor cannot represent.
fn described(source: &[u8]) -> Value {
    let compiled = bundle::compile(source).ok();
    let compiled = compiled.as_ref();
    json!({
        "name": compiled.map(|bundle| bundle.name()), "version": compiled.map(|bundle| bundle.version()),
        "observes": compiled.is_some_and(|bundle| bundle.observes()), "outline": Outline::of(source),
        "files": diff::files(source), "text": str::from_utf8(source).ok(),
    })
}

pub async fn change(
    person: Person,
    Extension(state): Shared,
    Path(seq): Path<u64>,
    Query(query): Query<TenantQuery>,
) -> ApiResult<Value> {
    let tenant = person.tenant_for(query.tenant.as_deref())?;
    let changes = state.histories.read(&person.client, &tenant).await?;
    let change = changes.iter().find(|change| change.seq == seq);
    let change =
        change.ok_or_else(|| ApiError::not_found(format!("entry {seq} is not a change of this tenant's policy")))?;
    let before = source(&person, change, change.before.as_ref()).await?;
    let after = source(&person, change, change.after.as_ref()).await?;
    let text = after.clone().and_then(|after| String::from_utf8(after).ok());
    let diff = state.compute(move || before.zip(after).map(|(before, after)| comparison(&before, &after))).await?;
    Ok(Json(json!({"absence": diff.is_none().then(|| absence(&person, change)), "diff": diff, "text": text})))
}
