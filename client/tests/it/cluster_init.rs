//! The first stage of `assent cluster init`: bad flags write nothing, and no repetition replaces a key.

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;

use crate::home::Home;

const HOSTS: &str = "--origin a.test/b --archive worm --nodes n1=127.0.0.1:1,n2=127.0.0.1:5,n3=127.0.0.1:9";

fn init(home: &Home, flags: &str) -> (bool, String) {
    home.run(&["cluster", "init"].into_iter().chain(flags.split_whitespace()).collect::<Vec<_>>())
}

#[test]
fn bad_flags_are_explained_and_write_nothing() {
    let home = Home::new();
    let one = "--origin a.test/b --nodes n1=127.0.0.1";
    for (flags, cause) in [
        (String::new(), "no cluster.json"),
        (one.to_owned(), "--archive is required"),
        ("--origin a.test/b --archive worm".to_owned(), "--nodes or --kubernetes"),
        (format!("{one},n2=127.0.0.2 --archive worm"), "not 2"),
        (format!("{one},n1=127.0.0.2 --archive worm"), "two nodes are named n1"),
        (format!("{one},n2=127.0.0.1:7413 --archive worm"), "overlap"),
        (format!("{one} --archive s3://books"), "needs --lock-mode"),
        (format!("{one} --archive s3://books --lock-mode compliance"), "--lock-days"),
        (format!("{one} --archive worm --lock-mode none"), "only to an s3://"),
        (format!("{one} --archive ftp://books"), "expected s3://"),
        (format!("{one} --archive worm --backup ./worm/"), "must differ"),
        (format!("{one} --archive gs://books/a --backup gs://books/b"), "different buckets"),
        (format!("{one} --archive worm --backup s3://key:secret@spare"), "--backup: only the bucket's name"),
        (format!("{one} --archive worm --tenant Acme"), "--tenant"),
        (format!("{one} --archive worm --root-secret missing.key"), "missing.key"),
        ("--origin a.test/b --kubernetes fleet --image i --archive c".to_owned(), "NAMESPACE/RELEASE"),
        ("--origin a.test/b --kubernetes a/b --image i --archive /mnt".to_owned(), "Kubernetes resource"),
    ] {
        let (is_success, output) = init(&home, &flags);
        assert!(!is_success && output.contains(cause), "{flags}: {output}");
        assert_eq!(fs::read_dir(home.path("")).unwrap().count(), 0, "{flags}");
    }
    home.write("keys/storage.key", "another ledger's");
    assert!(init(&home, HOSTS).1.contains("storage.key already exists"));
    assert!(!home.path("cluster.json").exists() && home.read("keys/storage.key") == "another ledger's");
}

#[test]
fn an_interrupted_first_stage_is_discarded_or_completed() {
    let home = Home::new();
    home.write(".assent-init.unfinished/keys/storage.key", "half");
    home.write("tenants.yaml", "mine");
    assert!(init(&home, HOSTS).0);
    let storage = home.read("keys/storage.key");
    assert_eq!(
        (storage.len(), home.read("n2/storage.key"), home.read("tenants.yaml")),
        (65, storage.clone(), "mine".into())
    );
    for secret in ["keys/root.key", "keys/ca.key", "keys/operator.token", "n1/node.key", "n1/log.key", "n1"] {
        assert_eq!(fs::metadata(home.path(secret)).unwrap().permissions().mode() & 0o077, 0, "{secret}");
    }
    assert!(!home.path("n1/root.key").exists() && !home.path("n1/ca.key").exists());

    // The state after a crash between two moves.
    fs::create_dir_all(home.path(".assent-init.complete/keys")).unwrap();
    for name in ["cluster.json", "n2", "keys/storage.key"] {
        fs::rename(home.path(name), home.path(".assent-init.complete").join(name)).unwrap();
    }
    // The operator has moved this one to its host.
    fs::remove_dir_all(home.path("n3")).unwrap();
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let (is_success, output) = init(&home, &format!("{HOSTS} --wait 0 --endpoint {}", silent.local_addr().unwrap()));
    assert!(!is_success && output.contains("gave up waiting") && output.contains("n2/assentd.toml"), "{output}");
    assert_eq!([home.read("keys/storage.key"), home.read("n2/storage.key")], [storage.clone(), storage]);
    assert!(!home.path("n3").exists() && !home.path(".assent-init.complete").exists());
    assert!(init(&home, &HOSTS.replace("a.test/b", "a.test/c")).1.contains("differ from cluster.json"));
}
