//! `assent apply`: makes the ledger's tenants match files.
//!
//! Each kind of resource has one file, with its declaration, its offline check and its `plan`. To add a kind, give it a field in
//! [`tenants::Tenant`] and call it from `Tenant::resolve` and `tenants::plan`.

mod authorizations;
mod credentials;
mod documents;
mod issuers;
mod names;
mod plan;
mod policies;
mod principals;
mod retention;
mod tenants;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;
use serde_json::json;

use crate::connection::context::Context;
use crate::terminal::output::{CliError, NOT_ALLOWED, counted, warn};
use plan::{Ledger, Plan};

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
    /// Remove what a tenant's lists omit: disable principals, revoke credentials, remove issuers, and deny all calls in environments
    #[arg(long)]
    prune: bool,
    /// With --prune, also disable every tenant that the files omit
    #[arg(long, requires = "prune")]
    all_tenants: bool,
}

pub async fn run(context: &Context, args: ApplyArgs) -> Result<ExitCode, CliError> {
    context.must_be_fresh("each change is a separate request")?;
    let declared = documents::read(&args.files, args.all_tenants)?;
    let client = context.client()?;
    for (required, file) in &declared.origins {
        let (origin, file) = (client.cluster_info(context.deadline()).await?.origin, file.display());
        if origin != *required {
            return Err(CliError::Failed(format!(
                "{file} is for the ledger {required}, not {origin}; nothing was changed"
            )));
        }
    }
    let mut plan = Plan::new(Ledger { context, client: &client }, args.prune);
    tenants::plan(&mut plan, &declared.tenants, args.all_tenants).await?;
    let Plan { mut changes, conflicts, notes, .. } = plan;
    // Removals come last, so that a replacement exists before its predecessor stops working.
    // After the caller's own credential, nothing else could be revoked.
    let caller = client.whoami(context.deadline()).await.unwrap_or_default();
    changes.sort_by_key(|change| (change.item.action.is_removal(), change.item.is_credential_of(&caller)));
    let (out, total) = (context.out(), changes.len() as u64);
    for item in notes.iter().chain(&conflicts) {
        item.print(out, None)?;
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
            change.item.print(out, None)?;
        }
        out.emit(&summary(0), || format!("{} planned, {unresolved}; nothing was changed", counted(total, "change")))?;
        return Ok(ExitCode::from(NOT_ALLOWED));
    }
    if !conflicts.is_empty() {
        return Err(CliError::Failed(format!("the files have {unresolved} with the ledger; nothing was changed")));
    }
    let mut remaining = changes.into_iter().enumerate();
    while let Some((applied, change)) = remaining.next() {
        let seq = change.step.await.inspect_err(|_| {
            // With --json, standard error has only the error's object.
            if !out.is_json() {
                warn(&format!("failed: {}", change.item));
                remaining.by_ref().for_each(|(_, change)| warn(&format!("not applied: {}", change.item)));
                warn(&format!("{applied} of {total} changes were applied; fix the cause and repeat the command"));
            }
        })?;
        change.item.print(out, Some(seq))?;
    }
    out.emit(&summary(total), || format!("{} applied", counted(total, "change")))?;
    Ok(ExitCode::SUCCESS)
}
