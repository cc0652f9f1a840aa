//! Stored evidence directories keep verifying, also after ordinary copying.

use std::fs;

use assent_evidence::PAGE;
use assent_verifier::Verdict;
use tempfile::TempDir;

use crate::support::evidence::{SAMPLES, Sample};

#[test]
fn stored_directories_verify_with_their_page() {
    Sample::current("run")
        .expect(Verdict::Valid, "VALID: 10 entries of assent.local/dev and their page; completeness is not proven");
    Sample::current("decision")
        .expect(Verdict::Valid, "VALID: 5 entries of assent.local/dev and their page; completeness is not proven");
    Sample::current("period")
        .expect(Verdict::Valid, "VALID: 18 entries of assent.local/dev and their page; complete for the period");
}

#[test]
fn directories_of_the_last_release_verify_without_their_page() {
    for name in SAMPLES {
        let sample = Sample::load("fd046c0", name);
        let (verdict, text) = sample.verify(&[]);
        assert!(verdict == Some(Verdict::Valid) && text.starts_with("ENTRIES VALID, PAGE NOT CHECKED: "), "{text}");
        assert_eq!(sample.verify(&["--require-page"]).0, Some(Verdict::Untrusted));
    }
}

#[test]
fn side_files_are_a_notice_and_a_wrapping_directory_is_skipped() {
    let (mut sample, dir) = (Sample::current("run"), TempDir::new().unwrap());
    for path in ["index.html:Zone.Identifier", ".git/objects/ab/cd", "entries/@eaDir/x/y", "payloads/.DS_Store"] {
        sample.files.insert(path.to_owned(), b"x".to_vec());
    }
    sample.write(&dir.path().join("case"));
    fs::create_dir(dir.path().join("__MACOSX")).unwrap();
    let (_, text) = sample.verify_at(dir.path(), &[]);
    assert!(text.starts_with("VALID: ") && text.contains("notice       5 side files"), "{text}");

    // The inner directory's verdict must not seem to cover a page next to it.
    fs::write(dir.path().join(PAGE), "forged").unwrap();
    let (verdict, text) = sample.verify_at(dir.path(), &[]);
    assert!(verdict.is_none() && text.contains("is not an evidence directory"), "{text}");
}

#[test]
fn converted_line_endings_are_named_as_the_cause() {
    for path in ["contents", PAGE, "salts"] {
        let mut sample = Sample::current("run");
        let converted = String::from_utf8_lossy(&sample.files[path]).replace('\n', "\r\n");
        sample.files.insert(path.to_owned(), converted.into_bytes());
        sample.expect(Verdict::Invalid, &format!("{path}: its line endings were converted"));
    }
}

#[test]
fn format_2_counts_a_repeated_call_once_and_names_who_changed_it() {
    for name in SAMPLES {
        Sample::load("evidence-2", name).expect(Verdict::Valid, "VALID: ");
    }
    let sample = Sample::load("evidence-2", "repeated");
    sample.expect(Verdict::Valid, "VALID: ");
    let page = sample.page();
    for text in [
        "1 on this page: 1 allowed with changes after approval",
        "votes</dt><dd>2</dd>",
        "An approver changed the call",
    ] {
        assert!(page.contains(text), "{text}\n{page}");
    }
    assert_eq!(page.matches("This decision was superseded by").count(), 3);
    assert!(!page.contains("The policy replaced"));
}

#[test]
fn format_4_has_one_row_for_each_call_and_follows_it_into_other_runs() {
    let [run, period] = ["run", "period"].map(|name| Sample::load("lifecycle", name));
    let texts =
        ["1 on this page: 1 allowed after approval", "Which invoice?", "Invoice 7", "resumed its", "Verified; see"];
    let totals =
        "5 on this page: 1 allowed, 1 allowed after approval, 1 allowed with changes, 1 approved, 1 held for approval";
    let first = period.proven().records.into_iter().find(|record| record.kind == "dare.policy.decision").unwrap();
    assert!(period.page().contains(&format!("</thead>\n<tr><td><a href=\"#entry-{}\">", first.seq)));
    let rows = [totals, "withdrew the approval", "became void", "suspended and never resumed", " &rarr; "];
    for (sample, texts) in [(run, texts), (period, rows)] {
        sample.expect(Verdict::Valid, "VALID: ");
        let page = sample.page();
        assert!(texts.iter().all(|text| page.contains(text)), "{page}");
    }
}
