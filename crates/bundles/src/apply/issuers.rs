//! A tenant's trusted issuers, with their role mappings.

use std::collections::BTreeMap;

use assent_sdk::{ClientError, v1};
use serde::Deserialize;

use super::error::{ApplyError, Invalid};
use super::names;
use super::plan::{Action, Plan, Scope};
use super::policies::Policy;

pub const ISSUERS_MAX: usize = 32;
pub const ITEMS_MAX: usize = 32;
const TEXT_BYTES_MAX: usize = 256;
const LIFETIME_SECONDS_MAX: u32 = 86_400;
const CREDENTIALS_MAX: u32 = 100_000;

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

fn check_text(field: &str, text: &str) -> Result<(), Invalid> {
    if (1..=TEXT_BYTES_MAX).contains(&text.len()) && !text.contains(char::is_control) {
        return Ok(());
    }
    Err(Invalid::Text { field: field.to_owned(), max: TEXT_BYTES_MAX })
}

fn check_patterns(field: &str, patterns: &[String]) -> Result<(), Invalid> {
    // An empty list would read as "nothing matches", but require nothing.
    if patterns.is_empty() {
        return Err(Invalid::NoPattern(field.to_owned()));
    }
    patterns.iter().try_for_each(|pattern| {
        check_text(field, pattern)?;
        let is_prefix = !pattern.strip_suffix('*').unwrap_or(pattern).contains('*');
        is_prefix.then_some(()).ok_or_else(|| Invalid::Wildcard { field: field.to_owned(), pattern: pattern.clone() })
    })
}

impl Issuer {
    fn check(&self, name: &str) -> Result<(), Invalid> {
        let terms = self.terms(name);
        if !["https://", "http://", "spiffe://"].iter().any(|scheme| terms.url.starts_with(scheme)) {
            return Err(Invalid::IssuerUrl);
        }
        check_text("url", &terms.url)?;
        check_text("audience", &terms.audience)?;
        check_text("subject_claim", &terms.subject_claim)?;
        self.trusted_email_claim.as_deref().map_or(Ok(()), |claim| check_text("trusted_email_claim", claim))?;
        check_patterns("subjects", &terms.subjects)?;
        self.subject_prefix.as_deref().map_or(Ok(()), |prefix| names::name("subject_prefix", prefix))?;
        for (claim, patterns) in &self.required_claims {
            check_text("a required claim", claim)?;
            check_patterns(&format!("required claim {claim}"), patterns)?;
        }
        for (name, claim) in &self.recorded_claims {
            names::name("recorded claim", name)?;
            check_text(&format!("recorded claim {name}"), claim)?;
        }
        for RoleMapping { role, claim, value } in self.roles.iter().flatten() {
            names::role(&role.to_ascii_lowercase())?;
            if claim.is_some() || value.is_some() {
                check_text(&format!("the claim of role {role}"), claim.as_deref().unwrap_or_default())?;
                check_patterns(&format!("the value of role {role}"), value.as_slice())?;
            }
        }
        let lengths =
            [terms.subjects.len(), terms.required_claims.len(), terms.recorded_claims.len(), terms.roles.len()];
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
    fn terms(&self, name: &str) -> v1::Issuer {
        let required = self.required_claims.iter().flat_map(|(claim, patterns)| {
            patterns.iter().map(|value| v1::ClaimCondition { claim: claim.clone(), value: value.clone() })
        });
        let recorded =
            |(name, claim): (&String, &String)| v1::RecordedClaim { name: name.clone(), claim: claim.clone() };
        let mapping = |mapping: &RoleMapping| v1::RoleMapping {
            role: mapping.role.to_ascii_lowercase(),
            claim: mapping.claim.clone().unwrap_or_default(),
            value: mapping.value.clone().unwrap_or_default(),
        };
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
        })
    }
}

/// A change ends all of an issuer's credentials, so an order without meaning must not count as one. That of the roles has meaning.
fn sorted(mut terms: v1::Issuer) -> v1::Issuer {
    terms.subjects.sort();
    terms.required_claims.sort_by(|a, b| (&a.claim, &a.value).cmp(&(&b.claim, &b.value)));
    terms.recorded_claims.sort_by(|a, b| a.name.cmp(&b.name));
    terms
}

/// A role mapping as plans show it, and as `assent issuer set --role` takes it.
pub fn mapping_text(v1::RoleMapping { role, claim, value }: &v1::RoleMapping) -> String {
    if claim.is_empty() { role.clone() } else { format!("{role}:{claim}={value}") }
}

