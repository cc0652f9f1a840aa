//! Activates a draft, unless the active bundle has changed since the person reviewed it.

use assent_bundles::history::{Change, ChangeKind};
use assent_kernel::bundle::bundle_hash;
use assent_sdk::{Client, ClientError, v1};
use axum::Extension;
use axum::http::StatusCode;
use serde::Deserialize;
use serde_json::{Value, json};

use super::draft::bytes_of;
use super::history::newest;
use super::state::{PolicyState, Shared};
use crate::api::error::ApiError;
use crate::api::extract::{ApiResult, Json, Query, TenantQuery};
use crate::app::deadline;
use crate::session::{Person, Role};

#[derive(Deserialize)]
pub struct ActivateBody {
    environment: String,
    source: String,
    /// The position of the activation that the draft replaces; absent if the environment has no bundle.
    base: Option<u64>,
}

pub async fn activate(
    person: Person,
    Extension(state): Shared,
    Query(query): Query<TenantQuery>,
    Json(body): Json<ActivateBody>,
) -> ApiResult<Value> {
    let person = person.acting_as(&[Role::TenantAdmin, Role::Operator])?;
    let (client, tenant) = (&person.client, person.tenant_for(query.tenant.as_deref())?);
    if tenant == "-" {
        return Err(ApiError::bad_request("the console does not activate baselines; use `assent policy activate`"));
    }
    let source = bytes_of(body.source)?;
    // Before the upload, so that a refusal records nothing, and again after it, because compiling takes time.
    require_base(&state, client, (&tenant, &body.environment), body.base).await?;
    let bundle_hash = offer(client, &tenant, source).await?.into();
    let guard = state.activating.lock().await;
    require_base(&state, client, (&tenant, &body.environment), body.base).await?;
    let environment = body.environment.clone();
    let request = v1::ActivateBundleRequest {
        request_id: Client::request_id()?,
        tenant: tenant.clone(),
        environment,
        bundle_hash,
    };
    let seq = client.activate_bundle(request, deadline()).await?.first_seq;
    drop(guard);
    // The ledger has no conditional activation, so another client can still come between the check and the write.
    let mut changes = state.histories.read(client, &tenant).await.unwrap_or_default();
    changes.retain(|change| change.seq < seq && Some(change.seq) > body.base);
    Ok(Json(json!({"seq": seq, "overwrote": newest(&changes, ChangeKind::Bundle, &body.environment)})))
}

async fn require_base(
    state: &PolicyState,
    client: &Client,
    (tenant, environment): (&str, &str),
    base: Option<u64>,
) -> Result<(), ApiError> {
    let changes = state.histories.read(client, tenant).await?;
    let message = match newest(&changes, ChangeKind::Bundle, environment) {
        active if active.map(|change| change.seq) == base => return Ok(()),
        Some(Change { actor, seq, .. }) => format!(
            "the policy changed while you were editing: {actor} activated a bundle in entry {seq}. Nothing was activated; compare your draft with that bundle first"
        ),
        None => "the bundle that you edited is not active in this environment. Nothing was activated; reload the page"
            .to_owned(),
    };
    Err(ApiError::new(StatusCode::CONFLICT, "policy_changed", message))
}

/// Uploads a source unless the tenant has it already, and returns a hash that activates it.
async fn offer(client: &Client, tenant: &str, source: Vec<u8>) -> Result<Vec<u8>, ClientError> {
    let own = bundle_hash(&source);
    let request =
        v1::OfferBundleRequest { request_id: Client::request_id()?, tenant: tenant.to_owned(), source: source.into() };
    match client.offer_bundle(request, deadline()).await {
        Err(ClientError::Refused { code, .. }) if code == "BUNDLE_EXISTS" => Ok(own.0.to_vec()),
        offered => Ok(offered?.bundle_hash.to_vec()),
    }
}
