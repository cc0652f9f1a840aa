//! `assentd` never overwrites a key file.

use std::fs;
use std::path::Path;
use std::process::Output;

use crate::program::{CONFIG, assentd, text, write_files};

const DEV_KEYS: [&str; 6] = ["root.key", "log.key", "storage.key", "operator.token", "node.key", "client.key"];

/// Runs a development node until it is idle.
fn dev(folder: &Path) -> Output {
    assentd(folder, &["--dev", "--data", ".", "--port", "0", "--idle-exit", "1"])
}

fn assert_fails(output: &Output, words: &str) {
    assert!(output.status.code() == Some(1) && text(&output.stderr).contains(words), "{words}: {output:?}");
}

#[test]
fn a_development_node_keeps_its_keys_when_other_files_are_missing() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let keys = || DEV_KEYS.map(|name| fs::read(folder.join(name)).ok());
    let remove = |names: &[&str]| names.iter().for_each(|name| fs::remove_file(folder.join(name)).unwrap());
    assert!(dev(folder).status.success());
    let before = keys();

    remove(&["client.toml", "root.pub"]);
    let output = dev(folder);
    assert!(output.status.success(), "{output:?}");
    assert!(keys() == before && folder.join("client.toml").exists() && folder.join("root.pub").exists());

    remove(&["client.toml", "ca.pem"]);
    assert_fails(&dev(folder), "ca.pem is missing");
    assert_eq!(keys(), before);

    remove(&["node.key", "client.key", "storage.key"]);
    assert_fails(&dev(folder), "storage.key");
    assert!(!folder.join("storage.key").exists(), "a lost key is not replaced with a new one");
}

#[test]
fn init_overwrites_neither_a_key_named_as_its_output_nor_the_keys_of_a_node() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    write_files(folder, 2095);
    fs::write(folder.join("n1.toml"), CONFIG).unwrap();
    let init = |out| assentd(folder, &["init", "--config", "n1.toml", "--out", out]);
    let read = |name: &str| fs::read(folder.join(name)).unwrap();
    for key in ["storage.key", "n.key"] {
        let before = read(key);
        assert_fails(&init(key), "will not be overwritten");
        assert_eq!(read(key), before);
    }
    assert!(init("identity.json").status.success());
    let keys = || ["data/node/cosigner.key", "data/node/receipt.key"].map(read);
    let before = keys();

    // The state after a crash just before the id is written.
    fs::remove_file(folder.join("data/node/id")).unwrap();
    assert!(init("identity.json").status.success());
    assert_eq!(keys(), before);

    fs::remove_file(folder.join("data/node/id")).unwrap();
    fs::create_dir(folder.join("data/raft")).unwrap();
    assert_fails(&init("identity.json"), "restore that file");
    assert_eq!(keys(), before);
}
