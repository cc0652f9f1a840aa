//! `assent run`: runs, their modes, their taint, and their steps besides calls.

use assent_sdk::{Client, v1};
use clap::{Args, Subcommand};

use crate::agents::label::LabelArgs;
use crate::connection::context::Context;
use crate::connection::credentials::LocalRole;
use crate::files::bytes_of;
use crate::terminal::lists::{self, ListArgs};
use crate::terminal::output::{CliError, fields};
use crate::terminal::response::recorded;

/// Run commands.
#[derive(Debug, Subcommand)]
pub enum Run {
    /// Open a run
    Open(OpenArgs),
    /// Close a run
    Close(RunArgs),
    /// List runs with their modes, counters and taint
    List(ListArgs),
    /// Restrict or quarantine a run, or lift a restriction (tenant admin)
    SetMode(SetModeArgs),
    /// Release a run from quarantine (an approver or admin who is neither its subject nor the subject's owner)
    Release(ReleaseArgs),
    /// Attach taint labels to an open run; taint cannot be removed
    Taint(TaintArgs),
    /// Record a step other than a call, so that the run can be replayed
    Step(StepArgs),
}

/// A run.
#[derive(Debug, Args)]
pub struct RunArgs {
    /// Run ID
    #[arg(value_name = "RUN")]
    run: String,
    /// Subject to act as; requires a tenant-wide credential
    #[arg(long, default_value = "", hide_default_value = true)]
    subject: String,
}

/// A new run.
#[derive(Debug, Args)]
pub struct OpenArgs {
    #[command(flatten)]
    run: RunArgs,
    /// Parent run
    #[arg(long, value_name = "RUN", default_value = "", hide_default_value = true)]
    parent: String,
}

/// What a run may still do.
#[derive(Debug, Clone, Copy, clap::ValueEnum)]
pub enum Mode {
    /// Everything that the policy allows
    Normal,
    /// Read-only tools
    Restricted,
    /// Only tools that the policy marks as safe in quarantine; open decisions become void
    Quarantined,
}

impl Mode {
    const fn name(self) -> &'static str {
        match self {
            Mode::Normal => "normal",
            Mode::Restricted => "restricted",
            Mode::Quarantined => "quarantined",
        }
    }
}

/// A run's mode.
#[derive(Debug, Args)]
pub struct SetModeArgs {
    /// Run ID
    #[arg(value_name = "RUN")]
    run: String,
    /// New mode; only `assent run release` lifts a quarantine
    #[arg(value_enum)]
    mode: Mode,
    /// Tenant [default on the local node: local]
    #[arg(long, default_value = "", hide_default_value = true)]
    tenant: String,
    /// Reason, recorded as a payload of the entry
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    because: String,
}

/// A run that may go on.
#[derive(Debug, Args)]
pub struct ReleaseArgs {
    /// Run ID
    #[arg(value_name = "RUN")]
    run: String,
    /// Tenant [default on the local node: local]
    #[arg(long, default_value = "", hide_default_value = true)]
    tenant: String,
    /// Reason, recorded as a payload of the entry
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    because: String,
}

/// Taint.
#[derive(Debug, Args)]
pub struct TaintArgs {
    #[command(flatten)]
    run: RunArgs,
    #[command(flatten)]
    labels: LabelArgs,
    /// Decision, message or memory entry that the data came from
    #[arg(long, value_name = "ID", default_value = "", hide_default_value = true)]
    propagated_from: String,
}

/// What a step was.
#[derive(Debug, Clone, Copy, clap::ValueEnum)]
pub enum StepKind {
    /// Context was retrieved
    Retrieval,
    /// A model produced output
    ModelOutput,
    /// The run produced its result
    FinalOutput,
    /// The user wrote to the agent; needs kernel version 13
    UserInput,
}

/// A step.
#[derive(Debug, Args)]
pub struct StepArgs {
    #[command(flatten)]
    run: RunArgs,
    /// Kind of step
    #[arg(long, value_enum)]
    kind: StepKind,
    /// End user who wrote a user-input step; said() reads it only for calls with the same --user
    #[arg(long, value_name = "ID", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    user: Option<String>,
    /// Name of the source, such as a model or a collection
    #[arg(long, value_name = "NAME", default_value = "", hide_default_value = true)]
    source: String,
    /// Content, or @FILE; recorded byte for byte
    #[arg(long, value_name = "TEXT|@FILE", default_value = "", hide_default_value = true)]
    content: String,
    /// Media type of the content [default: text/plain for user-input, otherwise application/json]
    #[arg(long, value_name = "TYPE", default_value = "", hide_default_value = true)]
    content_type: String,
    #[command(flatten)]
    labels: LabelArgs,
}

