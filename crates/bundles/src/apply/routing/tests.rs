//! The moves of typical changes, and a comparison with every token of a small provider.

use assent_kernel::terms::issuer::matches_pattern;

use super::*;

/// `name subjects term...`, where a term is `url=`, `was=`, `aud=`, `role=`, `role=ROLE:GROUP`, `userinfo=`, `record=` or a required claim.
fn issuer(text: &str) -> v1::Issuer {
    let mut words = text.split(' ');
    let mut issuer = v1::Issuer {
        name: words.next().unwrap().into(),
        subjects: words.next().unwrap().split(',').map(Into::into).collect(),
        url: "https://one".into(),
        audience: "assent".into(),
        subject_claim: "sub".into(),
        roles: vec![v1::RoleMapping { role: "agent".into(), ..Default::default() }],
        ..Default::default()
    };
    for (term, value) in words.map(|word| word.split_once('=').unwrap()) {
        match (term, value.split_once(':')) {
            ("url", _) => issuer.url = value.into(),
            ("was", _) => issuer.previous_urls.push(value.into()),
            ("aud", _) => issuer.audience = value.into(),
            ("userinfo", _) => issuer.userinfo = true,
            ("record", _) => issuer.recorded_claims.push(v1::RecordedClaim { name: value.into(), claim: value.into() }),
            ("role", Some((role, group))) => {
                issuer.roles = vec![v1::RoleMapping { role: role.into(), claim: "groups".into(), value: group.into() }];
            }
            ("role", None) => issuer.roles[0].role = value.into(),
            _ => issuer.required_claims.push(v1::ClaimCondition { claim: term.into(), value: value.into() }),
        }
    }
    issuer
}

fn issuers(text: &str) -> Issuers {
    text.split("; ").filter(|one| !one.is_empty()).map(issuer).map(|one| (one.name.clone(), one)).collect()
}

/// The steps of a plan with `--prune`.
fn steps(before: &Issuers, after: &Issuers) -> Vec<(String, Option<v1::Issuer>)> {
    let removed = before.keys().filter(|name| !after.contains_key(*name)).map(|name| (name.clone(), None));
    after.iter().map(|(name, terms)| (name.clone(), Some(terms.clone()))).chain(removed).collect()
}

#[test]
fn typical_changes_move_the_expected_tokens() {
    for (before, after, expected) in [
        ("m *", "z *", "m>z"),
        ("m x:*,y:*", "a x:*; z y:*", "m>a m>z"),
        ("m x:*,y:*; z *", "m x:*; z *", "m>z"),
        ("a x:*; m y:*", "a *; m y:*", "m>a"),
        ("m x:*; z *", "z *", "m>z"),
        ("m x:*,y:*; z *", "a x:*; b y:*; z *", "m>a m>b"),
        ("m *", "m * aud=new; z *", "m>z"),
        ("m *; z *", "m * role=agent:ops; z *", "m>z"),
        ("m *; z *", "m * role=monitor; z *", "m>z"),
        ("m *; z *", "m * record=email; z *", "m>z"),
        ("m *; z *", "m * userinfo=; z *", "m>z"),
        ("m * groups=a", "a * groups=b; m * groups=a", "m>a"),
        ("m *", "a * aud=other; m *", "m>a"),
        ("m spiffe://d/* url=spiffe://d", "m spiffe://d/* url=spiffe://d; z *", "m>z"),
        ("m *; z spiffe://d/* url=spiffe://d", "z spiffe://d/* url=spiffe://d", "m>z"),
        ("m *", "z * url=https://two was=https://one", "m>z"),
        // Until its own update, `y` gets the tokens that `m` has given up.
        ("m x,y; y *", "m x; y q; z y", "m>y m>z"),
        ("m x:*", "m *", ""),
        ("m *", "m x:*", ""),
        ("m *", "", ""),
        ("m *", "m *; z *", ""),
        ("m x:*; z *", "m x:* record=team; z *", ""),
        ("m *@a.example", "a *@b.example; m *@a.example", ""),
        ("m * tid=1", "a * tid=2; m * tid=1", ""),
        ("m *", "b * url=https://two; c * role=approver; m *; z * aud=other", ""),
        ("m x; z y", "m x url=https://two was=https://one; z y url=https://two was=https://one", ""),
    ] {
        let (old, new) = (issuers(before), issuers(after));
        let moves = Transition::new(&old, steps(&old, &new).into_iter()).moves;
        let moves: Vec<_> = moves.iter().map(|(from, to)| format!("{from}>{to}")).collect();
        assert_eq!(moves.join(" "), expected, "{before} -> {after}");
    }
}

