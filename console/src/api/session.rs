//! Signing in and out, and what the signed-in person may do.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use assent_sdk::{ClientError, Deadline, v1};
use axum::Router;
use axum::extract::{ConnectInfo, DefaultBodyLimit, State};
use axum::http::StatusCode;
use axum::http::header::SET_COOKIE;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use serde::Deserialize;
use serde_json::{Value, json};

use super::error::ApiError;
use super::extract::Json;
use crate::app::App;
use crate::limits::{LIST_PAGE, RECHECK_TIMEOUT, SIGN_IN_BYTES_MAX, TENANTS_MAX};
use crate::session::renewal::Renewal;
use crate::session::{Credential, Person, Role, Token, UnconfirmedPerson, cookie, end_session_of};
use crate::site::WebOrigin;

pub fn routes() -> Router<App> {
    Router::new()
        .route("/api/about", get(about))
        .route("/api/session", get(show).post(sign_in).delete(sign_out))
        .layer(DefaultBodyLimit::max(SIGN_IN_BYTES_MAX))
}

#[derive(Deserialize)]
struct SignIn {
    token: Option<String>,
    code: Option<String>,
}

async fn about(State(app): State<App>) -> Json<Value> {
    let demo = app.config().demo.is_some();
    Json(match app.oidc() {
        Some(_) => json!({"demo": demo, "login_tenants": app.config().oidc.tenants}),
        None => json!({"demo": demo}),
    })
}

async fn show(State(app): State<App>, UnconfirmedPerson(person): UnconfirmedPerson) -> Json<Value> {
    Json(describe(&app, &person, None).await)
}

async fn sign_in(State(app): State<App>, parts: Parts, Json(body): Json<SignIn>) -> Result<Response, ApiError> {
    let (sessions, address) = (app.sessions(), charge(&app, &parts)?);
    let rejected = |code, message: &str| ApiError::new(StatusCode::UNAUTHORIZED, code, message);
    let spent =
        || rejected("bad_link", "this link was already used or has expired; run `assent console` for a new one");
    let tokens = match (&body.token, &body.code) {
        (Some(token), None) => vec![Token::parse(token).ok_or_else(|| {
            rejected("bad_token", "a token has 64 hexadecimal characters; paste the content of your token file")
        })?],
        (None, Some(code)) => sessions.links.tokens(code).ok_or_else(spent)?,
        _ => return Err(ApiError::bad_request("send either a token or the code of a link")),
    };
    let credentials = sessions.identify(tokens).await.map_err(|error| match error {
        ClientError::Refused { code, message } if code == "UNAUTHENTICATED" => rejected("bad_token", &message),
        error => error.into(),
    })?;
    // Only now, so that an outage of the ledger does not use up the link.
    if body.code.is_some_and(|code| !sessions.links.spend(&code)) {
        return Err(spent());
    }
    sessions.throttle.refund(address);
    begin(&app, &parts, credentials).await
}

/// Counts an attempt to sign in, and returns the visitor's address.
pub(super) fn charge(app: &App, parts: &Parts) -> Result<IpAddr, ApiError> {
    let address = client_address(app, parts)?;
    if !app.sessions().throttle.charge(address) {
        let message = "too many failed sign-ins from this address; wait a few seconds";
        return Err(ApiError::new(StatusCode::TOO_MANY_REQUESTS, "rate_limited", message));
    }
    Ok(address)
}

/// Begins a session in place of the request's own, and responds with its cookie and key.
pub async fn begin(app: &App, parts: &Parts, credentials: Vec<Credential>) -> Result<Response, ApiError> {
    let (cookie, description) = open(app, parts, credentials, None).await?;
    Ok(([(SET_COOKIE, cookie)], Json(description)).into_response())
}

/// The cookie and the description of a new session in place of the request's own.
pub(super) async fn open(
    app: &App,
    parts: &Parts,
    credentials: Vec<Credential>,
    renewal: Option<Renewal>,
) -> Result<(String, Value), ApiError> {
    end_session_of(parts, app).await?;
    let grant = app.sessions().begin(credentials, renewal).await?;
    let person = Person::of(&grant.session)?;
    tracing::info!(credential = ?person.name, tenant = person.tenant.as_deref().unwrap_or("-"), "signed in");
    let cookie = cookie::set(web_origin(parts)?, app.site().base(), &grant.cookie, app.config().session_lifetime);
    Ok((cookie, describe(app, &person, Some(&grant.key)).await))
}

