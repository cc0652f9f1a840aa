//! A tenant's retention class and opt-ins.

use assent_calls::kind;
use assent_ledger::entry::EntryView;
use assent_sdk::{ClientError, v1};
use serde::Deserialize;

use super::plan::{Action, Ledger, Plan, Scope};
use crate::admin::retention::{idle_seconds, idle_text};
use crate::terminal::output::CliError;

pub const DAYS_MAX: u32 = 36_500;

/// The body of `assent.retention.set`.
#[derive(Deserialize)]
struct RetentionSet {
    days: u32,
}

/// The seconds of `close_idle_runs`.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(try_from = "String")]
pub struct IdleTime(u32);

impl TryFrom<String> for IdleTime {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        idle_seconds(&text).map(IdleTime).map_err(|error| format!("close_idle_runs: {error}"))
    }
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

pub async fn plan_opt_ins(
    plan: &mut Plan<'_>,
    scope: Scope<'_>,
    destroy: Option<bool>,
    idle: Option<IdleTime>,
) -> Result<(), CliError> {
    let is_declared = destroy.is_some() || idle.is_some();
    let before =
        if scope.exists && is_declared { status(plan.ledger, scope.tenant).await? } else { Default::default() };
    let request = v1::ConfigureRetentionRequest { tenant: scope.tenant.to_owned(), ..Default::default() };
    if let Some(destroys) = destroy.filter(|declared| *declared != before.destroy_expired) {
        let detail = if destroys {
            "false -> true; payloads whose class has ended are destroyed permanently"
        } else {
            "true -> false"
        };
        let item = scope.resource("retention", "destroy_expired").item(Action::Update, detail);
        plan.request(item, v1::ConfigureRetentionRequest { destroy_expired: destroy, ..request.clone() });
    }
    if let Some(IdleTime(seconds)) = idle.filter(|declared| declared.0 != before.close_idle_seconds) {
        let detail = format!("{} -> {}", idle_text(before.close_idle_seconds), idle_text(seconds));
        let item = scope.resource("retention", "close_idle_runs").item(Action::Update, detail);
        plan.request(item, v1::ConfigureRetentionRequest { close_idle_seconds: Some(seconds), ..request });
    }
    Ok(())
}

/// Older nodes lack the method, and have no off-boarded tenants. After any other error, the kernel still refuses the changes.
pub async fn is_offboarded(ledger: Ledger<'_>, tenant: &str) -> bool {
    status(ledger, tenant).await.is_ok_and(|status| !status.offboarded.is_empty())
}

async fn status(ledger: Ledger<'_>, tenant: &str) -> Result<v1::RetentionResponse, ClientError> {
    ledger
        .client
        .retention(v1::RetentionRequest { tenant: tenant.to_owned(), size_min: 0 }, ledger.context.deadline())
        .await
}

/// The class that was set last. No list has it, so the node scans the tenant's entries.
async fn current(ledger: Ledger<'_>, tenant: &str) -> Result<u32, CliError> {
    let kind = kind::RETENTION_SET.to_owned();
    let request = v1::EntriesRequest { tenant: tenant.to_owned(), r#type: kind, ..Default::default() };
    let (mut entries, mut days) = (ledger.client.entries(request, ledger.context.deadline()).await?, 0);
    while let Some(record) = entries.next().await? {
        let body = EntryView::parse(&record.leaf).ok().and_then(|entry| entry.body_value().ok()?.to_bytes().ok());
        let body = body.and_then(|bytes| serde_json::from_slice::<RetentionSet>(&bytes).ok());
        days = body.ok_or_else(|| ClientError::Protocol(format!("entry {} is malformed", record.seq)))?.days;
    }
    Ok(days)
}
