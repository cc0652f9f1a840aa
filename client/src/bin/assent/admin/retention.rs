//! `assent tenant retention`: a tenant's opt-ins, classes, holds and expired ranges.

use assent_bundles::apply::IdleTime;
use assent_sdk::v1;
use clap::Args;
use serde_json::json;

use crate::connection::context::Context;
use crate::operators::hold;
use crate::terminal::confirm;
use crate::terminal::output::{CliError, counted, fields};
use crate::terminal::response::recorded;

/// The opt-ins to change; without any, the status is shown.
#[derive(Debug, Args)]
pub struct RetentionArgs {
    /// Tenant name
    #[arg(value_name = "TENANT")]
    tenant: String,
    /// Destroy payload keys when their class ends, including classes that have ended already
    #[arg(long)]
    destroy_expired: bool,
    /// Stop destroying payload keys
    #[arg(long, conflicts_with = "destroy_expired")]
    keep_expired: bool,
    /// Close named runs after this idle time, at least 10m; never turns it off
    #[arg(long, value_name = "DURATION")]
    close_idle_runs: Option<IdleTime>,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

pub async fn run(context: &Context, args: RetentionArgs) -> Result<(), CliError> {
    let (client, tenant) = (context.client()?, args.tenant);
    let status = client.retention(v1::RetentionRequest { tenant: tenant.clone(), size_min: 0 }, context.deadline());
    let destroy_expired = (args.destroy_expired || args.keep_expired).then_some(args.destroy_expired);
    if destroy_expired.is_none() && args.close_idle_runs.is_none() {
        let status = status.await?;
        return context.out().emit(&to_json(&status), || to_text(&status));
    }
    if args.destroy_expired && !args.yes {
        let question =
            "Destroy payloads permanently when their class ends, starting now with those whose class has ended?";
        confirm::ask(
            &to_text(&status.await?),
            question,
            "--destroy-expired needs a confirmation at a terminal, or --yes",
        )?;
    }
    let text = format!("retention of tenant {tenant} configured");
    let (request_id, close_idle_seconds) = (context.request_id(), args.close_idle_runs.map(|idle| idle.0));
    let request = v1::ConfigureRetentionRequest { request_id, tenant, destroy_expired, close_idle_seconds };
    recorded(context, &client.configure_retention(request, context.deadline()).await?, &text)
}

fn to_text(status: &v1::RetentionResponse) -> String {
    let mut shown = vec![("tenant", status.tenant.clone())];
    if status.offboarded.is_empty() {
        shown.push(("expired payloads", if status.destroy_expired { "destroyed" } else { "kept" }.to_owned()));
        shown.push(("close idle runs", IdleTime(status.close_idle_seconds).to_string()));
    } else {
        let state = if status.swept { "was removed" } else { "is being removed" };
        shown.push(("off-boarded", format!("{}; its state {state}", status.offboarded)));
    }
    for class in &status.classes {
        let duration = if class.days == 0 { "unlimited".to_owned() } else { counted(class.days, "day") };
        shown.push(("class", format!("{duration}, from entry {}", class.from_seq)));
    }
    shown.extend(
        status.expired.iter().map(|range| ("expired", format!("entries {} to {}", range.from_seq, range.through_seq))),
    );
    shown.extend(status.holds.iter().map(|one| ("hold", format!("{}, entries {}", one.name, hold::entries(one)))));
    fields(&shown)
}

fn to_json(status: &v1::RetentionResponse) -> serde_json::Value {
    let classes = status.classes.iter().map(|class| json!({"from": class.from_seq.to_string(), "days": class.days}));
    let expired = status
        .expired
        .iter()
        .map(|range| json!({"from": range.from_seq.to_string(), "through": range.through_seq.to_string()}));
    json!({
        "tenant": status.tenant, "destroy_expired": status.destroy_expired, "close_idle_seconds": status.close_idle_seconds,
        "classes": Vec::from_iter(classes), "expired": Vec::from_iter(expired),
        "holds": Vec::from_iter(status.holds.iter().map(hold::to_json)), "offboarded": status.offboarded, "swept": status.swept,
    })
}
