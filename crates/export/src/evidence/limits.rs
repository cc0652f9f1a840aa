//! The limits of an evidence directory, which its maker and its verifier keep in memory.

/// Entries of a period. A call has two to five.
pub const PERIOD_ENTRIES_MAX: usize = 600_000;
/// The total size of the payloads, in MiB.
pub const PAYLOADS_MIB_MAX: usize = 1_024;
/// Payloads that are requested together.
pub const BATCH_PAYLOADS_MAX: usize = 1_024;
/// Files that erasure proofs leave free for the chain, the packs and the period's bounds. The limits above need about 500.
pub const RESERVED_FILES: usize = 1_000;
