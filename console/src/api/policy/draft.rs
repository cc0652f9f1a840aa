//! Checks, explanations, previews and suggestions. None of them writes to the ledger.

use assent_authoring::outline::Outline;
use assent_authoring::preview::{Preview, PreviewRequest};
use assent_authoring::{Reader, SuggestionRequest};
use assent_bundles::history::ChangeKind;
use assent_bundles::text::paste_hint;
use assent_kernel::bundle;
use assent_kernel::limits::BUNDLE_BYTES_MAX;
use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use axum::Extension;
use serde::Deserialize;
use serde_json::{Value, json};

use super::active::{comparison, source};
use super::history::newest;
use super::state::{PolicyState, Shared};
use crate::api::error::ApiError;
use crate::api::extract::{ApiResult, Json, Query, TenantQuery};
use crate::limits::LEDGER_TIMEOUT;
use crate::session::{Person, Role};

/// The roles that work with drafts. An operator can activate one, but cannot read a tenant's sources or calls.
const AUTHORS: [Role; 3] = [Role::TenantAdmin, Role::Auditor, Role::Operator];
/// The roles that may read all of a tenant's calls.
const ANALYSTS: [Role; 2] = [Role::TenantAdmin, Role::Auditor];

#[derive(Deserialize)]
pub struct CheckBody {
    environment: String,
    source: String,
}

#[derive(Deserialize)]
pub struct ExplainBody {
    environment: String,
    /// A draft; absent for the active bundle.
    source: Option<String>,
    subject: String,
    tool: String,
    /// The exact JSON text of the arguments.
    inputs: String,
}

#[derive(Deserialize)]
pub struct PreviewBody {
    environment: String,
    source: String,
    /// A time, or a duration before now such as `7d`.
    since: String,
}

#[derive(Deserialize)]
pub struct SuggestBody {
    environment: String,
    since: String,
}

/// A draft's bytes, unless a node would refuse their size.
pub fn bytes_of(source: String) -> Result<Vec<u8>, ApiError> {
    if source.len() > BUNDLE_BYTES_MAX {
        return Err(ApiError::bad_request(format!("the draft has more than {BUNDLE_BYTES_MAX} bytes; shorten it")));
    }
    Ok(source.into_bytes())
}

fn time_of(since: &str) -> Result<Time, ApiError> {
    assent_time::parse_time(since, assent_time::now()).map_err(|error| ApiError::bad_request(error.to_string()))
}

/// The active bundle's hash and source; `None` if there is none or it cannot be read.
async fn active(
    person: &Person,
    state: &PolicyState,
    tenant: &str,
    environment: &str,
) -> Result<Option<(Hash, Vec<u8>)>, ApiError> {
    let changes = state.histories.read(&person.client, tenant).await?;
    let Some(change) = newest(&changes, ChangeKind::Bundle, environment) else { return Ok(None) };
    let hash = change.after.as_ref().and_then(|version| version.hash.parse().ok());
    Ok(hash.zip(source(person, change, change.after.as_ref()).await?))
}

fn no_source() -> ApiError {
    ApiError::conflict(
        "no bundle is active in this environment, or its source was erased or is not readable with your role",
    )
}

pub async fn check(
    person: Person,
    Extension(state): Shared,
    Query(query): Query<TenantQuery>,
    Json(body): Json<CheckBody>,
) -> ApiResult<Value> {
    person.require(&AUTHORS)?;
    let tenant = person.tenant_for(query.tenant.as_deref())?;
    let (hint, draft) = (paste_hint(&body.source), bytes_of(body.source)?);
    let active = active(&person, &state, &tenant, &body.environment).await?;
    let checked = state.compute(move || {
        let (errors, lints) = bundle::check(&draft);
        let is_valid = errors.is_empty();
        let errors = errors.iter().map(|error| {
            json!({"level": "error", "line": error.line, "column": error.column, "message": error.message, "hint": error.hint})
        });
        let lints = lints.iter().map(|lint| json!({"level": "warning", "line": lint.line, "column": lint.column, "message": lint.message}));
        json!({
            "is_valid": is_valid, "problems": errors.chain(lints).collect::<Vec<_>>(),
            "note": hint.trim().strip_prefix("note: ").filter(|_| !is_valid), "outline": is_valid.then(|| Outline::of(&draft)),
            "diff": active.map(|(_, active)| comparison(&active, &draft)),
        })
    });
    Ok(Json(checked.await?))
}

pub async fn explain(
    person: Person,
    Extension(state): Shared,
    Query(query): Query<TenantQuery>,
    Json(body): Json<ExplainBody>,
) -> ApiResult<Value> {
    person.require(&AUTHORS)?;
    let tenant = person.tenant_for(query.tenant.as_deref())?;
    let ExplainBody { environment, source, subject, tool, inputs } = body;
    let (hash, source) = match source {
        Some(draft) => (None, bytes_of(draft)?),
        None => active(&person, &state, &tenant, &environment)
            .await?
            .map(|(hash, source)| (Some(hash), source))
            .ok_or_else(no_source)?,
    };
    let explained = state.compute(move || {
        let compiled = hash.map_or_else(|| bundle::compile(&source), |hash| bundle::compile_named(&hash, &source));
        let compiled =
            compiled.map_err(|_| ApiError::bad_request("the policy does not compile; fix its errors first"))?;
        let steps = assent_authoring::explain(&compiled, &subject, &tool, inputs.as_bytes());
        steps.map_err(|error| ApiError::bad_request(error.to_string()))
    });
    Ok(Json(json!({"steps": explained.await??})))
}

pub async fn preview(
    person: Person,
    Extension(state): Shared,
    Query(query): Query<TenantQuery>,
    Json(body): Json<PreviewBody>,
) -> ApiResult<Preview> {
    person.require(&ANALYSTS)?;
    let request = PreviewRequest {
        tenant: person.tenant_for(query.tenant.as_deref())?,
        environment: body.environment,
        since: time_of(&body.since)?,
        until: assent_time::now(),
        source: bytes_of(body.source)?,
    };
    let reader = Reader { client: person.client.clone(), timeout: LEDGER_TIMEOUT };
    Ok(Json(state.analyse(&person, assent_authoring::preview::preview(&reader, request)).await?))
}

pub async fn suggest(
    person: Person,
    Extension(state): Shared,
    Query(query): Query<TenantQuery>,
    Json(body): Json<SuggestBody>,
) -> ApiResult<Value> {
    person.require(&ANALYSTS)?;
    let (tenant, since) = (person.tenant_for(query.tenant.as_deref())?, time_of(&body.since)?);
    let active = active(&person, &state, &tenant, &body.environment).await?.ok_or_else(no_source)?;
    let before = active.1.clone();
    let request = SuggestionRequest { tenant, environment: body.environment, since, active, probes_files: false };
    let reader = Reader { client: person.client.clone(), timeout: LEDGER_TIMEOUT };
    let suggestion = state.analyse(&person, assent_authoring::suggest(&reader, request)).await?;
    let answer = state.compute(move || {
        json!({"diff": comparison(&before, suggestion.source.as_bytes()), "source": suggestion.source,
            "calls": suggestion.calls, "unread": suggestion.unread, "unbounded": suggestion.unbounded})
    });
    Ok(Json(answer.await?))
}
