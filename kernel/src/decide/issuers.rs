//! Trusted issuers, and the exchange of their tokens. A node checks a token's signature, audience and required claims; the kernel checks
//! everything that the entry records.

use assent_ledger::ids::{TenantId, Time};

use super::context::Context;
use super::people::{Person, is_disabled_person};
use super::{credentials, principals};
use crate::command::{IdentityCommand, Role, TokenGrants, VerifiedToken};
use crate::event::{CredentialExchanged, Event, IssuerRemoved, IssuerSet, OwnerSet, PersonLinked, RolesEnded};
use crate::limits::{ISSUERS_MAX, PERSON_SUBJECTS_MAX};
use crate::refusal::Refusal;
use crate::rules::Version;
use crate::state::keys::{HolderRecord, IssuerOptionsRecord, IssuersRecord, NameRecord, PersonRecord};
use crate::state::{StateKey, StateRead};
use crate::terms::issuer::{Issuer, IssuerOptions, VerifiedIdentity, exchanged_name, matches_pattern};
use crate::terms::person::{account_claim, has_duties};

/// Decides a command about people, issuers or expiring credentials.
pub(super) fn decide<S: StateRead>(ctx: &Context<'_, S>, command: &IdentityCommand) -> Result<Vec<Event>, Refusal> {
    match command {
        IdentityCommand::SetIssuer { tenant, issuer } => set(ctx, tenant, issuer, &IssuerOptions::default()),
        IdentityCommand::SetIssuerWithOptions { tenant, issuer, options } => set(ctx, tenant, issuer, options),
        IdentityCommand::RemoveIssuer { tenant, name } => {
            // Also in a disabled tenant, so that it can be enabled again without the issuer.
            IssuersRecord::of(ctx.state, tenant).named(name).ok_or(Refusal::IssuerUnknown)?;
            Ok(vec![ctx.event(tenant, IssuerRemoved { name: name.clone() })])
        }
        IdentityCommand::ExchangeToken(token) => exchange(ctx, token, &TokenGrants::default()),
        IdentityCommand::SignIn { token, grants } => exchange(ctx, token, grants),
        IdentityCommand::EndRoles { tenant, issuer, subject, roles, token_issued } => {
            let (issuer, roles, subject) = (issuer.clone(), roles.clone(), subject.clone());
            end_roles(ctx, tenant, RolesEnded { issuer, roles, subject, token_issued: *token_issued })
        }
        IdentityCommand::Link { tenant, subject, other } => {
            principals::link(ctx, tenant, PersonLinked { other: other.clone(), subject: subject.clone() })
        }
        IdentityCommand::Unlink { tenant, subject } => principals::unlink(ctx, tenant, subject),
        IdentityCommand::NamePerson { tenant, subject, name } => principals::name(ctx, tenant, subject, name),
        IdentityCommand::SetOwner { tenant, subject, owner } => {
            principals::set_owner(ctx, tenant, OwnerSet { owner: owner.clone(), subject: subject.clone() })
        }
        IdentityCommand::RegisterExpiring { credential, expires } => {
            credentials::register_expiring(ctx, credential, *expires)
        }
        IdentityCommand::ExpireCredential { tenant, name, expires } => credentials::expire(ctx, tenant, name, *expires),
    }
}

fn set<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    issuer: &Issuer,
    options: &IssuerOptions,
) -> Result<Vec<Event>, Refusal> {
    credentials::require_tenant(ctx, tenant)?;
    issuer.roles.iter().try_for_each(|mapping| credentials::require_role(tenant, mapping.role))?;
    let record = IssuersRecord::of(ctx.state, tenant);
    require_own_subjects(ctx.state, (tenant, &record), issuer, options)?;
    let urls = &options.previous_urls;
    match record.named(&issuer.name) {
        Some(known)
            if known.issuer == *issuer
                && IssuerOptionsRecord::of(ctx.state, tenant, &issuer.name).options == *options =>
        {
            Err(Refusal::Unchanged)
        }
        // Otherwise a list that was left in the files would hand the people of an earlier move to another provider.
        Some(known) if known.issuer.url != issuer.url && !urls.is_empty() && !urls.contains(&known.issuer.url) => {
            let expected = "empty for another provider, or contain the present URL if the same provider has moved";
            Err(Refusal::Malformed { field: "previous_urls", expected })
        }
        None if record.issuers.len() >= ISSUERS_MAX => {
            Err(Refusal::Malformed { field: "a tenant's issuers", expected: "at most 32" })
        }
        _ => Ok(vec![ctx.event(tenant, IssuerSet { issuer: issuer.clone(), options: options.clone() })]),
    }
}

/// Whether a subject with this role belongs to one provider.
fn is_personal(state: &impl StateRead, role: Role) -> bool {
    has_duties(role) || (role != Role::Agent && Version::in_force(state).knows_people())
}

