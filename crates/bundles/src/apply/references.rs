//! The rules that name an issuer. Such a rule matches only the tokens that get that name, so a change of issuers could lift a denial.

use std::collections::{BTreeMap, BTreeSet};

use assent_sdk::ClientError;

use super::error::ApplyError;
use super::issuers::Issuer;
use super::plan::{Action, Plan, Scope};
use super::policies::{self, Policy};
use super::routing::{self, Transition};
use super::system;
use crate::diff;
use crate::history::{self, ChangeKind};

/// The issuers that one part of a policy treats alike.
#[derive(Debug)]
pub struct IssuerReference {
    names: BTreeSet<String>,
    restricts: Option<bool>,
    /// Whether it may tell any two issuers apart.
    is_opaque: bool,
}

impl IssuerReference {
    /// `restricts` says whether the named issuers' callers are restricted or allowed; `None` if either may be. No names stand for any.
    pub fn new(names: &[&str], restricts: Option<bool>) -> Self {
        // A static credential's issuer is empty.
        let issuers = names.iter().filter(|name| !name.is_empty()).map(|name| (*name).to_owned());
        IssuerReference { names: issuers.collect(), restricts, is_opaque: names.is_empty() }
    }

    /// Whether a caller may escape a restriction, or gain a permission, by moving from one issuer to the other.
    fn is_lifted_by(&self, from: &str, to: &str) -> bool {
        let (leaves, joins) = (self.names.contains(from), self.names.contains(to));
        leaves != joins && self.restricts.is_none_or(|restricts| restricts == leaves)
    }
}

/// Returns the references to issuers in a policy's source; `None` if it cannot be compiled.
pub type FindIssuers = fn(&[u8]) -> Option<Vec<IssuerReference>>;

/// Adds a conflict for each declared policy that names an issuer which its tenant will not have, or whose tokens an unlisted one takes.
pub async fn check_policies(
    plan: &mut Plan<'_>,
    scope: Scope<'_>,
    policies: &BTreeMap<String, Policy>,
    declared: Option<&BTreeMap<String, Issuer>>,
) -> Result<(), ApplyError> {
    let find = plan.declared.find_issuers;
    let named: Vec<_> =
        policies.iter().map(|(environment, policy)| (environment, find(&policy.source).unwrap_or_default())).collect();
    let mut listed = Vec::new();
    if scope.exists && named.iter().any(|(_, references)| !references.is_empty()) {
        // A monitor's dry run cannot list them.
        if plan.ledger.client.permissions(plan.ledger.deadline()).await?.has_role("monitor") {
            return Ok(());
        }
        match plan.ledger.client.all_issuers(scope.list_request(), plan.ledger.deadline).await {
            Err(ClientError::Refused { code, .. }) if code == "FORBIDDEN" => return Ok(()),
            found => listed = found?,
        }
    }
    let terms_of = |name: &str| declared.and_then(|issuers| issuers.get(name));
    let keeps_unlisted = declared.is_none() || !plan.prunes;
    let kept: Vec<_> = listed.iter().filter(|old| keeps_unlisted && terms_of(&old.name).is_none()).collect();
    let remains = |name: &String| terms_of(name).is_some() || kept.iter().any(|old| old.name == *name);
    for (environment, references) in &named {
        let resource = scope.resource("policy", environment);
        let is_active = !plan.has(Action::Create, resource) && !plan.has(Action::Update, resource);
        let mut findings = BTreeMap::new();
        for (reference, name) in references.iter().flat_map(|it| it.names.iter().map(move |name| (it, name))) {
            let (is_conflict, detail) = if let Some(terms) = terms_of(name).map(|issuer| issuer.terms(name)) {
                let mut ahead = kept.iter().filter(|old| old.name < *name && !reference.names.contains(&old.name));
                let Some(first) = ahead.find(|old| routing::overlap(old, &terms)) else { continue };
                (true, format!("whose tokens the unlisted issuer {} takes first; name both in that rule", first.name))
            } else if remains(name) {
                continue;
            } else if reference.names.iter().any(remains) && (is_active || listed.iter().any(|old| old.name == *name)) {
                // A rule names both issuers during a rename.
                (false, "which is removed; take it out of the rule in a later run".to_owned())
            } else {
                (true, "which the tenant will not have; declare it, or correct the rule".to_owned())
            };
            if is_conflict || !findings.contains_key(name) {
                findings.insert(name, (is_conflict, format!("names the issuer {name}, {detail}")));
            }
        }
        for (is_conflict, detail) in findings.into_values() {
            if is_conflict { plan.conflict(resource, detail) } else { plan.keep(resource, detail) }
        }
    }
    Ok(())
}

