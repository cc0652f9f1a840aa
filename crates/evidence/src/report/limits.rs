//! Limits of format `report/1`. Those that shape the page are frozen with it.

use assent_ledger::limits::{LEAF_BYTES_MAX, PAYLOAD_BYTES_MAX};

/// Size at which a maker starts the next chain file.
pub const CHAIN_FILE_BYTES: usize = 8 << 20;
/// Maximum number of chain files. They and their findings have to fit in the signed list.
pub const CHAIN_FILES_MAX: usize = 4_000;
/// Maximum number of files other than chain files and findings.
pub const OTHER_FILES_MAX: usize = 200;
/// Maximum number of assertions in a report.
pub const ASSERTIONS_MAX: usize = 20;
/// Maximum length of an assertion, in bytes.
pub const ASSERTION_BYTES_MAX: usize = 1_000;
/// Maximum number of different arguments in an assertion.
pub const ARGUMENTS_MAX: usize = 16;
/// Decisions this long before the period are checked too, because they can be redeemed in it. A token lasts at most half as long.
pub const LEAD_IN_MICROS: u64 = 600_000_000;

/// Payload bytes that are in memory at a time.
pub(super) const BATCH_BYTES: u64 = 16 << 20;
/// Matching decisions per assertion that can await their execution. Older ones become undecidable.
pub(super) const UNREDEEMED_MAX: usize = 10_000;
/// Entries that an assertion's result names.
pub(super) const NAMED_MAX: usize = 1_000;
/// Names that a table counts separately. Later names are counted together.
pub(super) const NAMES_MAX: usize = 10_000;
/// Rows of a table that is ranked by count.
pub(super) const RANKED_ROWS_MAX: usize = 25;
/// Rows of a table that lists entries.
pub(super) const LISTED_ROWS_MAX: usize = 50;

const _: () = assert!(CHAIN_FILE_BYTES > LEAF_BYTES_MAX && BATCH_BYTES >= PAYLOAD_BYTES_MAX as u64);
