//! The idle connections of one tool.

use std::sync::{Arc, Mutex, MutexGuard, Once, PoisonError, Weak};
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::address::Address;
use super::connection::Connection;

/// Time between two sweeps for connections that have been idle too long.
const SWEEP_INTERVAL: Duration = Duration::from_secs(1);

/// Connections whose sessions were reset. A call opens a connection only when there is none here, so the tool's permits bound their number.
pub struct Pool {
    /// Each with the time of its return, the newest last.
    connections: Mutex<Vec<(Connection, Instant)>>,
    idle: Duration,
    sweeper: Once,
}

impl Pool {
    /// A pool that closes a connection after it has been unused for `idle`.
    pub fn new(idle: Duration) -> Arc<Pool> {
        Arc::new(Pool { connections: Mutex::default(), idle, sweeper: Once::new() })
    }

    fn connections(&self) -> MutexGuard<'_, Vec<(Connection, Instant)>> {
        self.connections.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The most recently used connection to an address. Connections to an earlier address are closed.
    pub fn take(&self, address: &Address) -> Option<Connection> {
        let mut connections = self.connections();
        connections.retain(|(connection, _)| connection.address == *address && !connection.client.is_closed());
        connections.pop().map(|(connection, _)| connection)
    }

    /// Keeps a connection for a later call.
    pub fn put(self: &Arc<Pool>, connection: Connection) {
        if !self.idle.is_zero() {
            self.connections().push((connection, Instant::now()));
            self.sweeper.call_once(|| drop(tokio::spawn(sweep(Arc::downgrade(self)))));
        }
    }

    /// Closes all idle connections.
    pub fn clear(&self) {
        self.connections().clear();
    }
}

async fn sweep(pool: Weak<Pool>) {
    while let Some(pool) = pool.upgrade() {
        pool.connections().retain(|(_, since)| since.elapsed() < pool.idle);
        drop(pool);
        sleep(SWEEP_INTERVAL).await;
    }
}
