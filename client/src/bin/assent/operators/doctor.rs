//! `assent doctor`: every node looks at its machine and its surroundings, and says what to do.

use assent_sdk::v1;
use assent_storage::Location;
use clap::Args;
use serde_json::json;

use crate::connection::context::Context;
use crate::operators::anchor::lock_probe;
use crate::terminal::output::{CliError, table, warn};

/// Where the bucket is tried.
#[derive(Debug, Args)]
#[command(
    after_help = "If the environment or a profile has AWS credentials that may delete objects, the command tests the bucket's Object Lock \
on dedicated test objects and records the result."
)]
pub struct DoctorArgs {
    /// URL of the nodes' bucket from this machine; also permits using the machine's IAM role [default: the one that the nodes use]
    #[arg(long, value_name = "URL")]
    storage: Option<Location>,
}

pub async fn run(context: &Context, args: DoctorArgs) -> Result<(), CliError> {
    let client = context.client()?;
    let first = client.cluster_info(context.deadline()).await?;
    // First, so that the nodes tell the new result.
    let tried = lock_probe::run(context, &client, first.size > 0, args.storage).await?;
    let mut rows = assent_diagnosis::examine_members(&client, &first, context.deadline().remaining()).await?;
    rows.extend(rows_of("-", tried));
    match assent_diagnosis::examine_keys(&client, &first).await {
        Ok(finding) => rows.extend(rows_of("-", Vec::from_iter(finding))),
        Err(error) => warn(&format!("warning: the keys of former members were not checked: {error}")),
    }
    let bad = rows.iter().filter(|(_, finding)| !finding.good).count();
    let value: Vec<_> = rows
        .iter()
        .map(|(node, finding)| {
            json!({"node": node, "subject": finding.subject, "good": finding.good, "found": finding.found})
        })
        .collect();
    context.out().emit(&json!(value), || {
        let row = |(node, finding): &(String, v1::Finding)| {
            let mark = if finding.good { "ok" } else { "!!" };
            vec![mark.to_owned(), node.clone(), finding.subject.clone(), finding.found.clone()]
        };
        table(&["", "NODE", "CHECK", "RESULT"], &rows.iter().map(row).collect::<Vec<_>>())
    })?;
    match bad {
        0 => Ok(()),
        1 => Err(CliError::Failed("1 check needs attention".to_owned())),
        _ => Err(CliError::Failed(format!("{bad} checks need attention"))),
    }
}

fn rows_of(node: &str, findings: Vec<v1::Finding>) -> impl Iterator<Item = (String, v1::Finding)> {
    let node = node.to_owned();
    findings.into_iter().map(move |finding| (node.clone(), finding))
}
