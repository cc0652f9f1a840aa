//! The rules that name an issuer. Such a rule matches nothing without its issuer, so renaming or removing one could lift a denial.

use std::collections::{BTreeMap, BTreeSet};

use assent_sdk::{ClientError, v1};

use super::error::ApplyError;
use super::issuers::Issuer;
use super::plan::{Plan, Scope};
use super::policies::Policy;
use crate::diff;
use crate::history::{self, ChangeKind};

/// Returns the issuers that a policy's source names.
pub type FindIssuers = fn(&[u8]) -> BTreeSet<String>;

/// Adds a conflict for each declared policy that names an issuer which its tenant will not have.
pub async fn check_policies(
    plan: &mut Plan<'_>,
    scope: Scope<'_>,
    policies: &BTreeMap<String, Policy>,
    declared: Option<&BTreeMap<String, Issuer>>,
) -> Result<(), ApplyError> {
    let find = plan.declared.find_issuers;
    let named = policies
        .iter()
        .flat_map(|(environment, policy)| find(&policy.source).into_iter().map(move |name| (environment, name)));
    let mut missing: Vec<_> =
        named.filter(|(_, name)| declared.is_none_or(|issuers| !issuers.contains_key(name))).collect();
    let keeps_unlisted = scope.exists && (declared.is_none() || !plan.prunes);
    if keeps_unlisted && !missing.is_empty() {
        match plan.ledger.client.all_issuers(scope.list_request(), plan.ledger.deadline).await {
            // A monitor's dry run cannot list them.
            Err(ClientError::Refused { code, .. }) if code == "FORBIDDEN" => return Ok(()),
            listed => {
                let listed = listed?;
                let is_replaced =
                    |issuer: &v1::Issuer| declared.is_some_and(|declared| is_renamed(issuer, declared, &listed));
                missing.retain(|(_, name)| listed.iter().all(|issuer| issuer.name != *name || is_replaced(issuer)));
            }
        }
    }
    for (environment, name) in missing {
        plan.conflict(
            scope.resource("policy", environment),
            format!("names the issuer {name}, which the tenant will not have"),
        );
    }
    Ok(())
}

/// Whether a new issuer may take the tokens of one that the files omit, even if that is not pruned. `current` has the tenant's issuers.
pub fn is_renamed(old: &v1::Issuer, declared: &BTreeMap<String, Issuer>, current: &[v1::Issuer]) -> bool {
    let mut new = declared.iter().filter(|(name, _)| current.iter().all(|known| known.name != **name));
    !declared.contains_key(&old.name) && new.any(|(_, issuer)| issuer.overlaps(old))
}

/// Adds a conflict for each issuer of `retired` that rules outside the tenant's declared policies name, or may name.
pub async fn check_retired(
    plan: &mut Plan<'_>,
    scope: Scope<'_>,
    (retired, remaining): (&[&v1::Issuer], &BTreeMap<String, Issuer>),
    policies: Option<&BTreeMap<String, Policy>>,
) -> Result<(), ApplyError> {
    let (client, timeout) = (plan.ledger.client, plan.ledger.deadline().remaining());
    let mut active = BTreeMap::new();
    for change in history::read(client, scope.tenant, timeout).await? {
        let Some(environment) = change.environment.clone() else { continue };
        let layer = match change.kind {
            ChangeKind::Runtime => RUNTIME,
            ChangeKind::Baseline => BASELINE,
            _ if policies.is_some_and(|declared| plan.prunes || declared.contains_key(&environment)) => continue,
            _ => POLICY,
        };
        active.insert((layer, environment), change);
    }
    let mut sources = BTreeMap::new();
    for (place, change) in active {
        if let Some(version) = &change.after {
            sources.insert(place, history::source(client, &change.tenant, version, timeout).await?);
        }
    }
    let baselines = plan.declared.system.iter().flat_map(|system| system.baseline.iter().flatten());
    sources
        .extend(baselines.map(|(environment, policy)| ((BASELINE, environment.clone()), Some(policy.source.clone()))));
    let declared = policies.into_iter().flatten();
    sources
        .extend(declared.map(|(environment, policy)| ((DECLARED, environment.clone()), Some(policy.source.clone()))));
    for ((layer, environment), source) in sources {
        let (named, relation) = match source {
            // `check_policies` reports their rules.
            Some(source) if layer == DECLARED => (in_rego(&source), "named"),
            // They compile only with their policy, so every word counts.
            Some(source) if layer == RUNTIME => (words_beside_issuer(&source), "named"),
            Some(source) => (&(plan.declared.find_issuers)(&source) | &in_rego(&source), "named"),
            // Runtime rules respond to an incident, and an operator cannot read them.
            None if layer == RUNTIME => (retired.iter().map(|old| old.name.clone()).collect(), UNREADABLE),
            // A removal lifts a denial only if another issuer takes the tokens.
            None => {
                let taken = retired.iter().filter(|old| remaining.values().any(|other| other.overlaps(old)));
                (taken.map(|old| old.name.clone()).collect(), UNREADABLE)
            }
        };
        let advice = match (relation, layer) {
            (UNREADABLE, POLICY) => "; declare that policy in the files, or apply as the tenant's admin",
            (UNREADABLE, BASELINE) => "; apply as an operator",
            _ => "",
        };
        for old in retired.iter().filter(|old| named.contains(&old.name)) {
            let detail = format!("cannot be removed or renamed: {relation} in the {layer} of {environment}{advice}");
            plan.conflict(scope.resource("issuer", &old.name), detail);
        }
    }
    Ok(())
}

const POLICY: &str = "policy";
const RUNTIME: &str = "runtime rules";
const DECLARED: &str = "declared policy";
const BASELINE: &str = "baseline";
const UNREADABLE: &str = "this credential cannot read whether it is named";

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_ascii_alphanumeric() && !"._:/@#-".contains(c))
}

/// The words of a source that mentions an issuer at all.
fn words_beside_issuer(source: &[u8]) -> BTreeSet<String> {
    let text = String::from_utf8_lossy(source);
    if text.contains("issuer") { words(&text).map(str::to_owned).collect() } else { BTreeSet::new() }
}

/// The strings in a policy's Rego and its data, if the Rego mentions an issuer. It computes its conditions, so each of them counts.
fn in_rego(source: &[u8]) -> BTreeSet<String> {
    let files = diff::files(source);
    let rego = Some(diff::rego(&files)).filter(|rego| rego.contains("issuer"));
    let is_data = |path: &str| path.rsplit('/').next().is_some_and(|name| name.starts_with("data."));
    let data = files.iter().filter(|(path, _)| rego.is_some() && is_data(path)).flat_map(|(_, text)| words(text));
    let quoted = rego.iter().flat_map(|rego| rego.split(['"', '`']));
    quoted.chain(data).map(str::to_owned).collect()
}
