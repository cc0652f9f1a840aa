//! Kernel version 13: stored calls, leases and schemas cannot multiply the cost of one command.

use assent_kernel::bundle::rego::limits::BUDGET_DEFAULT;
use assent_kernel::command::{Completion, GrantTerms};
use assent_kernel::event::INPUT_ROLE;
use assent_kernel::limits::RESUME_TRIALS_MAX;
use assent_kernel::reason::ReasonCode::{self, *};
use assent_kernel::state::keys::ApprovalDetailsRecord;
use assent_kernel::taint::TaintSource;
use assent_kernel::verdict::Verdict::{Allow, Deny, Escalate};

use crate::call_lifecycle::{attempt, me, pay, replays, upgrade, world_at};
use crate::grants::{self, GRANTS, behalf, code, delegate, other, request, terms};
use crate::support::calls::{activate_source, decide, decide_for};
use crate::support::erasure::{erase, payloads, replays_without_erased};
use crate::support::runs::label;
use crate::support::{World, call, evaluate, tenant};

const HEAD: &str = "
name: desk
version: 1
tools: [{name: pay, class: any, action: do, schema: {type: object}}]
principals: [{subject: 'agent-*', capabilities: [{class: any, actions: [do]}]}]
limits: {strikes: 1000}
";

fn with_rego(rule: &str) -> String {
    format!("{HEAD}rego:\n  modules:\n  - file: p.rego\n    source: |\n      package assent\n      {rule}\n")
}

/// Suspends identical calls. All are decided first, because a later one would resume an earlier one.
fn suspend(world: &mut World, calls: usize) {
    let requests: Vec<_> = (0..calls).map(|_| world.command(me(), evaluate(pay(10)))).collect();
    world.apply(requests.clone());
    assert!(requests.iter().all(|request| attempt(world, request, Completion::Suspended)));
}

#[test]
fn a_repeated_call_checks_few_suspended_ones_and_pays_for_each() {
    let units = |suspended, rule, verdict| {
        let mut world = world_at(13, &with_rego("decision := true"));
        suspend(&mut world, suspended);
        activate_source(&mut world, &with_rego(rule));
        let decision = decide(&mut world, pay(10));
        assert_eq!((decision.verdict, decision.effects.resumes.is_some()), (verdict, verdict == Allow));
        replays(&world);
        decision.effects.rego_units
    };
    let denied = |suspended| units(suspended, "decision := input.args.amount < 5", Deny);
    assert!(denied(1) < denied(2) && denied(2) < denied(RESUME_TRIALS_MAX));
    assert_eq!(denied(RESUME_TRIALS_MAX), denied(3 * RESUME_TRIALS_MAX));
    assert!(units(1, "decision := input.args.amount < 50", Allow) > 0);
}

#[test]
fn a_waiting_call_keeps_its_digest_until_an_erasure_and_replays_without_it() {
    let waits = "rules: [{id: r, match: {}, decision: escalate}]\n";
    let mut world = world_at(13, &(with_rego("decision := count(input.taint) == 0") + waits));
    let first = decide(&mut world, pay(10));
    assert_eq!(first.verdict, Escalate);
    let approval = first.effects.approval.unwrap();
    let digest = |world: &World| ApprovalDetailsRecord::of(&world.state, &tenant("acme"), &approval).call;
    assert!(digest(&world).is_some());
    let input = payloads(&world, INPUT_ROLE).remove(0);

    // It tries to join the approval first, which its entry does not show.
    let [same, another] = [10, 11].map(|amount| {
        let mut call = pay(amount);
        (call.run_id, call.context.taint) = (Some("run-2".into()), vec![label(TaintSource::Web, "example.com")]);
        decide(&mut world, call)
    });
    assert_eq!((same.verdict, same.effects.approval), (Deny, None));
    assert!(same.effects.rego_units > another.effects.rego_units);
    erase(&mut world, input);
    assert_eq!(digest(&world), None);
    replays_without_erased(&world);
}

