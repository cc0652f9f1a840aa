//! `assent-fleet-demo`: the demonstration, and a cluster to play with.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use assent_fleet_demo::demo;
use assent_fleet_demo::local;
use assent_fleet_demo::screen::Screen;
use assent_fleet_demo::tour::{self, actions};
use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::Cluster;
use assent_testkit::error::{HarnessError, Result};
use clap::{Args, Parser, Subcommand};
use tokio::signal::unix::{SignalKind, signal};

/// Exit code after Ctrl-C or SIGTERM, as shells have it.
const EXIT_INTERRUPTED: u8 = 130;
/// Longest wait for anything in the demonstration.
const PATIENCE: Duration = Duration::from_secs(60);

/// Sends a recorded agent workload to a three-node cluster, injects failures, and verifies the ledger.
#[derive(Debug, Parser)]
#[command(name = "assent-fleet-demo", version)]
struct Cli {
    #[command(subcommand)]
    command: Option<Command>,
    /// The directory with fleet.json and workload.jsonl [default: the one in this checkout]
    #[arg(long, global = true, value_name = "DIR")]
    fleet: Option<PathBuf>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run the whole demo in a temporary directory (the default command)
    Demo(DemoArgs),
    /// Start a cluster that keeps running in the background
    Up {
        #[command(flatten)]
        local: LocalArgs,
        /// Also start the console with its Demo page, and a trickle of calls
        #[arg(long)]
        console: bool,
        /// The console's loopback address [default: 127.0.0.1:7480, or a free port if that one is taken]
        #[arg(long, value_name = "IP:PORT", requires = "console")]
        listen: Option<String>,
    },
    /// Send a slow stream of calls; `up --console` starts it
    #[command(hide = true)]
    Trickle(LocalArgs),
    /// Perform an action of the Demo page; the console runs it
    #[command(hide = true)]
    Act {
        #[command(flatten)]
        local: LocalArgs,
        action: actions::Action,
    },
    /// Stop the cluster that `up` started
    Down {
        #[command(flatten)]
        local: LocalArgs,
        /// Also delete its data
        #[arg(long)]
        wipe: bool,
    },
    /// Send the recorded calls to the cluster that `up` started
    Drive {
        #[command(flatten)]
        local: LocalArgs,
        /// Number of calls [default: all recorded calls]
        #[arg(long, value_name = "N", default_value_t = 0, hide_default_value = true)]
        calls: usize,
    },
}

#[derive(Debug, Args)]
struct DemoArgs {
    /// The working directory; it must be empty or not exist, and is kept [default: a temporary directory]
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Number of calls [default: all recorded calls]
    #[arg(long, value_name = "N", default_value_t = 0, hide_default_value = true)]
    calls: usize,
    /// Workers per credential
    #[arg(long, value_name = "N", default_value_t = 4)]
    lanes: usize,
    /// Calls per request
    #[arg(long, value_name = "N", default_value_t = 4)]
    batch: usize,
    /// Keep the temporary directory
    #[arg(long)]
    keep: bool,
}

impl Default for DemoArgs {
    fn default() -> Self {
        DemoArgs { dir: None, calls: 0, lanes: 4, batch: 4, keep: false }
    }
}

#[derive(Debug, Args)]
struct LocalArgs {
    /// The cluster's directory
    #[arg(long, value_name = "DIR", default_value = ".assent/cluster")]
    dir: PathBuf,
}

fn main() -> ExitCode {
    let cli = Cli::parse();
    let runtime = match tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return fail(&HarnessError::new(format!("cannot start: {error}"))),
    };
    runtime.block_on(async {
        // Whatever ends first, everything that the other holds is dropped, and processes with it.
        tokio::select! {
            done = run(cli) => done.map_or_else(|error| fail(&error), |()| ExitCode::SUCCESS),
            name = interrupted() => {
                eprintln!("\nassent-fleet-demo: {name}; all child processes were stopped");
                ExitCode::from(EXIT_INTERRUPTED)
            }
        }
    })
}

