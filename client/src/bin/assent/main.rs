//! `assent`: the command line of Assent.
//!
//! Exit codes: 0 done (for `evaluate`: allowed), 1 error, 2 wrong usage, 3 not allowed or a failed check, 141 the output's reader
//! has gone.

mod admin;
mod agents;
mod approvers;
mod auditors;
mod connection;
mod files;
mod getting_started;
mod help;
mod operators;
mod policies;
mod terminal;

use std::process::ExitCode;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};

use crate::admin::{apply, erasure, issuer, principal, tenant};
use crate::agents::{capability, evaluate, execution, memory, message, run};
use crate::approvers::{approval, control, signal, signer};
use crate::auditors::{entries, evidence, export, feed, proofs, report, seals, witness};
use crate::connection::context::{self, Context};
use crate::getting_started::{calls, completions, connect, console, local, login, mcp};
#[cfg(feature = "policy")]
use crate::getting_started::{hook, init};
use crate::operators::{anchor, cluster, conformance, doctor, hold, keys};
#[cfg(feature = "policy")]
use crate::policies::attack;
use crate::policies::{budget, bundle, policy};
use crate::terminal::output::{self, CliError};

/// Authorize, record and audit the tool calls of AI agents
#[derive(Debug, Parser)]
#[command(name = "assent", version = assent_platform::version!())]
struct Cli {
    #[command(flatten)]
    global: context::Global,
    #[command(subcommand)]
    command: Command,
}

/// Each visible command also belongs to a group in `help.rs`.
#[derive(Debug, Subcommand)]
enum Command {
    /// Write a starter policy and its test file
    #[cfg(feature = "policy")]
    Init(init::InitArgs),
    /// Sign in with your organization's OpenID Connect provider
    Login(login::LoginArgs),
    /// Delete the stored sign-in, and revoke its refresh token
    Logout,
    /// Show the subject, role and expiry of the credential in use
    Whoami,
    /// Generate, endorse and retire keys
    #[command(subcommand)]
    Keys(keys::Keys),
    /// Create the ledger and manage its nodes
    #[command(subcommand)]
    Cluster(cluster::Cluster),
    /// Diagnose disks, clocks, certificates, limits, connectivity, storage locks, coding agents' hooks, and policies that rely on agents' votes
    Doctor(doctor::DoctorArgs),
    /// Make tenants, principals, credentials, issuers and policies match files
    Apply(apply::ApplyArgs),
    /// Create, configure and list tenants
    #[command(subcommand)]
    Tenant(tenant::Tenant),
    /// Manage principals: the agents and people that act
    #[command(subcommand)]
    Principal(principal::Principal),
    /// Issue, revoke and list bearer tokens
    #[command(subcommand)]
    Credential(tenant::Credential),
    /// Trust token issuers, such as Kubernetes, SPIFFE and CI systems
    #[command(subcommand)]
    Issuer(issuer::Issuer),
    /// Open, close, restrict and taint runs
    #[command(subcommand)]
    Run(run::Run),
    /// The former spelling of some `assent policy` commands
    #[command(subcommand, hide = true)]
    Bundle(bundle::Bundle),
    /// Check, test, compare and activate policies
    #[command(subcommand)]
    Policy(policy::Policy),
    /// Show what is left of a policy's budgets
    #[command(subcommand)]
    Budget(budget::Budget),
    /// Stop an agent, a tool or a tenant immediately
    #[command(subcommand)]
    KillSwitch(control::KillSwitch),
    /// Report and list risk and load signals about agents
    #[command(subcommand)]
    Signal(signal::Signal),
    /// Find, export and erase payloads
    #[command(subcommand)]
    Payload(erasure::Payload),
    /// Activate a kernel version
    #[command(subcommand)]
    Kernel(control::Kernel),
    /// List, approve and deny calls that wait for approval
    #[command(subcommand)]
    Approval(approval::Approval),
    /// Enrol and revoke the keys with which approvers sign
    #[command(subcommand)]
    Signer(signer::Signer),
    /// Record application events, such as deployments, singly or from JSON lines
    Record(Box<agents::record::RecordArgs>),
    /// Request, delegate and revoke temporary capabilities (leases)
    #[command(subcommand)]
    Capability(capability::Capability),
    /// Preview the decision for a call without recording it
    Check(evaluate::Evaluate),
    /// Request and record a decision for a call
    Evaluate(evaluate::Evaluate),
    /// Claim an allowed call before running it; at most one executor succeeds
    Redeem(execution::RedeemArgs),
    /// Record the outcome of a call
    Complete(execution::CompleteArgs),
    /// Read and write agent memory under policy
    #[command(subcommand)]
    Memory(memory::Memory),
    /// Wrap an MCP server so that each tool call is authorized and recorded
    Mcp(mcp::McpArgs),
    /// Have a coding agent's tool calls authorized and recorded; shows a diff first and keeps a backup
    Connect(connect::ConnectArgs),
    /// Remove the hook from a coding agent; its policy and records are kept
    Disconnect(connect::DisconnectArgs),
    /// Authorize and record a coding agent's tool call; the agent runs this command
    #[cfg(feature = "policy")]
    Hook(hook::HookArgs),
    /// Start the local node and report modes, restrictions and pending approvals
    Local(local::LocalArgs),
    /// Open the web console in the browser
    Console(console::ConsoleArgs),
    /// Send, read and verify signed messages between agents
    #[command(subcommand)]
    Message(message::Message),
    /// List unredeemed decisions and settle calls without an outcome
    #[command(subcommand)]
    Intents(execution::Intents),
    /// Show the status of a request ID
    Status(evaluate::StatusArgs),
    /// List tool calls, or show one with its arguments and result
    Calls(calls::CallsArgs),
    /// List ledger entries
    Entries(entries::EntriesArgs),
    /// Show one entry in full
    Show(entries::ShowArgs),
    /// Write an entry's inclusion proof to a .tlog-proof file
    Prove(proofs::ProveArgs),
    /// Verify a .tlog-proof file
    CheckProof(proofs::CheckProofArgs),
    /// Verify receipts
    #[command(subcommand)]
    Receipt(proofs::Receipt),
    /// List seals
    Seals(seals::SealsArgs),
    /// Seal all entries now and wait, up to --deadline, until the archive contains them
    Seal(seals::SealArgs),
    /// Fetch and verify the latest cosigned checkpoint
    Checkpoint(seals::CheckpointArgs),
    /// Inspect or download the write-once archive, and set legal holds
    #[command(subcommand)]
    Anchor(anchor::Anchor),
    /// Place, release and list legal holds; needs kernel version 12
    #[command(subcommand)]
    Hold(hold::Hold),
    /// Run a witness that cosigns other ledgers' checkpoints
    #[command(subcommand)]
    Witness(witness::Witness),
    /// Export entries, hashes and a checkpoint to a directory, or DARE records to a file
    Export(export::ExportArgs),
    /// Deliver entries to a SIEM as OCSF events: standard output, a file, OTLP logs or Splunk HEC
    Feed(feed::FeedArgs),
    /// Write a signed evidence package with a readable page
    Evidence(evidence::EvidenceArgs),
    /// Write a verifiable report on a tenant's period, and check assertions
    Report(report::ReportArgs),
    /// Test that a live deployment enforces its policy, and write a signed report
    Conformance(conformance::ConformanceArgs),
    /// Run attack and benign scenarios against a policy, and print the pass rates
    #[cfg(feature = "policy")]
    Attack(attack::AttackArgs),
    /// Print a shell completion script
    Completions(completions::CompletionsArgs),
}

