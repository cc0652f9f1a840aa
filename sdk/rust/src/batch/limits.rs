//! Limits of automatic batching.

use std::time::Duration;

/// Requests in flight on one connection before further commands wait for a batch.
pub(super) const IN_FLIGHT_MAX: usize = 2;
/// Longest wait for one of those requests to return, so that a slow call cannot hold up the others.
pub(super) const WAIT_MAX: Duration = Duration::from_millis(50);
/// Commands in one batch; a node accepts no more.
pub(super) const COMMANDS_MAX: usize = 256;
/// A larger command is sent alone.
pub(super) const COMMAND_BYTES_MAX: usize = 64 << 10;
/// Size of one batch; a node accepts four times as much.
pub(super) const BATCH_BYTES_MAX: usize = 1 << 20;
/// How long commands are sent alone after a node refused a batch. The node may be upgraded meanwhile.
pub(super) const FALLBACK: Duration = Duration::from_secs(60);

const _: () = assert!(COMMAND_BYTES_MAX <= BATCH_BYTES_MAX);
