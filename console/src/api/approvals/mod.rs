//! The inbox of calls that wait for approval, one request in full, votes, and past requests.

mod detail;
mod gist;
mod history;
mod inbox;
mod past;
mod policy;
mod request;
mod vote;

use assent_calls::TextSearch;
use axum::Router;
use axum::routing::{get, post};

pub use self::detail::VOTERS;
use super::error::ApiError;
use crate::app::App;

pub fn routes() -> Router<App> {
    Router::new()
        .route("/api/approvals", get(inbox::list).post(inbox::search))
        .route("/api/approvals/history", post(past::list))
        .route("/api/approvals/{id}", get(detail::show))
        .route("/api/approvals/{id}/vote", post(vote::cast))
}

/// The search for a text that a person typed; `None` if it is blank.
fn text_search(text: &str) -> Result<Option<TextSearch>, ApiError> {
    let search = (!text.trim().is_empty()).then(|| TextSearch::new(&[text]));
    search.transpose().map_err(|error| ApiError::bad_request(error.to_string()))
}
