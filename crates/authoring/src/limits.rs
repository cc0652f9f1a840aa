//! Limits of previews and suggestions.

/// Most entries that a preview reads: the tenant's and the system's, from the base that it starts from.
pub const PREVIEW_ENTRIES_MAX: u64 = 5_000_000;
/// Most calls that a preview evaluates. It then stops and reports the time that it reached.
pub const PREVIEW_CALLS_MAX: u64 = 100_000;
/// Most groups of changes in a preview, the largest first.
pub const GROUPS_MAX: usize = 100;
/// Most example calls of a group, the newest first.
pub const EXAMPLES_MAX: usize = 5;
/// Most tools that a group names.
pub const GROUP_TOOLS_MAX: usize = 8;

/// Entries that are read before they are processed together.
pub(crate) const BATCH_ENTRIES: usize = 256;
/// Most payload bytes in memory, unless one entry has more.
pub(crate) const BATCH_PAYLOAD_BYTES: u64 = 16 << 20;
