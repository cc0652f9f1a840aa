//! `assent calls`: the ledger's entries, put together into one record for each tool call.

mod call;
mod detail;
mod filter;
mod follow;
mod history;
mod listing;
mod payloads;
mod tracker;

use clap::{Args, Subcommand};

use crate::context::Context;
use crate::output::{CliError, warn};
pub use call::{Call, Outcome, code_name, verdict_text};
pub use detail::with_results;
use filter::Filter;
pub use filter::Selection;
use history::CallId;
pub use history::History;
use listing::Listing;

/// The calls to list, or the one to show.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct CallsArgs {
    #[command(subcommand)]
    command: Option<Command>,
    /// Tenant [default: all that the credential may read]
    #[arg(long, default_value = "", hide_default_value = true)]
    tenant: String,
    #[command(flatten)]
    filter: Filter,
    /// List the latest N calls; 0 lists all [default: 20, or all with --since]
    #[arg(long, short = 'n', value_name = "N")]
    limit: Option<usize>,
    /// Keep listing calls as they happen
    #[arg(long, short)]
    follow: bool,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Show one call with its arguments and result
    Show {
        /// ID from `assent calls`, a decision ID or an approval ID
        #[arg(value_name = "ID", value_parser = CallId::parse)]
        id: CallId,
        /// Tenant [default: all that the credential may read]
        #[arg(long, default_value = "", hide_default_value = true)]
        tenant: String,
    },
}

/// Calls in the default listing.
const LISTED: usize = 20;

pub async fn run(context: &Context, args: CallsArgs) -> Result<(), CliError> {
    if let Some(Command::Show { id, tenant }) = args.command {
        let history = History::new(context, tenant)?;
        return detail::show(&history, &history.find(&id).await?).await;
    }
    let limit = match args.limit {
        None if args.filter.since.is_none() => LISTED,
        None | Some(0) => usize::MAX,
        Some(limit) => limit,
    };
    let (history, mut listing) = (History::new(context, args.tenant.clone())?, Listing::default());
    let (calls, tracker) = history.newest(&args.filter, limit).await?;
    listing.print(&history, &calls).await?;
    if let Some(environment) = args.filter.environment().filter(|_| calls.is_empty()) {
        crate::activation::list_environments(context, &args.tenant, environment).await;
    }
    if args.follow {
        return follow::follow(history, tracker, &args.filter, listing).await;
    }
    if context.out().is_json() {
        return Ok(());
    }
    if calls.is_empty() {
        context.out().line("none")?;
    } else if args.limit.is_none() && calls.len() == limit {
        warn(&format!("These are the latest {limit} calls; --limit and --since list more."));
    }
    Ok(())
}
