//! What `assentd --dev` runs, in the test's own process and with the test's clock.

use std::ops::Deref;
use std::path::Path;
use std::sync::Arc;

use assent_node::api::Api;
use assent_node::api::server::{self, Servers};
use assent_node::config::Config;
use assent_node::host::dev;
use assent_node::node::Node;
use assent_node::support::clock::Clock;
use assent_testkit::dev_node::reserve_ports;

/// A development node that is served over TLS on loopback.
pub struct DevNode {
    node: Arc<Node>,
    /// Its listeners.
    pub servers: Servers,
}

impl DevNode {
    /// Starts the node in `dir`, and creates a ledger if there is none. `configure` changes the node's configuration.
    pub async fn start(dir: &Path, clock: Arc<dyn Clock>, configure: impl FnOnce(&mut Config)) -> Self {
        let port = reserve_ports().unwrap();
        let node = dev::start_with(dir, port, clock, configure).await.unwrap_or_else(|e| panic!("{e}"));
        let servers = server::start(Api::new(node.clone(), node.tls().clone())).await.unwrap_or_else(|e| panic!("{e}"));
        DevNode { node, servers }
    }

    /// Stops it as SIGTERM would, and flushes its store.
    pub async fn stop(self) {
        self.node.begin_stop();
        self.servers.drain().await;
        self.node.finish().await;
    }
}

impl Deref for DevNode {
    type Target = Arc<Node>;

    fn deref(&self) -> &Arc<Node> {
        &self.node
    }
}
