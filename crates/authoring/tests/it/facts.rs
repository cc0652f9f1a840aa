//! Previews, explanations and outlines of policies with facts and keyed budgets, in the short form.

use assent_authoring::outline::Outline;
use assent_authoring::preview::ChangeKind::{NewlyAllowed, NewlyDenied, NewlyWaiting};
use assent_authoring::preview::Preview;
use assent_authoring::{ExplainContext, FactsError, explain_in, read_facts};
use assent_kernel::bundle::compile;

use crate::drafts::{caveats, changes, record};
use crate::history::History;

const OPEN: &str = "{form: short, tools: [find, refund], rules: [{decision: allow}]}";
const CHECKED: &str = "form: short
tools: [{name: find, remember: [{fact: order, key: result.id}]}, refund]
rules:
  - {tool: find, decision: allow}
  - {tool: refund, condition: 'args.id in facts.order && said(args.id)', decision: allow}
";
const FIND: &str = "{evaluate: {tool: find, run: r}, said: 'Refund A-17 and B-28', result: {id: A-17}}";
const FOUND: &str = "{evaluate: {tool: refund, args: {id: A-17, amount: 60}, run: r}}";
const OTHER: &str = "{evaluate: {tool: refund, args: {id: B-28, amount: 60}, run: r}}";

fn preview(history: &History, draft: &str) -> Preview {
    history.preview("prod", format!("{draft}\n# draft").as_bytes())
}

fn asking() -> String {
    format!("{CHECKED}  - {{decision: escalate}}")
}

fn erase(history: &mut History, role: &str) {
    history.missing =
        history.entries.iter().find_map(|recorded| recorded.commitment(role)).into_iter().copied().collect();
}

#[tokio::test]
async fn new_facts_are_collected_from_recorded_results() {
    let history = record(OPEN, None, &[FIND, FOUND, OTHER]).await;
    let checked = preview(&history, CHECKED);
    assert_eq!((changes(&checked), caveats(&checked)), (vec![(NewlyDenied, "FACT_MISSING", 1)], vec![]));
    assert_eq!(changes(&preview(&history, &asking())), [(NewlyWaiting, "APPROVAL_REQUIRED", 1)]);
}

#[tokio::test]
async fn an_earlier_run_has_only_the_facts_that_the_active_bundle_collected() {
    for (active, not_judged) in [(OPEN, 1), (CHECKED, 0)] {
        let mut history = record(active, None, &[FIND, FOUND]).await;
        history.since = history.decisions()[1].entry.time;
        for draft in [CHECKED, &asking()] {
            let preview = preview(&history, draft);
            assert_eq!((preview.changed, preview.not_judged), (0, not_judged), "{draft}");
        }
    }
}

#[tokio::test]
async fn erased_content_and_calls_that_did_not_run_leave_facts_unknown() {
    let mut history = record(OPEN, None, &[FIND, FOUND]).await;
    for role in ["output", "step"] {
        erase(&mut history, role);
        let preview = preview(&history, CHECKED);
        assert_eq!((preview.changed, caveats(&preview)), (0, vec![("facts_unknown", 1)]), "{role}");
    }
    let no_find = OPEN.replace("{decision", "{tool: refund, decision");
    let history = record(&no_find, None, &["{evaluate: {tool: find, run: r}, said: A-17}", FOUND]).await;
    let preview = preview(&history, CHECKED);
    assert_eq!((changes(&preview), caveats(&preview)), (vec![(NewlyAllowed, "", 1)], vec![("facts_unknown", 1)]));
}

#[tokio::test]
async fn a_keyed_budget_includes_its_window_before_the_period() {
    let budget = |limit| {
        OPEN.replace(
            "rules",
            &format!("budgets: [{{id: b, key: args.id, amount: args.amount, limit: {limit}, rolling: 7d}}], rules"),
        )
    };
    let mut history = record(
        &budget(100),
        None,
        &[&FOUND.replace("}}", "}, result: done}"), "{advance: {seconds: 400000}}", FOUND, OTHER],
    )
    .await;
    history.since = history.decisions()[1].entry.time;
    assert_eq!(preview(&history, &budget(100)).changed, 0);
    assert_eq!(changes(&preview(&history, &budget(120))), [(NewlyAllowed, "", 1)]);
    erase(&mut history, "accumulate");
    let erased = preview(&history, &budget(100));
    assert_eq!((erased.changed, caveats(&erased)[0]), (0, ("budget_unknown", 1)));
}

#[tokio::test]
async fn usage_before_the_period_is_read_from_results() {
    let policy = "{form: short, tools: [{name: ask, cost: {tokens: 80}, usage: {tokens: result.used}}], \
        budgets: [{id: b, unit: tokens, limit: 100, per: month}], rules: [{decision: allow}]}";
    let mut history = record(policy, None, &["{evaluate: {tool: ask}, result: {used: 5}, times: 2}"]).await;
    history.since = history.decisions()[1].entry.time;
    let preview = preview(&history, policy);
    assert_eq!((preview.calls, preview.changed, preview.not_judged), (1, 0, 0));
}

#[test]
fn an_explanation_takes_facts_and_the_users_words() {
    let bundle = compile(CHECKED.as_bytes()).unwrap();
    let mut context = ExplainContext::default();
    let explain = |context: &ExplainContext| {
        explain_in(&bundle, ("bot", "refund", br#"{"id":"A-17"}"#), context).unwrap().join("\n")
    };
    assert!(explain(&context).contains("call `find` first"), "{}", explain(&context));
    context.assumed.facts = read_facts(&bundle, br#"{"order": {"A-17": true}}"#).unwrap();
    assert!(explain(&context).contains("`said(args.id)` is false"), "{}", explain(&context));
    context.assumed.user_input.push("Refund A-17.".to_owned());
    assert!(explain(&context).contains("verdict: allow"), "{}", explain(&context));

    assert!(matches!(read_facts(&bundle, br#"{"orders": {}}"#), Err(FactsError::Unknown { .. })));
    assert!(matches!(read_facts(&bundle, br#"{"order": ["A-17"]}"#), Err(FactsError::NotATable(_))));
    assert!(matches!(read_facts(&bundle, b"[]"), Err(FactsError::Syntax(_))));
}

#[test]
fn an_outline_has_the_short_forms_defaults() {
    let outline = Outline::of(CHECKED.as_bytes());
    assert_eq!((&*outline.tools[1].name, &*outline.rules[1].id, &*outline.subjects[0]), ("refund", "rule-2", "*"));
}
