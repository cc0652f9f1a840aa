//! Signing in with an OpenID Connect provider. The provider redirects to the static sign-in page, which posts the response with the handle that
//! its tab has kept. No route accepts a cross-site request, and the browser never sees the provider's tokens.

use assent_login::{Attempt, Login, LoginError, Provider, Registration, Secret};
use assent_sdk::ClientError;
use axum::Router;
use axum::extract::{DefaultBodyLimit, State};
use axum::http::StatusCode;
use axum::http::header::SET_COOKIE;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use serde::Deserialize;
use serde_json::{Value, json};

use super::error::ApiError;
use super::extract::Json;
use super::session::{charge, open, web_origin};
use crate::app::App;
use crate::limits::LOGIN_BYTES_MAX;
use crate::session::Token;
use crate::session::renewal::Renewal;

pub fn routes() -> Router<App> {
    Router::new()
        .route("/api/login", post(start))
        .route("/api/login/finish", post(finish))
        .layer(DefaultBodyLimit::max(LOGIN_BYTES_MAX))
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Callback {
    handle: String,
    query: String,
    tenant: String,
    role: String,
}

impl From<LoginError> for ApiError {
    fn from(error: LoginError) -> ApiError {
        // Not 401, which would end the page's current session.
        let refused = |message: &str| ApiError::new(StatusCode::FORBIDDEN, "login_refused", message);
        match error {
            LoginError::Ledger(ClientError::Refused { message, .. }) => refused(&message),
            LoginError::Ledger(error) => error.into(),
            LoginError::Settings(error) => {
                tracing::error!(error, "cannot use the identity provider's settings");
                ApiError::unavailable("the console cannot use its settings for single sign-on; tell its operator")
            }
            LoginError::Unavailable(_) => ApiError::unavailable(error.to_string()),
            LoginError::Refused(_) | LoginError::Invalid(_) => refused(&error.to_string()),
        }
    }
}

fn oidc(app: &App) -> Result<&(Registration, Secret), ApiError> {
    app.oidc().ok_or_else(|| ApiError::conflict("this console has no identity provider; sign in with a token"))
}

fn attempt<'a>(app: &'a App, parts: &Parts, handle: &str) -> Result<(&'a Registration, Attempt), ApiError> {
    let (registration, key) = oidc(app)?;
    Ok((
        registration,
        Attempt::new(key, handle, format!("{}{}/sign-in", web_origin(parts)?.as_str(), app.site().base())),
    ))
}

/// The provider's address and the tab's handle. The handle ends with the number of refused attempts, so that any replica can continue.
fn departure(app: &App, parts: &Parts, provider: &Provider<'_>, refusals: u8) -> Result<Json<Value>, ApiError> {
    let handle = format!("{}.{refusals}", Secret::random()?.expose());
    let url = provider.authorization_url(&attempt(app, parts, &handle)?.1)?;
    Ok(Json(json!({"url": url, "handle": handle})))
}

async fn start(State(app): State<App>, parts: Parts) -> Result<Json<Value>, ApiError> {
    let (registration, _) = oidc(&app)?;
    charge(&app, &parts)?;
    departure(&app, &parts, &Provider::discover(registration).await?, 0)
}

async fn finish(State(app): State<App>, parts: Parts, Json(body): Json<Callback>) -> Result<Response, ApiError> {
    let (registration, attempt) = attempt(&app, &parts, &body.handle)?;
    let (sessions, address) = (app.sessions(), charge(&app, &parts)?);
    attempt.check_state(&body.query)?;
    if !app.config().oidc.tenants.contains(&body.tenant) {
        return Err(ApiError::forbidden("this console offers no single sign-on for that tenant"));
    }
    let refusals: u8 = body.handle.rsplit_once('.').and_then(|(_, count)| count.parse().ok()).unwrap_or_default();
    let mut provider = Provider::discover(registration).await?.after_refusals(refusals);
    let tokens = match provider.redeem(&attempt, &body.query).await {
        Ok(tokens) => tokens,
        Err(error) => {
            let Some(refusals) = provider.fall_back(&error) else { return Err(error.into()) };
            tracing::info!(%error, "trying other scopes; --oidc-scope saves this step");
            return Ok(departure(&app, &parts, &provider, refusals)?.into_response());
        }
    };
    let login = Login::begin(&sessions.ledger(), tokens, &body.tenant, &body.role).await?;
    let credentials = sessions.identify(Vec::from_iter(Token::parse(login.credential.token.expose()))).await?;
    // The start and each refused attempt were charged too.
    (0..refusals.saturating_add(2)).for_each(|_| sessions.throttle.refund(address));
    let (roles, lacks_verified_email) = (login.credential.roles.clone(), login.credential.lacks_verified_email);
    let (cookie, description) =
        open(&app, &parts, credentials, Some(Renewal::new(login, registration, body.tenant))).await?;
    let result = json!({"key": description.get("key"), "roles": roles, "lacks_verified_email": lacks_verified_email});
    Ok(([(SET_COOKIE, cookie)], Json(result)).into_response())
}