async fn sign_out(State(app): State<App>, parts: Parts) -> Result<Response, ApiError> {
    end_session_of(&parts, &app).await?;
    Ok(([(SET_COOKIE, cookie::set(web_origin(&parts)?, app.site().base(), "", Duration::ZERO))], Json(json!({})))
        .into_response())
}

pub(super) fn web_origin(parts: &Parts) -> Result<&WebOrigin, ApiError> {
    parts.extensions.get().ok_or_else(|| ApiError::internal("the request has not passed the host check"))
}

/// The visitor's address. Behind a proxy it is the last one of `X-Forwarded-For`, which the proxy itself appended.
fn client_address(app: &App, parts: &Parts) -> Result<IpAddr, ApiError> {
    let header = parts.headers.get_all("x-forwarded-for").iter().next_back().filter(|_| app.site().is_behind_proxy());
    let forwarded = header.and_then(|value| value.to_str().ok()?.rsplit(',').next()?.trim().parse().ok());
    let peer = parts.extensions.get::<ConnectInfo<SocketAddr>>().map(|peer| peer.0.ip());
    forwarded.or(peer).ok_or_else(|| ApiError::internal("the connection has no address"))
}

async fn describe(app: &App, person: &Person, key: Option<&str>) -> Value {
    let roles: Vec<Role> = person.session.credentials.iter().map(|credential| credential.role).collect();
    json!({
        "name": person.name, "subject": person.subject, "role": person.role, "roles": roles,
        "tenant": person.tenant, "tenants": tenants(person).await,
        "origin": app.pinned().map(|(origin, _)| origin.to_string()),
        "root_key": app.pinned().map(|(_, key)| key.to_string()),
        "demo": app.config().demo.is_some(), "index": app.config().monitor_token_file.is_some(),
        "expires": person.session.expires.to_string(), "can": abilities(person), "key": key,
    })
}

/// What the pages offer. The routes and the ledger enforce the same on their own.
fn abilities(person: &Person) -> Value {
    use Role::{Approver, Auditor, Monitor, Operator, TenantAdmin};
    let reads_payloads = matches!(person.role, TenantAdmin | Auditor);
    json!({
        "approvals": true, "activity": true, "runs": true, "evidence": true, "policy": true,
        "cluster": person.spanning_tenants().is_ok(), "checks": person.has_role(&[Operator]),
        "vote": person.acting_as(&[Approver, TenantAdmin]).is_ok_and(|voter| voter.subject.is_some()),
        "release": person.has_role(&[TenantAdmin, Approver]),
        "kill_switch": person.has_role(&[TenantAdmin, Operator]),
        "activate": person.has_role(&[TenantAdmin, Operator]),
        "events": super::entries::READERS.contains(&person.role),
        "usage": matches!(person.role, TenantAdmin | Auditor | Monitor | Operator),
        "people": super::people::READERS.contains(&person.role), "disable": person.has_role(&[TenantAdmin, Operator]),
        "payloads": reads_payloads, "export": reads_payloads,
    })
}

/// The tenants that a person can choose. The list is empty or short during an outage, which must not prevent signing in.
async fn tenants(person: &Person) -> Vec<String> {
    if let Some(tenant) = &person.tenant {
        return vec![tenant.clone()];
    }
    let (mut names, deadline) = (Vec::new(), Deadline::after(RECHECK_TIMEOUT));
    let mut request = v1::ListRequest { limit: LIST_PAGE, ..Default::default() };
    while let Ok(page) = person.client.tenants(request.clone(), deadline).await {
        names.extend(page.tenants.into_iter().map(|info| info.tenant).filter(|name| name != "-"));
        request.after = page.next_after;
        if request.after.is_empty() || names.len() >= TENANTS_MAX {
            break;
        }
    }
    names
}
