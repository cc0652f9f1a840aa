//! Counts the requests that are refused to a known credential, for the ledger's record. An unknown token is not counted, so strangers cannot
//! make the ledger grow.

use std::sync::Arc;

use assent_kernel::terms::audit::AccessRefusal;
use assent_proto::describe::SERVICES;
use axum::extract::{Request, State};
use axum::http::header::AUTHORIZATION;
use axum::middleware::Next;
use axum::response::Response;
use tonic::metadata::{MetadataMap, MetadataValue};
use tonic::{Code, Status};

use super::errors::{self, CallError};
use super::{Api, auth};

/// Marks the leader's refusal of a forwarded request, which the leader has counted. It does not leave this node.
const FORWARDED_KEY: &str = "assent-forwarded";

/// The status of a failed request.
pub(super) fn status_of(error: CallError) -> Status {
    let is_forwarded = matches!(error, CallError::Leader(_));
    let mut status = Status::from(error);
    if is_forwarded && reason(status.code()).is_some() {
        status.metadata_mut().insert(FORWARDED_KEY, MetadataValue::from_static("1"));
    }
    status
}

const fn reason(code: Code) -> Option<AccessRefusal> {
    match code {
        Code::PermissionDenied => Some(AccessRefusal::PermissionDenied),
        Code::Unauthenticated => Some(AccessRefusal::Unauthenticated),
        _ => None,
    }
}

/// Serves a request of either protocol, and counts it if it is refused as a whole.
pub(super) async fn serve(State(api): State<Arc<Api>>, request: Request, next: Next) -> Response {
    let (uri, authorization) = (request.uri().clone(), request.headers().get(AUTHORIZATION).cloned());
    let mut response = errors::undecoded(next.run(request).await).await;
    let headers = response.headers_mut();
    if let Some(code) = headers.get("grpc-status").map(|code| Code::from_bytes(code.as_bytes()))
        && headers.remove(FORWARDED_KEY).is_none()
    {
        api.count_refused(authorization.as_ref().and_then(|value| value.to_str().ok()), uri.path(), code);
    }
    response
}

/// The `authorization` of a request.
pub(super) fn authorization(metadata: &MetadataMap) -> Option<&str> {
    metadata.get(auth::AUTHORIZATION_KEY)?.to_str().ok()
}

impl Api {
    /// Counts a request that failed inside a batch, list or stream.
    pub(super) fn count_refused_part(&self, authorization: Option<&str>, path: &str, status: &Status) {
        if !status.metadata().contains_key(FORWARDED_KEY) {
            self.count_refused(authorization, path, status.code());
        }
    }

    fn count_refused(&self, authorization: Option<&str>, path: &str, code: Code) {
        let Some((reason, token)) = reason(code).zip(authorization.and_then(|text| text.strip_prefix(auth::SCHEME)))
        else {
            return;
        };
        // Only the protocol's own names, because the path is the caller's text.
        let mut methods = SERVICES.iter().flat_map(|service| service.methods);
        if let Some(method) = methods.find(|method| method.path.trim_start_matches('/') == path.trim_start_matches('/'))
            && let Some(credential) = self.node.store().view().credential(&auth::token_hash(token))
        {
            self.node.count_refused_request(auth::holder(&credential), method, reason);
        }
    }
}
