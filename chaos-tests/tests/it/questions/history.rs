//! `assent policy history`.

use super::{Desk, POLICY, text};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_kind_of_change_has_its_author_and_its_diff() {
    let desk = Desk::start("question-history").await;
    desk.write("next.yaml", &POLICY.replace("min: 500", "min: 9000"));
    desk.write("stop.yaml", "rules:\n  - {id: stop, match: {tool: pay}, decision: deny}\n");
    desk.write("none.yaml", "rules: []\n");
    desk.write(
        "base.yaml",
        "name: base\nversion: \"1\"\nrules:\n  - {id: secret, match: {toolClass: shell}, decision: deny}\n",
    );
    for command in ["activate next.yaml", "runtime stop.yaml", "runtime none.yaml", "rollback"] {
        desk.ok("admin", &format!("policy {command} --tenant acme --environment prod")).await;
    }
    desk.ok("operator", "tenant configure acme --observe").await;
    desk.ok("operator", "policy activate base.yaml --tenant - --environment *").await;

    let changes = desk.json("auditor", "policy history").await;
    let kinds: Vec<&str> = changes.iter().map(|change| text(&change["kind"])).collect();
    assert_eq!(kinds, ["bundle", "bundle", "bundle", "runtime", "runtime", "bundle", "settings", "baseline"]);
    let since = text(&changes[2]["time"]);
    let shown = desk.ok("auditor", &format!("policy history --environment prod --since {since}")).await.out;
    let mut rest = shown.as_str();
    for part in [
        "credential:admin activated policy",
        "rules > large",
        "-     match: {tool: pay, parameters: {amount: {min: 500}}}",
        "+     match: {tool: pay, parameters: {amount: {min: 9000}}}",
        "+   - {id: stop",
        "removed the runtime rules of prod",
        "reactivated policy",
        "mode from enforce to observe",
        "baseline",
        "may not read it",
    ] {
        rest = rest.split_once(part).unwrap_or_else(|| panic!("no {part} in order: {shown}")).1;
    }
    assert!(!shown.contains("secret") && !shown.contains("chaos"), "{shown}");
    assert_eq!(desk.ok("auditor", "policy history --brief -n 3").await.out.lines().count(), 3);
    desk.refused("auditor", "policy history --environment prd", "there is no environment prd").await;
}
