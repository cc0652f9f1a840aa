//! Envoy's external authorization: each request that a proxy lets pass is a recorded call of the tool `http.request`.

mod proxied;

use std::sync::Arc;

use assent_sdk::guard::Rejection;
use assent_telemetry::{TRACEPARENT, TraceContext};
use tonic::{Request, Response, Status};

use crate::answer::{CallResult, retry_after_seconds};
use crate::callers::Caller;
use crate::gateway::Gateway;
use crate::mcp::headers::decoded;
use crate::request::END_USER;
use crate::traced;
use crate::workloads::AuthenticationError;
use proxied::{Leniency, ProxiedRequest};

#[allow(missing_docs, clippy::all, clippy::pedantic, clippy::restriction, reason = "generated code")]
mod v3 {
    include!("../generated/envoy.service.auth.v3.rs");
}

pub use v3::authorization_server::AuthorizationServer;
use v3::check_response::{
    DeniedHttpResponse, HeaderValue, HeaderValueOption, HttpStatus, OkHttpResponse, Status as Verdict,
};
use v3::{CheckRequest, CheckResponse};

const TOOL: &str = "http.request";
const PERMISSION_DENIED: i32 = 7;

/// Answers a proxy.
pub struct Authorizer(pub Arc<Gateway>);

#[tonic::async_trait]
impl v3::authorization_server::Authorization for Authorizer {
    async fn check(&self, request: Request<CheckRequest>) -> Result<Response<CheckResponse>, Status> {
        let (gateway, attributes) = (&self.0, request.into_inner().attributes.unwrap_or_default());
        let http = attributes.request.and_then(|request| request.http).unwrap_or_default();
        let mut headers: Vec<(String, String)> = http.headers.into_iter().collect();
        for header in http.header_map.unwrap_or_default().headers {
            let raw = String::from_utf8_lossy(&header.raw_value).into_owned();
            headers.push((header.key, if raw.is_empty() { header.value } else { raw }));
        }
        let body = if http.raw_body.is_empty() { http.body.into_bytes() } else { http.raw_body };
        let proxied =
            ProxiedRequest { method: http.method, host: http.host, target: http.path, headers, size: http.size, body };
        // The caller is the certificate that the proxy has seen, or the holder of a token. The ledger can verify only a token.
        let peer = Some(attributes.source.unwrap_or_default().principal).filter(|peer| !peer.is_empty());
        let verifies = gateway.config.workload_identity;
        let caller = match peer.filter(|_| !verifies) {
            Some(subject) => Ok(Caller { subject, ledger: gateway.ledger.clone() }),
            None => gateway.callers.of(&gateway.ledger, proxied.header("authorization").as_deref()).await,
        };
        let leniency =
            Leniency { paths: gateway.config.lenient_paths, missing_body: gateway.config.envoy_without_body };
        let caller = caller.map(|caller| caller.for_end_user(end_user(&proxied)?));
        let decided = match (caller, proxied.arguments(leniency)) {
            (Err(error), _) => Err(unauthenticated(&error)),
            (Ok(Err(cause)), _) | (_, Err(cause)) => Err(Rejection::Denied(format!("Nothing was decided: {cause}."))),
            (Ok(Ok(caller)), Ok(arguments)) => {
                let parent = proxied.header(TRACEPARENT).and_then(|parent| TraceContext::parse(&parent));
                traced::serve(&gateway.tracer, parent, gateway.authorize(caller, TOOL.to_owned(), arguments)).await
            }
        };
        // With the token, the upstream service could act as the caller.
        let ok_response = verifies.then(|| OkHttpResponse { headers_to_remove: vec!["authorization".to_owned()] });
        let allowed = |()| CheckResponse { status: Some(Verdict::default()), denied_response: None, ok_response };
        Ok(Response::new(decided.map_or_else(denied, allowed)))
    }
}

fn end_user(proxied: &ProxiedRequest) -> Result<Option<String>, String> {
    // Invalid bytes were replaced, which could make two names equal.
    let read = |text: String| decoded(&text.parse().ok().filter(|_| !text.contains('\u{fffd}'))?);
    let unreadable = || format!("the header {END_USER} must be UTF-8, or =?base64?…?=");
    proxied.header(END_USER).map(|text| read(text).ok_or_else(unreadable)).transpose()
}

fn unauthenticated(error: &AuthenticationError) -> Rejection {
    match error {
        AuthenticationError::Unknown => Rejection::Denied("The caller is unknown.".to_owned()),
        AuthenticationError::Unavailable(_) | AuthenticationError::Overloaded => {
            Rejection::Undecided(format!("Nothing was decided: {error}."))
        }
        _ => Rejection::Denied(format!("The caller is unknown: {error}.")),
    }
}

fn denied(rejection: Rejection) -> CheckResponse {
    let (message, answer) = (rejection.to_string(), CallResult::Rejected(rejection));
    let header = HeaderValue { key: "content-type".to_owned(), value: "application/json".to_owned() };
    let retry_after = retry_after_seconds(answer.status().0, &message)
        .map(|seconds| HeaderValue { key: "retry-after".to_owned(), value: seconds.to_string() });
    let response = DeniedHttpResponse {
        status: Some(HttpStatus { code: i32::from(answer.status().0.as_u16()) }),
        headers: std::iter::once(header)
            .chain(retry_after)
            .map(|header| HeaderValueOption { header: Some(header) })
            .collect(),
        body: answer.to_json(),
    };
    CheckResponse {
        status: Some(Verdict { code: PERMISSION_DENIED, message }),
        denied_response: Some(response),
        ok_response: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_rejection_lets_a_request_pass() {
        for rejection in [Rejection::Denied, Rejection::Undecided, Rejection::Refused] {
            let response = denied(rejection(String::new()));
            assert_ne!(response.status.unwrap().code, 0);
            assert!(response.denied_response.unwrap().status.unwrap().code >= 400);
        }
    }
}
