//! Routes of the Policy page. Sources and arguments are read with the person's own credential.

mod activate;
mod active;
mod budgets;
mod draft;
pub(super) mod history;
mod state;

use std::sync::Arc;

use axum::routing::{get, post};
use axum::{Extension, Router};

use crate::app::App;
use history::Histories;
use state::PolicyState;

/// The routes under `/api/policy`. Those that take a draft are POST because of its size; only `activate` changes anything.
pub fn routes(histories: Arc<Histories>) -> Router<App> {
    Router::new()
        .route("/api/policy", get(active::overview))
        .route("/api/policy/changes/{change}", get(active::change))
        .route("/api/policy/budgets", post(budgets::list))
        .route("/api/policy/check", post(draft::check))
        .route("/api/policy/explain", post(draft::explain))
        .route("/api/policy/preview", post(draft::preview))
        .route("/api/policy/suggest", post(draft::suggest))
        .route("/api/policy/activate", post(activate::activate))
        .layer(Extension(Arc::new(PolicyState::new(histories))))
}
