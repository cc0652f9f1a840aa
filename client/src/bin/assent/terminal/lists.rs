//! Lists of what holds now: runs, leases, tenants, credentials, kill switches, signals, active bundles.

use std::sync::atomic::{AtomicBool, Ordering};

use assent_bundles::apply::{PEOPLE_VERSION, Roster};
use assent_sdk::{Client, ClientError, Deadline, v1};
use clap::Args;
use serde_json::{Value, json};

use crate::connection::context::Context;
use crate::terminal::output::{CliError, table, warn};

/// Records asked for at once.
pub const PAGE: u32 = 500;

const OWN_TENANT: &str = "Only the credential's own tenant was listed; use --tenant for another.";

/// What is listed.
#[derive(Debug, Args)]
pub struct ListArgs {
    /// Tenant [default: the credential's]
    #[arg(long, default_value = "", hide_default_value = true)]
    tenant: String,
    /// Only records of this subject
    #[arg(long, default_value = "", hide_default_value = true)]
    subject: String,
    /// Only records in this state; an invalid state is refused with the list's valid ones
    #[arg(long, value_name = "STATE", default_value = "", hide_default_value = true)]
    pub status: String,
}

impl ListArgs {
    /// Checks `--status` against the statuses that the list can have, and converts it to lower case.
    pub fn among(mut self, statuses: &[&str]) -> Result<Self, CliError> {
        self.status.make_ascii_lowercase();
        if self.status.is_empty() || statuses.contains(&self.status.as_str()) {
            return Ok(self);
        }
        Err(CliError::Usage(if statuses.is_empty() {
            "--status does not apply: this list has no statuses".to_owned()
        } else {
            format!("--status must be one of {}", statuses.join(", "))
        }))
    }

    /// Selects by a flag's status, for lists that the node does not filter. `statuses` names the flag's two values, false first.
    pub fn by_flag(self, statuses: [&str; 2]) -> Result<(Self, Option<bool>), CliError> {
        let (args, [_, set]) = (self.among(&statuses)?, statuses);
        let wanted = (!args.status.is_empty()).then(|| args.status == set);
        Ok((args, wanted))
    }
}

/// One row for people, and the same for machines.
pub struct Row {
    pub cells: Vec<String>,
    pub value: Value,
}

/// Prints the list that the flags select.
pub async fn show<A>(
    context: &Context,
    args: ListArgs,
    heading: &[&str],
    page: impl AsyncFn(&Client, v1::ListRequest, Deadline) -> Result<A, ClientError>,
    rows: impl Fn(A) -> (Vec<Row>, String),
) -> Result<(), CliError> {
    let ListArgs { tenant, subject, status } = args;
    let (client, is_implicit) = (context.reader(&tenant)?, tenant.is_empty() && context.picking_node("").is_none());
    let request = v1::ListRequest { tenant, subject, status, ..Default::default() };
    if print(context, (client, request), heading, page, rows).await? && is_implicit {
        warn(OWN_TENANT);
    }
    Ok(())
}

/// Fetches and prints every page. Returns whether the table for people is empty.
async fn print<A>(
    context: &Context,
    (client, mut request): (Client, v1::ListRequest),
    heading: &[&str],
    page: impl AsyncFn(&Client, v1::ListRequest, Deadline) -> Result<A, ClientError>,
    rows: impl Fn(A) -> (Vec<Row>, String),
) -> Result<bool, CliError> {
    request.limit = PAGE;
    let mut cells = Vec::new();
    loop {
        let (more, next) = rows(page(&client, request.clone(), context.deadline()).await?);
        for row in more {
            if context.out().is_json() {
                context.out().line(&row.value.to_string())?;
            } else {
                cells.push(row.cells);
            }
        }
        if next.is_empty() {
            break;
        }
        request.after = next;
    }
    match (context.out().is_json(), cells.is_empty()) {
        (true, _) => Ok(false),
        (false, true) => context.out().line("none").map(|()| true),
        (false, false) => context.out().line(table(heading, &cells).trim_end()).map(|()| false),
    }
}