/// Each term as a plan shows it.
fn shown(terms: &v1::Issuer) -> [(&'static str, String); 12] {
    let required: Vec<_> = terms.required_claims.iter().map(|it| format!("{}={}", it.claim, it.value)).collect();
    let recorded: Vec<_> = terms.recorded_claims.iter().map(|it| format!("{}={}", it.name, it.claim)).collect();
    [
        ("url", terms.url.clone()),
        ("audience", terms.audience.clone()),
        ("subjects", format!("{:?}", terms.subjects)),
        ("roles", format!("{:?}", terms.roles.iter().map(mapping_text).collect::<Vec<_>>())),
        ("required_claims", format!("{required:?}")),
        ("recorded_claims", format!("{recorded:?}")),
        ("subject_claim", terms.subject_claim.clone()),
        ("subject_prefix", format!("{:?}", terms.subject_prefix)),
        ("lifetime_seconds", terms.lifetime_seconds.to_string()),
        ("outlive_token", terms.outlive_token.to_string()),
        ("credentials_max", terms.credentials_max.to_string()),
        ("trusted_email_claim", format!("{:?}", terms.trusted_email_claim)),
    ]
}

/// A rule about an issuer that does not exist matches nothing, so a renamed issuer would switch off the rules that deny its callers.
pub async fn check_references(
    plan: &mut Plan<'_>,
    scope: Scope<'_>,
    policies: &BTreeMap<String, Policy>,
    declared: Option<&BTreeMap<String, Issuer>>,
) -> Result<(), ApplyError> {
    let named =
        policies.iter().flat_map(|(environment, policy)| policy.issuers.iter().map(move |name| (environment, name)));
    let mut missing: Vec<_> =
        named.filter(|(_, name)| declared.is_none_or(|issuers| !issuers.contains_key(*name))).collect();
    let keeps_unlisted = scope.exists && (declared.is_none() || !plan.prunes);
    if keeps_unlisted && !missing.is_empty() {
        match plan.ledger.client.all_issuers(scope.list_request(), plan.ledger.deadline).await {
            // A monitor's dry run cannot list them.
            Err(ClientError::Refused { code, .. }) if code == "FORBIDDEN" => return Ok(()),
            listed => {
                let listed = listed?;
                missing.retain(|(_, name)| listed.iter().all(|issuer| issuer.name != **name));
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

pub async fn plan(
    plan: &mut Plan<'_>,
    scope: Scope<'_>,
    declared: &BTreeMap<String, Issuer>,
) -> Result<(), ApplyError> {
    let (ledger, mut current) = (plan.ledger, BTreeMap::new());
    if scope.exists {
        let listed = ledger.client.all_issuers(scope.list_request(), ledger.deadline);
        current.extend(listed.await?.into_iter().map(|terms| (terms.name.clone(), sorted(terms))));
    }
    let mut count = current.len();
    for (name, issuer) in declared {
        let (resource, terms) = (scope.resource("issuer", name), issuer.terms(name));
        let item = match current.remove(name) {
            Some(before) if before == terms => continue,
            Some(before) => {
                let changed = shown(&before).into_iter().zip(shown(&terms)).filter(|(before, after)| before != after);
                let changed: Vec<_> =
                    changed.map(|((term, before), (_, after))| format!("{term} {before} -> {after}")).collect();
                resource.item(Action::Update, format!("{}; ends its credentials", changed.join(", ")))
            }
            None if count >= ISSUERS_MAX => {
                plan.conflict(resource, format!("a tenant has at most {ISSUERS_MAX} issuers; remove one first"));
                continue;
            }
            None => {
                count += 1;
                // The terms that determine who gets which role.
                let main: Vec<_> =
                    shown(&terms).iter().take(5).map(|(term, value)| format!("{term} {value}")).collect();
                resource.item(Action::Create, main.join(", "))
            }
        };
        let tenant = scope.tenant.to_owned();
        plan.request(item, v1::SetIssuerRequest { tenant, issuer: Some(terms), ..Default::default() });
    }
    for name in current.keys() {
        let request =
            v1::RemoveIssuerRequest { tenant: scope.tenant.to_owned(), name: name.clone(), ..Default::default() };
        plan.unlisted(scope.resource("issuer", name), "stop trusting it", ledger.send(request));
    }
    Ok(())
}
