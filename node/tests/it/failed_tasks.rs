//! A background task that panics shows in health and metrics.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use assent_ledger::ids::Time;
use assent_node::api::{Api, server};
use assent_node::host::dev;
use assent_node::support::clock::{Clock, SystemClock};

/// A clock that panics once, in whichever task reads it next.
#[derive(Default)]
struct Faulty(AtomicBool);

impl Clock for Faulty {
    fn now(&self) -> Time {
        assert!(!self.0.swap(false, Ordering::SeqCst), "the clock broke");
        SystemClock.now()
    }
}

fn get(address: SocketAddr, path: &str) -> String {
    let (mut stream, mut response) = (TcpStream::connect(address).unwrap(), String::new());
    write!(stream, "GET {path} HTTP/1.0\r\n\r\n").unwrap();
    stream.read_to_string(&mut response).unwrap();
    response
}

/// The values of `assent_task_failed`, by task.
fn tasks(address: SocketAddr) -> Vec<(String, bool)> {
    let parse = |line: &str| {
        let (task, value) = line.strip_prefix("assent_task_failed{task=\"")?.split_once("\"} ")?;
        Some((task.to_owned(), value == "1"))
    };
    get(address, "/metrics").lines().filter_map(parse).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_task_that_panics_is_named_by_health_and_metrics_and_the_node_stays_ready() {
    let (directory, clock) = (tempfile::tempdir().unwrap(), Arc::new(Faulty::default()));
    let node = dev::start(directory.path(), 0, clock.clone()).await.unwrap();
    let servers = server::start(Api::new(node.clone(), node.tls().clone())).await.unwrap();
    let [_, _, http] = servers.addresses();
    assert!(tasks(http).contains(&("sealer".to_owned(), false)));
    for (task, has_failed) in tasks(http) {
        assert!(!has_failed, "{task}");
        assert!(include_str!("../../../docs/operating/monitoring.md").contains(&format!("`{task}`")), "{task}");
    }

    // No request is made meanwhile, so the reader is a background task. One that runs a step apart can survive that step's panic.
    let failed = || tasks(http).into_iter().find(|(_, has_failed)| *has_failed);
    let break_a_task = async {
        while failed().is_none() {
            clock.0.store(true, Ordering::SeqCst);
            while clock.0.load(Ordering::SeqCst) {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        }
    };
    tokio::time::timeout(Duration::from_secs(60), break_a_task).await.unwrap();

    let ((task, _), health) = (failed().unwrap(), get(http, "/health/ready"));
    assert!(health.contains(&format!("the background task {task} panicked (the clock broke)")), "{health}");
    assert!(health.contains("\"ready\":true"), "{health}");
    node.begin_stop();
    servers.drain().await;
    node.finish().await;
}
