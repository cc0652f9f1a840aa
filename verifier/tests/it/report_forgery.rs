//! Invariant: a forger who edits a report and signs it again never gets VALID for a figure or a result that the entries do not prove.

use std::sync::LazyLock;

use assent_evidence::report::ReportStatement;
use assent_evidence::{PAGE, Record};
use proptest::prelude::*;
use proptest::sample::Index;

use crate::evidence_forgery::tamper;
use crate::support::evidence::Sample;
use crate::support::report::{CHAIN, FINDINGS, REPORTS, expect};

static ORIGINALS: LazyLock<[Sample; 3]> = LazyLock::new(|| REPORTS.map(Sample::report));

fn drop_line(sample: &mut Sample, path: &str, at: impl Fn(usize) -> usize) {
    let Some(bytes) = sample.files.get_mut(path).filter(|bytes| !bytes.is_empty()) else { return };
    let mut lines: Vec<&[u8]> = bytes.split_inclusive(|byte| *byte == b'\n').collect();
    lines.remove(at(lines.len()));
    *bytes = lines.concat();
}

#[test]
fn an_edited_page_or_entry_is_invalid() {
    let mut sample = Sample::report("asserted");
    expect(
        sample.clone().replace(PAGE, "<b>Violated</b>", "<b>Holds</b>").sign(1).verify_report(&[]),
        10,
        &["the page differs"],
    );
    let changed = sample.clone().replace(CHAIN, r#""engaged":true"#, r#""engaged":false"#).sign(1).verify_report(&[]);
    expect(changed, 10, &["one of them was altered"]);
    let last =
        sample.clone().replace(CHAIN, r#"{"name":"ada","token"#, r#"{"name":"eve","token"#).sign(1).verify_report(&[]);
    expect(last, 10, &["a different entry than the chain's last"]);
    sample.files.insert("payloads/x".to_owned(), Vec::new());
    expect(sample.sign(1).verify_report(&[]), 10, &["this file is not part"]);
}

#[test]
fn every_dropped_entry_is_noticed() {
    let original = Sample::report("interim");
    for line in 0..original.text(CHAIN).lines().count() {
        let mut sample = original.clone();
        drop_line(&mut sample, CHAIN, |_| line);
        expect(sample.sign(1).verify_report(&[]), 12, &["is missing"]);
    }
}

#[test]
fn a_flipped_result_is_never_plainly_valid() {
    let flipped =
        |to: &str| Sample::report("asserted").replace(FINDINGS, " 5 true ", to).render_report().sign(1).clone();
    let denied = flipped(" 5 false ");
    assert_ne!(denied.page(), Sample::report("asserted").page());
    expect(denied.verify_with_payloads(), 10, &["contradict the stated result of assertion 5"]);
    let withheld = flipped(" 5 unavailable ");
    expect(withheld.verify_with_payloads(), 20, &["assertion 5 VIOLATED", "unconfirmed result is: undecidable"]);
    // The arguments are erased, so nobody can contradict this one.
    let invented =
        Sample::report("asserted").replace(FINDINGS, " 1 unavailable ", " 1 false ").render_report().sign(1).clone();
    expect(invented.verify_with_payloads(), 20, &["assertion 1 UNDECIDABLE", "unconfirmed result is: holds"]);
    for (_, text) in [denied.verify_report(&[]), withheld.verify_with_payloads(), invented.verify_with_payloads()] {
        assert!(text.starts_with("FIGURES VALID, ASSERTIONS NOT CHECKED: "), "{text}");
    }
}

/// The tenant's entries in the period that a report states, taken from the original.
fn true_entries(forged: &Sample, original: &Sample) -> Vec<u64> {
    let selector = ReportStatement::parse(&forged.contents.about).unwrap().unwrap().common.selector;
    let chain = original.text(CHAIN);
    let records = chain.lines().map(|line| Record::parse(line.as_bytes()).unwrap());
    let within =
        records.filter(|r| selector.since.is_none_or(|t| r.time >= t) && selector.until.is_none_or(|t| r.time < t));
    within.map(|record| record.seq).collect()
}

/// Compares a page with the original report, without using the renderer.
fn assert_states_only_the_truth(forged: &Sample, original: &Sample) {
    let (page, truth, entries) = (forged.page(), original.page(), true_entries(forged, original));
    let stated = [format!("has {} entr", entries.len()), format!("covers only the {} entr", entries.len())];
    assert!(
        stated.iter().any(|text| page.contains(text)) || (entries.is_empty() && page.contains("no part of the period"))
    );
    assert!(original.text(CHAIN).ends_with(&forged.text(CHAIN)));
    if entries != true_entries(original, original) {
        return;
    }
    // A changed assertion is another question. Without the lead-in, answers can only be untimed or undecidable.
    let has_lead_in = forged.files[CHAIN] == original.files[CHAIN];
    for row in page.lines().filter(|line| line.starts_with("<tr") && has_lead_in) {
        assert!(truth.contains(row), "{row}");
    }
    let results = |page: &str| -> Vec<(String, bool)> {
        let articles = page.split("<article").skip(1);
        articles.map(|article| (article.lines().nth(2).unwrap().to_owned(), article.contains("<b>Holds"))).collect()
    };
    for (sentence, _) in results(&page).into_iter().filter(|(_, holds)| *holds) {
        let was_open = truth.contains("Interim report");
        assert!(was_open || !results(&truth).contains(&(sentence.clone(), false)), "{sentence}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 400, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn no_tampering_gives_valid_for_an_unproven_figure_or_result(
        sample in 0..REPORTS.len(),
        changes in prop::collection::vec((0..9u8, any::<Index>(), any::<Index>(), 0..128u8), 1..3),
        renders in any::<bool>(),
        has_payloads in any::<bool>(),
        key in any::<u8>(),
    ) {
        let original = &ORIGINALS[sample];
        let mut forged = original.clone();
        for change @ (kind, _, at, byte) in changes {
            match kind {
                6 => drop_line(&mut forged, [CHAIN, FINDINGS][usize::from(byte % 2)], |lines| at.index(lines)),
                7 => (0..byte % 20).for_each(|_| drop_line(&mut forged, CHAIN, |_| 0)),
                8 if forged.files.contains_key(FINDINGS) => {
                    let words = ["true", "false", "incomparable", "unavailable"];
                    let flipped = forged.text(FINDINGS).replace(at.get(&words), words[usize::from(byte % 4)]);
                    forged.files.insert(FINDINGS.to_owned(), flipped.into());
                }
                _ => tamper(&mut forged, change),
            }
        }
        if renders {
            forged.render_report();
        }
        forged.sign(key);
        let (_, text) = if has_payloads { forged.verify_with_payloads() } else { forged.verify_report(&[]) };
        if text.starts_with("VALID") {
            prop_assert!(renders || forged.page() == original.page());
            prop_assert!(forged.files.get(FINDINGS).is_none_or(|findings| findings.is_empty() || *findings == original.files[FINDINGS]));
            assert_states_only_the_truth(&forged, original);
        }
    }
}