/// Refuses an issuer whose people could get the subjects, and so the policy roles, of another provider's people.
fn require_own_subjects(
    state: &impl StateRead,
    (tenant, trusted): (&TenantId, &IssuersRecord),
    issuer: &Issuer,
    options: &IssuerOptions,
) -> Result<(), Refusal> {
    let patterns = |issuer: &Issuer| -> Vec<String> {
        let names_people = issuer.roles.iter().any(|mapping| is_personal(state, mapping.role));
        issuer.subject_patterns().filter(|_| names_people).collect()
    };
    let covers = |one: &str, other: &str| {
        // Only what precedes the first `*` keeps two providers apart.
        let start = other.split('*').next().unwrap_or_default();
        one.split_once('*').map_or(one == start, |(own, _)| start.starts_with(own))
    };
    // The issuers of a provider that moves are changed one at a time.
    let is_same_provider = |other: &Issuer| {
        other.url == issuer.url
            || options.previous_urls.contains(&other.url)
            || IssuerOptionsRecord::of(state, tenant, &other.name).options.previous_urls.contains(&issuer.url)
    };
    let own = patterns(issuer);
    let all = trusted.issuers.iter().map(|known| &known.issuer);
    let mut others = all.filter(|other| other.name != issuer.name && !is_same_provider(other)).flat_map(patterns);
    if others.any(|other| own.iter().any(|one| covers(one, &other) || covers(&other, one))) {
        let expected = "set, and different, for providers that could give people the same subject";
        return Err(Refusal::Malformed { field: "subject_prefix", expected });
    }
    Ok(())
}

fn exchange<S: StateRead>(
    ctx: &Context<'_, S>,
    token: &VerifiedToken,
    grants: &TokenGrants,
) -> Result<Vec<Event>, Refusal> {
    let VerifiedToken { ref tenant, ref subject, issuer_entry, role, token_expires, token_hash, .. } = *token;
    credentials::require_tenant(ctx, tenant)?;
    let record = IssuersRecord::of(ctx.state, tenant);
    let trusted = record.named(&token.issuer).filter(|known| known.entry == issuer_entry);
    let issuer = &trusted.ok_or(Refusal::IssuerUnknown)?.issuer;
    check_terms(issuer, token, ctx.now).map_err(|reason| Refusal::TokenRefused { reason: reason.to_owned() })?;
    match principals::require_enabled(ctx, tenant, subject) {
        // As with static credentials, only agents have to be registered.
        Err(Refusal::PrincipalUnknown) if role != Role::Agent => {}
        other => other?,
    }
    let credential = exchanged_name(role, subject, &token_hash, issuer_entry);
    if credentials::token_of(ctx.state, tenant, &credential).is_some()
        || ctx.state.get(&StateKey::Credential(token_hash)).is_some()
    {
        return Err(Refusal::CredentialExists);
    }
    let holder = HolderRecord::of(ctx.state, tenant, subject).unwrap_or_default();
    let knows_people = Version::in_force(ctx.state).knows_people();
    let options = IssuerOptionsRecord::of(ctx.state, tenant, &issuer.name).options;
    let is_foreign = |url: &String| !url.is_empty() && *url != issuer.url && !options.previous_urls.contains(url);
    let is_person = is_personal(ctx.state, role);
    if is_person && holder.person.is_some_and(|person| is_foreign(&person.issuer_url)) {
        let reason = "the subject belongs to a person of another provider; give this issuer another subject prefix, or if the provider has moved, its previous URL";
        return Err(Refusal::TokenRefused { reason: reason.to_owned() });
    }
    if holder.live >= issuer.credentials_max {
        return Err(Refusal::TooManyCredentials { max: issuer.credentials_max });
    }
    if !grants.policy_roles.iter().all(|role| options.policy_roles.iter().any(|mapping| mapping.role == *role)) {
        return Err(Refusal::TokenRefused { reason: "the issuer does not give this policy role".to_owned() });
    }
    let mut grants = grants.clone();
    grants.policy_roles.retain(|_| is_person);
    let known = PersonRecord::of(ctx.state, tenant, subject);
    let issued = grants.token_issued.unwrap_or(token_expires);
    check_issued(issued)?;
    if known.is_outdated(&issuer.name, issued) {
        let is_new = is_person && known.has_newer(&issuer.name, issued) && !known.credential_roles.contains(&role);
        if is_new || known.has_lost(&issuer.name, role) {
            let reason = "the subject has signed in with a newer token, so this one adds no role; sign in again";
            return Err(Refusal::TokenRefused { reason: reason.to_owned() });
        }
        grants.policy_roles.retain(|role| known.policy_roles.contains(&(issuer.name.clone(), role.clone())));
    }
    // Before kernel version 13, two providers could be trusted with the same subjects for other roles.
    if is_person && !has_duties(role) && require_own_subjects(ctx.state, (tenant, &record), issuer, &options).is_err() {
        grants.links.clear();
    }
    let linked = if knows_people { new_links(ctx.state, token, &grants)? } else { Vec::new() };
    // The tokens of an agent that many users share, under a claim such as `client_id`, name the user that it acts for.
    let has_own_names = is_person || account_claim(issuer).is_some() || !knows_people;
    let aliases = if has_own_names { token.aliases.clone() } else { Vec::new() };
    let longest = Time(ctx.now.0.saturating_add(u64::from(issuer.lifetime_seconds) * 1_000_000));
    let expires = longest.min(if issuer.outlive_token { Time::MAX } else { token_expires });
    let (claims, issuer_url) = (token.claims.clone(), issuer.url.clone());
    let identity = VerifiedIdentity { credential, issuer: issuer.name.clone(), issuer_url, claims };
    let (subject, email_verified) = (subject.clone(), token.email_verified);
    let body = CredentialExchanged {
        aliases,
        email_verified,
        expires,
        grants,
        identity,
        issuer_entry,
        linked,
        role,
        subject,
        token_expires,
        token_hash,
    };
    Ok(vec![ctx.event(tenant, body)])
}

