//! Invariant: an assertion holds only if no call of the period can have contradicted it.

use assent_evidence::report::{AssertionResult, Cause, Status};
use assent_ledger::json::Value;

use crate::chain::{Chain, SINCE, fields};

const LARGE: &str = r#"{"amount": 20000}"#;
const SMALL: &str = r#"{"amount": 5}"#;
const FOUR_EYES: &str = "never ran tool pay with fewer than 2 approvers where amount > 10000";

fn doubts(result: &AssertionResult) -> Vec<(Cause, Vec<u64>)> {
    result.undecided.iter().map(|(cause, entries)| (*cause, entries.first.clone())).collect()
}

#[test]
fn an_allowed_call_without_a_redemption_may_have_run() {
    let mut chain = Chain::at(SINCE);
    let allowed = chain.pay(LARGE);
    chain.redeem(allowed, "deny");
    chain.decide(("bot", "pay"), "deny", &[], LARGE);
    assert_eq!(doubts(&chain.close().check(FOUR_EYES)), [(Cause::NotRedeemed, vec![allowed])]);
    assert_eq!(chain.check("never allowed where amount > 10000").violations.first, [allowed]);
    assert_eq!(chain.check("never requested where amount > 10000").violations.first, [allowed, 2]);
}

#[test]
fn a_call_decided_before_the_period_counts_if_it_ran_in_it() {
    let mut chain = Chain::at(SINCE - 5);
    let [earlier, unused, late] = [(); 3].map(|()| chain.pay(LARGE));
    chain.redeem(earlier, "allow");
    chain.add("assent.run.opened", fields(&[]), None);
    chain.seconds = SINCE;
    chain.redeem(late, "allow");
    let result = chain.close().check(FOUR_EYES);
    assert_eq!(
        (result.violations.first.clone(), doubts(&result)),
        (vec![late], vec![(Cause::NotRedeemed, vec![unused])])
    );
    assert_eq!((result.examined, result.satisfying), (2, 2));
    assert_eq!(chain.check("never allowed tool pay").status(), Status::Holds);

    // A preparer who starts the chain after the decision cannot hide the call.
    chain.start = late + 1;
    assert_eq!(doubts(&chain.check(FOUR_EYES)), [(Cause::EarlierEntries, vec![late])]);
}

#[test]
fn an_approval_from_before_the_period_counts_if_its_votes_are_included() {
    let mut chain = Chain::at(SINCE - 86_400);
    chain.hold(LARGE);
    chain.vote("ada", "pending", 1);
    chain.vote("ben", "used", 2);
    let first = chain.approved(LARGE);
    chain.seconds += 400;
    chain.add(
        "assent.token.expired",
        Value::map([("tokens", Value::list([fields(&[("decision", &first.to_string())])]))]),
        None,
    );
    chain.seconds = SINCE;
    let repeated = chain.approved(LARGE);
    chain.redeem(repeated, "allow");
    assert_eq!(chain.close().check(FOUR_EYES).status(), Status::Holds);
    assert_eq!(chain.check("never ran with fewer than 3 approvers").violations.first, [repeated]);
    chain.start = first;
    assert_eq!(doubts(&chain.check(FOUR_EYES)), [(Cause::EarlierEntries, vec![repeated])]);
}

#[test]
fn approvers_are_counted_as_the_kernel_counted_them_and_the_call_once() {
    let mut chain = Chain::at(SINCE);
    chain.hold(LARGE);
    chain.vote("revoked", "pending", 1);
    chain.vote("ben", "used", 1);
    let [first, repeated] = [(); 2].map(|()| chain.approved(LARGE));
    chain.redeem(repeated, "allow");
    let result = chain.close().check(FOUR_EYES);
    assert_eq!((result.violations.first.clone(), doubts(&result)), (vec![repeated], vec![]));
    assert_eq!((result.examined, result.satisfying, chain.report(&[]).calls), (1, 1, 1));
    assert_eq!(chain.check("never allowed tool pay").violations.first, [first]);
}

