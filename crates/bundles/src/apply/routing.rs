//! Which issuer gets a token, before and during a plan. Of the issuers that accept a token for a role, the first by name applies.
//!
//! Each role is compared by itself. The comparison may report a move that no real token makes, but it misses none.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use assent_sdk::v1;

/// A tenant's issuers by name.
type Issuers = BTreeMap<String, v1::Issuer>;

/// Most comparisons of role mappings for one tenant. Beyond that, any two issuers of a provider count as overlapping.
const COMPARISONS_MAX: usize = 1_000_000;

/// The standard claims that are never lists. Any other may be one, so that a token can meet two different requirements for it.
const SCALAR_CLAIMS: [&str; 13] = [
    "sub",
    "email",
    "preferred_username",
    "upn",
    "oid",
    "azp",
    "client_id",
    "cid",
    "tid",
    "hd",
    "repository",
    "repository_owner",
    "ref",
];

/// What a plan does to the names that tokens get.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Transition {
    /// The issuers that it removes.
    pub removed: BTreeSet<String>,
    /// The issuers that may refuse agents which they accept now, or are removed with them.
    pub narrowed: BTreeSet<String>,
    /// Each issuer of agents with one that may give them a subject or a recorded claim from another source: itself or a successor.
    pub remapped: BTreeSet<(String, String)>,
    /// The same for any difference in the recorded claims.
    pub with_other_claims: BTreeSet<(String, String)>,
    /// The issuers that exist afterwards.
    pub remaining: BTreeSet<String>,
    /// Each issuer with another one that may get some of its tokens, also if the plan stops halfway.
    pub moves: BTreeSet<(String, String)>,
}

impl Transition {
    /// Each of the `steps` sets or removes an issuer.
    pub fn new(before: &Issuers, steps: impl Iterator<Item = (String, Option<v1::Issuer>)>) -> Transition {
        let (mut now, mut moves, mut work) = (before.clone(), BTreeSet::new(), COMPARISONS_MAX);
        for (name, terms) in steps {
            match terms {
                Some(terms) => now.insert(name, terms),
                None => now.remove(&name),
            };
            let is_changed = |name: &String| before.get(name) != now.get(name);
            for (old, new) in before.values().flat_map(|old| now.values().map(move |new| (old, new))) {
                let (pair, from, to) = ((old.name.clone(), new.name.clone()), (before, old), (&now, new));
                let is_open = old.name != new.name && (is_changed(&old.name) || is_changed(&new.name));
                if is_open && !moves.contains(&pair) && is_reachable(from, to) && may_move(from, to, &mut work) {
                    moves.insert(pair);
                }
            }
        }
        let removed = before.keys().filter(|name| !now.contains_key(*name)).cloned().collect();
        let of_agents = || before.values().filter(|old| old.roles.iter().any(|it| it.role == "agent"));
        let is_kept = |old: &&v1::Issuer| now.get(&old.name).is_some_and(|new| *old == new || includes(new, old));
        let narrowed = of_agents().filter(|old| !is_kept(old)).map(|old| old.name.clone()).collect();
        let changed = |differs: fn(&v1::Issuer, &v1::Issuer) -> bool| {
            let all = of_agents().flat_map(|old| before.values().chain(now.values()).map(move |new| (old, new)));
            let pairs =
                all.filter(|(old, new)| differs(new, old)).map(|(old, new)| (old.name.clone(), new.name.clone()));
            pairs.filter(|pair| pair.0 == pair.1 || moves.contains(pair)).collect()
        };
        let (remapped, with_other_claims) =
            (changed(remaps), changed(|new, old| new.recorded_claims != old.recorded_claims));
        Transition { removed, narrowed, remapped, with_other_claims, remaining: now.into_keys().collect(), moves }
    }
}

fn remaps(new: &v1::Issuer, old: &v1::Issuer) -> bool {
    let differs = |own: &v1::RecordedClaim| new.recorded_claims.iter().any(|it| it.name == own.name && it != own);
    (&old.subject_claim, &old.subject_prefix) != (&new.subject_claim, &new.subject_prefix)
        || old.recorded_claims.iter().any(differs)
}

/// Whether `new` surely accepts every agent that `old` does. No other role requests decisions.
fn includes(new: &v1::Issuer, old: &v1::Issuer) -> bool {
    let accepted: Vec<_> = Tokens::of(new).collect();
    let is_kept = |own: Tokens| is_same_provider(old, new) && accepted.iter().any(|it| it.has_all(&own, &own));
    Tokens::of(old).filter(|own| own.role == "agent").all(is_kept)
}

