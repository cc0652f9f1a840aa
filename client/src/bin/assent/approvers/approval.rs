//! `assent approval`: what waits for a person, and the answers.

use std::path::PathBuf;
use std::process::ExitCode;

use assent_sdk::{Client, v1};
use clap::{Args, Subcommand};

use crate::connection::context::Context;
use crate::connection::credentials::LocalRole;
use crate::files::json_of;
use crate::terminal::approvals;
use crate::terminal::lists::ListArgs;
use crate::terminal::output::{CliError, fields, warn};
use crate::terminal::response::ruling;
use crate::terminal::shell::operand;

/// Approval commands.
#[derive(Debug, Subcommand)]
pub enum Approval {
    /// List approvals; `--status pending` lists those that wait for a vote, and `--status approved` those that can be withdrawn
    List(ListArgs),
    /// Show an approval with the call's arguments
    Show {
        /// Approval ID
        #[arg(value_name = "APPROVAL")]
        approval: String,
        /// Tenant [default: the credential's]
        #[arg(long, default_value = "", hide_default_value = true)]
        tenant: String,
    },
    /// Vote on an approval, or withdraw one whose call has not started
    Resolve(ResolveArgs),
    /// Answer an approver's question, as the agent whose call waits
    Answer {
        /// Approval ID
        #[arg(value_name = "APPROVAL")]
        approval: String,
        /// The answer, which the approvers read
        #[arg(value_name = "TEXT")]
        answer: String,
        /// Subject to act as; requires a tenant-wide credential
        #[arg(long, default_value = "", hide_default_value = true)]
        subject: String,
    },
}

/// What a person answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Action {
    /// Approve the call
    Approve,
    /// Deny the call, or withdraw its approval before it starts; one denial is final
    Deny,
    /// Approve the same tool with the arguments in --inputs
    Modify,
    /// Ask the question in --because, which the agent and other approvers read
    RequestMoreInfo,
}

/// An answer.
#[derive(Debug, Args)]
pub struct ResolveArgs {
    /// Approval ID
    #[arg(value_name = "APPROVAL")]
    approval: String,
    /// Vote
    #[arg(value_enum)]
    action: Action,
    /// With modify: all arguments as JSON, or @FILE
    #[arg(long, value_name = "JSON|@FILE", default_value = "", hide_default_value = true)]
    inputs: String,
    /// Condition, such as max_amount_usd:5000; repeatable
    #[arg(long = "condition", value_name = "NAME:VALUE")]
    conditions: Vec<String>,
    /// Reason, recorded as a payload of the entry
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    because: String,
    /// With deny: a message for the agent, which does not see --because; at most 1,000 bytes
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    tell_agent: String,
    /// Sign the vote with the enrolled key in this file, after reviewing the call at the terminal
    #[arg(long, value_name = "FILE")]
    sign_with: Option<PathBuf>,
    /// With --sign-with: sign whatever arguments the node reports, without a review
    #[arg(long, requires = "sign_with")]
    yes: bool,
}

pub async fn run(context: &Context, command: Approval) -> Result<ExitCode, CliError> {
    match command {
        Approval::List(args) => approvals::list(context, args).await.map(|()| ExitCode::SUCCESS),
        Approval::Show { approval, tenant } => {
            approvals::approval(context, &tenant, &approval).await.map(|()| ExitCode::SUCCESS)
        }
        Approval::Answer { approval: approval_id, answer, subject } => {
            let request = v1::AnswerQuestionRequest { request_id: context.request_id(), approval_id, answer, subject };
            ruling(context, &context.client_as(LocalRole::Agent, "")?.answer(request, context.deadline()).await?)
        }
        Approval::Resolve(args) => {
            let action = match args.action {
                Action::Approve => v1::ApprovalAction::Approve,
                Action::Deny => v1::ApprovalAction::Deny,
                Action::Modify => v1::ApprovalAction::Modify,
                Action::RequestMoreInfo => v1::ApprovalAction::RequestMoreInfo,
            };
            let request = v1::ResolveApprovalRequest {
                request_id: context.request_id(),
                approval_id: args.approval,
                action: action.into(),
                inputs: json_of(args.inputs)?.into(),
                conditions: args.conditions,
                justification: args.because.into_bytes().into(),
                tell_agent: args.tell_agent,
            };
            let signed = match &args.sign_with {
                Some(key) => crate::approvers::signer::vote::cast(context, &request, key, args.yes).await?,
                None => None,
            };
            let mut answer = match signed {
                Some(answer) => answer,
                None => voter(context, &request).await?.resolve_approval(request, context.deadline()).await?,
            };
            let next = (!context.out().is_json())
                .then(|| explained(&mut answer, args.action, args.sign_with.is_some()))
                .flatten();
            let shown = ruling(context, &answer)?;
            if let Some(next) = next {
                warn(&next);
            }
            // The call of somebody else is denied, as its approver wanted.
            Ok(if is_counted(&answer) { ExitCode::SUCCESS } else { shown })
        }
    }
}

