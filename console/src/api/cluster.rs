//! The cluster's nodes, and the checks of `assent doctor`.

use assent_sdk::v1::{ClusterInfoResponse, Finding, MemberInfo};
use assent_sdk::{Client, ClientError, Deadline};
use axum::Router;
use axum::routing::get;
use serde_json::{Value, json};
use tokio::sync::Mutex;

use super::error::ApiError;
use super::extract::{ApiResult, Json};
use crate::app::App;
use crate::limits::{EXAMINE_TIMEOUT, NODE_TIMEOUT};
use crate::session::{Role, UnconfirmedPerson};

/// One examination at a time, because each measures the nodes' disks.
static EXAMINATION: Mutex<()> = Mutex::const_new(());

pub fn routes() -> Router<App> {
    Router::new().route("/api/cluster", get(show)).route("/api/cluster/checks", get(checks))
}

async fn show(UnconfirmedPerson(person): UnconfirmedPerson) -> ApiResult<Value> {
    overview(&person.spanning_tenants()?.client).await.map(Json)
}

async fn checks(UnconfirmedPerson(person): UnconfirmedPerson) -> ApiResult<Value> {
    let client = person.acting_as(&[Role::Operator])?.client;
    let _alone = EXAMINATION.lock().await;
    let info = first_view(&client).await?;
    let mut rows = assent_diagnosis::examine_members(&client, &info, EXAMINE_TIMEOUT).await?;
    let keys = assent_diagnosis::examine_keys(&client, &info).await.unwrap_or_else(|error| {
        Some(Finding { subject: "node keys".to_owned(), found: format!("not checked: {error}"), good: false })
    });
    rows.extend(keys.map(|finding| (String::new(), finding)));
    let row = |(node, finding): (String, Finding)| json!({"node": node, "subject": finding.subject, "good": finding.good, "found": finding.found});
    Ok(Json(json!({"checks": rows.into_iter().map(row).collect::<Vec<_>>(), "time": assent_time::now().to_string()})))
}

async fn first_view(client: &Client) -> Result<ClusterInfoResponse, ApiError> {
    client.cluster_info(Deadline::after(EXAMINE_TIMEOUT)).await.map_err(|error| match error {
        ClientError::Unavailable { message, .. } => ApiError::unavailable(format!(
            "no node responds: {message}; check that the nodes are running, and that the console can reach them"
        )),
        error => error.into(),
    })
}

/// The cluster as its members see it now.
pub async fn overview(client: &Client) -> Result<Value, ApiError> {
    let first = first_view(client).await?;
    let views = assent_diagnosis::member_views(client, &first, NODE_TIMEOUT).await;
    let reached = || views.iter().flatten();
    let term = reached().map(|view| view.term).max();
    // A follower keeps naming a dead leader until the next election, so only the leader's own claim counts.
    let leader = reached().find(|view| view.leader_id == view.node_id && Some(view.term) == term);
    let newest = leader.or_else(|| reached().max_by_key(|view| view.size)).unwrap_or(&first);
    let mut nodes: Vec<_> = first.members.iter().zip(&views).collect();
    nodes.sort_by_key(|(member, _)| &member.name);
    let nodes: Vec<_> = nodes.into_iter().map(|(member, view)| node(member, view, newest, leader.is_some())).collect();
    Ok(json!({
        "origin": first.origin, "term": term, "kernel_version": newest.kernel_version, "nodes": nodes,
        "size": newest.size, "cosigned": newest.last_cosigned_size, "anchored": newest.last_anchored_size,
        "held": Some(&newest.held_reason).filter(|reason| !reason.is_empty()),
    }))
}

fn node(
    member: &MemberInfo,
    view: &Result<ClusterInfoResponse, ClientError>,
    newest: &ClusterInfoResponse,
    newest_leads: bool,
) -> Value {
    let state = match view {
        Err(_) => "unreachable",
        Ok(view) if view.fenced => "fenced",
        Ok(_) if newest_leads && member.node_id == newest.node_id => "leader",
        Ok(_) if member.voter => "follower",
        Ok(_) => "learner",
    };
    let view = view.as_ref().ok();
    json!({
        "id": member.node_id, "name": member.name, "address": member.client_address, "voter": member.voter, "state": state,
        "size": view.map(|view| view.size), "root": view.map(|view| hex::encode(&view.root)),
        "lag": view.map(|view| newest.size.saturating_sub(view.size)),
        "fence_reason": view.filter(|view| view.fenced).map(|view| &view.fence_reason),
    })
}
