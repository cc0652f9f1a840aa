//! The ledger that a hook uses: its credential, and the policy of its environment.

use std::path::PathBuf;

use assent_bundles::offer::{hashes_of, offer};
use assent_bundles::starter;
use assent_hooks::install::HookCommand;
use assent_ledger::hash::Hash;
use assent_mcp::stdio::ProxyError;
use assent_sdk::{Client, ClientError, v1};
use serde_json::json;

use crate::connection::context::Context;
use crate::connection::local_node::{LocalNode, TENANT};
use crate::files;
use crate::policies::bundle;
use crate::terminal::lists;
use crate::terminal::output::{CliError, cannot, plain, warn};
use crate::terminal::shell::word;

/// The preset that becomes the starter policy.
const PRESET: &str = "coding-agent";

/// The environment whose policy applies.
pub fn environment(hook: &HookCommand) -> &str {
    hook.environment.as_deref().unwrap_or("coding")
}

fn local_node(hook: &HookCommand) -> Result<LocalNode, CliError> {
    LocalNode::at(hook.data_dir.clone().or_else(files::data_folder).ok_or(ProxyError::NoHome)?)
}

/// A client with the hook's credential, which must be one agent's: the model can read it.
async fn agent_client(context: &Context, hook: &HookCommand) -> Result<Client, CliError> {
    let Some(config) = &hook.config else { return local_node(hook)?.client().await };
    let client = Context::at(config.clone(), hook.token_file.clone()).client()?;
    let caller = client.whoami(context.deadline()).await?;
    let excess = match caller.role.as_str() {
        "agent" if !caller.subject.is_empty() => return Ok(client),
        "agent" => "can act as every agent of its tenant".to_owned(),
        role => format!("has the role {role}"),
    };
    Err(CliError::Failed(format!(
        "the credential {} {excess}, and a coding agent can read the hook's token; pass --token-file with a token from `assent \
         credential issue --role agent --subject SUBJECT`",
        caller.name
    )))
}

/// The hash of the policy that decides the hook's calls. The local node is started if necessary.
async fn active_policy(context: &Context, hook: &HookCommand) -> Result<Option<Hash>, CliError> {
    let active = lists::all_bundles(context, &agent_client(context, hook).await?, "").await?;
    let active = active.into_iter().find(|bundle| bundle.environment == environment(hook));
    Ok(active.and_then(|bundle| bundle.bundle_hash.as_ref().try_into().ok().map(Hash)))
}

/// The problem of an environment without a policy, and its remedy.
fn no_policy(hook: &HookCommand) -> String {
    let remedy = match hook.config {
        Some(_) => format!("have an administrator activate one, such as from `assent init --preset {PRESET}`"),
        None => "run `assent connect`".to_owned(),
    };
    format!("no policy is active in the environment {}, so every call is refused; {remedy}", environment(hook))
}

fn policy_file(node: &LocalNode, hook: &HookCommand) -> PathBuf {
    node.path(&format!("{}.policy.yaml", environment(hook).replace('/', "-")))
}

/// The command that activates the user's policy file.
fn activation(node: &LocalNode, hook: &HookCommand) -> String {
    let config = match hook.data_dir == files::data_folder() {
        true => String::new(),
        false => format!(" --config {} --tenant {TENANT}", word(&node.client_config().to_string_lossy())),
    };
    let path = policy_file(node, hook);
    format!(
        "assent policy activate {}{config} --environment {}",
        word(&path.to_string_lossy()),
        word(environment(hook))
    )
}

