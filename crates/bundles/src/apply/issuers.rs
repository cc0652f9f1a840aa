//! A tenant's trusted issuers, with their role mappings.

use std::collections::BTreeMap;

use assent_sdk::v1;
use serde::Deserialize;

use super::error::{ApplyError, Invalid};
use super::names::{self, text as check_text};
use super::plan::{Action, Plan, Scope};
use super::policies::Policy;
use super::references;
use super::roster::PEOPLE_VERSION;
use super::routing::Transition;

pub const ISSUERS_MAX: usize = 32;
pub const ITEMS_MAX: usize = 32;
const PREVIOUS_URLS_MAX: usize = 8;
const LIFETIME_SECONDS_MAX: u32 = 86_400;
const CREDENTIALS_MAX: u32 = 100_000;
/// The only term whose patterns can have a `*` anywhere.
const SUBJECTS: &str = "subjects";

/// A declared issuer. Its terms are one unit, so an omitted term has its default.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Issuer {
    url: String,
    audience: String,
    subjects: Vec<String>,
    subject_claim: Option<String>,
    subject_prefix: Option<String>,
    /// Each claim's alternative patterns.
    #[serde(default)]
    required_claims: BTreeMap<String, Vec<String>>,
    /// Each name's claim.
    #[serde(default)]
    recorded_claims: BTreeMap<String, String>,
    roles: Option<Vec<RoleMapping>>,
    lifetime_seconds: Option<u32>,
    #[serde(default)]
    outlive_token: bool,
    credentials_max: Option<u32>,
    trusted_email_claim: Option<String>,
    #[serde(default)]
    policy_roles: Vec<RoleMapping>,
    audience_claim: Option<String>,
    #[serde(default)]
    userinfo: bool,
    #[serde(default)]
    link_by_email: bool,
    #[serde(default)]
    previous_urls: Vec<String>,
}

/// A role for the tokens whose claim matches a pattern, or for all tokens.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct RoleMapping {
    role: String,
    claim: Option<String>,
    value: Option<String>,
}

pub fn check(declared: &BTreeMap<String, Issuer>) -> Result<(), Invalid> {
    for (name, issuer) in declared {
        names::name("issuer", name)?;
        issuer.check(name).map_err(|cause| Invalid::within(format!("issuer {name}"), cause))?;
    }
    Ok(())
}

fn check_patterns(field: &str, patterns: &[String]) -> Result<(), Invalid> {
    // An empty list would read as "nothing matches", but require nothing.
    if patterns.is_empty() {
        return Err(Invalid::NoPattern(field.to_owned()));
    }
    patterns.iter().try_for_each(|pattern| {
        check_text(field, pattern)?;
        if field != SUBJECTS && has_inner_wildcard(pattern) {
            return Err(Invalid::Wildcard { field: field.to_owned(), pattern: pattern.clone() });
        }
        Ok(())
    })
}

fn has_inner_wildcard(pattern: &str) -> bool {
    pattern.strip_suffix('*').unwrap_or(pattern).contains('*')
}

impl RoleMapping {
    fn check_condition(&self) -> Result<(), Invalid> {
        if self.claim.is_none() && self.value.is_none() {
            return Ok(());
        }
        check_text(&format!("the claim of role {}", self.role), self.claim.as_deref().unwrap_or_default())?;
        check_patterns(&format!("the value of role {}", self.role), self.value.as_slice())
    }

    fn message(&self) -> v1::RoleMapping {
        let (claim, value) = (self.claim.clone().unwrap_or_default(), self.value.clone().unwrap_or_default());
        v1::RoleMapping { role: self.role.clone(), claim, value }
    }
}

