//! Diffs of bundle sources.

use std::fs;

use assent_bundles::BundleSource;
use assent_bundles::diff::{LineKind, diff};

const POLICY: &str = "name: p\nrules:\n  - {id: small, decision: allow}\n  - id: large\n    match:\n      tools:\n        - pay\n      min: 500\n";

#[test]
fn a_change_names_its_rule_and_line_endings_are_no_change() {
    let files = diff(POLICY.as_bytes(), POLICY.replace("500", "900").replace('\n', "\r\n").as_bytes());
    let hunk = &files[0].hunks[0];
    assert_eq!((files.len(), files[0].added, files[0].removed), (1, 1, 1));
    assert_eq!((hunk.section.as_str(), hunk.before_line, hunk.lines.len()), ("rules > large", 5, 5));
    assert_eq!((hunk.lines[4].kind, hunk.lines[4].text.trim()), (LineKind::Add, "min: 900"));
    assert_eq!(diff(b"", POLICY.as_bytes())[0].added, 8);
}

#[test]
fn an_archive_is_compared_file_by_file() {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("bundle.yaml"), POLICY).unwrap();
    fs::write(directory.path().join("extra.rego"), "package extra\n").unwrap();
    let files = diff(POLICY.as_bytes(), &BundleSource::read(directory.path()).unwrap().bytes);
    assert_eq!(files.iter().map(|file| (file.path.as_str(), file.added)).collect::<Vec<_>>(), [("extra.rego", 1)]);
}
