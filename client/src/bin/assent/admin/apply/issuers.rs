//! A tenant's trusted issuers, with their role mappings.

use std::collections::BTreeMap;

use assent_sdk::v1;
use serde::Deserialize;

use super::names;
use super::plan::{Action, Plan, Scope};
use crate::terminal::lists;
use crate::terminal::output::CliError;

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

pub fn check(declared: &BTreeMap<String, Issuer>) -> Result<(), String> {
    for (name, issuer) in declared {
        names::name("issuer", name)?;
        issuer.check(name).map_err(|cause| format!("issuer {name}: {cause}"))?;
    }
    Ok(())
}

fn check_text(field: &str, text: &str) -> Result<(), String> {
    if (1..=TEXT_BYTES_MAX).contains(&text.len()) && !text.contains(char::is_control) {
        return Ok(());
    }
    Err(format!("{field} must have 1 to {TEXT_BYTES_MAX} bytes, without control characters"))
}

fn check_patterns(field: &str, patterns: &[String]) -> Result<(), String> {
    // An empty list would read as "nothing matches", but require nothing.
    if patterns.is_empty() {
        return Err(format!("{field} needs at least one pattern"));
    }
    patterns.iter().try_for_each(|pattern| {
        check_text(field, pattern)?;
        let is_prefix = !pattern.strip_suffix('*').unwrap_or(pattern).contains('*');
        if is_prefix { Ok(()) } else { Err(format!("{field}: {pattern:?} may have a * only at its end")) }
    })
}

impl Issuer {
    fn check(&self, name: &str) -> Result<(), String> {
        let terms = self.terms(name);
        if !["https://", "http://", "spiffe://"].iter().any(|scheme| terms.url.starts_with(scheme)) {
            return Err("url must begin with https://, http:// or spiffe://".to_owned());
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
            return Err(format!("roles must not be empty, and each list has at most {ITEMS_MAX} items"));
        }
        let numbers = [
            ("lifetime_seconds", terms.lifetime_seconds, LIFETIME_SECONDS_MAX),
            ("credentials_max", terms.credentials_max, CREDENTIALS_MAX),
        ];
        let wrong = numbers.into_iter().find(|(_, value, max)| !(1..=*max).contains(value));
        wrong.map_or(Ok(()), |(field, _, max)| Err(format!("{field} must be 1 to {max}")))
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

/// Each term as a plan shows it.
fn shown(terms: &v1::Issuer) -> [(&'static str, String); 12] {
    let required: Vec<_> = terms.required_claims.iter().map(|it| format!("{}={}", it.claim, it.value)).collect();
    let recorded: Vec<_> = terms.recorded_claims.iter().map(|it| format!("{}={}", it.name, it.claim)).collect();
    [
        ("url", terms.url.clone()),
        ("audience", terms.audience.clone()),
        ("subjects", format!("{:?}", terms.subjects)),
        ("roles", format!("{:?}", terms.roles.iter().map(crate::admin::issuer::mapping_text).collect::<Vec<_>>())),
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

pub async fn plan(plan: &mut Plan<'_>, scope: Scope<'_>, declared: &BTreeMap<String, Issuer>) -> Result<(), CliError> {
    let (ledger, mut current) = (plan.ledger, BTreeMap::new());
    if scope.exists {
        let listed = lists::all(scope.list_request(), async |request| {
            let page = ledger.client.issuers(request, ledger.context.deadline()).await?;
            Ok((page.issuers, page.next_after))
        });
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