/// The state of the hook's policy, and whether it decides calls as the user expects.
pub async fn examine(context: &Context, hook: &HookCommand) -> Result<(bool, String), CliError> {
    let Some(hash) = active_policy(context, hook).await? else { return Ok((false, no_policy(hook))) };
    let (environment, tool, inputs) =
        (environment(hook).to_owned(), "shell".to_owned(), r#"{"command":"true"}"#.into());
    let active = format!("{hash} is active in the environment {environment}");
    let call = v1::EvaluateRequest { environment, tool, inputs, ..Default::default() };
    let preview = agent_client(context, hook).await?.check(call, context.deadline()).await?;
    // The probe is in no conversation's run.
    if let Some(code) = assent_hooks::stop_in(&preview).filter(|code| !code.starts_with("RUN_")) {
        let remedy = "an administrator can lift that; see `assent kill-switch list` and `assent principal list`";
        let calls = if code == "KILL_SWITCH_TOOL" { "shell command" } else { "call" };
        return Ok((false, format!("every {calls} is refused ({code}); {remedy}")));
    }
    if hook.config.is_none() {
        let node = local_node(hook)?;
        let file = policy_file(&node, hook);
        if file.exists() && !hashes_of(&bundle::read(&file)?).contains(&hash) {
            let (path, command) = (file.display(), activation(&node, hook));
            return Ok((false, format!("{path} differs from the active policy; remove it, or run: {command}")));
        }
    }
    Ok((true, active))
}

/// Checks the hook's credential. On the local node, also activates the user's policy file or the starter policy unless one is active.
pub async fn prepare(context: &Context, hook: &HookCommand) -> Result<(), CliError> {
    let (active, environment) = (active_policy(context, hook).await?, environment(hook));
    if hook.config.is_some() {
        if active.is_none() {
            warn(&format!("warning: {}", no_policy(hook)));
        }
        return Ok(());
    }
    let node = local_node(hook)?;
    let file = policy_file(&node, hook);
    if active.is_none() && !file.exists() {
        starter::write(&file, &starter_policy(environment)?).map_err(cannot("write", &file))?;
    }
    let source = file.exists().then(|| bundle::read(&file)).transpose()?;
    let path = file.to_string_lossy();
    let command = activation(&node, hook);
    let (status, text) = match (active, source) {
        (None, Some(source)) => {
            activate(context, &node, environment, source).await.map_err(|error| not_activated(&node, &path, &error))?;
            (
                "activated",
                format!("activated {path} in the environment {environment}; after editing it, run: {command}"),
            )
        }
        (Some(active), Some(source)) if hashes_of(&source).contains(&active) => {
            ("active", format!("{path} is active in the environment {environment}; after editing it, run: {command}"))
        }
        (_, Some(_)) => (
            "kept",
            format!(
                "the active policy of {environment} is kept; it differs from {path}. To activate that, run: {command}"
            ),
        ),
        (_, None) => ("kept", format!("the active policy of {environment} is kept")),
    };
    let value = json!({"environment": environment, "policy": file.exists().then_some(&path), "status": status});
    context.out().emit(&value, || plain(&text).into_owned())
}

async fn activate(context: &Context, node: &LocalNode, environment: &str, source: Vec<u8>) -> Result<(), CliError> {
    let client = node.operator()?;
    let hash = offer(&client.reader(TENANT, context.deadline()), String::new(), source).await?.hash;
    let (tenant, environment, bundle_hash) = (TENANT.to_owned(), environment.to_owned(), hash.0.to_vec().into());
    let request = v1::ActivateBundleRequest { tenant, environment, bundle_hash, ..Default::default() };
    match client.activate_bundle(request, context.deadline()).await {
        // By a concurrent command.
        Err(ClientError::Refused { code, .. }) if code == "BUNDLE_ACTIVE" => Ok(()),
        response => Ok(response.map(drop)?),
    }
}

fn not_activated(node: &LocalNode, path: &str, error: &CliError) -> CliError {
    // The next command starts this release's node.
    let stop = format!("kill $(cat {})", word(&node.path("node.pid").to_string_lossy()));
    CliError::Failed(format!(
        "no agent was connected, because {path} was not activated: {error}\nIf the local node is from an earlier release, stop it with \
         `{stop}`, run `assent kernel activate 13`, and connect again"
    ))
}

#[cfg(feature = "policy")]
fn starter_policy(environment: &str) -> Result<String, CliError> {
    let preset = assent_kernel::bundle::presets().iter().find(|preset| preset.name == PRESET);
    let preset = preset.ok_or_else(|| CliError::Failed(format!("there is no preset {PRESET}")))?;
    Ok(starter::preset_policy(environment, preset.source))
}

#[cfg(not(feature = "policy"))]
fn starter_policy(environment: &str) -> Result<String, CliError> {
    Err(CliError::Failed(format!("this build has no starter policy; activate a policy in {environment} first")))
}
