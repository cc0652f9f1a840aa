//! The routes of the Demo page, which exist only with `--demo`. The program that `make up` names performs the actions.

use std::collections::BTreeMap;
use std::path::{Path as FilePath, PathBuf};
use std::process::Stdio;
use std::sync::Arc;

use axum::extract::{DefaultBodyLimit, State};
use axum::http::request::Parts;
use axum::response::Response;
use axum::routing::{get, post};
use axum::{Extension, Router};
use serde::Deserialize;
use serde_json::Value;
use tokio::process::Command;
use tokio::sync::Mutex;

use super::error::ApiError;
use super::extract::{ApiResult, Json, Path};
use super::{cluster, session};
use crate::app::App;
use crate::error::StartError;
use crate::launch::read_token;
use crate::limits::SIGN_IN_BYTES_MAX;
use crate::session::UnconfirmedPerson;

const CALLS: [&str; 3] = ["allowed", "waiting", "blocked"];
/// The actions that need the cluster to themselves.
const EXPERIMENTS: [&str; 3] = ["forge", "kill", "restart"];

/// The file `demo.json`.
#[derive(Deserialize)]
struct Demo {
    /// The program and its arguments; the action's name follows them.
    command: Vec<String>,
    /// The token files of each role that a visitor can try.
    roles: BTreeMap<String, Vec<PathBuf>>,
    #[serde(skip)]
    experiment: Arc<Mutex<()>>,
}

#[derive(Deserialize)]
struct Choice {
    role: String,
}

/// The routes of the demo in a directory.
pub fn routes(directory: &FilePath) -> Result<Router<App>, StartError> {
    let file = directory.join("demo.json");
    let demo: Demo =
        serde_json::from_slice(&assent_sdk::settings::read(&file)?).map_err(|e| StartError::at(&file, e))?;
    Ok(Router::new()
        .route("/api/demo/session", post(sign_in))
        .route("/api/demo/cluster", get(nodes))
        .route("/api/demo/actions/{name}", post(act))
        .layer((Extension(Arc::new(demo)), DefaultBodyLimit::max(SIGN_IN_BYTES_MAX))))
}

async fn sign_in(
    State(app): State<App>,
    Extension(demo): Extension<Arc<Demo>>,
    parts: Parts,
    Json(choice): Json<Choice>,
) -> Result<Response, ApiError> {
    let files = demo.roles.get(&choice.role).ok_or_else(|| ApiError::not_found("the demo has no such role"))?;
    let tokens: Result<Vec<_>, _> = files.iter().map(|file| read_token(file)).collect();
    let credentials = app.sessions().identify(tokens.map_err(|error| ApiError::internal(error.0))?).await?;
    session::begin(&app, &parts, credentials).await
}

async fn nodes(UnconfirmedPerson(person): UnconfirmedPerson) -> ApiResult<Value> {
    cluster::overview(&person.client).await.map(Json)
}

async fn act(
    State(app): State<App>,
    Extension(demo): Extension<Arc<Demo>>,
    _: UnconfirmedPerson,
    Path(name): Path<String>,
) -> ApiResult<Value> {
    let busy = |_| ApiError::conflict("another experiment is running; wait until it has finished");
    let lock = match name.as_str() {
        name if CALLS.contains(&name) => None,
        name if EXPERIMENTS.contains(&name) => Some(demo.experiment.clone().try_lock_owned().map_err(busy)?),
        _ => return Err(ApiError::not_found("the demo has no such action")),
    };
    let (program, arguments) =
        demo.command.split_first().ok_or_else(|| ApiError::internal("demo.json names no program"))?;
    let mut command = Command::new(program);
    command.args(arguments).arg(name).stdin(Stdio::null()).kill_on_drop(true);
    // In a task, so that an experiment ends properly even if the visitor leaves the page.
    let task = tokio::spawn(async move {
        let _lock = lock;
        app.stopping().run_until_cancelled(command.output()).await
    });
    let output = task.await.ok().flatten().ok_or_else(|| ApiError::unavailable("the demo is stopping"))?;
    let output = output.map_err(|error| ApiError::internal(format!("cannot run {program}: {error}; run `make up`")))?;
    let failure = String::from_utf8_lossy(&output.stderr);
    let failure = |_| ApiError::conflict(failure.trim().trim_start_matches("assent-fleet-demo: "));
    serde_json::from_slice(&output.stdout).map(Json).map_err(failure)
}
