//! `assent policy suggest`: from what was recorded while observing to a policy that can be enforced.

use assent_authoring::{Reader, SuggestionRequest};
use assent_ledger::ids::Time;
use clap::Args;

use crate::connection::context::Context;
use crate::policies::bundle::active_source;
use crate::terminal::clock;
use crate::terminal::output::{CliError, warn};

/// What to suggest a policy for.
#[derive(Debug, Args)]
pub struct SuggestArgs {
    /// Tenant [default: the credential's]
    #[arg(long, default_value = "", hide_default_value = true)]
    tenant: String,
    /// Environment
    #[arg(long)]
    environment: String,
    /// Use the calls at or after this time
    #[arg(long, value_name = "TIME", default_value = "7d", value_parser = clock::time)]
    since: Time,
}

/// Prints a bundle that allows what was called and no rule was against.
pub async fn suggest(context: &Context, args: SuggestArgs) -> Result<(), CliError> {
    let SuggestArgs { tenant, environment, since } = args;
    let reader = Reader { client: context.reader(&tenant)?, timeout: context.deadline().remaining() };
    let active = active_source(context, &reader.client, &tenant, &environment).await?;
    let request = SuggestionRequest { tenant, environment, since, active, probes_files: true };
    let suggestion = assent_authoring::suggest(&reader, request).await?;
    context.out().line(suggestion.source.trim_end())?;
    if suggestion.unbounded > 0 {
        warn(&format!("arguments that are not bounded: {}; the comments at the top name them", suggestion.unbounded));
    }
    if suggestion.unread > 0 {
        warn(
            "some arguments could not be read: they were erased, or this credential may not read them. Use a tenant admin's or auditor's credential",
        );
    }
    Ok(())
}
