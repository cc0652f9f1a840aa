//! `assent signal`: what those who watch agents report about them.

use assent_sdk::v1;
use clap::{Args, Subcommand};

use crate::connection::context::Context;
use crate::terminal::clock;
use crate::terminal::lists::{self, ListArgs};
use crate::terminal::output::{CliError, counted};
use crate::terminal::response::recorded;

/// Signal commands.
#[derive(Debug, Subcommand)]
pub enum Signal {
    /// Report signals about a run, a subject or the tenant; omitted signals keep their values
    Report(ReportArgs),
    /// List the signals that have not expired
    List(ListArgs),
}

/// A report.
#[derive(Debug, Args)]
pub struct ReportArgs {
    /// Report about this run
    #[arg(long, value_name = "RUN", conflicts_with = "subject")]
    run: Option<String>,
    /// Report about all runs of this subject [default without --run: the whole tenant]
    #[arg(long, value_name = "SUBJECT")]
    subject: Option<String>,
    /// Risk, from 0 to 1000
    #[arg(long, value_name = "THOUSANDTHS", required_unless_present_any = ["queue_depth", "budget_use"])]
    risk: Option<u32>,
    /// Number of queued tasks
    #[arg(long, value_name = "COUNT")]
    queue_depth: Option<u32>,
    /// Used share of a budget in thousandths; above 1000 if it is exceeded
    #[arg(long, value_name = "THOUSANDTHS")]
    budget_use: Option<u32>,
    /// How long the signals are valid; at most 1d
    #[arg(long, alias = "seconds", value_name = "DURATION", default_value = "5m", value_parser = clock::seconds_u32::<0>)]
    ttl: u32,
}

pub async fn run(context: &Context, command: Signal) -> Result<(), CliError> {
    let args = match command {
        Signal::Report(args) => args,
        Signal::List(args) => return lists::signals(context, args).await,
    };
    let (scope, name) = match (args.run, args.subject) {
        (Some(run), _) => ("run", run),
        (None, Some(subject)) => ("subject", subject),
        (None, None) => ("tenant", String::new()),
    };
    let about = if name.is_empty() { "the tenant".to_owned() } else { format!("{scope} {name}") };
    let text = format!("signals about {about} reported for {}", counted(args.ttl, "second"));
    let request = v1::ReportSignalRequest {
        request_id: context.request_id(),
        scope: scope.to_owned(),
        name,
        risk_milli: args.risk,
        queue_depth: args.queue_depth,
        budget_use_milli: args.budget_use,
        valid_seconds: args.ttl,
    };
    recorded(context, &context.client()?.report_signal(request, context.deadline()).await?, &text)
}