/// The whole command line, with its grouped help.
fn cli_definition() -> clap::Command {
    help::grouped(Cli::command())
}

fn main() -> ExitCode {
    let cli = cli_definition().try_get_matches().and_then(|matches| Cli::from_arg_matches(&matches));
    let cli = match cli {
        // The hook reports every failure in its agent's dialect, and has its own runtime.
        #[cfg(feature = "policy")]
        Ok(Cli { global, command: Command::Hook(args) }) => return hook::run(global, args),
        Ok(cli) => cli,
        Err(error) => {
            #[cfg(feature = "policy")]
            if let Some(code) = hook::refuse_usage(&Cli::command(), &error) {
                return code;
            }
            error.exit()
        }
    };
    let json = cli.global.json;
    let runtime = match tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return output::report(&CliError::Failed(format!("cannot start: {error}")), json),
    };
    match runtime.block_on(run(cli)) {
        Ok(code) => code,
        Err(error) => output::report(&connection::context::with_retry_advice(login::store::with_remedy(error)), json),
    }
}

async fn run(cli: Cli) -> Result<ExitCode, CliError> {
    let context = Context::new(cli.global)?;
    match cli.command {
        #[cfg(feature = "policy")]
        Command::Init(args) => init::run(&context, args).await,
        Command::Login(args) => login::login(&context, args).await,
        Command::Logout => login::logout(&context).await,
        Command::Whoami => login::whoami(&context).await,
        Command::Keys(command) => keys::run(&context, command).await,
        Command::Doctor(args) => doctor::run(&context, args).await,
        Command::Hold(command) => hold::run(&context, command).await,
        Command::Anchor(command) => anchor::run(&context, command).await,
        Command::Witness(command) => witness::run(&context, command).await,
        Command::Cluster(command) => cluster::run(&context, command).await,
        Command::Apply(args) => return apply::run(&context, args).await,
        Command::Tenant(command) => tenant::run_tenant(&context, command).await,
        Command::Principal(command) => principal::run(&context, command).await,
        Command::Credential(command) => tenant::run_credential(&context, command).await,
        Command::Issuer(command) => issuer::run(&context, command).await,
        Command::Signer(command) => signer::run(&context, command).await,
        Command::Run(command) => run::run(&context, command).await,
        Command::Bundle(command) => bundle::run(&context, command).await,
        Command::Policy(command) => return policy::run(&context, command).await,
        Command::Budget(command) => budget::run(&context, command).await,
        Command::KillSwitch(command) => control::run_kill_switch(&context, command).await,
        Command::Signal(command) => signal::run(&context, command).await,
        Command::Payload(command) => erasure::run(&context, command).await,
        Command::Kernel(command) => control::run_kernel(&context, command).await,
        Command::Approval(command) => return approval::run(&context, command).await,
        Command::Capability(command) => return capability::run(&context, command).await,
        Command::Record(args) => agents::record::run(&context, *args).await,
        Command::Check(args) => return evaluate::check(&context, args).await,
        Command::Evaluate(args) => return evaluate::run(&context, args).await,
        Command::Redeem(args) => return execution::redeem(&context, args).await,
        Command::Complete(args) => return execution::complete(&context, args).await,
        Command::Intents(command) => return execution::intents(&context, command).await,
        Command::Memory(command) => return memory::run(&context, command).await,
        Command::Mcp(args) => return mcp::run(context.for_agent(), args).await,
        #[cfg(feature = "policy")]
        Command::Hook(_) => Err(CliError::Failed("the hook cannot run inside another command".to_owned())),
        Command::Message(command) => return message::run(&context, command).await,
        Command::Connect(args) => connect::connect(&context, args).await,
        Command::Disconnect(args) => connect::disconnect(&context, &args),
        Command::Local(args) => local::run(context, args).await,
        Command::Console(args) => console::run(&context, args).await,
        Command::Status(args) => evaluate::status(&context, args).await,
        Command::Calls(args) => calls::run(&context, args).await,
        Command::Entries(args) => entries::list(&context, args).await,
        Command::Show(args) => entries::show(&context, args).await,
        Command::Prove(args) => proofs::prove(&context, args).await,
        Command::CheckProof(args) => proofs::check_proof(&context, args).await,
        Command::Receipt(command) => proofs::receipt(&context, command).await,
        Command::Seals(args) => seals::list(&context, args).await,
        Command::Seal(args) => seals::seal(&context, args).await,
        Command::Checkpoint(args) => seals::checkpoint(&context, args).await,
        Command::Conformance(args) => return conformance::run(&context, args).await,
        Command::Export(args) => export::run(&context, args).await,
        Command::Feed(args) => feed::run(&context, args).await,
        Command::Report(args) => report::run(&context, args).await,
        Command::Evidence(args) => evidence::run(&context, args).await,
        #[cfg(feature = "policy")]
        Command::Attack(args) => return attack::run(&context, args).await,
        Command::Completions(args) => completions::run(&context, &args, cli_definition()),
    }
    .map(|()| ExitCode::SUCCESS)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(path: &str, command: &clap::Command, globals: &[String]) {
        for argument in command.get_arguments() {
            let id = argument.get_id().as_str();
            // Some commands redeclare `--origin` with the same meaning, to require it or to add help.
            assert!(id == "origin" || !globals.iter().any(|global| global == id), "{path}: {id} is a global flag");
            assert!(argument.get_help().is_some(), "{path}: {id} has no help");
        }
        assert!(command.get_about().is_some(), "{path} has no help");
        for sub in command.get_subcommands() {
            check(&format!("{path} {}", sub.get_name()), sub, globals);
        }
    }

    /// An argument with the name of a flag that all commands have would be read as that flag.
    #[test]
    fn every_command_and_argument_has_help_and_no_argument_hides_a_flag_of_all_commands() {
        Cli::command().debug_assert();
        let cli = Cli::command();
        let globals: Vec<String> = cli.get_arguments().map(|argument| argument.get_id().to_string()).collect();
        for sub in cli.get_subcommands() {
            check(sub.get_name(), sub, &globals);
        }
    }
}
