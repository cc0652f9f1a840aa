//! Stored reports keep verifying, and `assent-verify report` answers their assertions. `testdata/evidence/make-report.sh` has their story.

use std::fs;

use tempfile::TempDir;

use crate::support::evidence::Sample;
use crate::support::report::{CHAIN, FINDINGS, REPORTS, expect, stored};

#[test]
fn stored_reports_verify_with_an_exit_code_for_each_answer() {
    let [asserted, holding, interim] = REPORTS.map(|name| Sample::report(name).verify_with_payloads());
    assert!([&asserted, &holding, &interim].iter().all(|(_, text)| text.starts_with("VALID: ")), "{asserted:?}");
    expect(holding, 0, &["complete for the period; assertions: 1 of 1 hold"]);
    expect(interim, 21, &["complete only up to entry", "the end of the period is not sealed"]);
    let answers = [
        "assertion 1 UNDECIDABLE: No call to tool `payouts.send` where `amount > 10000 and amount < 100000` ran with fewer than 2 approvers.",
        "Examined 6 matching calls that were allowed; the arguments met the condition in 2.",
        "assertion 2 VIOLATED: No call ran despite the policy verdict `deny`.",
        "assertion 3 HOLDS, NO CALL MATCHED",
        "2 of 6 hold (1 with NO MATCHING CALL)",
        "assertion 4 HOLDS:",
        "assertion 5 VIOLATED",
        "may have run, but the period records no execution",
    ];
    expect(asserted, 20, &answers);
}

/// The page without markup, with `|` between cells.
fn plain(page: &str) -> String {
    let marked = page.replace("</td>", "|");
    marked.split('<').map(|part| part.split_once('>').map_or(part, |(_, text)| text)).collect()
}

#[test]
fn the_page_has_the_figures_of_the_story() {
    let page = plain(&Sample::report("asserted").page());
    for row in [
        "spiffe://dunmore/agent/claims|8|2|0|3|1|1|1|",
        "spiffe://dunmore/agent/intake|4|1|1|0|0|0|2|",
        "ada@dunmore.example|4|3|0|0|0|1|100%|",
        "ben@dunmore.example|4|1|1|1|1|0|66%|",
        "\n7|0|4|1|1|0|0|",
        "payouts.send|claims|Reported as unknown|",
        "payouts.send|claims|No outcome reported|",
        "Kill switch engaged target tool, name payouts.send|admin@dunmore.example|",
        "Credential revoked name ben|",
        "Run quarantined run run-intake-800",
        "audit|none recorded|auditor|tenant|",
        "retention period was 2,555 days",
        "Retention set days 3650",
        "Approvals discarded at a later vote: 1.",
    ] {
        assert!(page.contains(row), "{row}\n{page}");
    }
    assert!(!page.contains("Credential revoked name ada"), "the entry after the period is not counted");
    assert!(Sample::report("interim").page().contains("The period was not over"));
    assert!(Sample::report("asserted").files.values().all(|bytes| !String::from_utf8_lossy(bytes).contains("C-1001")));
}

