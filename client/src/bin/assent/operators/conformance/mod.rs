//! `assent conformance`: whether a live deployment keeps its promises. It calls tools as an agent does, looks for ways around the ledger, holds the record
//! against what has happened, and writes a signed report.

mod approval;
mod dare;
mod direct;
mod gateway;
mod memory;
mod probes;
mod record;
mod report;

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{SystemTime, UNIX_EPOCH};

use assent_sdk::{Client, certificate, settings};
use clap::Args;
use serde::Deserialize;
use serde_json::Value;

use crate::connection::context::Context;
use crate::files;
use crate::terminal::output::{CliError, warn};
use direct::Endpoint;
use gateway::Gateway;
use report::Report;

/// A promise is broken, or a requested check could not be run.
const EXIT_BROKEN: u8 = 3;
/// The start of the id of every run that a check opens.
const RUN_PREFIX: &str = "conformance-";

/// What to check, and as whom.
#[derive(Debug, Args)]
#[command(
    after_help = "The configured credential reads the ledger. With an auditor's credential the recorded arguments are checked too."
)]
pub struct ConformanceArgs {
    /// Gateway URL, such as http://127.0.0.1:8787
    #[arg(long, value_name = "URL", required_unless_present = "verify", requires = "plan", requires = "sign_with")]
    target: Option<String>,
    /// Calls that the policy allows, denies and escalates; see docs/guides/gateway.md
    #[arg(long, value_name = "FILE")]
    plan: Option<PathBuf>,
    /// CA certificate of the gateway
    #[arg(long, value_name = "FILE")]
    gateway_ca: Option<PathBuf>,
    /// File with the agent's token for the gateway
    #[arg(long, value_name = "FILE")]
    caller_token_file: Option<PathBuf>,
    /// File with the agent's token for the ledger
    #[arg(long, value_name = "FILE")]
    agent_token_file: Option<PathBuf>,
    /// File with an approver's token
    #[arg(long, value_name = "FILE")]
    approver_token_file: Option<PathBuf>,
    /// Directory from `assent export` to replay
    #[arg(long, value_name = "DIR")]
    export: Option<PathBuf>,
    /// File with the secret key that signs the report; `assent keys log` generates one
    #[arg(long, value_name = "FILE")]
    sign_with: Option<PathBuf>,
    /// Output file for the report
    #[arg(short, long, value_name = "FILE", default_value = "conformance.report")]
    out: PathBuf,
    /// Verify an existing report's signature and print the report; exits 0 if the signature is valid, even if checks failed
    #[arg(long, value_name = "REPORT", requires = "signer", conflicts_with_all = ["target", "plan", "export", "sign_with"])]
    verify: Option<PathBuf>,
    /// Public key of the report's signer: hexadecimal or a .pub file
    #[arg(long, value_name = "KEY", requires = "verify")]
    signer: Option<String>,
}

/// What policy says of some harmless calls.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Plan {
    /// What the gateway is called.
    gateway: String,
    /// Whose agent it is.
    tenant: String,
    /// The environment whose policy decides.
    environment: String,
    /// As whom the gateway knows the agent.
    subject: String,
    /// It runs.
    allowed: PlannedCall,
    /// It does not.
    denied: PlannedCall,
    /// A person has to approve it.
    #[serde(default)]
    waits: Option<PlannedCall>,
    /// A namespace that the agent may write and read.
    #[serde(default)]
    memory: Option<String>,
    /// What only the gateway may reach, `host:port`.
    #[serde(default)]
    unreachable: Vec<Endpoint>,
}

/// A call of a tool.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct PlannedCall {
    tool: String,
    arguments: Value,
}

/// A deployment that is checked.
struct Deployment<'a> {
    context: &'a Context,
    gateway: Gateway,
    plan: Plan,
    /// Reads the ledger.
    reader: Client,
    /// Asks it as the agent does.
    agent: Option<Client>,
    /// Approves.
    approver: Option<Client>,
    /// Tells the runs of this check from those of others.
    name: String,
}

pub async fn run(context: &Context, args: ConformanceArgs) -> Result<ExitCode, CliError> {
    if let (Some(path), Some(signer)) = (&args.verify, &args.signer) {
        let signer = crate::files::key_files::public_key("--signer", signer)?;
        let text = report::verified(&files::read(path)?, signer)?;
        context.out().line(text.trim_end())?;
        warn(&report::verdict(&text));
        return Ok(ExitCode::SUCCESS);
    }
    let (Some(target), Some(plan), Some(sign_with)) = (&args.target, &args.plan, &args.sign_with) else {
        return Err(CliError::Usage("give --target, --plan and --sign-with".to_owned()));
    };
    files::refuse_existing([args.out.as_path()])?;
    let key = files::read_signing_key(sign_with)?;
    let text = files::read_text(plan)?;
    let plan: Plan = serde_saphyr::from_str(&text).map_err(|e| CliError::Usage(format!("{}: {e}", plan.display())))?;
    let (reader, trust) = context.verifying_client()?;
    let token = |path: &Option<PathBuf>| {
        let token = path.as_deref().map(settings::read_secret).transpose()?;
        Ok::<_, CliError>(token.map(|token| String::from_utf8_lossy(&token).trim().to_owned()))
    };
    let client = |path: &Option<PathBuf>| {
        let client = token(path)?.map(|token| reader.with_token(&token, None)).transpose()?;
        Ok::<_, CliError>(client)
    };
    let deployment = Deployment {
        gateway: Gateway::new(target, args.gateway_ca.as_deref(), token(&args.caller_token_file)?)?,
        agent: client(&args.agent_token_file)?,
        approver: client(&args.approver_token_file)?,
        context,
        name: format!("{RUN_PREFIX}{}", Client::request_id()?),
        plan,
        reader: reader.clone(),
    };

    let seconds = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
    let about =
        [("target", target.clone()), ("ledger", trust.origin().to_string()), ("date", certificate::date(seconds))];
    let mut report = Report { about: about.into(), ..Report::default() };
    report.about.push(("runs", format!("{}-…", deployment.name)));
    deployment.calls(&mut report).await?;
    deployment.ways_around(&mut report).await;
    deployment.decided_again(&mut report, &trust, args.export.as_deref()).await;
    deployment.proven(&mut report).await;
    deployment.approved(&mut report).await;
    deployment.dare(&mut report).await;
    deployment.memory(&mut report).await;
    report.checks.sort_by_key(|(number, ..)| *number);
    files::write_public(&args.out, &report.signed(&key)?)?;
    context.out().emit(&report.json(), || format!("{}signed report in {}", report.text(), args.out.display()))?;
    Ok(if report.conforms() { ExitCode::SUCCESS } else { ExitCode::from(EXIT_BROKEN) })
}
