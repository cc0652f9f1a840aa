//! `assent local`: starts the local node and reports its state.

mod report;

use clap::Args;

use crate::connection::context::Context;
use crate::connection::local_node::{LocalNode, TENANT};
use crate::getting_started::mcp;
use crate::terminal::output::{CliError, fields, warn};
use report::Report;

/// Arguments of `assent local`.
#[derive(Debug, Args)]
pub struct LocalArgs {
    /// Give this environment an observe-only policy if it has none
    #[arg(long, value_name = "ENVIRONMENT")]
    environment: Option<String>,
    /// With --json: include modes, hidden tools, restrictions and pending approvals
    #[arg(long)]
    report: bool,
}

/// Starts the local node if necessary, and prints how to connect to it.
pub async fn run(context: Context, args: LocalArgs) -> Result<(), CliError> {
    let (out, node) = (context.out(), LocalNode::of_user()?);
    node.client().await?;
    if let Some(environment) = args.environment {
        mcp::host::proxy(context, Some(node.clone())).prepare(mcp::checked(environment, "--environment")?).await;
    }
    let [config, token] = [node.client_config(), node.path("agent.token")].map(|path| path.display().to_string());
    let report = match (args.report, out.is_json()) {
        (true, _) => Some(Report::of(&node).await?),
        // The SDKs start the node this way, and do not wait for a report.
        (false, true) => None,
        (false, false) => Report::of(&node).await.inspect_err(|e| warn(&format!("no report: {e}"))).ok(),
    };
    let mut value = serde_json::json!({"config": config, "token_file": token, "tenant": TENANT});
    if let Some((members, report)) = value.as_object_mut().zip(report.as_ref()) {
        members.insert("report".to_owned(), serde_json::json!(report));
    }
    let reach = fields(&[("config", config), ("agent's token", token), ("tenant", TENANT.to_owned())]);
    out.emit(&value, || format!("{reach}\n{}", report.as_ref().map(Report::text).unwrap_or_default()))
}
