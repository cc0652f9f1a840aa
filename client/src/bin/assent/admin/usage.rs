//! `assent tenant usage`: tenants' calls, stored bytes and refusals, and their use of each quota.

use assent_ledger::ids::Time;
use assent_sdk::quota::{self, format_limit};
use assent_sdk::v1::{self, DayUsage, QuotaInfo, TenantUsage};
use assent_time::ParseError;
use clap::{Args, ValueEnum};
use serde_json::{Map, Value, json};

use crate::connection::context::Context;
use crate::terminal::output::{CliError, Out, table, warn};
use crate::terminal::{clock, csv};

/// The tenants, days and layout of a usage report.
#[derive(Debug, Args)]
pub struct UsageArgs {
    /// Tenant name [default: all for the ledger's operators and auditors, otherwise the credential's own]
    #[arg(value_name = "TENANT")]
    tenant: Option<String>,
    /// Start with the UTC day of this date or age, such as 2026-01-01 or 30d [default: show one day]
    #[arg(long, value_name = "TIME", value_parser = start_of_day)]
    since: Option<Time>,
    /// End before the UTC day of this date or age [default: include today]
    #[arg(long, value_name = "TIME", value_parser = start_of_day)]
    until: Option<Time>,
    /// Print one row for each tenant and day, instead of totals and quotas
    #[arg(long)]
    daily: bool,
    /// Output format [default: table, or jsonl with --json]
    #[arg(long, value_enum)]
    format: Option<Format>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Format {
    /// Aligned columns with rounded sizes
    Table,
    /// One JSON object per tenant, with its totals, days and quotas
    #[value(alias = "json")]
    Jsonl,
    /// For spreadsheets
    Csv,
}

/// Both ends of a period are rounded alike, so that consecutive periods never share a day.
fn start_of_day(text: &str) -> Result<Time, ParseError> {
    const DAY_MICROS: u64 = 86_400_000_000;
    clock::time(text).map(|time| Time(time.0 - time.0 % DAY_MICROS))
}

pub async fn run(context: &Context, args: UsageArgs) -> Result<(), CliError> {
    let out = context.out();
    let format = args.format.unwrap_or(if out.is_json() { Format::Jsonl } else { Format::Table });
    if out.is_json() && format != Format::Jsonl {
        return Err(CliError::Usage("--json contradicts --format".to_owned()));
    }
    if args.since.zip(args.until).is_some_and(|(since, until)| since >= until) {
        let problem = "--until must be later than the UTC day of --since: for one day, give the next day's date";
        return Err(CliError::Usage(problem.to_owned()));
    }
    let report = fetch(context, &args).await?;
    match (format, args.daily) {
        (Format::Jsonl, _) => {
            report.tenants.iter().try_for_each(|usage| out.line(&to_json(&report, usage).to_string()))
        }
        (Format::Csv, true) => print_daily_csv(out, &report),
        (Format::Csv, false) => print_csv(out, &report),
        (Format::Table, daily) => out.line(to_text(&report, daily).trim_end()),
    }
}

/// All pages in one response.
async fn fetch(context: &Context, args: &UsageArgs) -> Result<v1::UsageResponse, CliError> {
    let day = |time: Option<Time>| time.map(|time| time.to_string().chars().take_while(|c| *c != 'T').collect());
    let from_day: String = day(args.since).unwrap_or_default();
    let mut request = v1::UsageRequest {
        tenant: args.tenant.clone().unwrap_or_default(),
        from_day: from_day.clone(),
        through_day: day(args.until.map(|until| Time(until.0.saturating_sub(1)))).unwrap_or_default(),
        ..Default::default()
    };
    let client = context.reader(&request.tenant)?;
    let mut report = client.usage(request.clone(), context.deadline()).await?;
    // Midnight must not change the range between two pages.
    (request.from_day, request.through_day) = (report.from_day.clone(), report.through_day.clone());
    while !report.next_after.is_empty() {
        request.after = std::mem::take(&mut report.next_after);
        let page = client.usage(request.clone(), context.deadline()).await?;
        report.tenants.extend(page.tenants);
        report.next_after = page.next_after;
        report.incomplete_through_day = report.incomplete_through_day.max(page.incomplete_through_day);
    }
    if !from_day.is_empty() && from_day < report.from_day {
        warn(&format!("note: usage before {} is not kept", report.from_day));
    }
    if !report.incomplete_through_day.is_empty() {
        let day = &report.incomplete_through_day;
        warn(&format!("note: figures up to {day} may be too low, because an older release recorded those entries"));
    }
    Ok(report)
}

fn sum(days: &[DayUsage], amount: impl Fn(&DayUsage) -> u64) -> u64 {
    days.iter().map(amount).fold(0, u64::saturating_add)
}

/// The refusals of one quota, or of all.
fn refusals(days: &[DayUsage], quota: Option<&str>) -> u64 {
    let counts = days.iter().flat_map(|day| &day.refusals).filter(|one| quota.is_none_or(|quota| one.quota == quota));
    counts.map(|one| one.count).fold(0, u64::saturating_add)
}

/// Calls, stored bytes and refusals.
fn totals(days: &[DayUsage]) -> [u64; 3] {
    [sum(days, |day| day.calls), sum(days, |day| day.stored_bytes), refusals(days, None)]
}

/// The used part of a limit, rounded down to thousandths. Any use fills a limit of 0, as in the metrics.
fn share(info: &QuotaInfo) -> Option<f64> {
    let used = u128::from(info.used?) * 1000;
    let thousandths = used.checked_div(info.limit?.into()).unwrap_or(used.min(1000));
    Some(thousandths as f64 / 1000.0)
}

fn to_json(report: &v1::UsageResponse, usage: &TenantUsage) -> Value {
    let day = |day: &DayUsage| {
        let refusals: Map<_, _> = day.refusals.iter().map(|one| (one.quota.clone(), one.count.into())).collect();
        json!({"day": day.day, "calls": day.calls, "stored_bytes": day.stored_bytes, "refusals": refusals})
    };
    let quota = |info: &QuotaInfo| {
        let refusals = refusals(&usage.days, Some(&info.quota));
        (
            info.quota.clone(),
            json!({"used": info.used, "limit": info.limit, "share": share(info), "refusals": refusals}),
        )
    };
    let [calls, stored_bytes, refusals] = totals(&usage.days);
    json!({
        "tenant": usage.tenant, "disabled": usage.disabled, "from_day": report.from_day, "through_day": report.through_day,
        "incomplete_through_day": Some(&report.incomplete_through_day).filter(|day| !day.is_empty()),
        "calls": calls, "stored_bytes": stored_bytes, "refusals": refusals,
        "days": Vec::from_iter(usage.days.iter().map(day)), "quotas": Map::from_iter(usage.quotas.iter().map(quota)),
    })
}

fn print_csv(out: Out, report: &v1::UsageResponse) -> Result<(), CliError> {
    let first = ["tenant", "from_day", "through_day", "calls", "stored_bytes", "refusals"].map(str::to_owned);
    let columns = |name| ["used_now", "limit_now", "share_now", "refusals"].map(|column| format!("{name}_{column}"));
    csv::print_heading(out, first.into_iter().chain(quota::NAMES.into_iter().flat_map(columns)))?;
    for usage in &report.tenants {
        let mut cells = vec![csv::text(&usage.tenant), csv::date(&report.from_day), csv::date(&report.through_day)];
        cells.extend(totals(&usage.days).map(|total| total.to_string()));
        for name in quota::NAMES {
            let info = usage.quotas.iter().find(|info| info.quota == name).cloned().unwrap_or_default();
            cells.extend([info.used, info.limit].map(|amount| amount.map(|it| it.to_string()).unwrap_or_default()));
            cells.push(share(&info).map(|share| share.to_string()).unwrap_or_default());
            cells.push(refusals(&usage.days, Some(name)).to_string());
        }
        csv::print_row(out, &cells)?;
    }
    Ok(())
}

fn print_daily_csv(out: Out, report: &v1::UsageResponse) -> Result<(), CliError> {
    let first = ["tenant", "day", "calls", "stored_bytes", "refusals"].map(str::to_owned);
    csv::print_heading(out, first.into_iter().chain(quota::NAMES.map(|name| format!("{name}_refusals"))))?;
    each_day(report).try_for_each(|(tenant, day)| {
        let days = std::slice::from_ref(day);
        let numbers = totals(days).into_iter().chain(quota::NAMES.map(|name| refusals(days, Some(name))));
        let cells = [csv::text(tenant), csv::date(&day.day)].into_iter().chain(numbers.map(|it| it.to_string()));
        csv::print_row(out, &cells.collect::<Vec<_>>())
    })
}

fn each_day(report: &v1::UsageResponse) -> impl Iterator<Item = (&str, &DayUsage)> {
    report.tenants.iter().flat_map(|usage| usage.days.iter().map(|day| (usage.tenant.as_str(), day)))
}

fn to_text(report: &v1::UsageResponse, daily: bool) -> String {
    let figures = |days: &[DayUsage]| {
        let [calls, stored, refused] = totals(days);
        vec![calls.to_string(), size(stored), refused.to_string()]
    };
    let (heading, rows): (_, Vec<_>) = if daily {
        let row = |(tenant, day): (&str, &DayUsage)| {
            [vec![tenant.to_owned(), day.day.clone()], figures(std::slice::from_ref(day))].concat()
        };
        (["TENANT", "DAY", "CALLS", "STORED", "REFUSALS"], each_day(report).map(row).collect())
    } else {
        let row = |usage: &TenantUsage| {
            let shares = usage.quotas.iter().filter_map(|info| Some((share(info)?, &info.quota)));
            let highest = shares.max_by(|a, b| a.0.total_cmp(&b.0));
            let highest =
                highest.map_or_else(|| "-".to_owned(), |(share, name)| format!("{} of {name}", percent(share)));
            let name = format!("{}{}", usage.tenant, if usage.disabled { " (disabled)" } else { "" });
            [vec![name], figures(&usage.days), vec![highest]].concat()
        };
        (["TENANT", "CALLS", "STORED", "REFUSALS", "HIGHEST SHARE NOW"], report.tenants.iter().map(row).collect())
    };
    let (from, through) = (&report.from_day, &report.through_day);
    let period = if from == through { format!("on {from}") } else { format!("from {from} through {through}") };
    let body = if rows.is_empty() { "none\n".to_owned() } else { table(&heading, &rows) };
    let quotas = match report.tenants.as_slice() {
        [usage] if !daily => quota_table(usage),
        _ => String::new(),
    };
    format!("Usage {period} (UTC)\n\n{body}\n{quotas}")
}

fn quota_table(usage: &TenantUsage) -> String {
    let row = |info: &QuotaInfo| {
        let used = info.used.map(|used| if quota::is_size(&info.quota) { size(used) } else { used.to_string() });
        let [used, share] = [used, share(info).map(percent)].map(|cell| cell.unwrap_or_else(|| "-".to_owned()));
        let refused = refusals(&usage.days, Some(&info.quota)).to_string();
        vec![info.quota.clone(), used, format_limit(&info.quota, info.limit), share, refused]
    };
    table(&["QUOTA", "USED NOW", "LIMIT", "SHARE", "REFUSALS"], &usage.quotas.iter().map(row).collect::<Vec<_>>())
}

fn percent(share: f64) -> String {
    format!("{:.1}%", share * 100.0)
}

/// A rounded size.
fn size(bytes: u64) -> String {
    let units = [("TiB", 1 << 40), ("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1_u64 << 10)];
    match units.into_iter().find(|(_, factor)| bytes >= *factor) {
        Some((unit, factor)) => format!("{:.1}{unit}", bytes as f64 / factor as f64),
        None => format!("{bytes}B"),
    }
}
