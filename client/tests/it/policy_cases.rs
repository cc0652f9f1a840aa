//! `assent policy test` as authors of policies use it: the cases of the documentation, with their variants.

use std::fs;
use std::path::Path;
use std::process::Command;

/// The YAML examples of the page about testing: a bundle, cases, and a case with variants.
fn examples() -> Vec<String> {
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/policy/testing.md");
    let page = fs::read_to_string(page).unwrap();
    let blocks = page.split("```yaml\n").skip(1).map(|rest| rest.split("```").next().unwrap().to_owned());
    blocks.collect()
}

/// Exit code, what was printed, and what went wrong.
fn test(folder: &Path, bundle: &str, cases: &str) -> (Option<i32>, String, String) {
    fs::write(folder.join("bundle.yaml"), bundle).unwrap();
    fs::write(folder.join("cases.yaml"), cases).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_assent"));
    let args = ["policy", "test", "bundle.yaml", "--cases", "cases.yaml"];
    let done = command.current_dir(folder).args(args).output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (done.status.code(), text(done.stdout), text(done.stderr))
}

#[test]
fn the_documented_cases_hold_and_their_variants_are_played() {
    let folder = tempfile::tempdir().unwrap();
    let [bundle, cases, with_facts, its_cases, variants] = examples().try_into().unwrap();
    for (bundle, cases) in [(&bundle, &cases), (&with_facts, &its_cases)] {
        let (code, out, err) = test(folder.path(), bundle, cases);
        assert_eq!(code, Some(0), "{out}{err}");
    }
    let (code, out, err) = test(folder.path(), &bundle, &variants);
    assert_eq!(code, Some(0), "{out}{err}");
    let name = "ok    closing needs approval";
    assert_eq!(out, format!("{name}\n{name} [observe]\n{name} [shadow]\n"));

    // What is expected of a variant can fail.
    for (right, wrong) in [("observe: soft", "observe: same"), ("vote: escalate", "vote: deny")] {
        let (code, out, _) = test(folder.path(), &bundle, &variants.replace(right, wrong));
        assert_eq!((code, out.matches("FAIL").count()), (Some(1), 1), "{wrong}: {out}");
    }
    let (code, _, err) = test(folder.path(), &bundle, &variants.replace("rule: ask", "rule: nobody"));
    assert!(code == Some(1) && err.contains("- id: nobody"), "{err}");
}
