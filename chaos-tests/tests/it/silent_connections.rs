//! Invariant: connections that say nothing, however many, keep nobody out and take no file handle that a node needs: decisions and health
//! go on, and so does the Raft log.

use assent_chaos_tests::support::real_cluster::RealCluster;
use assent_node::support::open_files;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// Files that a node may open: fewer than there are silent connections.
const FILES_MAX: u64 = 512;
/// Silent connections to each port of each node.
const SILENT: usize = 200;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn silent_connections_keep_nobody_out() {
    open_files::raise_limit();
    let mut real = RealCluster::create("silent", |_| ()).await;
    real.cluster.stop_all().await.unwrap();
    for node in 0..3 {
        let limited = |text: String| format!("{text}\n[limits]\nconnections_max = 48\n");
        real.cluster.edit_config(node, limited).unwrap();
    }
    real.cluster.start_all().unwrap();
    real.cluster.wait_ready().await.unwrap();
    (0..3).for_each(|node| real.limit(node, "nofile", FILES_MAX));
    let before: Vec<_> = (0..3).map(|node| real.cluster.pid(node).unwrap()).collect();

    let load = real.load(4);
    load.more(20).await;
    let mut silent = Vec::new();
    for _ in 0..SILENT {
        for node in 0..3 {
            let ports = real.cluster.node(node).unwrap().ports;
            for port in [ports.client, ports.peer, ports.http, ports.http_api] {
                silent.push(TcpStream::connect(("127.0.0.1", port)).await.unwrap());
            }
        }
    }
    load.more(100).await;
    // Connections that were made before the silent ones may live on; new ones must be taken, too.
    let late = real.load(2);
    late.more(20).await;
    for node in 0..3 {
        let mut probe = TcpStream::connect(("127.0.0.1", real.cluster.node(node).unwrap().ports.http)).await.unwrap();
        probe.write_all(b"GET /health/ready HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n").await.unwrap();
        let mut answer = String::new();
        probe.read_to_string(&mut answer).await.unwrap();
        assert!(answer.starts_with("HTTP/1.1 200 "), "{answer}");
    }
    late.stop().await;
    load.stop().await;
    let after: Vec<_> = (0..3).map(|node| real.cluster.pid(node).unwrap()).collect();
    assert_eq!(before, after, "every node is still the same process");
    drop(silent);
}
