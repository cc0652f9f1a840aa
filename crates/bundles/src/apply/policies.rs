//! The active policy of each of a tenant's environments.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use assent_ledger::signing::PolicyChange;
use assent_sdk::v1;
use serde::Deserialize;

use super::error::{ApplyError, Invalid};
use super::plan::{Action, Ledger, Plan, Scope};
use super::{authorizations, names, overrides, system};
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
    pub(super) source: Vec<u8>,
}

/// Reads and compiles the policies.
pub fn resolve(
    declared: &mut BTreeMap<String, Policy>,
    is_baseline: bool,
    directory: &Path,
    read: ReadPolicy,
) -> Result<(), Invalid> {
    for (environment, policy) in declared {
        if !is_baseline || environment != "*" {
            names::name("environment", environment)?;
        }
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
    let is_baseline = scope.tenant == system::SCOPE.tenant;
    let (kind, mut environments) = (if is_baseline { "baseline" } else { "policy" }, active.len());
    for (environment, policy) in declared {
        let (resource, path) = (scope.resource(kind, environment), policy.path.display());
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
        plan.review.expected(scope).policies.insert(&policy.source);
        plan.change(item, activate(ledger, scope.tenant, environment.clone(), &policy.source));
    }
    for (environment, _) in active.iter().filter(|(_, hash)| !is_pruned(hash)) {
        let step = activate(ledger, scope.tenant, environment.clone(), PRUNED);
        let resource = scope.resource(kind, environment);
        if is_baseline {
            // Emptying it would lift the operator's denials in every tenant.
            plan.drift(resource, "not in the files; list it, with a baseline without rules to lift it");
            continue;
        }
        if plan.prunes {
            authorizations::require(plan, resource, &activation(environment, PRUNED)).await;
        }
        plan.unlisted(resource, "deny all calls", step);
    }
    Ok(())
}

pub fn is_pruned(hash: &[u8]) -> bool {
    is_hash_of(hash, PRUNED)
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
