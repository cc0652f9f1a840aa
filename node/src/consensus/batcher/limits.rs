//! The cost of commands, and limits on the work in flight.

use std::time::Duration;

/// The fixed cost of a command, as the number of bytes that take equally long to replicate and apply.
pub const COMMAND_COST: usize = 4 << 10;
/// Limit on regular Raft entries in flight, so that replicating, deciding and recording each have one.
pub const ENTRIES_IN_FLIGHT_MAX: usize = 4;
/// The cost that may wait inside the pipeline while tenants share it: about 80 ordinary calls. Two of the largest also pass.
pub const PIPELINE_BACKLOG_COST: usize = 384 << 10;
/// How long a tenant counts as active after a command.
pub const ACTIVE_FOR: Duration = Duration::from_secs(30);
/// The largest cost of an entry whose latency counts as a plain round trip.
pub const ROUND_TRIP_COST_MAX: usize = 4 * COMMAND_COST;
/// The number of recent round trips of which the shortest applies.
pub const ROUND_TRIPS_KEPT: usize = 64;
