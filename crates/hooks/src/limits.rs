//! The hook's limits.

use std::time::Duration;

/// Largest payload of an event.
pub const PAYLOAD_BYTES_MAX: u64 = 64 << 20;
/// Longest change to files that the policy sees as text; a longer one is only a digest.
pub const CHANGE_BYTES_MAX: usize = 64 << 10;
/// Longest input of an MCP tool or an unknown tool that the policy sees; a longer one is only a digest.
pub const INPUT_BYTES_MAX: usize = 192 << 10;
/// Most bytes of the changed scripts that the policy sees with one command line, as JSON. Others count as unknown code.
pub const SCRIPTS_BYTES_MAX: usize = 64 << 10;
/// Most paths of one call.
pub const PATHS_MAX: usize = 2_000;
/// Longest path, as on Linux.
pub const PATH_BYTES_MAX: usize = 4_096;
/// Most symbolic links that one path passes, as on Linux.
pub const LINKS_MAX: usize = 40;
/// Most URLs of one call.
pub const URLS_MAX: usize = 32;
/// Longest time for an event that follows a call.
pub const REPORT_TIMEOUT: Duration = Duration::from_secs(20);
/// How often a pending approval is checked.
pub const APPROVAL_POLL: Duration = Duration::from_millis(250);
/// The time that is kept for starting a call that is approved at the last moment; at most half of the hook's time.
pub const START_RESERVE: Duration = Duration::from_secs(3);
/// How often a lock is polled.
pub const LOCK_POLL: Duration = Duration::from_millis(5);
/// How long after one hook has decided a call a second hook can report the same call.
pub const SECOND_REPORT_AGE_MAX: Duration = Duration::from_secs(60);
/// The age at which any conversation records the outcome of a call that has ended.
pub const ENDED_CALL_AGE_MAX: Duration = Duration::from_secs(24 * 3_600);
/// The age at which any conversation closes a call that may still wait at a prompt, and forgets one that the ledger refuses to close.
pub const OPEN_CALL_AGE_MAX: Duration = Duration::from_secs(30 * 24 * 3_600);

const _: () = assert!(INPUT_BYTES_MAX < assent_sdk::guard::ARGUMENTS_BYTES_MAX);
