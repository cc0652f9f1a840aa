//! What new terms of an issuer take away, from kernel version 13 on. Before, every change ended all its credentials.

use assent_ledger::ids::{Seq, TenantId};

use crate::event::IssuerSet;
use crate::limits::{EARLIER_TERMS_MAX, WITHDRAWN_ROLES_MAX};
use crate::state::keys::issuer::withdrawn_policy_role;
use crate::state::keys::{IssuerOptionsRecord, TrustedIssuer};
use crate::state::{Record, StateKey, StateWrite};
use crate::terms::issuer::{Issuer, IssuerOptions, matches_pattern};

/// Stores the options of the terms that `entry` sets, and which credentials of the `previous` terms stay valid.
pub(crate) fn set(
    state: &mut impl StateWrite,
    tenant: &TenantId,
    new: &IssuerSet,
    previous: Option<&TrustedIssuer>,
    entry: Seq,
) {
    let name = &new.issuer.name;
    let old = IssuerOptionsRecord::of(state, tenant, name);
    let mut record = IssuerOptionsRecord::default();
    if let Some(previous) = previous.filter(|previous| keeps_trust((&previous.issuer, &old.options), new)) {
        record = old.clone();
        record.earlier.push(previous.entry);
        record.earlier.drain(..record.earlier.len().saturating_sub(EARLIER_TERMS_MAX));
        for role in narrowed_roles((&previous.issuer, &old.options), new) {
            record.withdrawn.insert(role, entry);
        }
        if record.withdrawn.len() > WITHDRAWN_ROLES_MAX {
            record = IssuerOptionsRecord::default();
        }
    }
    record.options = new.options.clone();
    state.put(StateKey::IssuerOptions(tenant.clone(), name.clone()), Record::IssuerOptions(record));
}

/// Whether the new terms accept every token that the old ones did, as the same identity and for as long.
fn keeps_trust((old, old_options): (&Issuer, &IssuerOptions), IssuerSet { issuer: new, options }: &IssuerSet) -> bool {
    let patterns = |terms: &Issuer, claim: &str| -> Vec<String> {
        terms.required_claims.iter().filter(|(name, _)| name == claim).map(|(_, pattern)| pattern.clone()).collect()
    };
    let covers = |wide: &[String], narrow: &[String]| {
        !narrow.is_empty() && narrow.iter().all(|one| wide.iter().any(|pattern| matches_pattern(pattern, one)))
    };
    // Without a requirement for `azp`, only the audience is accepted in it.
    let names_party = |terms: &Issuer| ["azp", "/azp"].iter().any(|claim| !patterns(terms, claim).is_empty());
    // A credential that lacks a newly recorded claim would evade a rule that denies by it.
    let has_same_claims = old.recorded_claims.len() == new.recorded_claims.len()
        && old.recorded_claims.iter().all(|claim| new.recorded_claims.contains(claim));
    (old.url == new.url || options.previous_urls.contains(&old.url))
        && (&old.audience, &old_options.audience_claim) == (&new.audience, &options.audience_claim)
        && (&old.subject_claim, &old.subject_prefix) == (&new.subject_claim, &new.subject_prefix)
        && (old.trusted_email_claim.is_empty() || old.trusted_email_claim == new.trusted_email_claim)
        && has_same_claims
        && covers(&new.subjects, &old.subjects)
        && new.required_claims.iter().all(|(claim, _)| covers(&patterns(new, claim), &patterns(old, claim)))
        && (names_party(new) || !names_party(old))
        && new.lifetime_seconds >= old.lifetime_seconds
        && (new.outlive_token || !old.outlive_token)
        && (options.userinfo || !old_options.userinfo)
}

/// The credential roles and policy roles that some token no longer gets.
fn narrowed_roles<'a>(old: (&'a Issuer, &'a IssuerOptions), new: &'a IssuerSet) -> Vec<String> {
    let mappings = |(issuer, options): (&'a Issuer, &'a IssuerOptions)| -> Vec<(String, &'a str, &'a str)> {
        let of_credentials = issuer.roles.iter().map(|it| (it.role.to_string(), &*it.claim, &*it.value));
        let of_policies =
            options.policy_roles.iter().map(|it| (withdrawn_policy_role(&it.role), &*it.claim, &*it.value));
        of_credentials.chain(of_policies).collect()
    };
    let kept = mappings((&new.issuer, &new.options));
    let is_kept = |(role, claim, value): &(String, &str, &str)| {
        kept.iter()
            .any(|new| new.0 == *role && (new.1.is_empty() || (new.1 == *claim && matches_pattern(new.2, value))))
    };
    mappings(old).into_iter().filter(|mapping| !is_kept(mapping)).map(|(role, ..)| role).collect()
}