/// The active bundles of a tenant.
pub async fn all_bundles(
    context: &Context,
    client: &Client,
    tenant: &str,
) -> Result<Vec<v1::ActiveBundleInfo>, CliError> {
    let request = v1::ListRequest { tenant: tenant.to_owned(), ..Default::default() };
    Ok(client.all_active_bundles(request, || context.deadline()).await?)
}

/// Runs.
pub async fn runs(context: &Context, args: ListArgs) -> Result<(), CliError> {
    let args = args.among(&["normal", "restricted", "quarantined", "closed"])?;
    let row = |run: v1::RunInfo| {
        let counters = run.counters.iter().map(|c| format!("{}={}", c.name, c.value)).collect::<Vec<_>>().join(" ");
        let taint = run.taint.iter().map(|t| format!("{}:{}", t.source, t.origin)).collect::<Vec<_>>().join(" ");
        let value = json!({
            "run_id": run.run_id, "subject": run.subject, "mode": run.mode, "implicit": run.implicit, "opened": run.opened,
            "counters": run.counters.iter().map(|c| (c.name.clone(), json!(c.value))).collect::<serde_json::Map<_, _>>(),
            "taint": run.taint.iter().map(|t| json!({"source": t.source, "origin": t.origin, "count": t.count})).collect::<Vec<_>>(),
            "open_intents": run.open_intents, "generation": run.generation,
            "shadow_mode": run.shadow_mode, "shadow_strikes": run.shadow_strikes,
        });
        Row { cells: vec![run.run_id, run.subject, run.mode, run.open_intents.to_string(), counters, taint], value }
    };
    let heading = ["RUN", "SUBJECT", "MODE", "OPEN", "COUNTERS", "TAINT"];
    let rows = |page: v1::RunsResponse| (page.runs.into_iter().map(row).collect(), page.next_after);
    show(context, args, &heading, Client::runs, rows).await
}

/// Leases.
pub async fn leases(context: &Context, args: ListArgs) -> Result<(), CliError> {
    let (args, wanted) = args.by_flag(["active", "revoked"])?;
    let row = |lease: v1::LeaseInfo| {
        let value = json!({
            "lease_id": lease.lease_id, "holder": lease.holder, "run_id": lease.run_id, "environment": lease.environment,
            "class": lease.class, "actions": lease.actions, "calls_left": lease.calls_left, "expires": lease.expires,
            "revoked": lease.revoked, "parent": lease.parent,
        });
        let left = if lease.revoked { "revoked".to_owned() } else { lease.calls_left.to_string() };
        let what = format!("{}: {}", lease.class, lease.actions.join(" "));
        Row { cells: vec![lease.lease_id, lease.holder, what, left, lease.expires], value }
    };
    let heading = ["LEASE", "HOLDER", "CAPABILITY", "CALLS LEFT", "EXPIRES"];
    let rows = |page: v1::LeasesResponse| {
        let selected = page.leases.into_iter().filter(|one| wanted.is_none_or(|flag| one.revoked == flag));
        (selected.map(row).collect(), page.next_after)
    };
    show(context, args, &heading, Client::leases, rows).await
}

/// Outstanding decisions.
pub async fn intents(context: &Context, args: ListArgs) -> Result<(), CliError> {
    let args = args.among(&["waiting", "redeemed", "suspended", "void"])?;
    let row = |one: v1::IntentInfo| {
        let value = json!({
            "seq": one.seq.to_string(), "decision_id": one.decision_id, "run_id": one.run_id, "subject": one.subject,
            "environment": one.environment, "tool": one.tool, "status": one.status, "expires": one.expires,
            "redeemer": one.redeemer, "call_id": one.call_id,
        });
        let cells = vec![one.seq.to_string(), one.decision_id, one.status, one.tool, one.subject, one.redeemer];
        Row { cells, value }
    };
    let heading = ["SEQ", "DECISION", "STATUS", "TOOL", "SUBJECT", "REDEEMED BY"];
    let rows = |page: v1::IntentsResponse| (page.intents.into_iter().map(row).collect(), page.next_after);
    show(context, args, &heading, Client::intents, rows).await
}

