//! `assent intents settle`: records the outcome of calls whose executor did not know it, one by one or in bulk.

use std::collections::BTreeSet;
use std::process::ExitCode;

use assent_ledger::ids::Time;
use assent_sdk::{Client, v1};
use clap::Args;
use serde_json::json;

use crate::connection::context::Context;
use crate::connection::credentials::LocalRole;
use crate::getting_started::calls::{CallRecord, CallState, History, Selection, with_results};
use crate::terminal::clock;
use crate::terminal::output::{CliError, NOT_ALLOWED, warn};
use crate::terminal::response::outcome;

/// The calls to settle, and their outcome.
#[derive(Debug, Args)]
pub struct SettleArgs {
    /// Decision ID
    #[arg(value_name = "DECISION", required_unless_present = "all", requires = "seq")]
    #[arg(conflicts_with_all = ["all", "agent", "environment", "tool", "run", "unreported_for"])]
    decision: Option<String>,
    /// Sequence number of the decision's entry
    #[arg(long, conflicts_with = "all")]
    seq: Option<u64>,
    /// Settle every selected call that was reported as unknown, has run too long without a report, or is suspended and cannot resume
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    selection: Selection,
    /// With --all: the age after which a call without a report no longer counts as running
    #[arg(long, value_name = "AGE", default_value = "1h", value_parser = clock::time)]
    unreported_for: Time,
    /// Outcome to record
    #[arg(long, value_enum)]
    status: Finding,
    /// How the outcome was determined
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    because: String,
}

/// An outcome that a person has established.
#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum Finding {
    /// The call had its effect
    Success,
    /// The call definitely had no effect, and may be retried
    Failure,
}

impl SettleArgs {
    fn request(&self, context: &Context, decision_id: &str, seq: u64) -> v1::SettleRequest {
        let status = match self.status {
            Finding::Success => v1::Completion::Success,
            Finding::Failure => v1::Completion::Failure,
        };
        v1::SettleRequest {
            request_id: context.request_id(),
            decision_id: decision_id.to_owned(),
            seq,
            status: status.into(),
            justification: self.because.clone().into_bytes().into(),
        }
    }

    /// The client that settles. Settling frees budgets and permits retries, so a picked credential needs confirmation.
    async fn client(
        &self,
        history: &History<'_>,
        calls: impl Future<Output = Result<Vec<CallRecord>, CliError>>,
    ) -> Result<Client, CliError> {
        let facts = async { with_results(history, calls.await?).await };
        let question = match self.status {
            Finding::Success => "Record the outcome as success?",
            Finding::Failure => "Record the outcome as failure, which permits a retry?",
        };
        history.context.confirmed_client((LocalRole::Admin, ""), facts, question).await
    }
}

pub async fn settle(context: &Context, args: SettleArgs) -> Result<ExitCode, CliError> {
    let history = History::new(context, String::new())?;
    let Some((decision_id, seq)) = args.decision.as_ref().zip(args.seq) else {
        return settle_all(&history, &args).await;
    };
    let call = async {
        let found = history.open_from(seq).await?.into_iter().find(|call| call.decision_id == *decision_id);
        let none = || CliError::Failed(format!("decision {decision_id} at entry {seq} has no outcome to settle"));
        found.map(|call| vec![call]).ok_or_else(none)
    };
    let client = args.client(&history, call).await?;
    outcome(context, &client.settle(args.request(context, decision_id, seq), context.deadline()).await?)
}

async fn settle_all(history: &History<'_>, args: &SettleArgs) -> Result<ExitCode, CliError> {
    let context = history.context;
    context.must_be_fresh("--all sends one request for each call")?;
    let calls = unsettled(history, args).await?;
    if calls.is_empty() {
        return context
            .out()
            .emit(&json!({"settled": []}), || "nothing to settle".to_owned())
            .map(|()| ExitCode::SUCCESS);
    }
    let client = args.client(history, async { Ok(calls.clone()) }).await?;
    let mut settled = Vec::new();
    for call in &calls {
        let answer = client.settle(args.request(context, &call.decision_id, call.seq), context.deadline()).await;
        let answer = answer.inspect_err(|_| {
            warn(&format!("{} of {} calls were settled before this error", settled.len(), calls.len()));
        })?;
        // Otherwise its outcome was reported in the meantime.
        if answer.verdict() == v1::Verdict::Allow {
            settled.push(call.decision_id.as_str());
        }
    }
    context
        .out()
        .emit(&json!({"settled": settled}), || format!("{} of {} calls settled", settled.len(), calls.len()))?;
    Ok(if settled.len() == calls.len() { ExitCode::SUCCESS } else { ExitCode::from(NOT_ALLOWED) })
}

/// The selected calls without an outcome, except those that may still be running or resume.
async fn unsettled(history: &History<'_>, args: &SettleArgs) -> Result<Vec<CallRecord>, CliError> {
    let started = started_intents(history.context, &history.client).await?;
    let started: BTreeSet<u64> = started.iter().map(|intent| intent.seq).collect();
    let Some(oldest) = started.first() else { return Ok(Vec::new()) };
    let mut calls = history.open_from(*oldest).await?;
    calls.retain(|call| {
        let is_over = match call.state {
            CallState::Running => call.time <= args.unreported_for,
            state => state != CallState::Suspended,
        };
        is_over && started.contains(&call.seq) && args.selection.admits(call)
    });
    Ok(calls)
}

/// The executions of the credential's tenant that started and have no known outcome, including suspended ones.
pub async fn started_intents(context: &Context, client: &Client) -> Result<Vec<v1::IntentInfo>, CliError> {
    let intents = client.all_intents(v1::ListRequest::default(), || context.deadline()).await?;
    Ok(intents.into_iter().filter(|intent| !intent.redeemer.is_empty()).collect())
}
