//! The limits of searching and erasing payloads.

/// Payloads that one search selects.
pub const FINDINGS_MAX: usize = 200_000;
/// Entries whose payloads are read together.
pub const BATCH_ENTRIES_MAX: usize = 256;
/// The bytes of their payloads.
pub const BATCH_BYTES_MAX: u64 = 4 << 20;
/// Batches in flight.
pub const BATCHES_MAX: usize = 4;
/// Erasures or proofs in flight.
pub const REQUESTS_MAX: usize = 32;
/// Examples in a message.
pub const EXAMPLES_MAX: usize = 3;
/// Bytes in a line of a receipt.
pub const RECEIPT_LINE_BYTES_MAX: u64 = 1 << 20;
