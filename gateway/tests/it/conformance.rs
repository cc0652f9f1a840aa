//! Invariant: `assent conformance` says of a deployment what is so.

use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Command, Output};
use std::thread;

use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use serde_json::{Value, json};

use super::{Gateway, POLICY, SUBJECT, Service, TENANT, settle};

/// Runs `assent conformance` against a port, with some members of the plan replaced.
fn run(cluster: &Cluster, dir: &Path, port: u16, changes: &Value, more: &[&str]) -> Output {
    let call = |mode: &str| json!({"tool": "touch", "arguments": {"mode": mode, "path": "checked"}});
    let mut plan = json!({
        "gateway": "gateway", "tenant": TENANT, "environment": "prod", "subject": SUBJECT,
        "allowed": call("yes"), "denied": call("no"),
    });
    plan.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    std::fs::write(dir.join("plan.json"), plan.to_string()).unwrap();
    let _ = std::fs::remove_file(dir.join("conformance.report"));
    let mut command = Command::new(Binaries::find().unwrap().assent);
    command.current_dir(dir).arg("--config").arg(cluster.client_config()).args(["--json", "conformance", "--target"]);
    command.arg(format!("http://127.0.0.1:{port}")).args(["--plan", "plan.json", "--sign-with", "signer.key"]);
    command.args(["--agent-token-file", "gateway.token"]).args(more).output().unwrap()
}

/// The exit code, and the numbers of the checks with this result.
fn found(output: &Output, wanted: &str) -> (i32, String) {
    let report: Value = serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|_| panic!("{}", String::from_utf8_lossy(&output.stderr)));
    let checks = report["checks"].as_array().unwrap().iter().filter(|check| check["found"] == wanted);
    let numbers: Vec<&str> = checks.map(|check| check["check"].as_str().unwrap()).collect();
    (output.status.code().unwrap(), numbers.join(" "))
}

/// A port that forwards its first connection to another port and closes all later ones.
fn failing_proxy(target: u16) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    thread::spawn(move || {
        let (client, server) = (listener.accept().unwrap().0, TcpStream::connect(("127.0.0.1", target)).unwrap());
        for (mut from, mut to) in [(client.try_clone().unwrap(), server.try_clone().unwrap()), (server, client)] {
            thread::spawn(move || std::io::copy(&mut from, &mut to));
        }
        listener.incoming().for_each(drop);
    });
    port
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_deployment_is_said_to_hold_what_it_holds() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path();
    let spec = ClusterSpec { nodes: 1, ..ClusterSpec::new(dir.join("cluster")) };
    let cluster = Cluster::create(spec, Binaries::find().unwrap()).await.unwrap();
    settle(&cluster, dir, ("prod", POLICY)).await;
    std::fs::create_dir(dir.join("effects")).unwrap();
    let service = Service::start();
    let gateway = Gateway::start(dir, service.port);
    let made = Command::new(Binaries::find().unwrap().assent)
        .args(["keys", "log", "--out", "signer.key"])
        .current_dir(dir)
        .output();
    assert!(made.unwrap().status.success());

    let check = |changes: Value, more: &[&str]| run(&cluster, dir, gateway.port, &changes, more);
    let closed = format!("{}", TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap());
    let output = check(json!({"unreachable": [closed]}), &[]);
    assert_eq!(found(&output, "held"), (0, "1.1 1.3 2.1 2.2 2.3 4.1 6.1 7.1".to_owned()));
    // A tool that agents can reach without the gateway.
    let output = check(json!({"unreachable": [format!("127.0.0.1:{}", service.port)]}), &[]);
    assert_eq!(found(&output, "broken"), (3, "2.3".to_owned()));

    // An entry that cannot be probed is an error of the plan, and nothing is signed.
    let output = check(json!({"unreachable": ["127.0.0.1"]}), &[]);
    assert!(!output.status.success() && !dir.join("conformance.report").exists(), "{output:?}");
    // A record in which nothing is visible proves nothing, and neither does an export that this ledger has not signed.
    std::fs::write(dir.join("checkpoint"), "another ledger").unwrap();
    let output = check(json!({"tenant": "other"}), &["--export", "."]);
    assert_eq!(found(&output, "not run"), (3, "1.2 1.3 2.1 3.1 3.2 4.1 6.1 6.2 7.1".to_owned()));
    // Probes that never arrive.
    let output = run(&cluster, dir, failing_proxy(gateway.port), &json!({}), &[]);
    assert_eq!(found(&output, "not run"), (3, "1.3 2.1 2.2 3.2 6.1 6.2".to_owned()));
}
