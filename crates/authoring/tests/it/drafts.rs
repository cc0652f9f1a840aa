//! Drafts with stateful rules, and calls that cannot be judged.

use assent_authoring::preview::{ChangeKind, Preview};
use assent_scenario::{Library, Scenario};
use serde_json::json;

use crate::history::History;

use ChangeKind::{NewlyAllowed, NewlyDenied, NewlyWaiting};

const ALLOW: &str = "{id: rest, match: {}, decision: allow}";
const ASK: &str = "{id: ask, match: {tool: pay}, decision: escalate}";
const BUDGET: &str = "budgets: [{id: payments, limit: 2, per: day, match: {tool: pay}}]";
const PAY: &str = "{evaluate: {tool: pay, args: {amount: 40}, run: r}}";

fn bundle(sections: &str, rules: &[&str]) -> String {
    format!(
        "name: shop\nversion: '1'\ntools:
  - {{name: pay, class: bank, action: send, inputs: {{amount: {{type: integer}}}}}}
  - {{name: fetch, class: http, action: get, category: read}}
  - {{name: secret, class: vault, action: read, category: read}}
principals: [{{subject: 'agent-*', capabilities: [{{class: bank, actions: [send]}}, {{class: http, actions: [get]}}, {{class: vault, actions: [read]}}]}}]
{sections}\nrules: [{}]\n",
        rules.join(", ")
    )
}

pub async fn record(active: &str, baseline: Option<&str>, steps: &[&str]) -> History {
    let text = format!(
        "{{name: case, bundle_text: {}, baseline_text: {}, subjects: [{{name: agent-1}}, {{name: bob, role: approver}}], steps: [{}]}}",
        json!(active),
        json!(baseline),
        steps.join(", ")
    );
    History::of(&serde_saphyr::from_str::<Scenario>(&text).unwrap(), Library::new().unwrap()).await
}

fn preview(history: &History, sections: &str, rules: &[&str]) -> Preview {
    history.preview("prod", bundle(sections, rules).as_bytes())
}

/// Each group's kind, first reason and number of calls.
pub fn changes(preview: &Preview) -> Vec<(ChangeKind, &str, u64)> {
    let groups = preview.groups.iter();
    groups.map(|group| (group.kind, group.reasons.first().map_or("", |reason| reason.code), group.calls)).collect()
}

pub fn caveats(preview: &Preview) -> Vec<(&str, u64)> {
    preview.caveats.iter().map(|caveat| (caveat.code, caveat.count)).collect()
}

#[tokio::test]
async fn new_budgets_sums_and_sequences_count_the_earlier_calls() {
    let secret = "{evaluate: {tool: secret, run: r}}";
    let history = record(&bundle("", &[ALLOW]), None, &[PAY, PAY, secret, PAY, PAY]).await;
    let budget = preview(&history, BUDGET, &[ALLOW]);
    assert_eq!((budget.calls, changes(&budget)), (5, vec![(NewlyDenied, "BUDGET_EXCEEDED", 2)]));
    let examples: Vec<u64> = budget.groups[0].examples.iter().map(|example| example.seq).collect();
    assert_eq!(examples, [4, 3].map(|call| history.decisions()[call].entry.seq.0));

    let sum = "contract: [{id: total, tools: [pay], require: [{sum: amount, per: run, op: '<=', value: 130}]}]";
    let sum = preview(&history, sum, &[ALLOW]);
    assert_eq!((sum.newly_denied, &sum.groups[0].rules), (1, &vec!["total".to_owned()]));

    let sequence = "behaviour: [{id: leak, steps: [{class: vault}, {class: bank}], action: quarantine}]";
    let sequence = preview(&history, sequence, &[ALLOW]);
    assert_eq!(changes(&sequence), [(NewlyDenied, "RUN_QUARANTINED", 1), (NewlyDenied, "BEHAVIOUR_SEQUENCE", 1)]);
    assert_eq!(caveats(&sequence), [("run_mode", 1)]);
    assert_eq!(sequence.groups[1].rules, ["leak"]);
}

