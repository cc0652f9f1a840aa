//! Limits of the SQL and search executors.

use std::time::Duration;

/// Longest statement.
pub const STATEMENT_BYTES_MAX: usize = 256 << 10;
/// Longest database error that is passed on. PostgreSQL quotes whole values in its errors.
pub const ERROR_BYTES_MAX: usize = 2_000;
/// Most hits of one search: as many as the memory firewall decides in one request.
pub const HITS_MAX: usize = 64;

/// Connections of one tool, by default.
pub const CONNECTIONS_DEFAULT: usize = 8;
/// Most connections that a tool may be given.
pub const CONNECTIONS_MAX: usize = 1_024;
/// Extra time for a commit that began before the deadline.
pub const COMMIT_GRACE: Duration = Duration::from_millis(500);

/// How long an unused PostgreSQL connection stays open, by default.
pub const IDLE_DEFAULT: Duration = Duration::from_secs(60);
/// How long a pooled connection may take to respond before it counts as dead.
pub const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long PostgreSQL may take to stop a statement, or to reset a session, before the connection is closed.
pub const CLEANUP_TIMEOUT: Duration = Duration::from_secs(1);
/// Time between two cancel requests for one statement.
pub const CANCEL_INTERVAL: Duration = Duration::from_millis(100);
/// By how much a PostgreSQL message may exceed `output_bytes`. The description of 65,535 parameters, the protocol's maximum, has to fit.
pub const MESSAGE_SLACK_BYTES: usize = 512 << 10;

/// Memory of all SQLite statements in the process together.
pub const SQLITE_HEAP_BYTES_MAX: i32 = 256 << 20;
/// Longest value that SQLite reads or computes, unless `output_bytes` is larger.
pub const SQLITE_VALUE_BYTES_MAX: usize = 16 << 20;
/// Most table references in a statement with common table expressions. SQLite recurses once for each link of a chain of them.
pub const SQLITE_CTE_TABLES_MAX: i32 = 1_000;
/// Most tokens of a SQLite statement, not counting commas and the token after each. SQLite limits the depth of an expression as written, but
/// merges subqueries into one expression that can have a level for each of these tokens.
pub const SQLITE_TOKENS_MAX: usize = 10_000;
/// Stack of a thread that runs a SQLite statement.
pub const SQLITE_STACK_BYTES: usize = 16 << 20;

const _: () = assert!(MESSAGE_SLACK_BYTES > 4 * u16::MAX as usize + 7);
// An unoptimized SQLite uses about 700 bytes of stack for each level of an expression.
const _: () = assert!(2 * 700 * SQLITE_TOKENS_MAX < SQLITE_STACK_BYTES);
const _: () = assert!(CONNECTIONS_DEFAULT <= CONNECTIONS_MAX);
const _: () = assert!(4 * SQLITE_VALUE_BYTES_MAX < SQLITE_HEAP_BYTES_MAX as usize);