impl Issuer {
    fn check(&self, name: &str) -> Result<(), Invalid> {
        let terms = self.terms(name);
        if terms.previous_urls.len() > PREVIOUS_URLS_MAX {
            return Err(Invalid::PreviousUrls(PREVIOUS_URLS_MAX));
        }
        for url in terms.previous_urls.iter().chain([&terms.url]) {
            if !["https://", "http://", "spiffe://"].iter().any(|scheme| url.starts_with(scheme)) {
                return Err(Invalid::IssuerUrl);
            }
            check_text("url", url)?;
        }
        self.audience_claim.as_deref().map_or(Ok(()), |claim| check_text("audience_claim", claim))?;
        check_text("audience", &terms.audience)?;
        check_text("subject_claim", &terms.subject_claim)?;
        self.trusted_email_claim.as_deref().map_or(Ok(()), |claim| check_text("trusted_email_claim", claim))?;
        check_patterns(SUBJECTS, &terms.subjects)?;
        self.subject_prefix.as_deref().map_or(Ok(()), |prefix| names::name("subject_prefix", prefix))?;
        for (claim, patterns) in &self.required_claims {
            check_text("a required claim", claim)?;
            check_patterns(&format!("required claim {claim}"), patterns)?;
        }
        for (name, claim) in &self.recorded_claims {
            names::name("recorded claim", name)?;
            check_text(&format!("recorded claim {name}"), claim)?;
        }
        for mapping in self.roles.iter().flatten() {
            names::role(&mapping.role.to_ascii_lowercase())?;
            mapping.check_condition()?;
        }
        for mapping in &self.policy_roles {
            names::name("policy role", &mapping.role)?;
            mapping.check_condition()?;
        }
        let lengths = [
            terms.subjects.len(),
            terms.required_claims.len(),
            terms.recorded_claims.len(),
            terms.roles.len(),
            terms.policy_roles.len(),
        ];
        if terms.roles.is_empty() || lengths.iter().any(|length| *length > ITEMS_MAX) {
            return Err(Invalid::ListLength(ITEMS_MAX));
        }
        let numbers = [
            ("lifetime_seconds", terms.lifetime_seconds, LIFETIME_SECONDS_MAX),
            ("credentials_max", terms.credentials_max, CREDENTIALS_MAX),
        ];
        let wrong = numbers.into_iter().find(|(_, value, max)| !(1..=*max).contains(value));
        wrong.map_or(Ok(()), |(field, _, max)| Err(Invalid::Range { field, max }))
    }

    /// The terms as the ledger lists them, with the defaults filled in.
    pub fn terms(&self, name: &str) -> v1::Issuer {
        let required = self.required_claims.iter().flat_map(|(claim, patterns)| {
            patterns.iter().map(|value| v1::ClaimCondition { claim: claim.clone(), value: value.clone() })
        });
        let recorded =
            |(name, claim): (&String, &String)| v1::RecordedClaim { name: name.clone(), claim: claim.clone() };
        let mapping =
            |mapping: &RoleMapping| v1::RoleMapping { role: mapping.role.to_ascii_lowercase(), ..mapping.message() };
        let agents = || vec![v1::RoleMapping { role: "agent".to_owned(), ..Default::default() }];
        sorted(v1::Issuer {
            name: name.to_owned(),
            url: self.url.clone(),
            audience: self.audience.clone(),
            subjects: self.subjects.clone(),
            subject_claim: self.subject_claim.clone().unwrap_or_else(|| "sub".to_owned()),
            subject_prefix: self.subject_prefix.clone().unwrap_or_default(),
            required_claims: required.collect(),
            recorded_claims: self.recorded_claims.iter().map(recorded).collect(),
            roles: self.roles.as_ref().map_or_else(agents, |roles| roles.iter().map(mapping).collect()),
            lifetime_seconds: self.lifetime_seconds.unwrap_or(900),
            outlive_token: self.outlive_token,
            credentials_max: self.credentials_max.unwrap_or(10_000),
            trusted_email_claim: self.trusted_email_claim.clone().unwrap_or_default(),
            policy_roles: self.policy_roles.iter().map(RoleMapping::message).collect(),
            audience_claim: self.audience_claim.clone().unwrap_or_default(),
            userinfo: self.userinfo,
            link_by_email: self.link_by_email,
            previous_urls: self.previous_urls.clone(),
        })
    }
}

/// A change can end an issuer's credentials, so an order without meaning must not count as one. That of the roles has meaning.
fn sorted(mut terms: v1::Issuer) -> v1::Issuer {
    terms.subjects.sort();
    terms.required_claims.sort_by(|a, b| (&a.claim, &a.value).cmp(&(&b.claim, &b.value)));
    terms.recorded_claims.sort_by(|a, b| a.name.cmp(&b.name));
    terms.policy_roles.sort_by_key(mapping_text);
    terms.previous_urls.sort();
    if terms.audience_claim == "aud" {
        terms.audience_claim.clear();
    }
    terms
}

/// The first term that is set and that needs [`PEOPLE_VERSION`]. An older node would ignore it without an error.
pub fn newer_issuer_term(terms: &v1::Issuer) -> Option<&'static str> {
    let newer = [
        ("subjects with a * inside", terms.subjects.iter().any(|pattern| has_inner_wildcard(pattern))),
        ("policy_roles", !terms.policy_roles.is_empty()),
        ("audience_claim", !["", "aud"].contains(&terms.audience_claim.as_str())),
        ("userinfo", terms.userinfo),
        ("link_by_email", terms.link_by_email),
        ("previous_urls", !terms.previous_urls.is_empty()),
    ];
    newer.into_iter().find_map(|(term, is_set)| is_set.then_some(term))
}

/// The effect that replacing an issuer's terms has on its credentials.
pub fn issuer_change_effect(before: &v1::Issuer, after: &v1::Issuer, kernel_version: u32) -> &'static str {
    if kernel_version < PEOPLE_VERSION {
        "ends its credentials"
    } else if before.url != after.url && !after.previous_urls.contains(&before.url) {
        "ends its credentials, and its people cannot sign in until the old URL is listed as a previous URL"
    } else {
        "ends its credentials only if it changes trust or removes their role"
    }
}

