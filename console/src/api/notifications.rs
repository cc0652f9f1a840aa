//! Routes that show the state of the notification endpoints and send test messages.

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::{get, post};
use serde_json::{Value, json};

use super::error::ApiError;
use super::extract::{ApiResult, Json, Path, Query, TenantQuery};
use crate::app::App;
use crate::notify::TestError;
use crate::session::{Person, Role};

pub(super) fn routes() -> Router<App> {
    Router::new().route("/api/notifications", get(list)).route("/api/notifications/{name}/test", post(test))
}

/// The person in one of these roles. A person who spans tenants gets every endpoint, whichever tenant the page shows.
fn acting_as(person: &Person, roles: &[Role], query: &TenantQuery) -> Result<Person, ApiError> {
    let person = person.acting_as(roles)?;
    if person.tenant.is_some() {
        person.tenant_for(query.tenant.as_deref())?;
    }
    Ok(person)
}

async fn list(State(app): State<App>, person: Person, Query(query): Query<TenantQuery>) -> ApiResult<Value> {
    let person = acting_as(&person, &[Role::Operator, Role::TenantAdmin, Role::Auditor], &query)?;
    let Some(notifier) = &app.followers().notifier else { return Ok(Json(json!({"endpoints": []}))) };
    let endpoints = notifier.status(person.tenant.as_deref()).await;
    let endpoints = endpoints.map_err(|error| ApiError::internal(format!("cannot read the outbox: {error}")))?;
    Ok(Json(json!({"endpoints": endpoints})))
}

async fn test(
    State(app): State<App>,
    person: Person,
    Path(name): Path<String>,
    Query(query): Query<TenantQuery>,
) -> ApiResult<Value> {
    let person = acting_as(&person, &[Role::Operator, Role::TenantAdmin], &query)?;
    let result = match &app.followers().notifier {
        Some(notifier) => {
            notifier.test(&name, person.tenant.as_deref(), person.subject.as_ref().unwrap_or(&person.name)).await
        }
        None => Err(TestError::Unknown),
    };
    match result {
        Ok(()) => Ok(Json(json!({"delivered": true, "error": null}))),
        Err(TestError::Failed(error)) => Ok(Json(json!({"delivered": false, "error": error}))),
        Err(TestError::Unknown) => {
            Err(ApiError::not_found("no endpoint has this name; the operator lists them with --notify"))
        }
        Err(TestError::Shared) => {
            Err(ApiError::forbidden("this endpoint also serves other tenants; ask the operator to test it"))
        }
        Err(TestError::TooSoon) => Err(ApiError::new(
            StatusCode::TOO_MANY_REQUESTS,
            "too_soon",
            "a test was just sent; try again in a few seconds",
        )),
    }
}
