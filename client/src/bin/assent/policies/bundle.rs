//! Uploads and activates policy bundles, for `assent policy` and for its hidden former spelling, `bundle`.

use std::path::{Path, PathBuf};

use assent_bundles::BundleSource;
use assent_bundles::apply::policy_owner_warnings;
use assent_bundles::offer::{BundleEntry, activations, offer};
use assent_bundles::text::without_utf16;
use assent_ledger::hash::Hash;
use assent_sdk::{Client, ClientError, v1};
use clap::{Args, Subcommand};
use serde_json::json;

use crate::connection::context::Context;
use crate::connection::local_node::LocalNode;
use crate::files;
use crate::policies::activation::{self, Policy};
use crate::terminal::lists::{self, ListArgs};
use crate::terminal::output::{CliError, counted_as, warn};
use crate::terminal::response::recorded;

/// Most files beside a bundle that are named.
const NAMED_MAX: usize = 5;

/// Bundle commands.
#[derive(Debug, Subcommand)]
pub enum Bundle {
    /// Upload a policy without activating it, and print its hash
    Offer(OfferArgs),
    /// Activate a policy in an environment
    Activate(ActivateArgs),
    /// Set the runtime rules, which are evaluated before the active policy; a file without rules removes them
    Runtime(RuntimeArgs),
    /// List the active policy of each environment
    Active(ListArgs),
}

/// A bundle to offer.
#[derive(Debug, Args)]
pub struct OfferArgs {
    /// Policy file, archive, or directory with a bundle.yaml
    #[arg(value_name = "FILE|DIR")]
    source: PathBuf,
    /// Tenant
    #[arg(long)]
    tenant: String,
}

/// A bundle to activate.
#[derive(Debug, Args)]
pub struct ActivateArgs {
    /// Hash of an uploaded policy, or a file or directory to upload first
    #[arg(value_name = "HASH|FILE|DIR")]
    pub source: String,
    /// Tenant [default on the local node: local]
    #[arg(long, default_value = "", hide_default_value = true)]
    pub tenant: String,
    /// Environment, such as prod [default on the local node: the policy's name]
    #[arg(long, default_value = "", hide_default_value = true)]
    pub environment: String,
}

/// Rules that are asked first.
#[derive(Debug, Args)]
pub struct RuntimeArgs {
    /// YAML file with `rules`
    #[arg(value_name = "FILE")]
    source: PathBuf,
    /// Tenant
    #[arg(long)]
    tenant: String,
    /// Environment, such as prod
    #[arg(long)]
    environment: String,
}

pub async fn run(context: &Context, command: Bundle) -> Result<(), CliError> {
    match command {
        Bundle::Offer(OfferArgs { source, tenant }) => {
            let source = read(&source)?;
            let client = context.client()?;
            let BundleEntry { hash, seq, .. } =
                offer(&client.reader(&tenant, context.deadline()), context.request_id(), source.clone()).await?;
            // Its activation by hash may not be allowed to read it.
            warn_of_owners(context, &client, &tenant, &source).await;
            let value = json!({"bundle": hash.to_string(), "first_seq": seq.to_string()});
            context.out().emit(&value, || format!("bundle {hash} offered to {tenant} (entry {seq})"))
        }
        Bundle::Runtime(RuntimeArgs { source, tenant, environment }) => {
            let text = format!("runtime rules of {environment} of {tenant} set");
            let source = without_utf16(files::read(&source)?).into();
            let request = v1::SetRuntimeRulesRequest { request_id: context.request_id(), tenant, environment, source };
            recorded(context, &context.client()?.set_runtime_rules(request, context.deadline()).await?, &text)
        }
        Bundle::Active(args) => lists::active_bundles(context, args).await,
        Bundle::Activate(args) => activate_source(context, args).await,
    }
}

/// Makes a bundle active, by its hash; a file or a folder is offered first.
pub async fn activate_source(context: &Context, args: ActivateArgs) -> Result<(), CliError> {
    let ActivateArgs { source, tenant, environment } = args;
    if let Ok(hash) = source.parse::<Hash>() {
        let (tenant, environment) = activation::target(context, (tenant, environment), Policy::Offered(hash)).await?;
        return activate(context, &context.client()?, tenant, environment, hash).await;
    }
    // The file is read before anything is sent.
    let bytes = read(Path::new(&source))?;
    offer_and_activate(context, tenant, environment, bytes).await
}

