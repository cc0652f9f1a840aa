//! A tenant's retention class.

use assent_ledger::entry::EntryView;
use assent_sdk::{ClientError, v1};
use serde::Deserialize;

use super::plan::{Action, Ledger, Plan, Scope};
use crate::output::CliError;

pub const DAYS_MAX: u32 = 36_500;

/// The body of `assent.retention.set`.
#[derive(Deserialize)]
struct RetentionSet {
    days: u32,
}

pub fn check(days: u32) -> Result<(), String> {
    if days <= DAYS_MAX { Ok(()) } else { Err(format!("retention_days must be at most {DAYS_MAX}")) }
}

pub async fn plan(plan: &mut Plan<'_>, scope: Scope<'_>, days: u32) -> Result<(), CliError> {
    let before = if scope.exists { current(plan.ledger, scope.tenant).await? } else { 0 };
    if before != days {
        let shown = |days: u32| if days == 0 { "default".to_owned() } else { format!("{days} days") };
        let item =
            scope.resource("retention", "").item(Action::Update, format!("{} -> {}", shown(before), shown(days)));
        plan.request(item, v1::SetRetentionRequest { tenant: scope.tenant.to_owned(), days, ..Default::default() });
    }
    Ok(())
}

/// The class that was set last. No list has it, so the node scans the tenant's entries.
async fn current(ledger: Ledger<'_>, tenant: &str) -> Result<u32, CliError> {
    let kind = "assent.retention.set".to_owned();
    let request = v1::EntriesRequest { tenant: tenant.to_owned(), r#type: kind, ..Default::default() };
    let (mut entries, mut days) = (ledger.client.entries(request, ledger.context.deadline()).await?, 0);
    while let Some(record) = entries.next().await? {
        let body = EntryView::parse(&record.leaf).ok().and_then(|entry| entry.body_value().ok()?.to_bytes().ok());
        let body = body.and_then(|bytes| serde_json::from_slice::<RetentionSet>(&bytes).ok());
        days = body.ok_or_else(|| ClientError::Protocol(format!("entry {} is malformed", record.seq)))?.days;
    }
    Ok(days)
}