pub async fn run(context: &Context, command: Run) -> Result<(), CliError> {
    let (answer, text) = match command {
        Run::List(args) => return lists::runs(context, args).await,
        Run::Open(OpenArgs { run: RunArgs { run, subject }, parent }) => {
            let text = format!("run {run} opened");
            let request =
                v1::OpenRunRequest { request_id: context.request_id(), run_id: run, subject, parent_run_id: parent };
            (context.client()?.open_run(request, context.deadline()).await?, text)
        }
        Run::Close(RunArgs { run, subject }) => {
            let text = format!("run {run} closed");
            let request = v1::CloseRunRequest { request_id: context.request_id(), run_id: run, subject };
            (context.client()?.close_run(request, context.deadline()).await?, text)
        }
        Run::SetMode(SetModeArgs { run, mode, tenant, because }) => {
            let (text, tenant) = (format!("run {run} is {}", mode.name()), context.tenant(tenant)?);
            let client = match mode {
                Mode::Normal => lifter(context, &tenant, &run, "Lift this run's restriction?").await?,
                Mode::Restricted | Mode::Quarantined => context.client_as(LocalRole::Admin, &tenant)?,
            };
            let mode = match mode {
                Mode::Normal => v1::RunMode::Normal,
                Mode::Restricted => v1::RunMode::Restricted,
                Mode::Quarantined => v1::RunMode::Quarantined,
            };
            let request = v1::SetRunModeRequest {
                request_id: context.request_id(),
                tenant,
                run_id: run,
                mode: mode.into(),
                justification: because.into_bytes().into(),
            };
            (client.set_run_mode(request, context.deadline()).await?, text)
        }
        Run::Release(ReleaseArgs { run, tenant, because }) => {
            let (text, tenant) = (format!("run {run} released"), context.tenant(tenant)?);
            let client = lifter(context, &tenant, &run, "Release this run from quarantine?").await?;
            let request = v1::ReleaseQuarantineRequest {
                request_id: context.request_id(),
                tenant,
                run_id: run,
                justification: because.into_bytes().into(),
            };
            (client.release_quarantine(request, context.deadline()).await?, text)
        }
        Run::Taint(args) => taint(context, args).await?,
        Run::Step(args) => step(context, args).await?,
    };
    recorded(context, &answer, &text)
}

/// The client that lets a run do more; it needs confirmation if the CLI picks the credential.
async fn lifter(context: &Context, tenant: &str, run: &str, question: &str) -> Result<Client, CliError> {
    let facts = async {
        let client = context.reader(tenant)?;
        let runs = client.all_runs(v1::ListRequest::default(), || context.deadline()).await?;
        let found = runs.into_iter().find(|found| found.run_id == run);
        let found =
            found.ok_or_else(|| CliError::Failed(format!("there is no run {run}; `assent run list` lists them")))?;
        Ok(fields(&[("run", found.run_id), ("agent", found.subject), ("mode", found.mode)]))
    };
    context.confirmed_client((LocalRole::Admin, tenant), facts, question).await
}

async fn taint(context: &Context, args: TaintArgs) -> Result<(v1::CommandResponse, String), CliError> {
    let RunArgs { run, subject } = args.run;
    let mut labels = args.labels.read()?;
    if labels.is_empty() {
        return Err(CliError::Usage("give at least one --label SOURCE:ORIGIN, such as web:example.com".to_owned()));
    }
    for label in &mut labels {
        label.propagated_from.clone_from(&args.propagated_from);
    }
    let shown: Vec<String> = labels.iter().map(|label| format!("{}:{}", label.source, label.origin)).collect();
    let text = format!("run {run} tainted by {}", shown.join(", "));
    let request = v1::AttachTaintRequest { request_id: context.request_id(), run_id: run, subject, labels };
    Ok((context.client_as(LocalRole::Admin, "")?.attach_taint(request, context.deadline()).await?, text))
}

async fn step(context: &Context, args: StepArgs) -> Result<(v1::CommandResponse, String), CliError> {
    let RunArgs { run, subject } = args.run;
    let (kind, name) = match args.kind {
        StepKind::Retrieval => (v1::StepKind::Retrieval, "retrieval"),
        StepKind::ModelOutput => (v1::StepKind::ModelOutput, "model output"),
        StepKind::FinalOutput => (v1::StepKind::FinalOutput, "final output"),
        StepKind::UserInput => (v1::StepKind::UserInput, "user input"),
    };
    let is_plain = kind == v1::StepKind::UserInput && args.content_type.is_empty();
    let text = format!("{name} of run {run} recorded");
    let request = v1::RecordStepRequest {
        request_id: context.request_id(),
        run_id: run,
        subject,
        kind: kind.into(),
        source: args.source,
        labels: args.labels.read()?,
        content_type: if is_plain { "text/plain".to_owned() } else { args.content_type },
        content: bytes_of(args.content)?.into(),
        end_user: args.user.unwrap_or_default(),
    };
    Ok((context.client()?.record_step(request, context.deadline()).await?, text))
}
