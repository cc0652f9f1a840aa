//! Limits and intervals of reading the ledger's entries.

use std::time::Duration;

/// Entries in one batch.
pub(super) const BATCH_ENTRIES: usize = 4096;
/// How long a batch waits for more entries. This bounds the consumer's transactions per second.
pub(super) const BATCH_DELAY: Duration = Duration::from_millis(200);
/// The interval of empty batches on an idle ledger.
pub(super) const IDLE_INTERVAL: Duration = Duration::from_secs(1);
/// How long a request, or resuming a stream, may take before the consumer counts as disconnected.
pub(super) const LEDGER_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a node may lack the last processed entry before the ledger counts as restored.
pub(super) const LAGGING_NODE_WAIT: Duration = Duration::from_secs(5);
/// The pause before a failed feed is opened again.
pub(crate) const RECONNECT_DELAY: Duration = Duration::from_secs(1);
