//! Bounds on the memory and the threads that policies take.

use std::time::Duration;

/// Bytes of compiled policies beyond which active ones are unpinned.
pub(super) const PINNED_BYTES_MAX: usize = 1 << 30;
/// The part of that which a tenant with a `policy_bytes` quota can activate.
pub(crate) const TENANT_PINNED_BYTES_MAX: usize = PINNED_BYTES_MAX / 8;
/// Bytes of the policies that stay compiled although they are not pinned.
pub(super) const RECENT_BYTES_MAX: usize = 128 << 20;
/// What a policy takes besides its source and its patterns.
pub(super) const POLICY_OVERHEAD_BYTES: usize = 4 << 10;
/// How many times as large as its source a policy is without its patterns and Rego programs, at most.
pub(super) const SOURCE_FACTOR: usize = 8;
/// Half of the cores may compile, but at least this many threads, so that one tenant never has all of them.
pub(super) const THREADS_MIN: usize = 2;
/// Appended commands that wait to be compiled, each with its source. The policies of further ones are compiled when apply reaches them.
pub(super) const APPENDED_MAX: usize = 64;
/// Bytes of the policies that are held for appended entries until those are applied.
pub(super) const APPENDED_BYTES_MAX: usize = 128 << 20;
/// How long they are held at most: a truncated entry is never applied.
pub(super) const APPENDED_HOLD_MAX: Duration = Duration::from_secs(120);
/// Commands that have or wait for one turn, each with its source.
pub(super) const TURN_COMMANDS_MAX: usize = 32;