#[tokio::test]
async fn taint_follows_the_calls_that_the_draft_lets_run() {
    let tainted = "{id: tainted, match: {tool: pay, taintSources: [tool-output]}, decision: deny}";
    let no_fetch = "{id: no-fetch, match: {tool: fetch}, decision: deny}";
    let fetch = "{evaluate: {tool: fetch, run: r}, save: fetched}";
    let expected = |preview: Preview, denied: &str, allowed: &str| {
        let groups: Vec<_> = preview.groups.iter().map(|group| (group.kind, group.tools[0].as_str())).collect();
        assert_eq!(groups, [(NewlyDenied, denied), (NewlyAllowed, allowed)]);
    };
    let blocked = record(&bundle("", &[no_fetch, tainted, ALLOW]), None, &[fetch, PAY]).await;
    expected(preview(&blocked, "", &[tainted, ALLOW]), "pay", "fetch");
    let steps = [fetch, "{redeem: {decision: fetched}}", "{complete: {decision: fetched, status: success}}", PAY];
    let fetched = record(&bundle("", &[tainted, ALLOW]), None, &steps).await;
    expected(preview(&fetched, "", &[no_fetch, tainted, ALLOW]), "fetch", "pay");
}

#[tokio::test]
async fn an_approved_call_counts_once_and_spends_the_drafts_budget() {
    let approved = [
        "{evaluate: {tool: pay, args: {amount: 40}, run: r}, save: asked}",
        PAY,
        "{resolve: {as: bob, approval: asked, action: approve}}",
        "{evaluate: {tool: pay, args: {amount: 40}, run: r}, save: granted, expect: {verdict: allow}}",
        "{redeem: {decision: granted}}",
    ];
    let history = record(&bundle("", &[ASK, ALLOW]), None, &approved.repeat(3)).await;
    let same = preview(&history, "# same", &[ASK, ALLOW]);
    assert_eq!((same.calls, same.changed), (3, 0));
    assert_eq!(changes(&preview(&history, BUDGET, &[ASK, ALLOW])), [(NewlyDenied, "BUDGET_EXCEEDED", 1)]);
    let unasked = preview(&history, BUDGET, &[ALLOW]);
    assert_eq!(changes(&unasked), [(NewlyDenied, "BUDGET_EXCEEDED", 1), (NewlyAllowed, "", 2)]);
}

#[tokio::test]
async fn a_resumed_call_counts_once_and_is_charged_once() {
    let suspended = [
        "{evaluate: {tool: pay, args: {amount: 40}, run: r}, save: first}",
        "{redeem: {decision: first}}",
        "{complete: {decision: first, status: suspended}}",
        "{evaluate: {tool: pay, args: {amount: 40}, run: r}, save: resumed, expect: {verdict: allow, codes: [RESUMED]}}",
        "{redeem: {decision: resumed}}",
        "{complete: {decision: resumed, status: success}}",
    ];
    let history = record(&bundle("", &[ALLOW]), None, &suspended.repeat(3)).await;
    let same = preview(&history, "# same", &[ALLOW]);
    assert_eq!((same.calls, same.changed), (3, 0));
    assert_eq!(changes(&preview(&history, BUDGET, &[ALLOW])), [(NewlyDenied, "BUDGET_EXCEEDED", 1)]);
    assert_eq!(changes(&preview(&history, "", &[ASK, ALLOW])), [(NewlyWaiting, "APPROVAL_REQUIRED", 3)]);
}

#[tokio::test]
async fn a_waiting_call_that_another_policy_allows_counts_once() {
    let looser = format!("{{activate: {{text: {}}}}}", json!(bundle("", &[ALLOW])));
    let steps = [
        "{evaluate: {tool: pay, args: {amount: 40}, run: r}, save: asked, expect: {verdict: escalate}}",
        &looser,
        "{evaluate: {tool: pay, args: {amount: 40}, run: r}, save: allowed, expect: {verdict: allow}}",
        "{redeem: {decision: allowed}}",
    ];
    let history = record(&bundle("", &[ASK, ALLOW]), None, &steps).await;
    let (asking, allowing) = (preview(&history, "# same", &[ASK, ALLOW]), preview(&history, BUDGET, &[ALLOW]));
    assert_eq!((asking.calls, changes(&asking)), (1, vec![(NewlyWaiting, "APPROVAL_REQUIRED", 1)]));
    assert_eq!((allowing.calls, changes(&allowing)), (1, vec![(NewlyAllowed, "", 1)]));
}

