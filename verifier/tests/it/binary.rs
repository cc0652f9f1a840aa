//! The real binary: exit codes, output forms, what it links, and how fast it is.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::support::ledger_builder::*;
use tempfile::TempDir;

fn run(dir: &Path, more: &[&str]) -> (i32, String) {
    let key = root_key().public().to_string();
    let mut command = Command::new(env!("CARGO_BIN_EXE_assent-verify"));
    let output = command.arg(dir).args(["--root-key", &key]).args(more).output().unwrap();
    let text = [output.stdout, output.stderr].concat();
    println!("$ assent-verify DIR --root-key HEX {}\n{}", more.join(" "), String::from_utf8_lossy(&text));
    (output.status.code().unwrap(), String::from_utf8(text).unwrap())
}

#[test]
fn each_verdict_has_its_exit_code() {
    let dir = TempDir::new().unwrap();
    let (ledger, spans) = archive(dir.path());
    let known = dir.path().join("known");
    fs::write(&known, &ledger.checkpoints[2].1).unwrap();
    let known = known.to_str().unwrap();
    let (code, text) = run(dir.path(), &[]);
    assert_eq!(code, 0);
    assert!(text.starts_with("VALID up to size "));
    let (code, text) = run(dir.path(), &["--known-checkpoint", known, "--json"]);
    assert_eq!(code, 0);
    let value = assent_ledger::json::parse(text.trim_end().as_bytes()).unwrap();
    assert_eq!(value.get("verdict").unwrap().as_str(), Some("VALID"));
    let (code, text) = run(dir.path(), &["--quiet"]);
    assert_eq!((code, text.lines().count()), (0, 1));

    let bundle = spans[1].join("tenants").join(ledger.opaque_of("acme").to_string()).join("bundle");
    let good = fs::read(&bundle).unwrap();
    let mut bad = good.clone();
    bad[900] ^= 1;
    fs::write(&bundle, bad).unwrap();
    assert_eq!(run(dir.path(), &[]).0, 10);
    fs::write(&bundle, good).unwrap();

    let other = TempDir::new().unwrap();
    let mut fork = Ledger::new(origin());
    fork.time += 9;
    for entries in [9, 12, 10] {
        traffic(&mut fork, entries);
        fork.seal(other.path());
    }
    assert_eq!(run(other.path(), &["--known-checkpoint", known]).0, 11);
    assert_eq!(run(dir.path(), &["--tenant", &"0".repeat(64), "--quiet"]).0, 13);
    let checkpoint = fs::read_to_string(spans[2].join("checkpoint")).unwrap();
    let alone: Vec<&str> = checkpoint.lines().filter(|l| !l.contains("/node/")).collect();
    fs::write(spans[2].join("checkpoint"), format!("{}\n", alone.join("\n"))).unwrap();
    assert_eq!(run(dir.path(), &[]).0, 14);
    fs::remove_dir_all(&spans[2]).unwrap();
    assert_eq!(run(dir.path(), &["--known-checkpoint", known]).0, 12);
    assert_eq!(run(dir.path(), &["--known-checkpoint", "/nowhere"]).0, 2);
    assert_eq!(run(dir.path(), &["--unknown"]).0, 2);
    assert_eq!(run(dir.path(), &["--help"]).0, 0);
}

#[test]
fn several_ledgers_need_a_choice() {
    let dir = TempDir::new().unwrap();
    archive(dir.path());
    let mut other = Ledger::new(assent_ledger::ids::Origin::new("assent.example/other").unwrap());
    traffic(&mut other, 3);
    other.seal(dir.path());
    assert_eq!(run(dir.path(), &["--quiet"]).0, 2);
    assert_eq!(run(dir.path(), &["--quiet", "--origin", "assent.example/other"]).0, 0);
    assert_eq!(run(dir.path(), &["--quiet", "--origin", "assent.example/third"]).0, 13);
}

#[test]
fn spans_longer_than_a_buffer_confirm_the_receipts_of_several_files() {
    let dir = TempDir::new().unwrap();
    let mut ledger = Ledger::new(origin());
    for _ in 0..3 {
        for number in 0..2_000 {
            ledger.tenant_entry(["acme", "borealis", "cumulus", "delta"][number % 4], None);
        }
        ledger.seal(dir.path());
    }
    let entries = ledger.checkpoints.last().unwrap().0;
    let receipts = dir.path().join("receipts");
    let lines: Vec<Vec<u8>> = ledger.receipts(entries - 3_000).into_iter().take(3_000).collect();
    fs::write(&receipts, lines.join(&b'\n')).unwrap();
    let mut options = assent_verifier::Options::new(dir.path(), root_key().public());
    options.receipts = vec![receipts.clone(), receipts];
    let report = assent_verifier::verify(&options).unwrap();
    assert_eq!((report.coverage.size, report.coverage.receipts.confirmed), (entries, 6_000), "{}", report.to_text());
}
