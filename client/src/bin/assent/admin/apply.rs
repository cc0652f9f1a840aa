//! `assent apply`: makes the ledger's tenants match files.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use assent_bundles::apply::{self, Action, Declaration, Item, Ledger, Plan};
use clap::Args;
use serde_json::json;

use crate::connection::context::Context;
use crate::policies::bundle;
use crate::terminal::output::{CliError, NOT_ALLOWED, Out, counted, plain, warn};

/// The files and what to do with them.
#[derive(Debug, Args)]
#[command(
    after_help = "Exit codes: 0 the ledger matches the files, 1 error or conflict, 2 invalid file, 3 drift (--dry-run only)."
)]
pub struct ApplyArgs {
    /// YAML or JSON file, or a directory of such files; repeatable
    #[arg(short, long = "file", value_name = "FILE|DIR", required = true, num_args = 1..)]
    files: Vec<PathBuf>,
    /// Print the plan and change nothing; exit with 3 if the ledger differs from the files
    #[arg(long)]
    dry_run: bool,
    /// Remove what a tenant's lists omit: disable principals, revoke credentials, remove issuers, clear quotas, and deny all calls in environments
    #[arg(long)]
    prune: bool,
    /// With --prune, also disable every tenant that the files omit
    #[arg(long, requires = "prune")]
    all_tenants: bool,
}

pub async fn run(context: &Context, args: ApplyArgs) -> Result<ExitCode, CliError> {
    context.must_be_fresh("each change is a separate request")?;
    let declared = Declaration::read(&args.files, args.all_tenants, read_policy)?;
    let (client, deadline) = (context.client()?, || context.deadline());
    let ledger = Ledger::new(&client, &deadline, bundle::note_activation);
    let Plan { changes, conflicts, notes, .. } = apply::plan(ledger, &declared, args.prune).await?;
    let (out, total) = (context.out(), changes.len() as u64);
    for item in notes.iter().chain(&conflicts) {
        print(out, item, None)?;
    }
    let summary =
        |applied: u64| json!({"action": "summary", "changes": total, "applied": applied, "conflicts": conflicts.len()});
    let unresolved = counted(conflicts.len() as u64, "conflict");
    if total == 0 && conflicts.is_empty() {
        out.emit(&summary(0), || "no changes".to_owned())?;
        return Ok(ExitCode::SUCCESS);
    }
    if args.dry_run {
        for change in &changes {
            print(out, &change.item, None)?;
        }
        out.emit(&summary(0), || format!("{} planned, {unresolved}; nothing was changed", counted(total, "change")))?;
        return Ok(ExitCode::from(NOT_ALLOWED));
    }
    if !conflicts.is_empty() {
        return Err(CliError::Failed(format!("the files have {unresolved} with the ledger; nothing was changed")));
    }
    let first_removal = changes.iter().position(|change| change.item.action == Action::Remove);
    let mut remaining = changes.into_iter().enumerate();
    while let Some((applied, change)) = remaining.next() {
        let seq = change.step.await.inspect_err(|_| {
            // With --json, standard error has only the error's object.
            if !out.is_json() {
                warn(&format!("failed: {}", line(&change.item)));
                remaining.by_ref().for_each(|(_, change)| warn(&format!("not applied: {}", line(&change.item))));
                warn(&format!("{applied} of {total} changes were applied; fix the cause and repeat the command"));
                if first_removal.is_some_and(|removal| applied < removal) {
                    warn("removals come last, so none was applied; `assent credential revoke` works even at a quota");
                }
            }
        })?;
        print(out, &change.item, Some(seq))?;
    }
    out.emit(&summary(total), || format!("{} applied", counted(total, "change")))?;
    Ok(ExitCode::SUCCESS)
}

/// In a build without the policy compiler, only the node checks a policy.
fn read_policy(path: &Path) -> Result<Vec<u8>, Box<dyn std::error::Error + Send + Sync>> {
    #[cfg(feature = "policy")]
    let source = crate::policies::policy::compiled(path).map(|(source, _)| source);
    #[cfg(not(feature = "policy"))]
    let source = bundle::read(path);
    source.map_err(|error| match error {
        CliError::Usage(cause) => cause.into(),
        other => other.into(),
    })
}

/// Prints a line of the plan, with the entry that recorded the change if it was applied.
fn print(out: Out, item: &Item, seq: Option<u64>) -> Result<(), CliError> {
    let Item { action, tenant, kind, name, detail, .. } = item;
    let value = json!({
        "action": action, "tenant": tenant, "kind": kind, "name": name, "detail": detail,
        "seq": seq.map(|seq| seq.to_string()),
    });
    out.emit(&value, || seq.map_or_else(|| line(item), |seq| format!("{} (entry {seq})", line(item))))
}

fn line(item: &Item) -> String {
    let parts = [(" ", &item.name), (": ", &item.detail)].into_iter().filter(|(_, text)| !text.is_empty());
    let rest: String = parts.map(|(separator, text)| format!("{separator}{}", plain(text))).collect();
    format!("{} {} {}{rest}", item.action.sign(), item.tenant, item.kind)
}