/// Whether two issuers may accept the same token for the same role.
pub fn overlap(one: &v1::Issuer, other: &v1::Issuer) -> bool {
    let shares = |own: &Tokens| Tokens::of(other).any(|theirs| own.meets(&theirs));
    is_same_provider(one, other) && Tokens::of(one).any(|own| shares(&own))
}

fn is_same_provider(one: &v1::Issuer, other: &v1::Issuer) -> bool {
    one.url == other.url || one.previous_urls.contains(&other.url) || other.previous_urls.contains(&one.url)
}

/// Whether the node may offer the same token to `old` among the issuers `before`, and to `new` among those `after`.
fn is_reachable((before, old): (&Issuers, &v1::Issuer), (after, new): (&Issuers, &v1::Issuer)) -> bool {
    let is_spiffe = |issuer: &v1::Issuer| issuer.url.starts_with("spiffe://");
    let lacks = |issuers: &Issuers, of: &v1::Issuer| issuers.values().all(|other| other.url != of.url);
    // A JWT-SVID goes to the issuers of its trust domain only while none has the URL in its `iss`.
    let changes_url = match (is_spiffe(old), is_spiffe(new)) {
        (true, false) => lacks(before, new),
        (false, true) => lacks(after, old),
        _ => false,
    };
    let has_moved = |other: &v1::Issuer| other.url == new.url && other.previous_urls.contains(&old.url);
    changes_url || is_same_provider(old, new) || after.values().any(has_moved)
}

/// Whether such a token may also be accepted by both, and by no issuer ahead of them. It is true once the `work` is used up.
fn may_move((before, old): (&Issuers, &v1::Issuer), (after, new): (&Issuers, &v1::Issuer), work: &mut usize) -> bool {
    let ahead = |issuers: &Issuers, of: &v1::Issuer| -> Vec<Tokens> {
        issuers.values().filter(|other| other.name < of.name && other.url == of.url).flat_map(Tokens::of).collect()
    };
    let taken = OnceCell::new();
    let mut spend = |amount: usize| {
        *work = work.saturating_sub(amount);
        *work == 0
    };
    let new_tokens: Vec<_> = Tokens::of(new).collect();
    let mut moves = |own: &Tokens, theirs: &Tokens| {
        let taken = || taken.get_or_init(|| [ahead(before, old), ahead(after, new)].concat());
        spend(1) || (own.meets(theirs) && (spend(taken().len()) || !taken().iter().any(|it| it.has_all(own, theirs))))
    };
    // Several issuers can share the subjects of one.
    let single = |pattern: &String| v1::Issuer { subjects: vec![pattern.clone()], ..old.clone() };
    let mut parts = old.subjects.iter().map(single);
    parts.any(|part| Tokens::of(&part).any(|own| new_tokens.iter().any(|theirs| moves(&own, theirs))))
}

/// The tokens that an issuer accepts by one role mapping.
#[derive(Clone)]
struct Tokens {
    role: String,
    /// A token meets all of them.
    conditions: Vec<Condition>,
}

/// A claim with a value that matches one of the patterns.
#[derive(Clone)]
struct Condition {
    claim: String,
    patterns: Vec<String>,
    is_scalar: bool,
}

impl Condition {
    fn new(claim: &str, patterns: Vec<String>) -> Condition {
        // `/sub` points to `sub`.
        let claim = claim.strip_prefix('/').filter(|name| !name.contains(['/', '~'])).unwrap_or(claim);
        let is_scalar = SCALAR_CLAIMS.contains(&claim) || claim.starts_with("/kubernetes.io/");
        Condition { claim: claim.to_owned(), patterns, is_scalar }
    }

    /// A requirement that follows from the terms, and that no pattern states. No claim has an empty name.
    fn implied(requirement: String) -> Condition {
        Condition { claim: String::new(), patterns: vec![requirement.replace('*', "%2A")], is_scalar: false }
    }

    fn covers(&self, pattern: &str) -> bool {
        self.patterns.iter().any(|own| covers(own, pattern))
    }

    /// The pairs of their patterns that one token may match.
    fn pairs<'a>(&'a self, other: &'a Condition) -> impl Iterator<Item = (&'a String, &'a String)> {
        let all = self.patterns.iter().flat_map(|own| other.patterns.iter().map(move |theirs| (own, theirs)));
        all.filter(|(own, theirs)| !(self.is_scalar || other.is_scalar) || may_share(own, theirs))
    }
}

