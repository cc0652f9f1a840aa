//! Limits of paginated and batched requests.

use super::server::{LEDGER_MESSAGE_BYTES_MAX, MESSAGE_BYTES_MAX};

/// Most commands in one batch.
pub(super) const BATCH_COMMANDS_MAX: usize = 256;
/// Size limit of the results of one batch or `EvaluateMany`; the rest of the message is reserved for a thousand failures.
pub(super) const RESULTS_BYTES_MAX: usize = LEDGER_MESSAGE_BYTES_MAX - (1 << 20);
/// Below this depth, the data of a redelivered event is compared byte for byte.
pub(super) const COMPARED_DEPTH_MAX: usize = 16;
/// Rows of a page whose request sets no limit.
pub(super) const PAGE_DEFAULT: u64 = 100;
/// Most rows of a page.
pub(super) const PAGE_MAX: u64 = 1000;
/// A page ends after this many bytes, so that it fits into a message whatever its rows contain.
pub(super) const PAGE_BYTES_MAX: usize = MESSAGE_BYTES_MAX - (1 << 20);
/// Rows examined for one page: a filter that matches nothing must not read a whole tenant in one call.
pub(super) const EXAMINED_MAX: usize = 20_000;
/// Most leaf hashes in one request.
pub(super) const LEAF_HASHES_MAX: u32 = 4096;
/// Most payloads in one request.
pub(super) const PAYLOADS_MAX: usize = 256;
/// The number of a tenant's newest entries that are searched for a payload whose author does not name its entry.
pub(super) const AUTHOR_SEARCH_MAX: u64 = 4096;
/// The number of series of one metric that name a tenant.
pub(super) const NAMED_SERIES_MAX: usize = 20;
/// How long a follower's usage query waits for the leader's rates.
pub(super) const LEADER_RATES_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(2);
/// Longest time that `cluster resume` waits for the archive. A client cancels each attempt after three seconds by default.
pub(super) const RESUME_ARCHIVE_WAIT: std::time::Duration = std::time::Duration::from_millis(1500);
