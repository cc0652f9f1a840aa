//! The JSON API of the pages. Reads are GET and change nothing; actions are POST. Every route has a row in `tests/it/access.rs`.

mod activity;
mod approvals;
mod budgets;
mod cluster;
pub(crate) mod demo;
mod entries;
pub mod error;
mod events;
mod evidence;
mod exports;
mod extract;
mod kill_switches;
mod login;
mod lookup;
mod notifications;
mod passkeys;
mod payloads;
mod people;
mod policy;
mod runs;
mod search;
pub(crate) mod session;
mod signers;
pub(crate) mod streams;
mod usage;

use std::sync::Arc;

use axum::extract::DefaultBodyLimit;
use axum::{Extension, Router};

use self::policy::history::Histories;
use crate::app::App;
use crate::limits::BODY_BYTES_MAX;

/// All routes under `/api/`, except those of the demo.
pub fn routes(app: &App) -> Router<App> {
    let histories = Arc::new(Histories::new(app.clone()));
    Router::new()
        .merge(session::routes())
        .merge(login::routes())
        .merge(approvals::routes())
        .merge(signers::routes())
        .merge(activity::routes())
        .merge(entries::routes())
        .merge(events::routes())
        .merge(notifications::routes())
        .merge(payloads::routes())
        .merge(runs::routes().layer(Extension(histories.clone())))
        .merge(people::routes().layer(Extension(histories.clone())))
        .merge(kill_switches::routes())
        .merge(usage::routes())
        .merge(cluster::routes())
        .merge(policy::routes(histories))
        .merge(evidence::routes())
        .merge(exports::routes())
        .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
}
