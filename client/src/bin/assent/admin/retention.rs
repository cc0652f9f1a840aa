//! `assent tenant retention`: a tenant's opt-ins, classes, holds and expired ranges.

use assent_sdk::v1;
use clap::Args;
use serde_json::json;

use crate::connection::context::Context;
use crate::operators::hold;
use crate::terminal::output::{CliError, counted, fields};
use crate::terminal::response::recorded;
use crate::terminal::{clock, confirm};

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
    #[arg(long, value_name = "DURATION", value_parser = idle_seconds)]
    close_idle_runs: Option<u32>,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

/// The kernel's bounds of an idle time, in seconds.
pub const IDLE_SECONDS: std::ops::RangeInclusive<u32> = 600..=3_650 * 86_400;

/// Parses an idle time; `never` is 0.
pub fn idle_seconds(text: &str) -> Result<u32, String> {
    if text.eq_ignore_ascii_case("never") {
        return Ok(0);
    }
    let seconds = clock::seconds_u32::<0>(text).ok().filter(|seconds| IDLE_SECONDS.contains(seconds));
    seconds.ok_or_else(|| "expected a duration from 10m to 3650d, or never".to_owned())
}

/// An idle time in the form that [`idle_seconds`] parses.
pub fn idle_text(seconds: u32) -> String {
    match [(86_400, 'd'), (3_600, 'h'), (60, 'm')].into_iter().find(|(unit, _)| seconds.is_multiple_of(*unit)) {
        _ if seconds == 0 => "never".to_owned(),
        Some((unit, name)) => format!("{}{name}", seconds / unit),
        None => format!("{seconds}s"),
    }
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
    let (request_id, close_idle_seconds) = (context.request_id(), args.close_idle_runs);
    let request = v1::ConfigureRetentionRequest { request_id, tenant, destroy_expired, close_idle_seconds };
    recorded(context, &client.configure_retention(request, context.deadline()).await?, &text)
}

fn to_text(status: &v1::RetentionResponse) -> String {
    let mut shown = vec![("tenant", status.tenant.clone())];
    if status.offboarded.is_empty() {
        shown.push(("expired payloads", if status.destroy_expired { "destroyed" } else { "kept" }.to_owned()));
        shown.push(("close idle runs", idle_text(status.close_idle_seconds)));
    } else {
        let state = if status.swept { "was removed" } else { "is being removed" };
        shown.push(("off-boarded", format!("{}; its state {state}", status.offboarded)));
    }
    for class in &status.classes {
        let duration = if class.days == 0 { "unlimited".to_owned() } else { counted(class.days.into(), "day") };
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
