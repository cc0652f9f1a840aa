//! The record of what the check has done: whether it is there, of this content, provable, and comes to the same when it is decided again.

use std::path::Path;
use std::time::Duration;

use assent_calls::kind;
use assent_ledger::entry::EntryView;
use assent_sdk::{ClientError, Trust};
use serde_json::Value;
use tokio::process::Command;
use tokio::time::{Instant, sleep};

use super::Deployment;
use super::report::{Found, Report};
use crate::files;
use crate::terminal::output::counted_as;

pub(super) const DECISION: &str = kind::DECISION;
const BEGUN: &str = kind::REDEMPTION;
const ENDED: &str = kind::OUTCOME;
const APPROVED: &str = kind::VOTE;

/// What `assent-verify replay` exits with when calls cannot be decided again, because their arguments are missing.
const INCOMPLETE: i32 = 21;
/// The exit code of `assent-verify` when it cannot read its input.
const USAGE: i32 = 2;
/// How long the ledger may take to seal what was done last.
const SEALS_WITHIN: Duration = Duration::from_secs(120);
const LOOK_EVERY: Duration = Duration::from_secs(1);

impl Deployment<'_> {
    /// A run's entries of a type.
    pub(super) async fn leaves(&self, part: &str, kind: &str) -> Result<Vec<(u64, Vec<u8>)>, Found> {
        self.leaves_of_run(self.run_of(part), kind).await
    }

    async fn leaves_of_run(&self, run_id: String, kind: &str) -> Result<Vec<(u64, Vec<u8>)>, Found> {
        let run = self.reader.reader(&self.plan.tenant, self.context.deadline()).in_run(&run_id);
        let wrap = |e: ClientError| Found::NotRun(format!("the record cannot be read: {e}"));
        let entries = run.of_kind(kind).entries().await.map_err(wrap)?;
        Ok(entries.collect().await.map_err(wrap)?.into_iter().map(|entry| (entry.seq, entry.leaf.to_vec())).collect())
    }

    /// Decision, beginning and end of the only call of a run, in this order.
    pub(super) async fn followed(&self, part: &str) -> Result<String, Found> {
        let mut order = Vec::new();
        for kind in [DECISION, BEGUN, ENDED] {
            match self.leaves(part, kind).await?.as_slice() {
                [(seq, _)] => order.push(*seq),
                found => {
                    return Err(Found::Broken(format!("the record has {} {kind} entries instead of one", found.len())));
                }
            }
        }
        let is_in_order = order.is_sorted();
        let order: Vec<String> = order.iter().map(u64::to_string).collect();
        if is_in_order {
            Ok(format!("entries {}", order.join(", ")))
        } else {
            Err(Found::Broken("the entries are out of order".to_owned()))
        }
    }

    /// The entries of a type that the allowed call has left. If none is visible, the absence of other entries proves nothing.
    pub(super) async fn of_allowed_call(&self, kind: &str) -> Result<Vec<(u64, Vec<u8>)>, Found> {
        let leaves = self.leaves("allowed", kind).await?;
        if leaves.is_empty() {
            return Err(Found::NotRun(format!("the record of this tenant shows no {kind} for the allowed call")));
        }
        Ok(leaves)
    }

    /// Checks that no tool was begun in a run, and returns the number of its decisions.
    pub(super) async fn not_begun(&self, part: &str) -> Result<usize, Found> {
        self.of_allowed_call(BEGUN).await?;
        let (decided, begun) = (self.leaves(part, DECISION).await?, self.leaves(part, BEGUN).await?);
        match begun.first() {
            Some((seq, _)) => Err(Found::Broken(format!("entry {seq} records that a tool was started"))),
            None => Ok(decided.len()),
        }
    }

    /// Holds the arguments on the record against those that were sent.
    pub(super) async fn compared(&self, part: &str) -> Found {
        let compared = async {
            let leaves = self.leaves(part, DECISION).await?;
            let (seq, leaf) = leaves.first().ok_or_else(|| Found::not_run("the record shows no decision"))?;
            let view = EntryView::parse(leaf).map_err(|e| Found::Broken(e.to_string()))?;
            let inputs = view.payloads().find(|payload| payload.role == "input");
            let inputs = inputs.ok_or_else(|| Found::Broken("the decision has no input".to_owned()))?;
            let payload =
                self.reader.verified_payload((view.tenant, *seq), &inputs.commitment, self.context.deadline());
            let payload = match payload.await {
                Ok(Some(payload)) => payload,
                Err(ClientError::Protocol(problem)) => return Err(Found::Broken(problem)),
                Ok(None) | Err(ClientError::Refused { .. }) => {
                    return Err(Found::LeftOut("requires an auditor's credential, which may read arguments"));
                }
                Err(error) => return Err(Found::not_run(error)),
            };
            let recorded: Value = serde_json::from_slice(&payload.content).map_err(|e| Found::Broken(e.to_string()))?;
            let is_same = recorded == self.plan.allowed.arguments;
            if is_same {
                Ok(format!("entry {seq}"))
            } else {
                Err(Found::Broken(format!("entry {seq} is about {recorded}")))
            }
        };
        Found::from(compared.await)
    }

    /// The approver of the last vote on an approval that this run opened.
    pub(super) async fn signed_for(&self, run: &str, approval: &str) -> Result<String, Found> {
        self.of_allowed_call(DECISION).await?;
        for (seq, leaf) in self.leaves_of_run(run.to_owned(), APPROVED).await?.into_iter().rev() {
            let view = EntryView::parse(&leaf).map_err(|e| Found::Broken(e.to_string()))?;
            if let Some(actor) = view.actor.as_deref().filter(|_| view.body.contains(approval)) {
                return Ok(format!("entry {seq} names {actor}"));
            }
        }
        Err(Found::Broken(format!("the record does not name the approver of approval {approval}")))
    }

    /// Has the entries of the allowed call proven under a root that a quorum has signed.
    pub(super) async fn proven(&self, report: &mut Report) {
        let proven = async {
            let (mut cosigners, mut size) = (0, 0);
            for kind in [DECISION, BEGUN, ENDED] {
                for (seq, _) in self.of_allowed_call(kind).await? {
                    let proven = self.sealed(seq).await?;
                    (cosigners, size) = (proven.checkpoint.cosigned.valid.len(), proven.checkpoint.verified.size().0);
                }
            }
            Ok(format!(
                "under the root of {size} entries, which {} signed",
                counted_as(cosigners, "node has", "nodes have")
            ))
        };
        report.add("4.1", "The record is sealed, and each entry can be proven", proven.await);
    }

    async fn sealed(&self, seq: u64) -> Result<assent_sdk::ProvenEntry, Found> {
        let until = Instant::now() + SEALS_WITHIN;
        loop {
            match self.reader.prove(seq, self.context.deadline()).await {
                Err(ClientError::Refused { code, .. }) if code == "NOT_SEALED" && Instant::now() < until => {
                    sleep(LOOK_EVERY).await;
                }
                proven => return proven.map_err(|e| Found::Broken(format!("entry {seq}: {e}"))),
            }
        }
    }

    /// Has `assent-verify` decide the whole record again.
    pub(super) async fn decided_again(&self, report: &mut Report, trust: &Trust, export: Option<&Path>) {
        let promise = "Replaying the record gives the same decisions";
        let Some(export) = export else {
            return report.add("3.1", promise, Found::LeftOut("requires --export, a directory from `assent export`"));
        };
        report.add("3.1", promise, self.replayed(trust, export).await);
    }

    async fn replayed(&self, trust: &Trust, export: &Path) -> Result<String, Found> {
        // `assent-verify` checks an export only against the export's own checkpoint, which any ledger could have written.
        let checkpoint = files::read(&export.join("checkpoint")).map_err(Found::not_run)?;
        let checked = trust.checkpoint(&self.reader, &checkpoint).await;
        checked.map_err(|e| Found::NotRun(format!("the export cannot be verified as one of this ledger: {e}")))?;
        let own = std::env::current_exe().ok().and_then(|own| own.canonicalize().ok());
        let beside = own.map(|own| own.with_file_name("assent-verify")).filter(|path| path.is_file());
        let program = beside.unwrap_or_else(|| "assent-verify".into());
        let output = Command::new(&program).arg("replay").arg(export).output().await;
        let output = output.map_err(|e| Found::NotRun(format!("cannot run {}: {e}", program.display())))?;
        let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        let summary = printed.lines().find(|line| line.starts_with("REPLAYED"));
        let line = summary.or(printed.lines().next()).unwrap_or("it printed nothing").to_owned();
        match output.status.code() {
            Some(0) if line.contains("including 0 calls") => {
                Err(Found::NotRun("the export has no call that can be replayed".to_owned()))
            }
            Some(0) if summary.is_some() => Ok(line),
            Some(INCOMPLETE) => Err(Found::LeftOut("requires an export with --payloads, by an auditor of the tenant")),
            Some(0 | USAGE) | None => Err(Found::NotRun(line)),
            Some(_) => Err(Found::Broken(line)),
        }
    }
}