fn fail(error: &HarnessError) -> ExitCode {
    eprintln!("\nassent-fleet-demo: {error}");
    ExitCode::FAILURE
}

/// Waits for a signal that asks to end.
async fn interrupted() -> &'static str {
    let listen = |kind| signal(kind).ok();
    let (mut int, mut term, mut hup) =
        (listen(SignalKind::interrupt()), listen(SignalKind::terminate()), listen(SignalKind::hangup()));
    tokio::select! {
        Some(_) = next(&mut int) => "interrupted",
        Some(_) = next(&mut term) => "terminated",
        Some(_) = next(&mut hup) => "hung up",
        else => core::future::pending().await,
    }
}

async fn next(signal: &mut Option<tokio::signal::unix::Signal>) -> Option<()> {
    signal.as_mut()?.recv().await
}

async fn run(cli: Cli) -> Result<()> {
    let screen = Arc::new(Screen::default());
    let fleet = cli.fleet.unwrap_or_else(|| Path::new(env!("CARGO_MANIFEST_DIR")).join(".."));
    match cli.command.unwrap_or(Command::Demo(DemoArgs::default())) {
        Command::Demo(args) => run_demo(args, fleet, screen).await,
        Command::Up { local: args, console, listen } => {
            local::up(&args.dir, &fleet, Binaries::find()?, &screen).await?;
            if console {
                let address = tour::start(&open(&args)?, &fleet, listen.as_deref()).await?;
                screen.line(&format!("\nOpen the console and take the tour: {address}/demo"));
            }
            Ok(())
        }
        Command::Trickle(args) => tour::trickle::run(&open(&args)?, &fleet).await,
        Command::Act { local: args, action } => {
            actions::run(open(&args)?, action).await.map(|result| println!("{result}"))
        }
        Command::Down { local: args, wipe } => local::down(&args.dir, wipe, &screen).await,
        Command::Drive { local: args, calls } => {
            local::drive(&args.dir, &fleet, calls, Binaries::find()?, &screen).await
        }
    }
}

/// The cluster that `up` started.
fn open(args: &LocalArgs) -> Result<Cluster> {
    Cluster::open(local::spec(&args.dir), Binaries::find()?)
}

/// The scratch folder goes at the end unless something failed, it was named, or it is to be kept.
async fn run_demo(args: DemoArgs, fleet: PathBuf, screen: Arc<Screen>) -> Result<()> {
    let binaries = Binaries::find()?;
    let scratch = match &args.dir {
        Some(_) => None,
        None => {
            let made = tempfile::Builder::new().prefix("assent-demo-").tempdir();
            Some(made.map_err(|e| HarnessError::new(format!("cannot create a temporary directory: {e}")))?)
        }
    };
    let dir = match (&args.dir, &scratch) {
        (Some(dir), _) => named(dir)?,
        (None, Some(scratch)) => named(scratch.path())?,
        (None, None) => return Err(HarnessError::new("no directory")),
    };
    let options = demo::Options {
        dir: dir.clone(),
        fleet,
        calls: args.calls,
        lanes_per_credential: args.lanes,
        batch: args.batch,
        patience: PATIENCE,
    };
    let result = demo::run(&options, binaries, screen.clone()).await;
    match scratch {
        Some(scratch) if args.keep || result.is_err() => {
            let kept = scratch.keep();
            screen.line(&format!("\nAll files are kept in {}", kept.display()));
        }
        _ => {}
    }
    result
}

/// A folder that is made if it is not there and holds nothing, by its full path.
fn named(dir: &Path) -> Result<PathBuf> {
    let wrap = |e: std::io::Error| HarnessError::at(dir, e);
    std::fs::create_dir_all(dir).map_err(wrap)?;
    if std::fs::read_dir(dir).map_err(wrap)?.next().is_some() {
        return Err(HarnessError::at(dir, "not empty; specify another directory for the demo"));
    }
    dir.canonicalize().map_err(wrap)
}
