//! The active policy of each of a tenant's environments.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use assent_ledger::signing::PolicyChange;
use assent_sdk::v1;
use serde::Deserialize;

use super::error::{ApplyError, Invalid};
use super::plan::{Action, Ledger, Plan, Scope};
use super::{authorizations, names, overrides};
use crate::offer::{hashes_of, offer};

pub const ENVIRONMENTS_MAX: usize = 64;

/// The policy of a pruned environment. An environment cannot be deleted, and a policy without tools denies every call. These bytes identify
/// pruned environments, so they must not change.
const PRUNED: &[u8] = b"name: pruned\nversion: \"1\"\ntools: []\n";

/// Reads a policy's source. This crate has no policy compiler, so the caller's function is also the offline check.
pub type ReadPolicy = fn(&Path) -> Result<Vec<u8>, Box<dyn std::error::Error + Send + Sync>>;

/// A declared policy: a file, an archive, or a directory with a `bundle.yaml`.
#[derive(Debug, Deserialize)]
#[serde(transparent)]
pub struct Policy {
    path: PathBuf,
    #[serde(skip)]
    source: Vec<u8>,
    /// The issuers that its rules name.
    #[serde(skip)]
    pub(super) issuers: BTreeSet<String>,
}

impl Policy {
    pub(super) fn find_issuers(&mut self, find: fn(&[u8]) -> BTreeSet<String>) {
        self.issuers = find(&self.source);
    }
}

/// Reads and compiles the policies.
pub fn resolve(declared: &mut BTreeMap<String, Policy>, directory: &Path, read: ReadPolicy) -> Result<(), Invalid> {
    for (environment, policy) in declared {
        names::name("environment", environment)?;
        policy.path = directory.join(&policy.path);
        policy.source = read(&policy.path).map_err(|cause| Invalid::within(format!("policy {environment}"), cause))?;
    }
    Ok(())
}

pub async fn plan<'a>(
    plan: &mut Plan<'a>,
    scope: Scope<'a>,
    declared: &'a BTreeMap<String, Policy>,
) -> Result<(), ApplyError> {
    let (ledger, mut active) = (plan.ledger, BTreeMap::new());
    if scope.exists {
        let listed = ledger.client.all_active_bundles(scope.list_request(), ledger.deadline).await?;
        overrides::plan(plan, scope, &listed).await?;
        active.extend(listed.into_iter().map(|info| (info.environment, info.bundle_hash)));
    }
    let mut environments = active.len();
    for (environment, policy) in declared {
        let (resource, path) = (scope.resource("policy", environment), policy.path.display());
        let item = match active.remove(environment) {
            Some(hash) if is_hash_of(&hash, &policy.source) => continue,
            Some(hash) => {
                authorizations::require(plan, resource, &activation(environment, &policy.source)).await;
                let note =
                    if differs_in_line_endings(&hash, &policy.source) { "; only the line endings differ" } else { "" };
                resource.item(Action::Update, format!("{path} replaces {}{note}", hex::encode(hash)))
            }
            None if environments >= ENVIRONMENTS_MAX => {
                plan.conflict(resource, format!("a tenant has at most {ENVIRONMENTS_MAX} environments"));
                continue;
            }
            None => {
                environments += 1;
                resource.item(Action::Create, path.to_string())
            }
        };
        plan.change(item, activate(ledger, scope.tenant, environment.clone(), &policy.source));
    }
    for (environment, _) in active.iter().filter(|(_, hash)| !is_hash_of(hash, PRUNED)) {
        let step = activate(ledger, scope.tenant, environment.clone(), PRUNED);
        let resource = scope.resource("policy", environment);
        if plan.prunes {
            authorizations::require(plan, resource, &activation(environment, PRUNED)).await;
        }
        plan.unlisted(resource, "deny all calls", step);
    }
    Ok(())
}

fn activation(environment: &str, source: &[u8]) -> PolicyChange {
    let [.., newest] = hashes_of(source);
    PolicyChange::Bundle(environment.to_owned(), newest)
}

/// Git converts line endings on checkout, so the same commit can show drift on another machine.
fn differs_in_line_endings(hash: &[u8], source: &[u8]) -> bool {
    let unix = String::from_utf8_lossy(source).replace("\r\n", "\n");
    is_hash_of(hash, unix.as_bytes()) || is_hash_of(hash, unix.replace('\n', "\r\n").as_bytes())
}

fn is_hash_of(hash: &[u8], source: &[u8]) -> bool {
    hashes_of(source).iter().any(|name| name.as_bytes().as_slice() == hash)
}

async fn activate(ledger: Ledger<'_>, tenant: &str, environment: String, source: &[u8]) -> Result<u64, ApplyError> {
    let hash = offer(&ledger.client.reader(tenant, ledger.deadline()), String::new(), source.to_vec()).await?.hash;
    let (tenant, bundle_hash) = (tenant.to_owned(), hash.as_bytes().to_vec().into());
    let seq = ledger.send(v1::ActivateBundleRequest { tenant, environment, bundle_hash, ..Default::default() }).await?;
    (ledger.on_activation)(&hash, seq);
    Ok(seq)
}
