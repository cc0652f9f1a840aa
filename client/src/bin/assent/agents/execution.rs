//! `assent redeem` and `assent complete`: claim a decision and record its outcome.

use std::process::ExitCode;

use assent_ledger::hash::Hash;
use assent_sdk::v1;
use clap::{Args, Subcommand};

use crate::agents::label::LabelArgs;
use crate::approvers::settlement::{SettleArgs, settle};
use crate::connection::context::Context;
use crate::connection::credentials::LocalRole;
use crate::files::{bytes_of, content_of};
use crate::terminal::clock;
use crate::terminal::lists::{self, ListArgs};
use crate::terminal::output::CliError;
use crate::terminal::response::{outcome, ruling};

/// A decision, as `assent evaluate` prints it.
#[derive(Debug, Args)]
pub struct DecisionArgs {
    /// Decision ID
    #[arg(value_name = "DECISION")]
    decision: String,
    /// Sequence number of the decision's entry
    #[arg(long)]
    seq: u64,
}

/// What is about to run.
#[derive(Debug, Args)]
pub struct RedeemArgs {
    #[command(flatten)]
    of: DecisionArgs,
    /// Salt returned with the decision, in hexadecimal
    #[arg(long, value_name = "HEX")]
    salt: String,
    /// Tool that is about to run
    #[arg(long)]
    tool: String,
    /// Arguments as JSON, or @FILE; byte for byte as they were evaluated
    #[arg(long, value_name = "JSON|@FILE", default_value = "{}")]
    inputs: String,
    /// Environment
    #[arg(long, default_value = "prod")]
    environment: String,
    /// Subject to act as; requires a tenant-wide credential
    #[arg(long, default_value = "", hide_default_value = true)]
    subject: String,
    /// Media type of the inputs [default: application/json]
    #[arg(long, value_name = "TYPE", default_value = "", hide_default_value = true)]
    content_type: String,
    /// Delegation chain as it was evaluated, nearest subject first; repeatable
    #[arg(long = "on-behalf-of", value_name = "SUBJECT")]
    on_behalf_of: Vec<String>,
    /// Name of this executor, if the decision names one
    #[arg(long, default_value = "", hide_default_value = true)]
    audience: String,
}

/// How an execution ended.
#[derive(Debug, Clone, Copy, clap::ValueEnum)]
pub enum Ended {
    /// The call succeeded
    Success,
    /// The call failed and had no effect
    Failure,
    /// The call seems to have had no effect; its amount stays charged
    PresumedFailure,
    /// The call may or may not have had its effect
    Unknown,
    /// The call has paused; an identical call in the same run resumes it
    Suspended,
}

/// What came of it.
#[derive(Debug, Args)]
pub struct CompleteArgs {
    #[command(flatten)]
    of: DecisionArgs,
    /// Outcome of the call
    #[arg(long, value_enum)]
    status: Ended,
    /// Tool output, or @FILE; recorded byte for byte
    #[arg(long, value_name = "TEXT|@FILE", default_value = "", hide_default_value = true)]
    output: String,
    /// Media type of the output [default: application/json]
    #[arg(long, value_name = "TYPE", default_value = "", hide_default_value = true)]
    content_type: String,
    /// Redacted output, or @FILE [default: nothing was redacted]
    #[arg(long, value_name = "TEXT|@FILE")]
    redacted: Option<String>,
    #[command(flatten)]
    labels: LabelArgs,
    /// Fulfilled obligation with the SHA-256 of its proof; repeatable
    #[arg(long, value_name = "KIND=HASH")]
    fulfilled: Vec<String>,
    /// Tokens used [default: the reserved amount]
    #[arg(long, value_name = "COUNT")]
    tokens: Option<u64>,
    /// Cost in millionths of a US dollar [default: the reserved amount]
    #[arg(long, value_name = "MICRO_USD")]
    cost: Option<u64>,
    /// Duration of the call in milliseconds, or with a unit such as 2s
    #[arg(long, value_name = "MS", default_value_t = 0, value_parser = clock::milliseconds)]
    duration_ms: u64,
}

/// Commands about outstanding decisions.
#[derive(Debug, Subcommand)]
pub enum Intents {
    /// List open decisions; states: waiting (not redeemed), redeemed (outcome not known), suspended, void (cannot start or resume)
    List(ListArgs),
    /// Record the outcome of a call whose executor crashed or reported `unknown`
    Settle(SettleArgs),
}

pub async fn intents(context: &Context, command: Intents) -> Result<ExitCode, CliError> {
    match command {
        Intents::List(args) => lists::intents(context, args).await.map(|()| ExitCode::SUCCESS),
        Intents::Settle(args) => settle(context, args).await,
    }
}

pub async fn redeem(context: &Context, args: RedeemArgs) -> Result<ExitCode, CliError> {
    let salt = hex::decode(&args.salt).map_err(|_| CliError::Usage("--salt must be hexadecimal".to_owned()))?;
    let call = v1::EvaluateRequest {
        environment: args.environment,
        subject: args.subject,
        tool: args.tool,
        inputs: content_of(args.inputs, &args.content_type)?.into(),
        content_type: args.content_type,
        context: (!args.on_behalf_of.is_empty())
            .then(|| v1::CallContext { on_behalf_of: args.on_behalf_of, ..v1::CallContext::default() }),
        ..v1::EvaluateRequest::default()
    };
    let request = v1::RedeemRequest {
        request_id: context.request_id(),
        decision_id: args.of.decision,
        seq: args.of.seq,
        request_hash: Vec::new().into(),
        call: Some(call),
        request_salt: salt.into(),
        audience: args.audience,
    };
    ruling(context, &context.client_as(LocalRole::Agent, "")?.redeem(request, context.deadline()).await?)
}

pub async fn complete(context: &Context, args: CompleteArgs) -> Result<ExitCode, CliError> {
    let status = match args.status {
        Ended::Success => v1::Completion::Success,
        Ended::Failure => v1::Completion::Failure,
        Ended::PresumedFailure => v1::Completion::PresumedFailure,
        Ended::Unknown => v1::Completion::Unknown,
        Ended::Suspended => v1::Completion::Suspended,
    };
    // Who reports one figure reports both: what is not given was not used.
    let used = (args.tokens.is_some() || args.cost.is_some())
        .then(|| v1::Usage { tokens: args.tokens.unwrap_or(0), cost_micro_usd: args.cost.unwrap_or(0) });
    let request = v1::CompleteRequest {
        request_id: context.request_id(),
        decision_id: args.of.decision,
        seq: args.of.seq,
        status: status.into(),
        duration_ms: args.duration_ms,
        content_type: args.content_type,
        output: bytes_of(args.output)?.into(),
        redacted: args.redacted.map(bytes_of).transpose()?.map(Into::into),
        taint: args.labels.read()?,
        fulfilled: args.fulfilled.iter().map(|text| fulfilled(text)).collect::<Result<_, _>>()?,
        usage: used,
    };
    outcome(context, &context.client_as(LocalRole::Agent, "")?.complete(request, context.deadline()).await?)
}

fn fulfilled(text: &str) -> Result<v1::FulfilledObligation, CliError> {
    let wrong =
        || CliError::Usage(format!("--fulfilled {text}: give KIND=HASH, the hash as 64 hexadecimal characters"));
    let (kind, proof) = text.split_once('=').ok_or_else(wrong)?;
    let proof: Hash = proof.parse().map_err(|_| wrong())?;
    Ok(v1::FulfilledObligation { kind: kind.to_owned(), proof: proof.as_bytes().to_vec().into() })
}