impl Tokens {
    /// Mirrors the node's checks of a token.
    fn of(issuer: &v1::Issuer) -> impl Iterator<Item = Tokens> {
        let mut required: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        issuer.required_claims.iter().for_each(|it| required.entry(&it.claim).or_default().push(it.value.clone()));
        let mut shared: Vec<_> =
            required.into_iter().map(|(claim, patterns)| Condition::new(claim, patterns)).collect();
        let names_party = shared.iter().any(|condition| condition.claim == "azp");
        let subject = Condition::new(&issuer.subject_claim, issuer.subjects.clone());
        let recorded = issuer.recorded_claims.iter().map(|it| Condition::new(&it.claim, Vec::new()).claim);
        let used = shared.iter().chain([&subject]).map(|it| it.claim.clone());
        let uses_email = recorded.chain(used).any(|claim| claim == "email");
        let is_address = subject.claim == "email" || issuer.subject_claim == issuer.trusted_email_claim;
        let claim = if is_address { format!("lower-case {}", subject.claim) } else { subject.claim };
        shared.push(Condition { claim, is_scalar: true, ..subject });
        let audience = Some(issuer.audience_claim.as_str()).filter(|claim| !claim.is_empty()).unwrap_or("aud");
        shared.push(Condition::new(audience, vec![issuer.audience.replace('*', "%2A")]));
        shared.extend(issuer.userinfo.then(|| Condition::implied("UserInfo".to_owned())));
        issuer.roles.iter().map(move |v1::RoleMapping { role, claim, value }| {
            let mut conditions = shared.clone();
            let mapped =
                Some(claim).filter(|claim| !claim.is_empty()).map(|claim| Condition::new(claim, vec![value.clone()]));
            if uses_email || mapped.as_ref().is_some_and(|mapped| mapped.claim == "email") {
                conditions.push(Condition::implied(format!("verified email, or in {}", issuer.trusted_email_claim)));
            }
            if role != "agent" && !names_party {
                conditions.push(Condition::implied(format!("azp {}", issuer.audience)));
            }
            // UserInfo can supply a claim that the token lacks.
            let source = if issuer.userinfo { "UserInfo " } else { "" };
            conditions.extend(mapped.map(|it| Condition { claim: format!("{source}{}", it.claim), ..it }));
            Tokens { role: role.clone(), conditions }
        })
    }

    fn on<'a>(&'a self, claim: &'a str) -> impl Iterator<Item = &'a Condition> {
        self.conditions.iter().filter(move |condition| condition.claim == claim)
    }

    /// Whether a token may be in both.
    fn meets(&self, other: &Tokens) -> bool {
        let agrees = |own: &Condition| other.on(&own.claim).all(|theirs| own.pairs(theirs).next().is_some());
        self.role == other.role && self.conditions.iter().all(agrees)
    }

    /// Whether it surely has every token that is in both `one` and `other`.
    fn has_all(&self, one: &Tokens, other: &Tokens) -> bool {
        let follows = |own: &Condition| {
            let is_within = |it: &Condition| it.patterns.iter().all(|pattern| own.covers(pattern));
            let share = |a: &Condition, b: &Condition| a.pairs(b).all(|(a, b)| own.covers(a) || own.covers(b));
            one.on(&own.claim).chain(other.on(&own.claim)).any(is_within)
                || one.on(&own.claim).any(|a| other.on(&own.claim).any(|b| share(a, b)))
        };
        self.role == one.role && self.conditions.iter().all(follows)
    }
}

/// Whether a pattern matches all that another one does. A `*` in the other can only be matched by a `*`.
fn covers(pattern: &str, other: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == other };
    let (middle, end) = rest.rsplit_once('*').unwrap_or(("", rest));
    let between = other.strip_prefix(start).and_then(|text| text.strip_suffix(end));
    between.and_then(|text| middle.split('*').try_fold(text, |left, part| Some(left.split_once(part)?.1))).is_some()
}

/// Whether a text matches both patterns.
fn may_share(one: &str, other: &str) -> bool {
    let ends = |pattern| Some((str::split_once(pattern, '*')?.0, str::rsplit_once(pattern, '*')?.1));
    match (ends(one), ends(other)) {
        (Some(a), Some(b)) => {
            (a.0.starts_with(b.0) || b.0.starts_with(a.0)) && (a.1.ends_with(b.1) || b.1.ends_with(a.1))
        }
        _ => covers(one, other) || covers(other, one),
    }
}

#[cfg(test)]
mod tests;
