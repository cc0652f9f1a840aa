//! Streams that stay open without a request in progress. They end when their caller loses access.

use std::sync::Arc;

use assent_mcp::ClientMessage;
use axum::body::Body;
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::Response;
use futures::StreamExt;

use crate::gateway::Gateway;
use crate::request::authorization;
use crate::workloads::RECHECK_AFTER;

/// Whether a request opens such a stream.
pub fn is_open_ended(method: &Method, message: Option<&ClientMessage>) -> bool {
    method == Method::GET || message.is_some_and(|message| message.method == "subscriptions/listen")
}

/// The response with a body that ends once the request's token is refused. An outage of the ledger does not end it.
pub fn while_authenticated(gateway: Arc<Gateway>, headers: &HeaderMap, response: Response) -> Response {
    let header = authorization(headers).map(str::to_owned);
    let refused = async move {
        loop {
            tokio::time::sleep(RECHECK_AFTER).await;
            let caller = gateway.callers.of(&gateway.ledger, header.as_deref()).await;
            if caller.is_err_and(|error| [StatusCode::UNAUTHORIZED, StatusCode::FORBIDDEN].contains(&error.status())) {
                return;
            }
        }
    };
    response.map(|body| Body::from_stream(body.into_data_stream().take_until(refused)))
}
