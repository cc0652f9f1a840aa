//! A tenant's people and agents: their list, their display names, and disabling them. Display names are payloads, so nothing here is stored.

mod rows;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use assent_sdk::signing::SignerList;
use assent_sdk::{Client, ClientError, v1};
use axum::routing::{get, post};
use axum::{Extension, Router};
use futures::{StreamExt, TryStreamExt, stream};
use serde::Deserialize;
use serde_json::{Value, json};

use self::rows::Sources;
use super::error::ApiError;
use super::extract::{ApiResult, Json, Query, TenantQuery};
use super::policy::history::Histories;
use super::{budgets, lookup};
use crate::app::{App, deadline};
use crate::limits::{NAMES_MAX, READS_MAX};
use crate::session::{Person, Role};

/// The roles that list credentials.
pub const READERS: [Role; 3] = [Role::TenantAdmin, Role::Auditor, Role::Operator];
const ADMINISTRATORS: [Role; 2] = [Role::TenantAdmin, Role::Operator];
/// The tenant of operators and of the ledger's auditors and monitors.
const SYSTEM_TENANT: &str = "-";

pub fn routes() -> Router<App> {
    Router::new().route("/api/people", get(list).post(switch)).route("/api/people/names", post(names))
}

/// The tenant of a request, and the person with the session's credential for it.
fn scope(person: Person, query: &TenantQuery) -> Result<(Person, String), ApiError> {
    let person = if query.tenant.as_deref() == Some(SYSTEM_TENANT) { person.spanning_tenants()? } else { person };
    person.tenant_for(query.tenant.as_deref()).map(|tenant| (person, tenant))
}

async fn list(
    person: Person,
    Extension(histories): Extension<Arc<Histories>>,
    Query(query): Query<TenantQuery>,
) -> ApiResult<Value> {
    let (person, tenant) = scope(person, &query)?;
    person.require(&READERS)?;
    let (client, until) = (&person.client, deadline());
    let request = v1::ListRequest { tenant: tenant.clone(), ..Default::default() };
    let knows_people = lookup::knows_people(client).await?;
    let people = if knows_people {
        client.all_people(request.clone(), || until).await?
    } else {
        client.all_principals(request.clone(), || until).await?.into_iter().map(rows::of_principal).collect()
    };
    let active = v1::ListRequest { status: "active".to_owned(), ..request };
    let credentials = client.all_credentials(active, || until).await?;
    let mut sources = Sources { people, credentials, ..Sources::default() };
    if tenant != SYSTEM_TENANT {
        sources.keys = SignerList::read(client, &tenant, until).await?.keys;
        sources.bundles = budgets::active_sources(&person, &histories, &tenant).await?;
    }
    let has_bundles = tenant == SYSTEM_TENANT || sources.bundles.is_some();
    let rows = tokio::task::spawn_blocking(move || sources.into_rows()).await;
    let rows = rows.map_err(|error| ApiError::internal(format!("cannot list the people: {error}")))?;
    Ok(Json(json!({"people": rows, "knows_people": knows_people, "has_bundles": has_bundles})))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Switch {
    subject: String,
    disabled: bool,
}

async fn switch(person: Person, Query(query): Query<TenantQuery>, Json(asked): Json<Switch>) -> ApiResult<Value> {
    let (person, tenant) = scope(person, &query)?;
    let roles = if tenant == SYSTEM_TENANT { &[Role::Operator][..] } else { &ADMINISTRATORS };
    let (client, subject) = (person.acting_as(roles)?.client, asked.subject);
    let recorded = if asked.disabled {
        disable(&client, tenant, subject).await?
    } else {
        client
            .enable_principal(v1::EnablePrincipalRequest { tenant, subject, ..Default::default() }, deadline())
            .await?
    };
    Ok(Json(json!({"seq": recorded.first_seq})))
}

/// The ledger disables only registered subjects, and most people just have a credential or a sign-in.
async fn disable(client: &Client, tenant: String, subject: String) -> Result<v1::CommandResponse, ClientError> {
    let request =
        v1::DisablePrincipalRequest { tenant: tenant.clone(), subject: subject.clone(), ..Default::default() };
    match client.disable_principal(request.clone(), deadline()).await {
        Err(ClientError::Refused { code, .. }) if code == "PRINCIPAL_UNKNOWN" => {
            let registration = v1::RegisterPrincipalRequest { tenant, subject, ..Default::default() };
            client.register_principal(registration, deadline()).await?;
            client.disable_principal(request, deadline()).await
        }
        result => result,
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Subjects {
    subjects: BTreeSet<String>,
}

/// The display names of some subjects, as far as the ledger gives them to the person.
async fn names(person: Person, Query(query): Query<TenantQuery>, Json(wanted): Json<Subjects>) -> ApiResult<Value> {
    let tenant = person.tenant_for(query.tenant.as_deref())?;
    if wanted.subjects.len() > NAMES_MAX {
        return Err(ApiError::bad_request(format!("ask for the names of at most {NAMES_MAX} subjects at a time")));
    }
    let mut names = BTreeMap::new();
    let reads_names = matches!(person.role, Role::Approver | Role::TenantAdmin | Role::Auditor);
    if reads_names && lookup::knows_people(&person.client).await? {
        let (client, tenant) = (&person.client, tenant.as_str());
        let read = |subject: String| async move {
            let name = lookup::person(client, tenant, &subject).await?.map(|known| known.display_name);
            Ok::<_, ApiError>((subject, name.unwrap_or_default()))
        };
        names = stream::iter(wanted.subjects).map(read).buffer_unordered(READS_MAX).try_collect().await?;
        names.retain(|_, name: &mut String| !name.is_empty());
    }
    Ok(Json(json!({"names": names})))
}
