//! The tools that a server declares. They are remembered from one start to the next, so that a change is noticed.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use assent_sdk::guard::Guard;
use assent_sdk::{Client, ClientError, v1};
use tokio::sync::OnceCell;

use super::error::ProxyError;
use super::first_policy::FirstPolicy;
use super::proxy::Proxy;
use super::state::KnownServer;
use crate::{ListChanges, Mediator, ToolDeclaration, declared};

/// The tools of one server.
pub struct Catalog {
    proxy: Proxy,
    listed: Mutex<BTreeMap<String, ToolDeclaration>>,
    /// Whether the environment was set up, so that a call finds a policy.
    is_ready: OnceCell<()>,
}

impl Catalog {
    /// An empty catalog.
    pub fn new(proxy: Proxy) -> Catalog {
        Catalog { proxy, listed: Mutex::default(), is_ready: OnceCell::new() }
    }

    /// A tool as the server has listed it.
    pub fn listed(&self, tool: &str) -> Option<ToolDeclaration> {
        self.listed.lock().unwrap_or_else(PoisonError::into_inner).get(tool).cloned()
    }

    /// All tools that the server has listed.
    pub fn all(&self) -> BTreeMap<String, ToolDeclaration> {
        self.listed.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Makes sure that there is a policy when a client calls without listing the tools.
    pub async fn prepare(&self, mediator: &Mediator) {
        if let Err(error) = self.is_ready.get_or_try_init(|| self.compare(mediator, "{}")).await {
            self.proxy.warn(&format!("cannot set up the policy: {error}"));
        }
    }

    /// Applies the result of a `tools/list`.
    pub async fn learn(&self, mediator: &Mediator, result: &str) {
        ListChanges::merge(&mut self.listed.lock().unwrap_or_else(PoisonError::into_inner), declared(result));
        match self.compare(mediator, result).await {
            Ok(()) => {
                // It may be set already.
                let _ = self.is_ready.set(());
            }
            Err(error) => self.proxy.warn(&format!("cannot record the list of tools: {error}")),
        }
    }

    /// Compares a list of tools with the known ones, records what is new, and updates the first policy.
    async fn compare(&self, mediator: &Mediator, result: &str) -> Result<(), ProxyError> {
        let (name, is_local) = (mediator.scope.environment.as_str(), self.proxy.state.is_local);
        let files = &self.proxy.state.files(name)?;
        let _locked = files.lock("lock").await?;
        let mut known = KnownServer::read(files)?;
        let changes = ListChanges::merge(&mut known.tools, declared(result));
        if !changes.changed.is_empty() {
            let changed = changes.changed.join(", ");
            self.proxy.warn(&format!("{name} has changed the declaration of these tools; review them: {changed}"));
        }
        mediator.record_changes(result, &changes).await?;
        let (policy, active) =
            (FirstPolicy { proxy: &self.proxy, name, files }, active_bundles(&mediator.guard).await?.remove(name));
        policy.update(&mut known, active.as_deref(), &changes).await?;
        if !self.is_ready.initialized() && (is_local || active.is_some()) {
            policy.point_out_edits(&known, active.as_deref().unwrap_or(&known.policy));
        }
        known.save(files)
    }
}

/// The hexadecimal hashes of the active policies, by environment.
pub async fn active_bundles(guard: &Guard) -> Result<BTreeMap<String, String>, ClientError> {
    let send =
        |client: Client, request, deadline| async move { client.all_active_bundles(request, move || deadline).await };
    let active = guard.request(&v1::ListRequest::default(), send).await?;
    Ok(active.into_iter().map(|bundle| (bundle.environment, hex::encode(bundle.bundle_hash))).collect())
}
