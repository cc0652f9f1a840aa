//! Finds the policies that give an approval role to an agent. From kernel version 13 on its votes do not count, so calls may wait in vain.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use assent_bundles::apply::{Access, Roster};
use assent_bundles::history::{self, ChangeKind};
use assent_bundles::{diff, offer};
use assent_ledger::hash::Hash;
use assent_ledger::subject::{as_written, unescaped};
use assent_sdk::v1::{Finding, Issuer, ListRequest};
use assent_sdk::{Client, ClientError, Deadline};
use serde_json::Value;

/// The roles of credentials with which people vote.
const PERSONAL_ROLES: [&str; 2] = ["approver", "tenant-admin"];
/// Subjects that one finding names.
const NAMED_MAX: usize = 10;
const RUNTIME: &str = "runtime rules";
const BASELINE: &str = "baseline";

/// The findings about the active policies of the enabled tenants that the caller sees. The caller must be able to read their sources.
pub async fn examine_voters(client: &Client, timeout: Duration) -> Result<Vec<Finding>, ClientError> {
    let (deadline, mut problems, mut checked) = (|| Deadline::after(timeout), Vec::new(), 0);
    let tenants = client.all_tenants(ListRequest::default(), deadline).await?;
    for tenant in tenants.iter().filter(|info| !info.disabled).map(|info| &info.tenant) {
        let request = ListRequest { tenant: tenant.clone(), ..Default::default() };
        let active = client.all_active_bundles(request.clone(), deadline).await?;
        let hash = |bytes: &[u8]| bytes.try_into().map(Hash).unwrap_or_default();
        let wanted = active.iter().map(|info| hash(&info.bundle_hash)).collect();
        let sources = offer::sources(&client.reader(tenant, deadline()), wanted).await?;
        let subjects = Subjects {
            roster: Roster::read(client, request, 0, deadline).await?,
            access: Access::read(client, tenant, deadline).await?,
        };
        let layers = layers_of(client, tenant, timeout).await?;
        for info in active {
            let place = format!("the policy of {} in {tenant}", info.environment);
            let layer = |name, environment: &str| layers.get_key_value(&(name, environment.to_owned()));
            let baseline = layer(BASELINE, &info.environment).or_else(|| layer(BASELINE, "*"));
            let mut others: Vec<&[u8]> = Vec::new();
            for ((name, _), source) in layer(RUNTIME, &info.environment).into_iter().chain(baseline) {
                match source {
                    Some(source) => others.push(source),
                    None => problems.push(finding(true, format!("{place}: could not read and check the {name}"))),
                }
            }
            let own = sources.get(&hash(&info.bundle_hash));
            let Some(holders) = own.and_then(|source| role_holders(source, &others)) else {
                problems.push(finding(true, format!("{place} was not checked, because its source cannot be read")));
                continue;
            };
            checked += 1;
            let agents: BTreeSet<&str> = holders.iter().flat_map(|pattern| subjects.agents_among(pattern)).collect();
            problems.extend((!agents.is_empty()).then(|| relies_on(&place, &agents)));
        }
    }
    if problems.iter().all(|finding| finding.good) {
        problems.push(finding(true, format!("no approval role is given to an agent; policies checked: {checked}")));
    }
    Ok(problems)
}

