//! A run's present state, its release from quarantine or restriction, and its evidence. The index serves its timeline.

use std::collections::BTreeMap;
use std::sync::Arc;

use assent_export::{EvidenceRequest, Selector, Subject};
use assent_sdk::v1;
use axum::response::Response;
use axum::routing::{get, post};
use axum::{Extension, Router};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::error::ApiError;
use super::exports::{Export, PROGRAM, download, file_name};
use super::extract::{ApiResult, Json, Path, Query, TenantQuery};
use super::policy::history::Histories;
use super::{budgets, kill_switches, lookup};
use crate::app::{App, deadline};
use crate::session::{Person, Role};

pub fn routes() -> Router<App> {
    Router::new()
        .route("/api/runs/{id}", get(show))
        .route("/api/runs/{id}/release", post(release))
        .route("/api/runs/{id}/unrestrict", post(unrestrict))
        .route("/api/runs/{id}/evidence", get(evidence))
}

/// A run's id in a path. Pages send `.` and `..` with a leading `~`, because browsers resolve those segments.
#[derive(Deserialize)]
#[serde(from = "String")]
struct RunId(String);

impl From<String> for RunId {
    fn from(segment: String) -> RunId {
        RunId(segment.strip_prefix('~').unwrap_or(&segment).to_owned())
    }
}

/// A run's state for a page.
#[derive(Serialize)]
pub struct Run {
    run_id: String,
    tenant: String,
    subject: String,
    mode: String,
    implicit: bool,
    opened: String,
    counters: BTreeMap<String, u32>,
    taint: Vec<Value>,
    open_intents: u32,
}

impl Run {
    pub fn new(tenant: String, info: v1::RunInfo) -> Run {
        let v1::RunInfo { run_id, subject, mode, implicit, opened, counters, taint, open_intents, .. } = info;
        let counters = counters.into_iter().map(|counter| (counter.name, counter.value)).collect();
        let label =
            |label: v1::TaintCount| json!({"source": label.source, "origin": label.origin, "count": label.count});
        let taint = taint.into_iter().map(label).collect();
        Run { run_id, tenant, subject, mode, implicit, opened, counters, taint, open_intents }
    }
}

#[derive(Serialize)]
struct RunDetail {
    #[serde(flatten)]
    run: Run,
    budgets: Vec<Value>,
    /// The switches of the run's tenant and agent, and the engaged ones of tools.
    kill_switches: Vec<Value>,
}

#[derive(Deserialize)]
struct Release {
    tenant: Option<String>,
    #[serde(default)]
    reason: String,
}

async fn show(
    person: Person,
    Extension(histories): Extension<Arc<Histories>>,
    Path(RunId(id)): Path<RunId>,
    Query(query): Query<TenantQuery>,
) -> ApiResult<RunDetail> {
    let tenant = person.tenant_for(query.tenant.as_deref())?;
    let (run, switches) = tokio::try_join!(
        lookup::run(&person.client, &tenant, &id),
        kill_switches::all(&person.client, tenant.clone())
    )?;
    let run = run.ok_or_else(|| ApiError::not_found(format!("tenant {tenant} has no such run, or it was closed")))?;
    let applies = |switch: &&v1::KillSwitchInfo| match switch.target.as_str() {
        "agent" => switch.name == run.subject,
        "tool" => switch.engaged,
        _ => true,
    };
    let kill_switches = switches.iter().filter(applies).map(kill_switches::describe).collect();
    let budgets = budgets::limits(&person, &histories, &tenant, &run.subject).await?;
    Ok(Json(RunDetail { run: Run::new(tenant, run), budgets, kill_switches }))
}

async fn release(
    person: Person,
    Path(RunId(run_id)): Path<RunId>,
    Query(query): Query<TenantQuery>,
    Json(body): Json<Release>,
) -> ApiResult<Value> {
    let tenant = person.tenant_for(body.tenant.or(query.tenant).as_deref())?;
    let justification = body.reason.into_bytes().into();
    let request = v1::ReleaseQuarantineRequest { tenant, run_id, justification, ..Default::default() };
    let actor = person.acting_as(&[Role::TenantAdmin, Role::Approver])?;
    Ok(Json(json!({"seq": actor.client.release_quarantine(request, deadline()).await?.first_seq})))
}

async fn unrestrict(
    person: Person,
    Path(RunId(run_id)): Path<RunId>,
    Query(query): Query<TenantQuery>,
    Json(body): Json<Release>,
) -> ApiResult<Value> {
    let actor = person.acting_as(&[Role::TenantAdmin])?;
    let tenant = actor.tenant_for(body.tenant.or(query.tenant).as_deref())?;
    // The same command would end a quarantine that began after the page was shown.
    if lookup::run(&actor.client, &tenant, &run_id).await?.is_none_or(|run| run.mode != "restricted") {
        return Err(ApiError::conflict("the run is not restricted; check its mode"));
    }
    let (mode, justification) = (v1::RunMode::Normal.into(), body.reason.into_bytes().into());
    let request = v1::SetRunModeRequest { tenant, run_id, mode, justification, ..Default::default() };
    Ok(Json(json!({"seq": actor.client.set_run_mode(request, deadline()).await?.first_seq})))
}

async fn evidence(
    person: Person,
    Path(RunId(id)): Path<RunId>,
    Query(query): Query<TenantQuery>,
) -> Result<Response, ApiError> {
    let tenant = person.tenant_for(query.tenant.as_deref())?;
    let export = Export::new(&person)?;
    let name = format!("evidence-{}", file_name(&id));
    let request = EvidenceRequest {
        selector: Selector { tenant: tenant.clone(), subject: Subject::Run(id), since: None, until: None },
        unredacted: false,
        with_policy: false,
        reason: export.reason.clone(),
        program: PROGRAM.to_owned(),
    };
    let build = async {
        let built = assent_export::evidence(&export.source, request, &export.key).await?;
        Ok((built.files, built.warnings))
    };
    download(&person, &tenant, name, build).await
}
