//! Where a policy is activated. On the local node `--tenant` and `--environment` are optional.

use assent_ledger::hash::Hash;

use crate::connection::context::Context;
use crate::connection::local_node::LocalNode;
use crate::terminal::lists;
use crate::terminal::output::{CliError, fields, warn};

/// The policy to activate.
#[derive(Clone, Copy)]
pub enum Policy<'a> {
    /// A bundle that the ledger has already.
    Offered(Hash),
    /// A bundle's source.
    Source(&'a [u8]),
}

/// A policy's name, version and mode.
pub struct Summary {
    /// The bundle's name.
    pub name: String,
    /// Its version.
    pub version: String,
    /// `enforce` or `observe`.
    pub mode: &'static str,
}

impl Summary {
    /// `None` if the source does not compile.
    #[cfg(feature = "policy")]
    pub fn of(source: &[u8]) -> Option<Summary> {
        let bundle = assent_kernel::bundle::compile(source).ok()?;
        let mode = if bundle.observes() { "observe" } else { "enforce" };
        Some(Summary { name: bundle.name().to_owned(), version: bundle.version().to_owned(), mode })
    }

    /// This build has no policy compiler.
    #[cfg(not(feature = "policy"))]
    pub const fn of(_source: &[u8]) -> Option<Summary> {
        None
    }
}

/// The tenant and the environment of an activation, with the defaults filled in and confirmed. Creates the local node if necessary.
pub async fn target(
    context: &Context,
    (tenant, environment): (String, String),
    policy: Policy<'_>,
) -> Result<(String, String), CliError> {
    let check_tools = |environment: &str| {
        if let Policy::Source(source) = policy {
            warn_of_undeclared(context, environment, source);
        }
    };
    if !tenant.is_empty() && !environment.is_empty() {
        check_tools(&environment);
        return Ok((tenant, environment));
    }
    if !context.is_local() || !(tenant.is_empty() || tenant == LocalNode::TENANT) {
        return Err(CliError::Usage("--tenant and --environment are required, except on the local node".to_owned()));
    }
    let (summary, mut facts) = match policy {
        Policy::Offered(hash) => (None, vec![("bundle", hash.to_string())]),
        Policy::Source(source) => (Summary::of(source), Vec::new()),
    };
    let is_named = !environment.is_empty();
    let environment = if is_named { Some(environment) } else { summary.as_ref().map(|summary| summary.name.clone()) };
    let environment = environment.ok_or_else(|| CliError::Usage("--environment is required".to_owned()))?;
    LocalNode::of_user()?.client().await?;
    if !is_named {
        warn_if_new(context, &environment).await?;
    }
    check_tools(&environment);
    if let Some(Summary { name, version, mode }) = summary {
        facts.extend([("policy", format!("{name}, version {version}")), ("mode", mode.to_owned())]);
    }
    facts.push(("environment", environment.clone()));
    Ok((context.confirmed_tenant(tenant, &fields(&facts), "Activate this policy?")?, environment))
}

/// A policy whose name is not that of the agent's environment would otherwise seem to be enforced.
async fn warn_if_new(context: &Context, environment: &str) -> Result<(), CliError> {
    let active = lists::all_bundles(context, &context.client()?, LocalNode::TENANT).await?;
    let known: Vec<&str> = active.iter().map(|bundle| bundle.environment.as_str()).collect();
    if !known.is_empty() && !known.contains(&environment) {
        let known = known.join(", ");
        warn(&format!(
            "warning: {environment} is a new environment, so this policy does not apply to {known}; use --environment to select another"
        ));
    }
    Ok(())
}

/// Names the tools that a wrapped server has listed and that an enforced policy for it does not declare.
#[cfg(feature = "policy")]
pub fn warn_of_undeclared(context: &Context, environment: &str, source: &[u8]) {
    let Some(known) = context.own_node().and_then(|node| node.servers().known_tools(environment).ok()) else {
        return;
    };
    let Some(bundle) = assent_kernel::bundle::compile(source).ok().filter(|bundle| !bundle.observes()) else { return };
    let names = known.keys().map(|tool| assent_sdk::guard::policy_name(tool));
    let missing: Vec<_> = names.filter(|name| bundle.tool(name).is_none()).collect();
    if !missing.is_empty() {
        warn(&format!(
            "warning: the policy does not declare {} of the {} tools of {environment}, which are hidden and denied unless it has \
             `unknown_tools: observe`: {}",
            missing.len(),
            known.len(),
            missing.join(", ")
        ));
    }
}

/// This build has no policy compiler.
#[cfg(not(feature = "policy"))]
const fn warn_of_undeclared(_context: &Context, _environment: &str, _source: &[u8]) {}

/// Lists the environments that have a policy, if `environment` is not one of them. It is only a hint, so an error is ignored.
pub async fn list_environments(context: &Context, tenant: &str, environment: &str) {
    let active = async { lists::all_bundles(context, &context.reader(tenant)?, tenant).await };
    let known: Vec<String> = active.await.unwrap_or_default().into_iter().map(|bundle| bundle.environment).collect();
    if !known.is_empty() && !known.iter().any(|name| name == environment) {
        warn(&format!("note: there is no environment {environment}; these exist: {}", known.join(", ")));
    }
}
