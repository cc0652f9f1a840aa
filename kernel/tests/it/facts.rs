//! Facts: what a run remembers from results, and how rules read it. `facts_traps` has the ways around them.

use assent_kernel::bundle::{Assumptions, Call, LintKind, NoFacts, check, compile};
use assent_kernel::command::{CommandBody, Completion, Evaluate, OfferedSource, RunRequest};
use assent_kernel::event::FACTS_ROLE;
use assent_kernel::reason::ReasonCode::*;
use assent_kernel::refusal::Refusal;
use assent_kernel::value::parse_object;
use assent_kernel::verdict::Verdict::{Allow, Deny, Escalate};

use crate::call_lifecycle::{for_user, me, replays, world_at};
use crate::support::calls::{activate_source, in_run, run_record};
use crate::support::desk::*;
use crate::support::erasure::{in_leaves, in_state};
use crate::support::{SECOND, World, admin, agent, tenant};

pub const DESK: &str = include_str!("support/desk.yaml");
pub const PENDING: &str = r#"{"id":"A1","status":"pending","owner":"carla-k"}"#;

pub fn desk() -> World {
    world_at(13, DESK)
}

pub fn look_up(world: &mut World, result: &str) {
    perform(world, call("get_order", "{}"), result);
}

pub fn cancel() -> Evaluate {
    call("cancel", r#"{"id":"A1"}"#)
}

pub fn refund(amount: u32) -> Evaluate {
    call("refund", &format!(r#"{{"id":"A1","amount":{amount}}}"#))
}

pub fn pay(to: &str) -> Evaluate {
    call("pay", &format!(r#"{{"to":"{to}"}}"#))
}

#[test]
fn a_rule_reads_what_a_look_up_returned() {
    let mut world = desk();
    assert_eq!(codes(&mut world, cancel()), [FactMissing, NoMatchingRule]);
    let from = world.leaves.len();
    look_up(&mut world, PENDING);
    let outcome = world.leaves.len() - 1;
    world.through_snapshot();
    assert_eq!(verdict(&mut world, cancel()), Allow);
    let relied = format!(r#"{{"keeps_arguments":true,"relied_on":[{{"entry":{outcome},"fact":"order","key":"A1"}}]}}"#);
    assert_eq!(String::from_utf8(last_payload(&world, FACTS_ROLE).unwrap()).unwrap(), relied);
    look_up(&mut world, &PENDING.replace("pending", "shipped"));
    assert_eq!(codes(&mut world, cancel()), [NoMatchingRule], "the latest result counts");
    assert!(!in_leaves(&world, from, "carla-k") && !in_leaves(&world, from, "shipped"));
    replays(&world);
}

#[test]
fn facts_stay_in_their_run_tenant_environment_and_end_user() {
    let mut world = desk();
    let (source, bundle_hash) = (DESK.as_bytes().to_vec(), assent_kernel::bundle::bundle_hash(DESK.as_bytes()));
    world.must(admin("zeta"), CommandBody::OfferBundle(OfferedSource { tenant: tenant("zeta"), source }));
    for (of, environment) in [("zeta", "prod"), ("acme", "test")] {
        world.must(
            admin(of),
            CommandBody::ActivateBundle { tenant: tenant(of), environment: environment.into(), bundle_hash },
        );
    }
    perform(&mut world, for_user("ann", call("get_order", "{}")), PENDING);
    assert_eq!(verdict(&mut world, for_user("ann", cancel())), Allow);
    let elsewhere = [
        for_user("bob", cancel()),
        cancel(),
        for_user("ann", in_run("cancel", r#"{"id":"A1"}"#, "run-2")),
        for_user("ann", Evaluate { environment: "test".into(), ..cancel() }),
    ];
    for call in elsewhere {
        assert_eq!(codes(&mut world, call)[0], FactMissing);
    }
    let other = request_as(&mut world, agent("zeta", Some("agent-1")), for_user("ann", cancel()));
    assert_eq!(other.decision.codes[0], FactMissing);
    perform(&mut world, for_user("ann", refund(5)), "{}");
    assert_eq!(verdict(&mut world, for_user("bob", refund(5))), Deny, "another end user does not reset `once`");
}

#[test]
fn a_missing_fact_names_its_look_up_and_is_no_strike() {
    let mut world = desk();
    let told = detail(&mut world, cancel());
    assert_eq!(
        told,
        "missing fact: no look-up in this run has returned the `order` that the call needs; if you have not yet, or a call may have changed it since, call `get_order` first"
    );
    assert!(detail(&mut world, call("close_account", r#"{"id":"c1"}"#)).contains("call `sign_in` first"));
    assert_eq!(codes(&mut world, refund(500)), [FactMissing]);
    assert_eq!(run_record(&world, "run-1").counters.strikes, 0);
    look_up(&mut world, PENDING);
    // `refunded` lacks the order too, but that is not why no rule allows the call.
    assert_eq!(codes(&mut world, refund(500)), [NoMatchingRule]);
    assert_eq!(run_record(&world, "run-1").counters.strikes, 1);
}

#[test]
fn a_result_whose_value_cannot_be_read_outdates_its_row() {
    for (id, expected) in [("A1", Deny), ("B2", Allow)] {
        let mut world = desk();
        look_up(&mut world, PENDING);
        look_up(&mut world, &format!(r#"{{"id":"{id}","status":"deleted"}}"#));
        assert_eq!(verdict(&mut world, cancel()), expected);
    }
}

#[test]
fn a_denial_keeps_its_reason_and_never_advises_a_write() {
    for (source, is_named) in [("category: read, ", true), ("category: irreversible_write, ", false), ("", false)] {
        let policy = format!(
            "form: short\ntools: [{{name: other, {source}remember: [{{fact: done, key: args.id}}]}}, refund]\n\
             rules: [{{condition: '!(args.id in facts.done)', decision: deny, reason: only when done}}]"
        );
        let told = detail(&mut world_at(13, &policy), refund(5));
        assert!(told.contains("only when done") && told.contains("`other`") == is_named, "{told}");
    }
}

#[test]
fn a_call_that_a_rule_forbids_is_a_strike_whatever_other_rules_lacked() {
    let mut world = world_at(
        13,
        &DESK.replace(
            "{id: other, tool: pay, decision: escalate}",
            "{tool: pay, condition: args.to == \"XX66\", decision: deny}",
        ),
    );
    assert_eq!(
        [pay("XX66"), pay("DE01")].map(|call| codes(&mut world, call)),
        [vec![RuleDenied], vec![FactMissing, NoMatchingRule]]
    );
    assert_eq!(run_record(&world, "run-1").counters.strikes, 1);
}

#[test]
fn an_observed_policy_voids_no_token() {
    let mut world = world_at(13, &format!("mode: observe\n{DESK}"));
    let tickets = [request(&mut world, refund(5)), request(&mut world, refund(6))];
    assert_eq!(tickets.map(|ticket| ticket.redeem(&mut world)), [[Redeemed]; 2]);
    assert_eq!(verdict(&mut world, refund(7)), Deny);
}

#[test]
fn the_first_value_can_be_kept_and_a_failed_look_up_leaves_none() {
    let mut world = desk();
    let close = |id: &str| call("close_account", &format!(r#"{{"id":"{id}"}}"#));
    perform(&mut world, call("sign_in", r#"{"try":1}"#), "Error: no such user");
    start(&mut world, call("sign_in", r#"{"try":2}"#)).finish(&mut world, Completion::Failure, r#"{"id":"c9"}"#);
    assert_eq!(codes(&mut world, close("c9"))[0], FactMissing);
    perform(&mut world, call("sign_in", r#"{"try":3}"#), r#"{"id":"c1"}"#);
    perform(&mut world, call("sign_in", r#"{"try":4}"#), r#"{"id":"c2"}"#);
    assert_eq!([close("c1"), close("c2")].map(|call| verdict(&mut world, call)), [Allow, Deny]);
}

#[test]
fn each_remembers_the_items_that_pass_when() {
    let mut world = desk();
    perform(
        &mut world,
        call("list_payees", "{}"),
        r#"[{"iban":"DE01","trusted":true},{"iban":"XX66","trusted":false}]"#,
    );
    assert_eq!([pay("DE01"), pay("XX66")].map(|call| verdict(&mut world, call)), [Allow, Escalate]);
}

#[test]
fn a_row_ages_and_a_run_takes_its_facts_with_it() {
    let mut world = desk();
    look_up(&mut world, PENDING);
    world.clock += 601 * SECOND;
    assert_eq!(codes(&mut world, cancel())[0], FactMissing);
    look_up(&mut world, PENDING);
    assert_eq!(verdict(&mut world, cancel()), Allow);
    world.must(me(), user_input("run-1", "I am carla-k"));
    assert!(in_state(&world, "carla-k"));
    world.must(me(), CommandBody::CloseRun(RunRequest { run_id: "run-1".into(), subject: None, parent_run_id: None }));
    assert!(!in_state(&world, "carla-k"));
    assert!(world.state.records().all(|(key, _)| !format!("{key:?}").starts_with("Derived")));
}

#[test]
fn an_abandoned_run_loses_its_text_but_not_its_once() {
    let mut world = desk();
    look_up(&mut world, PENDING);
    perform(&mut world, refund(5), "{}");
    wait(&mut world, 29 * DAY);
    assert!(in_state(&world, "carla-k"));
    wait(&mut world, 2 * DAY);
    assert!(!in_state(&world, "carla-k"));
    assert_eq!(codes(&mut world, refund(6))[0], FactMissing);
    replays(&world);
}

#[test]
fn rego_reads_the_facts_that_a_tool_lists() {
    let source = r#"
form: short
tools:
  - {name: get_order, remember: [{fact: order, key: result.id, value: result.status}]}
  - {name: cancel, rego_facts: order}
rego:
  entrypoint: data.p.allow
  modules:
    - file: p.rego
      source: |
        package p
        default allow := false
        allow if input.tool.name == "get_order"
        allow if input.facts.order[input.args.id] == "pending"
"#;
    assert_eq!(check(source.replace(", rego_facts: order", "").as_bytes()).1[0].kind, LintKind::UnknownReference);
    let mut world = world_at(13, source);
    assert_eq!(codes(&mut world, cancel()), [FactMissing, RegoDenied]);
    look_up(&mut world, PENDING);
    assert_eq!(verdict(&mut world, cancel()), Allow);
    assert_eq!(codes(&mut world, call("cancel", r#"{"id":"B2"}"#)), [RegoDenied]);
    look_up(&mut world, "Error: timeout");
    assert_eq!(codes(&mut world, cancel()), [FactMissing], "Rego cannot tell a missing row from an absent one");
}

#[test]
fn a_pass_over_an_incomplete_table_is_decided_only_by_a_known_row() {
    let rule = |condition: &str| {
        let rules = format!(
            "rules:\n  - {{tool: pay, condition: '{condition}', decision: allow}}\n  - {{tool: list_payees, decision: allow}}\n"
        );
        let mut world = world_at(13, &format!("{}{rules}", DESK.split("rules:").next().unwrap()));
        perform(&mut world, call("list_payees", "{}"), r#"[{"iban":"DE01","trusted":true}]"#);
        let complete = verdict(&mut world, pay("DE01"));
        perform(&mut world, call("list_payees", "{}"), "<html>");
        perform(&mut world, call("list_payees", "{}"), r#"[{"iban":"DE01","trusted":true}]"#);
        (complete, verdict(&mut world, pay("DE01")))
    };
    assert_eq!(rule("facts.payee.exists(p, p == args.to)"), (Allow, Allow));
    assert_eq!(rule("has(facts.payee)"), (Allow, Allow));
    for condition in
        ["facts.payee.all(p, p == args.to)", "size(facts.payee) == 1", "!facts.payee.exists(p, p != args.to)"]
    {
        assert_eq!(rule(condition), (Allow, Deny), "{condition}");
    }
}

#[test]
fn a_shadow_rule_voids_no_token_and_excuses_no_strike() {
    let tried =
        "rules:\n  - {id: tried, tool: refund, condition: '!(args.id in facts.order)', decision: deny, shadow: true}";
    let mut world = world_at(13, &DESK.replace("rules:", tried));
    let ticket = request(&mut world, refund(5));
    look_up(&mut world, PENDING);
    assert_eq!(ticket.redeem(&mut world), [Redeemed]);
}

#[test]
fn explain_takes_facts_and_names_the_part_that_failed() {
    let bundle = compile(DESK.as_bytes()).unwrap();
    let args = parse_object(br#"{"id":"A1"}"#).unwrap();
    let explain = |facts: &str| {
        let mut assumed = Assumptions::default();
        assumed.facts = parse_object(facts.as_bytes()).unwrap();
        let call = Call { subject: "agent-1", tool: bundle.tool("cancel").unwrap(), args: &args };
        bundle.explain_assuming(&call, &NoFacts, (None, None), &assumed).join("\n")
    };
    assert!(explain("{}").contains("does not match\n  `args.id in facts.order` is false"), "{}", explain("{}"));
    let shipped = explain(r#"{"order":{"A1":{"status":"shipped"}}}"#);
    assert!(shipped.contains(r#"`facts.order[args.id].status == "pending"` is false"#), "{shipped}");
    assert!(explain(r#"{"order":{"A1":{"status":"pending"}}}"#).contains("verdict: allow"));
}

#[test]
fn mistakes_in_facts_do_not_compile() {
    for (old, new, message) in [
        ("in facts.payee", "in facts.payees", "no tool remembers the fact `payees`"),
        ("forget: [{fact: order,", "forget: [{fact: orders,", "no tool remembers the fact `orders`"),
        ("{fact: refunded, key: args.id}", "{fact: order}", "both with and without a key"),
        ("forget: [{fact: order, key: args.id}]", "forget: [{fact: order, key: result.id}]", "unknown name `result`"),
        ("key: result.id", "key: subject", "`subject` is not available in `remember`"),
        ("max_age: 10m", "max_age: 10", "must be a duration"),
        (", key: item.iban", "", "needs the key `key`"),
    ] {
        let errors = check(DESK.replace(old, new).as_bytes()).0;
        assert!(errors.iter().any(|error| error.message.contains(message)), "{new}: {errors:?}");
    }
    assert_eq!(check(DESK.as_bytes()), (Vec::new(), Vec::new()));
    let baseline = "name: b\nversion: 1\nrules: [{id: a, match: {}, condition: '!said(args.to)', decision: deny}]";
    assert!(compile(baseline.as_bytes()).unwrap().check_baseline().is_err());
}

#[test]
fn lint_finds_facts_that_an_agent_can_write() {
    let kinds = |source: String| check(source.as_bytes()).1.iter().map(|lint| lint.kind).collect::<Vec<_>>();
    let echo = DESK.replace("each: result, when: item.trusted, key: item.iban", "key: args.query");
    assert_eq!(kinds(echo), [LintKind::CallerControlled]);
    let writer = DESK.replace("  - pay\n", "  - pay\n  - {name: add_payee, category: reversible_write}\n");
    assert!(kinds(writer.replace("[sign_in,", "[add_payee, sign_in,")).contains(&LintKind::CallerControlled));
    assert_eq!(kinds(writer), []);
}

#[test]
fn everything_new_needs_version_13() {
    let mut world = world_at(12, crate::support::spending::SPEND);
    let full = "name: n\nversion: 1\ntools: [{name: t, class: c, action: a, schema: {type: object}TOOL}]\n";
    let rule = |condition: &str| {
        format!(
            "{}rules: [{{id: a, match: {{}}, condition: '{condition}', decision: allow}}]",
            full.replace("TOOL", "")
        )
    };
    let budget = |keys: &str| format!("{}budgets: [{{id: a, limit: 1, {keys}}}]", full.replace("TOOL", ""));
    let sources = [
        "form: short".to_owned(),
        full.replace("TOOL", ", remember: [{fact: f}]"),
        full.replace("TOOL", ", usage: reported"),
        rule("said(args.a)"),
        rule("time.getHours() < 1"),
        rule("size(args.a.filter(x, true)) > 0"),
        rule("args.all(k, true)"),
        budget("per: week"),
        budget("exceeded: deny"),
        budget("amount: args.a"),
    ];
    for source in sources {
        let offer = CommandBody::OfferBundle(OfferedSource { tenant: tenant("acme"), source: source.clone().into() });
        assert_eq!(world.refused(admin("acme"), offer), Refusal::NeedsKernel { version: 13 }, "{source}");
    }
    assert_eq!(world.refused(me(), user_input("run-1", "hello")), Refusal::NeedsKernel { version: 13 });
    // Version 12 accepts these conditions, and must keep failing on them.
    let principals = "\nprincipals: [{subject: agent-1, capabilities: [{class: c, actions: [a]}]}]";
    let conditions = ["args.a[size(args.a) - 1] == 1", "args.o.all(k, true)"];
    for (version, expected) in [(12, Deny), (13, Allow)] {
        let mut world = world_at(version, crate::support::spending::SPEND);
        for condition in conditions {
            activate_source(&mut world, &(rule(condition) + principals));
            assert_eq!(verdict(&mut world, call("t", r#"{"a":[0,1],"o":{}}"#)), expected, "{condition}");
        }
    }
}
