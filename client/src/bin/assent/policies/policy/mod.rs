//! `assent policy`: writing, testing and deploying policies.

#[cfg(feature = "policy")]
mod authoring;
mod history;
#[cfg(feature = "policy")]
mod preview;
#[cfg(feature = "policy")]
mod suggest;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::Subcommand;

use crate::connection::context::Context;
#[cfg(not(feature = "policy"))]
use crate::policies::bundle::activate_source as activate;
use crate::policies::bundle::{self, ActivateArgs, Bundle, OfferArgs, RuntimeArgs};
use crate::terminal::lists::ListArgs;
use crate::terminal::output::CliError;
#[cfg(feature = "policy")]
use authoring::activate;
#[cfg(feature = "policy")]
pub use authoring::{cases_of, compiled};

/// Policy commands.
#[derive(Debug, Subcommand)]
pub enum Policy {
    #[cfg(feature = "policy")]
    #[command(flatten)]
    Authoring(authoring::Command),
    /// Write a policy directory as one file, with the bytes that `activate` uploads
    Pack {
        /// Directory with a bundle.yaml
        #[arg(value_name = "DIR")]
        source: PathBuf,
        /// Output file
        #[arg(short, long, value_name = "FILE")]
        out: PathBuf,
    },
    /// Upload a policy without activating it, and print its hash
    Offer(OfferArgs),
    /// Activate a policy in an environment; a file or directory is checked and uploaded first
    Activate {
        #[command(flatten)]
        args: ActivateArgs,
        #[cfg(feature = "policy")]
        #[command(flatten)]
        preview: preview::PreviewArgs,
    },
    /// Reactivate the policy that was active before the current one
    Rollback {
        /// Tenant
        #[arg(long)]
        tenant: String,
        /// Environment, such as prod
        #[arg(long)]
        environment: String,
    },
    /// Set the runtime rules, which are evaluated before the active policy; a file without rules removes them
    Runtime(RuntimeArgs),
    /// List the active policy of each environment
    #[command(alias = "active")]
    List(ListArgs),
    /// Show who changed the policy, when, and the diff of each change
    History(history::HistoryArgs),
}

pub async fn run(context: &Context, command: Policy) -> Result<ExitCode, CliError> {
    match command {
        #[cfg(feature = "policy")]
        Policy::Authoring(command) => return authoring::run(context, command).await,
        Policy::Pack { source, out } => pack(context, &source, &out),
        Policy::Offer(args) => bundle::run(context, Bundle::Offer(args)).await,
        #[cfg(feature = "policy")]
        Policy::Activate { args, preview } if preview.is_requested() => preview::run(context, args, preview).await,
        Policy::Activate { args, .. } => activate(context, args).await,
        Policy::Rollback { tenant, environment } => {
            let source = bundle::previously_active(context, &tenant, &environment).await?.to_string();
            bundle::activate_source(context, ActivateArgs { source, tenant, environment }).await
        }
        Policy::Runtime(args) => bundle::run(context, Bundle::Runtime(args)).await,
        Policy::History(args) => history::run(context, args).await,
        Policy::List(args) => bundle::run(context, Bundle::Active(args)).await,
    }
    .map(|()| ExitCode::SUCCESS)
}

fn pack(context: &Context, source: &Path, out: &Path) -> Result<(), CliError> {
    if source.is_file() {
        return Err(CliError::Usage(format!("{} is a file; give the policy's directory", source.display())));
    }
    crate::files::write_public(out, &bundle::read(source)?)?;
    let shown = out.display().to_string();
    context.out().emit(&serde_json::json!({"file": shown}), || format!("wrote {shown}"))
}