/// Offers a bundle, unless it was offered before, and makes it active.
pub async fn offer_and_activate(
    context: &Context,
    tenant: String,
    environment: String,
    source: Vec<u8>,
) -> Result<(), CliError> {
    context.must_be_fresh("activating a file takes two requests")?;
    let (tenant, environment) = activation::target(context, (tenant, environment), Policy::Source(&source)).await?;
    let client = context.client()?;
    let hash = offer(&client.reader(&tenant, context.deadline()), context.request_id(), source.clone()).await?.hash;
    activate(context, &client, tenant.clone(), environment, hash).await?;
    warn_of_owners(context, &client, &tenant, &source).await;
    Ok(())
}

async fn warn_of_owners(context: &Context, client: &Client, tenant: &str, source: &[u8]) {
    for warning in policy_owner_warnings(client, tenant, source, || context.deadline()).await {
        warn(&format!("warning: {warning}"));
    }
}

/// The bundle that was active in an environment before the one that is active now, by the ledger's entries.
pub async fn previously_active(context: &Context, tenant: &str, environment: &str) -> Result<Hash, CliError> {
    let mut active = activations(&context.client()?.reader(tenant, context.deadline()), environment).await?;
    active.dedup_by_key(|bundle| bundle.hash);
    let before = active.len().checked_sub(2).and_then(|at| active.get(at));
    before
        .map(|bundle| bundle.hash)
        .ok_or_else(|| CliError::Failed(format!("no other bundle was active in {environment} of {tenant} before")))
}

/// The bundle that decides in an environment: its hash and its source.
#[cfg(feature = "policy")]
pub async fn active_source(
    context: &Context,
    client: &Client,
    tenant: &str,
    environment: &str,
) -> Result<(Hash, Vec<u8>), CliError> {
    let tenant = client.reader(tenant, context.deadline());
    let active = activations(&tenant, environment).await?.pop();
    let hash = active.ok_or_else(|| CliError::Failed(format!("no bundle is active in {environment}")))?.hash;
    let gone =
        || CliError::Failed(format!("the source of bundle {hash} was erased, or this credential may not read it"));
    Ok((hash, assent_bundles::offer::sources(&tenant, [hash].into()).await?.remove(&hash).ok_or_else(gone)?))
}

/// Tells the user's running MCP servers of an activation.
pub fn note_activation(hash: &Hash, seq: u64) {
    if let Some(node) = LocalNode::existing() {
        node.servers().note_activation(hash, seq);
    }
}

/// Makes a bundle active. Where it is active already, the entry that made it so is found.
async fn activate(
    context: &Context,
    client: &Client,
    tenant: String,
    environment: String,
    hash: Hash,
) -> Result<(), CliError> {
    let request = v1::ActivateBundleRequest {
        request_id: context.request_id(),
        tenant: tenant.clone(),
        environment: environment.clone(),
        bundle_hash: hash.as_bytes().to_vec().into(),
    };
    let (hash, seq, replayed) = match client.activate_bundle(request, context.deadline()).await {
        Err(ClientError::Refused { code, message }) if code == "BUNDLE_ACTIVE" => {
            let newest = activations(&client.reader(&tenant, context.deadline()), &environment).await?.pop();
            let newest = newest.ok_or(ClientError::Refused { code, message })?;
            (newest.hash, newest.seq, true)
        }
        answer => answer.map(|answer| (hash, answer.first_seq, answer.replayed))?,
    };
    note_activation(&hash, seq);
    let value = json!({"bundle": hash.to_string(), "first_seq": seq.to_string(), "replayed": replayed});
    context.out().emit(&value, || format!("bundle {hash} active in {environment} of {tenant} (entry {seq})"))
}

/// What is offered of a file or folder; says which files of the folder are no part of the bundle.
pub fn read(source: &Path) -> Result<Vec<u8>, CliError> {
    let read = BundleSource::read(source);
    let read = read.map_err(|e| CliError::Usage(format!("cannot read {}: {e}", source.display())))?;
    let more = read.ignored.len().saturating_sub(NAMED_MAX);
    for path in read.ignored.iter().take(NAMED_MAX) {
        warn(&format!("{}: not part of the bundle, ignored", path.display()));
    }
    if more > 0 {
        warn(&format!(
            "{}: {} not part of the bundle",
            source.display(),
            counted_as(more, "more file is", "more files are")
        ));
    }
    Ok(read.bytes)
}
