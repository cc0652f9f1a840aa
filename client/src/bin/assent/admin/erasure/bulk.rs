//! Previews and confirms the erasure of a search or of a plan.

use std::path::{Path, PathBuf};

use assent_calls::TextSearch;
use assent_export::erasure::{Contents, Findings, Planned, Receipt};
use assent_sdk::v1;
use clap::Args;
use serde_json::json;

use super::findings::{report, to_text};
use super::search::{self, SearchOptions};
use crate::connection::context::Context;
use crate::connection::tenant_scope;

use crate::operators::anchor::holds::recorded_holds;
use crate::terminal::confirm;
use crate::terminal::output::{CliError, counted, table, warn};
use crate::terminal::shell::word;

/// The flags of a bulk erasure.
#[derive(Debug, Args)]
pub struct BulkArgs {
    /// Erase what `assent payload find TEXT` selects; repeatable
    #[arg(long, value_name = "TEXT")]
    matching: Vec<String>,
    #[command(flatten)]
    options: SearchOptions,
    /// File that lists the erasures; if it exists, its plan is completed
    #[arg(long, value_name = "FILE")]
    receipt: Option<PathBuf>,
    /// List the payloads and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

impl BulkArgs {
    /// The texts to search for, if the flags are consistent.
    fn checked_texts(&self, because: &str) -> Result<Option<TextSearch>, CliError> {
        let texts = (!self.matching.is_empty()).then(|| search::texts(&self.matching)).transpose()?;
        let found = texts.as_ref().and_then(|texts| texts.find(because.as_bytes()));
        let problem = if self.receipt.is_none() && !self.dry_run {
            "--matching needs --receipt FILE or --dry-run"
        } else if texts.is_none() && self.options.is_given() {
            "--scope, --partial and --since need --matching"
        } else if found.is_some_and(|found| found.is_whole) {
            "--because contains the text to erase, and would record it again; give a ticket number instead"
        } else {
            return Ok(texts);
        };
        Err(CliError::Usage(problem.to_owned()))
    }
}

pub async fn erase(context: &Context, tenant: &str, args: &BulkArgs, because: &str) -> Result<(), CliError> {
    context.must_be_fresh("a bulk erasure sends one request for each payload")?;
    let (texts, client) = (args.checked_texts(because)?, context.reader(tenant)?);
    tenant_scope::require(context, &client, tenant).await?;
    let origin = client.cluster_info(context.deadline()).await?.origin;
    let mut receipt = args.receipt.as_deref().map(|path| Receipt::open(path, &origin, tenant)).transpose()?;
    if let Some(receipt) = &mut receipt {
        receipt.reconcile(&client, context.deadline()).await?;
    }
    let findings = match &texts {
        Some(texts) => Some(args.options.search(&client.reader(tenant, context.deadline()), texts).await?),
        None if receipt.as_ref().is_some_and(|receipt| receipt.contents.has_plan) => None,
        None => {
            return Err(CliError::Failed("the receipt does not exist or has no plan; add --matching TEXT".to_owned()));
        }
    };
    let preview = Preview::new(findings.as_ref(), receipt.as_ref().map(|receipt| &receipt.contents));
    preview.warn_of_holds(&recorded_holds(context, tenant, 0).await.unwrap_or_default());
    let Some((mut receipt, path)) = receipt.zip(args.receipt.as_deref()).filter(|_| !args.dry_run) else {
        let value =
            json!({"dry_run": true, "to_erase": preview.count(), "found": findings.as_ref().map(Findings::to_json)});
        let total = counted(preview.count(), "payload");
        return context.out().emit(&value, || format!("{}Dry run: {total} would be erased.", preview.to_text()));
    };
    preview.warn(because);
    let is_shown = preview.count() > 0 && !args.yes;
    if is_shown {
        let question = format!("Erase {} of {tenant} permanently?", counted(preview.count(), "payload"));
        confirm::ask(&preview.to_text(), &question, "there is no terminal to confirm the erasure; add --yes")?;
    }
    if let Some(findings) = &findings {
        receipt.plan(findings)?;
    }
    let before = receipt.contents.erased.len();
    // A new client: the local node may have exited while the person was away.
    let result =
        async { Ok::<_, CliError>(receipt.complete(&context.client()?, because, context.deadline()).await?) }.await;
    let Contents { planned, erased, .. } = &receipt.contents;
    result.inspect_err(|_| warn(&unfinished(&receipt.contents, path)))?;
    let value = json!({
        "erased": erased.len() - before, "total": planned.len(), "receipt": path.to_string_lossy(),
        "search": findings.as_ref().map(Findings::summary),
    });
    context.out().emit(&value, || {
        let report = findings.as_ref().filter(|_| !is_shown).map(|findings| report(findings) + "\n");
        let (now, all) = (counted((erased.len() - before) as u64, "payload"), counted(planned.len() as u64, "erasure"));
        format!("{}Erased {now}. The receipt {} lists {all}.", report.unwrap_or_default(), path.display())
    })
}

fn unfinished(contents: &Contents, path: &Path) -> String {
    let (left, all, path) = (contents.pending().count(), contents.planned.len(), path.to_string_lossy());
    let command = format!("assent payload erase --tenant {} --receipt {}", word(&contents.tenant), word(&path));
    format!("{left} of {all} planned payloads are NOT confirmed as erased. To continue: `{command}`")
}

/// The payloads that the command would erase.
struct Preview<'a> {
    findings: Option<&'a Findings>,
    /// Those of an earlier plan that the search did not find again.
    earlier: Vec<Planned>,
}

