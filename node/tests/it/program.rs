//! Exit codes and messages of `assentd`.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output};

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair, SanType, date_time_ymd};

pub const CONFIG: &str = r#"
name = "n1"
origin = "assent.test/one"
data_dir = "data"
listen = { client = "127.0.0.1:1", peer = "127.0.0.1:2", http = "127.0.0.1:3" }
tls = { ca = "ca.pem", cert = "n.pem", key = "n.key" }
keys = { log = "log.key", storage = "storage.key" }
anchor = { directory = "worm" }
"#;

pub fn assentd(folder: &Path, args: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_assentd")).current_dir(folder).args(args).output().unwrap()
}

pub fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).unwrap()
}

/// What the configuration names: keys and certificates, the latter good until `year`.
pub fn write_files(folder: &Path, year: i32) {
    let write = |name: &str, text: String| {
        let path = folder.join(name);
        std::fs::write(&path, text).unwrap();
        std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o440)).unwrap();
    };
    write("log.key", "01".repeat(32));
    write("storage.key", "02".repeat(32));
    let mut authority = CertificateParams::default();
    authority.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    let authority = CertifiedIssuer::self_signed(authority, KeyPair::generate().unwrap()).unwrap();
    let mut own = CertificateParams::new(vec!["127.0.0.1".to_owned()]).unwrap();
    own.subject_alt_names.push(SanType::URI("spiffe://assent/node/n1".try_into().unwrap()));
    own.not_after = date_time_ymd(year, 12, 16);
    let key = KeyPair::generate().unwrap();
    write("ca.pem", authority.pem());
    write("n.pem", own.signed_by(&key, &authority).unwrap().pem());
    write("n.key", key.serialize_pem());
}

#[test]
fn a_check_looks_at_everything_that_the_configuration_names() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let said = |text: String| {
        std::fs::write(folder.join("n1.toml"), text).unwrap();
        let output = assentd(folder, &["config", "check", "--config", "n1.toml"]);
        assert_eq!(output.status.code(), Some(1), "{output:?}");
        self::text(&output.stderr)
    };
    let missing = said(CONFIG.to_owned());
    for file in ["log.key", "storage.key", "ca.pem"] {
        assert!(missing.contains(file), "{file}: {missing}");
    }
    write_files(folder, 2025);
    assert!(said(CONFIG.to_owned()).contains("the node's certificate expired on 2025-12-16 00:00 UTC"));
    write_files(folder, 2095);
    for (wrong, right, words) in [
        ("127.0.0.1:3", "127.0.0.1:2", "listen.http: port 2 is already used by listen.peer"),
        ("127.0.0.1:1", "0.0.0.0:1", "advertise.client is missing"),
        ("127.0.0.1:1", "n1.example:1", "not valid for n1.example, which clients use to reach this node"),
        ("storage.key", "log.key", "keys.storage: this is the log key"),
        ("n.key", "log.key", "tls.key"),
        ("\"worm\"", "\"ca.pem\"", "anchor.directory: ./ca.pem is not a directory"),
    ] {
        let said = said(CONFIG.replace(wrong, right));
        assert!(said.contains(words) || said.contains(&words.replace("./", "")), "{words}: {said}");
    }
}

#[test]
fn a_configuration_is_checked_without_starting_anything() {
    let folder = tempfile::tempdir().unwrap();
    write_files(folder.path(), 2095);
    std::fs::write(folder.path().join("good.toml"), CONFIG).unwrap();
    std::fs::write(folder.path().join("bad.toml"), CONFIG.replace("data_dir", "data-dir")).unwrap();

    let good = assentd(folder.path(), &["config", "check", "--config", "good.toml"]);
    assert!(good.status.success(), "{}", text(&good.stderr));
    assert_eq!(text(&good.stdout), "good.toml: ok\n");
    let bad = assentd(folder.path(), &["config", "check", "--config", "bad.toml"]);
    assert_eq!(bad.status.code(), Some(1));
    assert!(text(&bad.stderr).contains("unknown field `data-dir`"), "{}", text(&bad.stderr));
    assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 7, "a check writes nothing");
}

#[test]
fn a_node_without_its_files_ends_and_names_the_first() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("n1.toml"), CONFIG).unwrap();
    let output = assentd(folder.path(), &["run", "--config", "n1.toml"]);
    assert_eq!(output.status.code(), Some(1));
    let said = text(&output.stderr);
    assert!(said.contains("assentd: no node identity in data/node; run `assentd init` first"), "{said}");
}

#[test]
fn a_wrong_number_of_threads_is_named() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("n1.toml"), CONFIG).unwrap();
    for wrong in ["0", "-1", "two", "1.5", "500m", "100000"] {
        let mut node = Command::new(env!("CARGO_BIN_EXE_assentd"));
        node.current_dir(folder.path()).env("TOKIO_WORKER_THREADS", wrong).args(["run", "--config", "n1.toml"]);
        let output = node.output().unwrap();
        assert_eq!(output.status.code(), Some(1), "{output:?}");
        let said = text(&output.stderr);
        assert!(said.contains(&format!("TOKIO_WORKER_THREADS is \"{wrong}\"; set it to an integer")), "{said}");
    }
}

#[test]
fn a_development_node_does_not_announce_a_port_that_is_taken() {
    let folder = tempfile::tempdir().unwrap();
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port().to_string();
    let output = assentd(folder.path(), &["--dev", "--data", ".", "--port", &port, "--idle-exit", "1"]);
    assert!(!output.status.success() && !text(&output.stdout).contains("Talk to it"), "{output:?}");
}
