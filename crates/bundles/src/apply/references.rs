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

/// Adds a conflict for each declared policy that names an issuer which its tenant will not have, or whose tokens an unlisted one takes.
pub async fn check_policies(
    plan: &mut Plan<'_>,
    scope: Scope<'_>,
    policies: &BTreeMap<String, Policy>,
    declared: Option<&BTreeMap<String, Issuer>>,
) -> Result<(), ApplyError> {
    let find = plan.declared.find_issuers;
    let named: Vec<_> = policies.iter().map(|(environment, policy)| (environment, find(&policy.source))).collect();
    let keeps_unlisted = scope.exists && (declared.is_none() || !plan.prunes);
    let mut listed = Vec::new();
    if keeps_unlisted && named.iter().any(|(_, names)| !names.is_empty()) {
        match plan.ledger.client.all_issuers(scope.list_request(), plan.ledger.deadline).await {
            // A monitor's dry run cannot list them.
            Err(ClientError::Refused { code, .. }) if code == "FORBIDDEN" => return Ok(()),
            found => listed = found?,
        }
    }
    let terms_of = |name: &str| declared.and_then(|issuers| issuers.get(name));
    let is_replaced = |old: &v1::Issuer| declared.is_some_and(|declared| is_renamed(old, declared, &listed));
    for (environment, names) in &named {
        for name in names {
            let detail = match terms_of(name) {
                Some(terms) => {
                    let mut kept =
                        listed.iter().filter(|old| terms_of(&old.name).is_none() && !names.contains(&old.name));
                    let Some(first) = kept.find(|old| old.name < *name && terms.competes_with(old)) else { continue };
                    format!("whose tokens the unlisted issuer {} takes first; add --prune, or list it", first.name)
                }
                None if listed.iter().any(|old| old.name == *name && !is_replaced(old)) => continue,
                None => "which the tenant will not have; declare it, or correct the rule".to_owned(),
            };
            plan.conflict(scope.resource("policy", environment), format!("names the issuer {name}, {detail}"));
        }
    }
    Ok(())
}

/// Whether a new issuer may take the tokens of one that the files omit, even if that is not pruned. `current` has the tenant's issuers.
pub fn is_renamed(old: &v1::Issuer, declared: &BTreeMap<String, Issuer>, current: &[v1::Issuer]) -> bool {
    let mut new = declared.iter().filter(|(name, _)| current.iter().all(|known| known.name != **name));
    !declared.contains_key(&old.name) && new.any(|(_, issuer)| issuer.overlaps(old))
}

/// An issuer that loses tokens by a plan.
pub struct Loss<'a> {
    pub issuer: &'a str,
    /// Whether it is removed or renamed, so that no rule may name it any more.
    pub is_retired: bool,
    /// The issuers that may get its tokens.
    pub heirs: Vec<&'a str>,
}

/// Adds a conflict for each issuer whose loss may lift a rule of the tenant or the baseline.
pub async fn check_losses(
    plan: &mut Plan<'_>,
    scope: Scope<'_>,
    losses: &[Loss<'_>],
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
    let find = plan.declared.find_issuers;
    for ((layer, environment), source) in sources {
        let place = format!("the {layer} of {environment}");
        for Loss { issuer, is_retired, heirs } in losses {
            let resource = scope.resource("issuer", issuer);
            let change = match heirs.as_slice() {
                _ if *is_retired => "be removed or renamed".to_owned(),
                heirs => format!("lose tokens to {}", heirs.join(", ")),
            };
            let Some(source) = &source else {
                let cause = format!("this credential cannot read whether it is named in {place}");
                let advice = match layer {
                    POLICY => "declare that policy in the files, or check it and use `assent issuer`",
                    _ => "have that checked, and use `assent issuer`",
                };
                // A removal lifts a denial only if another issuer takes the tokens. Runtime rules respond to an incident.
                if !is_retired || (heirs.is_empty() && layer != RUNTIME) {
                    plan.keep(resource, format!("will {change}, and {cause}"));
                } else {
                    plan.conflict(resource, format!("cannot {change}: {cause}; {advice}"));
                }
                continue;
            };
            let named = match layer {
                // `check_policies` reports their rules.
                DECLARED if *is_retired => in_rego(source),
                // They compile only with their policy, so every word counts.
                RUNTIME => words_beside_issuer(source),
                _ => &find(source) | &in_rego(source),
            };
            if named.contains(*issuer) && (*is_retired || heirs.iter().any(|heir| !named.contains(*heir))) {
                let advice = if *is_retired { "change that rule first" } else { "name all of them there" };
                plan.conflict(resource, format!("cannot {change}: named in {place}; {advice}"));
            }
        }
    }
    Ok(())
}

const POLICY: &str = "policy";
const RUNTIME: &str = "runtime rules";
const DECLARED: &str = "declared policy";
const BASELINE: &str = "baseline";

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
