//! One voter in this process, served over TLS on loopback as `assentd --dev` is, whose clock the test moves.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use assent_ledger::ids::Time;
use assent_node::node::Node;
use assent_node::support::clock::Clock;
use assent_node::ticker;
use assent_scenario::Clock as ScenarioClock;
use assent_sdk::{Client, ClientConfig, RetryPolicy, Trust};
use futures::future::BoxFuture;
use tempfile::TempDir;

use super::dev_node::DevNode;

/// When the clock starts: 2030-01-01, as the clock of the kernel in the client's process does.
const START_MICROS: u64 = 1_893_456_000_000_000;
const SECOND_MICROS: u64 = 1_000_000;
const DAY_MICROS: u64 = 86_400 * SECOND_MICROS;

/// A clock that stands still, but for a microsecond with every look at it, until it is moved.
pub struct TestClock(AtomicU64);

impl TestClock {
    fn moved(&self, micros: u64) {
        self.0.fetch_add(micros, Ordering::SeqCst);
    }
}

impl Clock for TestClock {
    fn now(&self) -> Time {
        Time(self.0.fetch_add(1, Ordering::SeqCst))
    }
}

/// The node.
pub struct TestNode {
    node: DevNode,
    clock: Arc<TestClock>,
    dir: TempDir,
}

impl TestNode {
    /// A node with a new ledger.
    pub async fn start() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let clock = Arc::new(TestClock(AtomicU64::new(START_MICROS)));
        let node = DevNode::start(dir.path(), clock.clone(), |_| {}).await;
        TestNode { node, clock, dir }
    }

    /// The node itself.
    pub fn node(&self) -> &Arc<Node> {
        &self.node
    }

    /// A client with the operator's credential, which verifies every receipt.
    pub fn operator(&self) -> Client {
        let read = |name: &str| std::fs::read(self.dir.path().join(name)).unwrap();
        let line = |name: &str| line_of(self.dir.path(), name);
        let config = ClientConfig {
            endpoints: vec![self.node.servers.addresses()[0].to_string()],
            ca_pem: read("ca.pem"),
            cert_pem: read("client.pem"),
            key_pem: read("client.key").into(),
            token: Some(line("operator.token").into()),
            domain: None,
            tenant: None,
            retry: RetryPolicy::default(),
        };
        let trust = Trust::new(self.node.origin().clone(), line("root.pub").parse().unwrap());
        Client::new(config).unwrap().with_trust(Arc::new(trust))
    }

    /// The clock, for whoever plays scenarios.
    pub fn clock(&self) -> Arc<dyn ScenarioClock> {
        Arc::new(MovedClock { node: self.node.clone(), clock: self.clock.clone() })
    }

    /// Moves the clock to the next midnight: windows of an hour or a day begin anew.
    pub fn next_day(&self) {
        let now = self.clock.now().0;
        self.clock.moved(DAY_MICROS - now % DAY_MICROS);
    }

    /// Stops it as SIGTERM would.
    pub async fn stop(self) {
        self.node.stop().await;
    }
}

struct MovedClock {
    node: Arc<Node>,
    clock: Arc<TestClock>,
}

impl ScenarioClock for MovedClock {
    fn now(&self) -> Time {
        self.clock.now()
    }

    fn advance(&self, seconds: u64) -> BoxFuture<'_, Result<(), String>> {
        self.clock.moved(seconds.saturating_mul(SECOND_MICROS));
        // Not left to the moment at which the node's own ticker looks: what is compared must not depend on it.
        Box::pin(async {
            while ticker::tick(&self.node).await {}
            Ok(())
        })
    }

    fn is_movable(&self) -> bool {
        true
    }
}

fn line_of(folder: &Path, name: &str) -> String {
    std::fs::read_to_string(folder.join(name)).unwrap().trim_end().to_owned()
}
