//! `assent feed`: delivers the ledger's entries to a SIEM as OCSF events, at least once.

mod failure;
mod follower;
mod limits;
mod lines;
mod metrics;
mod ocsf;
mod position;
mod sink;
mod source;
mod state;

use std::path::PathBuf;

use assent_ledger::ids::Time;
use clap::{ArgGroup, Args};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::oneshot;

pub use self::ocsf::known_types;
use crate::connection::context::Context;
use crate::terminal::output::CliError;
use follower::{Follower, Options};
use position::{Scope, Start};
use sink::{ReceiverFiles, Sink};
use state::State;

/// The entries to deliver, and their destination.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("destination").args(["file", "otlp", "hec"]).requires("state")))]
#[command(group(ArgGroup::new("receiver").args(["otlp", "hec"])))]
pub struct FeedArgs {
    /// Directory in which the feed stores its position; required except for standard output
    #[arg(long, value_name = "DIR")]
    state: Option<PathBuf>,
    /// Exit after catching up; give up if an outage lasts longer than --deadline
    #[arg(long)]
    once: bool,
    /// Serve Prometheus metrics at http://HOST:PORT/metrics
    #[arg(long, value_name = "HOST:PORT")]
    metrics: Option<String>,

    /// The tenant; - for the system's entries [default on the local node: local]
    #[arg(long, help_heading = "Entries")]
    tenant: Option<String>,
    /// The whole ledger; needs a credential of the system tenant
    #[arg(long, conflicts_with = "tenant", help_heading = "Entries")]
    all_tenants: bool,
    /// Only this type, or a prefix followed by *; may be repeated
    #[arg(long = "type", value_name = "TYPE", value_parser = type_pattern, help_heading = "Entries")]
    types: Vec<String>,
    /// Omit this type, or a prefix followed by *; may be repeated
    #[arg(long = "exclude-type", value_name = "TYPE", value_parser = type_pattern, help_heading = "Entries")]
    excluded_types: Vec<String>,
    /// Start a new feed at this position; a stored position takes precedence
    #[arg(long, value_name = "SEQ", default_value_t = 0, help_heading = "Entries")]
    from: u64,
    /// Start a new feed at this time; a stored position takes precedence
    #[arg(long, value_name = "TIME", value_parser = crate::terminal::clock::time, conflicts_with = "from", help_heading = "Entries")]
    since: Option<Time>,
    /// Include the content of payloads, such as arguments and results. Erasure does not reach the receiver's copies
    #[arg(long, help_heading = "Entries")]
    payloads: bool,

    /// Append JSON lines to this file [default: standard output]
    #[arg(long, value_name = "FILE", help_heading = "Destination")]
    file: Option<PathBuf>,
    /// Send logs to this OTLP/HTTP receiver, such as https://collector:4318
    #[arg(long, value_name = "URL", help_heading = "Destination")]
    otlp: Option<String>,
    /// Send to this Splunk HTTP Event Collector, such as https://splunk:8088
    #[arg(long, value_name = "URL", help_heading = "Destination")]
    hec: Option<String>,
    /// File with the receiver's token, mode 0600
    #[arg(long, value_name = "FILE", requires = "receiver", help_heading = "Destination")]
    receiver_token_file: Option<PathBuf>,
    /// File with further HTTP headers, one `Name: value` per line, mode 0600
    #[arg(long, value_name = "FILE", requires = "receiver", help_heading = "Destination")]
    receiver_headers_file: Option<PathBuf>,
    /// CA certificates of the receiver, PEM [default: the system's]
    #[arg(long, value_name = "FILE", requires = "receiver", help_heading = "Destination")]
    receiver_ca: Option<PathBuf>,
    /// Remove payload contents, then the body, from events that are larger
    #[arg(long, value_name = "N", default_value_t = limits::EVENT_BYTES, help_heading = "Destination")]
    #[arg(value_parser = clap::value_parser!(u32).range(limits::EVENT_BYTES_RANGE))]
    max_event_bytes: u32,
    /// List an event that the receiver refuses in the state directory and continue, instead of exiting
    #[arg(long, requires = "receiver", help_heading = "Destination")]
    skip_rejected: bool,
}

/// A mistyped pattern would move the position past the entries that it was meant to select.
fn type_pattern(pattern: &str) -> Result<String, String> {
    let is_known = known_types().any(|kind| position::matches(pattern, kind));
    let unknown = || "no entry type matches; examples are dare.policy.decision and 'assent.span.*'".to_owned();
    is_known.then(|| pattern.to_owned()).ok_or_else(unknown)
}

/// Runs a feed.
pub async fn run(context: &Context, args: FeedArgs) -> Result<(), CliError> {
    let no_tenant = |_| CliError::Usage("give --tenant or --all-tenants".to_owned());
    let tenant = (!args.all_tenants).then(|| context.tenant(args.tenant.unwrap_or_default()).map_err(no_tenant));
    let scope = Scope {
        tenant: tenant.transpose()?,
        types: args.types.into_iter().collect(),
        excluded_types: args.excluded_types.into_iter().collect(),
    };
    if args.receiver_ca.is_some() && args.otlp.iter().chain(&args.hec).any(|url| url.starts_with("http:")) {
        return Err(CliError::Usage("--receiver-ca needs a URL that starts with https://".to_owned()));
    }
    let files =
        ReceiverFiles { token: args.receiver_token_file, headers: args.receiver_headers_file, ca: args.receiver_ca };
    let sink = match (args.file, args.otlp, args.hec) {
        (Some(path), ..) => Sink::File(path),
        (_, Some(url), _) => Sink::otlp(&url, files)?,
        (.., Some(url)) => Sink::hec(&url, files)?,
        (None, None, None) => Sink::Stdout,
    };
    let options = Options {
        scope,
        start: Start { seq: args.from, time: args.since },
        with_payloads: args.payloads,
        event_bytes_max: args.max_event_bytes as usize,
        skips_rejected: args.skip_rejected,
        once: args.once,
    };
    let follower = Follower::new(context, options, sink, args.state.map(State::open).transpose()?)?;
    let stop = stop_signal()?;
    if let Some(address) = &args.metrics {
        metrics::serve(address, follower.metrics()).await?;
    }
    tokio::select! {
        result = follower.run() => result,
        _ = stop => match args.once {
            true => Err(CliError::Failed("the feed was stopped before it caught up".to_owned())),
            false => Ok(()),
        },
    }
}

/// Resolves at SIGTERM or SIGINT. The feed then stops between two writes, which leaves no half line and no duplicate in a file.
fn stop_signal() -> Result<oneshot::Receiver<()>, CliError> {
    let listen = |kind| signal(kind).map_err(|error| CliError::Failed(format!("cannot handle signals: {error}")));
    let (mut terminate, mut interrupt) = (listen(SignalKind::terminate())?, listen(SignalKind::interrupt())?);
    let (stop, stopped) = oneshot::channel();
    tokio::spawn(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
        let _ = stop.send(());
        // A write to a full pipe never returns.
        tokio::time::sleep(limits::EXIT_TIMEOUT).await;
        std::process::exit(1);
    });
    Ok(stopped)
}