#[tokio::test]
async fn a_call_that_would_wait_is_assumed_to_be_approved() {
    let paid = ["{evaluate: {tool: pay, args: {amount: 40}, run: r}, save: paid}", "{redeem: {decision: paid}}"];
    let history = record(&bundle("", &[ALLOW]), None, &paid.repeat(40)).await;
    assert_eq!(changes(&preview(&history, "", &[ASK, ALLOW])), [(NewlyWaiting, "APPROVAL_REQUIRED", 40)]);
    for approval in ["{}", "{role: treasury, required: 2}", "{reviewer: model, required: 1}", "{signed: true}"] {
        let ask = ASK.replace("escalate", &format!("escalate, approval: {approval}"));
        let limited = preview(&history, BUDGET, &[&ask, ALLOW]);
        assert_eq!((limited.newly_waiting, limited.newly_denied), (2, 38), "{approval}");
    }
}

#[tokio::test]
async fn enforcing_an_observed_denial_is_a_change() {
    let deny = "{id: no-pay, match: {tool: pay}, decision: deny}";
    let history = record(&bundle("mode: observe", &[deny, ALLOW]), None, &[PAY]).await;
    let enforced = &preview(&history, "", &[deny, ALLOW]).groups[0];
    assert_eq!((enforced.kind, enforced.was, enforced.enforced), (NewlyDenied, "allow", true));
    let observed = &preview(&history, "mode: observe", &[ALLOW]).groups[0];
    assert_eq!((observed.kind, observed.was, observed.enforced), (NewlyAllowed, "deny", false));
}

#[tokio::test]
async fn erased_calls_and_state_before_the_period_are_reported() {
    let mut history = record(&bundle("", &[ALLOW]), None, &[PAY; 5]).await;
    history.since = history.decisions()[1].entry.time;
    history.missing = vec![*history.decisions()[2].commitment("input").unwrap()];
    let preview = preview(&history, BUDGET, &[ALLOW]);
    assert_eq!((preview.calls, preview.not_judged, preview.newly_denied), (4, 1, 1));
    assert_eq!(caveats(&preview), [("erased", 1), ("after_gap", 2), ("earlier_run", 3)]);
}

#[tokio::test]
async fn a_baseline_that_cannot_be_read_is_reported_and_not_overridden() {
    let baseline = "name: base\nversion: '1'\nrules: [{id: no-bank, match: {toolClass: bank}, decision: deny}]\n";
    let active = bundle("", &["{id: no-fetch, match: {tool: fetch}, decision: deny}", ALLOW]);
    let mut history = record(&active, Some(baseline), &["{evaluate: {tool: fetch, run: other}}", PAY]).await;
    let of_auditor = preview(&history, "", &[ALLOW]);
    assert_eq!((changes(&of_auditor), caveats(&of_auditor)), (vec![(NewlyAllowed, "", 1)], vec![]));

    let system = history.entries.iter().filter(|recorded| recorded.entry.tenant.is_system());
    history.missing = system.filter_map(|recorded| recorded.commitment("bundle").copied()).collect();
    let of_admin = preview(&history, "", &[ALLOW]);
    assert_eq!(changes(&of_admin), [(NewlyAllowed, "", 1)]);
    assert_eq!(caveats(&of_admin), [("baseline_decided", 1), ("baseline_hidden", 1)]);
}

#[tokio::test]
async fn a_draft_reads_the_identity_that_each_call_had() {
    let prod = "{identify: {issuer: k8s, claims: {namespace: prod}}}";
    let dev = "{identify: {issuer: k8s, claims: {namespace: [dev, test], replica: 2}}}";
    let history = record(&bundle("", &[ALLOW]), None, &[prod, PAY, dev, PAY]).await;
    let rule = r#"{id: dev, match: {}, condition: "'dev' in identity.claims.namespace", decision: escalate}"#;
    let preview = preview(&history, "", &[rule, ALLOW]);
    let [group] = preview.groups.as_slice() else { panic!("{:?}", changes(&preview)) };
    assert_eq!((group.kind, group.calls, group.examples[0].seq), (NewlyWaiting, 1, history.decisions()[1].entry.seq.0));
}
