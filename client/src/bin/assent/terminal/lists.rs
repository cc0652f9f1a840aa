//! Lists of what holds now: runs, approvals, leases, principals, kill switches, signals, active bundles.

use std::sync::atomic::{AtomicBool, Ordering};

use assent_sdk::{Client, ClientError, Deadline, v1};
use clap::Args;
use serde_json::{Value, json};

use crate::admin::issuer::claims_json;
use crate::connection::context::Context;
use crate::terminal::output::{CliError, fields, table, warn};

/// Records asked for at once.
const PAGE: u32 = 500;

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
    status: String,
}

impl ListArgs {
    /// Checks `--status` against the statuses that the list can have, and converts it to lower case.
    fn among(mut self, statuses: &[&str]) -> Result<Self, CliError> {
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
    fn by_flag(self, statuses: [&str; 2]) -> Result<(Self, Option<bool>), CliError> {
        let (args, [_, set]) = (self.among(&statuses)?, statuses);
        let wanted = (!args.status.is_empty()).then(|| args.status == set);
        Ok((args, wanted))
    }
}

/// One row for people, and the same for machines.
struct Row {
    cells: Vec<String>,
    value: Value,
}

/// Prints the list that the flags select.
async fn show<A>(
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

/// Approvals.
pub async fn approvals(context: &Context, args: ListArgs) -> Result<(), CliError> {
    let mut args = args.among(&["pending", "approved", "used", "denied", "expired", "void"])?;
    // The node lists an approval as used from its last vote on.
    let only_unstarted = args.status == "approved";
    if only_unstarted {
        "used".clone_into(&mut args.status);
    }
    let row = |approval: v1::ApprovalInfo| {
        let (value, status) = (approval_json(&approval), status_text(&approval));
        let signed = if approval.signatures_required { " signed" } else { "" };
        let votes = format!("{} of {}{signed}", approval.agreed.len(), approval.required);
        let inputs = String::from_utf8_lossy(&approval.inputs).into_owned();
        let inputs = beginning(inputs, &approval.approval_id);
        let cells = vec![
            approval.approval_id,
            status,
            approval.tool,
            if approval.end_user.is_empty() {
                approval.subject
            } else {
                format!("{} (for {})", approval.subject, approval.end_user)
            },
            votes,
            approval.roles.join(" "),
            if approval.start_by.is_empty() { approval.expires } else { approval.start_by },
            inputs,
        ];
        Row { cells, value }
    };
    let heading = ["APPROVAL", "STATUS", "TOOL", "SUBJECT", "AGREED", "ROLES", "EXPIRES", "ARGUMENTS"];
    let rows = |page: v1::ApprovalsResponse| {
        let wanted = page.approvals.into_iter().filter(|approval| !only_unstarted || !approval.start_by.is_empty());
        (wanted.map(row).collect(), page.next_after)
    };
    show(context, args, &heading, Client::approvals, rows).await
}

/// An approval's status for people.
fn status_text(approval: &v1::ApprovalInfo) -> String {
    if approval.start_by.is_empty() { approval.status.clone() } else { "approved, not started".to_owned() }
}

/// As much of a long text as has room in a table.
fn beginning(text: String, approval: &str) -> String {
    const SHOWN_MAX: usize = 60;
    let shown: String = text.chars().take(SHOWN_MAX).collect();
    if shown.len() < text.len() { format!("{shown}… (`assent approval show {approval}`)") } else { text }
}

fn inputs_json(inputs: &[u8]) -> Value {
    serde_json::from_slice(inputs).unwrap_or(Value::Null)
}

/// An approval by its id; `None` when the tenant has none such.
pub async fn approval_of(
    context: &Context,
    client: &Client,
    tenant: &str,
    id: &str,
) -> Result<Option<v1::ApprovalInfo>, CliError> {
    let mut request = v1::ListRequest { tenant: tenant.to_owned(), limit: PAGE, ..v1::ListRequest::default() };
    loop {
        let page = client.approvals(request.clone(), context.deadline()).await?;
        let found = page.approvals.into_iter().find(|approval| approval.approval_id == id);
        if found.is_some() || page.next_after.is_empty() {
            return Ok(found);
        }
        request.after = page.next_after;
    }
}

/// An approval that must exist.
pub async fn known_approval(context: &Context, tenant: &str, id: &str) -> Result<v1::ApprovalInfo, CliError> {
    let found = approval_of(context, &context.reader(tenant)?, tenant, id).await?;
    found.ok_or_else(|| CliError::Failed(format!("there is no approval {id} in this tenant")))
}

/// One approval, with everything that a person is asked about.
pub async fn approval(context: &Context, tenant: &str, id: &str) -> Result<(), CliError> {
    let found = known_approval(context, tenant, id).await?;
    context.out().emit(&approval_json(&found), || approval_text(&found))
}

fn approval_json(found: &v1::ApprovalInfo) -> Value {
    json!({
        "approval_id": found.approval_id, "status": found.status, "decision_id": found.decision_id, "tool": found.tool,
        "environment": found.environment, "subject": found.subject, "on_behalf_of": found.on_behalf_of,
        "run_id": found.run_id, "roles": found.roles, "required": found.required, "agreed": found.agreed,
        "fields": found.fields, "expires": found.expires, "conditions": found.conditions,
        "inputs": inputs_json(&found.inputs), "successor": found.successor,
        "signatures_required": found.signatures_required, "modified": found.modified, "issuer": found.issuer,
        "claims": claims_json(&found.claims), "end_user": found.end_user, "binding": found.binding,
        "question": found.question, "answer": found.answer, "start_by": found.start_by, "reasons": found.reasons,
        "facts": Vec::from_iter(found.facts.iter().map(|read| json!({"fact": read.fact, "key": read.key, "seq": read.seq}))),
    })
}

/// A fact that a decision relied on, and where it came from.
fn fact_text(v1::FactReference { fact, key, seq }: &v1::FactReference) -> String {
    let name = match key.as_deref() {
        _ if fact.is_empty() => "the user's words".to_owned(),
        None => return format!("{fact} (all rows)"),
        Some("") => fact.clone(),
        Some(key) => format!("{fact}[{}]", json!(key)),
    };
    if *seq == 0 { format!("{name} (absent)") } else { format!("{name} (entry {seq})") }
}

/// The calls that can use an approval with this binding; empty if an identical call in any run can.
pub fn binding_text(binding: &str) -> &str {
    match binding {
        "end-user" => "this end user only",
        "run" => "this run only",
        other => other,
    }
}

/// Whom a call is for, what its decision relied on, and what earlier votes have asked or changed.
pub fn earlier_terms(found: &v1::ApprovalInfo) -> impl Iterator<Item = (&'static str, String)> {
    let modified = found.modified.then(|| ("modified", "an approver replaced the agent's arguments".to_owned()));
    let answer = if found.answer.is_empty() && !found.question.is_empty() { "(none yet)" } else { &found.answer };
    let texts = [
        ("end user (claimed)", found.end_user.as_str()),
        ("valid for", binding_text(&found.binding)),
        ("question", &found.question),
        ("agent's answer", answer),
    ];
    let texts = texts.into_iter().filter(|(_, text)| !text.is_empty()).map(|(name, text)| (name, text.to_owned()));
    let reasons = found.reasons.iter().map(|reason| ("reason", reason.clone()));
    let texts = texts.chain(reasons).chain(found.facts.iter().map(|read| ("relied on", fact_text(read))));
    texts.chain(modified).chain(found.conditions.iter().map(|condition| ("agreed on condition", condition.clone())))
}

/// An approval for people, with every argument in full.
pub fn approval_text(found: &v1::ApprovalInfo) -> String {
    let any = |list: &[String], none: &str| if list.is_empty() { none.to_owned() } else { list.join(", ") };
    let mut pairs = vec![
        ("approval", found.approval_id.clone()),
        ("status", status_text(found)),
        ("tool", format!("{} in {}", found.tool, found.environment)),
        ("requested by", [&[found.subject.clone()][..], &found.on_behalf_of[..]].concat().join(" for ")),
        ("run", found.run_id.clone()),
        ("agreed", format!("{} of {}: {}", found.agreed.len(), found.required, any(&found.agreed, "no votes yet"))),
        ("roles", any(&found.roles, "any approver")),
        ("may change", any(&found.fields, "any argument")),
        ("expires", found.expires.clone()),
    ];
    let start_by = format!("{}; until the call starts, a denial withdraws the approval", found.start_by);
    pairs.extend((!found.start_by.is_empty()).then_some(("start by", start_by)));
    pairs.extend((!found.successor.is_empty()).then(|| ("successor", found.successor.clone())));
    pairs.extend(found.signatures_required.then(|| ("signatures", "votes in favour need --sign-with".to_owned())));
    pairs.extend((!found.issuer.is_empty()).then(|| ("verified by", found.issuer.clone())));
    pairs.extend(found.claims.iter().map(|claim| ("claim", format!("{} = {}", claim.name, claim.value))));
    pairs.extend(earlier_terms(found));
    match &inputs_json(&found.inputs) {
        Value::Object(members) => {
            let shown = members.iter().map(|(name, value)| format!("{name} = {value}"));
            pairs.extend(shown.map(|text| ("argument", text)));
        }
        _ => pairs.push((
            "arguments",
            "not shown: the approval is no longer pending, or this credential may not read them".to_owned(),
        )),
    }
    fields(&pairs)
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

/// Principals.
pub async fn principals(context: &Context, args: ListArgs) -> Result<(), CliError> {
    let (args, wanted) = args.by_flag(["enabled", "disabled"])?;
    let row = |one: v1::PrincipalInfo| {
        let value = json!({"subject": one.subject, "owner": one.owner, "disabled": one.disabled});
        let state = if one.disabled { "disabled" } else { "enabled" };
        Row { cells: vec![one.subject, state.to_owned(), one.owner], value }
    };
    let rows = |page: v1::PrincipalsResponse| {
        let selected = page.principals.into_iter().filter(|one| wanted.is_none_or(|flag| one.disabled == flag));
        (selected.map(row).collect(), page.next_after)
    };
    show(context, args, &["PRINCIPAL", "STATE", "OWNER"], Client::principals, rows).await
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

/// Credentials.
pub async fn credentials(context: &Context, args: ListArgs) -> Result<(), CliError> {
    let args = args.among(&["active", "expired", "revoked"])?;
    let (is_implicit, is_system) = (args.tenant.is_empty(), AtomicBool::new(false));
    let row = |one: v1::CredentialInfo| {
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
        let used = if one.last_used.is_empty() { "-".to_owned() } else { format!("{:.16}Z", one.last_used) };
        let state = match (one.revoked, one.expired, one.expires.as_str()) {
            (true, ..) => "revoked".to_owned(),
            (_, true, _) => "expired".to_owned(),
            (.., "") => "active".to_owned(),
            (.., expires) => format!("active until {expires:.19}Z"),
        };
        let subject = if one.subject.is_empty() { "(tenant-wide)".to_owned() } else { one.subject };
        Row { cells: vec![one.tenant, one.name, one.role, state, subject, used], value }
    };
    let rows = |page: v1::CredentialsResponse| (page.credentials.into_iter().map(row).collect(), page.next_after);
    show(context, args, &["TENANT", "NAME", "ROLE", "STATE", "SUBJECT", "LAST USED"], Client::credentials, rows)
        .await?;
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