/// A role mapping as plans show it, and as `assent issuer set --role` takes it.
pub fn mapping_text(v1::RoleMapping { role, claim, value }: &v1::RoleMapping) -> String {
    if claim.is_empty() { role.clone() } else { format!("{role}:{claim}={value}") }
}

/// Each term as a plan shows it.
fn shown(terms: &v1::Issuer) -> [(&'static str, String); 17] {
    let required: Vec<_> = terms.required_claims.iter().map(|it| format!("{}={}", it.claim, it.value)).collect();
    let recorded: Vec<_> = terms.recorded_claims.iter().map(|it| format!("{}={}", it.name, it.claim)).collect();
    [
        ("url", terms.url.clone()),
        ("audience", terms.audience.clone()),
        ("subjects", format!("{:?}", terms.subjects)),
        ("roles", format!("{:?}", terms.roles.iter().map(mapping_text).collect::<Vec<_>>())),
        ("policy_roles", format!("{:?}", terms.policy_roles.iter().map(mapping_text).collect::<Vec<_>>())),
        ("required_claims", format!("{required:?}")),
        ("recorded_claims", format!("{recorded:?}")),
        ("subject_claim", terms.subject_claim.clone()),
        ("subject_prefix", format!("{:?}", terms.subject_prefix)),
        ("lifetime_seconds", terms.lifetime_seconds.to_string()),
        ("outlive_token", terms.outlive_token.to_string()),
        ("credentials_max", terms.credentials_max.to_string()),
        ("trusted_email_claim", format!("{:?}", terms.trusted_email_claim)),
        ("audience_claim", format!("{:?}", terms.audience_claim)),
        ("userinfo", terms.userinfo.to_string()),
        ("link_by_email", terms.link_by_email.to_string()),
        ("previous_urls", format!("{:?}", terms.previous_urls)),
    ]
}

pub async fn plan(
    plan: &mut Plan<'_>,
    scope: Scope<'_>,
    declared: &BTreeMap<String, Issuer>,
    policies: Option<&BTreeMap<String, Policy>>,
) -> Result<(), ApplyError> {
    let ledger = plan.ledger;
    let listed =
        if scope.exists { ledger.client.all_issuers(scope.list_request(), ledger.deadline).await? } else { Vec::new() };
    let mut current: BTreeMap<_, _> = listed.iter().map(|terms| (terms.name.clone(), sorted(terms.clone()))).collect();
    let (mut count, mut steps) = (current.len(), Vec::new());
    let before = current.clone();
    for (name, issuer) in declared {
        let (resource, terms) = (scope.resource("issuer", name), issuer.terms(name));
        let item = match current.remove(name) {
            Some(before) if before == terms => continue,
            _ if newer_issuer_term(&terms).is_some_and(|term| !plan.supports_people(resource, term)) => continue,
            Some(before) => {
                let changed = shown(&before).into_iter().zip(shown(&terms)).filter(|(before, after)| before != after);
                let changed: Vec<_> =
                    changed.map(|((term, before), (_, after))| format!("{term} {before} -> {after}")).collect();
                let effect = issuer_change_effect(&before, &terms, plan.kernel_version);
                resource.item(Action::Update, format!("{}; {effect}", changed.join(", ")))
            }
            None if count >= ISSUERS_MAX => {
                plan.conflict(resource, format!("a tenant has at most {ISSUERS_MAX} issuers; remove one first"));
                continue;
            }
            None => {
                count += 1;
                // The terms that determine who gets which role.
                let main: Vec<_> =
                    shown(&terms).iter().take(6).map(|(term, value)| format!("{term} {value}")).collect();
                resource.item(Action::Create, main.join(", "))
            }
        };
        steps.push((plan.ends_caller(&item), name.clone(), Some(terms.clone())));
        let tenant = scope.tenant.to_owned();
        plan.request(item, v1::SetIssuerRequest { tenant, issuer: Some(terms), ..Default::default() });
    }
    for name in current.keys().filter(|_| plan.prunes) {
        steps.push((plan.ends_caller(&scope.resource("issuer", name).item(Action::Remove, "")), name.clone(), None));
    }
    // The order of `Plan::sort`.
    steps.sort_by_key(|(is_last, ..)| *is_last);
    let transition = Transition::new(&before, steps.into_iter().map(|(_, name, terms)| (name, terms)));
    references::check_transition(plan, scope, &transition, policies).await?;
    for name in current.keys() {
        let request =
            v1::RemoveIssuerRequest { tenant: scope.tenant.to_owned(), name: name.clone(), ..Default::default() };
        plan.unlisted(scope.resource("issuer", name), "stop trusting it", ledger.send(request));
    }
    Ok(())
}
