//! Budgets with an amount, a key or a window of their own, and usage that a policy reads from results.

use assent_kernel::bundle::{LintKind, check};
use assent_kernel::command::{ApprovalAction, Complete, Completion, Evaluate, Usage};
use assent_kernel::counters::{BudgetQuery, BudgetStatus, budget_status};
use assent_kernel::event::{ACCUMULATE_ROLE, END_USER_ROLE, OUTPUT_ROLE};
use assent_kernel::reason::ReasonCode::*;
use assent_kernel::state::StateKey;
use assent_kernel::verdict::Verdict::{Allow, Compute, Deny, Escalate};
use assent_ledger::ids::Time;

use crate::call_lifecycle::{for_user, replays, vote, world_at};
use crate::support::calls::{activate_source, in_run};
use crate::support::desk::*;
use crate::support::erasure::{erase_all, in_leaves, in_state, replays_without_erased};
use crate::support::{SECOND, World, tenant};

const DAILY: &str = "amount: args.amount, key: end_user, limit: 1000, per: day";

fn source(budget: &str) -> String {
    format!(
        "form: short\nlimits: {{repeats: 1000}}\ntools: [refund]\nbudgets: [{{id: cap, {budget}}}]\nrules:\n  - {{decision: allow}}\n"
    )
}

fn under(budget: &str) -> World {
    world_at(13, &source(budget))
}

