//! `assent calls`.

use serde_json::{Value, json};

use super::{Desk, text};

const SUBSTITUTION: &str = "{tool: note}, decision: compute, compute: {tool: pay, set: {amount: 3}}";

fn amounts(calls: &[Value]) -> Value {
    calls.iter().map(|call| call["arguments"]["amount"].clone()).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_call_belongs_to_one_period_and_is_complete_on_both_sides_of_its_edge() {
    let desk = Desk::start("question-periods").await;
    let running = desk.call("a", "pay", r#"{"amount": 1}"#).await;
    let waiting = desk.call("b", "pay", r#"{"amount": 900}"#).await;
    desk.fill(200, "x").await;
    let edge = text(&desk.json("auditor", "calls -n 1").await[0]["time"]).to_owned();
    desk.approve(&waiting).await;
    let approved = desk.call("other-run", "pay", r#"{"amount": 900}"#).await;
    desk.complete(&approved, "{}").await;
    desk.fill(300, "y").await;
    desk.complete(&running, "{}").await;

    for limit in ["0", "5"] {
        let before = desk.json("auditor", &format!("calls -n {limit} --tool pay --until {edge}")).await;
        assert_eq!((amounts(&before), text(&before[0]["outcome"])), (json!([1]), "success"));
        let after = desk.json("auditor", &format!("calls -n {limit} --tool pay --since {edge}")).await;
        assert_eq!((amounts(&after), &after[0]["id"]), (json!([900]), &waiting["seq"]));
        assert_eq!((&after[0]["approved_by"], text(&after[0]["outcome"])), (&json!(["ann"]), "success"));
    }
    let all = desk.json("auditor", "calls -n 0 --where 'has text or has amount'").await;
    assert!(all.len() == 502 && all.is_sorted_by_key(|call| text(&call["seq"]).parse::<u64>().unwrap()));
    assert_eq!(desk.json("auditor", "calls -n 400").await, all[102..]);
    assert_eq!(amounts(&desk.json("auditor", "calls --tenant acme --run a").await), json!([1]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn filters_select_exactly_and_report_what_they_cannot_judge() {
    let desk = Desk::start("question-filters").await;
    desk.call("a", "pay", r#"{"amount": 499, "to": "=cmd|x\nü"}"#).await;
    desk.approve(&desk.call("a", "pay", r#"{"amount": 501}"#).await).await;
    desk.call("a", "pay", r#"{"amount": 700}"#).await;
    desk.call("a", "pay", r#"{"amount": "9000"}"#).await;
    desk.call("a", "other", r#"{"id": 1234567890123456789012345}"#).await;
    desk.call("a", "pay", r#"{"amount": 2, "to": "gone"}"#).await;
    desk.ok("admin", "payload erase --tenant acme --matching gone --receipt r --yes").await;

    for (flags, expected) in [
        ("--where 'amount > 500'", json!([501, 700])),
        ("--where 'amount > 500' --approved", json!([501])),
        ("--where 'amount > 700' --include-unjudged", json!(["9000", null])),
        ("--approver ann", json!([501])),
        ("--rule large --outcome waiting", json!([700])),
        ("--rule ARGUMENTS_INVALID --agent agent-1", json!(["9000"])),
        ("--subject agent-1 --approved", json!([501])),
        ("--approver ann --until 2001-01-01", json!([])),
    ] {
        assert_eq!(amounts(&desk.json("auditor", &format!("calls {flags}")).await), expected, "{flags}");
    }
    let notice = desk.ok("auditor", "calls --where 'amount > 500'").await.err;
    for part in ["2 calls could not be judged", "1: `amount` is a string, not a number", "1: the arguments were erased"]
    {
        assert!(notice.contains(part), "{notice}");
    }
    let long = desk.ok("auditor", "calls --format jsonl --where 'id > 1234567890123456789012344'").await.out;
    assert!(long.lines().count() == 1 && long.contains("1234567890123456789012345"), "{long}");
    let csv = desk.ok("auditor", "calls --format csv --argument amount --argument to --argument id").await.out;
    assert!(csv.starts_with("\u{feff}id,") && csv.split("\r\n").count() == 8 && csv.lines().count() == 7, "{csv}");
    assert!(csv.contains(r#",499,"'=cmd|x\nü","#) && csv.contains(r#""'1234567890123456789012345""#), "{csv}");

    for (flags, message) in [
        ("--agent agent1", "did you mean agent-1"),
        ("--approver bob", "no such subject"),
        ("--tool Pay", "did you mean pay"),
        ("--rule lagre", "did you mean large"),
        ("--outcome sucess", "invalid value"),
        ("--where 'amout > 1' --outcome waiting", "`amout` does not occur"),
        ("--where 'amount > 10,000'", "without separators"),
        ("--since 2026-01-02 --until 2026-01-02", "must be later"),
    ] {
        desk.refused("auditor", &format!("calls {flags}"), message).await;
    }
    for (line, note) in [
        ("calls --run A", "no matching call has this run"),
        ("entries --type payload.read", "did you mean assent.payload.read"),
        ("entries --tool Pay", "compared exactly"),
    ] {
        assert!(desk.ok("auditor", line).await.err.contains(note), "{line}");
    }
    desk.write("swap.yaml", &super::POLICY.replace("{tool: note}, decision: allow", SUBSTITUTION));
    desk.ok("admin", "policy activate swap.yaml --tenant acme --environment prod").await;
    desk.call("swapped", "note", "{}").await;
    assert_eq!(desk.json("auditor", "calls --tool pay --where 'amount = 3'").await.len(), 1);
    desk.refused("operator", "calls --tenant acne", "there is no tenant acne").await;
}