impl<'a> Preview<'a> {
    fn new(findings: Option<&'a Findings>, receipt: Option<&Contents>) -> Self {
        let is_found = |payload: &Planned| {
            findings.is_some_and(|all| all.selected.contains_key(&(payload.seq, payload.commitment)))
        };
        let mut earlier: Vec<Planned> =
            receipt.into_iter().flat_map(Contents::pending).filter(|payload| !is_found(payload)).cloned().collect();
        earlier.sort_by_key(|payload| payload.seq);
        Preview { findings, earlier }
    }

    fn count(&self) -> u64 {
        (self.earlier.len() + self.findings.map_or(0, |findings| findings.selected.len())) as u64
    }

    fn warn_of_holds(&self, holds: &[v1::HoldInfo]) {
        for hold in holds {
            let found = self.findings.iter().flat_map(|findings| findings.selected.keys().map(|(seq, _)| *seq));
            let covered = hold.from_seq..=hold.through_seq.unwrap_or(u64::MAX);
            let count =
                found.chain(self.earlier.iter().map(|payload| payload.seq)).filter(|seq| covered.contains(seq)).count();
            if count > 0 {
                warn(&format!(
                    "warning: legal hold {} prevents erasing {}",
                    hold.name,
                    counted(count as u64, "payload")
                ));
            }
        }
    }

    /// Warns of what the flags do not show.
    fn warn(&self, because: &str) {
        let earlier = counted(self.earlier.len() as u64, "payload");
        match self.findings {
            _ if self.earlier.is_empty() => {}
            Some(_) => warn(&format!("note: this also erases {earlier} that an earlier search planned in the receipt")),
            None if because.is_empty() => {}
            None => warn("note: --because is recorded with each erasure; make sure that it does not name the person"),
        }
    }

    fn to_text(&self) -> String {
        let mut text = self.findings.map(|findings| to_text(findings) + "\n").unwrap_or_default();
        if !self.earlier.is_empty() {
            let row =
                |payload: &Planned| vec![payload.seq.to_string(), payload.role.clone(), payload.commitment.to_string()];
            let rows: Vec<Vec<String>> = self.earlier.iter().map(row).collect();
            text += &format!("Planned in the receipt:\n{}", table(&["SEQ", "PAYLOAD", "COMMITMENT"], &rows));
        }
        text
    }
}