fn refund(user: &str, amount: &str) -> Evaluate {
    for_user(user, in_run("refund", &format!(r#"{{"amount":{amount}}}"#), "run-1"))
}

fn status(world: &World, key: Option<&str>) -> BudgetStatus {
    let mut query = BudgetQuery::default();
    (query.key, query.subject, query.run_id) = (key.map(Into::into), Some("agent-1".into()), Some("run-1".into()));
    budget_status(&world.state, (&tenant("acme"), "prod"), &query, Time(world.clock)).unwrap().remove(0)
}

fn left(world: &World, key: &str) -> String {
    status(world, Some(key)).left.unwrap()
}

fn at(world: &mut World, time: &str) {
    world.clock = Time::parse(format!("{time}.000000Z").as_bytes()).unwrap().0;
}

#[test]
fn each_customer_has_a_budget_across_runs() {
    let mut world = under(DAILY);
    let from = world.leaves.len();
    perform(&mut world, refund("ann-77", "600.25"), "{}");
    world.through_snapshot();
    let elsewhere = Evaluate { run_id: Some("run-2".into()), ..refund("ann-77", "400") };
    assert_eq!(
        detail(&mut world, elsewhere),
        "the budget `cap` has 399.75 left of 1000 per day (UTC), and this call needs 400"
    );
    perform(&mut world, refund("bob", "1000"), "{}");
    perform(&mut world, refund("ann-77", "-500"), "{}");
    assert_eq!(
        (left(&world, "ann-77"), left(&world, "bob"), status(&world, None).left),
        ("399.75".into(), "0".into(), None)
    );
    assert!(!in_leaves(&world, from, "ann-77") && !in_leaves(&world, from, "600.25"));
    assert!(world.state.records().all(|(key, _)| !format!("{key:?}").contains("ann-77")));
    activate_source(&mut world, &source(&DAILY.replace("1000", "700").replace("args.amount", r#"'args["amount"]'"#)));
    assert_eq!(left(&world, "ann-77"), "99.75", "a new limit continues the counters");
    wait(&mut world, 2 * DAY);
    assert!(world.state.records().all(|(key, _)| !matches!(key, StateKey::Counters(..) | StateKey::Derived(..))));
    assert_eq!(verdict(&mut world, refund("ann-77", "700")), Allow);
    replays(&world);
}

#[test]
fn a_missing_key_or_amount_denies() {
    let mut world = under(&format!("{DAILY}, exceeded: escalate"));
    let anonymous = call("refund", r#"{"amount":1}"#);
    assert_eq!(detail(&mut world, anonymous), "the budget `cap` needs its key `end_user`, which this call lacks");
    for amount in ["null", r#""5""#, "[1]"] {
        assert_eq!(codes(&mut world, refund("ann", amount)), [BudgetExceeded], "{amount}");
    }
    assert_eq!(verdict(&mut world, refund("ann", "1e999")), Escalate);
    assert_eq!(codes(&mut world, for_user("ann", call("refund", r#"{"amount":1,"Amount":9999}"#))), [ArgumentsInvalid]);
}

#[test]
fn only_a_call_that_surely_did_not_run_returns_its_amount() {
    let mut world = under(DAILY);
    start(&mut world, refund("ann", "100")).finish(&mut world, Completion::Failure, "");
    start(&mut world, refund("ann", "20")).finish(&mut world, Completion::Unknown, "");
    request(&mut world, refund("ann", "3"));
    assert_eq!(left(&world, "ann"), "977");
    wait(&mut world, 180 * SECOND);
    assert_eq!(left(&world, "ann"), "980");
    start(&mut world, refund("bob-77", "100")).finish(&mut world, Completion::Failure, "");
    perform(&mut world, refund("bob-77", "0"), "{}");
    assert!(!in_state(&world, "bob-77"), "a key that has used nothing takes no place");
}

#[test]
fn an_exceeded_budget_can_ask_a_person_and_is_charged_once() {
    let mut world = under(&format!("{DAILY}, exceeded: escalate"));
    perform(&mut world, refund("ann", "900"), "{}");
    let waiting = request(&mut world, refund("ann", "200")).decision;
    assert_eq!((waiting.verdict, left(&world, "ann")), (Escalate, "100".into()));
    vote(&mut world, &waiting, ApprovalAction::Approve);
    perform(&mut world, refund("ann", "200"), "{}");
    assert_eq!(status(&world, Some("ann")).used.unwrap(), "1100");
    assert_eq!(verdict(&mut world, refund("ann", "200")), Escalate);
    replays(&world);

    let mut world = under(&format!("{DAILY}, exceeded: escalate, approval: {{required: 2}}"));
    let waiting = request(&mut world, refund("ann", "2000")).decision;
    vote(&mut world, &waiting, ApprovalAction::Approve);
    assert_eq!(verdict(&mut world, refund("ann", "2000")), Escalate);
}

#[test]
fn an_approval_exceeds_only_the_budgets_that_its_approvers_saw() {
    let large = "rules:\n  - {condition: 'args.amount > 500', decision: escalate}";
    let budgets = "exceeded: escalate}, {id: low, amount: args.amount, limit: 650, exceeded: escalate";
    for (budgets, amount) in [("exceeded: escalate", "600"), (budgets, "700")] {
        let mut world = world_at(13, &source(&format!("{DAILY}, {budgets}")).replace("rules:", large));
        let first = request(&mut world, refund("ann", amount)).decision;
        vote(&mut world, &first, ApprovalAction::Approve);
        perform(&mut world, refund("ann", "500"), "{}");
        let second = request(&mut world, refund("ann", amount)).decision;
        assert_eq!(second.verdict, Escalate);
        vote(&mut world, &second, ApprovalAction::Approve);
        perform(&mut world, refund("ann", amount), "{}");
        replays(&world);
    }
}

#[test]
fn a_modification_exceeds_no_budget_that_its_approver_did_not_see() {
    let source = source(&format!("{DAILY}, exceeded: escalate"))
        .replace("[refund]", "[{name: refund, remember: [{fact: refunded}]}]")
        .replace("rules:", "rules:\n  - {condition: 'args.amount > 500', decision: escalate}");
    let mut world = world_at(13, &source);
    let first = request(&mut world, refund("ann", "600")).decision;
    vote(&mut world, &first, ApprovalAction::Modify(br#"{"amount":5000}"#.to_vec()));
    let second = request(&mut world, refund("ann", "600")).decision;
    assert_eq!(second.verdict, Escalate);
    vote(&mut world, &second, ApprovalAction::Modify(br#"{"amount":1500}"#.to_vec()));
    perform(&mut world, refund("ann", "600"), "{}");
    assert_eq!(status(&world, Some("ann")).used.unwrap(), "1500");
    replays(&world);
}

#[test]
fn an_approval_exceeds_a_budget_by_no_more_than_it_showed() {
    for (lowered, meanwhile, expected) in
        [("1000", "200", Escalate), ("1000.5", "200", Escalate), ("1000.5", "0", Compute)]
    {
        let mut world = under(&format!("{DAILY}, exceeded: escalate"));
        let waiting = request(&mut world, refund("ann", "2000")).decision;
        vote(&mut world, &waiting, ApprovalAction::Modify(format!(r#"{{"amount":{lowered}}}"#).into_bytes()));
        perform(&mut world, refund("ann", meanwhile), "{}");
        world.through_snapshot();
        assert_eq!(verdict(&mut world, refund("ann", "2000")), expected);
        replays(&world);
    }
}

#[test]
fn the_caps_of_a_contract_are_listed_as_budgets() {
    let caps = [
        "sum: amount, per: day, op: '<=', value: 100.5",
        "sum: amount, per: run, op: '<', value: 50, negative: subtract",
        "count: '*', per: day, op: '<', value: 5",
        "distinct: amount, per: run, op: '<=', value: 2.5",
        "count: '*', per: run, op: '>', value: 0",
    ];
    let contract = format!("contract: [{{id: old, tools: [refund], require: [{{{}}}]}}]\nrules:", caps.join("}, {"));
    let mut world = world_at(13, &source(DAILY).replace("rules:", &contract));
    ["20", "-30"].iter().for_each(|amount| perform(&mut world, refund("ann", amount), "{}"));
    let listed = |subject: &str| {
        let mut query = BudgetQuery::default();
        (query.subject, query.run_id) = (Some(subject.into()), (subject == "agent-1").then(|| "run-1".into()));
        let all = budget_status(&world.state, (&tenant("acme"), "prod"), &query, Time(world.clock)).unwrap();
        let line = |cap: &BudgetStatus| {
            format!("{} per {}: {} of {}", cap.measure, cap.window, cap.left.as_deref().unwrap_or("?"), cap.limit)
        };
        all[1..].iter().map(line).collect::<Vec<_>>()
    };
    let expected = [
        "sum of amount per day: 80.5 of 100.5",
        "sum of amount per run: 59.999999 of 49.999999",
        "calls per day: 2 of 4",
        "distinct amount per run: 0 of 2",
    ];
    assert_eq!(listed("agent-1"), expected);
    assert_eq!(
        listed("agent-2")[..2],
        ["sum of amount per day: 100.5 of 100.5", "sum of amount per run: ? of 49.999999"]
    );
}

#[test]
fn a_change_of_exceeded_keeps_the_counter() {
    for plain in ["limit: 2, per: day", "limit: 2, per: run"] {
        let mut world = under(plain);
        perform(&mut world, refund("ann", "1"), "{}");
        activate_source(&mut world, &source(&format!("{plain}, exceeded: escalate")));
        perform(&mut world, refund("ann", "2"), "{}");
        let waiting = request(&mut world, refund("ann", "3")).decision;
        assert_eq!(waiting.verdict, Escalate);
        vote(&mut world, &waiting, ApprovalAction::Approve);
        perform(&mut world, refund("ann", "3"), "{}");
        activate_source(&mut world, &source(&format!("{plain}, exceeded: deny")));
        assert_eq!((status(&world, None).used.unwrap(), verdict(&mut world, refund("ann", "4"))), ("3".into(), Deny));
        replays(&world);
    }
}

#[test]
fn the_call_that_runs_is_charged() {
    let cap = "rules:\n  - {condition: 'args.amount > 50', decision: compute, compute: {set: {amount: 50}}}";
    let mut world = world_at(13, &source(DAILY).replace("rules:", cap));
    assert_eq!((verdict(&mut world, refund("ann", "5000")), left(&world, "ann")), (Compute, "950".into()));

    let mut world = world_at(13, &format!("mode: observe\n{}", source(DAILY)));
    perform(&mut world, refund("ann", "5000"), "{}");
    assert_eq!(status(&world, Some("ann")).used.unwrap(), "5000");
}

#[test]
fn an_erasure_removes_the_key_and_frees_nothing() {
    for role in [END_USER_ROLE, ACCUMULATE_ROLE] {
        let mut world = under(DAILY);
        perform(&mut world, refund("ann-77", "900"), "{}");
        assert!(in_state(&world, "ann-77"));
        erase_all(&mut world, role);
        assert!(!in_state(&world, "ann-77"));
        assert_eq!(
            [refund("ann-77", "101"), refund("bob", "1000")].map(|call| verdict(&mut world, call)),
            [Deny, Allow]
        );
        wait(&mut world, 2 * DAY);
        assert_eq!(verdict(&mut world, refund("ann-77", "1000")), Allow);
        replays_without_erased(&world);
    }
}

#[test]
fn calendar_windows_end_at_local_midnight() {
    for (window, now, end) in [
        ("per: day, time_zone: Europe/Berlin", "2031-03-30T12:00:00", "2031-03-30T22:00:00"),
        ("per: day, time_zone: Europe/Berlin", "2031-03-29T23:00:00", "2031-03-30T22:00:00"),
        ("per: day, time_zone: America/Havana", "2031-03-08T12:00:00", "2031-03-09T05:00:00"),
        ("per: hour, time_zone: Asia/Kolkata", "2031-01-01T10:15:00", "2031-01-01T10:30:00"),
        ("per: week", "2031-01-05T23:59:00", "2031-01-06T00:00:00"),
        ("per: week", "2031-01-06T00:00:00", "2031-01-13T00:00:00"),
        ("per: month, time_zone: Pacific/Auckland", "2031-12-15T00:00:00", "2031-12-31T11:00:00"),
        ("rolling: 24h", "2031-01-01T10:15:00", "2031-01-02T11:00:00"),
    ] {
        let mut world = under(&format!("limit: 1, {window}"));
        at(&mut world, now);
        perform(&mut world, refund("ann", "1"), "{}");
        at(&mut world, end);
        world.clock -= SECOND;
        assert_eq!(status(&world, None).next_release, Some(Time(world.clock + SECOND)), "{window} at {now}");
        assert_eq!(verdict(&mut world, refund("ann", "1")), Deny, "{window} at {now}");
        world.clock += SECOND;
        assert_eq!(verdict(&mut world, refund("ann", "1")), Allow, "{window} at {now}");
    }
}

#[test]
fn a_full_shard_denies_new_keys_and_evicts_none() {
    use assent_kernel::state::{Record, StateRead};
    let mut world = under("key: end_user, limit: 2, per: day");
    let Some(Record::Tenant(acme)) = world.state.get(&StateKey::Tenant(tenant("acme"))).as_deref().cloned() else {
        panic!()
    };
    let is_in_first_shard = |key: &String| {
        let [high, low, ..] =
            assent_ledger::hash::sha256(&[b"assent counter shard/1\n", &acme.blind, key.as_bytes()]).0;
        u16::from_be_bytes([high, low]) % assent_kernel::limits::COUNTER_SHARDS == 0
    };
    let most = assent_kernel::limits::SHARD_COUNTERS_MAX;
    let keys: Vec<String> = (0..).map(|n| format!("user-{n}")).filter(is_in_first_shard).take(most + 1).collect();
    keys[..most].iter().for_each(|key| perform(&mut world, refund(key, "1"), "{}"));
    assert_eq!(codes(&mut world, refund(&keys[most], "1")), [BudgetExceeded]);
    assert_eq!([0, 0].map(|index| verdict(&mut world, refund(&keys[index], "1"))), [Allow, Deny]);
}

#[test]
fn an_estimate_is_reserved_and_the_result_settles_it() {
    for budget in ["unit: tokens, limit: 1000, per: day", "unit: tokens, limit: 1000, key: end_user, rolling: 1h"] {
        let tool = "[{name: refund, usage: {tokens: result.usage.input + result.usage.output}}]";
        let mut world = world_at(13, &source(budget).replace("[refund]", tool));
        let estimated = |tokens: u64| {
            let mut call = refund("ann", "0");
            call.context.usage = Usage { tokens, cost_micro_usd: 0 };
            call
        };
        let first = start(&mut world, estimated(600));
        assert_eq!(codes(&mut world, estimated(600)), [BudgetExceeded], "{budget}");
        first.finish(&mut world, Completion::Success, r#"{"usage":{"input":100,"output":49.5}}"#);
        assert_eq!(left(&world, "ann"), "850");
        let understated = start(&mut world, estimated(1));
        let outcome = understated.outcome(Completion::Success, r#"{"usage":{"input":100,"output":200}}"#);
        understated.report(&mut world, Complete { usage: Some(Usage::default()), ..outcome });
        perform(&mut world, estimated(50), "no usage");
        assert_eq!(left(&world, "ann"), "500");
        assert_eq!(verdict(&mut world, estimated(500)), Allow);
        erase_all(&mut world, OUTPUT_ROLE);
        replays_without_erased(&world);
    }
}

#[test]
fn lint_finds_uncapped_keys_and_uncharged_budgets() {
    let kinds = |source: &str| {
        let (errors, lints) = check(source.as_bytes());
        assert_eq!(errors, []);
        lints.iter().map(|lint| lint.kind).collect::<Vec<_>>()
    };
    assert_eq!(kinds(&source(DAILY)), [LintKind::CallerControlled]);
    assert_eq!(kinds(&source(&format!("{DAILY}}}, {{id: all, amount: args.amount, limit: 9000, per: day"))), []);
    assert_eq!(kinds(&source("key: subject, limit: 5, per: day")), []);
    let typed = "[{name: refund, inputs: {amount: {type: number}}, remember: [{fact: paid, key: args.amount}]}]";
    let typed = source("amount: args.amount, limit: 5").replace("[refund]", typed);
    assert_eq!(kinds(&typed), []);
    assert_eq!(kinds(&typed.replace("args.amount", "args.amuont")), [LintKind::UndeclaredArgument; 2]);
    let tokens = source("unit: tokens, limit: 5");
    assert_eq!(kinds(&tokens), [LintKind::MatchesNoTool]);
    assert_eq!(kinds(&tokens.replace("[refund]", "[{name: refund, usage: reported}]")), []);
}

#[test]
fn contradictory_budgets_do_not_compile() {
    for (budget, message) in [
        ("key: end_user", "needs a window"),
        ("amount: args.amount, unit: tokens", "either `amount` or `unit`"),
        ("rolling: 1h, per: day", "either `rolling` or `per`"),
        ("rolling: 10s", "must be a duration from 60s to 366d"),
        ("per: day, time_zone: Berlin", "`Berlin` is not a time zone"),
        ("time_zone: UTC", "needs a calendar period"),
        ("approval: {required: 2}", "needs `exceeded: escalate`"),
        ("amount: subject", "must be a number"),
        ("key: facts.customer, per: day", "no tool remembers"),
    ] {
        let errors = check(source(&format!("limit: 1, {budget}")).as_bytes()).0;
        assert!(errors.iter().any(|error| error.message.contains(message)), "{budget}: {errors:?}");
    }
}
