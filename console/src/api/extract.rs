//! Extractors whose failures are API errors.

use axum::body::Bytes;
use axum::extract::{FromRequest, FromRequestParts, Request};
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::error::ApiError;
use crate::limits::RECEIVE_TIMEOUT;

/// The result of a route that answers with JSON.
pub type ApiResult<T> = Result<Json<T>, ApiError>;

/// A JSON body, of a request or a response.
#[derive(Debug)]
pub struct Json<T>(pub T);

/// The parameters of the query string.
#[derive(Debug)]
pub struct Query<T>(pub T);

/// The percent-decoded parameters of the path.
#[derive(Debug)]
pub struct Path<T>(pub T);

/// The query of a route that takes only `?tenant=`.
#[derive(Debug, Deserialize)]
pub struct TenantQuery {
    /// The tenant, for a person who spans tenants.
    pub tenant: Option<String>,
}

impl<T: Serialize> IntoResponse for Json<T> {
    fn into_response(self) -> Response {
        axum::Json(self.0).into_response()
    }
}

impl<S: Send + Sync, T: DeserializeOwned> FromRequest<S> for Json<T> {
    type Rejection = ApiError;

    async fn from_request(request: Request, state: &S) -> Result<Self, ApiError> {
        let body = tokio::time::timeout(RECEIVE_TIMEOUT, Bytes::from_request(request, state)).await;
        let body =
            body.map_err(|_| ApiError::new(StatusCode::REQUEST_TIMEOUT, "timeout", "the body did not arrive"))?;
        let body = body.map_err(|rejection| match rejection.status() {
            status @ StatusCode::PAYLOAD_TOO_LARGE => ApiError::new(status, "too_large", "the request is too large"),
            _ => ApiError::bad_request(rejection.body_text()),
        })?;
        serde_json::from_slice(&body).map(Json).map_err(|e| ApiError::bad_request(format!("the body is invalid: {e}")))
    }
}

impl<S: Sync, T: DeserializeOwned> FromRequestParts<S> for Query<T> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        let query = serde_urlencoded::from_str(parts.uri.query().unwrap_or_default());
        query.map(Query).map_err(|error| ApiError::bad_request(format!("a query parameter is invalid: {error}")))
    }
}

impl<S: Send + Sync, T: DeserializeOwned + Send> FromRequestParts<S> for Path<T> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, ApiError> {
        let path = axum::extract::Path::from_request_parts(parts, state).await;
        path.map(|path| Path(path.0)).map_err(|rejection| ApiError::bad_request(rejection.body_text()))
    }
}
