//! The actions of the Demo page. Each returns its result as JSON.

use std::path::Path;

use assent_sdk::{Client, v1};
use assent_testkit::cluster::Cluster;
use assent_testkit::error::{HarnessError, Result};
use assent_testkit::fleet::token_file;
use assent_testkit::verify::verify;
use assent_testkit::{forge, process};
use clap::ValueEnum;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::{AGENTS, ENVIRONMENT, TENANT, agent};
use crate::drive::verdict_name;

/// The agent that a visitor plays.
const SUBJECT: &str = "spiffe://dunmore/agent/claims-travel";
/// Attempts at copying the archive, in which an upload may rename a file at that moment.
const COPY_ATTEMPTS: usize = 3;

/// An action of a visitor.
#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum Action {
    /// Send a small payout
    Allowed,
    /// Send a payout that needs approval; repeat it to get the result
    Waiting,
    /// Send a payout above the ceiling
    Blocked,
    /// Verify a copy of the archive, change one byte in it, and verify it again
    Forge,
    /// Kill the leader, and wait for the next decision
    Kill,
    /// Start the stopped nodes, and wait until all have the same root
    Restart,
}

/// Performs an action on a running cluster.
pub async fn run(mut cluster: Cluster, action: Action) -> Result<Value> {
    match action {
        Action::Allowed => payout(&cluster, 4_200).await,
        Action::Waiting => payout(&cluster, 180_000).await,
        Action::Blocked => payout(&cluster, 9_000_000).await,
        Action::Forge => forge(&mut cluster).await,
        Action::Kill => kill(&mut cluster).await,
        Action::Restart => restart(cluster).await,
    }
}

async fn payout(cluster: &Cluster, cents: u64) -> Result<Value> {
    let arguments = json!({
        "claim_id": "C-1001", "iban": "DE02100100109307118603", "amount_minor": cents, "currency": "EUR", "reference": "Lost luggage",
    });
    call(cluster, "payouts.send", &arguments).await
}

/// One call in a new run, by a client that verifies the receipt.
async fn call(cluster: &Cluster, tool: &str, arguments: &Value) -> Result<Value> {
    let client = cluster.client_as(&token_file(cluster, AGENTS), Some(TENANT))?.with_trust(cluster.trust()?);
    let request = v1::EvaluateRequest {
        environment: ENVIRONMENT.to_owned(),
        run_id: format!("visitor-{}", Client::request_id()?.rsplit('-').next().unwrap_or_default()),
        subject: SUBJECT.to_owned(),
        tool: tool.to_owned(),
        inputs: arguments.to_string().into_bytes().into(),
        ..Default::default()
    };
    let response = agent::perform(&client, request).await?;
    Ok(json!({
        "tenant": TENANT, "run_id": response.run_id, "seq": response.seq, "verdict": verdict_name(response.verdict()),
        "codes": response.codes.iter().map(|code| &code.name).collect::<Vec<_>>(), "detail": response.detail,
        "approval": response.terms.as_ref().map(|terms| &terms.approval_id).filter(|id| !id.is_empty()),
    }))
}

async fn forge(cluster: &mut Cluster) -> Result<Value> {
    let size = cluster.leader_info().await?.size;
    // It fails if a seal is in progress or nothing is new; the next periodic seal then does the same.
    let _ = cluster.client()?.seal_now(v1::SealNowRequest::default(), agent::deadline()).await;
    let anchored = cluster.wait_anchored(size.saturating_sub(1)).await?;
    let scratch = tempfile::Builder::new().prefix("copy-").tempdir_in(cluster.dir());
    let scratch = scratch.map_err(|e| HarnessError::at(cluster.dir(), e))?;
    copy_archive(&cluster.worm_dir(), scratch.path(), anchored)?;
    let before = verdict(cluster, scratch.path()).await?;
    let forgery = forge::change_one_record(scratch.path())?;
    let after = verdict(cluster, scratch.path()).await?;
    Ok(
        json!({"seq": forgery.seq, "tool": forgery.before, "forged_tool": forgery.after, "before": before, "after": after}),
    )
}

/// Copies the spans up to a size. Later ones may be half uploaded.
fn copy_archive(archive: &Path, copy: &Path, size: u64) -> Result<()> {
    (1..COPY_ATTEMPTS).fold(forge::copy(archive, copy), |result, _| result.or_else(|_| forge::copy(archive, copy)))?;
    while forge::spans(copy)?.last().is_some_and(|(span, _)| span.start.0 >= size) {
        forge::cut_tail(copy)?;
    }
    Ok(())
}

async fn verdict(cluster: &Cluster, copy: &Path) -> Result<Value> {
    let report = verify(cluster.commands(), &[&copy.to_string_lossy(), "--root-key", "keys/root.pub"]).await?;
    let detail = report.findings.first().filter(|_| report.exit_code != 0).map(|finding| &finding.detail);
    Ok(json!({"verdict": report.verdict, "headline": report.headline, "detail": detail, "exit_code": report.exit_code}))
}

async fn kill(cluster: &mut Cluster) -> Result<Value> {
    if cluster.running().len() < cluster.nodes().len() {
        return Err(HarnessError::new(
            "a node is already down, and losing another would stop the ledger; restart it first",
        ));
    }
    let leader = cluster.leader().await?;
    let pid = cluster.pid(leader)?.ok_or_else(|| HarnessError::new("the leader has just exited; try again"))?;
    let start = Instant::now();
    process::signal(pid, "KILL")?;
    let decision = call(cluster, "claims.get", &json!({"claim_id": "C-1001"})).await?;
    let (seconds, next) = (start.elapsed().as_secs_f64(), cluster.leader().await?);
    let (killed, next) = (&cluster.node(leader)?.name, &cluster.node(next)?.name);
    Ok(json!({"killed": killed, "pid": pid, "leader": next, "seconds": seconds, "seq": decision.get("seq")}))
}

async fn restart(mut cluster: Cluster) -> Result<Value> {
    cluster.start_all()?;
    let converged = cluster.wait_converged(1).await;
    let names: Vec<String> = cluster.nodes().iter().map(|node| node.name.clone()).collect();
    cluster.detach();
    let node = |(index, info): (usize, v1::ClusterInfoResponse)| json!({"name": names.get(index), "size": info.size, "root": hex::encode(&info.root)});
    Ok(json!({"nodes": converged?.into_iter().map(node).collect::<Vec<_>>()}))
}
