//! `assentd`: runs a node.

use std::io::IsTerminal;
use std::ops::RangeInclusive;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use assent_ledger::ids::{Seq, Time};
use assent_node::backup;
use assent_node::config::Config;
use assent_node::config::identity::{IdentityError, NodeIdentity};
use assent_node::host::{dev, serve};
use assent_node::support::runtime;
use clap::{Args, Parser, Subcommand, ValueEnum};
use tracing_subscriber::EnvFilter;

/// Most of what one thread of the commit path allocates, another one frees: jemalloc does both without reading the block.
#[cfg(all(feature = "jemalloc", target_os = "linux", target_env = "gnu"))]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// How long the process waits for what is still at work when the node has stopped.
const SHUTDOWN_MAX: Duration = Duration::from_secs(2);

/// The node of Assent, a replicated, tamper-evident decision ledger.
#[derive(Parser)]
#[command(name = "assentd", version = assent_platform::version!(), args_conflicts_with_subcommands = true)]
struct Cli {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    dev: DevArgs,
}

#[derive(Args)]
struct DevArgs {
    /// Run a single-node development ledger with generated keys; no configuration is needed.
    #[arg(long)]
    dev: bool,
    /// The development node's data directory.
    #[arg(long = "data-dir", alias = "data", value_name = "DIR", default_value = ".assent/dev", requires = "dev")]
    data: PathBuf,
    /// First of the four ports on 127.0.0.1 that the development node listens on; 0 picks free ports.
    #[arg(long, default_value_t = 7400, requires = "dev")]
    port: u16,
    /// Exit after this long without a client request, in seconds or with a unit such as 15m.
    #[arg(long, value_name = "DURATION", requires = "dev", value_parser = seconds)]
    idle_exit: Option<u64>,
    /// Detach from the parent process's session, so that the development node outlives it.
    #[arg(long, requires = "dev")]
    detach: bool,
}

#[derive(Subcommand)]
enum Command {
    /// Run a node until SIGTERM or SIGINT.
    Run {
        /// The configuration file.
        #[arg(long)]
        config: PathBuf,
        /// Format of the log on standard error.
        #[arg(long, value_enum, default_value_t)]
        log_format: LogFormat,
    },
    /// Generate the node's identity and print its public part, for the root key to endorse.
    Init {
        /// The configuration file.
        #[arg(long)]
        config: PathBuf,
        /// Also write the public part to this file.
        #[arg(short, long)]
        out: Option<PathBuf>,
        /// Print the existing identity of a node that has never started, instead of failing.
        #[arg(long)]
        reuse: bool,
    },
    /// Recover a ledger after the loss of a majority of its nodes, from a backup or a surviving node's data directory.
    Restore(RestoreArgs),
    /// Test a restore in a scratch directory, and report its duration and the entries that it would lose.
    Rehearse(RehearseArgs),
    /// Work with configuration files.
    Config {
        #[command(subcommand)]
        command: ConfigCommand,
    },
}

#[derive(Args)]
struct RestoreArgs {
    /// The configuration file of the node to restore into; its data_dir must be empty.
    #[arg(long)]
    config: PathBuf,
    /// The backup's URL or directory, or the data_dir of a stopped node.
    #[arg(long, value_name = "URL|DIR", required_unless_present = "lineage", conflicts_with = "lineage")]
    from: Option<PathBuf>,
    /// Output directory for the files that the root key must sign.
    #[arg(short, long, value_name = "DIR", default_value = "restored")]
    out: PathBuf,
    /// Also print the files to sign, each line prefixed with `lineage:` or `keys:`, for containers that files cannot be copied from.
    #[arg(long, conflicts_with = "lineage")]
    print_lineage: bool,
    /// Accept the loss of the entries after a gap in the backup's log, or from --before-entry or --before-time on.
    #[arg(long, conflicts_with = "lineage")]
    accept_loss: bool,
    /// Leave out the entry with this seq, the rest of its batch, and all later entries.
    #[arg(long, value_name = "SEQ", requires = "accept_loss", conflicts_with = "lineage")]
    before_entry: Option<u64>,
    /// Leave out the entries from this time on, such as 2026-01-02T03:04:05Z.
    #[arg(long, value_name = "TIME", value_parser = time, requires = "accept_loss", conflicts_with = "lineage")]
    before_time: Option<Time>,
    /// Finish the restore with the lineage that the root key has signed, so that the node can start.
    #[arg(long, value_name = "FILE")]
    lineage: Option<PathBuf>,
    /// Do not apply these lost entries again, such as a mistaken erasure: 57,60-99.
    #[arg(long, value_name = "SEQS", value_parser = positions, value_delimiter = ',', conflicts_with = "from")]
    skip_entries: Vec<RangeInclusive<u64>>,
}

fn positions(text: &str) -> Result<RangeInclusive<u64>, &'static str> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let range = first.trim().parse().ok().zip(last.trim().parse().ok()).map(|(first, last)| first..=last);
    range.filter(|range| !range.is_empty()).ok_or("expected SEQ or FIRST-LAST")
}

