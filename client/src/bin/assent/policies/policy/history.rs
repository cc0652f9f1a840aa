//! `assent policy history`: who changed a tenant's policy, when and how.

use assent_bundles::diff::{FileDiff, LineKind};
use assent_bundles::history::{self, Change, ChangeKind, Version};
use assent_ledger::ids::Time;
use clap::Args;
use serde_json::json;

use crate::connection::context::Context;
use crate::connection::tenant_scope;
use crate::terminal::clock;
use crate::terminal::output::{CliError, counted, plain};

/// Hexadecimal digits of a hash in the text.
const HASH_DIGITS: usize = 12;

/// The changes to list.
#[derive(Debug, Args)]
pub struct HistoryArgs {
    /// Tenant [default: the credential's]
    #[arg(long, default_value = "", hide_default_value = true)]
    tenant: String,
    /// Only changes that affect this environment
    #[arg(long, value_name = "NAME")]
    environment: Option<String>,
    /// Only changes at or after this time
    #[arg(long, value_name = "TIME", value_parser = clock::time)]
    since: Option<Time>,
    /// Only changes before this time
    #[arg(long, value_name = "TIME", value_parser = clock::time)]
    until: Option<Time>,
    /// List only the latest N changes; 0 lists all
    #[arg(long, short = 'n', value_name = "N", default_value_t = 0)]
    limit: usize,
    /// Omit the diffs
    #[arg(long)]
    brief: bool,
    /// Also print each environment's first policy
    #[arg(long, conflicts_with = "brief")]
    full: bool,
}

pub async fn run(context: &Context, args: HistoryArgs) -> Result<(), CliError> {
    if args.since.zip(args.until).is_some_and(|(since, until)| since >= until) {
        return Err(CliError::Usage("--until must be later than --since".to_owned()));
    }
    let (client, out, timeout) = (context.reader(&args.tenant)?, context.out(), context.deadline().remaining());
    let tenant = tenant_scope::resolve(context, &client, args.tenant.clone()).await?;
    let mut changes = history::read(&client, &tenant, timeout).await?;
    if let Some(environment) = &args.environment {
        require_environment(&changes, environment)?;
    }
    changes.retain(|change| {
        args.environment.as_ref().is_none_or(|environment| change.applies_to(environment))
            && args.since.is_none_or(|since| change.time >= since)
            && args.until.is_none_or(|until| change.time < until)
    });
    if changes.is_empty() && !out.is_json() {
        return out.line("none");
    }
    let skipped = if args.limit == 0 { 0 } else { changes.len().saturating_sub(args.limit) };
    for (index, change) in changes.iter().skip(skipped).enumerate() {
        let files = if args.brief { None } else { history::diff_of(&client, change, timeout).await? };
        let text = || {
            let gap = if index == 0 || args.brief { "" } else { "\n" };
            let body = if args.brief { String::new() } else { body(change, files.as_deref(), args.full) };
            format!("{gap}{}\n{body}", plain(&heading(change)))
        };
        let version = |version: &Version| json!({"hash": version.hash, "seq": version.seq.to_string(), "uploaded_by": version.uploaded_by});
        let value = json!({
            "seq": change.seq.to_string(), "time": change.time.to_string(), "tenant": change.tenant, "actor": change.actor,
            "kind": change.kind, "environment": change.environment, "before": change.before.as_ref().map(version),
            "after": change.after.as_ref().map(version), "rollback": change.is_rollback, "settings": change.settings,
            "files": files,
        });
        out.emit(&value, text)?;
    }
    Ok(())
}

fn require_environment(changes: &[Change], environment: &str) -> Result<(), CliError> {
    let mut known: Vec<&str> = changes.iter().filter_map(|change| change.environment.as_deref()).collect();
    known.sort_unstable();
    known.dedup();
    if known.is_empty() || known.contains(&environment) {
        return Ok(());
    }
    Err(CliError::Failed(format!("there is no environment {environment}; these exist: {}", known.join(", "))))
}

/// One line: when, who and what.
fn heading(change: &Change) -> String {
    let short = |version: &Option<Version>| {
        version.as_ref().map(|version| version.hash.chars().take(HASH_DIGITS).collect::<String>())
    };
    let environment = match change.environment.as_deref() {
        Some("*") => "all environments",
        environment => environment.unwrap_or_default(),
    };
    let noun = if change.kind == ChangeKind::Baseline { "the operator's baseline" } else { "policy" };
    let action = match (change.kind, short(&change.before), short(&change.after)) {
        (ChangeKind::Settings, ..) => {
            let settings =
                change.settings.iter().map(|set| format!("{} from {} to {}", set.name, set.before, set.after));
            format!("changed the tenant's {}", settings.collect::<Vec<_>>().join(", "))
        }
        (_, _, None) => format!("removed the runtime rules of {environment}"),
        (ChangeKind::Runtime, _, Some(after)) => format!("set the runtime rules of {environment} to {after}"),
        (_, None, Some(after)) => format!("activated {noun} {after} in {environment}"),
        (_, Some(before), Some(after)) => {
            let verb = if change.is_rollback { "reactivated" } else { "activated" };
            format!("{verb} {noun} {after} in {environment}, replacing {before}")
        }
    };
    let uploader = change.after.as_ref().map(|version| &version.uploaded_by).filter(|by| **by != change.actor);
    let uploader = uploader.map(|by| format!(" (uploaded by {by})")).unwrap_or_default();
    let time = change.time.to_string();
    format!(
        "{}Z  entry {}  {} {action}{uploader}",
        time.split('.').next().unwrap_or_default(),
        change.seq,
        change.actor
    )
}

fn body(change: &Change, files: Option<&[FileDiff]>, is_full: bool) -> String {
    let Some(files) = files else {
        return "  (no diff: a source was erased or has expired, or this credential may not read it)".to_owned();
    };
    if files.is_empty() && change.kind != ChangeKind::Settings {
        return "  (no line changed)".to_owned();
    }
    let is_runtime = change.kind == ChangeKind::Runtime;
    let mut lines = Vec::new();
    for file in files {
        let path = if is_runtime { "runtime rules" } else { &file.path };
        if change.before.is_none() && !is_runtime && !is_full {
            lines.push(format!("  {path}: {}; --full prints them", counted(file.added as u64, "line")));
            continue;
        }
        lines.push(format!("  {path}: {} added, {} removed", counted(file.added as u64, "line"), file.removed));
        for hunk in &file.hunks {
            let section = if hunk.section.is_empty() { String::new() } else { format!(": {}", hunk.section) };
            lines.push(format!("  @@ line {}{section}", hunk.after_line));
            lines.extend(hunk.lines.iter().map(|line| match line.kind {
                LineKind::Add => format!("  + {}", line.text),
                LineKind::Remove => format!("  - {}", line.text),
                LineKind::Same => format!("    {}", line.text),
            }));
        }
    }
    // A file's name could contain a line break, and so forge a heading.
    lines.iter().map(|line| plain(&line.replace('\t', "    ")).into_owned() + "\n").collect()
}
