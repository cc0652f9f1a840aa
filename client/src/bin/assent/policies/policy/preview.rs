//! `assent policy activate --preview`: the recorded calls that a policy would have decided differently.

use std::path::Path;

use assent_authoring::Reader;
use assent_authoring::preview::{Group, Preview, PreviewRequest, preview};
use assent_bundles::offer::sources;
use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use clap::Args;
use serde_json::json;

use super::authoring::compiled;
use crate::connection::context::Context;
use crate::policies::activation::Summary;
use crate::policies::bundle::ActivateArgs;
use crate::terminal::clock;
use crate::terminal::output::{CliError, plain, table};

/// The period of a preview, unless `--since` is given.
const SINCE_DEFAULT: &str = "7d";

/// The flags of a preview.
#[derive(Debug, Args)]
pub struct PreviewArgs {
    /// Activate nothing; list the recorded calls that the policy would have decided differently. Role: tenant admin or auditor
    #[arg(long)]
    preview: bool,
    /// With --preview: use the calls at or after this time [default: 7d]
    #[arg(long, value_name = "TIME", requires = "preview", value_parser = clock::time)]
    since: Option<Time>,
    /// With --preview: use the calls before this time [default: now]
    #[arg(long, value_name = "TIME", requires = "preview", value_parser = clock::time)]
    until: Option<Time>,
}

impl PreviewArgs {
    /// Whether `--preview` was given.
    pub const fn is_requested(&self) -> bool {
        self.preview
    }
}

/// Prints the preview of a file, a directory or an uploaded policy.
pub async fn run(context: &Context, args: ActivateArgs, period: PreviewArgs) -> Result<(), CliError> {
    let ActivateArgs { source, tenant, environment } = args;
    let reader = Reader { client: context.reader(&tenant)?, timeout: context.deadline().remaining() };
    let tenant = match context.tenant(tenant) {
        Ok(tenant) => tenant,
        Err(error) => {
            Some(reader.client.whoami(context.deadline()).await?.tenant).filter(|own| own != "-").ok_or(error)?
        }
    };
    let source = match source.parse::<Hash>() {
        Ok(hash) => sources(&reader.client.reader(&tenant, context.deadline()), [hash].into())
            .await?
            .remove(&hash)
            .ok_or_else(|| {
                CliError::Failed(format!(
                    "bundle {hash} was not uploaded to {tenant}, was erased, or this credential may not read it"
                ))
            })?,
        Err(_) => compiled(Path::new(&source))?.0,
    };
    let environment = match environment.is_empty() {
        true => Summary::of(&source).filter(|_| context.is_local()).map(|summary| summary.name),
        false => Some(environment),
    };
    let environment =
        environment.ok_or_else(|| CliError::Usage("--environment is required, except on the local node".to_owned()))?;
    let since =
        period.since.map_or_else(|| clock::time(SINCE_DEFAULT), Ok).map_err(|e| CliError::Usage(e.to_string()))?;
    let place = format!("{environment} of {tenant}");
    let request =
        PreviewRequest { tenant, environment, since, until: period.until.unwrap_or_else(assent_time::now), source };
    let result = preview(&reader, request).await?;
    context.out().emit(&json!(result), || text(&result, &place))
}

fn text(preview: &Preview, place: &str) -> String {
    let Preview { calls, changed, not_judged, since, until, .. } = preview;
    let mut text = format!("Preview in {} from {since} to {until}. Nothing was activated.\n", plain(place));
    text += &match (calls, not_judged) {
        (0, _) => "The period has no calls. Check --environment, or use an earlier --since.\n".to_owned(),
        (_, 0) => format!("Calls with a different result: {changed} of {calls}.\n"),
        _ => format!("Calls with a different result: {changed} of {calls}. Not judged: {not_judged}.\n"),
    };
    for group in &preview.groups {
        text += &format!("\n{}", group_text(group));
    }
    if !preview.caveats.is_empty() {
        text.push('\n');
    }
    text.extend(preview.caveats.iter().map(|caveat| format!("{}\n", caveat.text)));
    text
}

/// A heading, the cause, and a table of examples.
fn group_text(group: &Group) -> String {
    let observed = if group.enforced { "" } else { "; only recorded, in observe mode" };
    let mut text = format!("{} {} (was {}{observed})\n", group.calls, group.kind.label(), group.was);
    text.extend(group.rules.iter().map(|rule| format!("  rule {}\n", plain(rule))));
    text.extend(group.reasons.iter().map(|reason| format!("  {}: {}\n", reason.code, reason.text)));
    let or_dash = |cell: &Option<String>| cell.clone().unwrap_or_else(|| "-".to_owned());
    let rows: Vec<Vec<String>> = (group.examples.iter())
        .map(|call| {
            vec![
                call.seq.to_string(),
                call.time.clone(),
                call.tool.clone(),
                or_dash(&call.subject),
                or_dash(&call.run_id),
            ]
        })
        .collect();
    text.extend(table(&["SEQ", "TIME", "TOOL", "SUBJECT", "RUN"], &rows).lines().map(|line| format!("  {line}\n")));
    text
}
