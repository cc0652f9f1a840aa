//! `assent feed`: delivers the ledger's entries to a SIEM as OCSF events, at least once.

use std::error::Error;
use std::fs::File;
use std::io::{self, BufReader, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use assent_calls::kind;
use assent_export::feed::{self, FeedError, Host, Options, ReceiverFiles, Sink, limits};
use assent_ledger::ids::Time;
use assent_sdk::Client;
use clap::{ArgGroup, Args};
use rustix::io::Errno;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::oneshot;

use crate::connection::context::Context;
use crate::getting_started::calls::code_name;
use crate::terminal::output::{CliError, Out, warn};

/// How long a blocked write may delay the exit after a signal.
const EXIT_TIMEOUT: Duration = Duration::from_secs(5);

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
    /// Write the same columns for every type and the event as text, for data tools
    #[arg(long, conflicts_with = "receiver", help_heading = "Destination")]
    flat: bool,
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
    let is_known = kind::ALL.iter().any(|kind| feed::matches(pattern, kind));
    let unknown = || "no entry type matches; examples are dare.policy.decision and 'assent.span.*'".to_owned();
    is_known.then(|| pattern.to_owned()).ok_or_else(unknown)
}

/// Whether the file begins with a flat line, if it begins with an event.
fn is_flat(path: &Path) -> Option<bool> {
    let file = path.is_file().then(|| File::open(path).ok())??;
    let first: serde_json::Value =
        serde_json::Deserializer::from_reader(BufReader::new(file)).into_iter().next()?.ok()?;
    Some(first.get("event").is_some())
}

/// Runs a feed.
pub async fn run(context: &Context, args: FeedArgs) -> Result<(), CliError> {
    // No data tool reads a file that has both forms.
    if args.file.as_deref().and_then(is_flat) == Some(!args.flat) {
        let how = if args.flat { "without" } else { "with" };
        return Err(CliError::Usage(format!(
            "the file was written {how} --flat; continue that way, or use another file"
        )));
    }
    let no_tenant = |_| CliError::Usage("give --tenant or --all-tenants".to_owned());
    let tenant = (!args.all_tenants).then(|| context.tenant(args.tenant.unwrap_or_default()).map_err(no_tenant));
    let mut options = Options::default();
    options.scope.tenant = tenant.transpose()?;
    options.scope.types.extend(args.types);
    options.scope.excluded_types.extend(args.excluded_types);
    (options.start.seq, options.start.time) = (args.from, args.since);
    (options.state, options.metrics, options.timeout) = (args.state, args.metrics, context.deadline().remaining());
    (options.with_payloads, options.event_bytes_max) = (args.payloads, args.max_event_bytes as usize);
    (options.skips_rejected, options.once, options.is_flat) = (args.skip_rejected, args.once, args.flat);
    if args.receiver_ca.is_some() && args.otlp.iter().chain(&args.hec).any(|url| url.starts_with("http:")) {
        return Err(CliError::Usage("--receiver-ca needs a URL that starts with https://".to_owned()));
    }
    let mut files = ReceiverFiles::default();
    (files.token, files.headers, files.ca) = (args.receiver_token_file, args.receiver_headers_file, args.receiver_ca);
    let sink = match (args.file, args.otlp, args.hec) {
        (Some(path), ..) => Sink::File(path),
        (_, Some(url), _) => Sink::otlp(&url, files)?,
        (.., Some(url)) => Sink::hec(&url, files)?,
        (None, None, None) => Sink::Stdout(print),
    };
    let stop = stop_signal()?;
    tokio::select! {
        result = feed::run(context, options, sink) => Ok(result?),
        _ = stop => match args.once {
            true => Err(CliError::Failed("the feed was stopped before it caught up".to_owned())),
            false => Ok(()),
        },
    }
}

impl Host for Context {
    fn connect(&self, tenant: Option<&str>) -> Result<Client, Box<dyn Error>> {
        tenant.map_or_else(|| self.client(), |tenant| self.reader(tenant)).map_err(|error| match error {
            // The feed may already have sent events.
            CliError::Usage(message) => message.into(),
            error => error.into(),
        })
    }

    fn code_name(&self, code: u16) -> String {
        code_name(code)
    }

    fn warn(&self, text: &str) {
        warn(text);
    }
}

impl From<FeedError> for CliError {
    fn from(error: FeedError) -> CliError {
        match error {
            FeedError::Setting(_) | FeedError::OtherScope(..) => CliError::Usage(error.to_string()),
            FeedError::Output(error) => {
                error.downcast().unwrap_or_else(|error| CliError::Failed(FeedError::Output(error).to_string()))
            }
            error => CliError::Failed(error.to_string()),
        }
    }
}

fn print(lines: &str) -> io::Result<()> {
    Out::new(true).line(lines).map_err(io::Error::other)?;
    io::stdout().flush()?;
    // Standard output may be a file. Pipes and terminals cannot be synced, and report that with various errors.
    match rustix::fs::fsync(io::stdout()) {
        Err(error @ (Errno::IO | Errno::NOSPC | Errno::DQUOT)) => Err(error.into()),
        _ => Ok(()),
    }
}

/// Resolves at SIGTERM or SIGINT. The feed then stops between two writes, which leaves no half line and no duplicate in a file.
pub fn stop_signal() -> Result<oneshot::Receiver<()>, CliError> {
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
        tokio::time::sleep(EXIT_TIMEOUT).await;
        std::process::exit(1);
    });
    Ok(stopped)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_line_gives_the_form_of_a_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("feed");
        assert_eq!(is_flat(&path), None);
        for (text, form) in [("", None), ("{\"event\":\"\"}\n{\"ha", Some(true)), ("{\"time\":1}\n", Some(false))] {
            std::fs::write(&path, text).unwrap();
            assert_eq!(is_flat(&path), form);
        }
    }
}