#[derive(Args)]
struct RehearseArgs {
    /// A node's configuration file; its data_dir is not touched.
    #[arg(long)]
    config: PathBuf,
    /// The backup's URL or directory; by default the configured backup.
    #[arg(long, value_name = "URL|DIR")]
    from: Option<PathBuf>,
    /// An existing directory with space for a node's data; by default the system's temporary directory.
    #[arg(long, value_name = "DIR")]
    scratch: Option<PathBuf>,
    /// Leave out the entry with this seq, the rest of its batch, and all later entries.
    #[arg(long, value_name = "SEQ")]
    before_entry: Option<u64>,
    /// Leave out the entries from this time on, such as 2026-01-02T03:04:05Z.
    #[arg(long, value_name = "TIME", value_parser = time)]
    before_time: Option<Time>,
}

#[derive(Clone, Copy, Default, ValueEnum)]
enum LogFormat {
    /// Human-readable text.
    #[default]
    Text,
    /// One JSON object per line, for log collectors.
    Json,
}

#[derive(Subcommand)]
enum ConfigCommand {
    /// Validate a configuration: its values, and the files, keys, ports and certificates that it refers to.
    Check {
        /// The configuration file.
        #[arg(long)]
        config: PathBuf,
    },
}

fn seconds(text: &str) -> Result<u64, assent_time::ParseError> {
    assent_time::parse_in(text, assent_time::Unit::Seconds, 0..=u64::MAX)
}

fn time(text: &str) -> Result<Time, assent_time::ParseError> {
    assent_time::parse_time(text, assent_time::now())
}

fn main() -> ExitCode {
    let cli = Cli::parse();
    let log = tracing_subscriber::fmt().with_env_filter(log_filter()).with_writer(std::io::stderr);
    match &cli.command {
        Some(Command::Run { log_format: LogFormat::Json, .. }) => log.json().init(),
        // Colours are for people: in a file they are noise.
        _ => log.with_ansi(std::io::stderr().is_terminal()).init(),
    }
    match run(cli) {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => {
            eprintln!("assentd: {message}");
            ExitCode::FAILURE
        }
    }
}

/// What is logged: `ASSENT_LOG`, or else what an operator needs.
///
/// openraft reports each message to a dead node that fails, several a second for as long as it is dead. The network reports the change
/// instead (`consensus/peers.rs`), so these are left out, unless `ASSENT_LOG` says something about openraft itself.
fn log_filter() -> EnvFilter {
    const EACH_FAILURE: &str = "openraft::replication=error,openraft::core::heartbeat=error,\
                                openraft::engine::handler::replication_handler=error";
    let usual = || EnvFilter::new(format!("info,openraft=warn,{EACH_FAILURE}"));
    match std::env::var("ASSENT_LOG").map(|own| assent_node::with_current_log_targets(&own)) {
        Ok(own) if own.contains("openraft") => EnvFilter::try_new(own).unwrap_or_else(|_| usual()),
        Ok(own) => EnvFilter::try_new(format!("{own},{EACH_FAILURE}")).unwrap_or_else(|_| usual()),
        Err(_) => usual(),
    }
}

fn run(cli: Cli) -> Result<(), String> {
    match cli.command {
        Some(Command::Run { config, .. }) => {
            let config = Config::load(&config).map_err(|e| e.to_string())?;
            block_on(serve::run(config))
        }
        Some(Command::Init { config, out, reuse }) => init(&config, out.as_deref(), reuse),
        Some(Command::Restore(args)) => block_on(restore(&args)),
        Some(Command::Rehearse(args)) => rehearse(&args),
        Some(Command::Config { command: ConfigCommand::Check { config } }) => check(&config),
        None if cli.dev.dev => {
            let DevArgs { data, port, idle_exit, detach, .. } = cli.dev;
            if detach {
                // It fails only for the leader of a process group, whom the end of another group does not concern.
                let _ = rustix::process::setsid();
            }
            block_on(dev::run(data, port, idle_exit.map(Duration::from_secs)))
        }
        None => {
            Err("no command given: use `assentd run --config FILE` or `assentd --dev`; see `assentd --help`".to_owned())
        }
    }
}

/// Names everything that is wrong, not only the first.
fn check(path: &Path) -> Result<(), String> {
    let checked = Config::load(path).map_err(|e| e.to_string())?.look_around();
    for warning in &checked.warnings {
        eprintln!("assentd: warning: {}: {warning}", path.display());
    }
    if checked.errors.is_empty() {
        println!("{}: ok", path.display());
        return Ok(());
    }
    let errors: Vec<String> = checked.errors.iter().map(|error| format!("{}: {error}", path.display())).collect();
    Err(errors.join("\nassentd: "))
}