/// The sources of the runtime rules and baselines in force, by layer and environment; `None` for one that cannot be read.
type Layers = BTreeMap<(&'static str, String), Option<Vec<u8>>>;

async fn layers_of(client: &Client, tenant: &str, timeout: Duration) -> Result<Layers, ClientError> {
    let (mut latest, mut layers) = (BTreeMap::new(), Layers::new());
    for change in history::read(client, tenant, timeout).await? {
        let name = match change.kind {
            ChangeKind::Runtime => RUNTIME,
            ChangeKind::Baseline => BASELINE,
            ChangeKind::Bundle | ChangeKind::Settings => continue,
        };
        latest.insert((name, change.environment.clone().unwrap_or_default()), change);
    }
    for (place, change) in latest {
        if let Some(version) = &change.after {
            layers.insert(place, history::source(client, &change.tenant, version, timeout).await?);
        }
    }
    Ok(layers)
}

fn finding(good: bool, found: String) -> Finding {
    Finding { subject: "agent votes".to_owned(), found, good }
}

fn relies_on(place: &str, agents: &BTreeSet<&str>) -> Finding {
    let mut named = Vec::from_iter(agents.iter().take(NAMED_MAX).copied()).join(", ");
    if agents.len() > NAMED_MAX {
        named += &format!(" and {} more", agents.len() - NAMED_MAX);
    }
    let remedy = "give a person an approver credential, or give an automated reviewer a reviewer credential and name it in `approval.reviewer`";
    finding(
        false,
        format!(
            "{place} gives an approval role to {named}, but agents' votes do not count from kernel version 13; {remedy}"
        ),
    )
}

/// The subject patterns to which a bundle gives a role that an approval can need, in the bundle or in the other layers.
fn role_holders(source: &[u8], layers: &[&[u8]]) -> Option<Vec<String>> {
    let document = diff::document(&diff::files(source))?;
    let (mut asked, mut rego) = (BTreeSet::from(["approver".to_owned()]), String::new());
    for files in layers.iter().copied().chain([source]).map(diff::files) {
        let layer = diff::document(&files).unwrap_or_default();
        collect_asked(&layer, &mut asked);
        // Rego computes its roles, so each that it quotes counts.
        rego += &diff::rego(&files);
    }
    let is_asked = |role: String| asked.contains(&role) || rego.contains(&format!("\"{role}\""));
    let principals = document.get("principals").and_then(Value::as_array).into_iter().flatten();
    let holders = principals.filter(|principal| names(principal.get("roles")).any(is_asked));
    Some(holders.flat_map(|principal| names(principal.get("subject"))).map(|name| as_written(&name)).collect())
}

/// Collects the roles of each `approval`, in whichever section it is.
fn collect_asked(value: &Value, asked: &mut BTreeSet<String>) {
    asked.extend(["/approval/role", "/approval/roles"].into_iter().flat_map(|path| names(value.pointer(path))));
    match value {
        Value::Array(items) => items.iter().for_each(|item| collect_asked(item, asked)),
        Value::Object(members) => members.values().for_each(|member| collect_asked(member, asked)),
        _ => {}
    }
}

/// One name, or each of a list.
fn names(value: Option<&Value>) -> impl Iterator<Item = String> {
    let items = value.into_iter().flat_map(|value| value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice));
    items.map(|item| item.as_str().map_or_else(|| item.to_string(), str::to_owned))
}

/// The kernel's rule, in which each `*` stands for any text.
fn matches(pattern: &str, subject: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == subject };
    let (middle, end) = rest.rsplit_once('*').unwrap_or(("", rest));
    let between = subject.strip_prefix(start).and_then(|text| text.strip_suffix(end));
    between.and_then(|text| middle.split('*').try_fold(text, |left, part| Some(left.split_once(part)?.1))).is_some()
}

/// A tenant's subjects and their credentials.
struct Subjects {
    roster: Roster,
    access: Access,
}

impl Subjects {
    /// The subjects that match a pattern, and that can act as agents but not as people.
    fn agents_among<'a>(&'a self, pattern: &'a str) -> impl Iterator<Item = &'a str> {
        // Only a registered subject can become an agent, but an exact one may still be registered.
        let registered = self.roster.people.values().filter(|person| person.registered);
        let exact = Some(pattern).filter(|pattern| !pattern.ends_with('*'));
        let known = registered.map(|person| person.subject.as_str()).filter(|subject| matches(pattern, subject));
        known.chain(exact).filter(|subject| self.is_agent(subject) && !self.is_person(subject))
    }

    fn is_agent(&self, subject: &str) -> bool {
        let covers = |issuer: &Issuer| {
            let claim = subject.strip_prefix(&issuer.subject_prefix).and_then(unescaped);
            issuer.roles.iter().any(|mapping| mapping.role == "agent")
                && claim.is_some_and(|claim| issuer.subjects.iter().any(|pattern| matches(pattern, &claim)))
        };
        self.access.credentials.iter().any(|info| info.subject == subject && info.role == "agent")
            || self.access.issuers.iter().any(covers)
    }

    fn is_person(&self, subject: &str) -> bool {
        let own = self.roster.subjects_of(subject);
        let held = self.access.credentials.iter().filter(|info| own.contains(&info.subject)).map(|info| &info.role);
        let people = own.iter().filter_map(|subject| self.roster.people.get(subject));
        // Before kernel version 13 the roles of sign-ins are not kept, and only a person's sign-in leaves its issuer.
        people.clone().any(|person| !person.issuer.is_empty() && person.last_sign_in.is_empty())
            || held
                .chain(people.flat_map(|person| &person.credential_roles))
                .any(|role| PERSONAL_ROLES.contains(&role.as_str()))
    }
}