/// A policy, baseline or set of runtime rules that is in force while a plan changes the issuers.
struct Layer {
    /// `None` if the caller cannot read it.
    source: Option<Vec<u8>>,
    /// Whether the plan activates it.
    is_activated: bool,
}

async fn layers(
    plan: &Plan<'_>,
    scope: Scope<'_>,
    policies: Option<&BTreeMap<String, Policy>>,
) -> Result<BTreeMap<(&'static str, String), Layer>, ApplyError> {
    let (client, timeout) = (plan.ledger.client, plan.ledger.deadline().remaining());
    let mut active = BTreeMap::new();
    for change in history::read(client, scope.tenant, timeout).await? {
        let Some(environment) = change.environment.clone() else { continue };
        let layer = match change.kind {
            ChangeKind::Runtime => RUNTIME,
            ChangeKind::Baseline => BASELINE,
            _ if policies.is_some_and(|declared| declared.contains_key(&environment)) => continue,
            _ => POLICY,
        };
        active.insert((layer, environment), change);
    }
    let mut layers = BTreeMap::new();
    for (place, change) in active {
        let is_empty = |hash: &str| hex::decode(hash).is_ok_and(|hash| policies::is_pruned(&hash));
        if let Some(version) = change.after.as_ref().filter(|version| !is_empty(&version.hash)) {
            let source = history::source(client, &change.tenant, version, timeout).await?;
            layers.insert(place, Layer { source, is_activated: false });
        }
    }
    let baselines = plan.declared.system.as_ref().and_then(|system| system.baseline.as_ref());
    for (layer, scope, kind, declared) in
        [(BASELINE, system::SCOPE, BASELINE, baselines), (DECLARED, scope, POLICY, policies)]
    {
        for (environment, policy) in declared.into_iter().flatten() {
            let resource = scope.resource(kind, environment);
            let is_activated = plan.has(Action::Create, resource) || plan.has(Action::Update, resource);
            layers.insert((layer, environment.clone()), Layer { source: Some(policy.source.clone()), is_activated });
        }
    }
    Ok(layers)
}

/// Adds a conflict for each change of issuers that may lift a rule of the tenant or the baseline, even until the plan's next step.
pub async fn check_transition(
    plan: &mut Plan<'_>,
    scope: Scope<'_>,
    transition: &Transition,
    policies: Option<&BTreeMap<String, Policy>>,
) -> Result<(), ApplyError> {
    let Transition { removed, narrowed, remapped, with_other_claims, remaining, moves } = transition;
    if removed.is_empty() && narrowed.is_empty() && [moves, remapped, with_other_claims].iter().all(|it| it.is_empty())
    {
        return Ok(());
    }
    for ((layer, environment), Layer { source, is_activated }) in layers(plan, scope, policies).await? {
        let place = format!("the {layer} of {environment}");
        // A policy is pruned after the issuers are set, and before they are removed.
        let is_pruned = layer == POLICY && plan.has(Action::Remove, scope.resource(POLICY, &environment));
        let removed = if is_pruned { &BTreeSet::new() } else { removed };
        check_remapping(plan, scope, transition, (source.as_deref(), is_activated || is_pruned), &place);
        let Some(source) = source else {
            report_unreadable(plan, scope, (removed, moves), (layer, &place));
            continue;
        };
        // Runtime rules compile only with their policy, and Rego computes its conditions, so each of their words counts.
        let references = (layer != RUNTIME).then_some(&source).and_then(|it| (plan.declared.find_issuers)(it));
        let words = if references.is_some() { in_rego(&source) } else { words_beside_issuer(&source) };
        let references = references.unwrap_or_default();
        for name in removed {
            let is_last = |it: &IssuerReference| it.names.contains(name) && it.names.is_disjoint(remaining);
            // `check_policies` reports the rules of a declared policy.
            if words.contains(name) || (layer != DECLARED && references.iter().any(is_last)) {
                let detail = format!("cannot be removed or renamed: named in {place}; change that rule first");
                plan.conflict(scope.resource("issuer", name), detail);
            }
        }
        for (from, to) in moves {
            let cause = if !words.is_empty() || references.iter().any(|it| it.is_opaque) {
                format!("apply cannot tell how the issuer is used in {place}; {BY_HAND}")
            } else if references.iter().any(|it| it.is_lifted_by(from, to)) {
                format!(
                    "a rule in {place} tells them apart; keep the order of the issuers' names, name both in one list if the rule is meant for both, or {BY_HAND}"
                )
            } else if is_activated && references.iter().any(|it| it.is_lifted_by(to, from)) {
                format!(
                    "{place} is activated first, and allows more to it than to {to}; name both in that rule, or change the policy and the issuers in separate runs"
                )
            } else {
                continue;
            };
            plan.conflict(scope.resource("issuer", from), format!("cannot lose tokens to {to}: {cause}"));
        }
        if is_activated {
            check_narrowing(plan, scope, transition, &references, &place);
        }
    }
    Ok(())
}

