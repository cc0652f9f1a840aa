//! The first policy of a wrapped server, under which every call runs and is recorded. Its file is the user's once the user has edited it.

use std::path::{Path, PathBuf};
use std::time::Duration;

use assent_sdk::{ClientError, Deadline, v1};

use super::error::{ProxyError, cannot};
use super::proxy::Proxy;
use super::state::{KnownServer, ServerFiles};
use crate::ListChanges;

/// How long a request to the local node may take.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// The first policy of one server.
pub struct FirstPolicy<'a> {
    pub proxy: &'a Proxy,
    /// The server's name.
    pub name: &'a str,
    /// Its files.
    pub files: &'a ServerFiles,
}

impl FirstPolicy<'_> {
    /// Whether a policy file has one of these hexadecimal hashes; `None` when it cannot be read.
    fn has_hash(&self, path: &Path, hashes: &[&str]) -> Option<bool> {
        Some(self.proxy.host.policy_hashes(path)?.iter().any(|hash| hashes.contains(&hash.to_string().as_str())))
    }

    fn path(&self) -> PathBuf {
        self.files.path("policy.yaml")
    }

    fn is_edited(&self, known: &KnownServer) -> bool {
        self.path().exists() && self.has_hash(&self.path(), &[&known.file, &known.policy]) != Some(true)
    }

    /// Keeps an unedited file up to date. On the local node it also activates the policy, until the user has activated another.
    pub async fn update(
        &self,
        known: &mut KnownServer,
        active: Option<&str>,
        changes: &ListChanges,
    ) -> Result<(), ProxyError> {
        let is_edited = self.is_edited(known);
        let is_outdated = active.is_none_or(|hash| hash == known.policy && changes.has_new && !is_edited);
        let activates = self.proxy.state.is_local && is_outdated;
        if activates || (!is_edited && (changes.is_any() || !self.path().exists())) {
            let source = if activates { self.offer(known).await? } else { self.source(known, true) };
            if !is_edited {
                let path = self.path();
                known.file = self.proxy.host.write_policy(&path, &source).map_err(cannot("write", &path))?.to_string();
            }
        }
        if activates {
            // First, so that a policy that decides is known to be generated.
            known.save(self.files)?;
            self.activate(known).await?;
        } else if active.is_none() {
            self.proxy.warn(&format!(
                "no policy is active in the environment {}, so every call is denied; have an administrator review {} and run: {}",
                self.name,
                self.path().display(),
                self.command(&self.path())
            ));
        }
        Ok(())
    }

    fn source(&self, known: &KnownServer, has_limits: bool) -> String {
        self.proxy.host.first_policy(self.name, &known.tools, has_limits)
    }

    /// Offers the policy to the local node, and returns its source.
    async fn offer(&self, known: &mut KnownServer) -> Result<String, ProxyError> {
        let ((client, tenant), mut has_limits) = (self.proxy.host.local_operator()?, true);
        loop {
            let source = self.source(known, has_limits);
            let (tenant, bytes) = (tenant.clone(), source.clone().into_bytes().into());
            let offer = v1::OfferBundleRequest { tenant, source: bytes, ..Default::default() };
            match client.offer_bundle(offer, Deadline::after(REQUEST_TIMEOUT)).await {
                // The ledger may still run an older kernel version.
                Err(ClientError::Refused { .. }) if has_limits => has_limits = false,
                offered => {
                    known.policy = hex::encode(offered?.bundle_hash);
                    return Ok(source);
                }
            }
        }
    }

    async fn activate(&self, known: &KnownServer) -> Result<(), ProxyError> {
        let (name, bundle_hash) = (self.name, hex::decode(&known.policy).unwrap_or_default().into());
        let ((client, tenant), environment) = (self.proxy.host.local_operator()?, name.to_owned());
        let activate = v1::ActivateBundleRequest { tenant, environment, bundle_hash, ..Default::default() };
        client.activate_bundle(activate, Deadline::after(REQUEST_TIMEOUT)).await?;
        self.proxy.warn(&format!(
            "every call of {name} is recorded and none is stopped; its policy is in {}",
            self.path().display()
        ));
        Ok(())
    }

    /// Reports edits that have no effect yet: of the first policy, and of the file that the active policy came from.
    pub fn point_out_edits(&self, known: &KnownServer, active: &str) {
        let first = self.is_edited(known).then(|| self.path());
        for path in self.proxy.state.source_of(active).filter(|source| *source != self.path()).into_iter().chain(first)
        {
            if self.has_hash(&path, &[active]) == Some(false) {
                let (file, command) = (path.display(), self.command(&path));
                self.proxy.warn(&format!(
                    "{file} was edited and differs from the active policy; to activate it, run: {command}"
                ));
            }
        }
    }

    fn command(&self, path: &Path) -> String {
        self.proxy.host.activation_command(&path.to_string_lossy(), self.name)
    }
}
