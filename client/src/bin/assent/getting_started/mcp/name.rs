//! The name of a wrapped server, which selects its policy. A server neither takes another's name nor loses its policy by accident.

use std::collections::BTreeMap;
use std::path::PathBuf;

use assent_sdk::guard::Guard;

use super::catalogue::active_bundles;
use super::log::say;
use super::program::{Program, digest};
use crate::connection::local_node::{LocalNode, TENANT};
use crate::getting_started::mcp_state::{self, Files, KnownServer};
use crate::terminal::output::CliError;

/// The environment that the SDKs use on the local node by default.
pub const SDK_ENVIRONMENT: &str = "local";

/// The programs that use a name, by identity, each with a digest of its last command line.
type Owners = BTreeMap<String, String>;

/// The program of a command that runs in the current directory.
pub fn program(command: &[String]) -> Program {
    Program::of(command, &std::env::current_dir().unwrap_or_default())
}

/// The name of a server that the user has not named with `flag`.
pub fn derived_name(command: &[String], flag: &str) -> Result<String, CliError> {
    let unnamed = || {
        CliError::Usage(format!("no name can safely be derived from the server's command; add {flag} NAME before `--`"))
    };
    program(command).name.ok_or_else(unnamed)
}

/// The name that the user has chosen for a server, which starts even if the name cannot be recorded.
pub async fn chosen(is_local: bool, name: String, command: &[String]) -> String {
    if let Err(error) = claim(is_local, &name, command, false).await {
        say(&error.to_string());
    }
    name
}

/// The name of a server without `--name`, if the server may start under it.
pub async fn derived(guard: &Guard, is_local: bool, command: &[String]) -> Result<String, CliError> {
    refuse_left_policy(guard, is_local, command).await?;
    let name = derived_name(command, "--name")?;
    claim(is_local, &name, command, true).await?;
    Ok(name)
}

fn owners_file(files: &Files) -> PathBuf {
    files.path("owners.json")
}

/// Whether any program uses the name.
pub fn is_used(is_local: bool, name: &str) -> Result<bool, CliError> {
    let owners: Owners = mcp_state::read(&owners_file(&Files::of(is_local, name)?))?;
    Ok(name == SDK_ENVIRONMENT || !owners.is_empty())
}

/// Whether another program than that of `command` uses the name.
fn is_taken(is_local: bool, name: &str, command: &[String]) -> Result<bool, CliError> {
    let owners: Owners = mcp_state::read(&owners_file(&Files::of(is_local, name)?))?;
    Ok(name == SDK_ENVIRONMENT || !(owners.is_empty() || owners.contains_key(&program(command).identity)))
}

/// Records that a server uses a name. A derived name is refused when another program has it; a chosen name may be shared.
pub async fn claim(is_local: bool, name: &str, command: &[String], is_derived: bool) -> Result<(), CliError> {
    let files = Files::of(is_local, name)?;
    // Not the catalogue's lock, which is held while the ledger is asked.
    let _locked = files.lock("owners.lock").await?;
    if is_derived && is_taken(is_local, name, command)? {
        return Err(CliError::Usage(format!(
            "another server already has the name {name}; before `--`, add --name NEW for a separate policy, or --name {name} to share one"
        )));
    }
    let (mut owners, line): (Owners, _) = (mcp_state::read(&owners_file(&files))?, digest(command));
    match owners.insert(program(command).identity, line.clone()) {
        Some(before) if before == line => return Ok(()),
        Some(_) if is_derived => say(&format!(
            "{name} last ran with other arguments, and the same policy applies; if these are two servers, give each a --name"
        )),
        _ => {}
    }
    mcp_state::save(&owners_file(&files), &owners)
}

/// Refuses to start a server whose policy is active under the name that earlier releases derived, until the policy has moved.
async fn refuse_left_policy(guard: &Guard, is_local: bool, command: &[String]) -> Result<(), CliError> {
    let (former, name) = (former_name(command), program(command).name);
    if name.as_ref() == Some(&former) || (is_local && LocalNode::existing().is_none()) {
        return Ok(());
    }
    let active = match active_bundles(guard).await {
        Ok(active) => active,
        // No first policy is activated on a configured ledger, so the new name denies every call.
        Err(_) if !is_local => return Ok(()),
        Err(error) => return Err(error.into()),
    };
    let own_policy = |name: &str| -> Result<Option<&String>, CliError> {
        let generated = KnownServer::read(&Files::of(is_local, name)?)?.policy;
        Ok(active.get(name).filter(|hash| **hash != generated))
    };
    let (Some(hash), None) = (own_policy(&former)?, name.as_deref().map(own_policy).transpose()?.flatten()) else {
        return Ok(());
    };
    // The former name is not printed: it may be a secret.
    let tenant = if is_local { TENANT } else { "TENANT" };
    let next = match &name {
        Some(name) => format!("It is now named {name}; to start without that policy, add --name {name} before `--`"),
        None => "It now needs --name NAME before `--`".to_owned(),
    };
    let name = name.as_deref().unwrap_or("NAME");
    Err(CliError::Failed(format!(
        "the server is not started, because its policy is active under the name that earlier releases gave it. {next}. \
         To move the policy, run: assent policy activate {hash} --tenant {tenant} --environment {name}"
    )))
}

/// The name that earlier releases derived. Policies are stored under such names, so this must not change.
fn former_name(command: &[String]) -> String {
    const LAUNCHERS: &str =
        "npx npm node bunx bun deno pnpm yarn dlx uv uvx pipx python python3 docker podman run exec tool env sh bash";
    const COMMON: &str = "index main server cli app dist build out src lib bin";
    let is_one_of = |list: &str, word: &str| list.split(' ').any(|known| known == word);
    let bare = |word: &str| -> String {
        let word = word.split(['@', '=', '[', '>', '<']).next().unwrap_or_default();
        let ends = [".js", ".mjs", ".cjs", ".ts", ".py", ".sh"];
        let word = ends.iter().find_map(|end| word.strip_suffix(end)).unwrap_or(word);
        let plain = |c: char| if c.is_ascii_alphanumeric() || "._-".contains(c) { c } else { '-' };
        word.chars().map(plain).take(64).collect()
    };
    let words = command.iter().filter(|word| !word.starts_with('-'));
    let names = words.filter_map(|word| {
        let mut names = word.rsplit('/').map(bare).filter(|name| name.chars().any(char::is_alphanumeric));
        let last = names.next()?;
        if is_one_of(COMMON, &last) { names.find(|name| !is_one_of(COMMON, name)).or(Some(last)) } else { Some(last) }
    });
    let mut names = names.peekable();
    let first = names.peek().cloned();
    names.find(|name| !is_one_of(LAUNCHERS, name)).or(first).unwrap_or_else(|| "mcp".to_owned())
}
