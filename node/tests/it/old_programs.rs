//! Code that was written against earlier releases of the node's library still compiles and works.

use std::sync::Arc;
use std::time::Duration;

use assent_node::clock::SystemClock;
use assent_node::{cluster, dev};

#[tokio::test(flavor = "multi_thread")]
async fn handing_over_until_endorsed_returns_on_an_endorsed_node() {
    let directory = tempfile::tempdir().unwrap();
    // The port is only recorded: nothing is served.
    let node = dev::start(directory.path(), 7400, Arc::new(SystemClock)).await.unwrap();
    tokio::time::timeout(Duration::from_secs(60), cluster::hand_over_until_endorsed(node.clone())).await.unwrap();
    assert!(node.is_endorsed());
    node.begin_stop();
    node.finish().await;
}

#[test]
fn a_log_filter_that_names_a_former_module_selects_it_at_its_current_path() {
    for (filter, added) in [
        ("info,assent_node::rlog=debug", "assent_node::consensus::raft_log=debug"),
        ("assent_node::raft::network=off", "assent_node::consensus::network=off"),
        ("assent_node::sickness=off", "assent_node::support::diagnosis=off"),
        ("assent_node::room=off", "assent_node::health::disk_space=off"),
        ("assent_node::seal=warn", "assent_node::consensus::write_gate=warn"),
    ] {
        let current = assent_node::with_current_log_targets(filter);
        let directives: Vec<_> = current.split(',').collect();
        assert!(filter.split(',').chain([added]).all(|directive| directives.contains(&directive)), "{current}");
    }
    let unaffected = "info,openraft=warn,assent_node::backup=debug";
    assert_eq!(assent_node::with_current_log_targets(unaffected), unaffected);
}
