//! `assent capability`: capabilities that are given for a time.

use std::process::ExitCode;

use assent_sdk::v1;
use clap::{Args, Subcommand};

use crate::connection::context::Context;
use crate::files::json_of;
use crate::terminal::clock;
use crate::terminal::lists::{self, ListArgs};
use crate::terminal::output::CliError;
use crate::terminal::response::ruling;

/// Capability commands.
#[derive(Debug, Subcommand)]
pub enum Capability {
    /// List leases
    List(ListArgs),
    /// Request a lease for a capability that requires one
    Request(TermsArgs),
    /// Delegate part of a lease or standing capability to another subject
    Delegate(DelegateArgs),
    /// Revoke a lease and all leases delegated from it
    Revoke(RevokeArgs),
}

/// What a lease is to allow.
#[derive(Debug, Args)]
pub struct TermsArgs {
    /// Tool class
    #[arg(value_name = "CLASS")]
    class: String,
    /// Action; repeatable; * alone means every action of the capability
    #[arg(long = "action", value_name = "ACTION", required = true)]
    actions: Vec<String>,
    /// Number of calls that the lease allows
    #[arg(long, default_value_t = 1)]
    calls: u32,
    /// How long the lease is valid
    #[arg(long, alias = "seconds", value_name = "DURATION", default_value = "5m", value_parser = clock::seconds_u32::<0>)]
    ttl: u32,
    /// Environment whose policy defines the capability
    #[arg(long, default_value = "prod")]
    environment: String,
    /// Run to bind the lease to [default: all runs of its holder]
    #[arg(long, value_name = "ID", default_value = "", hide_default_value = true)]
    run: String,
    /// Additional constraints on the arguments, as JSON or @FILE
    #[arg(long, value_name = "JSON|@FILE", default_value = "", hide_default_value = true)]
    constraints: String,
    /// Subject to act as; requires a tenant-wide credential
    #[arg(long, default_value = "", hide_default_value = true)]
    subject: String,
    /// Reason, recorded as a payload of the entry
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    because: String,
}

/// What is passed on, and to whom.
#[derive(Debug, Args)]
pub struct DelegateArgs {
    #[command(flatten)]
    terms: TermsArgs,
    /// Subject that receives the lease
    #[arg(long, value_name = "SUBJECT")]
    to: String,
    /// Lease to delegate [default: a standing capability from the policy]
    #[arg(long, value_name = "ID", default_value = "", hide_default_value = true)]
    lease: String,
}

/// A lease that ends.
#[derive(Debug, Args)]
pub struct RevokeArgs {
    /// Lease ID
    #[arg(value_name = "LEASE")]
    lease: String,
    /// Tenant
    #[arg(long)]
    tenant: String,
    /// Subject to act as; requires a tenant-wide agent credential
    #[arg(long, default_value = "", hide_default_value = true)]
    subject: String,
    /// Reason, recorded as a payload of the entry
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    because: String,
}

fn terms(args: TermsArgs) -> Result<(String, v1::GrantTerms), CliError> {
    let terms = v1::GrantTerms {
        environment: args.environment,
        run_id: args.run,
        class: args.class,
        actions: args.actions,
        constraints: json_of(args.constraints)?.into(),
        calls: args.calls,
        seconds: args.ttl,
        justification: args.because.into_bytes().into(),
    };
    Ok((args.subject, terms))
}

pub async fn run(context: &Context, command: Capability) -> Result<ExitCode, CliError> {
    let request_id = context.request_id();
    match command {
        Capability::List(args) => lists::leases(context, args).await.map(|()| ExitCode::SUCCESS),
        Capability::Request(args) => {
            let (subject, terms) = terms(args)?;
            let request = v1::RequestCapabilityRequest { request_id, subject, terms: Some(terms) };
            ruling(context, &context.client()?.request_capability(request, context.deadline()).await?)
        }
        Capability::Delegate(args) => {
            let (subject, terms) = terms(args.terms)?;
            let (lease_id, to) = (args.lease, args.to);
            let request = v1::DelegateRequest { request_id, subject, lease_id, to, terms: Some(terms) };
            ruling(context, &context.client()?.delegate(request, context.deadline()).await?)
        }
        Capability::Revoke(args) => {
            let request = v1::RevokeCapabilityRequest {
                request_id,
                tenant: args.tenant,
                subject: args.subject,
                lease_id: args.lease,
                justification: args.because.into_bytes().into(),
            };
            ruling(context, &context.client()?.revoke_capability(request, context.deadline()).await?)
        }
    }
}