#[test]
fn a_decision_that_does_not_fit_an_entry_pays_for_its_cross_check() {
    let text = "\\x01".repeat(1_000);
    let obligations: Vec<_> =
        (0..16).map(|n| format!("{{type: x-{n}, required: false, params: {{a: \"{text}\"}}}}")).collect();
    let rules =
        format!("rules: [{{id: r, match: {{}}, decision: allow, obligations: [{}]}}]\n", obligations.join(", "));
    let source = with_rego("decision if count([x | some x in input.args.xs; not x == 0]) > 0") + &rules;
    let inputs = format!(r#"{{"xs":{:?}}}"#, [1; 600]);
    let [before, after] = [12, 13].map(|version| decide(&mut world_at(version, &source), call("pay", &inputs)));
    assert_eq!((before.codes, before.effects.rego_units), (vec![PolicyError], BUDGET_DEFAULT));
    assert!(after.codes == [PolicyError] && after.effects.rego_units > BUDGET_DEFAULT, "{after:?}");
}

fn leases_at(version: u32) -> World {
    let mut world = grants::world(1);
    upgrade(&mut world, version);
    world
}

#[test]
fn a_pattern_that_is_compiled_per_call_folds_no_large_class() {
    let large = [r"(?i)\p{Any}", r"(?i:\p{Any})", "(?i)[a[:^alpha:]]", r"(?x)( ?i)[a-\x{10ffff}]"];
    let small = [r"\p{Any}", "(?i)[a-z]+", "(?i)[^0-9]"];
    let computed = with_rego(r#"decision := regex.match(input.args.pattern, "a")"#);
    for version in [12, 13] {
        for pattern in large.iter().chain(&small) {
            let is_accepted = version == 12 || small.contains(pattern);
            let constraints = format!(r#"{{"arguments":[{{"argument":"url","op":"matches","value":{pattern:?}}}]}}"#);
            let terms = GrantTerms { constraints: constraints.into(), ..terms("http", &["get"]) };
            let lease = grants::ask(&mut leases_at(version), me(), request(terms));
            assert_eq!(lease.err(), (!is_accepted).then_some(ArgumentsInvalid), "{pattern} in {version}");
            let decision =
                decide(&mut world_at(version, &computed), call("pay", &format!(r#"{{"pattern":{pattern:?}}}"#)));
            assert_eq!(decision.codes.contains(&PolicyBudget), !is_accepted, "{pattern} in {version}");
        }
    }
}

#[test]
fn the_delegators_capability_is_checked_once_for_all_leases() {
    for version in [12, 13] {
        let mut world = leases_at(version);
        let constraint = "{arguments: [{argument: path, op: matches, value: 'b'}]}";
        activate_source(&mut world, &GRANTS.replace("{paths: [/srv/data/**]}", constraint));
        for _ in 0..32 {
            grants::ask(&mut world, me(), delegate(None, "agent-2", terms("file", &["read"]))).unwrap();
        }
        let read = |path: &str| behalf(call("file.read", &format!(r#"{{"path":"{path}"}}"#)), &["agent-1"]);
        let denied = decide_for(&mut world, other("agent-2"), read(&"a".repeat(60_000)));
        assert_eq!((denied.verdict, denied.codes.contains(&PolicyBudget)), (Deny, version == 12), "{denied:?}");
        assert!(code(&mut world, other("agent-2"), read("b")).is_allow());
    }
}

/// The first reason for a call whose argument `a` has this schema and value.
fn validated(version: u32, schema: &str, value: &str) -> ReasonCode {
    let source = HEAD.replace("{type: object}", &format!("{{type: object, properties: {{a: {schema}}}}}"));
    let mut world = world_at(version, &(source + "rules: [{id: r, match: {}, decision: allow}]\n"));
    decide(&mut world, call("pay", &format!(r#"{{"a":{value}}}"#))).codes[0]
}

fn list(count: usize, item: impl Fn(usize) -> String) -> String {
    (0..count).map(item).collect::<Vec<_>>().join(",")
}

#[test]
fn a_schema_cannot_multiply_the_size_of_a_call() {
    let zeros = list(20_000, |_| "0".into());
    let cases = [
        (
            format!("{{allOf: [{}]}}", list(100, |_| "{}".into())),
            format!("{{{}}}", list(20_000, |n| format!(r#""{n}":0"#))),
        ),
        (
            "{additionalProperties: {contains: {type: string}}}".into(),
            format!(r#"{{"{}":[{zeros},""]}}"#, "n".repeat(2_000)),
        ),
        (
            format!("{{items: {{dependentRequired: {{{}}}}}}}", list(100, |n| format!("k{n}: [b]"))),
            format!("[{}]", list(20_000, |_| "{}".into())),
        ),
        (
            format!("{{patternProperties: {{{}}}}}", list(50, |n| format!("'b|{n}': {{items: {{type: integer}}}}"))),
            format!(r#"{{"b":[{zeros}]}}"#),
        ),
    ];
    for (schema, value) in cases {
        let reasons = [12, 13].map(|version| validated(version, &schema, &value));
        assert_eq!(reasons, [AllowedRulesPassed, PolicyBudget], "{schema}");
    }
    let rows = format!("[{}]", list(15_000, |_| r#"{"b":1,"c":null}"#.into()));
    let row =
        "{items: {required: [b, c], properties: {b: {type: integer}, c: {anyOf: [{type: string}, {type: 'null'}]}}}}";
    assert_eq!(validated(13, row, &rows), AllowedRulesPassed, "the largest call fits an ordinary schema");
}

#[test]
fn a_value_that_cannot_be_checked_does_not_escape_its_schema() {
    let long = format!(r#""secret{}""#, " ".repeat(70_000));
    for (schema, value, reason) in [
        ("{not: {pattern: '^secret'}}", long.clone(), PolicyBudget),
        ("{oneOf: [{pattern: '^secret'}, {type: string}]}", long.clone(), PolicyBudget),
        ("{anyOf: [{pattern: '^https:'}, {type: string}]}", long.clone(), AllowedRulesPassed),
        ("{contains: {pattern: '^secret'}, maxContains: 1}", format!(r#"["secret",{long}]"#), PolicyBudget),
        ("{if: {multipleOf: 5}, then: {maximum: 100}}", "1e40".into(), PolicyBudget),
        ("{not: {uniqueItems: true}}", format!("[{}]", list(1_025, |n| n.to_string())), PolicyBudget),
        (
            "{patternProperties: {'^secret': false}, additionalProperties: true}",
            format!("{{{long}:1}}"),
            ArgumentsInvalid,
        ),
    ] {
        assert_eq!(
            [12, 13].map(|version| validated(version, schema, &value)),
            [AllowedRulesPassed, reason],
            "{schema}"
        );
    }
}

#[test]
fn a_tag_selects_the_alternative_of_a_union() {
    let node = |op| {
        format!("{{type: object, properties: {{op: {{const: op{op}}}, args: {{items: {{$ref: '#/properties/a'}}}}}}}}")
    };
    for keyword in ["oneOf", "anyOf"] {
        let schema = format!("{{{keyword}: [{}, {{type: string}}]}}", list(3, node));
        let tree = |leaf: &str| (0..12).fold(leaf.to_owned(), |inner, _| format!(r#"{{"op":"op2","args":[{inner}]}}"#));
        let reasons = [12, 13].map(|version| validated(version, &schema, &tree(r#""a""#)));
        assert_eq!(reasons, [PolicyBudget, AllowedRulesPassed]);
        for leaf in ["1", r#"{"op":"op3"}"#] {
            assert_eq!(validated(13, &schema, &tree(leaf)), ArgumentsInvalid, "{leaf}");
        }
    }
    let content = "{oneOf: [{properties: {type: {const: url}, data: {pattern: '^https:'}}}, {properties: {type: {const: text}}}]}";
    let text = format!(r#"{{"type":"text","data":"{}"}}"#, "a".repeat(70_000));
    assert_eq!(validated(13, content, &text), AllowedRulesPassed);
}

#[test]
fn an_enum_at_the_root_of_a_schema_is_enforced() {
    let source = HEAD.replace("type: object", "type: object, enum: [{amount: 1}]")
        + "rules: [{id: r, match: {}, decision: allow}]\n";
    let verdicts = |version| [1, 2].map(|amount| decide(&mut world_at(version, &source), pay(amount)).verdict);
    assert_eq!([12, 13].map(verdicts), [[Allow, Allow], [Allow, Deny]]);
}
