//! Assertions and figures cover memory, application events, end users and refused requests.

use assent_evidence::report::{Cause, Status};
use assent_ledger::json::Value;

use crate::chain::{Chain, SINCE, fields};

fn chain() -> Chain {
    let mut chain = Chain::at(SINCE);
    chain.is_v2 = true;
    chain
}

fn access(chain: &mut Chain, op: &str, (verdict, effective): (&str, &str), value: Option<&str>) -> u64 {
    let names = [("namespace", "payroll"), ("subject", "bot"), ("environment", "prod")];
    let body = fields(&[&names[..], &[("op", op), ("verdict", verdict), ("effective", effective)]].concat());
    chain.add("dare.memory.access", body.with("attested", Value::Bool(!chain.is_asserted)), value)
}

fn event(chain: &mut Chain, body: &[(&str, &str)], data: Option<&str>) -> u64 {
    chain.add("assent.application.event", fields(body), data)
}

#[track_caller]
fn violations(chain: &Chain, expected: &[(&str, &[u64])]) {
    for (assertion, entries) in expected {
        let result = chain.check(assertion);
        let status = if entries.is_empty() { Status::Holds } else { Status::Violated };
        assert_eq!((result.status(), &result.violations.first[..]), (status, *entries), "{assertion}");
    }
}

#[track_caller]
fn undecided(chain: &Chain, assertion: &str, cause: Cause, seq: u64) {
    let result = chain.check(assertion);
    let doubts: Vec<_> = result.undecided.iter().map(|(cause, entries)| (*cause, entries.first.clone())).collect();
    assert_eq!((result.status(), doubts), (Status::Undecidable, vec![(cause, vec![seq])]), "{assertion}");
}

fn cells(counts: &[u64]) -> String {
    let figure = |count: &u64| if *count == 0 { "<span class=\"zero\">0</span>".to_owned() } else { count.to_string() };
    counts.iter().map(|count| format!("<td class=\"n\">{}</td>", figure(count))).collect()
}