/// Whether the ledger counted a vote.
pub fn is_counted(vote: &v1::RulingResponse) -> bool {
    vote.details.iter().any(|detail| detail.name == "counted" && detail.value == "true")
}

/// Puts a vote's result in words for people, and returns what happens next.
fn explained(answer: &mut v1::RulingResponse, action: Action, is_signed: bool) -> Option<String> {
    let has = |name: &str| answer.codes.iter().any(|code| code.name == name);
    let plain = match action {
        Action::RequestMoreInfo if is_counted(answer) => Some(
            "The call keeps waiting. The agent and other approvers read your question; `assent approval show` shows the answer.",
        ),
        Action::Deny if is_counted(answer) => Some("The call has not started, and will not run on this approval."),
        Action::Deny if has("APPROVAL_CONSUMED") => {
            Some("Not counted: the call has already started, or its approval has expired.")
        }
        _ => None,
    };
    if let Some(text) = plain {
        return Some(text.to_owned());
    }
    if has("SIGNATURE_MISSING") {
        return Some(
            "Vote again with --sign-with FILE. If you have no key, see `assent signer request --help`.".to_owned(),
        );
    }
    if has("APPROVER_NOT_PERMITTED") {
        return Some(
            "Not counted: you have already approved, or lack the required role or a personal credential. An agent's credential never votes.".to_owned(),
        );
    }
    // The approval outlives a closed run: the agent can repeat the call in another.
    if let Some(denied) = answer.details.iter().find(|detail| detail.name == "denied" && detail.value != "RUN_CLOSED") {
        return Some(format!(
            "Your vote counts, but the policy then denied the call ({}). It will not run.",
            denied.value
        ));
    }
    let flag = if is_signed { " --sign-with FILE" } else { "" };
    let (is_void, is_approved) = (has("APPROVAL_VOID"), has("APPROVED") && answer.verdict() == v1::Verdict::Allow);
    let successor = answer.details.iter().find(|detail| detail.name == "successor");
    let command = successor.map(|successor| format!("`assent approval resolve {} approve{flag}`", successor.value));
    let void = "This approval no longer counts, because the policy, or the status of the run, the agent or a modifying approver, has changed since the call began to wait, or a payload of the call was erased.";
    match command {
        Some(command) if is_void => Some(format!("{void} The call now waits for a new approval: {command}")),
        Some(command) => Some(format!("The call now waits for a new approval: {command}")),
        None if is_void => {
            Some(format!("{void} No vote is needed: the active policy decides when the agent repeats the call."))
        }
        None if is_approved => {
            // `used` means that the approval takes no more votes.
            for status in answer.details.iter_mut().filter(|detail| detail.name == "status" && detail.value == "used") {
                "approved".clone_into(&mut status.value);
            }
            Some(
                "The call has not run yet. It starts when the agent repeats it, or immediately if the agent is waiting, unless the policy then denies it."
                    .to_owned(),
            )
        }
        None => None,
    }
}

/// A note for the approver of a call whose run is restricted.
async fn restriction(context: &Context, approval: &v1::ApprovalInfo) -> Result<Option<String>, CliError> {
    let request =
        v1::ListRequest { subject: approval.subject.clone(), status: "restricted".to_owned(), ..Default::default() };
    let runs = context.reader("")?.all_runs(request, || context.deadline()).await?;
    Ok(runs.iter().any(|run| run.run_id == approval.run_id).then(|| {
        let run = operand(&approval.run_id);
        format!("its run is restricted to reading, and approving does not lift that; `assent run set-mode {run} normal` does")
    }))
}

/// The client that casts a vote. A vote that lets the call run needs confirmation if the CLI picks the credential.
async fn voter(context: &Context, vote: &v1::ResolveApprovalRequest) -> Result<Client, CliError> {
    if matches!(vote.action(), v1::ApprovalAction::Deny | v1::ApprovalAction::RequestMoreInfo) {
        return context.client_as(LocalRole::Approver, "");
    }
    let facts = async {
        let (approval, summary) = approvals::known_approval(context, "", &vote.approval_id).await?;
        let call = approvals::approval_text(&approval, &summary);
        let mut terms: Vec<_> = vote.conditions.iter().map(|condition| ("condition", condition.clone())).collect();
        terms.extend(
            (!vote.inputs.is_empty())
                .then(|| ("runs instead with", String::from_utf8_lossy(&vote.inputs).into_owned())),
        );
        terms.extend(restriction(context, &approval).await?.map(|note| ("note", note)));
        Ok(format!("{call}\n{}", fields(&terms)))
    };
    context.confirmed_client((LocalRole::Approver, ""), facts, "Approve this call?").await
}
