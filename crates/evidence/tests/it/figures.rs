//! The page stays readable and exact however many names and entries the period has.

use crate::chain::{Chain, SINCE, fields};

#[test]
fn long_tables_end_with_an_exact_row_for_the_others() {
    let mut chain = Chain::at(SINCE);
    for agent in 0..60 {
        chain.decide((&format!("agent-{agent}"), "pay"), "deny", &[], "{}");
        chain.add("assent.credential.revoked", fields(&[("name", "old")]), None);
    }
    let page = chain.close().report(&[]).html;
    assert!(page.contains("All others (35); the 25 largest are listed</td><td class=\"n\"><b>35</b>"), "{page}");
    assert!(
        page.contains("10 later entries; the first 50 are listed. In all &ndash; Credential revoked: 60."),
        "{page}"
    );
}

#[test]
fn recorded_names_and_assertions_stay_text() {
    let mut chain = Chain::at(SINCE);
    chain.decide(("<script>\u{202e}", "<script>"), "deny", &[], "{}");
    chain.add("assent.credential.revoked", fields(&[("name", "<script>")]), None);
    let page = chain.close().report(&[r#"never allowed tool <script>x where a = "<script>""#]).html;
    assert!(page.contains("&lt;script&gt;<mark>U+202E</mark>") && !page.contains("<script"), "{page}");
    assert!(!page.to_lowercase().contains("complian"));
}

#[test]
fn the_time_to_answer_starts_at_a_request_before_the_period() {
    let mut chain = Chain::at(SINCE - 90);
    chain.hold("{}");
    chain.seconds = SINCE;
    chain.vote("ada", "pending", 1);
    chain.seconds = SINCE + 7_200;
    chain.vote("ben", "used", 2);
    let page = chain.close().report(&[]).html;
    let total =
        ["2", "1 min 30 s", "1 h 1 min", "2 h 1 min"].map(|cell| format!("<td class=\"n\">{cell}</td>")).concat();
    assert!(page.contains(&total), "{page}");
}

#[test]
fn discarded_approvals_are_counted() {
    let mut chain = Chain::at(SINCE);
    chain.hold("{}");
    chain.vote("revoked", "pending", 1);
    chain.vote("ada", "pending", 1);
    chain.vote("ben", "used", 2);
    assert!(chain.close().report(&[]).html.contains("Approvals discarded at a later vote: 1."));
}

#[test]
fn a_period_before_the_tenant_says_so() {
    let report = Chain::default().close().report(&[]);
    assert!(report.predates_tenant && report.html.contains("The tenant did not exist in this period"));
}
