//! The first policy of a wrapped server, under which every call runs and is recorded. Its file is the user's once the user has edited it.

use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use assent_bundles::{BundleSource, starter};
use assent_mcp::ListChanges;
use assent_sdk::guard::policy_name;
use assent_sdk::{ClientError, v1};

use super::log::say;
use crate::connection::local_node::{TENANT, deadline};
use crate::getting_started::mcp_state::activations::source_of;
use crate::getting_started::mcp_state::{Files, KnownServer, replace};
use crate::policies::bundle::names_of;
use crate::terminal::output::CliError;
use crate::terminal::shell::word;

/// The first policy of one server.
pub struct FirstPolicy<'a> {
    /// The server's name.
    pub name: &'a str,
    /// Whether the local node decides its calls.
    pub is_local: bool,
    /// Its files.
    pub files: &'a Files,
}

/// Whether a policy file has one of these hexadecimal hashes; `None` when it cannot be read.
fn has_hash(path: &Path, hashes: &[&str]) -> Option<bool> {
    let names = names_of(&BundleSource::read(path).ok()?.bytes);
    Some(names.iter().any(|name| hashes.contains(&name.to_string().as_str())))
}

impl FirstPolicy<'_> {
    fn path(&self) -> PathBuf {
        self.files.path("policy.yaml")
    }

    fn is_edited(&self, known: &KnownServer) -> bool {
        self.path().exists() && has_hash(&self.path(), &[&known.file, &known.policy]) != Some(true)
    }

    /// Keeps an unedited file up to date. On the local node it also activates the policy, until the user has activated another.
    pub async fn update(
        &self,
        known: &mut KnownServer,
        active: Option<&str>,
        changes: &ListChanges,
    ) -> Result<(), CliError> {
        let is_edited = self.is_edited(known);
        let is_outdated = active.is_none_or(|hash| hash == known.policy && changes.has_new && !is_edited);
        let activates = self.is_local && is_outdated;
        if activates || (!is_edited && (changes.is_any() || !self.path().exists())) {
            let source = if activates { self.offer(known).await? } else { self.source(known, true) };
            if !is_edited {
                self.write(known, &source)?;
            }
        }
        if activates {
            // First, so that a policy that decides is known to be generated.
            known.save(self.files)?;
            self.activate(known).await?;
        } else if active.is_none() {
            say(&format!(
                "no policy is active in the environment {}, so every call is denied; have an administrator review {} and run: {}",
                self.name,
                self.path().display(),
                self.command(&self.path())
            ));
        }
        Ok(())
    }

    fn source(&self, known: &KnownServer, has_limits: bool) -> String {
        // A source can be offered only once, so each has its own version.
        let version = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis().to_string();
        let tools = known.tools.iter().map(|(tool, declared)| (policy_name(tool).into_owned(), declared.clone()));
        starter::observing_policy(self.name, &version, &starter::tools(&tools.collect()), has_limits)
    }

    fn write(&self, known: &mut KnownServer, source: &str) -> Result<(), CliError> {
        replace(&self.path(), source)?;
        let [hash, ..] = names_of(source.as_bytes());
        known.file = hash.to_string();
        // Only editors read it, and another server may be writing it too.
        let _ = std::fs::write(self.path().with_file_name(starter::SCHEMA_FILE), starter::SCHEMA);
        Ok(())
    }

    /// Offers the policy to the local node, and returns its source.
    async fn offer(&self, known: &mut KnownServer) -> Result<String, CliError> {
        let (client, mut has_limits) = (self.files.node.operator()?, true);
        loop {
            let source = self.source(known, has_limits);
            let (tenant, bytes) = (TENANT.to_owned(), source.clone().into_bytes().into());
            let offer = v1::OfferBundleRequest { tenant, source: bytes, ..Default::default() };
            match client.offer_bundle(offer, deadline()).await {
                // The ledger may still run an older kernel version.
                Err(ClientError::Refused { .. }) if has_limits => has_limits = false,
                offered => {
                    known.policy = hex::encode(offered?.bundle_hash);
                    return Ok(source);
                }
            }
        }
    }

    async fn activate(&self, known: &KnownServer) -> Result<(), CliError> {
        let (name, bundle_hash) = (self.name, hex::decode(&known.policy).unwrap_or_default().into());
        let (tenant, environment) = (TENANT.to_owned(), name.to_owned());
        let activate = v1::ActivateBundleRequest { tenant, environment, bundle_hash, ..Default::default() };
        self.files.node.operator()?.activate_bundle(activate, deadline()).await?;
        say(&format!(
            "every call of {name} is recorded and none is stopped; its policy is in {}",
            self.path().display()
        ));
        Ok(())
    }

    /// Reports edits that have no effect yet: of the first policy, and of the file that the active policy came from.
    pub fn point_out_edits(&self, known: &KnownServer, active: &str) {
        let first = self.is_edited(known).then(|| self.path());
        for path in source_of(active).filter(|source| *source != self.path()).into_iter().chain(first) {
            if has_hash(&path, &[active]) == Some(false) {
                let (file, command) = (path.display(), self.command(&path));
                say(&format!("{file} was edited and differs from the active policy; to activate it, run: {command}"));
            }
        }
    }

    fn command(&self, path: &Path) -> String {
        let tenant = if self.is_local { TENANT } else { "TENANT" };
        let (path, name) = (path.to_string_lossy(), word(self.name));
        format!("assent policy activate {} --tenant {tenant} --environment {name}", word(&path))
    }
}
