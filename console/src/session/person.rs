//! The signed-in person of a request.

use std::sync::Arc;

use assent_sdk::Client;
use axum::extract::FromRequestParts;
use axum::http::StatusCode;
use axum::http::request::Parts;

use super::credential::{Credential, Role};
use super::store::Session;
use super::{KEY_HEADER, cookie};
use crate::api::error::ApiError;
use crate::app::App;
use crate::limits::{COOKIES_MAX, RECHECK_INTERVAL};
use crate::site::WebOrigin;

/// A signed-in person, whose credential the ledger has confirmed within the last seconds.
#[derive(Clone)]
pub struct Person {
    /// A client with the person's own credential.
    pub client: Client,
    /// The credential's role.
    pub role: Role,
    /// The credential's tenant; `None` if it spans all tenants.
    pub tenant: Option<String>,
    /// The credential's subject; `None` for a shared credential.
    pub subject: Option<String>,
    /// The credential's name.
    pub name: String,
    pub(crate) session: Arc<Session>,
}

/// A signed-in person whose credential may be unconfirmed because the ledger has no quorum. For routes that return only what a node gives to
/// that credential itself.
pub struct UnconfirmedPerson(pub Person);

impl Person {
    /// The person of a session, with its first credential.
    pub(crate) fn of(session: &Arc<Session>) -> Result<Person, ApiError> {
        Person::with(session, session.credentials.first().ok_or_else(ApiError::signed_out)?)
    }

    fn with(session: &Arc<Session>, credential: &Credential) -> Result<Person, ApiError> {
        let (role, name) = (credential.role, credential.name.clone());
        let (tenant, subject) = (credential.tenant.clone(), credential.subject.clone());
        Ok(Person { client: session.client(credential)?, role, tenant, subject, name, session: session.clone() })
    }

    /// The tenant that a request is about: the person's own, or the named one for a person who spans tenants.
    pub fn tenant_for(&self, named: Option<&str>) -> Result<String, ApiError> {
        match (self.tenant.as_deref(), named.filter(|name| !name.is_empty())) {
            (Some(own), Some(named)) if own != named => Err(ApiError::forbidden(format!(
                "you are signed in to tenant {own}; sign in with a credential of the other tenant"
            ))),
            (Some(tenant), _) | (None, Some(tenant)) => Ok(tenant.to_owned()),
            (None, None) => Err(ApiError::new(StatusCode::BAD_REQUEST, "tenant_required", "choose a tenant")),
        }
    }

    /// Fails unless the person's role is one of these.
    pub fn require(&self, roles: &[Role]) -> Result<(), ApiError> {
        if roles.contains(&self.role) { Ok(()) } else { Err(self.lacks(roles)) }
    }

    /// The same person with the session's credential for the first of these roles that it has. A laptop's session has several credentials.
    pub fn acting_as(&self, roles: &[Role]) -> Result<Person, ApiError> {
        let find = |role: &Role| self.session.credentials.iter().find(|credential| credential.role == *role);
        Person::with(&self.session, roles.iter().find_map(find).ok_or_else(|| self.lacks(roles))?)
    }

    /// The same person with the session's ledger-wide credential.
    pub fn spanning_tenants(&self) -> Result<Person, ApiError> {
        let credential = self.session.credentials.iter().find(|credential| credential.tenant.is_none());
        let lacks =
            || ApiError::forbidden("this concerns all tenants; sign in as an operator or an auditor of the ledger");
        Person::with(&self.session, credential.ok_or_else(lacks)?)
    }

    /// Whether one of the session's credentials has one of these roles.
    pub fn has_role(&self, roles: &[Role]) -> bool {
        self.session.credentials.iter().any(|credential| roles.contains(&credential.role))
    }

    fn lacks(&self, roles: &[Role]) -> ApiError {
        let (own, wanted) = (self.role.noun(), roles.iter().map(|role| role.noun()).collect::<Vec<_>>().join(" or "));
        ApiError::forbidden(format!("you are signed in as {own}; sign in as {wanted} to do this"))
    }

    /// Waits until the session ends: by sign-out, expiry, revocation or shutdown.
    pub async fn ended(&self) {
        let watch = async {
            while self.session.is_open() {
                tokio::time::sleep(RECHECK_INTERVAL).await;
                // An outage does not end the session.
                let _ = self.session.confirm().await;
            }
        };
        self.session.stopping.run_until_cancelled(self.session.ended.run_until_cancelled(watch)).await;
    }
}

/// The session of a request, if it has an open one.
async fn session_of(parts: &Parts, app: &App) -> Result<Option<Arc<Session>>, ApiError> {
    for (cookie, key) in secrets(parts, app) {
        if let Some(session) = app.sessions().find(cookie, key).await? {
            return Ok(Some(session));
        }
    }
    Ok(None)
}

/// Ends the request's session, even one that an outage keeps from being restored.
pub(crate) async fn end_session_of(parts: &Parts, app: &App) -> Result<(), ApiError> {
    for (cookie, key) in secrets(parts, app) {
        app.sessions().end(cookie, key).await?;
    }
    Ok(())
}

/// Each session cookie of a request, with its key.
fn secrets<'a>(parts: &'a Parts, app: &'a App) -> Vec<(&'a str, &'a str)> {
    let in_header = parts.headers.get(KEY_HEADER).and_then(|value| value.to_str().ok());
    // Event streams and downloads cannot set a header.
    let in_query = || parts.uri.query()?.split('&').find_map(|pair| pair.strip_prefix("key="));
    let key = in_header.or_else(|| in_query().filter(|_| parts.method.is_safe()));
    let (Some(key), Some(origin)) = (key, parts.extensions.get::<WebOrigin>()) else { return Vec::new() };
    cookie::values(origin, app.site().base(), &parts.headers).take(COOKIES_MAX).map(|cookie| (cookie, key)).collect()
}

impl FromRequestParts<App> for Person {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Person, ApiError> {
        let session = session_of(parts, app).await?.ok_or_else(ApiError::signed_out)?;
        session.confirm().await?;
        Person::of(&session)
    }
}

impl FromRequestParts<App> for UnconfirmedPerson {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<UnconfirmedPerson, ApiError> {
        let session = session_of(parts, app).await?.ok_or_else(ApiError::signed_out)?;
        session.confirm_leniently().await?;
        Person::of(&session).map(UnconfirmedPerson)
    }
}
