//! The crate's limits.

/// Calls that a tracker keeps open. Beyond that it evicts the oldest.
pub const OPEN_CALLS_MAX: usize = 100_000;
/// Approvals kept for one call; the oldest are dropped.
pub const APPROVALS_PER_CALL_MAX: usize = 16;
/// Votes kept for one approval. The oldest that is no agreement is dropped first.
pub const VOTES_PER_APPROVAL_MAX: usize = 256;
/// Questions and answers kept for one call; the oldest are dropped.
pub const MESSAGES_PER_CALL_MAX: usize = 64;

/// Runs, and rule ids, kept for one call.
pub const NAMES_PER_CALL_MAX: usize = 32;
/// How long a suspended call can be resumed.
pub const SUSPENSION_MICROS: u64 = 24 * 3_600 * 1_000_000;
/// The longest time that an approval can last, assumed when its request was not read.
pub const APPROVAL_MICROS_MAX: u64 = 30 * 24 * 3_600 * 1_000_000;
/// How long after an expiry a call stays open for the entry that records it. Some expiries have no entry.
pub const EXPIRY_GRACE_MICROS: u64 = 60 * 1_000_000;

/// Bytes in a condition.
pub const CONDITION_BYTES_MAX: usize = 4_096;
/// Comparisons in a condition.
pub const COMPARISONS_MAX: usize = 64;
/// Nested parentheses and negations in a condition.
pub const NESTING_MAX: usize = 32;
/// Names and indexes in a path.
pub const PATH_STEPS_MAX: usize = 16;
/// Digits in the exponent of a condition's number. Arguments have no such limit.
pub const EXPONENT_DIGITS_MAX: usize = 9;

/// Amounts that are read from one call.
pub const AMOUNTS_PER_CALL_MAX: usize = 8;
/// Digits of an amount before its decimal point.
pub const AMOUNT_DIGITS_MAX: usize = 20;
/// Digits after it.
pub const AMOUNT_DECIMALS_MAX: usize = 9;

/// Texts in one search.
pub const SEARCH_TEXTS_MAX: usize = 32;
/// Bytes in a search text.
pub const SEARCH_TEXT_BYTES_MAX: usize = 1_024;
/// Levels of escapes that a search decodes.
pub const DECODINGS_MAX: usize = 8;
/// Characters on each side of a found text in its excerpt.
pub const EXCERPT_CHARS: usize = 24;
