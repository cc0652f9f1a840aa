//! The limits of `assent calls`.

/// Calls in the default listing.
pub const LISTED: usize = 20;
/// Entries that a backward search reads first.
pub const FIRST_WINDOW: u64 = 128;
/// The factor by which it widens.
pub const GROWTH: u64 = 4;
/// Entries after a period that are read for the outcomes of running calls. Later outcomes are looked up by run.
pub const LOOKAHEAD_ENTRIES: u64 = 256;
/// Finished calls that wait to be listed after an older call that is still open. Beyond that, the open call is listed out of order.
pub const REORDERED_CALLS_MAX: usize = 10_000;
/// Calls that are judged and printed together.
pub const BATCH_CALLS_MAX: usize = 512;
/// The bytes of their arguments.
pub const BATCH_BYTES_MAX: u64 = 8 << 20;
/// Single payload requests in flight. More payloads than this are requested in batches.
pub const PAYLOAD_REQUESTS_MAX: usize = 32;
/// Names of one kind that are remembered for suggestions.
pub const NAMES_MAX: usize = 1_000;
/// Names or call IDs in a message.
pub const EXAMPLES_MAX: usize = 8;
/// Characters in a table's cell. `assent calls show` prints everything.
pub const CELL_CHARS_MAX: usize = 48;
