//! `assent calls`.

use serde_json::{Value, json};

use super::{Desk, SUBJECT, text};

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
        assert_eq!((amounts(&before), &before[1]["id"]), (json!([1, 900]), &waiting["seq"]));
        assert!(before.iter().all(|call| call["outcome"] == "success") && before[1]["approved_by"] == json!(["ann"]));
        let after = desk.json("auditor", &format!("calls -n {limit} --tool pay --since {edge}")).await;
        assert_eq!(amounts(&after), json!([]));
        for run in ["b", "other-run"] {
            let found = desk.json("auditor", &format!("calls -n {limit} --tenant acme --run {run}")).await;
            assert_eq!(found, before[1..], "{run}");
        }
    }
    let all = desk.json("auditor", "calls -n 0 --where 'has text or has amount'").await;
    assert!(all.len() == 502 && all.is_sorted_by_key(|call| text(&call["id"]).parse::<u64>().unwrap()));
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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_command_tells_the_same_story_of_one_call() {
    let desk = Desk::start("question-lifecycle").await;
    let ask = async |user: &str| -> Value {
        let call = format!(r#"--run r --user {user} --tool pay --inputs '{{"amount": 900}}'"#);
        serde_json::from_str(
            &desk.run("agent", &format!("--json evaluate --redeem --subject {SUBJECT} {call}")).await.out,
        )
        .unwrap()
    };
    let expect = async |first: &Value, user: &str, words: [&str; 3]| {
        let call = desk.json("auditor", &format!("calls --user {user}")).await.remove(0);
        let status = format!("status {} --subject {SUBJECT}", text(&first["request_id"]));
        let now = desk.json("agent", &status).await.remove(0)["now"].take();
        assert_eq!([&call["state"], &call["outcome"], &now["state"]].map(text), words);
        assert_eq!([&call["call_id"], &now["call_id"]], [&first["decision_id"]; 2]);
        call
    };
    let (first, other) = (ask("4711").await, ask("lee").await);
    let [approval, withdrawn] = [&first, &other].map(|decision| text(&decision["terms"]["approval_id"]));
    let asked = desk.ok("ann", &format!("approval resolve {approval} request-more-info --because why?")).await;
    assert!(asked.err.contains("The agent and other approvers read your question"), "{}", asked.err);
    assert_eq!([&ask("4711").await["question"], &ask("lee").await["question"]], ["why?", ""]);
    desk.ok("agent", &format!("approval answer {approval} 'a refund' --subject {SUBJECT}")).await;
    for line in [format!("approval show {approval}"), format!("calls show {approval}")] {
        let shown = desk.json("auditor", &line).await.remove(0);
        let fields = ["end_user", "binding", "question", "answer"].map(|field| text(&shown[field]));
        assert_eq!(fields, ["4711", "end-user", "why?", "a refund"], "{line}");
    }
    expect(&first, "4711", ["waiting"; 3]).await;

    desk.ok("ann", &format!(r#"approval resolve {approval} modify --inputs '{{"amount": 600}}'"#)).await;
    let call = expect(&first, "4711", ["approved", "not-started", "replaced"]).await;
    assert_eq!([&call["requested_arguments"]["amount"], &call["arguments"]["amount"]], [900, 600]);
    let started = ask("4711").await;
    let (id, seq) = (text(&started["decision_id"]), text(&started["seq"]));
    desk.ok("agent", &format!("complete {id} --seq {seq} --status suspended")).await;
    expect(&first, "4711", ["suspended"; 3]).await;
    desk.complete(&ask("4711").await, "{}").await;
    assert_eq!(expect(&first, "4711", ["success", "success", "completed"]).await["approved_by"], json!(["ann"]));
    let events = desk.json("auditor", "feed --tenant acme --once --type dare.* --type assent.approval.*").await;
    let calls = [&first["decision_id"], &other["decision_id"]];
    assert!(events.iter().all(|event| calls.contains(&&event["metadata"]["correlation_uid"])
        || event["metadata"]["event_code"] == "assent.approval.requested"));
    let records = desk.ok("auditor", "export --format dare --run r -").await.out;
    assert!(
        records.contains(r#""end_user":"4711","replacement":{"tool":"pay","payload":{"amount": 600}}"#),
        "{records}"
    );

    desk.approve(&other).await;
    let unstarted = desk.json("ann", "approval list --status approved").await;
    assert!(matches!(&unstarted[..], [one] if one["approval_id"] == withdrawn && one["status"] == "used"));
    assert!(desk.ok("ann", &format!("approval show {withdrawn}")).await.out.contains("approved, not started"));
    desk.ok("ann", &format!("approval resolve {withdrawn} deny")).await;
    assert_eq!(expect(&other, "lee", ["refused", "refused", "denied"]).await["approved_by"], json!([]));
    let erased = ask("mustermann").await;
    desk.ok("admin", "payload erase --tenant acme --matching mustermann --receipt r --yes").await;
    let call = desk.json("auditor", &format!("calls show {}", text(&erased["seq"]))).await.remove(0);
    assert_eq!(
        [&call["outcome"], &call["expiry"], &call["end_user"]],
        [&json!("expired"), &json!("void"), &Value::Null]
    );
    let status = format!("status {}", text(&erased["request_id"]));
    assert!(desk.ok("agent", &format!("{status} --subject {SUBJECT}")).await.out.contains(" expired: "));
    assert!(desk.ok("auditor", &status).await.err.contains("only the credential or subject that sent"));
    for (format, heading, cell) in [("csv --with-user", ",end_user", r#","'4711""#), ("table", "END USER", " 4711")] {
        let listed = desk.ok("auditor", &format!("calls --format {format}")).await.out;
        assert!(listed.lines().zip([heading, cell]).all(|(line, end)| line.ends_with(end)), "{listed}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_suspended_call_needs_settlement_once_it_cannot_resume() {
    let desk = Desk::start("question-suspensions").await;
    let mut ids = Vec::new();
    for (tool, arguments) in [("note", "{}"), ("pay", r#"{"amount": 1, "to": "gone"}"#), ("pay", r#"{"amount": 2}"#)] {
        let call = desk.call("a", tool, arguments).await;
        let (id, seq) = (text(&call["decision_id"]), text(&call["seq"]));
        desk.ok("agent", &format!("complete {id} --seq {seq} --status suspended")).await;
        ids.push((id.to_owned(), format!("`assent intents settle {id} --seq {seq} --status failure`")));
    }
    desk.ok("admin", "kill-switch engage --tenant acme --tool note").await;
    desk.ok("admin", "payload erase --tenant acme --matching gone --receipt r --yes").await;
    for (id, command) in &ids {
        assert!(desk.ok("auditor", &format!("calls show {id}")).await.out.contains(command), "{command}");
    }
    let settled = desk.json("admin", "intents settle --all --unreported-for 0s --status failure").await;
    assert_eq!(settled[0]["settled"], json!([ids[0].0, ids[1].0]));
    let calls = desk.json("auditor", "calls").await;
    assert_eq!(calls.iter().map(|call| text(&call["state"])).collect::<Vec<_>>(), ["failure", "failure", "suspended"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_presumed_failure_is_marked() {
    let desk = Desk::start("question-presumed-failures").await;
    for (amount, status) in [(1, "failure"), (2, "presumed-failure")] {
        let call = desk.call("a", "pay", &format!(r#"{{"amount": {amount}}}"#)).await;
        let (id, seq) = (text(&call["decision_id"]), text(&call["seq"]));
        desk.ok("agent", &format!("complete {id} --seq {seq} --status {status}")).await;
        let shown = desk.ok("auditor", &format!("calls show {id}")).await.out;
        assert_eq!(shown.contains("stays charged"), status != "failure", "{shown}");
    }
    let calls = desk.json("auditor", "calls").await;
    let outcomes: Vec<_> = calls.iter().map(|call| json!([call["state"], call["failure_presumed"]])).collect();
    assert_eq!(outcomes, [json!(["failure", false]), json!(["failure", true])]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_vote_that_granted_nothing_names_no_approver_of_an_allowed_call() {
    let desk = Desk::start("question-partial-votes").await;
    let activate = async |decision: &str| {
        desk.write("next.yaml", &super::POLICY.replace("decision: escalate", decision));
        desk.ok("admin", "policy activate next.yaml --tenant acme --environment prod").await;
    };
    let row = async || desk.ok("auditor", "calls").await.out.split_whitespace().collect::<Vec<_>>().join(" ");
    activate("decision: escalate\n    approval: {required: 2}").await;
    desk.approve(&desk.call("a", "pay", r#"{"amount": 900}"#).await).await;
    assert!(row().await.ends_with(" ann waiting -"), "{}", row().await);
    activate("decision: allow").await;
    desk.call("a", "pay", r#"{"amount": 900}"#).await;
    assert!(row().await.ends_with(" - running -"), "{}", row().await);
    let calls = desk.json("auditor", "calls").await;
    assert!(calls.len() == 1 && calls[0]["votes"][0]["approver"] == "ann", "{calls:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_call_shows_every_question_and_answer() {
    let desk = Desk::start("question-messages").await;
    let call = desk.call("a", "pay", r#"{"amount": 900}"#).await;
    let approval = text(&call["terms"]["approval_id"]);
    desk.ok("ann", &format!("approval resolve {approval} request-more-info --because why?")).await;
    desk.ok("agent", &format!("approval answer {approval} 'a refund' --subject {SUBJECT}")).await;
    desk.ok("ann", &format!("approval resolve {approval} request-more-info --because which?")).await;
    let shown = desk.json("auditor", &format!("calls show {approval}")).await.remove(0);
    let messages = [("question", "why?"), ("answer", "a refund"), ("question", "which?")];
    assert_eq!(shown["messages"], json!(messages.map(|(role, text)| json!({"role": role, "text": text}))));
    assert_eq!([&shown["question"], &shown["answer"]], [&json!("which?"), &Value::Null]);
    let shown = desk.ok("auditor", &format!("calls show {approval}")).await.out;
    let lines = shown.lines().filter_map(|line| line.split_once("  ")).map(|(label, text)| (label, text.trim()));
    assert_eq!(lines.filter(|(label, _)| ["question", "answer"].contains(label)).collect::<Vec<_>>(), messages);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dare_export_marks_a_suspension() {
    let desk = Desk::start("question-dare-suspension").await;
    let call = desk.call("r", "note", "{}").await;
    let (id, seq) = (text(&call["decision_id"]), text(&call["seq"]));
    desk.ok("agent", &format!("complete {id} --seq {seq} --status suspended")).await;
    desk.complete(&desk.call("r", "note", "{}").await, "{}").await;
    let records = desk.ok("auditor", "export --format dare --run r -").await.out;
    let records = records.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let responses = records.filter(|record| record["tool"]["status"].is_string());
    let statuses: Value =
        responses.map(|record| json!([record["tool"]["status"], record["assent"]["status"]])).collect();
    assert_eq!(statuses, json!([["unknown", "suspended"], ["success", null]]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_approval_from_before_a_restore_is_shown_as_void() {
    let mut desk = Desk::start("question-restored").await;
    let call = desk.call("r", "pay", r#"{"amount": 900}"#).await;
    desk.approve(&call).await;
    crate::recovery::restore(&mut desk.0, "lost").await;
    let show = format!("approval show {}", text(&call["terms"]["approval_id"]));
    assert_eq!(desk.json("ann", &show).await[0]["status"], "void");
    assert!(desk.json("ann", "approval list --status approved").await.is_empty());
    assert_eq!(desk.json("ann", "approval list --status void").await.len(), 1);
}
