//! How people change: with links, sign-ins and new owners. From kernel version 13 on.

use std::collections::BTreeSet;

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, Time};

use crate::decide::people::{Person, is_disabled};
use crate::decide::progress;
use crate::event::{BundleActivated, CredentialExchanged, RolesEnded};
use crate::limits::{FORMER_TIES_MAX, NAME_SUBJECTS_MAX};
use crate::rules::Version;
use crate::state::keys::person::FormerTie;
use crate::state::keys::{FormerTiesRecord, IssuersRecord, NameRecord, PersonRecord, PrincipalRecord};
use crate::state::{Record, StateKey, StateWrite};
use crate::terms::issuer::EXCHANGED_PREFIX;
use crate::terms::person::{address_digests, alias};
use crate::terms::role::Role;

/// The position of the entry that is being applied, which the progress already counts.
pub(crate) fn this_entry(state: &impl StateWrite) -> Seq {
    Seq(progress(state).size.0.saturating_sub(1))
}

pub(crate) fn change(
    state: &mut impl StateWrite,
    tenant: &TenantId,
    subject: &str,
    change: impl FnOnce(&mut PersonRecord),
) {
    let mut record = PersonRecord::of(state, tenant, subject);
    change(&mut record);
    state.put(StateKey::Person(tenant.clone(), subject.to_owned()), Record::Person(record));
}

fn change_name(state: &mut impl StateWrite, tenant: &TenantId, digest: Hash, change: impl FnOnce(&mut NameRecord)) {
    let known = NameRecord::of(state, tenant, digest);
    let mut record = known.clone();
    change(&mut record);
    if record != known {
        state.put(StateKey::Name(tenant.clone(), digest), Record::Name(record));
    }
}

/// Notes a principal or a credential's subject, so that sign-ins which show it as an address find it.
pub(crate) fn index(state: &mut impl StateWrite, tenant: &TenantId, subject: &str) {
    if !Version::in_force(state).knows_people() {
        return;
    }
    for digest in address_digests(tenant, subject) {
        let mut spelt = NameRecord::of(state, tenant, digest).spelt;
        if spelt.iter().any(|known| known == subject) {
            continue;
        }
        spelt.push(subject.to_owned());
        if spelt.len() > NAME_SUBJECTS_MAX {
            spelt.sort_by_cached_key(|known| is_disabled(state, tenant, known) != Some(true));
            spelt.pop();
        }
        change_name(state, tenant, digest, |name| name.spelt = spelt);
    }
}

/// The same for the subject of a static credential, which an owner may name whether or not it is an address.
pub(crate) fn index_credential(state: &mut impl StateWrite, tenant: &TenantId, subject: &str, role: Role) {
    if role != Role::Agent && Version::in_force(state).knows_people() {
        index(state, tenant, subject);
        change_name(state, tenant, alias(tenant, subject), |name| name.is_shown = true);
    }
}

pub(crate) fn link(state: &mut impl StateWrite, tenant: &TenantId, one: &str, other: &str) {
    let of = |subject: &str| PersonRecord::of(state, tenant, subject).linked.into_iter().chain([subject.to_owned()]);
    let all: BTreeSet<String> = of(one).chain(of(other)).collect();
    for subject in &all {
        let linked = all.iter().filter(|known| *known != subject).cloned().collect();
        change(state, tenant, subject, |person| person.linked = linked);
    }
}

pub(crate) fn unlink(state: &mut impl StateWrite, tenant: &TenantId, subject: &str) {
    let linked = PersonRecord::of(state, tenant, subject).linked;
    if !linked.is_empty() {
        end_ties(state, tenant, [(subject, None)]);
    }
    for other in &linked {
        change(state, tenant, other, |person| person.linked.retain(|known| known != subject));
    }
    change(state, tenant, subject, |person| (person.linked, person.is_separate) = (Vec::new(), true));
}

pub(crate) fn signed_in(state: &mut impl StateWrite, tenant: &TenantId, body: &CredentialExchanged, at: Time) {
    let (subject, issuer) = (&body.subject, &body.identity.issuer);
    let trusted = IssuersRecord::of(state, tenant);
    change(state, tenant, subject, |person| {
        person.sign_in = Some((issuer.clone(), at));
        person.credential_roles.push(body.role);
        person.credential_roles.sort_unstable();
        person.credential_roles.dedup();
        person.lost_roles.retain(|(known, role)| known != issuer || *role != body.role);
        // An agent's token often lacks the groups of the person whose account it uses.
        if body.role == Role::Agent {
            person.accounts.clone_from(&body.grants.links);
        } else {
            let is_lost =
                |(known, role): &(String, String)| known == issuer && !body.grants.policy_roles.contains(role);
            let narrows = person.policy_roles.iter().any(is_lost);
            note_token(person, &trusted, (issuer, body.grants.token_issued.unwrap_or(body.token_expires)), narrows);
            person.policy_roles.retain(|(known, _)| known != issuer);
            person.policy_roles.extend(body.grants.policy_roles.iter().map(|role| (issuer.clone(), role.clone())));
        }
    });
    if body.role == Role::Agent {
        return;
    }
    for alias in &body.aliases {
        change_name(state, tenant, *alias, |name| name.is_shown = true);
    }
    for digest in &body.grants.links {
        change_name(state, tenant, *digest, |name| {
            if !name.proven.contains(subject) && name.proven.len() < NAME_SUBJECTS_MAX {
                name.proven.push(subject.clone());
            }
        });
    }
    body.linked.iter().for_each(|other| link(state, tenant, subject, other));
}