/// Records only the roles that the subject still has, so that repeating a refused sign-in adds no entry.
fn end_roles<S: StateRead>(ctx: &Context<'_, S>, tenant: &TenantId, body: RolesEnded) -> Result<Vec<Event>, Refusal> {
    credentials::require_tenant(ctx, tenant)?;
    IssuersRecord::of(ctx.state, tenant).named(&body.issuer).ok_or(Refusal::IssuerUnknown)?;
    check_issued(body.token_issued)?;
    let known = PersonRecord::of(ctx.state, tenant, &body.subject);
    let ends = |role: &Role| *role != Role::Agent && body.roles.contains(role) && !known.has_lost(&body.issuer, *role);
    let roles: Vec<Role> = known.credential_roles.iter().copied().filter(ends).collect();
    if roles.is_empty() || known.has_newer(&body.issuer, body.token_issued) {
        return Err(Refusal::Unchanged);
    }
    Ok(vec![ctx.event(tenant, RolesEnded { roles, ..body })])
}

/// The subjects that a token's verified claims link to its own. Refuses the token if it shows a disabled person.
fn new_links(state: &impl StateRead, token: &VerifiedToken, grants: &TokenGrants) -> Result<Vec<String>, Refusal> {
    let tenant = &token.tenant;
    let person = Person::of(state, tenant, &token.subject).with_aliases(&token.aliases);
    if person.disabled_by(state, tenant).is_some() {
        return Err(Refusal::PrincipalDisabled);
    }
    let is_separate = PersonRecord::of(state, tenant, &token.subject).is_separate;
    let names = grants.links.iter().filter(|_| !is_separate).map(|digest| NameRecord::of(state, tenant, *digest));
    let (mut subjects, mut linked): (Vec<String>, _) = (person.subjects().map(str::to_owned).collect(), Vec::new());
    for other in names.flat_map(|name| name.spelt.into_iter().chain(name.proven)) {
        let known = PersonRecord::of(state, tenant, &other);
        if known.is_separate || subjects.contains(&other) {
            continue;
        }
        if is_disabled_person(state, tenant, &other) {
            return Err(Refusal::PrincipalDisabled);
        }
        if token.role != Role::Agent && subjects.len() + known.linked.len() < PERSON_SUBJECTS_MAX {
            subjects.extend(known.linked.into_iter().chain([other.clone()]));
            linked.push(other);
        }
    }
    Ok(linked)
}

fn check_issued(issued: Time) -> Result<(), Refusal> {
    let refusal = Refusal::Malformed { field: "the token's iat", expected: "before the year 10000" };
    if issued <= Time::MAX { Ok(()) } else { Err(refusal) }
}

fn check_terms(issuer: &Issuer, token: &VerifiedToken, now: Time) -> Result<(), &'static str> {
    let is_recorded = |(name, _): &(String, String)| issuer.recorded_claims.iter().any(|(chosen, _)| chosen == name);
    if token.token_expires <= now {
        Err("the token has expired")
    } else if !issuer.subject_patterns().any(|pattern| matches_pattern(&pattern, &token.subject)) {
        Err("the token's subject matches none of the issuer's patterns")
    } else if !issuer.roles.iter().any(|mapping| mapping.role == token.role) {
        Err("the issuer does not give this role")
    } else if !token.claims.iter().all(is_recorded) {
        Err("the issuer does not record this claim")
    } else {
        Ok(())
    }
}