fn block_on<E: ToString>(work: impl Future<Output = Result<(), E>>) -> Result<(), String> {
    let runtime = runtime::start()?;
    let done = runtime.block_on(work).map_err(|e| e.to_string());
    // A read of the archive that hangs, or a write that waits for room on the disk, must not keep the process: what counts is durable by now.
    runtime.shutdown_timeout(SHUTDOWN_MAX);
    done
}

async fn restore(args: &RestoreArgs) -> Result<(), String> {
    let config = Config::load(&args.config).map_err(|e| e.to_string())?;
    if let Some(signed) = &args.lineage {
        let finished = backup::finish_restore(&config, signed, &args.skip_entries).await;
        let backup::Finished { lineage: number, report, .. } = finished.map_err(|e| e.to_string())?;
        print!("{report}");
        println!(
            "lineage {number} of {} has started; start this node now, submit the signed key changes, then start the other new nodes",
            config.origin
        );
        return Ok(());
    }
    let from = args.from.as_deref().unwrap_or(Path::new("."));
    let stop = backup::Stop::before(args.before_entry.map(Seq), args.before_time);
    let restored =
        backup::restore_before(&config, from, &args.out, args.accept_loss, stop).await.map_err(|e| e.to_string())?;
    let backup::Restored { origin, size, root, from_log, warnings, anchors, lineage, .. } = restored;
    println!("{origin}: {size} entries, root {root}, including {from_log} Raft entries from the log after the copy");
    warnings.iter().for_each(|warning| println!("warning: {warning}"));
    println!("{anchors}");
    let keys = args.out.join(backup::KEYS_FILE);
    println!(
        "to continue, sign with the root key: assent keys lineage {} --keys {}",
        lineage.display(),
        keys.display()
    );
    for (prefix, path) in [("lineage", lineage), ("keys", keys)].iter().filter(|_| args.print_lineage) {
        let text = std::fs::read_to_string(path).map_err(|e| format!("{}: {e}", path.display()))?;
        text.lines().for_each(|line| println!("{prefix}:{line}"));
    }
    Ok(())
}

fn rehearse(args: &RehearseArgs) -> Result<(), String> {
    let config = Config::load(&args.config).map_err(|e| e.to_string())?;
    let scratch = tempfile::Builder::new()
        .prefix("assent-rehearsal-")
        .permissions(std::fs::Permissions::from_mode(0o700))
        .tempdir_in(args.scratch.clone().unwrap_or_else(std::env::temp_dir))
        .map_err(|e| format!("cannot create the scratch directory: {e}; choose another with --scratch"))?;
    let done = block_on(async {
        tokio::select! {
            biased;
            Ok(()) = serve::wait_for_signal() => Err("the rehearsal was interrupted".to_owned()),
            done = report_rehearsal(args, &config, scratch.path()) => done,
        }
    });
    // Only now has the runtime stopped writing there.
    let deleted = scratch.close().map_err(|e| format!("cannot delete the scratch data: {e}"));
    match (done, deleted) {
        (Err(first), Err(second)) => Err(format!("{first}; {second}")),
        (done, deleted) => done.and(deleted),
    }
}

async fn report_rehearsal(args: &RehearseArgs, config: &Config, scratch: &Path) -> Result<(), String> {
    let stop = backup::Stop::before(args.before_entry.map(Seq), args.before_time);
    let backup::Rehearsal { size, root, last, duration, warnings, losses, .. } =
        backup::rehearse(config, args.from.as_deref(), scratch, stop).await.map_err(|e| e.to_string())?;
    println!("{}: {size} entries, root {root}, the last from {last}", config.origin);
    println!("restored and compared with the archive in {:.1} s", duration.as_secs_f64());
    warnings.iter().for_each(|warning| println!("warning: {warning}"));
    losses.iter().for_each(|loss| println!("loss: {loss}"));
    if !losses.is_empty() {
        return Err("this restore would lose entries".to_owned());
    }
    println!("no entry of the backup or the archive would be lost");
    Ok(())
}

fn init(config: &Path, out: Option<&Path>, reuse: bool) -> Result<(), String> {
    let config = Config::load(config).map_err(|e| e.to_string())?;
    if let Some(out) = out.filter(|out| assent_node::support::files::is_key_file(out)) {
        return Err(format!(
            "{} contains a key and will not be overwritten; specify another file with --out",
            out.display()
        ));
    }
    let identity = match NodeIdentity::create(&config.data_dir) {
        Err(IdentityError::Exists(_)) if reuse && !config.data_dir.join("raft").exists() => {
            NodeIdentity::load(&config.data_dir)
        }
        created => created,
    };
    let identity = identity.map_err(|e| e.to_string())?;
    let document = identity.public_json(&config.name, config.client_address(), config.peer_address());
    if let Some(out) = out {
        assent_node::support::files::write_durably(out, document.as_bytes(), 0o644)
            .map_err(|e| format!("cannot write {}: {e}", out.display()))?;
    }
    print!("{document}");
    Ok(())
}
