//! Errors of the JSON API: `{"error": {"code", "message"}}` with a fitting status.

use std::borrow::Cow;

use assent_sdk::ClientError;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde_json::json;

/// A failed request. The message says what to do.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{message}")]
pub struct ApiError {
    /// The HTTP status.
    pub status: StatusCode,
    /// A stable name in snake case.
    pub code: Cow<'static, str>,
    /// The explanation for people.
    pub message: String,
}

impl ApiError {
    /// An error with any status and code.
    pub fn new(status: StatusCode, code: impl Into<Cow<'static, str>>, message: impl Into<String>) -> ApiError {
        ApiError { status, code: code.into(), message: message.into() }
    }

    /// 400: the request is malformed.
    pub fn bad_request(message: impl Into<String>) -> ApiError {
        ApiError::new(StatusCode::BAD_REQUEST, "bad_request", message)
    }

    /// 401: the request has no open session.
    pub fn signed_out() -> ApiError {
        let message =
            "you are not signed in: the session ended or expired, or the credential was revoked; sign in again";
        ApiError::new(StatusCode::UNAUTHORIZED, "signed_out", message)
    }

    /// 403: the person's credential does not permit the request.
    pub fn forbidden(message: impl Into<String>) -> ApiError {
        ApiError::new(StatusCode::FORBIDDEN, "forbidden", message)
    }

    /// 404: the object does not exist.
    pub fn not_found(message: impl Into<String>) -> ApiError {
        ApiError::new(StatusCode::NOT_FOUND, "not_found", message)
    }

    /// 409: the ledger's state does not permit the request.
    pub fn conflict(message: impl Into<String>) -> ApiError {
        ApiError::new(StatusCode::CONFLICT, "conflict", message)
    }

    /// 503: the request may succeed later.
    pub fn unavailable(message: impl Into<String>) -> ApiError {
        ApiError::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", message)
    }

    /// 503: the stored sessions are inaccessible. The cause is only logged, because it may name a path.
    pub(crate) fn session_storage(error: std::io::Error) -> ApiError {
        tracing::error!(%error, "cannot use the directory of sessions");
        ApiError::unavailable(
            "the console cannot use its stored sessions; try again, and tell its operator if this lasts",
        )
    }

    /// 500: a fault of the console.
    pub fn internal(message: impl Into<String>) -> ApiError {
        ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, "internal", message)
    }
}

impl From<ClientError> for ApiError {
    fn from(error: ClientError) -> ApiError {
        match error {
            ClientError::Refused { code, message } => match code.as_str() {
                "UNAUTHENTICATED" | "CREDENTIAL_NOT_VALID" => ApiError::signed_out(),
                "FORBIDDEN" | "ROLE_NOT_PERMITTED" | "OTHER_TENANT" => ApiError::forbidden(message),
                "MALFORMED" | "TOO_LARGE" => ApiError::bad_request(message),
                "CERTIFICATE" => ApiError::unavailable(format!("the console cannot connect to the ledger: {message}")),
                "QUOTA_EXCEEDED" => ApiError::new(StatusCode::TOO_MANY_REQUESTS, "quota_exceeded", message),
                "UNIMPLEMENTED" => ApiError::unavailable(message),
                _ if code == "NOT_FOUND" || code.ends_with("_UNKNOWN") => ApiError::not_found(message),
                _ => ApiError::new(StatusCode::CONFLICT, code.to_ascii_lowercase(), message),
            },
            ClientError::NotAccepted { code, message, .. } if code == "QUOTA_EXCEEDED" => {
                ApiError::new(StatusCode::TOO_MANY_REQUESTS, "quota_exceeded", message)
            }
            ClientError::NotAccepted { message, .. } | ClientError::Unavailable { message, .. } => {
                ApiError::unavailable(format!("the ledger is unavailable: {message}; nothing was changed, try again"))
            }
            ClientError::OutcomeUnknown { message, .. } => {
                let message =
                    format!("the ledger did not confirm this: {message}; reload to see whether it was recorded");
                ApiError::new(StatusCode::GATEWAY_TIMEOUT, "outcome_unknown", message)
            }
            ClientError::Untrusted(_) | ClientError::Protocol(_) => {
                ApiError::new(StatusCode::BAD_GATEWAY, "unverified", error.to_string())
            }
            ClientError::Config(_) | ClientError::Randomness(_) => ApiError::internal(error.to_string()),
        }
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        if self.status == StatusCode::INTERNAL_SERVER_ERROR {
            tracing::error!(error = ?self.message, "a request failed");
        }
        (self.status, axum::Json(json!({"error": {"code": self.code, "message": self.message}}))).into_response()
    }
}
