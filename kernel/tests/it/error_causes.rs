//! A call that is denied at a limit or by a policy error is told the cause.

use assent_kernel::event::DETAIL_ROLE;
use assent_kernel::limits::INPUTS_BYTES_MAX;
use assent_kernel::reason::ReasonCode::PolicyError;

use crate::call_lifecycle::{replays, world_at};
use crate::support::calls::{activate_baseline, last_decision};
use crate::support::desk::{call, codes, detail, last_payload, request};

fn listed(count: usize, item: impl Fn(usize) -> String) -> String {
    (0..count).map(item).collect::<Vec<_>>().join(", ")
}

/// Its only rule has a condition that holds, which must not be blamed.
fn source(sections: &str, decision: &str) -> String {
    format!(
        "name: desk\nversion: 1
tools: [{{name: pay, class: any, action: do, schema: {{type: object}}}}]
principals: [{{subject: 'agent-*', capabilities: [{{class: any, actions: [do]}}]}}]
{sections}
rules: [{{id: all, match: {{}}, condition: 'args.n > 0', decision: {decision}}}]"
    )
}

fn rego(decision: &str) -> String {
    format!("rego: {{modules: [{{file: p.rego, source: {:?}}}]}}", format!("package assent\ndecision := {decision}"))
}

fn obliging(names: &str, count: usize) -> String {
    let obligations = listed(count, |at| format!("{{type: x-{names}{at}, required: false}}"));
    format!("allow, obligations: [{obligations}]")
}

#[test]
fn each_cause_is_named() {
    let budgets = |terms: &str| format!("budgets: [{}]", listed(33, |at| format!("{{id: b{at}, {terms}}}")));
    let escalating = format!("escalate, approval: {{roles: [{}]}}", listed(16, |at| format!("r{at}")));
    let baseline =
        |decision: &str| format!("name: b\nversion: 1\nrules: [{{id: b, match: {{}}, decision: {decision}}}]");
    let long_reason = rego(&format!(r#"{{"decision": "allow", "reasons": ["{}"]}}"#, "x".repeat(257)));
    let sum = "contract: [{id: sum, tools: [pay], require: [{sum: x, per: day, op: '!=', value: 0}]}]";
    for (sections, decision, baseline, cause) in [
        (&*budgets("unit: calls, limit: 9, per: day"), "allow", None, "more than 32 budgets"),
        (&budgets("amount: args.n, limit: 9, per: day"), "allow", None, "more than 32 budgets"),
        ("", &obliging("own", 16), Some(baseline(&obliging("base", 1))), "more than 16 obligations"),
        ("", &escalating, Some(baseline("escalate, approval: {role: other}")), "more than 16 approvers"),
        (
            "",
            "escalate, approval: {signed: true}",
            Some(baseline("escalate, approval: {reviewer: model}")),
            "cannot sign",
        ),
        ("", "compute, compute: {set: {/absent/member: 1}}", None, "a `compute` rule"),
        (&long_reason, "allow", None, "Rego failed or returned an invalid result"),
        ("", "allow", Some(format!("name: b\nversion: 1\n{}", rego("7"))), "in the operator's baseline, Rego failed"),
        ("", "allow", Some(baseline("deny, condition: 'args.absent > 0'")), "baseline, the condition of b could not"),
        (sum, "allow", None, "an exponent outside -999 to 999"),
    ] {
        let mut world = world_at(13, &source(sections, decision));
        baseline.iter().for_each(|baseline| activate_baseline(&mut world, baseline));
        // This keeps the next sum in range.
        request(&mut world, call("pay", r#"{"n":1,"x":1e999}"#));
        let said = detail(&mut world, call("pay", r#"{"n":1,"x":10e999}"#));
        assert_eq!(last_decision(&world).codes, [PolicyError], "{cause}");
        assert!(said.contains(cause) && !said.contains(';'), "{cause}: {said}");
        replays(&world);
    }
}

#[test]
fn a_failed_condition_is_named_beside_another_cause() {
    let mut world = world_at(13, &source(&rego("7"), "deny"));
    let said = detail(&mut world, call("pay", "{}"));
    assert!(said.starts_with("the condition of all could not be evaluated for these arguments; Rego failed"), "{said}");
}

#[test]
fn a_rejected_replacement_is_not_blamed_on_the_call() {
    let mut world = world_at(13, &source("", &format!("compute, compute: {{set: {{more: {}}}}}", "x".repeat(100))));
    let large = format!(r#"{{"n":1,"text":"{}"}}"#, "x".repeat(INPUTS_BYTES_MAX - 50));
    assert_eq!(detail(&mut world, call("pay", &large)), "the replacement's arguments exceed 262144 bytes");
    let mut world = world_at(13, &source(&rego(r#"{"decision": "compute", "compute": {"tool": "absent"}}"#), "allow"));
    let said = detail(&mut world, call("pay", r#"{"n":1}"#));
    assert!(said.starts_with("the replacement call is not allowed; the active bundle does not declare"), "{said}");
}

#[test]
fn version_12_records_no_cause() {
    let mut world = world_at(12, &source(&rego("7"), "allow"));
    assert_eq!(codes(&mut world, call("pay", r#"{"n":1}"#)), [PolicyError]);
    assert_eq!(last_payload(&world, DETAIL_ROLE), None);
}

#[test]
fn a_key_that_is_too_long_is_not_reported_as_missing() {
    let mut world =
        world_at(13, &source("budgets: [{id: cap, key: args.k, unit: calls, limit: 9, per: day}]", "allow"));
    for key in [format!("{:?}", "k".repeat(257)), "[1]".to_owned()] {
        assert_eq!(
            detail(&mut world, call("pay", &format!(r#"{{"n":1,"k":{key}}}"#))),
            "the budget `cap` needs its key `args.k`, which must be an integer or a string of 1 to 256 bytes"
        );
    }
    let said = detail(&mut world, call("pay", r#"{"n":1}"#));
    assert_eq!(said, "the budget `cap` needs its key `args.k`, which is missing or cannot be evaluated");
}
