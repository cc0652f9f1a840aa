//! One node of a real cluster, run in the test's own process instead of its own, so that the test can set its clock and reach into it.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use assent_ledger::ids::Time;
use assent_node::api::Api;
use assent_node::api::server::{self, Servers};
use assent_node::config::Config;
use assent_node::node::Node;
use assent_node::support::clock::{Clock, SystemClock};

/// The system's clock, set wrong by as much as the test says.
#[derive(Default)]
pub struct WrongClock(AtomicI64);

impl WrongClock {
    /// Sets it ahead of the system's.
    pub fn set_ahead(&self, seconds: u64) {
        self.set_offset(seconds.try_into().unwrap());
    }

    /// Sets it ahead of the system's, or behind if `seconds` is negative.
    pub fn set_offset(&self, seconds: i64) {
        self.0.store(seconds * 1_000_000, Ordering::SeqCst);
    }
}

impl Clock for WrongClock {
    fn now(&self) -> Time {
        Time(SystemClock.now().0.saturating_add_signed(self.0.load(Ordering::SeqCst)))
    }
}

/// The node.
pub struct HostedNode {
    /// It.
    pub node: Arc<Node>,
    /// Its clock.
    pub clock: Arc<WrongClock>,
    servers: Servers,
}

impl HostedNode {
    /// Starts the node that has this configuration; its own process must have ended.
    pub async fn start(config: &Path) -> Self {
        let clock = Arc::new(WrongClock::default());
        let config = Config::load(config).unwrap();
        let node = Node::start_with_clock(config, clock.clone()).await.unwrap_or_else(|e| panic!("{e}"));
        let servers = server::start(Api::new(node.clone(), node.tls().clone())).await.unwrap_or_else(|e| panic!("{e}"));
        HostedNode { node, clock, servers }
    }

    /// Stops it as SIGTERM would.
    pub async fn stop(self) {
        self.node.begin_leaving();
        self.node.hand_over().await;
        self.node.begin_stop();
        self.servers.drain().await;
        self.node.finish().await;
    }
}