/// Tenants.
pub async fn tenants(context: &Context, status: String) -> Result<(), CliError> {
    let row = |one: v1::TenantInfo| {
        let value = json!({
            "tenant": one.tenant, "disabled": one.disabled, "created": one.created, "observe": one.observe,
            "require_attested": one.require_attested, "opened_runs": one.opened_runs,
        });
        let settings =
            [(one.observe, "observe"), (one.require_attested, "require-attested"), (one.opened_runs, "opened-runs")];
        let settings: Vec<&str> = settings.into_iter().filter_map(|(is_set, name)| is_set.then_some(name)).collect();
        let state = if one.disabled { "disabled" } else { "enabled" };
        Row { cells: vec![one.tenant, state.to_owned(), one.created, settings.join(" ")], value }
    };
    let rows = |page: v1::TenantsResponse| (page.tenants.into_iter().map(row).collect(), page.next_after);
    let (request, heading) =
        (v1::ListRequest { status, ..Default::default() }, ["TENANT", "STATE", "CREATED", "SETTINGS"]);
    // Not the local tenant's admin, who would see only that tenant.
    print(context, (context.client()?, request), &heading, Client::tenants, rows).await.map(drop)
}

/// Whether a credential has not ended, and disabling its person would stop it. A disabled agent's still records its denials.
fn is_personal(one: &v1::CredentialInfo) -> bool {
    !one.revoked && !one.expired && !one.subject.is_empty() && one.role != "agent"
}

/// The people behind some credentials; nobody if disabling cannot stop any of them. A node lists a stopped credential as active.
async fn stoppable_holders(
    context: &Context,
    client: &Client,
    tenant: String,
    credentials: &[v1::CredentialInfo],
) -> Result<Roster, ClientError> {
    let deadline = || context.deadline();
    if !credentials.iter().any(is_personal) || client.cluster_info(deadline()).await?.kernel_version < PEOPLE_VERSION {
        return Ok(Roster::default());
    }
    let mut roster = Roster::read(client, v1::ListRequest { tenant, ..Default::default() }, 0, deadline).await?;
    roster.add_holders(client, credentials, deadline).await?;
    Ok(roster)
}

/// Credentials.
pub async fn credentials(context: &Context, args: ListArgs) -> Result<(), CliError> {
    let args = args.among(&["active", "expired", "revoked"])?;
    let (is_implicit, is_system) = (args.tenant.is_empty(), AtomicBool::new(false));
    let row = |(one, is_stopped): (v1::CredentialInfo, bool)| {
        is_system.store(one.tenant == "-", Ordering::Relaxed);
        let mut value = json!({
            "tenant": one.tenant, "name": one.name, "role": one.role, "subject": one.subject, "revoked": one.revoked,
        });
        if let (Some(members), false) = (value.as_object_mut(), one.expires.is_empty()) {
            let more =
                [("expires", json!(one.expires)), ("expired", json!(one.expired)), ("issuer", json!(one.issuer))];
            members.extend(more.map(|(name, value)| (name.to_owned(), value)));
        }
        if let (Some(members), false) = (value.as_object_mut(), one.last_used.is_empty()) {
            members.insert("last_used".to_owned(), json!(one.last_used));
        }
        if let (Some(members), true) = (value.as_object_mut(), is_stopped) {
            members.insert("disabled".to_owned(), json!(true));
        }
        let used = if one.last_used.is_empty() { "-".to_owned() } else { format!("{:.16}Z", one.last_used) };
        let state = match (one.revoked, one.expired, one.expires.as_str()) {
            (true, ..) => "revoked".to_owned(),
            (_, true, _) => "expired".to_owned(),
            _ if is_stopped => "disabled with its person".to_owned(),
            (.., "") => "active".to_owned(),
            (.., expires) => format!("active until {expires:.19}Z"),
        };
        let subject = if one.subject.is_empty() { "(tenant-wide)".to_owned() } else { one.subject };
        Row { cells: vec![one.tenant, one.name, one.role, state, subject, used], value }
    };
    let page = async |client: &Client, request: v1::ListRequest, deadline| {
        let page = client.credentials(request.clone(), deadline).await?;
        let roster = stoppable_holders(context, client, request.tenant, &page.credentials).await?;
        let rows = page.credentials.into_iter().map(|one| {
            let is_stopped = is_personal(&one) && roster.disabled_by(&one.subject).is_some();
            row((one, is_stopped))
        });
        Ok((rows.collect::<Vec<Row>>(), page.next_after))
    };
    show(context, args, &["TENANT", "NAME", "ROLE", "STATE", "SUBJECT", "LAST USED"], page, |page| page).await?;
    // An operator's list is not empty, because it contains the operator.
    if is_implicit && is_system.load(Ordering::Relaxed) && !context.out().is_json() {
        warn(OWN_TENANT);
    }
    Ok(())
}

