//! `assent tenant offboard`: a dry run, a confirmation, and then the irreversible command.

use std::time::{Duration, Instant};

use assent_sdk::{RequestId, v1};
use clap::Args;
use serde_json::json;

use crate::connection::context::Context;
use crate::terminal::confirm;
use crate::terminal::output::{CliError, counted, fields, warn};
use crate::terminal::response::recorded;

/// The interval between two progress notes.
const PROGRESS_EVERY: Duration = Duration::from_secs(30);

/// The tenant to off-board.
#[derive(Debug, Args)]
pub struct OffboardArgs {
    /// Tenant name
    #[arg(value_name = "TENANT")]
    tenant: String,
    /// Check for legal holds and show what would be lost, without changing anything
    #[arg(long, conflicts_with = "confirm")]
    dry_run: bool,
    /// The tenant's name again, instead of confirming at the terminal
    #[arg(long, value_name = "TENANT")]
    confirm: Option<String>,
    /// Reason, stored as a payload that stays readable
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    because: String,
}

pub async fn run(context: &Context, args: OffboardArgs) -> Result<(), CliError> {
    let OffboardArgs { tenant, dry_run, confirm, because } = args;
    if confirm.as_ref().is_some_and(|name| *name != tenant) {
        return Err(CliError::Usage("--confirm must repeat the tenant's name".to_owned()));
    }
    let request =
        v1::OffboardTenantRequest { tenant: tenant.clone(), justification: because.into(), ..Default::default() };
    if confirm.is_none() {
        let plan = complete(context, request.clone()).await?;
        if dry_run {
            let value = json!({
                "tenant": tenant, "entries": plan.entries.to_string(), "open_runs": plan.open_runs, "open_intents": plan.open_intents,
                "waiting_calls": plan.waiting_calls, "memory_values": plan.memory_values, "checked_spans": plan.checked_spans,
            });
            return context
                .out()
                .emit(&value, || format!("{}\ndry run; nothing was changed", describe(&tenant, &plan)));
        }
        let question = format!("Disable {tenant} and destroy all its payloads? This cannot be undone.");
        confirm::ask(
            &describe(&tenant, &plan),
            &question,
            "off-boarding needs a confirmation at a terminal, or --confirm",
        )?;
    }
    let request = v1::OffboardTenantRequest { request_id: context.request_id(), confirm: tenant.clone(), ..request };
    let answer = complete(context, request).await?.recorded.unwrap_or_default();
    recorded(context, &answer, &format!("tenant {tenant} off-boarded"))
}

/// Repeats the request until the leader has read all of the bucket's legal holds.
async fn complete(
    context: &Context,
    mut request: v1::OffboardTenantRequest,
) -> Result<v1::OffboardTenantResponse, CliError> {
    if request.request_id.is_empty() {
        request.request_id = RequestId::now()?.to_string();
    }
    let (client, mut noted) = (context.client()?, Instant::now());
    loop {
        let response = client.offboard_tenant(request.clone(), context.deadline()).await?;
        if response.complete {
            return Ok(response);
        }
        if noted.elapsed() >= PROGRESS_EVERY {
            warn(&format!(
                "still reading the bucket's legal holds: {} so far",
                counted(response.checked_spans, "span")
            ));
            noted = Instant::now();
        }
    }
}

fn describe(tenant: &str, plan: &v1::OffboardTenantResponse) -> String {
    let live = format!(
        "at least {}, {}, {} and {}",
        counted(plan.open_runs, "open run"),
        counted(plan.open_intents, "open intent"),
        counted(plan.waiting_calls, "waiting call"),
        counted(plan.memory_values, "memory value")
    );
    fields(&[
        ("tenant", tenant.to_owned()),
        ("legal holds", format!("none ({} checked in the bucket)", counted(plan.checked_spans, "span"))),
        ("destroys", format!("the payloads of {}, including policies", counted(plan.entries, "entry"))),
        ("removes", live),
        ("keeps", "the entries and their proofs".to_owned()),
    ])
}