/// Subject, tenant, groups, audiences and the requested role.
type Token<'a> = (&'a str, &'a str, &'a [&'a str], &'a str, &'a str);

fn receiver(issuers: &Issuers, (subject, tenant, groups, audience, role): Token<'_>) -> Option<String> {
    let has = |claim: &str, pattern: &str| match claim {
        "tid" => matches_pattern(pattern, tenant),
        _ => groups.iter().any(|group| matches_pattern(pattern, group)),
    };
    let accepts = |it: &&v1::Issuer| {
        let is_met = |claim: &str| it.required_claims.iter().any(|it| it.claim == claim && has(claim, &it.value));
        audience.split(' ').any(|audience| it.audience == audience)
            && it.subjects.iter().any(|pattern| matches_pattern(pattern, subject))
            && it.required_claims.iter().all(|it| is_met(&it.claim))
            && it.roles.iter().any(|it| it.role == role && (it.claim.is_empty() || has(&it.claim, &it.value)))
    };
    issuers.values().find(accepts).map(|it| it.name.clone())
}

fn all_tokens() -> Vec<Token<'static>> {
    let mut tokens = Vec::new();
    for subject in ["x", "xa", "xb", "xab", "ya", "yb"] {
        for groups in [&[][..], &["g"], &["h"], &["g", "h"]] {
            for (tenant, audience) in
                ["1", "2"].into_iter().flat_map(|it| ["assent", "other", "assent other"].map(|aud| (it, aud)))
            {
                tokens.extend(["agent", "monitor"].map(|role| (subject, tenant, groups, audience, role)));
            }
        }
    }
    tokens
}

#[test]
fn every_move_of_a_real_token_is_reported() {
    let mut seed = 66_u64;
    let mut pick = |items: &[&'static str]| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        items[(seed >> 33) as usize % items.len()]
    };
    let (tokens, mut real, mut reported) = (all_tokens(), 0, 0);
    for _ in 0..400 {
        let (mut before, mut after) = (Issuers::new(), Issuers::new());
        for name in ["a", "b", "c", "d"] {
            let [old, new] = [(); 2].map(|()| {
                let subjects = pick(&["*", "*", "x*", "y*", "*a", "x*b", "xa,yb", "x*,ya"]);
                let terms = ["", "", "", " tid=1", " tid=2", " groups=g", " groups=h", " aud=other", " role=agent:g"];
                issuer(&format!(
                    "{name} {subjects}{}{}{}",
                    pick(&terms),
                    pick(&terms),
                    pick(&["", "", " role=monitor"])
                ))
            });
            let change = pick(&["keep", "keep", "set", "set", "add", "remove"]);
            before.extend((change != "add").then(|| (name.to_owned(), old.clone())));
            after.extend((change != "remove").then(|| (name.to_owned(), if change == "keep" { old } else { new })));
        }
        let moves = Transition::new(&before, steps(&before, &after).into_iter()).moves;
        let (mut now, mut seen) = (before.clone(), BTreeSet::new());
        for (name, terms) in steps(&before, &after) {
            now.remove(&name);
            now.extend(terms.map(|terms| (name, terms)));
            let pairs = tokens.iter().filter_map(|token| receiver(&before, *token).zip(receiver(&now, *token)));
            seen.extend(pairs.filter(|(from, to)| from != to));
        }
        assert!(seen.is_subset(&moves), "{seen:?} and {moves:?}\n{before:#?}\n{after:#?}");
        (real, reported) = (real + seen.len(), reported + moves.len());
    }
    assert!(real > 100 && reported * 10 <= real * 11, "{real} of {reported} reported moves are real");
}

#[test]
fn beyond_the_work_limit_every_pair_counts_as_a_move() {
    let all = |version: u32| -> Issuers {
        let one = |number: u32| {
            let subjects: Vec<_> = (0..32).map(|item| format!("s{number}-{item}:*")).collect();
            let mut terms = issuer(&format!("i{number:02} {} role=agent:g{version}", subjects.join(",")));
            terms.roles = vec![terms.roles[0].clone(); 32];
            (terms.name.clone(), terms)
        };
        (0..32).map(one).collect()
    };
    let (before, after) = (all(1), all(2));
    assert!(Transition::new(&before, steps(&before, &after).into_iter()).moves.len() > 900);
}
