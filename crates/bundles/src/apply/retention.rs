//! A tenant's retention class and opt-ins.

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;

use assent_calls::kind;
use assent_ledger::entry::EntryView;
use assent_sdk::{ClientError, v1};
use assent_time::{Unit, parse_in};
use serde::Deserialize;

use super::error::{ApplyError, Invalid};
use super::plan::{Action, Ledger, Plan, Scope};

pub const DAYS_MAX: u32 = 36_500;
/// The kernel's bounds of an idle time, in seconds.
pub const IDLE_SECONDS: RangeInclusive<u32> = 600..=3_650 * 86_400;

/// The body of `assent.retention.set`.
#[derive(Deserialize)]
struct RetentionSet {
    days: u32,
}

/// The idle time after which named runs are closed, in seconds. `never` is 0.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(try_from = "String")]
pub struct IdleTime(pub u32);

/// A text that is not an [`IdleTime`].
#[derive(Debug, thiserror::Error)]
#[error("expected a duration from 10m to 3650d, or never")]
#[non_exhaustive]
pub struct IdleTimeError;

impl FromStr for IdleTime {
    type Err = IdleTimeError;

    fn from_str(text: &str) -> Result<IdleTime, IdleTimeError> {
        if text.eq_ignore_ascii_case("never") {
            return Ok(IdleTime(0));
        }
        let seconds = parse_in(text, Unit::Seconds, 0..=u64::MAX).ok().and_then(|seconds| seconds.try_into().ok());
        seconds.filter(|seconds| IDLE_SECONDS.contains(seconds)).map(IdleTime).ok_or(IdleTimeError)
    }
}

impl TryFrom<String> for IdleTime {
    type Error = ApplyError;

    fn try_from(text: String) -> Result<IdleTime, ApplyError> {
        let invalid = |cause: IdleTimeError| Invalid::within("close_idle_runs".to_owned(), cause);
        text.parse().map_err(|cause| ApplyError::Invalid(invalid(cause).into()))
    }
}

impl fmt::Display for IdleTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match [(86_400, 'd'), (3_600, 'h'), (60, 'm')].into_iter().find(|(unit, _)| self.0.is_multiple_of(*unit)) {
            _ if self.0 == 0 => f.write_str("never"),
            Some((unit, name)) => write!(f, "{}{name}", self.0 / unit),
            None => write!(f, "{}s", self.0),
        }
    }
}

pub fn check(days: u32) -> Result<(), Invalid> {
    if days <= DAYS_MAX { Ok(()) } else { Err(Invalid::RetentionDays(DAYS_MAX)) }
}

pub async fn plan(plan: &mut Plan<'_>, scope: Scope<'_>, days: u32) -> Result<(), ApplyError> {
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
) -> Result<(), ApplyError> {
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
        let detail = format!("{} -> {}", IdleTime(before.close_idle_seconds), IdleTime(seconds));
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
    ledger.client.retention(v1::RetentionRequest { tenant: tenant.to_owned(), size_min: 0 }, ledger.deadline()).await
}

/// The class that was set last. No list has it, so the node scans the tenant's entries.
async fn current(ledger: Ledger<'_>, tenant: &str) -> Result<u32, ApplyError> {
    let reader = ledger.client.reader(tenant, ledger.deadline()).of_kind(kind::RETENTION_SET);
    let (mut entries, mut days) = (reader.entries().await?, 0);
    while let Some(record) = entries.next().await? {
        let body = EntryView::parse(&record.leaf).ok().and_then(|entry| entry.body_value().ok()?.to_bytes().ok());
        let body = body.and_then(|bytes| serde_json::from_slice::<RetentionSet>(&bytes).ok());
        days = body.ok_or_else(|| ClientError::Protocol(format!("entry {} is malformed", record.seq)))?.days;
    }
    Ok(days)
}
