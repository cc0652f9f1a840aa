//! The inbox of calls that wait for approval, one request in full, and votes.

mod detail;
mod history;
mod inbox;
mod policy;
mod request;
mod vote;

use axum::Router;
use axum::routing::{get, post};

pub use self::detail::VOTERS;
use crate::app::App;

pub fn routes() -> Router<App> {
    Router::new()
        .route("/api/approvals", get(inbox::list))
        .route("/api/approvals/{id}", get(detail::show))
        .route("/api/approvals/{id}/vote", post(vote::cast))
}
