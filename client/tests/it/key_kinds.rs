//! A secret key in place of a public one, or the reverse, is refused with a message that says so.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

use assent_ledger::keys::{PublicKey, SecretKey};

/// Runs a command, and returns its exit code and standard error.
fn assent(directory: &Path, line: &str) -> (Option<i32>, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_assent"));
    let output = command.current_dir(directory).env("HOME", directory).args(line.split(' ')).output().unwrap();
    (output.status.code(), String::from_utf8(output.stderr).unwrap())
}

/// Writes a key pair whose secret is also a valid public key, so that parsing cannot tell them apart. Returns the secret.
fn ambiguous_pair(directory: &Path) -> String {
    let seed =
        (1..=u8::MAX).map(|byte| [byte; 32]).find(|seed| hex::encode(seed).parse::<PublicKey>().is_ok()).unwrap();
    for (name, text) in
        [("root.key", hex::encode(seed)), ("root.pub", SecretKey::from_seed(&seed).public().to_string())]
    {
        fs::write(directory.join(name), format!("{text}\n")).unwrap();
        fs::set_permissions(directory.join(name), fs::Permissions::from_mode(0o600)).unwrap();
    }
    hex::encode(seed)
}

#[test]
fn a_root_key_without_a_node_needs_endorsements() {
    let directory = tempfile::tempdir().unwrap();
    ambiguous_pair(directory.path());
    fs::write(directory.path().join("file"), "c2sp.org/tlog-proof@v1\nindex 0\n\nnote\n").unwrap();
    for command in ["check-proof", "receipt verify"] {
        for origin in ["", " --origin example.org/test"] {
            let (code, error) = assent(directory.path(), &format!("{command} file --root-key root.pub{origin}"));
            assert!(code == Some(2) && error.contains("--endorsements"), "{command}: {error}");
        }
    }
}

#[test]
fn the_wrong_kind_of_key_is_named_and_never_printed() {
    let directory = tempfile::tempdir().unwrap();
    let secret = ambiguous_pair(directory.path());
    fs::copy(directory.path().join("root.pub"), directory.path().join("copy")).unwrap();
    let endorse = "keys endorse --origin example.org/test --from 0 -o out.json";
    for (line, expected) in [
        (format!("{endorse} --root-secret root.pub --log root.pub"), "root.pub is a public key"),
        (format!("{endorse} --root-secret {secret} --log root.pub"), "not a key's digits"),
        (
            format!("{endorse} --root-secret root.key --log root.key"),
            "--log takes a public key, but root.key is a secret",
        ),
        (format!("{endorse} --root-secret root.key --log {secret}"), "this is a secret key"),
        (format!("{endorse} --root-secret copy --log root.pub"), "copy is a public key"),
        ("--root-key root.key checkpoint".to_owned(), "root.key is a secret key; use root.pub"),
        (format!("--root-key {} checkpoint", "02".repeat(32)), "they may be a secret key"),
    ] {
        let (code, error) = assent(directory.path(), &line);
        assert!(code == Some(2) && error.contains(expected) && !error.contains(&secret), "{line}: {error}");
    }
    assert!(!directory.path().join("out.json").exists());
}

#[test]
fn valid_hours_still_counts_hours() {
    let directory = tempfile::tempdir().unwrap();
    ambiguous_pair(directory.path());
    for (name, flag) in [("a", "--valid-hours 2"), ("b", "--ttl 2h"), ("c", "--ttl 7200")] {
        let line =
            format!("keys operator --root-secret root.key --origin a/b --name n --token-out {name}.token -o {name}");
        let before = assent_time::now().unix_seconds();
        assert_eq!(assent(directory.path(), &format!("{line} {flag}")).0, Some(0));
        let statement: serde_json::Value =
            serde_json::from_slice(&fs::read(directory.path().join(name)).unwrap()).unwrap();
        let expires = statement["expires"].as_str().unwrap().parse::<u64>().unwrap() / 1_000_000;
        assert!((before..=assent_time::now().unix_seconds()).contains(&(expires - 7_200)), "{flag}");
    }
}

#[test]
fn filters_that_can_match_nothing_are_usage_errors() {
    let directory = tempfile::tempdir().unwrap();
    for (line, expected) in [
        ("credential list --status actve", "active, expired, revoked"),
        ("signal list --status active", "this list has no statuses"),
        ("entries --since 1h --until 2h", "--until must be later than --since"),
    ] {
        let (code, error) = assent(directory.path(), line);
        assert!(code == Some(2) && error.contains(expected), "{line}: {error}");
    }
}