/// Rules must not get subjects and claims that they were not written for: from another issuer, or if a run that changes them stops.
fn check_remapping(
    plan: &mut Plan<'_>,
    scope: Scope<'_>,
    transition: &Transition,
    (source, is_changed): (Option<&[u8]>, bool),
    place: &str,
) {
    let mentions_claims = |text: &String| text.contains("claims") || text.contains("identity");
    let reads_claims = source.is_none_or(|source| diff::files(source).values().any(mentions_claims));
    let with_other_claims = transition.with_other_claims.iter().filter(|_| reads_claims);
    for (from, to) in transition.remapped.iter().chain(with_other_claims).collect::<BTreeSet<_>>() {
        let detail = if from != to {
            let advice = "map both alike and change that in a later run";
            format!("cannot lose tokens to {to}, which gives {place} other subjects or claims; {advice}, or {BY_HAND}")
        } else if is_changed {
            let advice =
                "do that in a run that changes no policy, while the rules cover both the old and the new values";
            format!("cannot give its agents other subjects or claims while {place} changes; {advice}")
        } else {
            continue;
        };
        plan.conflict(scope.resource("issuer", from), detail);
    }
}

/// A new policy is activated first. If the run stopped there, it would apply to agents that the plan has yet to exclude.
fn check_narrowing(
    plan: &mut Plan<'_>,
    scope: Scope<'_>,
    transition: &Transition,
    references: &[IssuerReference],
    place: &str,
) {
    for name in &transition.narrowed {
        let is_named = references.iter().any(|it| it.names.contains(name));
        let (change, advice) = match (transition.removed.contains(name), is_named) {
            (false, true) => {
                ("narrowed", "narrow it in a run that changes no policy, after one that adds and names any successor")
            }
            (false, false) => ("narrowed", "narrow it first, in a run that changes no policy"),
            (true, true) => ("removed", "apply without --prune first"),
            (true, false) => ("removed", "remove it first with `assent issuer remove`"),
        };
        let cause = format!("{place} is activated first, and would apply to its agents if the run stopped there");
        plan.conflict(scope.resource("issuer", name), format!("cannot be {change}: {cause}; {advice}"));
    }
}

fn report_unreadable(
    plan: &mut Plan<'_>,
    scope: Scope<'_>,
    (removed, moves): (&BTreeSet<String>, &BTreeSet<(String, String)>),
    (layer, place): (&str, &str),
) {
    let cause = format!("this credential cannot read whether it is named in {place}");
    let advice = if layer == POLICY { "declare that policy in the files" } else { "use a credential that can" };
    for (from, to) in moves {
        let detail = format!("cannot lose tokens to {to}: {cause}; {advice}, or {BY_HAND}");
        plan.conflict(scope.resource("issuer", from), detail);
    }
    for name in removed.iter().filter(|name| moves.iter().all(|(from, _)| from != *name)) {
        // No other issuer takes its tokens, so no denial is lifted. But runtime rules respond to an incident.
        let resource = scope.resource("issuer", name);
        if layer == RUNTIME {
            plan.conflict(resource, format!("cannot be removed: {cause}; {advice}, or {BY_HAND}"));
        } else {
            plan.keep(resource, format!("will be removed, and {cause}"));
        }
    }
}

const BY_HAND: &str = "if the change is intended, make it with `assent issuer`";
const POLICY: &str = "policy";
const RUNTIME: &str = "runtime rules";
const DECLARED: &str = "declared policy";
const BASELINE: &str = "baseline";

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_ascii_alphanumeric() && !"._:/@#-".contains(c))
}

/// The words of a source that mentions an issuer at all.
fn words_beside_issuer(source: &[u8]) -> BTreeSet<String> {
    let files = diff::files(source);
    let text = files.values().map(String::as_str).collect::<Vec<_>>().join("\n");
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
