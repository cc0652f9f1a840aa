//! Invariant: a leader whose clock is a day ahead neither moves the ledger's time nor stops serving, whether the clock was wrong from the
//! start or jumps while it leads; its health says so.

use assent_chaos_tests::support::health;
use assent_chaos_tests::support::hosted_node::HostedNode;
use assent_chaos_tests::support::real_cluster::RealCluster;
use assent_node::support::clock::{Clock, SystemClock};

const DAY_SECONDS: u64 = 86_400;
const HOUR_MICROS: u64 = 3_600_000_000;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leaders_wrong_clock_moves_nothing() {
    let mut real = RealCluster::create("clock", |_| ()).await;
    real.cluster.stop(0).await.unwrap();
    let (config, http) = {
        let node = real.cluster.node(0).unwrap();
        (node.config.clone(), node.ports.http)
    };
    let hosted = HostedNode::start(&config).await;
    hosted.clock.set_ahead(DAY_SECONDS);
    // As a follower it knows already, from its leader's heartbeats.
    health::wait(http, "/health/ready", "86400 s ahead of").await;

    real.make_leader(0).await;
    let load = real.load(2);
    // Request ids carry their caller's time: with a ledger a day ahead every one of them would be too old.
    load.more(100).await;
    let jumps = [0, 2 * DAY_SECONDS];
    for ahead in jumps {
        hosted.clock.set_ahead(ahead);
        load.more(100).await;
        assert!(hosted.node.is_leader(), "nobody steps down for it");
        let (ledger, real_time) = (hosted.node.stamp().time.0, SystemClock.now().0);
        assert!(ledger.abs_diff(real_time) < HOUR_MICROS, "{ledger} {real_time}");
    }
    let answer = health::get(http, "/health/ready");
    assert!(answer.contains("\"ready\":true") && answer.contains("s ahead of the ledger's time"), "{answer}");
    let metrics = health::get(http, "/metrics");
    let ahead = metrics.lines().find_map(|line| line.strip_prefix("assent_clock_ahead_seconds ")).unwrap();
    assert!((172_000.0..174_000.0).contains(&ahead.parse::<f64>().unwrap()), "{ahead}");

    hosted.stop().await;
    load.more(50).await;
    load.stop().await;
}