#[test]
fn arguments_that_cannot_be_read_or_compared_leave_it_undecidable() {
    let mut chain = Chain::at(SINCE);
    let odd =
        [r#"{"amount": "20000"}"#, r#"{"amount": 1, "amount": 20000}"#, "amount=20000"].map(|input| chain.pay(input));
    let erased = chain.pay(SMALL);
    chain.payloads.remove(&erased);
    chain.pay(SMALL);
    let result = chain.close().check("never allowed where amount > 10000");
    assert_eq!(doubts(&result), [(Cause::Unavailable, vec![erased]), (Cause::Incomparable, odd.to_vec())]);
    assert_eq!(result.status(), Status::Undecidable);
}

#[test]
fn a_mistyped_name_does_not_hold_silently() {
    let mut chain = Chain::at(SINCE);
    chain.pay(SMALL);
    chain.pay("{}");
    let mistyped = chain.close().check("never allowed where ammount > 1 or amount > 10");
    assert_eq!((mistyped.status(), mistyped.unseen_arguments), (Status::Undecidable, vec!["ammount".to_owned()]));
    assert_eq!(chain.check("never allowed where has force and force = true").status(), Status::Holds);
    let partly = chain.check("never allowed where amount > 10");
    assert_eq!((partly.status(), partly.examined, partly.lacking, partly.is_vacuous()), (Status::Holds, 2, 1, false));
    let tool = chain.check("never allowed tool pya by agent bot");
    assert!(tool.is_vacuous() && tool.unseen_names == [("tool", "pya".to_owned())], "{tool:?}");
}

#[test]
fn an_open_period_can_violate_an_assertion_but_not_prove_it() {
    let mut chain = Chain::at(SINCE);
    chain.pay(SMALL);
    assert_eq!(chain.check("never allowed except by agent b*").status(), Status::Undecidable);
    assert_eq!(chain.check("never allowed except by agent other in environment prod").status(), Status::Violated);
    assert!(chain.report(&[]).html.contains("The end of the period is not sealed"));
    assert_eq!(chain.close().check("never allowed except by agent b*").status(), Status::Holds);
}

#[test]
fn calls_beyond_the_memory_limit_are_still_counted() {
    let mut chain = Chain::at(SINCE);
    for _ in 0..10_050 {
        chain.pay(LARGE);
    }
    let result = chain.close().check("never ran tool pay");
    let [(Cause::NotRedeemed, entries)] = &result.undecided[..] else { panic!("{result:?}") };
    assert_eq!((result.examined, entries.count, entries.first.len()), (10_050, 10_050, 1_000));
}

#[test]
fn an_unredeemed_call_before_the_period_matters_while_its_token_is_valid() {
    for (expires, status) in [(SINCE - 1, Status::Holds), (SINCE + 59, Status::Undecidable)] {
        let mut chain = Chain::at(SINCE - 61);
        chain.decide(("bot", "pay"), "allow", &[("token_expires", &format!("{expires}000000"))], LARGE);
        chain.start = chain.add("assent.run.opened", fields(&[]), None);
        assert_eq!(chain.close().check(FOUR_EYES).status(), Status::Undecidable, "the preparer omitted the decision");
        chain.start = 0;
        assert_eq!(chain.check(FOUR_EYES).status(), status);
    }
}

#[test]
fn escaped_tools_match_and_similar_names_are_undecidable() {
    let (mut chain, long) = (Chain::at(SINCE), "x".repeat(93));
    for tool in ["Scan#20file", "gr#C3#B6#C3#9Fe", "wipe", "shellcheck", &format!("{long}#00abc")] {
        chain.decide(("bot-b", tool), "allow", &[], "{}");
    }
    chain.close();
    for (status, clauses) in [
        (Status::Violated, &[r#"tool "Scan file""#, r#"tool "Scan f*""#, "tool größe", "TOOL Scan#20file"][..]),
        (
            Status::Undecidable,
            &["tool wipe.", "tool WIPE", "tool scan_*", r#"by agent "bot–b""#, "in environment Prod"],
        ),
        (Status::Undecidable, &[&format!("tool {long}{long}")]),
        (Status::Holds, &["tool shell.*", "tool wiper"]),
    ] {
        for clause in clauses {
            assert_eq!(chain.check(&format!("NEVER Allowed {clause}")).status(), status, "{clause}");
        }
    }
    assert!(chain.report(&["never ran tool wiper"]).html.contains("hold with no matching call</a> <b>1</b>"));
    let optional = chain.check("never allowed where has amout").to_text(1);
    assert!(optional.contains("HOLDS") && optional.contains("No examined call has the argument `amout`"), "{optional}");
}

#[test]
fn an_asserted_agent_does_not_excuse_a_call() {
    let mut chain = Chain::at(SINCE);
    chain.pay(SMALL);
    chain.is_asserted = true;
    let asserted = chain.pay(SMALL);
    chain.redeem(asserted, "allow");
    chain.close();
    for assertion in ["never ran tool pay except by agent bot", "never allowed by agent other"] {
        let result = chain.check(assertion);
        assert_eq!((doubts(&result), result.asserted), (vec![(Cause::AssertedAgent, vec![asserted])], 1));
    }
    let result = chain.check("never ran except by agent bot where amount > 10");
    assert_eq!((result.status(), result.asserted), (Status::Holds, 1));
    assert_eq!(chain.check("never ran by agent bot").violations.first, [asserted]);
}
