//! A run's present state, its release from quarantine or restriction, and its evidence. The index serves its timeline.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use assent_export::{EvidenceRequest, ExportError, Files, Selector, Source, Subject};
use assent_ledger::keys::SecretKey;
use assent_sdk::v1;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Extension, Router};
use flate2::Compression;
use flate2::write::GzEncoder;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::sync::Semaphore;
use zeroize::Zeroizing;

use super::error::ApiError;
use super::extract::{ApiResult, Json, Path, Query, TenantQuery};
use super::policy::history::Histories;
use super::{budgets, kill_switches, lookup};
use crate::app::{App, deadline};
use crate::limits::{EXPORTS_MAX, LEDGER_TIMEOUT};
use crate::session::{Person, Role};

/// Characters of a run's id in the name of its download.
const FILE_NAME_CHARS: usize = 48;
static EXPORTS: Semaphore = Semaphore::const_new(EXPORTS_MAX);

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
    person.require(&[Role::TenantAdmin, Role::Auditor])?;
    let _slot = EXPORTS.acquire().await;
    let safe = |c: char| if c.is_ascii_alphanumeric() { c } else { '-' };
    let name = format!("evidence-{}", id.chars().take(FILE_NAME_CHARS).map(safe).collect::<String>());
    let request = EvidenceRequest {
        selector: Selector { tenant, subject: Subject::Run(id), since: None, until: None },
        unredacted: false,
        with_policy: false,
        reason: format!("Exported from the console by {}", person.subject.as_ref().unwrap_or(&person.name)),
        program: format!("assent-console {}", env!("CARGO_PKG_VERSION")),
    };
    // The signature only binds the files together; verification rests on the ledger's root key.
    let mut seed = Zeroizing::new([0; 32]);
    getrandom::fill(&mut *seed).map_err(|error| ApiError::internal(error.to_string()))?;
    let source = Source { client: person.client.clone(), payload_reader: person.client, timeout: LEDGER_TIMEOUT };
    let built = assent_export::evidence(&source, request, &SecretKey::from_seed(&seed)).await;
    let files = built.map_err(export_error)?.files;
    let disposition = format!("attachment; filename=\"{name}.tar.gz\"");
    let archive = tokio::task::spawn_blocking(move || pack(&name, &files)).await.unwrap_or_else(|e| Err(e.into()));
    let archive = archive.map_err(|error| ApiError::internal(format!("cannot pack the evidence: {error}")))?;
    Ok(([(CONTENT_TYPE, "application/gzip"), (CONTENT_DISPOSITION, &disposition)], archive).into_response())
}

fn export_error(error: ExportError) -> ApiError {
    match error {
        ExportError::Client(error) => error.into(),
        ExportError::Request(message) => ApiError::bad_request(message),
        error => ApiError::conflict(error.to_string()),
    }
}

fn pack(directory: &str, files: &Files) -> io::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
    for (path, content) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        header.set_mode(0o600);
        header.set_mtime(assent_time::now().unix_seconds());
        archive.append_data(&mut header, format!("{directory}/{path}"), content.as_slice())?;
    }
    archive.into_inner()?.finish()
}