#[test]
fn memory_accesses_are_examined_and_counted_by_verdict() {
    let mut chain = chain();
    chain.seconds = SINCE - 1;
    access(&mut chain, "forget", ("deny", "allow"), None);
    chain.seconds = SINCE;
    let observed = access(&mut chain, "write", ("deny", "allow"), Some(r#"{"salary": 9}"#));
    let denied = access(&mut chain, "write", ("deny", "deny"), Some(r#"{"salary": 99}"#));
    let query = access(&mut chain, "query", ("allow", "allow"), None);
    violations(
        chain.close(),
        &[
            ("never ran despite verdict deny", &[observed]),
            ("never allowed by agent bot", &[observed, query]),
            ("never ran tool * despite verdict deny", &[]),
            ("never requested memory write in namespace pay*", &[observed, denied]),
            ("never ran memory read", &[query]),
            ("never ran memory forget", &[]),
            ("never ran memory access except by agent bot", &[]),
            ("never ran memory write where salary > 10", &[]),
            ("never requested memory write where salary > 10", &[denied]),
        ],
    );
    assert_eq!(chain.check("never ran memory write in namespace Payroll").status(), Status::Undecidable);
    let page = chain.report(&[]).html;
    assert!(page.contains(&format!("<code>write</code></td>{}", cells(&[0, 1, 1]))), "{page}");
    assert!(page.contains("Memory accesses allowed only because the policy was not enforced</a> <b>1</b>"));

    chain.payloads.remove(&observed);
    undecided(&chain, "never ran memory write where salary > 10", Cause::Unavailable, observed);
    chain.is_v2 = false;
    let page = chain.report(&["never ran despite verdict deny"]).html;
    assert!(page.contains("No call ran despite") && !page.contains("Memory access"), "format 1 is frozen");
}

#[test]
fn an_asserted_agent_does_not_excuse_a_memory_access() {
    let mut chain = chain();
    chain.is_asserted = true;
    let read = access(&mut chain, "read", ("allow", "allow"), None);
    undecided(chain.close(), "never ran memory read except by agent bot", Cause::AssertedAgent, read);
}

#[test]
fn a_condition_cannot_judge_an_external_value() {
    let mut chain = chain();
    let body = fields(&[("op", "write"), ("effective", "allow")]).with("external", Value::Bool(true));
    let write = chain.add("dare.memory.access", body, Some(r#"{"salary": 1}"#));
    undecided(chain.close(), "never ran memory write where salary > 10", Cause::Incomparable, write);
    violations(&chain, &[("never ran memory write", &[write])]);
}

#[test]
fn an_admins_quarantine_is_not_a_memory_access() {
    let mut chain = chain();
    for op in ["quarantine", "restore"] {
        chain.add("dare.memory.access", fields(&[("op", op), ("verdict", "allow"), ("effective", "allow")]), None);
    }
    violations(chain.close(), &[("never allowed except by agent bot", &[]), ("never ran memory access", &[])]);
}

#[test]
fn a_similar_end_user_is_undecidable_and_stays_off_the_page() {
    let mut chain = chain();
    chain.user = Some("C-1001");
    let similar = chain.pay(r#"{"amount": 900}"#);
    chain.close();
    undecided(&chain, "never allowed for end user c1001", Cause::Incomparable, similar);
    let page = chain.report(&["never allowed for end user c1001"]).html;
    assert!(page.contains("only by case or punctuation") && !page.contains("C-1001"), "{page}");
    assert!(chain.check("never allowed for end user c-1002").to_text(1).contains("If the name is mistyped"));
}

#[test]
fn a_similar_end_user_is_another_person_if_the_exact_one_occurs() {
    let mut chain = chain();
    for (user, arguments) in [("Kim", r#"{"amount": 900}"#), ("kim", r#"{"amount": 5}"#)] {
        chain.user = Some(user);
        chain.pay(arguments);
    }
    violations(chain.close(), &[("never allowed for end user kim where amount > 10", &[])]);
}

#[test]
fn application_events_are_examined_and_counted_by_outcome() {
    let mut chain = chain();
    let by_ci = event(&mut chain, &[("type", "deploy"), ("actor", "ci"), ("outcome", "success")], Some(r#"{"n": 1}"#));
    chain.user = Some("ann");
    let by_hand = event(&mut chain, &[("type", "deploy"), ("actor", "Zoe\u{308}"), ("target", "db")], None);
    chain.user = None;
    let anonymous = event(&mut chain, &[("type", "<script>"), ("outcome", "denied")], Some(r#"{"n": 2}"#));
    violations(
        chain.close(),
        &[
            ("never recorded event deploy except by actor ci", &[by_hand]),
            ("never recorded event * except by actor *", &[anonymous]),
            ("never recorded event * by actor Zo\u{eb} on target db for end user ann", &[by_hand]),
            ("never recorded event * except for end user ann", &[by_ci, anonymous]),
            ("never recorded event deploy with outcome success", &[by_ci]),
            ("never recorded event deploy with outcome failure", &[]),
            ("never recorded event deploy where n > 1", &[]),
            ("never recorded event * where n > 1", &[anonymous]),
            ("never requested", &[]),
        ],
    );
    let page = chain.report(&["never recorded event <script>"]).html;
    assert!(page.contains(&format!("<code>deploy</code></td>{}", cells(&[1, 0, 0, 0, 1]))), "{page}");
    assert!(!page.contains("<script"));
    chain.payloads.remove(&by_ci);
    undecided(&chain, "never recorded event deploy where n > 1", Cause::Unavailable, by_ci);
}

#[test]
fn an_end_user_that_cannot_be_read_leaves_it_undecidable() {
    let mut chain = chain();
    let [ann, ben, unnamed] = [(Some("ann"), 900), (Some("ben"), 5), (None, 7)].map(|(user, amount)| {
        chain.user = user;
        let decision = chain.pay(&format!(r#"{{"amount": {amount}}}"#));
        chain.user = None;
        chain.redeem(decision, "allow");
        decision
    });
    violations(
        chain.close(),
        &[
            ("never ran for end user ann", &[ann]),
            ("never ran for end user * except for end user ann", &[ben]),
            ("never ran except for end user ann", &[ben, unnamed]),
            ("never ran for end user ben where amount > 10", &[]),
        ],
    );
    assert_eq!(chain.check("never ran for end user ben where amount > 10").examined, 1);
    assert!(chain.check("never ran for end user cyd").is_vacuous());

    chain.payloads.remove(&ann);
    violations(&chain, &[("never ran for end user ben where amount > 10", &[])]);
    undecided(&chain, "never ran for end user ann where amount > 10", Cause::Unavailable, ann);
    chain.users.remove(&ann);
    undecided(&chain, "never ran for end user cyd", Cause::Unavailable, ann);
    undecided(&chain, "never ran except for end user ann where amount > 10", Cause::Unavailable, ann);
}

#[test]
fn refused_requests_are_summed_by_credential_and_method() {
    let mut chain = chain();
    let body =
        [("credential", "bot"), ("role", "agent"), ("method", "IssueCredential"), ("reason", "permission_denied")];
    for count in [Value::Int(3), Value::Int(4)] {
        chain.add("assent.request.refused", fields(&body).with("count", count), None);
    }
    let page = chain.close().report(&[]).html;
    assert!(page.contains(&format!("<code>permission_denied</code></td>{}", cells(&[7]))), "{page}");
    assert!(page.contains("or a valid credential</a> <b>7</b>"));
}