#[test]
fn format_2_counts_a_call_in_the_period_of_its_request_and_a_resumption_never() {
    let [before, after] = ["before", "report"].map(|name| Sample::load("lifecycle", name));
    expect(before.verify_report(&[]), 0, &["VALID: "]);
    expect(after.verify_report(&["--json"]), 22, &[r#""page_result":"holds""#, r#""examined":"3""#]);
    assert!(plain(&before.page()).contains("agent|1|0|0|0|0|1|0|"));
    let page = plain(&after.page());
    for row in ["agent|4|1|1|1|0|1|0|", "wire -&gt; pay|1|", "\n3|0|1|0|0|0|0|", "agent|Expired while suspended|"] {
        assert!(page.contains(row), "{row}\n{page}");
    }
    let paused = Sample::load("lifecycle", "paused");
    expect(paused.verify_report(&[]), 0, &["VALID: "]);
    assert!(!page.contains("|Suspended|") && plain(&paused.page()).contains("pay|agent|Suspended|"));
}

#[test]
fn without_payloads_the_results_are_not_checked() {
    let holding = Sample::report("holding");
    expect(holding.verify_report(&[]), 22, &["FIGURES VALID, ASSERTIONS NOT CHECKED: ", "assertion 1 NOT CHECKED"]);
    let json = [r#""verdict":"ASSERTIONS_NOT_CHECKED""#, r#""result":"not_checked""#, r#""page_result":"holds""#];
    expect(holding.verify_report(&["--json"]), 22, &json);
    expect(Sample::report("interim").verify_report(&[]), 21, &["VALID: "]);
}

#[test]
fn keys_and_the_archive_give_the_same_answer_as_payloads() {
    let asserted = Sample::report("asserted");
    let options = ["--payload-keys", &stored("payload-keys"), "--archive", &stored("archive")];
    let with_payloads = asserted.verify_report(&["--payloads", &stored("payloads"), "--archive", &stored("archive")]);
    assert_eq!(asserted.verify_report(&options), with_payloads);
    expect(with_payloads, 20, &["VALID: ", "outside      the archive up to size"]);
}

#[test]
fn format_1_is_checked_as_issued_and_contradicted_by_todays_comparison() {
    let mut sample = Sample::report("holding");
    let (_, assertion) = sample.contents.about.last_mut().unwrap();
    *assertion = format!("{} where has(args.to)", assertion.split_once(" where ").unwrap().0);
    let absent = |line: &str| format!("{} 1 false 1\n", line.split_once(' ').unwrap().0);
    let findings: String = sample.text(FINDINGS).lines().map(absent).collect();
    sample.files.insert(FINDINGS.to_owned(), findings.into_bytes());
    let parts = ["VALID AS ISSUED, BUT", "assertion 1 VIOLATED", "The page's result (holds) compared"];
    expect(sample.render_report().sign(1).verify_with_payloads(), 20, &parts);
}

#[test]
fn withheld_payloads_are_undecidable_and_damaged_ones_are_an_error() {
    let (holding, dir) = (Sample::report("holding"), TempDir::new().unwrap());
    let with = |lines: String| {
        let path = dir.path().join("payloads");
        fs::write(&path, lines).unwrap();
        holding.verify_report(&["--payloads", path.to_str().unwrap()])
    };
    let payloads = fs::read_to_string(stored("payloads")).unwrap();
    expect(with(payloads.replace('\n', "\r\n")), 0, &["VALID: "]);
    expect(with(format!("\u{feff}{payloads}")), 0, &["VALID: "]);
    expect(with(String::new()), 21, &["Your file lacks these arguments"]);
    expect(
        holding.verify_report(&["--assert", "never ran where amount > 1"]),
        22,
        &["Supply the arguments with --payloads"],
    );
    expect(with(String::new()), 21, &["ASSERTIONS NOT CHECKED", "erased or withheld", "unconfirmed result is: holds"]);
    expect(with(payloads.replace('\n', "20\n")), 2, &["malformed or damaged"]);
    expect(with(fs::read_to_string(stored("payload-keys")).unwrap()), 2, &["malformed or damaged"]);
}

#[test]
fn a_reader_can_check_other_assertions() {
    let check = |assertion| {
        Sample::report("holding").verify_report(&["--payloads", &stored("payloads"), "--assert", assertion])
    };
    // The agent asked for 30,000, and an approver lowered it to 12,000.
    expect(check("never requested where amount = 30000"), 20, &["VALID: ", "assertion 2 VIOLATED", "not on the page"]);
    expect(check("never ran where amount = 12000"), 20, &["assertion 2 VIOLATED"]);
    expect(check("never ran where amount = 30000"), 21, &["met the condition in 0"]);
    expect(check("never ran with fewer than 3 approvers where amount = 20000"), 20, &["assertion 2 VIOLATED"]);
}

#[test]
fn the_page_does_not_depend_on_how_the_chain_is_split() {
    let mut split = Sample::report("asserted");
    let (chain, findings) = (split.text(CHAIN), split.text(FINDINGS));
    split.files.remove(FINDINGS);
    for (index, line) in chain.split_inclusive('\n').enumerate() {
        let seq = assent_evidence::Record::parse(line.trim_end().as_bytes()).unwrap().seq;
        let own: String = findings.split_inclusive('\n').filter(|line| line.starts_with(&format!("{seq} "))).collect();
        split.files.insert(format!("chain/{index:04}.jsonl"), line.into());
        split.files.extend((!own.is_empty()).then(|| (format!("findings/{index:04}.txt"), own.into())));
    }
    expect(split.sign(1).verify_with_payloads(), 20, &["VALID: ", "the arguments met the condition in 2"]);
    split.files.remove("chain/0005.jsonl");
    expect(split.sign(1).verify_with_payloads(), 12, &["chain/0005.jsonl is missing"]);
}

#[test]
fn each_command_names_the_other_for_its_directories() {
    let (verdict, text) = Sample::report("holding").verify(&[]);
    assert!(verdict.is_none() && text.contains("assent-verify report"), "{text}");
    expect(Sample::current("period").verify_report(&[]), 2, &["assent-verify evidence"]);
}

#[test]
fn an_assertions_file_in_a_legacy_encoding_is_named_as_such() {
    let dir = TempDir::new().unwrap();
    let path = dir.path().join("assertions");
    fs::write(&path, b"never ran tool gr\xf6\xdfe").unwrap();
    let arguments = ["report", "--assertions", path.to_str().unwrap()].map(str::to_owned);
    let error = assent_verifier::evidence::report::parse(arguments).unwrap_err().to_string();
    assert!(error.contains("save it as UTF-8"), "{error}");
}