pub(crate) fn end_roles(state: &mut impl StateWrite, tenant: &TenantId, body: &RolesEnded) {
    let trusted = IssuersRecord::of(state, tenant);
    change(state, tenant, &body.subject, |person| {
        note_token(person, &trusted, (&body.issuer, body.token_issued), true);
        person.lost_roles.extend(body.roles.iter().map(|role| (body.issuer.clone(), *role)));
    });
}

/// Outdates an issuer's earlier tokens, and forgets removed issuers. `iat` counts seconds, so a token that takes a role away also outdates
/// those of its own second.
fn note_token(person: &mut PersonRecord, trusted: &IssuersRecord, (issuer, issued): (&str, Time), narrows: bool) {
    let earlier = person.current_from.extract_if(.., |(known, _)| known == issuer).map(|(_, from)| from);
    let from = earlier.fold(Time(issued.0.saturating_add(u64::from(narrows))).min(Time::MAX), Time::max);
    person.current_from.retain(|(known, _)| trusted.named(known).is_some());
    person.lost_roles.retain(|(known, _)| trusted.named(known).is_some());
    person.policy_roles.retain(|(known, _)| trusted.named(known).is_some());
    person.current_from.push((issuer.to_owned(), from));
}

pub(crate) fn set_owner(state: &mut impl StateWrite, tenant: &TenantId, subject: &str, owner: Option<String>) {
    let key = StateKey::Principal(tenant.clone(), subject.to_owned());
    let Some(Record::Principal(known)) = state.get(&key).as_deref().cloned() else { return };
    end_ties(state, tenant, known.owner.as_deref().map(|former| (former, Some(subject.to_owned()))));
    state.put(key, Record::Principal(PrincipalRecord { owner, ..known }));
}

/// A new bundle can end ownerships that the previous one declared.
pub(super) fn bundle_activated(state: &mut impl StateWrite, tenant: &TenantId, body: &BundleActivated) {
    let Some(old) = body.previous.and_then(|hash| state.bundle(&hash)) else { return };
    let Some(new) = state.bundle(&body.bundle) else { return };
    // A prefix with its `*` stands for the subjects that no longer pattern matches.
    let patterns: BTreeSet<String> = old.owned_patterns().chain(new.owned_patterns()).collect();
    let ended = patterns.iter().filter_map(|pattern| {
        let former = old.owner(pattern).filter(|former| new.owner(pattern) != Some(former))?;
        Some((former, Some(pattern.clone())))
    });
    end_ties(state, tenant, ended);
}

/// Records people as they are now, each with what they owned.
fn end_ties<'a>(
    state: &mut impl StateWrite,
    tenant: &TenantId,
    ended: impl IntoIterator<Item = (&'a str, Option<String>)>,
) {
    let entry = this_entry(state);
    let tie = |(name, owned)| Person::of(state, tenant, name).into_tie(state, tenant, owned, entry);
    let new: Vec<FormerTie> = ended.into_iter().take(FORMER_TIES_MAX + 1).map(tie).collect();
    if new.is_empty() {
        return;
    }
    let mut record = FormerTiesRecord::with(state, tenant, FormerTiesRecord::clone);
    record.ties.extend(new);
    let excess = record.ties.len().saturating_sub(FORMER_TIES_MAX);
    record.dropped = record.ties.drain(..excess).map(|tie| tie.ended).fold(record.dropped, Seq::max);
    state.put(StateKey::FormerTies(tenant.clone()), Record::FormerTies(record));
}

/// Indexes the names that earlier versions have recorded, so that an address which is disabled already stops its person.
pub(super) fn index_all(state: &mut impl StateWrite) {
    let (mut spelt, mut shown) = (Vec::new(), Vec::new());
    let named = [StateKey::Principal, StateKey::Holder].map(|key| key(TenantId::system(), String::new()));
    for kind in named.iter().chain([&StateKey::Credential(Hash::default())]) {
        state.scan(&[kind.number()], &mut |key, record| {
            match (key, record.as_ref()) {
                (StateKey::Principal(tenant, subject), _) if subject.contains('@') => {
                    spelt.push((tenant.clone(), subject.clone(), None))
                }
                (_, Record::Credential(known)) if !known.name.starts_with(EXCHANGED_PREFIX) => {
                    spelt
                        .extend(known.subject.clone().map(|subject| (known.tenant.clone(), subject, Some(known.role))));
                }
                (StateKey::Holder(tenant, _), Record::Holder(holder)) => {
                    shown.extend(
                        holder.person.iter().flat_map(|person| &person.aliases).map(|it| (tenant.clone(), *it)),
                    );
                }
                _ => {}
            }
            true
        });
    }
    for (tenant, subject, role) in spelt {
        match role {
            Some(role) => index_credential(state, &tenant, &subject, role),
            None => index(state, &tenant, &subject),
        }
    }
    shown.into_iter().for_each(|(tenant, alias)| change_name(state, &tenant, alias, |name| name.is_shown = true));
}
