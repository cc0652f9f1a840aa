//! `assent signer authorize`: permits one change to a policy that demands signed votes.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use assent_bundles::offer::hashes_of;
use assent_bundles::text::{decode, without_utf16};
use assent_ledger::hash::sha256;
use assent_ledger::ids::Time;
use assent_ledger::limits::AUTHORIZATION_DAYS_MAX;
use assent_ledger::signing::{Change, PolicyChange, parse_fingerprint};
use assent_time::{Unit, parse_in};
use clap::{ArgGroup, Args};
use serde::de::IgnoredAny;

use super::key::Target;
use crate::connection::context::Context;
use crate::files;
use crate::terminal::clock;
use crate::terminal::output::CliError;

/// A policy change.
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("change").required(true))]
pub struct AuthorizeArgs {
    /// The policy to activate. Give the files that you reviewed, so that the hash is computed here
    #[arg(long, value_name = "HASH|FILE|DIR", group = "change", requires = "environment")]
    policy: Option<String>,
    /// Accept a policy that demands no signed votes, after which changes need no authorization
    #[arg(long, requires = "policy")]
    end_demand: bool,
    /// The runtime rules to set
    #[arg(long, value_name = "HASH|FILE", group = "change", requires = "environment")]
    runtime_rules: Option<String>,
    /// Observe mode for the whole tenant, in which calls run without approval
    #[arg(long, group = "change", conflicts_with = "environment")]
    observe: bool,
    /// Environment, such as prod
    #[arg(long)]
    environment: Option<String>,
    /// How long the change is permitted; at most 30 days
    #[arg(long, value_name = "DURATION", default_value = "24h")]
    #[arg(value_parser = |text: &str| parse_in(text, Unit::Seconds, 1..=AUTHORIZATION_DAYS_MAX * 86_400))]
    ttl: u64,
    /// File with your enrolled key
    #[arg(long, value_name = "FILE")]
    sign_with: PathBuf,
    /// Tenant [default: the credential's]
    #[arg(long, default_value = "", hide_default_value = true)]
    tenant: String,
}

pub async fn run(context: &Context, args: AuthorizeArgs) -> Result<(), CliError> {
    let environment = args.environment.unwrap_or_default();
    let policy = match (args.policy, args.runtime_rules) {
        (Some(given), _) => {
            let hash = |source: Vec<u8>| hashes_of(&source);
            let of_file = |_| read_policy(Path::new(&given), args.end_demand).map(hash).map(|[.., newest]| newest);
            PolicyChange::Bundle(environment, parse_fingerprint(&given).or_else(of_file)?)
        }
        (_, Some(given)) => {
            let hash = |source: Vec<u8>| sha256(&[b"assent runtime rules/1\n", &source]);
            let of_file = |_| read_runtime_rules(Path::new(&given)).map(hash);
            PolicyChange::RuntimeRules(environment, parse_fingerprint(&given).or_else(of_file)?)
        }
        (None, None) => PolicyChange::Observe,
    };
    let expires = Time((clock::now().unix_seconds() + args.ttl) * 1_000_000);
    let text = format!("{policy} authorized until {expires}");
    let target = Target::open(context, &args.tenant).await?;
    target.sign(context, &args.sign_with, Change::Authorize(policy, expires), &text).await
}

#[cfg(feature = "policy")]
fn read_policy(path: &Path, may_end_demand: bool) -> Result<Vec<u8>, CliError> {
    let (source, compiled) = crate::policies::policy::compiled(path)?;
    if may_end_demand || compiled.demands_signatures() {
        return Ok(source);
    }
    let text = "demands no signed votes, so it ends the environment's protection; if you mean that, add --end-demand";
    Err(CliError::Usage(format!("{} {text}", path.display())))
}

/// This build has no policy compiler.
#[cfg(not(feature = "policy"))]
fn read_policy(path: &Path, _may_end_demand: bool) -> Result<Vec<u8>, CliError> {
    crate::policies::bundle::read(path)
}

/// Checks only the kind of file: compiling the rules needs the active bundle, which an approver cannot read.
fn read_runtime_rules(path: &Path) -> Result<Vec<u8>, CliError> {
    let invalid =
        |cause: String| CliError::Usage(format!("{} is not a file of runtime rules: {cause}", path.display()));
    let source = without_utf16(files::read(path)?);
    let (text, _) = decode(&source).map_err(|error| invalid(error.to_string()))?;
    let keys: BTreeMap<String, IgnoredAny> =
        serde_saphyr::from_str(&text).map_err(|error| invalid(error.to_string()))?;
    match keys.keys().find(|key| !["name", "description", "rules"].contains(&key.as_str())) {
        Some(key) => Err(invalid(format!("it has the key {key:?}"))),
        None => Ok(source),
    }
}
