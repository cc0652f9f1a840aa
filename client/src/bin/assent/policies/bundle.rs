//! Uploads and activates policy bundles, for `assent policy` and for its hidden former spelling, `bundle`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use assent_bundles::BundleSource;
use assent_bundles::text::without_utf16;
use assent_calls::kind;
use assent_ledger::hash::{Hash, sha256};
use assent_sdk::{Client, ClientError, v1};
use clap::{Args, Subcommand};
use serde_json::json;

use crate::connection::context::Context;
use crate::files;
use crate::getting_started::calls::parse;
use crate::policies::activation::{self, Policy};
use crate::terminal::lists::{self, ListArgs};
use crate::terminal::output::{CliError, warn};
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
            let Named { hash, seq, .. } = offer(context, &context.client()?, &tenant, source).await?;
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
    let hash = offer(context, &client, &tenant, source).await?.hash;
    activate(context, &client, tenant, environment, hash).await
}

/// The bundle that was active in an environment before the one that is active now, by the ledger's entries.
pub async fn previously_active(context: &Context, tenant: &str, environment: &str) -> Result<Hash, CliError> {
    let mut active = activated(context, &context.client()?, tenant, environment).await?;
    active.dedup_by_key(|bundle| bundle.hash);
    let before = active.len().checked_sub(2).and_then(|at| active.get(at));
    before
        .map(|bundle| bundle.hash)
        .ok_or_else(|| CliError::Failed(format!("no other bundle was active in {environment} of {tenant} before")))
}

/// The bundles that were made active in an environment, in order.
async fn activated(
    context: &Context,
    client: &Client,
    tenant: &str,
    environment: &str,
) -> Result<Vec<Named>, CliError> {
    let mut active = named(context, client, tenant, kind::BUNDLE_ACTIVATED).await?;
    active.retain(|bundle| bundle.environment.as_deref() == Some(environment));
    Ok(active)
}

/// The bundle that decides in an environment: its hash and its source.
#[cfg(feature = "policy")]
pub async fn active_source(
    context: &Context,
    client: &Client,
    tenant: &str,
    environment: &str,
) -> Result<(Hash, Vec<u8>), CliError> {
    let active = activated(context, client, tenant, environment).await?.pop();
    let hash = active.ok_or_else(|| CliError::Failed(format!("no bundle is active in {environment}")))?.hash;
    let gone =
        || CliError::Failed(format!("the source of bundle {hash} was erased, or this credential may not read it"));
    Ok((hash, sources(context, client, tenant, BTreeSet::from([hash])).await?.remove(&hash).ok_or_else(gone)?))
}

/// The sources of offered bundles, without those that were erased or that the credential may not read.
pub async fn sources(
    context: &Context,
    client: &Client,
    tenant: &str,
    mut wanted: BTreeSet<Hash>,
) -> Result<BTreeMap<Hash, Vec<u8>>, CliError> {
    let kind = kind::BUNDLE_OFFERED.to_owned();
    let request = v1::EntriesRequest { tenant: tenant.to_owned(), r#type: kind, ..Default::default() };
    let (mut entries, mut sources) = (client.entries(request, context.deadline()).await?, BTreeMap::new());
    while !wanted.is_empty()
        && let Some(record) = entries.next().await?
    {
        let entry = parse(&record)?;
        let body = entry.body_value().map_err(|e| CliError::Failed(e.to_string()))?;
        let hash = body.get("bundle").and_then(|value| value.as_hash()).filter(|hash| wanted.remove(hash));
        if let Some((hash, source)) = hash.zip(entry.payloads().next()) {
            let source = crate::auditors::payload::payload(context, client, (tenant, 0), &source.commitment).await?;
            sources.extend(source.map(|source| (hash, source)));
        }
    }
    Ok(sources)
}

/// A bundle that an entry names.
pub struct Named {
    pub hash: Hash,
    seq: u64,
    environment: Option<String>,
}

/// The bundles that a tenant's entries of one type name, in order.
async fn named(context: &Context, client: &Client, tenant: &str, kind: &str) -> Result<Vec<Named>, CliError> {
    let request = v1::EntriesRequest { tenant: tenant.to_owned(), r#type: kind.to_owned(), ..Default::default() };
    let mut entries = client.entries(request, context.deadline()).await?;
    let mut named = Vec::new();
    while let Some(record) = entries.next().await? {
        let entry = parse(&record)?;
        let body = entry.body_value().map_err(|e| CliError::Failed(e.to_string()))?;
        let environment = body.get("environment").and_then(|value| value.as_str()).map(str::to_owned);
        let hash = body.get("bundle").and_then(|value| value.as_hash());
        named.extend(hash.map(|hash| Named { hash, seq: record.seq, environment }));
    }
    Ok(named)
}

/// The hashes under which a source may have been offered, one for each way in which versions of the kernel read it.
pub fn names_of(source: &[u8]) -> [Hash; 2] {
    let first = sha256(&[b"assent bundle/1\n", source]);
    [first, sha256(&[b"assent bundle/2\n", first.as_bytes()])]
}

/// Offers a bundle. One that the tenant has already is found by the entry that offered it.
pub async fn offer(context: &Context, client: &Client, tenant: &str, source: Vec<u8>) -> Result<Named, CliError> {
    let names = names_of(&source);
    let request =
        v1::OfferBundleRequest { request_id: context.request_id(), tenant: tenant.to_owned(), source: source.into() };
    let answer = match client.offer_bundle(request, context.deadline()).await {
        Err(ClientError::Refused { code, message }) if code == "BUNDLE_EXISTS" => {
            let offered = named(context, client, tenant, kind::BUNDLE_OFFERED).await?;
            // The version in force reads the source as the newest of them says: under an older one it would not have been refused.
            let newest = offered.into_iter().rev().find(|bundle| names.contains(&bundle.hash));
            return newest.ok_or_else(|| ClientError::Refused { code, message }.into());
        }
        answer => answer?,
    };
    let hash = answer.bundle_hash.as_ref().try_into().map(Hash);
    let hash = hash.map_err(|_| ClientError::Protocol("the bundle's hash is malformed".to_owned()))?;
    Ok(Named { hash, seq: answer.command.map_or(0, |command| command.first_seq), environment: None })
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
            let newest = activated(context, client, &tenant, &environment).await?.pop();
            let newest = newest.ok_or(ClientError::Refused { code, message })?;
            (newest.hash, newest.seq, true)
        }
        answer => answer.map(|answer| (hash, answer.first_seq, answer.replayed))?,
    };
    crate::getting_started::mcp_state::activations::note_activation(&hash, seq);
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
        warn(&format!("{}: {more} more files are not part of the bundle", source.display()));
    }
    Ok(read.bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_kernel::bundle::Meaning;

    /// A way of reading that is missing here would leave a bundle that exists unfound.
    #[test]
    fn a_source_is_known_under_every_name_that_the_kernel_gives_it() {
        assert_eq!(names_of(b"name: n").to_vec(), Meaning::ALL.map(|meaning| meaning.hash(b"name: n")).to_vec());
    }
}