/// Kill switches.
pub async fn kill_switches(context: &Context, args: ListArgs) -> Result<(), CliError> {
    let (args, wanted) = args.by_flag(["released", "engaged"])?;
    let row = |one: v1::KillSwitchInfo| {
        let value = json!({"target": one.target, "name": one.name, "engaged": one.engaged, "changed": one.changed});
        let state = if one.engaged { "engaged" } else { "released" };
        Row { cells: vec![one.target, one.name, state.to_owned(), one.changed], value }
    };
    let rows = |page: v1::KillSwitchesResponse| {
        let selected = page.switches.into_iter().filter(|one| wanted.is_none_or(|flag| one.engaged == flag));
        (selected.map(row).collect(), page.next_after)
    };
    show(context, args, &["TARGET", "NAME", "STATE", "SINCE"], Client::kill_switches, rows).await
}

/// Active bundles.
pub async fn active_bundles(context: &Context, args: ListArgs) -> Result<(), CliError> {
    let args = args.among(&[])?;
    let row = |one: v1::ActiveBundleInfo| {
        let (hash, runtime) = (hex::encode(&one.bundle_hash), hex::encode(&one.runtime_hash));
        let runtime_rules = Some(&runtime).filter(|hash| !hash.is_empty());
        let value = json!({"environment": one.environment, "bundle": hash, "runtime_rules": runtime_rules});
        Row { value, cells: vec![one.environment, hash, runtime] }
    };
    let rows = |page: v1::ActiveBundlesResponse| (page.bundles.into_iter().map(row).collect(), page.next_after);
    show(context, args, &["ENVIRONMENT", "BUNDLE", "RUNTIME RULES"], Client::active_bundles, rows).await
}

/// Signals that still hold.
pub async fn signals(context: &Context, args: ListArgs) -> Result<(), CliError> {
    let args = args.among(&[])?;
    let row = |one: v1::SignalInfo| {
        let value = |v: &v1::SignalValue| json!({"signal": v.signal, "value": v.number, "expires": v.expires});
        let values: Vec<Value> = one.values.iter().map(value).collect();
        let shown: Vec<String> = one.values.iter().map(|v| format!("{}={}", v.signal, v.number)).collect();
        let until = one.values.iter().map(|v| v.expires.as_str()).max().unwrap_or_default().to_owned();
        let value = json!({"scope": one.scope, "name": one.name, "signals": values});
        Row { cells: vec![one.scope, one.name, shown.join(" "), until], value }
    };
    let rows = |page: v1::SignalsResponse| (page.signals.into_iter().map(row).collect(), page.next_after);
    show(context, args, &["ABOUT", "NAME", "SIGNALS", "UNTIL"], Client::signals, rows).await
}
