//! `assent mcp`: stands between an MCP client and a server that it starts, and has every call decided and recorded.

mod catalogue;
mod down;
mod install;
mod ledger;
mod lines;
#[cfg(feature = "policy")]
mod listing;
mod log;
mod name;
mod policy;
mod program;
mod relay;
mod server;
mod up;
mod visibility;

use std::env::VarError;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use assent_mcp::Mediator;
use assent_sdk::Client;
use assent_sdk::guard::{Guard, Scope, is_name};
use clap::{Args, ValueEnum};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::connection::context::Context;
use crate::connection::local_node::LocalNode;
use crate::terminal::output::CliError;
use catalogue::Catalogue;
use ledger::Ledger;
use log::say;
use relay::{RECORDS_WITHIN, Relay};
use server::Server;
#[cfg(feature = "policy")]
pub use {listing::list_tools, name::SDK_ENVIRONMENT, name::derived_name};

/// How long to read on when the server has ended: a process that it has left behind may hold its output open.
const REST_WITHIN: Duration = Duration::from_secs(1);

/// A server and how its calls are decided.
#[derive(Debug, Args)]
#[command(
    subcommand_negates_reqs = true,
    subcommand_value_name = "SUBCOMMAND",
    after_help = "Without --config and $ASSENT_CONFIG the calls are recorded on the local node, which starts on demand.
Standard output carries the protocol; all messages go to standard error."
)]
pub struct McpArgs {
    #[command(subcommand)]
    setup: Option<install::Setup>,
    /// Server name, which is the environment whose policy applies [default: derived from the server's package, image, script or host]
    #[arg(long, value_name = "ENVIRONMENT")]
    name: Option<String>,
    /// Absolute path of the local node's directory [default: $XDG_DATA_HOME/assent, or ~/.local/share/assent]
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
    /// Run ID [default: the agent's implicit run]
    #[arg(long, value_name = "ID", default_value = "", hide_default_value = true)]
    run: String,
    /// How calls are assigned to runs; a new run starts without taint
    #[arg(long, value_enum, value_name = "MODE", default_value = "shared")]
    runs: Runs,
    /// Person whom the client serves; approvals apply only to this end user [default: $ASSENT_END_USER]
    #[arg(long = "user", value_name = "ID")]
    end_user: Option<String>,
    /// Subject to act as; requires a tenant-wide credential
    #[arg(long, default_value = "", hide_default_value = true)]
    subject: String,
    /// Command that starts the server
    #[arg(last = true, required = true, value_name = "COMMAND")]
    command: Vec<String>,
}

/// How calls are assigned to runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Runs {
    /// All calls use the run of --run
    Shared,
    /// A request can name another run in its _meta
    Named,
    /// Like named, and without --run each session has its own run
    Session,
}

/// Gives an environment of the local node a first policy, which only observes, unless it has one.
pub async fn prepare_environment(context: Context, node: LocalNode, environment: String) {
    let scope = Scope { environment, ..Scope::default() };
    Catalogue::new(true).prepare(&mediator(Arc::new(Ledger::new(context, Some(node))), scope)).await;
}

fn mediator(ledger: Arc<Ledger>, scope: Scope) -> Mediator {
    let server = scope.environment.clone();
    Mediator::new(Guard::new(ledger, String::new()).with_new_process(), scope, server, say).observing_responses()
}

/// The mediator of this session, with the runs and the end user that the flags select.
fn session_mediator(
    ledger: Arc<Ledger>,
    mut scope: Scope,
    runs: Runs,
    end_user: Option<String>,
) -> Result<Mediator, CliError> {
    if runs == Runs::Session && scope.run.is_empty() {
        scope.run = format!("mcp-{}", Client::request_id()?);
    }
    let mediator = mediator(ledger, scope);
    let mut mediator = if runs == Runs::Shared { mediator } else { mediator.with_named_runs() };
    let variable = match std::env::var("ASSENT_END_USER") {
        Err(VarError::NotUnicode(_)) => return Err(CliError::Usage("$ASSENT_END_USER is not UTF-8".to_owned())),
        variable => variable.ok().filter(|name| !name.is_empty()),
    };
    if let Some(end_user) = end_user.or(variable) {
        mediator.name_end_user(&end_user).map_err(|error| CliError::Usage(format!("--user: {error}")))?;
    }
    Ok(mediator)
}

/// The value of `flag`, if it can name an environment.
pub fn checked(environment: String, flag: &str) -> Result<String, CliError> {
    let what = "an environment name may have up to 128 letters, digits and . _ : / @ # -";
    let fits = is_name(&environment);
    if fits { Ok(environment) } else { Err(CliError::Usage(format!("{flag} {environment:?}: {what}"))) }
}

/// Runs the server until it ends, and ends as it does.
pub async fn run(context: Context, args: McpArgs) -> Result<ExitCode, CliError> {
    if let Some(directory) = args.data_dir {
        if !directory.is_absolute() {
            return Err(CliError::Usage("--data-dir must be an absolute path".to_owned()));
        }
        crate::files::pin_data_folder(directory);
    }
    if let Some(setup) = args.setup {
        return install::run(&context, setup).await.map(|()| ExitCode::SUCCESS);
    }
    // A configuration in the present folder does not count: clients start servers wherever their user works, among files of others.
    let local = if context.names_a_node() { None } else { Some(LocalNode::of_user()?) };
    let (catalogue, ledger) = (Catalogue::new(local.is_some()), Arc::new(Ledger::new(context, local)));
    let environment = match args.name {
        Some(name) => name::chosen(catalogue.is_local, checked(name, "--name")?, &args.command).await,
        None => name::derived(&Guard::new(ledger.clone(), String::new()), catalogue.is_local, &args.command).await?,
    };
    let scope = Scope { environment, subject: args.subject, run: args.run, agent: None };
    let mediator = session_mediator(ledger.clone(), scope, args.runs, args.end_user)?;

    let (server, from_server, to_server) = Server::start(&args.command)?;
    let (to_client, mut written) = lines::sink(std::io::stdout());
    let relay = Relay::new(mediator, catalogue, to_client, &to_server);
    let connecting = tokio::spawn(async move {
        if let Err(error) = ledger.client().await {
            say(&format!("{error}; every call is refused until this is fixed"));
        }
    });
    let mut up = tokio::spawn(relay.clone().up(lines::lines(std::io::stdin(), "client"), to_server));
    let mut down = tokio::spawn(relay.clone().down(from_server));
    let watching = tokio::spawn(relay.clone().watch());
    let code = server.end(relay.left_alone(&mut up)).await;
    watching.abort();

    relay.over.notify_one();
    let _ = timeout(REST_WITHIN, &mut down).await;
    // A task that was awaited to its end must not be awaited again.
    if !up.is_finished() {
        let _ = timeout(RECORDS_WITHIN, &mut up).await;
    }
    [&connecting, &up, &down].into_iter().for_each(JoinHandle::abort);
    relay.close().await;
    drop(relay);
    let _ = timeout(REST_WITHIN, &mut written).await;
    code.map(ExitCode::from)
}
