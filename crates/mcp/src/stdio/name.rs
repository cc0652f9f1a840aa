//! The name of a wrapped server, which selects its policy. A server neither takes another's name nor loses its policy by accident.

use std::collections::BTreeMap;

use super::catalog::active_bundles;
use super::error::ProxyError;
use super::program::{Program, digest};
use super::proxy::Proxy;
use super::state::{self, KnownServer, State};

/// The environment that the SDKs use on the local node by default.
pub const SDK_ENVIRONMENT: &str = "local";
/// The suffix of the file with a name's [`Owners`].
const OWNERS: &str = "owners.json";

/// The programs that use a name, by identity, each with a digest of its last command line.
type Owners = BTreeMap<String, String>;

/// The program of a command that runs in the current directory.
pub fn program(command: &[String]) -> Program {
    Program::of(command, &std::env::current_dir().unwrap_or_default())
}

/// The name of a server that the user has not named with `flag`.
///
/// # Errors
/// The command cannot be read with certainty.
pub fn derived_name(command: &[String], flag: &'static str) -> Result<String, ProxyError> {
    program(command).name.ok_or(ProxyError::Unnamed(flag))
}

/// Whether any program uses the name.
pub fn is_used(state: &State, name: &str) -> Result<bool, ProxyError> {
    let owners: Owners = state::read(&state.files(name)?.path(OWNERS))?;
    Ok(name == SDK_ENVIRONMENT || !owners.is_empty())
}

/// Records that a server uses a name, and returns whether its program last ran with other arguments. A derived name is refused when another
/// program has it; a chosen name may be shared.
pub async fn claim(state: &State, name: &str, command: &[String], is_derived: bool) -> Result<bool, ProxyError> {
    let (files, identity, line) = (state.files(name)?, program(command).identity, digest(command));
    // Not the catalog's lock, which is held while the ledger is asked.
    let _locked = files.lock("owners.lock").await?;
    let mut owners: Owners = state::read(&files.path(OWNERS))?;
    if is_derived && (name == SDK_ENVIRONMENT || !(owners.is_empty() || owners.contains_key(&identity))) {
        return Err(ProxyError::NameTaken(name.to_owned()));
    }
    match owners.insert(identity, line.clone()) {
        Some(before) if before == line => Ok(false),
        before => state::save(&files.path(OWNERS), &owners).map(|()| before.is_some()),
    }
}

impl Proxy {
    /// Records and returns a server's name: the one that the user has chosen, or one that is derived from its command.
    ///
    /// # Errors
    /// The server must not start under a derived name. With a chosen name it starts even if the name cannot be recorded.
    pub async fn name(&self, chosen: Option<String>, command: &[String]) -> Result<String, ProxyError> {
        if let Some(name) = chosen {
            if let Err(error) = claim(&self.state, &name, command, false).await {
                self.warn(&error.to_string());
            }
            return Ok(name);
        }
        self.refuse_left_policy(command).await?;
        let name = derived_name(command, "--name")?;
        if claim(&self.state, &name, command, true).await? {
            self.warn(&format!(
                "{name} last ran with other arguments, and the same policy applies; if these are two servers, give each a --name"
            ));
        }
        Ok(name)
    }

    /// Refuses to start a server whose policy is active under the name that earlier releases derived, until the policy has moved.
    async fn refuse_left_policy(&self, command: &[String]) -> Result<(), ProxyError> {
        let (former, name, is_local) = (former_name(command), program(command).name, self.state.is_local);
        if name.as_ref() == Some(&former) || (is_local && !self.host.has_local_node()) {
            return Ok(());
        }
        let active = match active_bundles(&self.guard()).await {
            Ok(active) => active,
            // No first policy is activated on a configured ledger, so the new name denies every call.
            Err(_) if !is_local => return Ok(()),
            Err(error) => return Err(error.into()),
        };
        let own_policy = |name: &str| -> Result<Option<&String>, ProxyError> {
            let generated = KnownServer::read(&self.state.files(name)?)?.policy;
            Ok(active.get(name).filter(|hash| **hash != generated))
        };
        let (Some(hash), None) = (own_policy(&former)?, name.as_deref().map(own_policy).transpose()?.flatten()) else {
            return Ok(());
        };
        let command = self.host.activation_command(hash, name.as_deref().unwrap_or("NAME"));
        Err(ProxyError::FormerName { name, command })
    }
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
