//! `assent apply`: makes the ledger's tenants match files.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use assent_bundles::apply::{self, Action, Change, Declaration, Item, Ledger, Plan};
use clap::Args;
use serde_json::json;

use crate::connection::context::Context;
use crate::policies::bundle;
use crate::terminal::output::{CliError, NOT_ALLOWED, Out, counted, plain, warn};

/// The files and what to do with them.
#[derive(Debug, Args)]
#[command(
    after_help = "Exit codes: 0 no change is left to apply, 1 error or conflict, 2 invalid file, 3 drift (--dry-run only)."
)]
pub struct ApplyArgs {
    /// YAML or JSON file, a directory of such files, or - for standard input; repeatable
    #[arg(short, long = "file", value_name = "FILE|DIR", required = true, num_args = 1..)]
    files: Vec<PathBuf>,
    /// Print the plan and change nothing; exit with 3 if the ledger differs from the files
    #[arg(long)]
    dry_run: bool,
    /// Remove what a tenant's lists omit: disable principals, unlink subjects, revoke credentials, remove issuers, clear quotas, and deny all calls in environments
    #[arg(long)]
    prune: bool,
    /// With --prune, also disable every tenant that the files omit
    #[arg(long, requires = "prune")]
    all_tenants: bool,
}

pub async fn run(context: &Context, args: ApplyArgs) -> Result<ExitCode, CliError> {
    context.must_be_fresh("each change is a separate request")?;
    let declared = Declaration::read(&args.files, args.all_tenants, read_policy)?;
    #[cfg(feature = "policy")]
    let declared = declared.with_issuers_of_policies(|source| {
        let bundle = assent_kernel::bundle::compile(source).ok()?;
        Some(
            bundle
                .issuer_references()
                .map(|(names, restricts)| apply::IssuerReference::new(&names, restricts))
                .collect(),
        )
    });
    let (client, deadline) = (context.client()?, || context.deadline());
    let ledger = Ledger::new(&client, &deadline, bundle::note_activation);
    let Plan { changes, conflicts, notes, failure, review, .. } = apply::plan(ledger, &declared, args.prune).await?;
    let (out, total) = (context.out(), changes.len() as u64);
    if let Some(error) = failure {
        if !args.dry_run {
            revoke(out, changes).await?;
        }
        return Err(error.into());
    }
    for item in notes.iter().chain(&conflicts) {
        print(out, item, None)?;
    }
    let drift = notes.iter().filter(|item| item.action == Action::Drift).count() as u64;
    let summary = |applied: u64| json!({"action": "summary", "changes": total, "applied": applied, "conflicts": conflicts.len(), "drift": drift});
    let unresolved = counted(conflicts.len() as u64, "conflict");
    let left = if drift > 0 { format!("; {} to resolve by hand", counted(drift, "difference")) } else { String::new() };
    if total == 0 && conflicts.is_empty() {
        out.emit(&summary(0), || format!("no changes{left}"))?;
        return Ok(if args.dry_run && drift > 0 { ExitCode::from(NOT_ALLOWED) } else { ExitCode::SUCCESS });
    }
    if args.dry_run {
        for change in &changes {
            print(out, &change.item, None)?;
        }
        let planned = counted(total, "change");
        out.emit(&summary(0), || format!("{planned} planned, {unresolved}{left}; nothing was changed"))?;
        return Ok(ExitCode::from(NOT_ALLOWED));
    }
    if !conflicts.is_empty() {
        let done = match revoke(out, changes).await? {
            0 => "nothing was changed".to_owned(),
            count => format!("nothing was changed except {}", counted(count, "revocation")),
        };
        return Err(CliError::Failed(format!("the files have {unresolved} with the ledger; {done}")));
    }
    for warning in review.warnings(apply_all(out, changes).await?).await {
        warn(&format!("warning: {warning}"));
    }
    out.emit(&summary(total), || format!("{} applied{left}", counted(total, "change")))?;
    Ok(ExitCode::SUCCESS)
}

/// Applies only the explicit revocations, and returns the number of requests.
async fn revoke(out: Out, mut changes: Vec<Change<'_>>) -> Result<u64, CliError> {
    changes.retain(|change| change.is_revocation);
    let count = changes.len() as u64;
    apply_all(out, changes).await.map(|_| count)
}

/// Applies changes in order, and returns the position of the last one. After a failure it applies only revocations.
async fn apply_all(out: Out, changes: Vec<Change<'_>>) -> Result<u64, CliError> {
    // With --json, standard error has only the error's object.
    let report = |text: String| {
        if !out.is_json() {
            warn(&text);
        }
    };
    let (total, mut applied, mut last_seq) = (changes.len(), 0, 0);
    let (mut failure, mut is_reachable) = (None, true);
    for Change { item, is_revocation, step, .. } in changes {
        if failure.is_some() && !(is_revocation && is_reachable) {
            report(format!("not applied: {}", line(&item)));
            continue;
        }
        let error = match step.await {
            Ok(seq) => {
                (applied, last_seq) = (applied + 1, seq);
                print(out, &item, Some(seq)).err()
            }
            Err(error) => {
                // The first error is printed last, as the command's own.
                let cause = if failure.is_some() { format!(": {error}") } else { String::new() };
                report(format!("failed: {}{cause}", line(&item)));
                is_reachable = failure.is_none() || error.is_refusal();
                Some(error.into())
            }
        };
        failure = failure.or(error);
    }
    let Some(error) = failure else { return Ok(last_seq) };
    report(format!("{applied} of {total} changes were applied; fix the cause and repeat the command"));
    Err(error)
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
